//! REST handlers for suspensions, traffic caps, budgets and the usage summary.

pub(crate) mod directory;

use axum::{Json, body::Body, response::Response};
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::auth::Operation;
use wcdn_json::tenants::{ChangedLimits, NewLimits, Resumption, Suspension, UsageSummary};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{accepted::accepted_with, error::Problem, etags, read, request::ApiCall};

/// Query parameters for the usage summary.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct SummaryQuery {
    /// Only cover this owner (tenant).
    #[serde(default)]
    #[param(required = false)]
    owner: String,
    /// Only cover this vault (name or ID). For a site, pass its `vaultId`.
    #[serde(default)]
    #[param(required = false)]
    vault: String,
}

/// Suspend a site, a vault or an owner
///
/// Its named, signed, site and S3 URLs return 451 until an operator resumes it. Nothing is deleted. Requires an API key
/// that is not restricted to specific vaults or owners.
#[utoipa::path(post, path = "/limits/suspend", tag = "tenants", operation_id = "suspend",
    request_body = Suspension,
    responses((status = 202, body = ChangedLimits, headers(("location" = String)))))]
pub(crate) async fn suspend(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Suspend).await?;
    let body: Suspension = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, admin::SuspendRequest::from(body)).await?;
    Ok(changed(response.limits, response.change))
}

/// Resume a site, a vault or an owner
///
/// Lifts only this subject's own suspension. Requires an API key that is not restricted to specific vaults or owners.
#[utoipa::path(post, path = "/limits/resume", tag = "tenants", operation_id = "resume",
    request_body = Resumption,
    responses((status = 202, body = ChangedLimits, headers(("location" = String)))))]
pub(crate) async fn resume(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::Resume).await?;
    let body: Resumption = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, admin::ResumeRequest::from(body)).await?;
    Ok(changed(response.limits, response.change))
}

/// Set a traffic cap, a storage budget or a warm allowance
///
/// Once the month's traffic reaches a cap, viewers get 429. Uploads and deploys keep working. Uploads and renewals that
/// exceed a budget wait.
#[utoipa::path(post, path = "/limits", tag = "tenants", operation_id = "setLimits",
    params(("If-Match" = Option<String>, Header, description = "Only apply the request if the ETag of the subject's limits is one of these ETags. See `revision` in `GET /usage`.")),
    request_body = NewLimits,
    responses((status = 202, body = ChangedLimits, headers(("location" = String)))))]
pub(crate) async fn set_limits(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SetLimits).await?;
    let revisions = etags::if_match_is_sent(&call.head.headers)?.into_wire();
    let body: NewLimits = read::json(&call.head, body, read::BODY).await?;
    let request = admin::SetLimitsRequest { revisions, ..body.into() };
    let response = call.services.run(&caller, request).await?;
    Ok(changed(response.limits, response.change))
}

/// Get a summary of spending, limits and renewals
///
/// Covers the vaults that the API key owns. An unrestricted key also gets the publishers' wallets. For each vault's
/// usage in any month, use `GET /analytics/usage`.
#[utoipa::path(get, path = "/usage", tag = "tenants", operation_id = "getUsageSummary",
    params(SummaryQuery), responses((status = 200, body = UsageSummary)))]
pub(crate) async fn summary(call: ApiCall) -> Result<Json<UsageSummary>, Problem> {
    let (caller, SummaryQuery { owner, vault }) =
        call.admit_asking(Operation::GetUsageSummary).await?;
    let request = admin::GetUsageSummaryRequest { owner, vault };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

fn changed(limits: Option<admin::Limits>, change: Option<admin::Change>) -> Response {
    accepted_with(change, |change| ChangedLimits {
        limits: limits.unwrap_or_default().into(),
        change,
    })
}
