//! The file-related part of the Tusky v2 API: volumes, folders, files and uploads.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Path, Query, State},
    middleware::{from_fn_with_state, map_response},
    routing::get,
};
use http::StatusCode;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{
    account::{Account, to_resource},
    auth, content,
    error::{ApiError, JsonResult, render_v2_error},
    faults,
    listing::ListQuery,
    resources::{Resource, ResourceKind, string_field},
    uploads,
};

type AccountState = State<Arc<Account>>;

/// Maximum and default page sizes.
const MAX_PAGE_SIZE: usize = 100;
const DEFAULT_PAGE_SIZE: usize = 20;

pub(super) fn router(account: Arc<Account>) -> Router {
    Router::new()
        .route("/v2/volumes", get(list_volumes).post(add_volume))
        .route("/v2/volumes/{id}", get(get_volume).delete(remove_volume))
        .route("/v2/volumes/{id}/folders", get(list_folders).post(add_folder))
        .route("/v2/volumes/{id}/files", get(list_files))
        .route("/v2/files/{id}", get(get_file).delete(remove_file))
        .route("/v2/files/{id}/download", get(content::download))
        .merge(uploads::routes("/v2"))
        .route_layer(from_fn_with_state(Arc::clone(&account), auth::require_auth))
        .route("/v2/", get(|| async { "Tusky" }))
        .route_layer(from_fn_with_state(Arc::clone(&account), faults::inject_faults))
        .merge(faults::routes())
        .layer(map_response(render_v2_error))
        .with_state(account)
}

async fn list_volumes(State(account): AccountState, Query(query): Query<ListQuery>) -> JsonResult {
    list_resources(&account, ResourceKind::Vault, &query)
}

async fn add_volume(State(account): AccountState, Json(request): Json<Value>) -> JsonResult {
    let request = json!({"name": request["name"], "encrypted": request["encrypted"]});
    Ok(Json(to_v2_json(ResourceKind::Vault, &account.add_vault(&to_resource(request))?)))
}

async fn get_volume(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    Ok(Json(to_v2_json(
        ResourceKind::Vault,
        account.resources.lock().get(ResourceKind::Vault, &id)?,
    )))
}

async fn remove_volume(
    State(account): AccountState,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    account.delete_permanently(ResourceKind::Vault, &id)?;
    Ok(StatusCode::NO_CONTENT)
}

async fn list_folders(
    State(account): AccountState,
    Path(volume): Path<String>,
    Query(query): Query<ListQuery>,
) -> JsonResult {
    list_resources(&account, ResourceKind::Folder, &query.in_vault(volume))
}

async fn add_folder(
    State(account): AccountState,
    Path(volume): Path<String>,
    Json(request): Json<Value>,
) -> JsonResult {
    let request =
        json!({"vaultId": volume, "name": request["name"], "parentId": request["parentId"]});
    Ok(Json(to_v2_json(ResourceKind::Folder, &account.add_folder(&to_resource(request))?)))
}

async fn list_files(
    State(account): AccountState,
    Path(volume): Path<String>,
    Query(query): Query<ListQuery>,
) -> JsonResult {
    list_resources(&account, ResourceKind::File, &query.in_vault(volume))
}

async fn get_file(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    Ok(Json(to_v2_json(ResourceKind::File, account.resources.lock().get(ResourceKind::File, &id)?)))
}

/// Deletes a file permanently. API v2 has no trash for files.
async fn remove_file(
    State(account): AccountState,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    account.apply_update(ResourceKind::File, &id, to_resource(json!({"status": "deleted"})))?;
    account.delete_permanently(ResourceKind::File, &id)?;
    Ok(StatusCode::NO_CONTENT)
}

fn list_resources(account: &Account, kind: ResourceKind, query: &ListQuery) -> JsonResult {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE_SIZE);
    if !(1..=MAX_PAGE_SIZE).contains(&limit) {
        let message = "the limit lies between 1 and 100";
        return Err(ApiError(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let (resources, next) = account.list_page(kind, query, limit);
    let data: Vec<_> = resources.iter().map(|resource| to_v2_json(kind, resource)).collect();
    Ok(Json(json!({"data": data, "hasMore": next.is_some(), "nextCursor": next})))
}

/// Converts a resource to its v2 form. There is no status field: a file gets its Walrus IDs once it is stored.
fn to_v2_json(kind: ResourceKind, resource: &Resource) -> Value {
    let (id, name, volume) = (resource.get("id"), resource.get("name"), resource.get("vaultId"));
    let time = |key: &str| -> Option<String> {
        Some(
            Timestamp::from_millisecond(string_field(resource, key).parse().ok()?)
                .ok()?
                .to_string(),
        )
    };
    let (created, updated) = (time("createdAt"), time("updatedAt"));
    match kind {
        ResourceKind::File => {
            let stored =
                |key: &str| resource.get(key).filter(|_| resource.contains_key("storedAt"));
            let patch = stored("quiltPatchId");
            json!({
                "id": id, "name": name, "volumeId": volume, "mimeType": resource.get("mimeType"),
                "size": resource.get("size"), "quiltPatchId": patch,
                "blobId": stored("blobId").filter(|_| patch.is_none()),
                "createdAt": created, "expiresAt": time("expiresAt"),
            })
        }
        ResourceKind::Folder => json!({
            "id": id, "name": name, "volumeId": volume, "parentId": resource.get("parentId"),
            "createdAt": created, "updatedAt": updated,
        }),
        _ => json!({
            "id": id, "name": name, "encrypted": resource.get("encrypted"), "publisherIds": [],
            "createdAt": created, "updatedAt": updated,
        }),
    }
}
