//! JSON types for the deployment checks of `wcdn doctor`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::some;

/// Options for the deployment checks.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(example = json!({}))]
pub struct DiagnoseRequest {
    /// ID of a blob to download as a test, which must be no larger than 16 MiB. If `blobId` is omitted, the test
    /// downloads the blob set in `health.known_blob`. If `health.known_blob` is also unset, the test downloads a known
    /// blob from the public Walrus network.
    #[serde(default)]
    pub blob_id: String,
}

/// The results of all checks.
#[derive(Debug, Serialize, ToSchema)]
pub struct Diagnosis {
    /// Whether no check failed. `ok` is still true if some checks only report warnings.
    ok: bool,
    checks: Vec<Check>,
}

/// The result of one check.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Check {
    /// The kind of check, such as `read`, `certificate` or `drain`.
    name: String,
    /// The edge, region, origin or vault that was checked, or null if the check applies to the whole deployment.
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
        Self { name, subject: some(subject), status, message, next_step: some(next_step) }
    }
}

impl From<Vec<admin::Check>> for Diagnosis {
    fn from(checks: Vec<admin::Check>) -> Self {
        let checks: Vec<Check> = checks.into_iter().map(Check::from).collect();
        Self { ok: checks.iter().all(|check| check.status != CheckStatus::Fail), checks }
    }
}
