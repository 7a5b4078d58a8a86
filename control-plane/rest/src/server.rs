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
mod endpoints;
pub(crate) mod error;
pub(crate) mod etags;
mod examples;
pub(crate) mod force;
mod grpc_calls;
mod handler;
pub(crate) mod id;
mod openapi;
pub(crate) mod paths;
pub(crate) mod read;
pub(crate) mod request;
mod serve;
mod stalls;
pub(crate) mod wait;

use std::sync::{Arc, LazyLock};

use axum::{
    Router,
    http::Uri,
    middleware,
    response::IntoResponse,
    routing::{MethodRouter, any, get, head, post},
};
use bytes::Bytes;
use wcdn_core::services::Services;

pub use self::{
    assets::{Assets, EmbeddedFile},
    cors::Cors,
    serve::{serve, serve_router},
};
use self::{
    bodies::BodyBudget,
    endpoints::{Endpoints, route},
    error::Problem,
    handler::erased,
    paths::HOME,
    request::AppState,
};
use crate::{fleet, purge::hook_calls, tusky_proxy, uploads, uploads::tus, vaults};

/// What can be asked for under [`HOME`], and how it is described.
fn api_routes() -> Endpoints {
    Endpoints::default()
        .routes(route!(purge, invalidate))
        .routes(route!(purge, forget))
        .routes(route!(purge, purge))
        .routes(route!(purge, change))
        .routes(route!(purge, blob))
        .routes(route!(purge, explain))
        .routes(route!(explain, explain_url))
        .routes(route!(fleet::preloads, begin))
        .routes(route!(fleet::preloads, get))
        .routes(route!(fleet::pins, list))
        .routes(route!(fleet::pins, pin))
        .routes(route!(fleet::pins, get))
        .routes(route!(fleet::pins, unpin))
        .routes(route!(purge::blocks, list))
        .routes(route!(purge::blocks, block))
        .routes(route!(purge::blocks, unblock))
        .routes(route!(purge::blocks, import))
        .routes(route!(origins, get))
        .routes(route!(origins, set))
        .routes(route!(origins, health))
        .routes(route!(origins, probe))
        .routes(route!(origins, refresh))
        .routes(route!(alerts, list))
        .routes(route!(alerts, acknowledge_expiry))
        .routes(route!(alerts, list_rules))
        .routes(route!(alerts, create_rule))
        .routes(route!(alerts, update_rule))
        .routes(route!(alerts, delete_rule))
        .routes(route!(alerts, list_channels))
        .routes(route!(alerts, create_channel))
        .routes(route!(alerts, update_channel))
        .routes(route!(alerts, delete_channel))
        .routes(route!(alerts, test_channel))
        .routes(route!(alerts, list_silences))
        .routes(route!(alerts, create_silence))
        .routes(route!(alerts, delete_silence))
        .routes(route!(fleet, nodes))
        .routes(route!(fleet, forget_node))
        .routes(route!(alerts, cordon))
        .routes(route!(alerts, uncordon))
        .routes(route!(fleet::regions, list))
        .routes(route!(fleet::regions, drain))
        .routes(route!(fleet::regions, resume))
        .routes(route!(fleet, status))
        .routes(route!(doctor, diagnose))
        .routes(route!(fleet, barrier))
        .routes(route!(fleet, health))
        .routes(route!(keys, list))
        .routes(route!(keys, create))
        .routes(route!(keys, get))
        .routes(route!(keys, update))
        .routes(route!(keys, revoke))
        .routes(route!(keys, impact))
        .routes(route!(keys, transfer))
        .routes(route!(keys, rotate))
        .routes(route!(keys, s3_credentials))
        .routes(route!(keys, me))
        .routes(route!(keys, sign_in))
        .routes(route!(sign_in, options))
        .routes(route!(sign_in, start))
        .routes(route!(sign_in, finish))
        .routes(route!(sign_in, exchange))
        .routes(route!(sign_in, start_login))
        .routes(route!(sign_in, poll_login))
        .routes(route!(sign_in, get_login))
        .routes(route!(sign_in, approve_login))
        .routes(route!(team, list_sessions))
        .routes(route!(team, revoke_session))
        .routes(route!(team, list_people))
        .routes(route!(team, person_impact))
        .routes(route!(team, offboard))
        .routes(route!(team, restore))
        .routes(route!(team, list_trust_rules))
        .routes(route!(team, create_trust_rule))
        .routes(route!(team, delete_trust_rule))
        .routes(route!(audit, list))
        .routes(route!(audit, export))
        .routes(route!(analytics, traffic))
        .routes(route!(analytics, top))
        .routes(route!(analytics, usage))
        .routes(route!(analytics, report))
        .routes(route!(analytics, live))
        .routes(route!(purge::hooks, list))
        .routes(route!(purge::hooks, create))
        .routes(route!(purge::hooks, delete))
        .routes(route!(webhooks, list))
        .routes(route!(webhooks, create))
        .routes(route!(webhooks, get))
        .routes(route!(webhooks, update))
        .routes(route!(webhooks, delete))
        .routes(route!(webhooks, rotate))
        .routes(route!(webhooks, test))
        .routes(route!(webhooks, deliveries))
        .routes(route!(webhooks, resend))
        .routes(route!(webhooks, send_event))
        .routes(route!(vaults, list))
        .routes(route!(vaults, create))
        .routes(route!(vaults, get))
        .routes(route!(vaults, update))
        .routes(route!(vaults, delete))
        .routes(route!(vaults, empty))
        .routes(route!(vaults::reserved_names, list))
        .routes(route!(vaults::reserved_names, release))
        .routes(route!(vaults::reserved_names, reserve))
        .routes(route!(tenants::directory, list))
        .routes(route!(tenants::directory, create))
        .routes(route!(tenants::directory, get))
        .routes(route!(tenants::directory, delete))
        .routes(route!(tenants, suspend))
        .routes(route!(tenants, resume))
        .routes(route!(tenants, set_limits))
        .routes(route!(tenants, summary))
        .routes(route!(members, list))
        .routes(route!(members, set))
        .routes(route!(members, remove))
        .routes(route!(members, invitations))
        .routes(route!(members, invite))
        .routes(route!(members, revoke_invitation))
        .routes(route!(members, accept))
        .routes(route!(members, secrets))
        .routes(route!(members, add_secret))
        .routes(route!(members, seal_secrets))
        .routes(route!(signed_urls, create))
        .routes(route!(signed_urls, secret))
        .routes(route!(signed_urls, rotate))
        .routes(route!(files, list))
        .routes(route!(uploads, create))
        .routes(route!(files::exposed, list))
        .routes(route!(files, get))
        .routes(route!(files, update))
        .routes(route!(files, delete))
        .routes(route!(files, versions))
        .routes(route!(files, use_version))
        .routes(route!(files::delete_version, delete))
        .routes(route!(files::keys, export))
        .routes(route!(files, trash))
        .routes(route!(files, restore))
        .routes(route!(publishing, file))
        .routes(route!(publishing, vault))
        .routes(route!(publishing, estimate))
        .routes(route!(uploads, review))
        .routes(route!(files, trash_many))
        .routes(route!(files, restore_many))
        .routes(route!(files, delete_many))
        .routes(route!(uploads, get))
        .route("/uploads", post(erased!(tus::create)).options(erased!(tus::options)))
        .route("/uploads/{id}", upload_routes())
        .routes(route!(uploads::urls, create))
        .routes(route!(uploads::urls, list))
        .routes(route!(uploads::urls, get))
        .routes(route!(uploads::urls, revoke))
        .route("/upload-urls/{token}", upload_url_routes())
        .route("/upload-urls/{token}/{attempt}", upload_url_attempt_routes())
        .routes(route!(sites, list))
        .routes(route!(sites, create))
        .routes(route!(sites, get))
        .routes(route!(sites, update))
        .routes(route!(sites, delete))
        .routes(route!(sites::deploys, list))
        .routes(route!(sites::deploys, create))
        .routes(route!(sites::deploys, review))
        .routes(route!(sites::deploys, get))
        .routes(route!(sites::deploys, list_files))
        .routes(route!(sites::deploys, publish))
        .routes(route!(sites::deploys, roll_back))
        .routes(route!(sites::deploys, delete))
        .routes(route!(walrus_sites, list))
        .routes(route!(walrus_sites, refresh))
        .routes(route!(walrus_sites, preload))
        .routes(route!(domains, list))
        .routes(route!(domains, add))
        .routes(route!(domains, check))
        .routes(route!(domains, set_certificate))
        .routes(route!(domains, delete_certificate))
        .routes(route!(domains, remove))
        .routes(route!(domains::vaults, add))
        .routes(route!(domains::vaults, check))
        .routes(route!(domains::vaults, set_certificate))
        .routes(route!(domains::vaults, delete_certificate))
        .routes(route!(domains::vaults, remove))
        .routes(route!(vaults::keep_warm, get))
        .routes(route!(vaults::keep_warm, set))
        .routes(route!(vaults::catalog, export))
        .routes(route!(vaults::catalog, import))
        .routes(route!(vaults::follow, start))
        .routes(route!(vaults::follow, get))
        .routes(route!(vaults::follow, skipped))
        .routes(route!(vaults::follow, stop))
        .routes(route!(imports, list))
        .routes(route!(imports, begin))
        .routes(route!(imports, add))
        .routes(route!(imports, get))
        .routes(route!(imports, stop))
        .routes(route!(imports, files))
        .routes(route!(log, page))
        .routes(route!(log, live))
        .routes(route!(log, socket))
}

/// What tus asks of an upload.
fn upload_routes() -> MethodRouter<Arc<Services>> {
    let routes = head(erased!(tus::head)).patch(erased!(tus::patch)).delete(erased!(tus::delete));
    routes.post(erased!(tus::method_override)).options(erased!(tus::options))
}

/// The methods of an upload URL.
fn upload_url_routes() -> MethodRouter<Arc<Services>> {
    get(erased!(uploads::urls::status))
        .put(erased!(uploads::urls::put_file))
        .post(erased!(uploads::urls::tus_create))
        .options(erased!(uploads::urls::tus_options))
}

/// The methods of a tus upload that an upload URL started.
fn upload_url_attempt_routes() -> MethodRouter<Arc<Services>> {
    let handler = erased!(uploads::urls::tus_attempt);
    head(handler).patch(handler).delete(handler).post(handler)
}

/// Everything on the port.
fn router(services: &Arc<Services>, cors: Cors, assets: Assets) -> Router {
    let Endpoints { router: api, description } = api_routes();
    let most = usize::try_from(services.limits.max_bodies.bytes()).unwrap_or(usize::MAX);
    let body_budget = BodyBudget::new(most, read::LARGE_BODY);
    let state = AppState { services: Arc::clone(services), body_budget, cors: Arc::new(cors) };
    let document =
        Arc::new(LazyLock::new(move || Bytes::from(openapi::finished(&description.build()))));
    let api =
        api.route("/openapi.json", get(move |call| docs::described(call, (**document).clone())));
    Router::new()
        .nest(HOME, api.layer(compression::layer()))
        .merge(docs::pages(assets.guides))
        .merge(dashboard::static_routes(assets.dashboard))
        .route("/hooks/{token}", post(erased!(hook_calls::call)))
        .route("/health", get(erased!(fleet::health)))
        .route("/tusky/{endpoint}/{*path}", any(erased!(tusky_proxy::proxy)))
        .route("/preload", any(redirect_to_api_prefix))
        .route("/cache/{id}", any(redirect_to_api_prefix))
        .route("/upload/file", post(erased!(uploads::create)))
        .route("/upload/vaults", post(erased!(vaults::create)))
        .method_not_allowed_fallback(|| async { Problem::Method })
        .layer(middleware::from_fn_with_state(state, request::handle))
        .with_state(Arc::clone(services))
}

/// Short paths lead to their home, with the same method and body.
async fn redirect_to_api_prefix(uri: Uri) -> impl IntoResponse {
    let location = format!("{HOME}{}", uri.path_and_query().map_or("", |it| it.as_str()));
    // A query can contain UTF-8, which a header value accepts only as bytes.
    (http::StatusCode::PERMANENT_REDIRECT, [(http::header::LOCATION, location.into_bytes())])
}

#[cfg(test)]
mod tests;
mod timeouts;
