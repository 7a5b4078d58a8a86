//! The REST handler of `wcdn doctor`, and its JSON types.

use axum::{Json, body::Body};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_core::{auth::Operation, doctor::ops, services::Services};
use wcdn_proto::pb::admin::v1 as admin;

use crate::rest::{error::Problem, read, request::ApiCall};

/// Options for the deployment checks.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(example = json!({}))]
pub(crate) struct DiagnoseRequest {
    /// ID of a blob to download as a test, which must be no larger than 16 MiB. If `blobId` is omitted, the test
    /// downloads the blob set in `health.known_blob`. If `health.known_blob` is also unset, the test downloads a known
    /// blob from the public Walrus network.
    #[serde(default)]
    blob_id: String,
}

/// The results of all checks.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Diagnosis {
    /// Whether no check failed. `ok` is still true if some checks only report warnings.
    ok: bool,
    checks: Vec<Check>,
}

/// The result of one check.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Check {
    /// The kind of check, such as `read` or `certificate`.
    name: String,
    /// The node, region or origin that was checked, or null if the check applies to the whole deployment.
    subject: Option<String>,
    status: CheckStatus,
    /// Description of the check's result.
    message: String,
    /// Suggested fix for the operator. Null if the check passed.
    next_step: Option<String>,
}

/// The outcome of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum CheckStatus {
    Pass,
    Warn,
    Fail,
}

impl From<admin::Check> for Check {
    fn from(check: admin::Check) -> Self {
        let status = match check.status() {
            admin::CheckStatus::Pass => CheckStatus::Pass,
            admin::CheckStatus::Warn => CheckStatus::Warn,
            admin::CheckStatus::Fail | admin::CheckStatus::Unspecified => CheckStatus::Fail,
        };
        let admin::Check { name, subject, message, next_step, .. } = check;
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        Self { name, subject: non_empty(subject), status, message, next_step: non_empty(next_step) }
    }
}

/// Check the deployment
///
/// Tests edges, Walrus servers (aggregators, storage nodes and publishers), public URLs, clocks and certificates. The
/// checks finish within 25 seconds, change nothing and spend no money. The HTTP status is 200 even when checks fail.
#[utoipa::path(post, path = "/doctor", tag = "system", operation_id = "diagnose",
    request_body(content = Option<DiagnoseRequest>),
    responses((status = 200, body = Diagnosis)))]
pub(crate) async fn diagnose(call: ApiCall, body: Body) -> Result<Json<Diagnosis>, Problem> {
    let caller = call.admit(Operation::Diagnose).await?;
    let DiagnoseRequest { blob_id } = read::json_or_nothing(&call.head, body).await?;
    let Services { doctor, records, nodes, health, committees, .. } = &*call.services;
    let request = admin::DiagnoseRequest { blob_id };
    let response =
        ops::diagnose(doctor, records, nodes, health, committees, &caller, request).await?;
    let checks: Vec<Check> = response.checks.into_iter().map(Check::from).collect();
    let ok = checks.iter().all(|check| check.status != CheckStatus::Fail);
    Ok(Json(Diagnosis { ok, checks }))
}
