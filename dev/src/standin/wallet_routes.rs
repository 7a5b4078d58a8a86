//! HTTP routes for the transactions of [`Wallets`]. The publisher serves them, although a real one has no such routes.

use std::sync::Arc;

use axum::{
    Router,
    extract::{Path, Query, State},
    response::{IntoResponse, Response},
    routing::{post, put},
};
use bytes::Bytes;
use http::StatusCode;
use serde::Deserialize;
use serde_json::json;
use wcdn_walrus::{ObjectId, quilt::Tags};

use super::{Daemon, answer::json_response, path_id::IdPathParam, wallets::Wallets};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoreQuery {
    owner: ObjectId,
    epochs: u32,
    /// The number of objects to seed, instead of storing the body.
    count: Option<usize>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangeQuery {
    extend: Option<u32>,
    to: Option<ObjectId>,
}

type ObjectPath = Path<IdPathParam<ObjectId>>;

/// Maximum number of objects that one request seeds.
const MAX_SEEDED: usize = 1_000_000;

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new()
        .route("/_objects", post(store))
        .route("/_objects/{object_id}", post(change).delete(delete))
        .route("/_attributes/{object_id}", put(set_attributes))
}

async fn store(
    State(daemon): State<Arc<Daemon>>,
    Query(StoreQuery { owner, epochs, count }): Query<StoreQuery>,
    body: Bytes,
) -> Response {
    let wallets = wallets(&daemon);
    match count {
        Some(count @ 0..=MAX_SEEDED) => respond(wallets.seed(owner, count, epochs)),
        Some(_) => respond(Err(anyhow::anyhow!("count must be at most {MAX_SEEDED}"))),
        None => match wallets.store(owner, body, epochs).await {
            Ok(it) => {
                let ids = json!({"blobId": it.blob.to_string(), "objectId": it.object.to_string()});
                json_response(StatusCode::OK, &ids)
            }
            Err(error) => respond(Err(error)),
        },
    }
}

async fn change(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(object)): ObjectPath,
    Query(query): Query<ChangeQuery>,
) -> Response {
    respond(match (query.extend, query.to) {
        (Some(epochs), None) => wallets(&daemon).extend(object, epochs),
        (None, Some(to)) => wallets(&daemon).transfer(object, to),
        _ => Err(anyhow::anyhow!("pass either extend=EPOCHS or to=ADDRESS")),
    })
}

async fn delete(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(object)): ObjectPath,
) -> Response {
    respond(wallets(&daemon).delete(object))
}

/// Accepts JSON with any `Content-Type`, like the routes for faults.
async fn set_attributes(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(object)): ObjectPath,
    body: Bytes,
) -> Response {
    let attributes = match serde_json::from_slice::<Tags>(&body) {
        Ok(attributes) => attributes,
        Err(error) => return respond(Err(error.into())),
    };
    let response = json_response(StatusCode::OK, &json!(attributes));
    match wallets(&daemon).set_attributes(object, attributes) {
        Ok(()) => response,
        Err(error) => (StatusCode::NOT_FOUND, format!("{error}\n")).into_response(),
    }
}

fn wallets(daemon: &Daemon) -> Wallets {
    Wallets::new(Arc::clone(&daemon.chain), Arc::clone(&daemon.store))
}

fn respond(result: anyhow::Result<()>) -> Response {
    match result {
        Ok(()) => StatusCode::OK.into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}
