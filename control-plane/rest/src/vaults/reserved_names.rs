//! Operator routes that list and release the former names of vaults.

use axum::Json;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use wcdn_core::auth::Operation;
use wcdn_json::{Page, time};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read::list_query, request::ApiCall};

/// The former name of a renamed or deleted vault. Only the owner of the original vault can reuse a reserved name.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ReservedName {
    #[schema(example = "photos")]
    name: String,
    owner: String,
    /// ID of the vault that last had the name.
    #[schema(example = "vlt_01jd8m5x2q9v7k3w4r6t8y0z")]
    vault_id: String,
    #[schema(format = DateTime)]
    reserved_at: Option<String>,
}

list_query! {
    /// Filter and page of the list.
    pub(crate) struct ReservedNamesQuery {
        /// Only return names that are reserved for this owner.
        #[serde(default)]
        #[param(required = false)]
        owner: String,
    }
}

/// List reserved vault names
///
/// Returns the former names of renamed and deleted vaults, sorted by name. Requires an API key that is not restricted
/// to specific vaults or owners.
#[utoipa::path(get, path = "/reserved-names", tag = "vaults", operation_id = "listReservedNames",
    params(ReservedNamesQuery),
    responses((status = 200, body = Page<ReservedName>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<ReservedName>>, Problem> {
    let (caller, ReservedNamesQuery { cursor, limit, owner }) =
        call.admit_asking(Operation::ListReservedNames).await?;
    let request = admin::ListReservedNamesRequest { page_size: limit.0, page_token: cursor, owner };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.names, list.next_page_token)))
}

/// Release a reserved vault name
///
/// After a name is released, any owner can create a vault with that name and serve files at the old vault's URLs.
/// Requires an API key that is not restricted to specific vaults or owners.
#[utoipa::path(delete, path = "/reserved-names/{id}", tag = "vaults", operation_id = "releaseReservedName",
    params(("id" = String, Path, description = "Reserved vault name.")),
    responses((status = 204)))]
pub(crate) async fn release(call: ApiCall, name: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::ReleaseReservedName).await?;
    let request = admin::ReleaseReservedNameRequest { name: name.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl From<admin::ReservedName> for ReservedName {
    fn from(reserved: admin::ReservedName) -> Self {
        let admin::ReservedName { name, owner, vault_id, reserved_at_ms } = reserved;
        Self { name, owner, vault_id, reserved_at: time(reserved_at_ms) }
    }
}
