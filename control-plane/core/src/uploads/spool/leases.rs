//! Retention of entries that no version needs, while downloads still read them.
//!
//! Leases are in the database, because one control plane can release an entry that is being read through another.

use std::{error::Error, slice, time::Duration};

use futures_util::FutureExt as _;
use tokio::time::sleep;
use wcdn_proto::{
    chunks::{LEASE_DELAY, LEASE_RENEWAL_INTERVAL},
    pb::edge::v1::PendingLease,
};
use wcdn_store::{StoreError, now_ms};

use super::{Spool, SpoolBackend, SpoolError};
use crate::jobs::{Job, Jobs};

/// How long an entry outlives its version without a lease, so that a download that has just begun can take one.
pub(crate) const RELEASE_GRACE_MS: u64 = 3_000;

/// Lifetime of a lease. It survives two failed renewals.
const LEASE_TTL_MS: u64 = 20_000;

/// Longest time for which leases keep a released entry.
const MAX_RETENTION_MS: u64 = 6 * 3_600 * 1_000;

/// Interval between checks for expired leases, while released entries exist.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(1);

impl Spool {
    /// Creates or renews the leases of downloads.
    pub(crate) async fn lease(&self, leases: &[PendingLease]) -> Result<(), StoreError> {
        self.store.lease_spool_entries(leases, now_ms() + LEASE_TTL_MS).await
    }

    /// Renews a lease until the future is dropped.
    pub(crate) async fn hold_lease(self, lease: PendingLease) {
        sleep(LEASE_DELAY).await;
        loop {
            if let Err(error) = self.lease(slice::from_ref(&lease)).await {
                tracing::debug!(error = &error as &dyn Error, "cannot lease a spool entry");
            }
            sleep(LEASE_RENEWAL_INTERVAL).await;
        }
    }

    /// Deletes entries that no version needs. A leased entry is deleted when its lease expires.
    ///
    /// # Errors
    /// The first failure. The entries that remain are left to the sweep for orphans.
    pub(crate) async fn release(&self, names: &[String]) -> Result<(), SpoolError> {
        let leased = Box::pin(self.store.release_leased_entries(names, now_ms())).await?;
        if !leased.is_empty() {
            self.released.notify_one();
        }
        let mut result = Ok(());
        for name in names {
            if !leased.contains(name) {
                let removed = self.remove(name).await;
                result = result.and(removed);
            }
        }
        result
    }

    /// Returns the bytes that uploads can use. They include released entries, which a write evicts.
    pub(crate) async fn available_bytes(&self) -> Result<u64, SpoolError> {
        let released = self.store.in_time(self.store.released_spool_bytes()).await?;
        Ok(self.free_bytes().await?.saturating_add(released))
    }

    /// Adds the job that deletes released entries as their leases expire. It makes no queries while there are none.
    pub(crate) fn add_lease_expiry(&self, jobs: &Jobs) {
        let job = Job::new("free-spool", self.clone(), |it| it.remove_expired(now_ms()).boxed())
            .delayed()
            .woken_by(|spool| spool.released.notified().boxed())
            .min_pause(EXPIRY_INTERVAL);
        jobs.add(job);
    }

    /// Deletes the released entries whose retention has ended, and schedules another check if any remain.
    pub(crate) async fn remove_expired(&self, now_ms: u64) -> Result<(), SpoolError> {
        let store = &self.store;
        let expired = store.expired_spool_entries(now_ms, now_ms.saturating_sub(MAX_RETENTION_MS));
        for name in store.in_time(expired).await? {
            self.remove_released(&name).await?;
        }
        if store.in_time(store.released_spool_bytes()).await? > 0 {
            self.released.notify_one();
        }
        Ok(())
    }

    /// Runs a write, and evicts released entries until it fits.
    pub(super) async fn write_evicting<F: Future<Output = Result<(), SpoolError>>>(
        &self,
        write: impl Fn() -> F,
    ) -> Result<(), SpoolError> {
        // One more attempt follows the last eviction, because a concurrent write may have evicted enough.
        let mut can_evict = true;
        loop {
            match write().await {
                Err(SpoolError::Full) if can_evict => {}
                result => return result,
            }
            match self.store.in_time(self.store.spool_entry_to_evict()).await? {
                Some(name) => Box::pin(self.remove_released(&name)).await?,
                None => can_evict = false,
            }
        }
    }

    async fn remove_released(&self, name: &str) -> Result<(), SpoolError> {
        self.remove(name).await?;
        if let SpoolBackend::Table(rows) = &self.backend {
            rows.invalidate_usage();
        }
        Ok(self.store.delete_spool_lease(name).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        testing::{Backend, on_both},
        uploads::spool::tests::spool,
    };

    on_both!(
        released_entry_stays_until_its_lease_or_the_retention_limit_ends,
        upload_evicts_released_entries_of_the_largest_owner_first,
    );

    const HOUR_MS: u64 = 3_600_000;

    /// Writes an entry of 10 bytes with a lease.
    async fn leased(spool: &Spool, owner_key: u64, expires_at_ms: u64) -> String {
        let entry = Spool::new_entry_name();
        spool.write_entry(&entry, vec![0; 10].into()).await.unwrap();
        let lease = PendingLease { entry: entry.clone(), size: 10, owner_key };
        let leases = [lease.clone(), lease];
        // The second, earlier expiry must not shorten the lease.
        for expires_at_ms in [expires_at_ms, 1] {
            spool.store.lease_spool_entries(&leases, expires_at_ms).await.unwrap();
        }
        entry
    }

    async fn readable(spool: &Spool, names: &[String]) -> Vec<bool> {
        let mut readable = Vec::new();
        for name in names {
            readable.push(spool.read_range(name, 0..10).await.is_ok());
        }
        readable
    }

    async fn released_entry_stays_until_its_lease_or_the_retention_limit_ends(on: Backend) {
        let (_fresh, spool) = spool(on, 100).await;
        let now = now_ms();
        let mut names = Vec::new();
        for expires_at_ms in [1, now + HOUR_MS, u64::MAX, 1] {
            names.push(leased(&spool, 1, expires_at_ms).await);
        }
        spool.release(&names[..3]).await.unwrap();
        spool.remove_expired(now).await.unwrap();
        assert_eq!(readable(&spool, &names).await, [false, true, true, true]);
        spool.store.delete_expired_spool_leases(now + HOUR_MS).await.unwrap();
        spool.remove_expired(now + HOUR_MS).await.unwrap();
        assert_eq!(readable(&spool, &names).await, [false, false, true, true]);
        // As at startup.
        spool.remove_orphans(u64::MAX >> 16).await.unwrap();
        assert_eq!(readable(&spool, &names).await, [false, false, true, false]);
        spool.remove_expired(now + MAX_RETENTION_MS + HOUR_MS).await.unwrap();
        assert_eq!(readable(&spool, &names).await, [false; 4]);
    }

    async fn upload_evicts_released_entries_of_the_largest_owner_first(on: Backend) {
        let (_fresh, spool) = spool(on, 40).await;
        let mut names = Vec::new();
        for owner_key in [1, u64::MAX, u64::MAX, 1] {
            names.push(leased(&spool, owner_key, u64::MAX).await);
        }
        names[1..3].sort();
        spool.release(&names[..3]).await.unwrap();
        assert_eq!(spool.available_bytes().await.unwrap(), 30);
        let upload = Spool::new_entry_name();
        spool.write_entry(&upload, vec![1; 10].into()).await.unwrap();
        assert_eq!(readable(&spool, &names).await, [true, false, true, true]);
        spool.append(&upload, 10, vec![1; 20].into()).await.unwrap();
        assert!(matches!(spool.append(&upload, 30, "!".into()).await, Err(SpoolError::Full)));
        assert_eq!(readable(&spool, &names).await, [false, false, false, true]);
    }
}
