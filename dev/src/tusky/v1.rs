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
    account::{Account, OWNER, thing},
    admission,
    answer::{Answer, Trouble, as_msg},
    content, faults,
    listing::Asked,
    things::{Kind, Thing, new_id, text},
    uploads,
};

type Its = State<Arc<Account>>;

/// Maximum and default page sizes.
const MAX_PAGE: usize = 1_000;
const PAGE: usize = 100;

pub(super) fn router(account: Arc<Account>) -> Router {
    let things = Router::new()
        .route("/me", get(me).patch(change_me))
        .route("/me/verify", post(verify_me))
        .route("/me/keys", post(change_me).patch(change_me).delete(forget_keys))
        .route("/storage", get(storage))
        .route("/vaults", list(Kind::Vault).post(add_vault))
        .route("/vaults/{id}", one(Kind::Vault))
        .route("/vaults/{id}/purge", post(purge))
        .route("/vaults/{id}/members", get(members).post(add_member))
        .route("/vaults/members/{id}", one(Kind::Member))
        .route("/members", list(Kind::Member))
        .route("/files", list(Kind::File))
        .route("/files/{id}", one(Kind::File))
        .route("/files/{id}/data", get(content::of_file))
        .route("/folders", list(Kind::Folder).post(add_folder))
        .route("/folders/tree", post(add_folders))
        .route("/folders/{id}", one(Kind::Folder))
        .route("/trash", get(trash).delete(empty_trash))
        .route("/api-keys", list(Kind::ApiKey).post(add_key))
        .route("/api-keys/{id}", delete(revoke_key))
        .route("/nfts", list(Kind::Nft).post(mint))
        .route("/nfts/{id}", one(Kind::Nft))
        .route("/collections", list(Kind::Collection).post(mint_collection))
        .route("/collections/{id}", one(Kind::Collection))
        .merge(uploads::routes(""))
        .route_layer(from_fn_with_state(Arc::clone(&account), admission::before));
    things
        .merge(admission::routes())
        .route("/", get(|| async { "Tusky" }))
        .route_layer(from_fn_with_state(Arc::clone(&account), faults::before))
        .merge(faults::routes())
        .layer(map_response(as_msg))
        .with_state(account)
}

fn list(kind: Kind) -> MethodRouter<Arc<Account>> {
    get(move |State(account): Its, Query(asked): Query<Asked>| async move {
        listed(&account, kind, &asked)
    })
}

fn one(kind: Kind) -> MethodRouter<Arc<Account>> {
    get(move |State(account): Its, Path(id): Path<String>| async move { shown(&account, kind, &id) })
        .patch(move |State(account): Its, Path(id): Path<String>, body: Bytes| async move {
            changed(&account, kind, &id, &body)
        })
        .delete(move |State(account): Its, Path(id): Path<String>| async move {
            removed(&account, kind, &id)
        })
}

fn shown(account: &Account, kind: Kind, id: &str) -> Answer {
    Ok(Json(account.things.lock().get(kind, id)?.clone().into()))
}

fn changed(account: &Account, kind: Kind, id: &str, body: &Bytes) -> Answer {
    Ok(Json(account.change(kind, id, sent(body)?)?.into()))
}

fn removed(account: &Account, kind: Kind, id: &str) -> Answer {
    if kind == Kind::Member {
        return Ok(Json(account.revoke(kind, id)?.into()));
    }
    account.remove(kind, id)?;
    Ok(Json(json!({})))
}

fn listed(account: &Account, kind: Kind, asked: &Asked) -> Answer {
    let limit = asked.limit.unwrap_or(PAGE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(Trouble::bad("the limit lies between 1 and 1000"));
    }
    let (items, next) = account.page(kind, asked, limit);
    // The real API ended lists with the string "null".
    let next = next.unwrap_or_else(|| "null".to_owned());
    Ok(Json(json!({"items": items, "nextToken": next})))
}

/// Parses a request body that is a JSON object or empty.
fn sent(body: &Bytes) -> Result<Thing, Trouble> {
    if body.is_empty() {
        return Ok(Map::new());
    }
    serde_json::from_slice(body).map_err(|_| Trouble::bad("the body is no JSON object"))
}

async fn me(State(account): Its) -> Json<Value> {
    Json(account.user.lock().clone().into())
}

async fn change_me(State(account): Its, body: Bytes) -> Answer {
    let by = sent(&body)?;
    let mut user = account.user.lock();
    user.extend(by.into_iter().filter(|(_, value)| !value.is_null()));
    Ok(Json(user.clone().into()))
}

async fn verify_me(State(account): Its) -> Json<Value> {
    account.user.lock().insert("verificationStatus".to_owned(), "pending".into());
    Json(json!({}))
}

async fn forget_keys(State(account): Its) -> Json<Value> {
    let mut user = account.user.lock();
    user.retain(|name, _| {
        !["publicKey", "encPrivateKey", "encPrivateKeyBackup"].contains(&&**name)
    });
    Json(user.clone().into())
}

async fn storage(State(account): Its) -> Json<Value> {
    let used: usize = account.contents.lock().values().map(Bytes::len).sum();
    let (total, trash) = (50_u64 << 30, account.trash());
    Json(json!({
        "owner": OWNER, "storageTotal": total, "storageAvailable": total.saturating_sub(used as u64),
        "audio": 0, "documents": 0, "photos": 0, "video": 0, "other": used, "trash": trash,
    }))
}

async fn add_vault(State(account): Its, body: Bytes) -> Answer {
    Ok(Json(account.add_vault(&sent(&body)?)?.into()))
}

async fn purge(State(account): Its, Path(id): Path<String>) -> Answer {
    account.purge(&id)?;
    Ok(Json(json!({})))
}

async fn members(
    State(account): Its,
    Path(vault): Path<String>,
    Query(asked): Query<Asked>,
) -> Answer {
    listed(&account, Kind::Member, &asked.within(vault))
}

async fn add_member(State(account): Its, Path(vault): Path<String>, body: Bytes) -> Answer {
    Ok(Json(account.add_member(&vault, &sent(&body)?)?.into()))
}

async fn add_folder(State(account): Its, body: Bytes) -> Answer {
    Ok(Json(account.add_folder(&sent(&body)?)?.into()))
}

/// Creates folders from a list of paths, parents first.
async fn add_folders(State(account): Its, body: Bytes) -> Answer {
    let asked = sent(&body)?;
    let (vault, mut ids) = (asked.get("vaultId"), Map::new());
    for path in asked.get("paths").and_then(Value::as_array).into_iter().flatten() {
        let parent = path["parentPath"].as_str().and_then(|path| ids.get(path));
        let parent = parent.or(asked.get("parentId"));
        let folder = json!({"name": path["name"], "vaultId": vault, "parentId": parent});
        let folder = account.add_folder(&thing(folder))?;
        let at = path["relativePath"].as_str().unwrap_or_default().to_owned();
        ids.insert(at, text(&folder, "id").into());
    }
    Ok(Json(json!({"folderIdMap": ids})))
}

async fn trash(State(account): Its) -> Json<Value> {
    Json(account.trash().into())
}

async fn empty_trash(State(account): Its) -> Json<Value> {
    account.empty_trash();
    Json(account.trash().into())
}

async fn add_key(State(account): Its) -> Json<Value> {
    let key = new_id();
    let made = json!({"id": key, "key": key, "address": OWNER, "status": "active"});
    Json(account.things.lock().add(Kind::ApiKey, thing(made)).into())
}

async fn revoke_key(State(account): Its, Path(id): Path<String>) -> Answer {
    Ok(Json(account.revoke(Kind::ApiKey, &id)?.into()))
}

async fn mint(State(account): Its, body: Bytes) -> Answer {
    Ok(Json(account.things.lock().add(Kind::Nft, sent(&body)?).into()))
}

async fn mint_collection(State(account): Its, body: Bytes) -> Answer {
    Ok(Json(account.things.lock().add(Kind::Collection, sent(&body)?).into()))
}
