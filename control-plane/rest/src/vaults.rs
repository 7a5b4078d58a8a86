//! REST handlers for vaults.

pub(crate) mod catalog;
pub(crate) mod follow;
pub(crate) mod keep_warm;
pub(crate) mod reserved_names;

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{
    StatusCode,
    header::{ETAG, LOCATION},
};
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::{
    auth::{Caller, Operation},
    refusal::Refusal,
};
use wcdn_json::{
    Page,
    vaults::{ChangedVault, CreatedVault, EmptyVaultResult, NewVault, Vault, VaultPatch},
};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::revision::RevisionPrecondition;

use crate::server::{
    error::Problem, etags, force::ForceQuery, id::Id, paths::HOME, read, read::list_query,
    request::ApiCall,
};

/// Maximum number of attempts to apply a patch when concurrent updates conflict.
const MAX_PATCH_ATTEMPTS: usize = 5;

list_query! {
    /// Query parameters for listing vaults. All given filters must match.
    #[serde(rename_all = "camelCase")]
    pub(crate) struct VaultsQuery {
        /// Only return vaults whose names contain this text (case-insensitive).
        #[serde(default)]
        #[param(required = false)]
        q: String,
        #[serde(default)]
        #[param(required = false)]
        owner: String,
        #[serde(default)]
        #[param(required = false)]
        tag: String,
        /// Omit the vaults of hosted sites.
        #[serde(default)]
        #[param(required = false)]
        exclude_sites: bool,
    }
}

/// List vaults
///
/// Returns the vaults that the API key can access, sorted by name.
#[utoipa::path(get, path = "/vaults", tag = "vaults", operation_id = "listVaults", params(VaultsQuery),
    responses((status = 200, body = Page<Vault>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Vault>>, Problem> {
    let (caller, query) = call.admit_asking::<VaultsQuery>(Operation::ListVaults).await?;
    let request = admin::ListVaultsRequest {
        page_size: query.limit.0,
        page_token: query.cursor,
        query: query.q,
        owner: query.owner,
        tag: query.tag,
        exclude_sites: query.exclude_sites,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.vaults, list.next_page_token)))
}

/// Create a vault
#[utoipa::path(post, path = "/vaults", tag = "vaults", operation_id = "createVault",
    request_body = NewVault,
    responses((status = 201, body = CreatedVault, headers(("location" = String), ("etag" = String)))))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateVault).await?;
    let params: NewVault = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, admin::CreateVaultRequest::from(params)).await?;
    let created = CreatedVault::from(created);
    let location = [(LOCATION, format!("{HOME}/vaults/{}", created.vault.id))];
    let tag = [(ETAG, etags::tag(created.vault.revision))];
    Ok((StatusCode::CREATED, location, tag, Json(created)).into_response())
}

/// Get a vault
#[utoipa::path(get, path = "/vaults/{id}", tag = "vaults", operation_id = "getVault",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = Vault, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, vault: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetVault).await?;
    Ok(vault_response(
        load_vault_and_check_revision(&call, &caller, vault.read()?, &RevisionPrecondition::Any)
            .await?,
    ))
}

/// Update a vault
///
/// Omitted fields are unchanged (RFC 7396). To see which edges have applied the update, pass the response's `change.id`
/// to `GET /changes/{id}`.
#[utoipa::path(patch, path = "/vaults/{id}", tag = "vaults", operation_id = "updateVault",
    params(("id" = String, Path, description = "Vault ID or name."),
        ("If-Match" = String, Header, description = "Only apply the request if the vault's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = VaultPatch,
    responses((status = 200, body = ChangedVault, headers(("etag" = String)))))]
pub(crate) async fn update(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UpdateVault).await?;
    let vault = vault.read()?;
    let if_match = etags::if_match(&call.head.headers)?;
    let patch: VaultPatch = read::json(&call.head, body, read::BODY).await?;
    let mut attempts_left = MAX_PATCH_ATTEMPTS;
    loop {
        match apply_patch(&call, &caller, &vault, patch.clone(), &if_match).await {
            // A concurrent update won. Retry, because its revision may also satisfy `If-Match`.
            Err(Problem::Refused(Refusal::VaultChanged { .. })) if attempts_left > 1 => {
                attempts_left -= 1
            }
            result => {
                let changed = ChangedVault::from(result?);
                let tag = [(ETAG, etags::tag(changed.vault.revision))];
                return Ok((tag, Json(changed)).into_response());
            }
        }
    }
}

/// Applies a patch to the vault's current revision. Fails on an `If-Match` mismatch or a concurrent update.
async fn apply_patch(
    call: &ApiCall,
    caller: &Caller,
    vault: &str,
    patch: VaultPatch,
    if_match: &RevisionPrecondition,
) -> Result<admin::UpdateVaultResponse, Problem> {
    let before = load_vault_and_check_revision(call, caller, vault.to_owned(), if_match).await?;
    let request = patch.into_request(before.id, before.revision);
    Ok(call.services.run(caller, request).await?)
}

/// Query parameters for deleting a vault.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteVaultQuery {
    /// Also delete the vault's files permanently. By default, a vault that contains files cannot be deleted.
    #[serde(default)]
    #[param(required = false)]
    files: bool,
}

/// Delete a vault
///
/// If the vault holds a site's deploys (see `hostedSite`), the site is deleted too.
/// Returns 202 if the vault contained files, and 200 if it was empty.
#[utoipa::path(delete, path = "/vaults/{id}", tag = "vaults", operation_id = "deleteVault",
    params(("id" = String, Path, description = "Vault ID or name."), DeleteVaultQuery,
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the vault's current ETag is one of these ETags. Use * to match any ETag.")),
    responses((status = 200, body = EmptyVaultResult),
        (status = 202, body = EmptyVaultResult, headers(("location" = String)))))]
pub(crate) async fn delete(call: ApiCall, vault: Id) -> Result<Response, Problem> {
    let (caller, DeleteVaultQuery { files }) = call.admit_asking(Operation::DeleteVault).await?;
    let vault = vault.read()?;
    let if_match = etags::if_match_is_sent(&call.head.headers)?;
    let vault = load_vault_and_check_revision(&call, &caller, vault, &if_match).await?.id;
    let request = admin::DeleteVaultRequest { vault, files };
    let response = call.services.run(&caller, request).await?;
    Ok(deletion_response(response.files, response.changes))
}

/// Delete all files in a vault
///
/// Deletes the files permanently. Returns 202 if the vault contained files, and 200 if it was empty.
#[utoipa::path(post, path = "/vaults/{id}/empty", tag = "vaults", operation_id = "emptyVault",
    params(("id" = String, Path, description = "Vault ID or name."), ForceQuery),
    responses((status = 200, body = EmptyVaultResult),
        (status = 202, body = EmptyVaultResult, headers(("location" = String)))))]
pub(crate) async fn empty(call: ApiCall, vault: Id) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::EmptyVault).await?;
    let request = admin::EmptyVaultRequest { vault: vault.read()?, force };
    let response = call.services.run(&caller, request).await?;
    Ok(deletion_response(response.files, response.changes))
}

/// Loads a vault and checks its revision against `if_match`.
async fn load_vault_and_check_revision(
    call: &ApiCall,
    caller: &Caller,
    vault: String,
    if_match: &RevisionPrecondition,
) -> Result<admin::Vault, Problem> {
    let request = admin::GetVaultRequest { vault };
    let response = call.services.run(caller, request).await?;
    let vault = response.vault.unwrap_or_default();
    let revision = vault.revision;
    match if_match.allows_revision(revision) {
        true => Ok(vault),
        false => Err(Refusal::VaultChanged { revision }.into()),
    }
}

/// Builds a vault response with its ETag. The contents change without changing the ETag, so this never returns 304.
fn vault_response(vault: admin::Vault) -> Response {
    let vault = Vault::from(vault);
    ([(ETAG, etags::tag(vault.revision))], Json(vault)).into_response()
}

/// Builds the response to a deletion, with the receipt's location if any file was deleted.
fn deletion_response(files: u64, changes: Vec<admin::Change>) -> Response {
    let location = changes.last().map(|last| format!("{HOME}/changes/{}", last.id));
    let response = Json(EmptyVaultResult::new(files, changes));
    match location {
        Some(location) => (StatusCode::ACCEPTED, [(LOCATION, location)], response).into_response(),
        None => response.into_response(),
    }
}
