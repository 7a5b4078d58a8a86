//! Reports the background jobs that are failing on any control plane.

use wcdn_proto::pb::admin::v1::{Check, CheckStatus};

use super::check::{CheckBuilder, format_count};
use crate::jobs::{JobFailure, JobStatus, Jobs};

/// Time after which repeated failures fail the check. Shorter ones are normal during a restart of the database.
const FAIL_AFTER_MS: u64 = 60_000;

const NEXT_STEP: &str =
    "Fix the cause; WCDN retries automatically. `wcdn status --jobs` shows the job's last success.";

pub(super) async fn check(jobs: &Jobs) -> Vec<Check> {
    match jobs.status().await {
        Ok(all) => assess(&all),
        Err(error) => {
            let mut checks = Vec::from_iter(jobs.local_status().iter().filter_map(check_job));
            checks.push(CheckBuilder::new("jobs", "").database_error(&error));
            checks
        }
    }
}

/// Checks whether a job has failed for so long that it needs an operator.
pub(crate) fn is_lasting(failure: &JobFailure) -> bool {
    failure.is_persistent && failure.duration_ms >= FAIL_AFTER_MS
}

fn assess(jobs: &[JobStatus]) -> Vec<Check> {
    let problems = Vec::from_iter(jobs.iter().filter_map(check_job));
    if !problems.is_empty() {
        return problems;
    }
    let message = format!("none of {} is failing", format_count(jobs.len(), "background job"));
    vec![CheckBuilder::new("jobs", "").pass(message)]
}

fn check_job(job: &JobStatus) -> Option<Check> {
    let failure = job.failure.as_ref()?;
    let status = if is_lasting(failure) { CheckStatus::Fail } else { CheckStatus::Warn };
    let message = format!("failing on {}: {}", job.control_plane, failure.error);
    Some(CheckBuilder::new("jobs", &job.name).result(status, message, NEXT_STEP))
}
