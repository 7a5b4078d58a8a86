//! Expiry warnings, expiry of uploaded blobs, and emptying of the trash.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::FutureExt as _;
use tokio::time::Instant;
use wcdn_store::{
    StoreError,
    audit::author::Author,
    files::log_change::FileDeletion,
    now_ms,
    publishing::expiry::{Cohort, ExpiringFiles, ExpiryTotals, PAGE_ROWS, UpcomingExpiry},
    purge::bulk::model::BulkJob,
};

use super::{AUDIT_AUTHOR, MAX_PAUSE_AFTER_SCAN, PAUSE_TO_SCAN_TIME_RATIO, PublishingLeader};
use crate::jobs::{Job, JobError, LeasedJobs, Next, RetryForever as _};

/// Interval between checks. A new epoch triggers one earlier.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(600);

const DAY_MS: u64 = 86_400_000;

/// Days before expiry on which a warning is sent, with the last warning first.
const EXPIRY_WARNING_DAYS: [u32; 2] = [1, 14];

/// Retention of files in the trash.
const TRASH_RETENTION_MS: u64 = 30 * DAY_MS;

/// Number of vaults warned per transaction.
const VAULTS_WARNED_PER_TRANSACTION: usize = 1_000;

impl PublishingLeader {
    /// Adds the jobs that expire blobs, warn of expiry and empty the trash. Each remembers the epoch of its last pass.
    pub(super) fn add_expiry_jobs(self: &Arc<Self>, leased: &mut LeasedJobs) {
        let tick = self.shared.tick;
        let expire = Job::new("expire-files", (Arc::clone(self), None), |(leader, epoch)| {
            *epoch = leader.shared.committees.confirmed_epoch();
            leader.expire(*epoch).boxed()
        });
        leased.add(expire.every(EXPIRY_CHECK_INTERVAL).due_when(tick, |(leader, epoch)| {
            leader.shared.committees.confirmed_epoch() != *epoch
        }));
        let warn = Job::new("warn-of-expiry", (Arc::clone(self), None), |(leader, epoch)| {
            *epoch = leader.shared.committees.epoch();
            leader.check_expiry(*epoch).boxed()
        });
        leased.add(
            warn.every(EXPIRY_CHECK_INTERVAL)
                .due_when(tick, |(leader, epoch)| leader.shared.committees.epoch() != *epoch),
        );
    }

    /// Expires blobs, and empties the trash even if that fails.
    async fn expire(&self, confirmed_epoch: Option<u32>) -> Result<(), JobError> {
        let marked = match confirmed_epoch {
            Some(epoch) => self.mark_expired_blobs(epoch).await,
            None => Ok(()),
        };
        self.empty_trash().await?;
        Ok(marked?)
    }

    pub(super) async fn mark_expired_blobs(&self, current_epoch: u32) -> Result<(), StoreError> {
        // This may take many transactions, each of them short.
        let blobs = self.store().expire_blobs(self.fence, current_epoch).await?;
        if blobs > 0 {
            self.expiries.fetch_add(1, Relaxed);
            tracing::info!(blobs, epoch = current_epoch, "uploaded blobs expired on Walrus");
        }
        Ok(())
    }

    /// Counts the files that expire soon, and warns their vaults.
    async fn check_expiry(&self, current_epoch: Option<u32>) -> Next {
        let Some(current_epoch) = current_epoch else { return Next::Idle };
        let started = Instant::now();
        let files = self.warn_of_expiry(current_epoch).await;
        let save = || self.store().set_files_expiring(self.fence, files);
        self.store().retry_forever("count expiring files", save).await;
        self.shared.metrics.files_expiring.set(i64::try_from(files).unwrap_or(i64::MAX));
        let pause = started.elapsed() * PAUSE_TO_SCAN_TIME_RATIO;
        Next::After(pause.clamp(EXPIRY_CHECK_INTERVAL, MAX_PAUSE_AFTER_SCAN))
    }

    /// Warns the vaults whose files expire soon. Returns the number of those files that do not renew.
    async fn warn_of_expiry(&self, current_epoch: u32) -> u64 {
        let now = now_ms();
        let mut files_expiring = 0;
        let mut cohorts =
            self.store().retry_forever("end epochs", || self.store().list_cohorts()).await;
        cohorts.retain(|cohort| *cohort > Cohort::Certified(current_epoch));
        for cohort in cohorts {
            let epoch = cohort.end_epoch();
            let Some(at_ms) = self.shared.committees.epoch_start_ms(epoch) else { break };
            let is_near = |days: &u32| at_ms <= now.saturating_add(u64::from(*days) * DAY_MS);
            let Some(days) = EXPIRY_WARNING_DAYS.into_iter().find(is_near) else { break };
            let mut totals = ExpiryTotals::new(UpcomingExpiry { epoch, at_ms, days });
            let mut last = None;
            loop {
                let read_page = || self.store().expiry_page(cohort, last.as_ref(), PAGE_ROWS);
                let page = self.store().retry_forever("list expiring blobs", read_page).await;
                totals.add(&page.blobs(self.shared.config.epochs));
                last = page.last;
                if last.is_none() {
                    break;
                }
            }
            files_expiring += totals.files_expiring;
            self.warn_vaults(&totals, days).await;
        }
        files_expiring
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

    async fn empty_trash(&self) -> Result<(), JobError> {
        let store = self.store();
        let before = now_ms().saturating_sub(TRASH_RETENTION_MS);
        store.in_time(store.must_have(self.fence)).await?;
        let files = store.in_time(store.count_trashed_before(before)).await?;
        if files == 0 {
            return Ok(());
        }
        let job = BulkJob::for_deletion(
            Author::internal(AUDIT_AUTHOR),
            FileDeletion::LongTrashed(before),
            now_ms(),
        );
        self.shared.records.log.submit_bulk_job(store, job).await?;
        tracing::info!(files, "deleting files that have been in the trash for 30 days");
        Ok(())
    }
}
