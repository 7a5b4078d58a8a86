//! Calls by REST: `/api/v1`, and what a browser needs to look at it.
//!
//! A handler finds out who calls and whether they may, before a body is read ([`request::ApiCall`]); reads the
//! body ([`read`]); asks [`calls`](crate::calls), as gRPC does; and says it in JSON ([`model`]). What it
//! refuses is made into a problem by [`request`], which every response passes.

mod alerts;
mod analytics;
mod audit;
mod blocks;
mod bodies;
mod cache;
mod compression;
mod cors;
mod dashboard;
mod discard;
mod docs;
mod doctor;
mod error;
mod events;
mod examples;
mod files;
mod grpc_calls;
mod guides;
mod hook_calls;
mod hooks;
mod id;
mod imports;
mod keys;
mod links;
mod members;
mod model;
mod multipart;
mod openapi;
mod origins;
mod pins;
mod preloads;
mod read;
mod request;
mod reserved_names;
mod retry;
mod serve;
mod stalls;
mod system;
mod tags;
mod tusky;
mod uploads;
mod vaults;
mod webhooks;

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

use self::{bodies::BodyBudget, error::Problem, request::AppState, uploads::tus};
pub(crate) use self::{cors::Cors, serve::serve};
use crate::services::Services;

/// Where the API is.
const HOME: &str = "/api/v1";

/// What can be asked for under [`HOME`], and how it is described.
fn api() -> OpenApiRouter<Arc<Services>> {
    OpenApiRouter::with_openapi(openapi::about())
        .routes(routes!(cache::invalidate))
        .routes(routes!(cache::forget))
        .routes(routes!(cache::purge))
        .routes(routes!(cache::change))
        .routes(routes!(cache::blob))
        .routes(routes!(cache::explain))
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
        .routes(routes!(origins::get))
        .routes(routes!(origins::set))
        .routes(routes!(origins::health))
        .routes(routes!(origins::probe))
        .routes(routes!(origins::refresh))
        .routes(routes!(alerts::list))
        .routes(routes!(alerts::list_rules))
        .routes(routes!(alerts::set_rule))
        .routes(routes!(alerts::delete_rule))
        .routes(routes!(alerts::list_channels))
        .routes(routes!(alerts::set_channel))
        .routes(routes!(alerts::delete_channel))
        .routes(routes!(alerts::test_channel))
        .routes(routes!(alerts::list_silences))
        .routes(routes!(alerts::create_silence))
        .routes(routes!(alerts::delete_silence))
        .routes(routes!(system::nodes))
        .routes(routes!(system::forget_node))
        .routes(routes!(alerts::cordon))
        .routes(routes!(alerts::uncordon))
        .routes(routes!(system::status))
        .routes(routes!(doctor::diagnose))
        .routes(routes!(system::barrier))
        .routes(routes!(system::health))
        .routes(routes!(keys::list))
        .routes(routes!(keys::create))
        .routes(routes!(keys::get))
        .routes(routes!(keys::update))
        .routes(routes!(keys::revoke))
        .routes(routes!(keys::rotate))
        .routes(routes!(keys::me))
        .routes(routes!(keys::sign_in))
        .routes(routes!(audit::list))
        .routes(routes!(audit::export))
        .routes(routes!(analytics::traffic))
        .routes(routes!(analytics::top))
        .routes(routes!(analytics::usage))
        .routes(routes!(analytics::report))
        .routes(routes!(analytics::live))
        .routes(routes!(hooks::list))
        .routes(routes!(hooks::create))
        .routes(routes!(hooks::delete))
        .routes(routes!(webhooks::list))
        .routes(routes!(webhooks::create))
        .routes(routes!(webhooks::get))
        .routes(routes!(webhooks::update))
        .routes(routes!(webhooks::delete))
        .routes(routes!(webhooks::rotate))
        .routes(routes!(webhooks::test))
        .routes(routes!(webhooks::deliveries))
        .routes(routes!(webhooks::resend))
        .routes(routes!(webhooks::send_event))
        .routes(routes!(vaults::list))
        .routes(routes!(vaults::create))
        .routes(routes!(vaults::get))
        .routes(routes!(vaults::update))
        .routes(routes!(vaults::delete))
        .routes(routes!(vaults::empty))
        .routes(routes!(reserved_names::list))
        .routes(routes!(reserved_names::release))
        .routes(routes!(members::list))
        .routes(routes!(members::set))
        .routes(routes!(members::remove))
        .routes(routes!(members::invitations))
        .routes(routes!(members::invite))
        .routes(routes!(members::revoke_invitation))
        .routes(routes!(members::accept))
        .routes(routes!(members::secrets))
        .routes(routes!(members::add_secret))
        .routes(routes!(members::seal_secrets))
        .routes(routes!(links::create))
        .routes(routes!(links::secret))
        .routes(routes!(links::rotate))
        .routes(routes!(files::list))
        .routes(routes!(uploads::create))
        .routes(routes!(files::get))
        .routes(routes!(files::update))
        .routes(routes!(files::delete))
        .routes(routes!(files::versions))
        .routes(routes!(files::use_version))
        .routes(routes!(files::trash))
        .routes(routes!(files::restore))
        .routes(routes!(retry::file))
        .routes(routes!(retry::vault))
        .routes(routes!(files::trash_many))
        .routes(routes!(files::restore_many))
        .routes(routes!(files::delete_many))
        .routes(routes!(uploads::get))
        .route("/uploads", post(tus::create).options(tus::options))
        .route("/uploads/{id}", upload_routes())
        .routes(routes!(imports::list))
        .routes(routes!(imports::begin))
        .routes(routes!(imports::add))
        .routes(routes!(imports::get))
        .routes(routes!(imports::stop))
        .routes(routes!(imports::files))
        .routes(routes!(events::page))
        .routes(routes!(events::live))
        .routes(routes!(events::socket))
}

/// What tus asks of an upload.
fn upload_routes() -> MethodRouter<Arc<Services>> {
    let routes = head(tus::head).patch(tus::patch).delete(tus::delete);
    routes.post(tus::method_override).options(tus::options)
}

/// Everything on the port.
fn router(services: &Arc<Services>, cors: Cors) -> Router {
    let (api, described) = api().split_for_parts();
    let most = usize::try_from(services.limits.max_bodies.bytes()).unwrap_or(usize::MAX);
    let body_budget = BodyBudget::new(most, read::LARGE_BODY);
    let state = AppState { services: Arc::clone(services), body_budget, cors: Arc::new(cors) };
    let described = Bytes::from(openapi::finished(&described));
    let api = api.route("/openapi.json", get(move |call| docs::described(call, described)));
    Router::new()
        .nest(HOME, api.layer(compression::layer()))
        .merge(docs::pages())
        .merge(dashboard::pages())
        .route("/hooks/{token}", post(hook_calls::call))
        .route("/health", get(system::health))
        .route("/tusky/{endpoint}/{*path}", any(tusky::proxy))
        .route("/preload", any(home))
        .route("/cache/{id}", any(home))
        .route("/upload/file", post(uploads::create))
        .route("/upload/vaults", post(vaults::create))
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
