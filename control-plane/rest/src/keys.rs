//! API keys.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{
    StatusCode,
    header::{ETAG, HOST, LOCATION},
    uri::Authority,
};
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::{
    auth::{Caller, Operation},
    keys::ops,
    refusal::Refusal,
};
use wcdn_json::{
    Page,
    keys::{
        Key, KeyPatch, MadeKey, Me, NewKey, Rotation, S3Credentials, moment,
        offboarding::{KeyImpact, KeyTransfer, NewKeyTransfer},
        roles::KEY_ROLES,
        span,
    },
    purge::Revoked,
};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::revision::RevisionPrecondition;

use crate::server::{
    error::Problem, etags, id::Id, paths::HOME, read, read::list_query, request::ApiCall,
};

/// How often a patch is made anew because another change came between.
const TRIES: usize = 5;

list_query! {
    /// Which keys.
    pub(crate) struct KeysQuery {
        /// Include revoked and expired API keys.
        #[serde(default)]
        #[param(required = false)]
        ended: bool,
    }
}

/// List API keys
#[utoipa::path(get, path = "/keys", tag = "keys", operation_id = "listKeys", params(KeysQuery),
    responses((status = 200, body = Page<Key>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Key>>, Problem> {
    let (caller, KeysQuery { cursor, limit, ended }) =
        call.admit_asking(Operation::ListKeys).await?;
    let request = admin::ListKeysRequest { page_size: limit.0, page_token: cursor, ended };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.keys, list.next_page_token)))
}

/// Create an API key
///
/// The key's secret is only returned in this response.
#[utoipa::path(post, path = "/keys", tag = "keys", operation_id = "createKey",
    request_body = NewKey,
    responses((status = 201, body = MadeKey, headers(("location" = String), ("etag" = String)))))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateKey).await?;
    let asked: NewKey = read::json(&call.head, body, read::BODY).await?;
    let name = asked.name.clone();
    let all_tenants = asked.all_tenants;
    let settings = Some(asked.settings()?);
    let request = admin::CreateKeyRequest { name, settings, all_tenants };
    let made = call.services.run(&caller, request).await?;
    let about = made.key.map(Key::from);
    let id = about.as_ref().map(|key| key.id().to_owned()).unwrap_or_default();
    let location = format!("{HOME}/keys/{id}");
    let tag = etags::tag(about.as_ref().map_or(0, |key| key.revision));
    let response = MadeKey { id, key: made.text, about };
    Ok((StatusCode::CREATED, [(LOCATION, location), (ETAG, tag)], Json(response)).into_response())
}

/// Get an API key
#[utoipa::path(get, path = "/keys/{id}", tag = "keys", operation_id = "getKey",
    params(("id" = String, Path, description = "API key ID or name."),
        ("If-None-Match" = Option<String>, Header, description = "ETag from an earlier response. Returns 304 if the API key is unchanged.")),
    responses((status = 200, body = Key, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, key: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetKey).await?;
    let key = key.read()?;
    let response = call.services.run(&caller, admin::GetKeyRequest { key }).await?;
    let key = Key::from(response.key.unwrap_or_default());
    Ok(etags::unless_known(&call.head.headers, key.revision, Json(key)))
}

/// Update an API key
///
/// Omitted fields are unchanged (RFC 7396).
#[utoipa::path(patch, path = "/keys/{id}", tag = "keys", operation_id = "updateKey",
    params(("id" = String, Path, description = "API key ID or name."),
        ("If-Match" = String, Header, description = "Only apply the request if the API key's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = KeyPatch,
    responses((status = 200, body = Key, headers(("etag" = String)))))]
pub(crate) async fn update(call: ApiCall, key: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UpdateKey).await?;
    let key = key.read()?;
    let replaces = etags::if_match(&call.head.headers)?;
    let patch: KeyPatch = read::json(&call.head, body, read::BODY).await?;
    let mut tries = TRIES;
    loop {
        match patched(&call, &caller, &key, patch.clone(), &replaces).await {
            // Another change came between, which may be as good to be replaced.
            Err(Problem::Refused(Refusal::KeyChanged { .. })) if tries > 1 => tries -= 1,
            done => return Ok(tagged(done?)),
        }
    }
}

/// Changes a key as it is now, unless it may not be replaced, or another change comes between.
async fn patched(
    call: &ApiCall,
    caller: &Caller,
    key: &str,
    patch: KeyPatch,
    replaces: &RevisionPrecondition,
) -> Result<admin::UpdateKeyResponse, Problem> {
    let request = admin::GetKeyRequest { key: key.to_owned() };
    let before = call.services.run(caller, request).await?.key.unwrap_or_default();
    let revision = before.revision;
    if !replaces.allows_revision(revision) {
        return Err(Refusal::KeyChanged { revision }.into());
    }
    let all_tenants = patch.all_tenants;
    let settings = Some(patch.settings(before.settings.unwrap_or_default())?);
    let request = admin::UpdateKeyRequest { key: key.to_owned(), revision, settings, all_tenants };
    let of_this = RevisionPrecondition::OneOf(vec![revision]);
    let response =
        ops::update_if(&call.services.records, &call.services.access, caller, request, of_this)
            .await?;
    Ok(response)
}

/// Revoke an API key
///
/// Permanently disables the key, its purge hooks and its signed URLs. Revoking a key does not revoke API keys that it
/// created. Alert channels that were configured with the revoked key also stay active. The response lists the API keys
/// and alert channels that stay active. `GET /keys/{id}/impact` gives the full list, before or after the revocation.
#[utoipa::path(delete, path = "/keys/{id}", tag = "keys", operation_id = "revokeKey",
    params(("id" = String, Path, description = "API key ID or name."), Reason,
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the API key's current ETag is one of these ETags. Use * to match any ETag.")),
    responses((status = 202, body = Revoked, headers(("location" = String)))))]
pub(crate) async fn revoke(call: ApiCall, key: Id) -> Result<Response, Problem> {
    let (caller, Reason { reason }) = call.admit_asking(Operation::RevokeKey).await?;
    let key = key.read()?;
    let replaces = etags::if_match_is_sent(&call.head.headers)?;
    let request = admin::RevokeKeyRequest { key, reason };
    let response =
        ops::revoke_if(&call.services.records, &call.services.access, &caller, request, replaces)
            .await?;
    let name = response.key.unwrap_or_default().name;
    // What was done was done, whether or not this can be told.
    let made = ops::made_by(&call.services.records, &name).await.unwrap_or_default();
    let change = response.change.unwrap_or_default();
    let location = format!("{HOME}/changes/{}", change.id);
    let response = Revoked { change: change.into(), made, channels: response.channels };
    Ok((StatusCode::ACCEPTED, [(LOCATION, location)], Json(response)).into_response())
}

/// Why a key is ended.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Reason {
    /// Reason for the revocation, recorded in the audit log.
    #[serde(default)]
    #[param(required = false)]
    reason: String,
}

/// Get the impact of revoking an API key
///
/// Lists what stops when the key is revoked, and the access that outlives it. Also accepts a revoked key. Signed URLs
/// and secrets are found in the audit log, so those older than its retention period are missing.
#[utoipa::path(get, path = "/keys/{id}/impact", tag = "keys", operation_id = "getKeyImpact",
    params(("id" = String, Path, description = "API key ID or name.")),
    responses((status = 200, body = KeyImpact)))]
pub(crate) async fn impact(call: ApiCall, key: Id) -> Result<Json<KeyImpact>, Problem> {
    let caller = call.admit(Operation::GetKeyImpact).await?;
    let request = admin::GetKeyImpactRequest { key: key.read()? };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Transfer an API key's webhooks and purge hooks
///
/// Moves them to another key, without widening their access. Restores purge hooks that were deleted when the key was
/// revoked, for 30 days. If the transfer is rejected, nothing moves.
#[utoipa::path(post, path = "/keys/{id}/transfer", tag = "keys", operation_id = "transferKey",
    params(("id" = String, Path, description = "API key ID or name.")),
    request_body = NewKeyTransfer,
    responses((status = 200, body = KeyTransfer)))]
pub(crate) async fn transfer(
    call: ApiCall,
    key: Id,
    body: Body,
) -> Result<Json<KeyTransfer>, Problem> {
    let caller = call.admit(Operation::TransferKey).await?;
    let key = key.read()?;
    let NewKeyTransfer { to, dry_run } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::TransferKeyRequest { key, to, dry_run };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Rotate an API key
///
/// Issues a new secret, which is only returned in this response. The key's old secret stays valid for a grace period.
///
/// Send a random `Idempotency-Key` of at least 32 characters, such as a UUID. A retry then returns the same secret. For
/// one hour, the retry is also accepted with the secret that the rotation replaced.
#[utoipa::path(post, path = "/keys/{id}/rotate", tag = "keys", operation_id = "rotateKey",
    params(("id" = String, Path, description = "API key ID or name."),
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the API key's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body(content = Option<Rotation>),
    responses((status = 200, body = MadeKey, headers(("etag" = String)))))]
pub(crate) async fn rotate(call: ApiCall, key: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::RotateKey).await?;
    let key = key.read()?;
    let replaces = etags::if_match_is_sent(&call.head.headers)?;
    let Rotation { grace, at } = read::json_or_nothing(&call.head, body).await?;
    let grace_ms = grace.map(|text| span("grace", &text)).transpose()?;
    let request = admin::RotateKeyRequest { key, grace_ms, at_ms: moment("at", at)? };
    let made =
        ops::rotate_if(&call.services.records, &call.services.access, &caller, request, replaces)
            .await?;
    let about = made.key.map(Key::from);
    let id = about.as_ref().map(|key| key.id().to_owned()).unwrap_or_default();
    let tag = etags::tag(about.as_ref().map_or(0, |key| key.revision));
    Ok(([(ETAG, tag)], Json(MadeKey { id, key: made.text, about })).into_response())
}

/// Get an API key's S3 credentials
///
/// Returns the credentials with which an S3 client acts as this API key. A key can read its own credentials, and those
/// of any key that it may rotate. Every other key is reported as not found. Each read is recorded in the audit log.
///
/// Rotating the key changes its secret access key. During the grace period, a request that uses the key's old secret
/// receives the old secret access key.
#[utoipa::path(get, path = "/keys/{id}/s3-credentials", tag = "keys", operation_id = "getS3Credentials",
    params(("id" = String, Path, description = "API key ID or name.")),
    responses((status = 200, body = S3Credentials)))]
pub(crate) async fn s3_credentials(call: ApiCall, key: Id) -> Result<Json<S3Credentials>, Problem> {
    let caller = call.admit(Operation::GetS3Credentials).await?;
    // HTTP/2 sends the host in the URI.
    let host = call.head.uri.authority().map(Authority::as_str);
    let host = host.or_else(|| call.head.headers.get(HOST)?.to_str().ok()).unwrap_or_default();
    let request = admin::GetS3CredentialsRequest { key: key.read()?, host: host.to_owned() };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Get the current API key
///
/// Returns the API key that authenticated this request. The response also gives the default storage duration and the
/// length of a Walrus epoch (storage period).
#[utoipa::path(get, path = "/me", tag = "keys", operation_id = "getCaller",
    responses((status = 200, body = Me)))]
pub(crate) async fn me(call: ApiCall) -> Result<Json<Me>, Problem> {
    let caller = call.admit(Operation::GetCaller).await?;
    about(&call, &caller).await
}

/// Sign in
///
/// Verifies the API key and records `key.sign_in` in the audit log. The dashboard calls this endpoint when a user
/// enters a key. No session is created: later requests must still send the key.
#[utoipa::path(post, path = "/sign-in", tag = "keys", operation_id = "signIn",
    responses((status = 200, body = Me)))]
pub(crate) async fn sign_in(call: ApiCall) -> Result<Json<Me>, Problem> {
    let caller = call.sign_in().await?;
    about(&call, &caller).await
}

async fn about(call: &ApiCall, caller: &Caller) -> Result<Json<Me>, Problem> {
    let response = call.services.run(caller, admin::GetCallerRequest {}).await?;
    let address = Some(response.address).filter(|address| !address.is_empty());
    let view = &call.services.file_view;
    Ok(Json(Me {
        key: response.key.map(Key::from),
        session: response.session.map(Into::into),
        address,
        default_epochs: view.default_epochs(),
        default_renew: true,
        default_batch: true,
        epoch_seconds: view.epoch_seconds(),
        key_roles: KEY_ROLES.to_vec(),
    }))
}

fn tagged(response: admin::UpdateKeyResponse) -> Response {
    let key = Key::from(response.key.unwrap_or_default());
    let tag = [(ETAG, etags::tag(key.revision))];
    (tag, Json(key)).into_response()
}
