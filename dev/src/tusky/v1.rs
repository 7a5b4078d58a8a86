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
    account::{Account, OWNER, to_resource},
    auth, content,
    error::{ApiError, JsonResult, render_v1_error},
    faults,
    listing::ListQuery,
    resources::{Kind, Resource, new_id, text},
    uploads,
};

type AccountState = State<Arc<Account>>;

/// Maximum and default page sizes.
const MAX_PAGE: usize = 1_000;
const DEFAULT_PAGE_SIZE: usize = 100;

pub(super) fn router(account: Arc<Account>) -> Router {
    let authenticated = Router::new()
        .route("/me", get(me).patch(change_me))
        .route("/me/verify", post(verify_me))
        .route("/me/keys", post(change_me).patch(change_me).delete(forget_keys))
        .route("/storage", get(storage))
        .route("/vaults", list(Kind::Vault).post(add_vault))
        .route("/vaults/{id}", item_routes(Kind::Vault))
        .route("/vaults/{id}/purge", post(purge))
        .route("/vaults/{id}/members", get(members).post(add_member))
        .route("/vaults/members/{id}", item_routes(Kind::Member))
        .route("/members", list(Kind::Member))
        .route("/files", list(Kind::File))
        .route("/files/{id}", item_routes(Kind::File))
        .route("/files/{id}/data", get(content::download))
        .route("/folders", list(Kind::Folder).post(add_folder))
        .route("/folders/tree", post(add_folders))
        .route("/folders/{id}", item_routes(Kind::Folder))
        .route("/trash", get(trash).delete(empty_trash))
        .route("/api-keys", list(Kind::ApiKey).post(add_key))
        .route("/api-keys/{id}", delete(revoke_key))
        .route("/nfts", list(Kind::Nft).post(mint))
        .route("/nfts/{id}", item_routes(Kind::Nft))
        .route("/collections", list(Kind::Collection).post(mint_collection))
        .route("/collections/{id}", item_routes(Kind::Collection))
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

fn list(kind: Kind) -> MethodRouter<Arc<Account>> {
    get(move |State(account): AccountState, Query(query): Query<ListQuery>| async move {
        list_resources(&account, kind, &query)
    })
}

fn item_routes(kind: Kind) -> MethodRouter<Arc<Account>> {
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

fn get_resource(account: &Account, kind: Kind, id: &str) -> JsonResult {
    Ok(Json(account.resources.lock().get(kind, id)?.clone().into()))
}

fn update_resource(account: &Account, kind: Kind, id: &str, body: &Bytes) -> JsonResult {
    Ok(Json(account.change(kind, id, parse_body(body)?)?.into()))
}

fn delete_resource(account: &Account, kind: Kind, id: &str) -> JsonResult {
    if kind == Kind::Member {
        return Ok(Json(account.revoke(kind, id)?.into()));
    }
    account.remove(kind, id)?;
    Ok(Json(json!({})))
}

fn list_resources(account: &Account, kind: Kind, query: &ListQuery) -> JsonResult {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE_SIZE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(ApiError::bad_request("the limit lies between 1 and 1000"));
    }
    let (items, next) = account.page(kind, query, limit);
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

async fn me(State(account): AccountState) -> Json<Value> {
    Json(account.user.lock().clone().into())
}

async fn change_me(State(account): AccountState, body: Bytes) -> JsonResult {
    let patch = parse_body(&body)?;
    let mut user = account.user.lock();
    user.extend(patch.into_iter().filter(|(_, value)| !value.is_null()));
    Ok(Json(user.clone().into()))
}

async fn verify_me(State(account): AccountState) -> Json<Value> {
    account.user.lock().insert("verificationStatus".to_owned(), "pending".into());
    Json(json!({}))
}

async fn forget_keys(State(account): AccountState) -> Json<Value> {
    let mut user = account.user.lock();
    user.retain(|name, _| {
        !["publicKey", "encPrivateKey", "encPrivateKeyBackup"].contains(&&**name)
    });
    Json(user.clone().into())
}

async fn storage(State(account): AccountState) -> Json<Value> {
    let used: usize = account.contents.lock().values().map(Bytes::len).sum();
    let (total, trash) = (50_u64 << 30, account.trash());
    Json(json!({
        "owner": OWNER, "storageTotal": total, "storageAvailable": total.saturating_sub(used as u64),
        "audio": 0, "documents": 0, "photos": 0, "video": 0, "other": used, "trash": trash,
    }))
}

async fn add_vault(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.add_vault(&parse_body(&body)?)?.into()))
}

async fn purge(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    account.purge(&id)?;
    Ok(Json(json!({})))
}

async fn members(
    State(account): AccountState,
    Path(vault): Path<String>,
    Query(query): Query<ListQuery>,
) -> JsonResult {
    list_resources(&account, Kind::Member, &query.in_vault(vault))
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
        ids.insert(relative_path, text(&folder, "id").into());
    }
    Ok(Json(json!({"folderIdMap": ids})))
}

async fn trash(State(account): AccountState) -> Json<Value> {
    Json(account.trash().into())
}

async fn empty_trash(State(account): AccountState) -> Json<Value> {
    account.empty_trash();
    Json(account.trash().into())
}

async fn add_key(State(account): AccountState) -> Json<Value> {
    let key = new_id();
    let created = json!({"id": key, "key": key, "address": OWNER, "status": "active"});
    Json(account.resources.lock().add(Kind::ApiKey, to_resource(created)).into())
}

async fn revoke_key(State(account): AccountState, Path(id): Path<String>) -> JsonResult {
    Ok(Json(account.revoke(Kind::ApiKey, &id)?.into()))
}

async fn mint(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.resources.lock().add(Kind::Nft, parse_body(&body)?).into()))
}

async fn mint_collection(State(account): AccountState, body: Bytes) -> JsonResult {
    Ok(Json(account.resources.lock().add(Kind::Collection, parse_body(&body)?).into()))
}
