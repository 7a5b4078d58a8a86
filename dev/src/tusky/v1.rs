//! The Tusky v1 API: every call that the official SDK makes.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Path, Query, State},
    middleware::{from_fn_with_state, map_response},
    routing::{MethodRouter, delete, get, post},
};
use bytes::Bytes;
use serde_json::{Map, Value, json};

use super::{
    account::{Account, OWNER_ADDRESS, to_resource},
    auth, content,
    error::{ApiError, JsonResult, render_v1_error},
    faults,
    listing::ListQuery,
    resources::{Resource, ResourceKind, new_id, string_field},
    uploads,
};

type AccountState = State<Arc<Account>>;

/// Maximum and default page sizes.
const MAX_PAGE_SIZE: usize = 1_000;
const DEFAULT_PAGE_SIZE: usize = 100;

pub(super) fn router(account: Arc<Account>) -> Router {
    let authenticated = Router::new()
        .route("/me", get(get_profile).patch(update_profile))
        .route("/me/verify", post(verify_profile))
        .route(
            "/me/keys",
            post(update_profile).patch(update_profile).delete(delete_encryption_keys),
        )
        .route("/storage", get(get_storage_usage))
        .route("/vaults", list_route(ResourceKind::Vault).post(add_vault))
        .route("/vaults/{id}", item_routes(ResourceKind::Vault))
        .route("/vaults/{id}/purge", post(purge_vault_contents))
        .route("/vaults/{id}/members", get(list_members).post(add_member))
        .route("/vaults/members/{id}", item_routes(ResourceKind::Member))
        .route("/members", list_route(ResourceKind::Member))
        .route("/files", list_route(ResourceKind::File))
        .route("/files/{id}", item_routes(ResourceKind::File))
        .route("/files/{id}/data", get(content::download))
        .route("/folders", list_route(ResourceKind::Folder).post(add_folder))
        .route("/folders/tree", post(add_folders))
        .route("/folders/{id}", item_routes(ResourceKind::Folder))
        .route("/trash", get(get_trash).delete(empty_trash))
        .route("/api-keys", list_route(ResourceKind::ApiKey).post(create_api_key))
        .route("/api-keys/{id}", delete(revoke_api_key))
        .route("/nfts", list_route(ResourceKind::Nft).post(mint_nft))
        .route("/nfts/{id}", item_routes(ResourceKind::Nft))
        .route("/collections", list_route(ResourceKind::Collection).post(mint_collection))
        .route("/collections/{id}", item_routes(ResourceKind::Collection))
        .merge(uploads::routes(""))
        .route_layer(from_fn_with_state(Arc::clone(&account), auth::require_auth));
    authenticated
        .merge(auth::routes())
        .route("/", get(|| async { "Tusky" }))
        .route_layer(from_fn_with_state(Arc::clone(&account), faults::inject_faults))
        .merge(faults::routes())
        .layer(map_response(render_v1_error))
        .with_state(account)
}

fn list_route(kind: ResourceKind) -> MethodRouter<Arc<Account>> {
    get(move |State(account): AccountState, Query(query): Query<ListQuery>| async move {
        list_resources(&account, kind, &query)
    })
}

fn item_routes(kind: ResourceKind) -> MethodRouter<Arc<Account>> {
    get(move |State(account): AccountState, Path(id): Path<String>| async move {
        get_resource(&account, kind, &id)
    })
    .patch(move |State(account): AccountState, Path(id): Path<String>, body: Bytes| async move {
        update_resource(&account, kind, &id, &body)
    })
    .delete(move |State(account): AccountState, Path(id): Path<String>| async move {
        delete_resource(&account, kind, &id)
    })
}

fn get_resource(account: &Account, kind: ResourceKind, id: &str) -> JsonResult {
    Ok(Json(account.resources.lock().get(kind, id)?.clone().into()))
}

fn update_resource(account: &Account, kind: ResourceKind, id: &str, body: &Bytes) -> JsonResult {
    Ok(Json(account.apply_update(kind, id, parse_body(body)?)?.into()))
}

fn delete_resource(account: &Account, kind: ResourceKind, id: &str) -> JsonResult {
    if kind == ResourceKind::Member {
        return Ok(Json(account.revoke_member_or_api_key(kind, id)?.into()));
    }
    account.delete_permanently(kind, id)?;
    Ok(Json(json!({})))
}

fn list_resources(account: &Account, kind: ResourceKind, query: &ListQuery) -> JsonResult {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE_SIZE);
    if !(1..=MAX_PAGE_SIZE).contains(&limit) {
        return Err(ApiError::bad_request("the limit lies between 1 and 1000"));
    }
    let (items, next) = account.list_page(kind, query, limit);
    // The real API ended lists with the string "null".
    let next = next.unwrap_or_else(|| "null".to_owned());
    Ok(Json(json!({"items": items, "nextToken": next})))
}

/// Parses a request body that is a JSON object or empty.
fn parse_body(body: &Bytes) -> Result<Resource, ApiError> {
    if body.is_empty() {
        return Ok(Map::new());
    }
    serde_json::from_slice(body).map_err(|_| ApiError::bad_request("the body is no JSON object"))
}

async fn get_profile(State(account): AccountState) -> Json<Value> {
    Json(account.user.lock().clone().into())
}

async fn update_profile(State(account): AccountState, body: Bytes) -> JsonResult {
    let patch = parse_body(&body)?;
    let mut user = account.user.lock();
    user.extend(patch.into_iter().filter(|(_, value)| !value.is_null()));
    Ok(Json(user.clone().into()))
}

async fn verify_profile(State(account): AccountState) -> Json<Value> {
    account.user.lock().insert("verificationStatus".to_owned(), "pending".into());
    Json(json!({}))
}

async fn delete_encryption_keys(State(account): AccountState) -> Json<Value> {
    let mut user = account.user.lock();
    user.retain(|name, _| {
        !["publicKey", "encPrivateKey", "encPrivateKeyBackup"].contains(&&**name)
    });
    Json(user.clone().into())
}

async fn get_storage_usage(State(account): AccountState) -> Json<Value> {
    let used: usize = account.contents.lock().values().map(Bytes::len).sum();
    let (total, trash) = (50_u64 << 30, account.trash_folder());
    Json(json!({
        "owner": OWNER_ADDRESS, "storageTotal": total, "storageAvailable": total.saturating_sub(used as u64),
        "audio": 0, "documents": 0, "photos": 0, "video": 0, "other": used, "trash": trash,
    }))
}

async fn add_vault(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.add_vault(&parse_body(&body)?)?.into()))
}

async fn purge_vault_contents(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    account.purge_vault(&id)?;
    Ok(Json(json!({})))
}

async fn list_members(
    State(account): AccountState,
    Path(vault): Path<String>,
    Query(query): Query<ListQuery>,
) -> JsonResult {
    list_resources(&account, ResourceKind::Member, &query.in_vault(vault))
}

async fn add_member(
    State(account): AccountState,
    Path(vault): Path<String>,
    body: Bytes,
) -> JsonResult {
    Ok(Json(account.add_member(&vault, &parse_body(&body)?)?.into()))
}

async fn add_folder(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.add_folder(&parse_body(&body)?)?.into()))
}

/// Creates folders from a list of paths, parents first.
async fn add_folders(State(account): AccountState, body: Bytes) -> JsonResult {
    let request = parse_body(&body)?;
    let (vault, mut ids) = (request.get("vaultId"), Map::new());
    for path in request.get("paths").and_then(Value::as_array).into_iter().flatten() {
        let parent = path["parentPath"].as_str().and_then(|path| ids.get(path));
        let parent = parent.or(request.get("parentId"));
        let folder = json!({"name": path["name"], "vaultId": vault, "parentId": parent});
        let folder = account.add_folder(&to_resource(folder))?;
        let relative_path = path["relativePath"].as_str().unwrap_or_default().to_owned();
        ids.insert(relative_path, string_field(&folder, "id").into());
    }
    Ok(Json(json!({"folderIdMap": ids})))
}

async fn get_trash(State(account): AccountState) -> Json<Value> {
    Json(account.trash_folder().into())
}

async fn empty_trash(State(account): AccountState) -> Json<Value> {
    account.empty_trash();
    Json(account.trash_folder().into())
}

async fn create_api_key(State(account): AccountState) -> Json<Value> {
    let key = new_id();
    let created = json!({"id": key, "key": key, "address": OWNER_ADDRESS, "status": "active"});
    Json(account.resources.lock().add(ResourceKind::ApiKey, to_resource(created)).into())
}

async fn revoke_api_key(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    Ok(Json(account.revoke_member_or_api_key(ResourceKind::ApiKey, &id)?.into()))
}

async fn mint_nft(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.resources.lock().add(ResourceKind::Nft, parse_body(&body)?).into()))
}

async fn mint_collection(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.resources.lock().add(ResourceKind::Collection, parse_body(&body)?).into()))
}
