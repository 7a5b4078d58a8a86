//! Holds traffic records until a control plane stores them: in memory, and in a journal file for the next start.
//!
//! Memory is authoritative, and the file follows it. The file is rewritten after a write failure, or when much of it is
//! obsolete. **During a handover, while the previous process holds the directory,** new records stay in memory, because
//! that process is still sending the saved ones under their sequence numbers. When it exits, this process takes them
//! over.

use std::{
    fs::{self, File, TryLockError},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use prost::Message as _;
use tokio::{sync::Notify, task::spawn_blocking};
use wcdn_types::pb::edge::v1::Traffic;

use super::{
    journal,
    records::{RecordQueue, SequenceNumbering},
};
use crate::{state_file::replace, storage_health::StorageHealth};

/// A persistent queue of traffic records.
#[derive(Debug)]
pub(crate) struct Spool {
    dir: Option<PathBuf>,
    state: Mutex<SpoolState>,
    /// Held by the writing thread, so that other callers do not each block a thread while the disk hangs.
    write_lock: Arc<tokio::sync::Mutex<()>>,
    changed: Notify,
    closed: Notify,
    pending_gauge: Gauge,
}

#[derive(Debug)]
struct SpoolState {
    records: RecordQueue,
    /// Journal entries not yet appended to the file.
    unsaved: Vec<u8>,
    /// Whether the file must be rewritten rather than appended to.
    is_outdated: bool,
    /// Length of the file in bytes.
    length: usize,
    ownership: DirOwnership,
    /// File lock that shows other processes that this one owns the directory.
    _lock: Option<File>,
}

/// Ownership of the spool directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DirOwnership {
    /// This process owns it.
    Owned,
    /// Another process is assumed to own it.
    OtherProcess,
    /// This process has no directory.
    None,
}

/// A batch of records to send.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ReportBatch {
    pub(crate) series: u64,
    pub(crate) records: Vec<Traffic>,
}

const JOURNAL_FILE_NAME: &str = "traffic";
const LOCK_FILE_NAME: &str = "traffic.lock";

/// Bytes by which the file and its unsaved entries may exceed twice the live data before a rewrite.
const COMPACTION_SLACK_BYTES: usize = 4 << 20;

impl Spool {
    /// Creates an empty spool. The directory is first read at the first save. `pending_gauge` tracks the number of pending
    /// records.
    pub(crate) fn new(dir: Option<PathBuf>, pending_gauge: Gauge) -> Self {
        let state = SpoolState {
            records: RecordQueue::new(SequenceNumbering::new_series_after(0)),
            unsaved: Vec::new(),
            is_outdated: true,
            length: 0,
            ownership: if dir.is_some() { DirOwnership::OtherProcess } else { DirOwnership::None },
            _lock: None,
        };
        Self {
            dir,
            state: Mutex::new(state),
            write_lock: Arc::default(),
            changed: Notify::new(),
            closed: Notify::new(),
            pending_gauge,
        }
    }

    /// Adds a part to the open record, and closes the record if `closes` is set or it is full.
    pub(crate) fn add_part(&self, part: &Traffic, closes: bool) {
        let part = Bytes::from(part.encode_to_vec());
        let mut state = self.state.lock();
        state.queue_entry(|| journal::encode_record_part_entry(&part));
        if state.records.add_part(part) || closes {
            let closed = state.records.close_open_record();
            state.queue_entry(|| journal::encode_closed_records_entry(&closed));
            state.is_outdated |= state.records.merge_to_fit();
            self.closed.notify_one();
        }
        self.after_change(&mut state);
    }

    /// Returns the next batch to send. The caller must save the spool before sending it.
    pub(crate) fn next_report(&self) -> Option<ReportBatch> {
        let mut state = self.state.lock();
        if state.ownership == DirOwnership::OtherProcess || state.records.len() == 0 {
            return None;
        }
        let records = state.records.next_batch();
        let numbers = state.records.numbering();
        state.queue_entry(|| journal::encode_numbering_entry(numbers, 0));
        Some(ReportBatch { series: numbers.series, records })
    }

    /// Acknowledges the records of `series` up to `number`. Returns whether any were removed.
    pub(crate) fn acknowledge(&self, series: u64, number: u64) -> bool {
        let mut state = self.state.lock();
        if state.records.numbering().series != series {
            return false;
        }
        let removed = state.records.acknowledge(number);
        let numbers = state.records.numbering();
        if numbers.series != series {
            tracing::warn!(
                series,
                number,
                "the control plane's traffic records differ from those this edge saved; either the edge \
                 could not save them, or one of the two was restored to an earlier state"
            );
        }
        state.queue_entry(|| journal::encode_numbering_entry(numbers, removed));
        self.after_change(&mut state);
        removed > 0
    }

    /// Prepares for shutdown. If another process still holds the directory, records are sent from memory or lost.
    pub(crate) fn prepare_shutdown(&self) {
        let mut state = self.state.lock();
        if state.ownership == DirOwnership::OtherProcess {
            state.ownership = DirOwnership::None;
        }
    }

    /// Waits until a record has been closed since the last wait.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(crate) async fn wait_for_closed_record(&self) {
        self.closed.notified().await;
    }

    /// Waits until there are changes to save.
    pub(crate) async fn wait_for_change(&self) {
        self.changed.notified().await;
    }

    /// Like [`Self::save`], but records the result in `health`.
    pub(crate) async fn save_and_report(self: &Arc<Self>, health: &StorageHealth) {
        if let Some(dir) = &self.dir {
            health.record("traffic records", dir, &self.save().await);
        }
    }

    /// Writes pending changes, if the node has a data directory.
    ///
    /// # Errors
    /// Any I/O error. The next save then rewrites the whole file.
    async fn save(self: &Arc<Self>) -> io::Result<()> {
        let Some(dir) = self.dir.clone() else { return Ok(()) };
        let write_guard = Arc::clone(&self.write_lock).lock_owned().await;
        let spool = Arc::clone(self);
        let saving = spawn_blocking(move || {
            let saved = spool.write_journal(&dir);
            drop(write_guard);
            saved
        });
        saving.await.unwrap_or_else(|error| Err(io::Error::other(error)))
    }

    fn after_change(&self, state: &mut SpoolState) {
        let twice_live_bytes = 2 * state.records.closed_record_bytes();
        state.is_outdated |=
            state.length + state.unsaved.len() > twice_live_bytes + COMPACTION_SLACK_BYTES;
        self.pending_gauge.set(i64::try_from(state.records.len()).unwrap_or(i64::MAX));
        self.changed.notify_one();
    }

    fn write_journal(&self, dir: &Path) -> io::Result<()> {
        let ownership = self.state.lock().ownership;
        if ownership == DirOwnership::None
            || ownership == DirOwnership::OtherProcess && !self.lock_and_load(dir)
        {
            return Ok(());
        }
        let (bytes, is_rewrite) = self.state.lock().take_unsaved();
        let written = match is_rewrite {
            true => replace(dir, JOURNAL_FILE_NAME, &bytes),
            false if bytes.is_empty() => Ok(()),
            false => append_to_journal(&dir.join(JOURNAL_FILE_NAME), &bytes),
        };
        let mut state = self.state.lock();
        state.length = if is_rewrite { bytes.len() } else { state.length + bytes.len() };
        state.is_outdated |= written.is_err();
        written
    }

    /// Locks the directory and loads the previous process's records. Returns `false` if that process is still running.
    fn lock_and_load(&self, dir: &Path) -> bool {
        let lock = File::options().create(true).append(true).open(dir.join(LOCK_FILE_NAME));
        let lock =
            lock.map_err(TryLockError::Error).and_then(|file| file.try_lock().map(|()| file));
        let lock = match lock {
            Ok(file) => Some(file),
            Err(TryLockError::WouldBlock) => return false,
            Err(TryLockError::Error(error)) => {
                tracing::warn!(%error, dir = %dir.display(), "cannot lock the traffic record file; continuing without a lock");
                None
            }
        };
        let saved = match fs::read(dir.join(JOURNAL_FILE_NAME)) {
            Ok(bytes) => {
                let saved = journal::decode_journal(&bytes);
                if saved.is_none() {
                    tracing::warn!(dir = %dir.display(), "the traffic record file is corrupt; unsent records are lost");
                }
                saved
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                tracing::warn!(%error, dir = %dir.display(), "cannot read the traffic record file; unsent records are lost");
                None
            }
        };
        let mut state = self.state.lock();
        if let Some(saved) = saved {
            state.records.resume_from(saved);
        }
        (state.ownership, state._lock) = (DirOwnership::Owned, lock);
        self.closed.notify_one();
        self.after_change(&mut state);
        true
    }
}

impl SpoolState {
    /// Queues a journal entry, unless the file is about to be rewritten.
    fn queue_entry(&mut self, entry: impl FnOnce() -> Vec<u8>) {
        if !self.is_outdated {
            self.unsaved.extend(entry());
        }
    }

    /// Takes the bytes to write, and returns whether they replace the whole file.
    fn take_unsaved(&mut self) -> (Vec<u8>, bool) {
        let unsaved = std::mem::take(&mut self.unsaved);
        match std::mem::take(&mut self.is_outdated) {
            true => (journal::encode_journal(&self.records), true),
            false => (unsaved, false),
        }
    }
}

/// Appends to an existing file only: a journal without its header could not be decoded.
fn append_to_journal(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::options().append(true).open(path)?;
    file.write_all(bytes)?;
    file.sync_data()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spool(dir: &Path) -> Arc<Spool> {
        Arc::new(Spool::new(Some(dir.to_owned()), Gauge::default()))
    }

    fn part(bytes: u64) -> Traffic {
        Traffic { bytes, ..Traffic::default() }
    }

    /// The numbers of what is to be told, and their bytes.
    fn told(spool: &Spool) -> Vec<(u64, u64)> {
        let records = spool.next_report().map(|report| report.records).unwrap_or_default();
        records.iter().map(|record| (record.number, record.bytes)).collect()
    }

    #[tokio::test]
    async fn saved_records_including_the_open_one_survive_a_restart() {
        let home = tempfile::tempdir().unwrap();
        let first = spool(home.path());
        first.save().await.unwrap();
        [1, 2].into_iter().for_each(|bytes| first.add_part(&part(bytes), true));
        let series = first.next_report().unwrap().series;
        assert!(first.acknowledge(series, 1));
        first.add_part(&part(3), false);
        first.save().await.unwrap();
        // It is killed.
        first.add_part(&part(99), false);
        drop(first);
        let second = spool(home.path());
        second.add_part(&part(4), true);
        assert!(told(&second).is_empty(), "it is yet to look what is in its folder");
        second.save().await.unwrap();
        assert_eq!(told(&second), [(2, 2), (3, 3), (4, 4)]);
        assert_eq!(second.next_report().unwrap().series, series);
        assert!(second.acknowledge(series, 4));
        second.save().await.unwrap();
        drop(second);
        let third = spool(home.path());
        third.save().await.unwrap();
        third.add_part(&part(5), true);
        assert_eq!(told(&third), [(5, 5)]);
    }

    #[tokio::test]
    async fn a_process_that_takes_over_leaves_the_folder_to_the_other_one_until_that_has_ended() {
        let home = tempfile::tempdir().unwrap();
        let (old, new) = (spool(home.path()), spool(home.path()));
        old.save().await.unwrap();
        old.add_part(&part(1), true);
        new.add_part(&part(7), true);
        new.save().await.unwrap();
        assert_eq!((told(&old), told(&new)), (vec![(1, 1)], vec![]));
        let short_lived = spool(home.path());
        short_lived.add_part(&part(9), true);
        short_lived.prepare_shutdown();
        assert_eq!(told(&short_lived), [(1, 9)], "it ends before the old one");
        old.add_part(&part(2), true);
        old.save().await.unwrap();
        drop(old);
        new.save().await.unwrap();
        assert_eq!(told(&new), [(1, 1), (2, 2), (3, 7)]);
    }

    #[tokio::test]
    async fn node_without_a_spool_directory_reports_from_memory() {
        let spool = Arc::new(Spool::new(None, Gauge::default()));
        spool.add_part(&part(1), true);
        spool.save().await.unwrap();
        assert_eq!((told(&spool), spool.pending_gauge.get()), (vec![(1, 1)], 1));
    }

    #[tokio::test]
    async fn a_file_that_went_away_is_written_anew() {
        let home = tempfile::tempdir().unwrap();
        let first = spool(home.path());
        first.save().await.unwrap();
        fs::remove_file(home.path().join(JOURNAL_FILE_NAME)).unwrap();
        first.add_part(&part(1), true);
        assert!(first.save().await.is_err());
        first.save().await.unwrap();
        drop(first);
        let second = spool(home.path());
        second.save().await.unwrap();
        assert_eq!(told(&second), [(1, 1)]);
    }
}
