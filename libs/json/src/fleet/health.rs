//! JSON types for the health of a deployment.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::time;

/// Whether the deployment is serving, funded and backed up, and whether any background job is failing.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct HealthReport {
    /// Worst state of the four answers.
    #[schema(example = "ok")]
    state: String,
    /// The four answers in one line.
    #[schema(example = "Serving, funded, backed up, no job failing")]
    summary: String,
    /// Whether viewers are served: edges, drains, origins, errors and traffic caps.
    serving: HealthAnswer,
    /// Whether the wallets and budgets pay for uploads and renewals. Unknown without the scope `analytics:read`.
    funding: HealthAnswer,
    /// Whether the database is backed up.
    backups: HealthAnswer,
    /// Whether any background job is failing.
    jobs: HealthAnswer,
    /// Time until which renewals are funded. Null if unknown.
    #[schema(format = DateTime)]
    funded_until: Option<String>,
}

/// Answer to one question about the health of the deployment.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct HealthAnswer {
    /// From best to worst: "ok", "unknown", "warning" or "critical".
    #[schema(example = "warning")]
    state: String,
    /// Sentence about the most serious finding.
    #[schema(example = "Region eu-west is drained.")]
    summary: String,
    /// Sentence about each other finding, the most serious first.
    details: Vec<String>,
}

impl From<admin::HealthReport> for HealthReport {
    fn from(report: admin::HealthReport) -> Self {
        Self {
            state: report.state,
            summary: report.summary,
            serving: report.serving.unwrap_or_default().into(),
            funding: report.funding.unwrap_or_default().into(),
            backups: report.backups.unwrap_or_default().into(),
            jobs: report.jobs.unwrap_or_default().into(),
            funded_until: time(report.funded_until_ms),
        }
    }
}

impl From<admin::HealthAnswer> for HealthAnswer {
    fn from(admin::HealthAnswer { state, summary, details }: admin::HealthAnswer) -> Self {
        Self { state, summary, details }
    }
}
