//! Rejected and overdue uploads, for alerts, `wcdn doctor` and the status API.
//!
//! Rejections are counted where an API returns the error, because the pipeline recovers from some of its own. Each control
//! plane writes the time of its last one to the database, so that all of them report the same.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use wcdn_config::Storing;
use wcdn_store::{Store, StoreError, now_ms};

use crate::{
    backups::format_age,
    jobs::{Job, Jobs},
    metrics::Metrics,
};

/// Time for which a rejection is reported. It outlasts the pauses of a client that retries.
const REJECTION_WINDOW: Duration = Duration::from_mins(10);

/// Time beyond its batch delay after which a pending upload is overdue.
const MAX_PENDING: Duration = Duration::from_hours(1);

/// Interval between checks for a rejection to record.
const RECORD_INTERVAL: Duration = Duration::from_secs(5);

/// Reads the state of uploads from the database.
#[derive(Debug, Clone, Copy)]
pub struct UploadMonitor {
    /// Age at which a pending upload is overdue, not counting its vault's own batch delay.
    max_age: Duration,
}

/// The problems of uploads at one moment. The default means that there are none.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct UploadHealth {
    /// Time since the last rejection, if it is recent.
    pub(crate) rejected_ago: Option<Duration>,
    /// Number of overdue uploads.
    pub(crate) overdue: u64,
}

impl UploadMonitor {
    pub fn new(config: &Storing) -> Self {
        let is_fixed = config.quilt_delay != Storing::AUTO_DELAY;
        let delay = if is_fixed { config.quilt_delay.duration() } else { Duration::ZERO };
        Self { max_age: MAX_PENDING.saturating_add(delay) }
    }

    pub(crate) async fn read(self, store: &Store, now_ms: u64) -> Result<UploadHealth, StoreError> {
        let rejected_at_ms = store.in_time(store.last_upload_rejection_ms()).await?;
        let rejected_ago = Duration::from_millis(now_ms.saturating_sub(rejected_at_ms));
        let max_age_ms = u64::try_from(self.max_age.as_millis()).unwrap_or(u64::MAX);
        let overdue = store.count_uploads_pending_since(now_ms.saturating_sub(max_age_ms));
        Ok(UploadHealth {
            rejected_ago: Some(rejected_ago).filter(|ago| *ago < REJECTION_WINDOW),
            overdue: store.in_time(overdue).await?,
        })
    }

    pub(crate) async fn read_now(self, store: &Store) -> Result<UploadHealth, StoreError> {
        self.read(store, now_ms()).await
    }
}

impl UploadHealth {
    pub(crate) fn describe_rejection(self) -> Option<String> {
        let ago = format_age(self.rejected_ago?);
        Some(format!(
            "an upload was rejected {ago} ago, because the spool, its disk or a tenant's share of \
             it was full"
        ))
    }

    pub(crate) fn describe_overdue(self) -> Option<String> {
        let subject = match self.overdue {
            0 => return None,
            1 => "1 upload has".to_owned(),
            count => format!("{count} uploads have"),
        };
        Some(format!("{subject} waited over an hour to be stored on Walrus"))
    }
}

/// Adds the job that records this control plane's rejections.
pub fn add_jobs(metrics: &Arc<Metrics>, store: &Store, jobs: &Jobs) {
    let state = (Arc::clone(metrics), store.clone(), None);
    let job = Job::new("record-upload-rejections", state, |(metrics, store, recorded_ms)| {
        record(metrics, store, recorded_ms).boxed()
    });
    jobs.add(job.every(RECORD_INTERVAL));
}

async fn record(
    metrics: &Metrics,
    store: &Store,
    recorded_ms: &mut Option<u64>,
) -> Result<(), StoreError> {
    let rejected_at_ms = metrics.last_upload_rejection_ms();
    if *recorded_ms != Some(rejected_at_ms) {
        store.record_upload_rejection(rejected_at_ms).await?;
        *recorded_ms = Some(rejected_at_ms);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use wcdn_proto::Span;

    use super::*;
    use crate::testing::Backend;

    #[tokio::test]
    async fn a_rejection_is_reported_for_ten_minutes() {
        let (_fresh, store) = Box::pin(Backend::Sqlite.store()).await;
        let monitor = UploadMonitor::new(&Storing::default());
        let now_ms = now_ms();
        let is_reported = async |minutes: u64| {
            monitor.read(&store, now_ms + minutes * 60_000).await.unwrap().rejected_ago.is_some()
        };
        assert!(!is_reported(0).await);
        store.record_upload_rejection(now_ms).await.unwrap();
        assert!(is_reported(9).await);
        assert!(!is_reported(10).await);
    }

    #[test]
    fn a_configured_batch_delay_does_not_make_uploads_overdue() {
        for (quilt_delay, minutes) in [(Storing::AUTO_DELAY, 60), (Span::secs(7_200), 180)] {
            let monitor = UploadMonitor::new(&Storing { quilt_delay, ..Storing::default() });
            assert_eq!(monitor.max_age, Duration::from_mins(minutes));
        }
    }
}
