//! Coordination between control planes that share a spool directory: its total usage, and fencing of superseded writers.

use std::{
    fs::{File, TryLockError},
    sync::Arc,
    time::Duration,
};

use tokio::{
    sync::Mutex,
    time::{Instant, sleep},
};
use wcdn_store::{
    Store,
    uploads::{SpoolDirectory, UploadLease},
};

use super::{SpoolError, folder::DirectorySpool, identity, run_blocking};

/// Maximum age of the usage of other control planes when an upload is admitted.
const USAGE_REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// A control plane reports its own change in usage at once if that exceeds the limit divided by this.
const UNREPORTED_USAGE_DIVISOR: u64 = 1_000;

/// Time to wait for another writer's lock on an entry, and the interval between attempts.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(super) struct SharedDirectory {
    store: Store,
    folder: Arc<DirectorySpool>,
    identity: SpoolDirectory,
    reported: Mutex<ReportedUsage>,
}

/// The total usage in the database when it was last read. The directory's own count differs from it by the unreported change.
#[derive(Debug)]
struct ReportedUsage {
    bytes: i64,
    at: Instant,
}

impl SharedDirectory {
    pub(super) fn new(store: Store, folder: Arc<DirectorySpool>, identity: SpoolDirectory) -> Self {
        let reported = ReportedUsage { bytes: folder.used_bytes(), at: Instant::now() };
        Self { store, folder, identity, reported: Mutex::new(reported) }
    }

    /// Exchanges usage with the other control planes, if ours has changed much or theirs is out of date.
    pub(super) async fn refresh_usage(&self) -> Result<(), SpoolError> {
        let mut reported = self.reported.lock().await;
        let change = self.folder.used_bytes() - reported.bytes;
        let is_stale = reported.at.elapsed() >= USAGE_REFRESH_INTERVAL;
        if is_stale {
            self.verify_identity().await?;
        } else if change.unsigned_abs() <= self.folder.max_bytes() / UNREPORTED_USAGE_DIVISOR {
            return Ok(());
        }
        let bytes = self.store.in_time(self.store.add_spool_usage(change)).await?;
        self.folder.adjust_used_bytes(bytes - reported.bytes - change);
        reported.bytes = bytes;
        if is_stale {
            reported.at = Instant::now();
        }
        Ok(())
    }

    /// Replaces the total usage with the size of the listed files and of the table. This corrects the changes that a killed control
    /// plane did not report.
    pub(super) async fn recount_usage(&self, files: &[(String, u64)]) -> Result<(), SpoolError> {
        self.verify_identity().await?;
        let in_table = self.store.in_time(self.store.spool_size_bytes()).await?;
        let total = files.iter().map(|(_, length)| *length).fold(in_table, u64::saturating_add);
        let mut reported = self.reported.lock().await;
        self.store.set_spool_usage(total).await?;
        let bytes = i64::try_from(total).unwrap_or(i64::MAX);
        self.folder.adjust_used_bytes(bytes - self.folder.used_bytes());
        *reported = ReportedUsage { bytes, at: Instant::now() };
        Ok(())
    }

    /// Fails if the volume was unmounted or replaced, so that no upload is written to the directory beneath it.
    async fn verify_identity(&self) -> Result<(), SpoolError> {
        let (folder, recorded) = (Arc::clone(&self.folder), self.identity.clone());
        run_blocking(move || Ok(identity::verify(folder.path(), &recorded)?)).await
    }

    /// Opens an entry for the holder of `lease`, locked until the file is closed.
    ///
    /// The lease is checked under the lock. A writer that loses its lease right after the check therefore finishes its write before
    /// its successor can begin.
    pub(super) async fn lock_entry(
        &self,
        name: &str,
        lease: &UploadLease,
    ) -> Result<File, SpoolError> {
        let deadline = Instant::now() + LOCK_TIMEOUT;
        let file = loop {
            let (folder, name) = (Arc::clone(&self.folder), name.to_owned());
            let try_lock = move || {
                let file = folder.open_for_write(&name)?;
                match file.try_lock() {
                    Ok(()) => Ok(Some(file)),
                    Err(TryLockError::WouldBlock) => Ok(None),
                    Err(TryLockError::Error(error)) => Err(error.into()),
                }
            };
            match run_blocking(try_lock).await? {
                Some(file) => break file,
                None if Instant::now() < deadline => sleep(LOCK_RETRY_INTERVAL).await,
                None => return Err(SpoolError::Superseded),
            }
        };
        let is_held = self.store.renew_upload_lease(lease).await?;
        if is_held { Ok(file) } else { Err(SpoolError::Superseded) }
    }
}
