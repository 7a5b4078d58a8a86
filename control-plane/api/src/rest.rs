//! The REST server: routes under `/api/v1`, middleware, the API documentation and the dashboard.
//!
//! Handlers are in the feature modules. Each authorizes the caller before it reads the body (`request::ApiCall`), calls the same
//! operation as gRPC does, and responds with a type from `wcdn_json`. `request` turns errors into problem documents.

pub(crate) mod accepted;
mod assets;
mod bodies;
mod compression;
mod cors;
mod dashboard;
mod discard;
mod docs;
pub mod error;
pub(crate) mod etags;
mod examples;
mod grpc_calls;
pub(crate) mod id;
mod openapi;
pub(crate) mod paths;
pub(crate) mod peer;
pub(crate) mod read;
pub(crate) mod request;
pub mod serve;
mod stalls;

use std::sync::Arc;

use axum::{
    Router,
    http::Uri,
    middleware,
    response::Redirect,
    routing::{MethodRouter, any, get, head, post},
};
use bytes::Bytes;
use utoipa_axum::{router::OpenApiRouter, routes};
use wcdn_core::services::Services;

pub use self::{
    assets::{Assets, EmbeddedFile},
    cors::Cors,
    serve::serve,
};
use self::{bodies::BodyBudget, error::Problem, paths::HOME, request::AppState};
use crate::{
    alerts, analytics, audit, doctor, files, fleet,
    fleet::{pins, preloads},
    imports, keys, log, members, origins, publishing, purge,
    purge::{blocks, hook_calls, hooks},
    signed_urls, tusky_proxy, uploads,
    uploads::tus,
    vaults,
    vaults::reserved_names,
    webhooks,
};

/// What can be asked for under [`HOME`], and how it is described.
fn api() -> OpenApiRouter<Arc<Services>> {
    OpenApiRouter::with_openapi(openapi::about())
        .routes(routes!(purge::rest::invalidate))
        .routes(routes!(purge::rest::forget))
        .routes(routes!(purge::rest::purge))
        .routes(routes!(purge::rest::change))
        .routes(routes!(purge::rest::blob))
        .routes(routes!(purge::rest::explain))
        .routes(routes!(preloads::begin))
        .routes(routes!(preloads::get))
        .routes(routes!(pins::list))
        .routes(routes!(pins::pin))
        .routes(routes!(pins::get))
        .routes(routes!(pins::unpin))
        .routes(routes!(blocks::list))
        .routes(routes!(blocks::block))
        .routes(routes!(blocks::unblock))
        .routes(routes!(blocks::import))
        .routes(routes!(origins::rest::get))
        .routes(routes!(origins::rest::set))
        .routes(routes!(origins::rest::health))
        .routes(routes!(origins::rest::probe))
        .routes(routes!(origins::rest::refresh))
        .routes(routes!(alerts::rest::list))
        .routes(routes!(alerts::rest::list_rules))
        .routes(routes!(alerts::rest::set_rule))
        .routes(routes!(alerts::rest::delete_rule))
        .routes(routes!(alerts::rest::list_channels))
        .routes(routes!(alerts::rest::set_channel))
        .routes(routes!(alerts::rest::delete_channel))
        .routes(routes!(alerts::rest::test_channel))
        .routes(routes!(alerts::rest::list_silences))
        .routes(routes!(alerts::rest::create_silence))
        .routes(routes!(alerts::rest::delete_silence))
        .routes(routes!(fleet::rest::nodes))
        .routes(routes!(fleet::rest::forget_node))
        .routes(routes!(alerts::rest::cordon))
        .routes(routes!(alerts::rest::uncordon))
        .routes(routes!(fleet::rest::status))
        .routes(routes!(doctor::rest::diagnose))
        .routes(routes!(fleet::rest::barrier))
        .routes(routes!(fleet::rest::health))
        .routes(routes!(keys::rest::list))
        .routes(routes!(keys::rest::create))
        .routes(routes!(keys::rest::get))
        .routes(routes!(keys::rest::update))
        .routes(routes!(keys::rest::revoke))
        .routes(routes!(keys::rest::rotate))
        .routes(routes!(keys::rest::me))
        .routes(routes!(keys::rest::sign_in))
        .routes(routes!(audit::rest::list))
        .routes(routes!(audit::rest::export))
        .routes(routes!(analytics::rest::traffic))
        .routes(routes!(analytics::rest::top))
        .routes(routes!(analytics::rest::usage))
        .routes(routes!(analytics::rest::report))
        .routes(routes!(analytics::rest::live))
        .routes(routes!(hooks::list))
        .routes(routes!(hooks::create))
        .routes(routes!(hooks::delete))
        .routes(routes!(webhooks::rest::list))
        .routes(routes!(webhooks::rest::create))
        .routes(routes!(webhooks::rest::get))
        .routes(routes!(webhooks::rest::update))
        .routes(routes!(webhooks::rest::delete))
        .routes(routes!(webhooks::rest::rotate))
        .routes(routes!(webhooks::rest::test))
        .routes(routes!(webhooks::rest::deliveries))
        .routes(routes!(webhooks::rest::resend))
        .routes(routes!(webhooks::rest::send_event))
        .routes(routes!(vaults::rest::list))
        .routes(routes!(vaults::rest::create))
        .routes(routes!(vaults::rest::get))
        .routes(routes!(vaults::rest::update))
        .routes(routes!(vaults::rest::delete))
        .routes(routes!(vaults::rest::empty))
        .routes(routes!(reserved_names::list))
        .routes(routes!(reserved_names::release))
        .routes(routes!(members::rest::list))
        .routes(routes!(members::rest::set))
        .routes(routes!(members::rest::remove))
        .routes(routes!(members::rest::invitations))
        .routes(routes!(members::rest::invite))
        .routes(routes!(members::rest::revoke_invitation))
        .routes(routes!(members::rest::accept))
        .routes(routes!(members::rest::secrets))
        .routes(routes!(members::rest::add_secret))
        .routes(routes!(members::rest::seal_secrets))
        .routes(routes!(signed_urls::rest::create))
        .routes(routes!(signed_urls::rest::secret))
        .routes(routes!(signed_urls::rest::rotate))
        .routes(routes!(files::rest::list))
        .routes(routes!(uploads::rest::create))
        .routes(routes!(files::rest::get))
        .routes(routes!(files::rest::update))
        .routes(routes!(files::rest::delete))
        .routes(routes!(files::rest::versions))
        .routes(routes!(files::rest::use_version))
        .routes(routes!(files::rest::trash))
        .routes(routes!(files::rest::restore))
        .routes(routes!(publishing::rest::file))
        .routes(routes!(publishing::rest::vault))
        .routes(routes!(files::rest::trash_many))
        .routes(routes!(files::rest::restore_many))
        .routes(routes!(files::rest::delete_many))
        .routes(routes!(uploads::rest::get))
        .route("/uploads", post(tus::create).options(tus::options))
        .route("/uploads/{id}", upload_routes())
        .routes(routes!(imports::rest::list))
        .routes(routes!(imports::rest::begin))
        .routes(routes!(imports::rest::add))
        .routes(routes!(imports::rest::get))
        .routes(routes!(imports::rest::stop))
        .routes(routes!(imports::rest::files))
        .routes(routes!(log::rest::page))
        .routes(routes!(log::rest::live))
        .routes(routes!(log::rest::socket))
}

/// What tus asks of an upload.
fn upload_routes() -> MethodRouter<Arc<Services>> {
    let routes = head(tus::head).patch(tus::patch).delete(tus::delete);
    routes.post(tus::method_override).options(tus::options)
}

/// Everything on the port.
fn router(services: &Arc<Services>, cors: Cors, assets: Assets) -> Router {
    let (api, described) = api().split_for_parts();
    let most = usize::try_from(services.limits.max_bodies.bytes()).unwrap_or(usize::MAX);
    let body_budget = BodyBudget::new(most, read::LARGE_BODY);
    let state = AppState { services: Arc::clone(services), body_budget, cors: Arc::new(cors) };
    let described = Bytes::from(openapi::finished(&described));
    let api = api.route("/openapi.json", get(move |call| docs::described(call, described)));
    Router::new()
        .nest(HOME, api.layer(compression::layer()))
        .merge(docs::pages(assets.guides))
        .merge(dashboard::pages(assets.dashboard))
        .route("/hooks/{token}", post(hook_calls::call))
        .route("/health", get(fleet::rest::health))
        .route("/tusky/{endpoint}/{*path}", any(tusky_proxy::proxy))
        .route("/preload", any(home))
        .route("/cache/{id}", any(home))
        .route("/upload/file", post(uploads::rest::create))
        .route("/upload/vaults", post(vaults::rest::create))
        .method_not_allowed_fallback(|| async { Problem::Method })
        .layer(middleware::from_fn_with_state(state, request::handle))
        .with_state(Arc::clone(services))
}

/// Short paths lead to their home, with the same method and body.
async fn home(uri: Uri) -> Redirect {
    Redirect::permanent(&format!("{HOME}{}", uri.path_and_query().map_or("", |it| it.as_str())))
}

#[cfg(test)]
mod tests;
mod timeouts;
