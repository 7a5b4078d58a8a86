//! Expiry warnings, expiry of uploaded blobs, and emptying of the trash.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::FutureExt as _;
use tokio::time::Instant;
use wcdn_proto::ObjectId;
use wcdn_store::{
    StoreError,
    audit::author::Author,
    files::log_change::FileDeletion,
    now_ms,
    publishing::expiry::{Cohort, ExpiringFiles, ExpiryTotals, PAGE_ROWS, UpcomingExpiry},
    purge::bulk::model::BulkJob,
};

use super::{
    AUDIT_AUTHOR, MAX_PAUSE_AFTER_SCAN, PAUSE_TO_SCAN_TIME_RATIO, PublishingLeader,
    end_epoch::MAX_STORAGE_EPOCHS,
};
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

/// Number of `walrus extend` commands in an alert.
const MAX_EXTEND_COMMANDS: usize = 3;

/// The files that expire soon without renewal.
#[derive(Default)]
struct Expiring {
    files: u64,
    /// The Sui objects of imports, the earliest first, each with the number of epochs that it has left.
    objects: Vec<(ObjectId, u32)>,
}

impl Expiring {
    /// Returns the commands that extend the first objects by `term` epochs, or by as many as Walrus sells. Empty if there are none.
    fn extend_advice(&self, term: u32) -> String {
        let command = |(object, left): &(ObjectId, u32)| {
            let epochs = term.min(MAX_STORAGE_EPOCHS.saturating_sub(*left)).max(1);
            format!("`walrus extend --blob-obj-id {object} --epochs-extended {epochs}`")
        };
        let commands = Vec::from_iter(self.objects.iter().take(MAX_EXTEND_COMMANDS).map(command));
        if commands.is_empty() {
            return String::new();
        }
        let rest = match self.objects.len() - commands.len() {
            0 => String::new(),
            more => format!(", and likewise for {more} more"),
        };
        format!("the owner of imported blobs can run {}{rest}", commands.join(", "))
    }
}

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
        let expiring = self.warn_of_expiry(current_epoch).await;
        let files = expiring.files;
        let advice = expiring.extend_advice(self.shared.config.epochs);
        let save = || self.store().set_files_expiring(self.fence, files, &advice);
        self.store().retry_forever("count expiring files", save).await;
        self.shared.metrics.files_expiring.set(i64::try_from(files).unwrap_or(i64::MAX));
        let pause = started.elapsed() * PAUSE_TO_SCAN_TIME_RATIO;
        Next::After(pause.clamp(EXPIRY_CHECK_INTERVAL, MAX_PAUSE_AFTER_SCAN))
    }

    /// Warns the vaults whose files expire soon. Returns those files that do not renew.
    async fn warn_of_expiry(&self, current_epoch: u32) -> Expiring {
        let now = now_ms();
        let mut expiring = Expiring::default();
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
            expiring.files += totals.files_expiring;
            let left = epoch.saturating_sub(current_epoch);
            expiring.objects.extend(totals.objects.iter().map(|object| (*object, left)));
            self.warn_vaults(&totals, days).await;
        }
        expiring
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_extension_stays_within_the_longest_term_of_walrus() {
        let object = ObjectId::from_bytes([1; 32]);
        let advice = |left: &[u32]| {
            let objects = left.iter().map(|left| (object, *left)).collect();
            Expiring { files: 1, objects }.extend_advice(50)
        };
        assert_eq!(advice(&[]), "");
        assert!(advice(&[1]).ends_with(&format!("{object} --epochs-extended 50`")));
        assert!(advice(&[1, 1, 14, 14]).ends_with("extended 39`, and likewise for 1 more"));
    }
}
