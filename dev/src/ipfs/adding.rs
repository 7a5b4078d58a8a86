//! The `PUT /_add` route, which adds content.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{DefaultBodyLimit, Query, State},
    routing::put,
};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Gateway, hostile, hostile::MaliciousDagKind};

/// Maximum file size in bytes.
const MAX_FILE_BYTES: usize = 1 << 30;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct AddQuery {
    /// File name. If it contains "/", the file joins the others that were added to that folder.
    #[serde(default)]
    name: String,
    /// A malicious graph to add instead of a file.
    hostile: Option<MaliciousDagKind>,
}

#[derive(Debug, Serialize)]
struct AddResponse {
    cid: String,
    /// CID of the name's top-level folder, with its current contents.
    folder: Option<String>,
}

pub(super) fn routes() -> Router<Arc<Gateway>> {
    Router::new().route("/_add", put(handle_add).layer(DefaultBodyLimit::max(MAX_FILE_BYTES)))
}

async fn handle_add(
    State(gateway): State<Arc<Gateway>>,
    Query(AddQuery { name, hostile }): Query<AddQuery>,
    body: Bytes,
) -> Json<AddResponse> {
    if let Some(graph) = hostile {
        let cid = hostile::add_hostile_dag(&gateway.blocks, graph).to_string();
        return Json(AddResponse { cid, folder: None });
    }
    let cid = gateway.blocks.insert_file(&body).cid.to_string();
    let folder = name.trim_matches('/').split_once('/').map(|(folder, name)| {
        let mut folders = gateway.folders.lock();
        let files = folders.entry(folder.to_owned()).or_default();
        files.insert(name.to_owned(), body);
        let files: Vec<_> =
            files.iter().map(|(name, body)| (name.as_str(), body.clone())).collect();
        gateway.blocks.insert_folder(&files).cid.to_string()
    });
    Json(AddResponse { cid, folder })
}
