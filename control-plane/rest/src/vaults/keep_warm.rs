//! The REST handlers for a vault's keep-warm setting.

use axum::{Json, body::Body, response::Response};
use wcdn_core::auth::Operation;
use wcdn_json::keep_warm::{KeepWarmSetting, KeepWarmStatus};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, etags, id::Id, read, request::ApiCall};

/// Get the warm status of a vault or site
///
/// Returns the setting, the owner's allowance, the share that is warm in each region, and why the rest is not.
#[utoipa::path(get, path = "/vaults/{id}/keep-warm", tag = "vaults", operation_id = "getKeepWarm",
    params(("id" = String, Path, description = "Vault ID or name. For a site, pass its `vaultId`.")),
    responses((status = 200, body = KeepWarmStatus, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, vault: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetKeepWarm).await?;
    let request = admin::GetKeepWarmRequest { vault: vault.read()? };
    let response = call.services.run(&caller, request).await?;
    let status = response.status.unwrap_or_default();
    Ok(etags::tagged(status.revision, Json(KeepWarmStatus::from(status))))
}

/// Keep a vault or site warm
///
/// Edges keep the current files and their names on disk, so that reads do not wait for Walrus. They fetch the files in the
/// background, up to the owner's allowance. The request replaces the previous setting.
#[utoipa::path(put, path = "/vaults/{id}/keep-warm", tag = "vaults", operation_id = "setKeepWarm",
    params(("id" = String, Path, description = "Vault ID or name. For a site, pass its `vaultId`."),
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the keep-warm setting's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = KeepWarmSetting,
    responses((status = 200, body = KeepWarmStatus, headers(("etag" = String)))))]
pub(crate) async fn set(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SetKeepWarm).await?;
    let vault = vault.read()?;
    let revisions = etags::if_match_is_sent(&call.head.headers)?.into_wire();
    let setting: KeepWarmSetting = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, setting.into_request(vault, revisions)).await?;
    let status = response.status.unwrap_or_default();
    Ok(etags::tagged(status.revision, Json(KeepWarmStatus::from(status))))
}
