//! The status of jobs across the control planes that share a database.

use std::{collections::BTreeMap, time::Duration};

use futures_util::FutureExt as _;
use wcdn_store::StoreError;

use super::{Job, JobStatus, Jobs};

const REPORT_INTERVAL: Duration = Duration::from_secs(10);

impl Jobs {
    /// Adds the job that shows this control plane's status to the others.
    pub fn add_reporting(&self) {
        if !self.store.is_shared() {
            return;
        }
        let job = Job::new("report-jobs", self.clone(), |jobs| {
            async { jobs.save_report(&jobs.local_status()).await }.boxed()
        });
        self.add(job.every(REPORT_INTERVAL).at_shutdown(|jobs| jobs.save_report(&[]).boxed()));
    }

    /// Returns the status of this control plane's jobs. It needs no database.
    pub fn local_status(&self) -> Vec<JobStatus> {
        self.board.list()
    }

    /// Returns the status of the jobs of all control planes, sorted by name. That of the others is up to 10 seconds old.
    pub async fn status(&self) -> Result<Vec<JobStatus>, StoreError> {
        let store = &self.store;
        let mut all = self.local_status();
        if store.is_shared() {
            for report in store.in_time(store.job_reports_of_others(&self.holder)).await? {
                match serde_json::from_str::<Vec<JobStatus>>(&report) {
                    Ok(jobs) => all.extend(jobs),
                    Err(error) => tracing::warn!(%error, "ignoring an unreadable report of jobs"),
                }
            }
        }
        // A killed process leaves its report behind. That of its successor comes first.
        let mut newest = BTreeMap::new();
        for job in all {
            newest.entry((job.name.clone(), job.control_plane.clone())).or_insert(job);
        }
        Ok(newest.into_values().collect())
    }

    pub(super) async fn save_report(&self, jobs: &[JobStatus]) -> Result<(), StoreError> {
        let report = serde_json::json!(jobs).to_string();
        self.store.save_job_report(&self.holder, &report).await
    }
}
