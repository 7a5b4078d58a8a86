//! The on-disk index of the names and blobs that this region keeps warm.
//!
//! - `store`: the database file
//! - `record`: its keys and values
//! - `overlay`: name events that the file does not reflect yet
//! - `writer`: opening the file, and applying pages of the control plane's feed
//! - `transfer`: copying the index to a peer that has no control plane
//!
//! Only the feed writes to the file, so confirming an event never waits for it. The file states the
//! log position that it reflects, and the overlay holds every later name event. If there is a gap
//! between the two, as after a log snapshot, no name resolves until the feed has closed it.

mod overlay;
mod record;
mod store;
#[cfg(test)]
pub(crate) mod tests;
mod transfer;
mod writer;

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, Semaphore, broadcast, watch},
    task::spawn_blocking,
    time::timeout,
};
use wcdn_types::{BlobId, Name, NameKey, Position, pb::event::v1 as event};

pub(crate) use self::{
    overlay::SavedOverlay, record::WarmBlob, store::IndexError, writer::IndexWriter,
};
use self::{
    overlay::{NameChange, Overlay},
    record::Progress,
    store::Store,
};
use crate::config::DiskCache;

const FILE_NAME: &str = "warm-index.redb";

/// Maximum concurrent reads. It limits the threads that a hung disk can hold.
const MAX_READS: usize = 16;

/// Number of changes by which a subscriber may lag.
const CHANGE_QUEUE_LENGTH: usize = 16;

/// The warm set of this edge's region.
#[derive(Debug)]
pub(crate) struct WarmIndex {
    path: PathBuf,
    state: Mutex<State>,
    reads: Arc<Semaphore>,
    read_timeout: Duration,
    is_loaded: watch::Sender<bool>,
    blob_changes: broadcast::Sender<BlobChange>,
    names_changed: Notify,
}

/// A vault with at least one warm blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WarmVault {
    pub(crate) id: Arc<str>,
    pub(crate) owner_key: u64,
}

/// A committed change to the index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BlobChange {
    /// The differences that one page made. A changed blob is in both lists.
    Page { added: Arc<[WarmBlob]>, removed: Arc<[WarmBlob]> },
    /// Any blob may have been added or removed.
    Reloaded,
}

#[derive(Debug, Default)]
struct State {
    /// `None` while the file is closed, and until the set has its first record.
    store: Option<Arc<Store>>,
    /// Never ahead of the file.
    progress: Progress,
    /// Owner keys by vault ID.
    vaults: BTreeMap<Arc<str>, u64>,
    overlay: Overlay,
    /// The error of a read or write, until the writer reopens the file.
    failure: Option<IndexError>,
}

impl State {
    fn is_current(&self) -> bool {
        self.overlay.continues_from(self.progress.valid_at())
    }

    /// Returns a name's latest event, unless the file reflects it. After a restart, the overlay also
    /// has older events from the journal, which may lack their targets.
    fn later_change(&self, key: &NameKey) -> Option<&NameChange> {
        self.overlay.get(key).filter(|change| change.at > self.progress.valid_at())
    }
}

impl WarmIndex {
    /// Creates a closed index that receives every name event after `since`.
    pub(crate) fn new(config: &DiskCache, since: Position) -> Self {
        Self {
            path: config.path.join(FILE_NAME),
            state: Mutex::new(State { overlay: Overlay::new(since), ..State::default() }),
            reads: Arc::new(Semaphore::new(MAX_READS)),
            read_timeout: config.timeout.duration(),
            is_loaded: watch::Sender::new(false),
            blob_changes: broadcast::Sender::new(CHANGE_QUEUE_LENGTH),
            names_changed: Notify::new(),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Waits until the file is open, or known to be missing.
    pub(crate) async fn loaded(&self) {
        let mut is_loaded = self.is_loaded.subscribe();
        drop(is_loaded.wait_for(|is_loaded| *is_loaded).await);
    }

    /// Returns whether a listing of the whole set has finished. Until then, blobs may be missing.
    pub(crate) fn is_complete(&self) -> bool {
        self.state.lock().progress.is_complete
    }

    /// Returns whether the file and the overlay together reflect every applied event.
    pub(crate) fn is_current(&self) -> bool {
        self.state.lock().is_current()
    }

    /// Returns the feed's cursor. It advances after the page's [`BlobChange`] is sent.
    pub(crate) fn cursor(&self) -> Bytes {
        self.state.lock().progress.cursor.clone()
    }

    pub(crate) fn subscribe(&self) -> broadcast::Receiver<BlobChange> {
        self.blob_changes.subscribe()
    }

    /// Returns the vaults in order of their IDs.
    pub(crate) fn vaults(&self) -> Vec<WarmVault> {
        let state = self.state.lock();
        let vaults = state.vaults.iter();
        vaults.map(|(id, key)| WarmVault { id: Arc::clone(id), owner_key: *key }).collect()
    }

    pub(crate) fn has_vault(&self, id: &str) -> bool {
        self.state.lock().vaults.contains_key(id)
    }

    /// Returns the next blobs of a vault in order of their IDs. An empty page is the last.
    pub(crate) async fn blobs(
        &self,
        vault: &str,
        after: Option<BlobId>,
    ) -> Result<Vec<WarmBlob>, IndexError> {
        let store = self.state.lock().store.clone().ok_or(IndexError::Closed)?;
        let vault = vault.to_owned();
        self.read(move || store.blobs(&vault, after)).await
    }

    /// Returns the names that are known to resolve, as of the events that were applied before the
    /// call. An omitted name may still exist.
    pub(crate) async fn find_names(&self, keys: Vec<NameKey>) -> Vec<event::Name> {
        let mut found = Vec::new();
        let mut unchanged = Vec::new();
        let store = {
            let state = self.state.lock();
            for key in keys {
                match state.later_change(&key) {
                    Some(change) => found.extend(change.name()),
                    None => unchanged.push(key),
                }
            }
            state.store.clone().filter(|_| state.is_current() && !unchanged.is_empty())
        };
        if let Some(store) = store {
            found.extend(self.read(move || store.names(&unchanged)).await.unwrap_or_default());
        }
        found
    }

    /// Records the names of an event. Must be called before the event is marked as applied.
    pub(crate) fn apply_event(&self, names: &[Name], at: Position) {
        self.state.lock().overlay.apply_event(names, at);
        self.names_changed.notify_one();
    }

    /// Records that the log advanced to `at` without individual events.
    pub(crate) fn mark_stale_before(&self, at: Position) {
        self.state.lock().overlay.forget_up_to(at);
        self.names_changed.notify_one();
    }

    /// Returns a signal that is notified when the feed may have changes. It has one listener.
    pub(crate) fn names_changed(&self) -> &Notify {
        &self.names_changed
    }

    /// Returns a checkpoint of the overlay, unless there is no file. Blocks on disk I/O.
    pub(crate) fn save_overlay(&self) -> Option<SavedOverlay> {
        self.path.exists().then(|| self.state.lock().overlay.save())
    }

    /// Replaces the overlay at startup, before the journal's events after `start` are replayed.
    pub(crate) fn restore_overlay(&self, saved: Option<SavedOverlay>, start: Position) {
        self.state.lock().overlay =
            saved.and_then(Overlay::restore).unwrap_or_else(|| Overlay::new(start));
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        let reading = async {
            let permit = Arc::clone(&self.reads).acquire_owned().await;
            let reading = self.run_blocking(move || {
                let _permit = permit;
                read()
            });
            reading.await
        };
        timeout(self.read_timeout, reading).await.map_err(|_| IndexError::TimedOut)?
    }

    /// Runs file I/O on a blocking thread, and leaves its error for the writer to repair.
    async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        let result = spawn_blocking(work).await.map_err(io::Error::other)?;
        if let Err(error) = &result {
            self.state.lock().failure = Some(error.clone());
        }
        result
    }
}
