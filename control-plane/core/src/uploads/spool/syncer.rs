//! Syncs of a growing spool entry that overlap with the transfer, so that less is left to write before the response.

use std::{io, sync::Arc};

use tokio::task::{JoinHandle, spawn_blocking};

use super::{Spool, SpoolBackend, SpoolError};

/// Unsynced bytes at which a background sync starts. Each sync also commits the file system's journal.
const BACKGROUND_SYNC_BYTES: u64 = 4 << 20;

/// Syncs one entry, with at most one background sync in flight.
///
/// The kernel reports a write error only once, so a successful sync does not make up for an earlier one that failed. After
/// any error, the caller must not acknowledge the bytes written since the last successful [`Self::sync`].
pub(in crate::uploads) struct EntrySyncer<'a> {
    spool: &'a Spool,
    name: &'a str,
    /// Bytes written when the latest sync started.
    covered: u64,
    background: Option<JoinHandle<Result<(), SpoolError>>>,
}

impl<'a> EntrySyncer<'a> {
    /// Creates a syncer for an entry whose first `durable` bytes are already synced.
    pub(in crate::uploads) fn new(spool: &'a Spool, name: &'a str, durable: u64) -> Self {
        Self { spool, name, covered: durable, background: None }
    }

    /// Starts a background sync if enough bytes are unsynced and none is running. Never waits for the disk.
    ///
    /// # Errors
    /// If the previous background sync failed.
    pub(in crate::uploads) async fn on_progress(&mut self, written: u64) -> Result<(), SpoolError> {
        // Table rows are durable when written, and an entry of a shared spool may be in the table.
        let (SpoolBackend::Folder(folder), None) = (&self.spool.backend, &self.spool.shared) else {
            return Ok(());
        };
        let is_running = self.background.as_ref().is_some_and(|task| !task.is_finished());
        if is_running || written < self.covered + BACKGROUND_SYNC_BYTES {
            return Ok(());
        }
        let folder = Arc::clone(folder);
        let name = self.name.to_owned();
        self.wait().await?;
        self.covered = written;
        self.background = Some(spawn_blocking(move || folder.sync(&name)));
        Ok(())
    }

    /// Waits until all `written` bytes are durable.
    pub(in crate::uploads) async fn sync(&mut self, written: u64) -> Result<(), SpoolError> {
        self.covered = written;
        let synced = self.spool.sync(self.name).await;
        self.wait().await.and(synced)
    }

    /// Waits for the background sync. One that outlived its request could consume the next request's write error.
    pub(in crate::uploads) async fn wait(&mut self) -> Result<(), SpoolError> {
        let Some(task) = self.background.take() else { return Ok(()) };
        task.await.unwrap_or_else(|error| Err(io::Error::other(error).into()))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use wcdn_config::Uploads;

    use super::*;
    use crate::testing::Backend;

    #[tokio::test]
    async fn failed_background_sync_fails_the_next_sync() {
        let (fresh, store) = Backend::Sqlite.store().await;
        let spool = Spool::open(&Uploads::default(), &fresh.location, &store).await.unwrap();
        let name = Spool::new_entry_name();
        let mut syncer = EntrySyncer::new(&spool, &name, 0);
        syncer.on_progress(BACKGROUND_SYNC_BYTES - 1).await.unwrap();
        assert!(syncer.background.is_none());

        // The background sync fails, because the entry does not exist yet.
        syncer.on_progress(BACKGROUND_SYNC_BYTES).await.unwrap();
        while !syncer.background.as_ref().unwrap().is_finished() {
            tokio::task::yield_now().await;
        }
        spool.write_entry(&name, Bytes::from_static(b"bytes")).await.unwrap();
        spool.sync(&name).await.unwrap();
        assert!(matches!(syncer.sync(BACKGROUND_SYNC_BYTES).await, Err(SpoolError::File(_))));
    }
}
