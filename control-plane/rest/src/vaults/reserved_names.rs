//! Operator routes that list, reserve and release the names of vaults and sites.

use axum::{Json, body::Body};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use wcdn_core::auth::Operation;
use wcdn_json::{Page, time};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, read::list_query, request::ApiCall};

/// The name of a renamed or deleted vault or site, or a name that an operator reserved. Only its owner can use it.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ReservedName {
    #[schema(example = "photos")]
    name: String,
    /// `vault` or `site`.
    kind: String,
    /// Empty if nobody may use the name.
    owner: String,
    /// ID of the vault that last had the name. Empty for a site name.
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
        /// Only return names of this kind: `vault` or `site`.
        #[serde(default)]
        #[param(required = false)]
        kind: String,
    }
}

/// Query parameters for releasing a name.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReleaseQuery {
    /// `vault` or `site`. By default, the vault name is released if it is reserved, and otherwise the site name.
    #[serde(default)]
    #[param(required = false)]
    kind: String,
}

/// A site name to reserve.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewReservedName {
    #[schema(example = "admin")]
    name: String,
    /// The owner that may use the name. By default, nobody may.
    #[serde(default)]
    owner: String,
}

/// Reserve a site name
///
/// The name must not belong to an existing site. An earlier reservation is replaced. Requires an API key that is not
/// restricted to specific vaults or owners.
#[utoipa::path(post, path = "/reserved-names", tag = "vaults", operation_id = "reserveName",
    request_body = NewReservedName, responses((status = 204)))]
pub(crate) async fn reserve(call: ApiCall, body: Body) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::ReserveSiteName).await?;
    let NewReservedName { name, owner } = read::json(&call.head, body, read::BODY).await?;
    call.services.run(&caller, admin::ReserveSiteNameRequest { name, owner }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List reserved vault and site names
///
/// Returns the reserved names, sorted by name. Requires an API key that is not restricted
/// to specific vaults or owners.
#[utoipa::path(get, path = "/reserved-names", tag = "vaults", operation_id = "listReservedNames",
    params(ReservedNamesQuery),
    responses((status = 200, body = Page<ReservedName>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<ReservedName>>, Problem> {
    let (caller, ReservedNamesQuery { cursor, limit, owner, kind }) =
        call.admit_asking(Operation::ListReservedNames).await?;
    let request =
        admin::ListReservedNamesRequest { page_size: limit.0, page_token: cursor, owner, kind };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.names, list.next_page_token)))
}

/// Release a reserved vault or site name
///
/// After a name is released, any owner can create a vault or site with that name and serve files at the old URLs.
/// Requires an API key that is not restricted to specific vaults or owners.
#[utoipa::path(delete, path = "/reserved-names/{id}", tag = "vaults", operation_id = "releaseReservedName",
    params(("id" = String, Path, description = "Reserved name."), ReleaseQuery),
    responses((status = 204)))]
pub(crate) async fn release(call: ApiCall, name: Id) -> Result<StatusCode, Problem> {
    let (caller, ReleaseQuery { kind }) = call.admit_asking(Operation::ReleaseReservedName).await?;
    let request = admin::ReleaseReservedNameRequest { name: name.read()?, kind };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl From<admin::ReservedName> for ReservedName {
    fn from(reserved: admin::ReservedName) -> Self {
        let admin::ReservedName { name, owner, vault_id, reserved_at_ms, kind } = reserved;
        Self { name, kind, owner, vault_id, reserved_at: time(reserved_at_ms) }
    }
}
