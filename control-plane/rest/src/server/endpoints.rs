//! The list of API endpoints, which yields both the router and the OpenAPI description.
//!
//! Building the description takes much longer than building the router, so it waits for its first reader.

use std::sync::Arc;

use axum::{Router, routing::MethodRouter};
use utoipa::openapi::{HttpMethod, OpenApi};
use utoipa_axum::{
    PathItemExt as _,
    router::{OpenApiRouter, UtoipaMethodRouter},
};
use wcdn_core::services::Services;

use super::{handler::ErasedHandler, openapi};

/// A function that builds the description of one endpoint.
type Describe = fn() -> UtoipaMethodRouter<Arc<Services>>;

/// A handler that has `#[utoipa::path]`. The `route!` macro creates it.
pub(crate) struct Endpoint {
    pub(crate) path: String,
    pub(crate) methods: Vec<HttpMethod>,
    pub(crate) handler: ErasedHandler,
    pub(crate) describe: Describe,
}

/// Routes, and the means to describe them.
#[derive(Default)]
pub(crate) struct Endpoints {
    pub(crate) router: Router<Arc<Services>>,
    pub(crate) description: Description,
}

/// An OpenAPI description that has not been built yet.
#[derive(Default)]
pub(crate) struct Description(Vec<Describe>);

impl Endpoints {
    /// Adds an endpoint to the router and to the description.
    pub(crate) fn routes(mut self, endpoint: Endpoint) -> Self {
        let mut methods = MethodRouter::new();
        for method in &endpoint.methods {
            methods = methods.on(method.to_method_filter(), endpoint.handler);
        }
        self.description.0.push(endpoint.describe);
        self.route(&endpoint.path, methods)
    }

    /// Adds a route that the description omits.
    pub(crate) fn route(mut self, path: &str, methods: MethodRouter<Arc<Services>>) -> Self {
        self.router = self.router.route(path, methods);
        self
    }
}

impl Description {
    pub(crate) fn build(&self) -> OpenApi {
        let mut api = OpenApiRouter::with_openapi(openapi::about());
        for describe in &self.0 {
            api = api.routes(describe());
        }
        api.into_openapi()
    }
}

/// Creates the [`Endpoint`] of a handler, from its module and its name.
macro_rules! route {
    ($($module:ident)::+, $name:ident) => {
        pastey::paste! {{
            use crate::$($module)::+::[<__path_ $name>];
            const HANDLER: $crate::server::handler::ErasedHandler =
                $crate::server::handler::erased!(crate::$($module)::+::$name);
            $crate::server::endpoints::Endpoint {
                path: <[<__path_ $name>] as utoipa::Path>::path(),
                methods: <[<__path_ $name>] as utoipa::Path>::methods(),
                handler: HANDLER,
                describe: || {
                    // `routes!` finds the description by the handler's name.
                    let $name = HANDLER;
                    utoipa_axum::routes!($name)
                },
            }
        }}
    };
}
pub(crate) use route;
