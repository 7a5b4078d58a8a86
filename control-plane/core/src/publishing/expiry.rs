//! Expiry warnings, expiry of uploaded blobs, and emptying of the trash.

use std::time::Duration;

use tokio::time::{Instant, timeout};
use wcdn_store::{
    audit::author::Author,
    files::log_change::FileDeletion,
    now_ms,
    publishing::expiry::{ExpiringFiles, ExpiryCounts, ExpiryTotals, PAGE_ROWS, UpcomingExpiry},
    purge::bulk::model::BulkJob,
};

use super::{AUDIT_AUTHOR, PublishingLeader};

/// Interval between checks. A new epoch triggers one earlier.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(600);

const DAY_MS: u64 = 86_400_000;

/// Days before expiry on which a warning is sent, with the last warning first.
const EXPIRY_WARNING_DAYS: [u32; 2] = [1, 14];

/// Retention of files in the trash.
const TRASH_RETENTION_MS: u64 = 30 * DAY_MS;

/// Number of vaults warned per transaction.
const VAULTS_WARNED_PER_TRANSACTION: usize = 1_000;

/// The pause after an expiry check is at least this many times its duration, which limits the load on a large store.
const PAUSE_TO_CHECK_TIME_RATIO: u32 = 20;

/// A file that was stored this recently may not have been seen by a renewal round yet.
const RENEWAL_GRACE_MS: u64 = 3_600_000;

impl PublishingLeader {
    /// Expires blobs and empties the trash periodically, while this control plane is the leader.
    pub(super) async fn run_expiry_loop(&self) {
        let mut epochs = self.shared.committees.watch_committee();
        loop {
            epochs.mark_unchanged();
            if let Some(current_epoch) = self.shared.committees.epoch() {
                self.mark_expired_blobs(current_epoch).await;
            }
            self.empty_trash().await;
            drop(timeout(EXPIRY_CHECK_INTERVAL, epochs.changed()).await);
        }
    }

    async fn mark_expired_blobs(&self, current_epoch: u32) {
        // This may take many transactions, each of them short.
        match self.store().expire_blobs(self.fence, current_epoch).await {
            Ok(0) => {}
            Ok(blobs) => {
                tracing::info!(blobs, epoch = current_epoch, "uploaded blobs expired on Walrus")
            }
            Err(error) => {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot mark blobs as expired; will retry"
                );
            }
        }
    }

    /// Counts the files that expire soon, and warns their vaults, while this control plane is the leader.
    pub(super) async fn check_expiry(&self) {
        let mut epochs = self.shared.committees.watch_committee();
        loop {
            epochs.mark_unchanged();
            let (started, current_epoch) = (Instant::now(), self.shared.committees.epoch());
            if let Some(current_epoch) = current_epoch {
                let counts = self.warn_of_expiry(current_epoch).await;
                self.store()
                    .retry_forever("set expiry counts", || {
                        self.store().set_expiry_counts(self.fence, counts)
                    })
                    .await;
                self.shared.metrics.set_expiry_gauges(counts);
            }
            let pause = EXPIRY_CHECK_INTERVAL.max(started.elapsed() * PAUSE_TO_CHECK_TIME_RATIO);
            let next_epoch = async {
                while self.shared.committees.epoch() == current_epoch
                    && epochs.changed().await.is_ok()
                {}
            };
            let _is_due = timeout(pause, next_epoch).await.is_err();
        }
    }

    async fn warn_of_expiry(&self, current_epoch: u32) -> ExpiryCounts {
        let (now, committees, mut total) =
            (now_ms(), &self.shared.committees, ExpiryCounts::default());
        for epoch in self
            .store()
            .retry_forever("end epochs", || self.store().list_expiry_epochs(current_epoch))
            .await
        {
            let Some(at_ms) = committees.epoch_start_ms(epoch) else { break };
            let is_near = |days: &u32| at_ms <= now.saturating_add(u64::from(*days) * DAY_MS);
            let Some(days) = EXPIRY_WARNING_DAYS.into_iter().find(is_near) else { break };
            let last_epoch_ms = committees.epoch_start_ms(epoch - 1).unwrap_or(at_ms);
            let overdue_before_ms = overdue_renewal_cutoff_ms(last_epoch_ms, at_ms, now);
            let mut totals =
                ExpiryTotals::new(UpcomingExpiry { epoch, at_ms, days }, overdue_before_ms);
            let mut last = None;
            loop {
                let read_page = || self.store().expiry_page(epoch, last.as_ref(), PAGE_ROWS);
                let page = self.store().retry_forever("list expiring blobs", read_page).await;
                totals.add(&page);
                last = page.last;
                if last.is_none() {
                    break;
                }
            }
            total.files_expiring += totals.counts.files_expiring;
            total.renewals_overdue += totals.counts.renewals_overdue;
            self.warn_vaults(&totals, days).await;
        }
        total
    }

    async fn warn_vaults(&self, totals: &ExpiryTotals, days: u32) {
        loop {
            let warned = self
                .store()
                .retry_forever("record expiry warnings", || {
                    self.store().record_expiry_warnings(
                        self.fence,
                        totals,
                        VAULTS_WARNED_PER_TRANSACTION,
                    )
                })
                .await;
            if warned.is_empty() {
                return;
            }
            for ExpiringFiles { vault, files } in warned {
                tracing::warn!(
                    vault,
                    files,
                    days,
                    "files will expire on Walrus unless they are renewed"
                );
            }
        }
    }

    async fn empty_trash(&self) {
        let before = now_ms().saturating_sub(TRASH_RETENTION_MS);
        self.store()
            .retry_forever("check publishing lease", || self.store().must_have(self.fence))
            .await;
        let files = self
            .store()
            .retry_forever("count trashed before", || self.store().count_trashed_before(before))
            .await;
        if files == 0 {
            return;
        }
        let job = BulkJob::for_deletion(
            Author::internal(AUDIT_AUTHOR),
            FileDeletion::LongTrashed(before),
            now_ms(),
        );
        match self.shared.records.log.submit_bulk_job(self.store(), job).await {
            Ok(_) => {
                tracing::info!(files, "deleting files that have been in the trash for 30 days")
            }
            Err(error) => tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot empty the trash; will retry"
            ),
        }
    }
}

/// Returns the certification time before which a file's renewal is overdue, or 0 if none is.
///
/// Renewal starts with a blob's last epoch, and is overdue once a quarter of that epoch has passed.
fn overdue_renewal_cutoff_ms(last_epoch_ms: u64, expires_at_ms: u64, now_ms: u64) -> u64 {
    let deadline_ms = last_epoch_ms.saturating_add(expires_at_ms.saturating_sub(last_epoch_ms) / 4);
    if now_ms < deadline_ms { 0 } else { now_ms.saturating_sub(RENEWAL_GRACE_MS) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewal_is_overdue_after_a_quarter_of_the_last_epoch() {
        let at = |day| overdue_renewal_cutoff_ms(100 * DAY_MS, 116 * DAY_MS, day * DAY_MS);
        assert_eq!([99, 103, 104].map(at), [0, 0, 104 * DAY_MS - RENEWAL_GRACE_MS]);
    }
}
