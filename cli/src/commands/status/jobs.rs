//! The background jobs in `wcdn status`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use wcdn_proto::pb::admin::v1::JobStatus;

use super::age;
use crate::{
    table::Table,
    text::{self, NOTHING},
};

/// Lists the jobs, with the failing ones first.
pub(super) fn table(jobs: &[JobStatus], now: SystemTime) -> Table<6> {
    let ago = |at_ms| {
        let at = UNIX_EPOCH + Duration::from_millis(at_ms);
        format!("{} ago", age(now.duration_since(at).unwrap_or_default()))
    };
    let mut table =
        Table::new(["JOB", "CONTROL PLANE", "STATE", "LAST SUCCESS", "BACKLOG", "LAST ERROR"]);
    let mut jobs = Vec::from_iter(jobs);
    jobs.sort_by_key(|job| !is_failing(job));
    for job in jobs {
        let last_success = match job.last_success_at_ms {
            0 => NOTHING.to_owned(),
            at_ms => ago(at_ms),
        };
        let error = if is_failing(job) {
            job.problem.clone()
        } else if job.last_error.is_empty() {
            NOTHING.to_owned()
        } else {
            format!("{}: {}", ago(job.last_error_at_ms), job.last_error)
        };
        table.row([
            (&job.name).into(),
            (&job.control_plane).into(),
            if is_failing(job) { "failing" } else { "ok" }.into(),
            last_success.into(),
            backlog(job).into(),
            error.into(),
        ]);
    }
    table
}

fn is_failing(job: &JobStatus) -> bool {
    !job.problem.is_empty()
}

fn backlog(job: &JobStatus) -> String {
    match (job.backlog_items.unwrap_or_default(), job.backlog_ms) {
        (0, 0) => NOTHING.to_owned(),
        (0, behind_ms) => format!("behind for {}", age(Duration::from_millis(behind_ms))),
        (items, _) => text::count(items, "item"),
    }
}
