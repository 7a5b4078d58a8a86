//! Limits each owner to half of the spool.
//!
//! An owner's usage is the sum that the database has, plus the requests that this control plane is receiving. The sum
//! is cached, and read again before a request is rejected.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use moka::sync::Cache;
use tokio::{sync::Mutex, time::Instant};
use wcdn_daemon::fair::OwnerKey;

use super::UploadPipeline;
use crate::refusal::Refusal;

/// How long spool space stays reserved for an idle upload. Longer than a client needs to reconnect.
const SPOOL_RESERVATION_TTL_MS: u64 = 10 * 60 * 1_000;

/// Minimum time for which a sum is used.
const MIN_SUM_TTL: Duration = Duration::from_secs(1);

/// A sum is also used for this multiple of the time that its query took, because a large backlog is slow to read.
const SUM_TTL_FACTOR: u32 = 20;

/// Upper limit of that time, because a query can span a suspended host.
const MAX_SUM_TTL: Duration = Duration::from_secs(600);

/// Time after its last reservation at which an owner's state is dropped.
const IDLE_TIMEOUT: Duration = Duration::from_secs(86_400);

/// The spool usage of each owner.
#[derive(Debug)]
pub(super) struct SpoolShares(Cache<String, Arc<OwnerUsage>>);

#[derive(Debug, Default)]
struct OwnerUsage {
    /// Held during the query, so that concurrent requests share it.
    estimate: Mutex<Option<Estimate>>,
    /// The bytes of the existing [`SpoolReservation`]s.
    reserved: AtomicU64,
}

/// The last sum, plus everything that was reserved since.
#[derive(Debug, Clone, Copy)]
struct Estimate {
    bytes: u64,
    read_at: Instant,
    expires_at: Instant,
}

/// Spool space of one request. Drop it once the database has recorded the upload, or the upload has failed.
#[derive(Debug)]
pub(crate) struct SpoolReservation {
    owner: String,
    usage: Arc<OwnerUsage>,
    bytes: u64,
}

impl Default for SpoolShares {
    fn default() -> Self {
        Self(Cache::builder().time_to_idle(IDLE_TIMEOUT).build())
    }
}

impl Drop for SpoolReservation {
    fn drop(&mut self) {
        self.usage.reserved.fetch_sub(self.bytes, SeqCst);
    }
}

impl UploadPipeline {
    /// Reserves space in an owner's share. `upload` is the ID of the upload that the bytes continue, if any.
    ///
    /// # Errors
    /// [`Refusal::SpoolFull`] if they do not fit; [`Refusal::UploadsDisabled`].
    pub(crate) async fn reserve_spool(
        &self,
        owner: &str,
        bytes: u64,
        upload: Option<&str>,
    ) -> Result<SpoolReservation, Refusal> {
        self.check_enabled()?;
        let usage = self.0.spool_shares.0.get_with_by_ref(owner, Arc::default);
        let mut reservation = SpoolReservation { owner: owner.to_owned(), usage, bytes: 0 };
        self.grow_reservation(&mut reservation, bytes, upload).await?;
        Ok(reservation)
    }

    /// Raises a reservation to `total` bytes, if it is smaller.
    pub(super) async fn grow_reservation(
        &self,
        reservation: &mut SpoolReservation,
        total: u64,
        upload: Option<&str>,
    ) -> Result<(), Refusal> {
        let SpoolReservation { owner, usage, bytes } = reservation;
        let (added, spool) = (total.saturating_sub(*bytes), self.0.config.max_spool.bytes());
        if added == 0 {
            return Ok(());
        }
        let arrived = Instant::now();
        let (mut estimate, started) = (usage.estimate.lock().await, Instant::now());
        let has_space =
            |it: &Estimate| started < it.expires_at && it.bytes.saturating_add(added) <= spool / 2;
        let before = match estimate.filter(has_space) {
            Some(cached) => cached,
            // Requests that waited for the same query share its result.
            None if upload.is_none()
                && estimate.is_some_and(|it| {
                    it.read_at > arrived && !fits(it.bytes.saturating_sub(*bytes), total, spool)
                }) =>
            {
                return Err(Refusal::SpoolFull);
            }
            None => {
                // Read first: a request that ends during the query may count twice, but never not at all.
                let (store, reserved) = (&self.0.store, usage.reserved.load(SeqCst));
                let sum =
                    store.spool_usage(owner, upload, self.idle_cutoff_ms(), self.assumed_length(0));
                let (stored, own) = store.in_turn(OwnerKey::new(owner), store.in_time(sum)).await?;
                let held = stored.saturating_add(reserved);
                let ttl = (started.elapsed() * SUM_TTL_FACTOR).clamp(MIN_SUM_TTL, MAX_SUM_TTL);
                let fresh = *estimate.insert(Estimate {
                    bytes: held,
                    read_at: started,
                    expires_at: Instant::now() + ttl,
                });
                if !fits(held.saturating_sub(own + *bytes), own.saturating_add(total), spool) {
                    return Err(Refusal::SpoolFull);
                }
                fresh
            }
        };
        *estimate = Some(Estimate { bytes: before.bytes.saturating_add(added), ..before });
        usage.reserved.fetch_add(added, SeqCst);
        *bytes = total;
        Ok(())
    }

    /// Returns the space that a resumable upload of unknown length reserves at first. The limit for split files is a whole share.
    pub(super) fn assumed_length(&self, max_file: u64) -> u64 {
        let limit = self.size_limit(max_file);
        if max_file > 0 { limit } else { limit.min(self.0.config.unsplit_file_limit()) }
    }

    /// Returns the expiry time below which an unfinished upload is idle, and holds only the bytes that it has received.
    pub(super) fn idle_cutoff_ms(&self) -> u64 {
        self.next_expiry_ms().saturating_sub(SPOOL_RESERVATION_TTL_MS)
    }
}

/// Returns whether an upload fits into its owner's share beside the owner's other uploads. While those are negligible, one
/// upload may exceed the share, because a file of an allowed size could otherwise never be stored.
fn fits(others: u64, upload: u64, spool: u64) -> bool {
    others.saturating_add(upload) <= spool / 2 || others <= spool / 16
}
