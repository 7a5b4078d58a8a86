//! The event log state that survives a crash: a checkpoint, `events.state`, and a journal of later events.
//!
//! The checkpoint holds the position, purges, blocks, revoked API keys, pins and origins. It is replaced at most once a
//! second, and a large one less often. `journal` describes the journal, and `recovery` combines the two.
//!
//! ```text
//! events.state    = "wcdn events 2\n" | epoch | seq | floor | pool length u32, pool as JSON
//!                 | slots u32, (slot u32, seq u64) each | words u32, a record each
//!                 | pins u32, (id (32), epoch, seq, pinned u8) each | BLAKE3 of all (32)
//! blocks.journal  = records; written only by older versions
//! committee       = the message wcdn.edge.v1.Committee
//! node            = the node's name, a space, the number of its latest start
//! record (64)     = kind u8 | id (37) | epoch | seq | 0 u16 | first 8 bytes of the BLAKE3 of these
//! kind            = 1 blob blocked, 2 file blocked, 3 blob no more, 4 file no more, 5 API key revoked
//! ```
//!
//! Numbers are little-endian, and 64 bits unless stated. A version 1 checkpoint has no pins, so only its blocks and
//! origins are used.

mod blocks;
mod journal;
mod open;
mod owner;
mod proof;
mod recovery;
mod state;

use std::{
    fs, io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    task::JoinHandle,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use wcdn_types::{Backoff, BlobId, ContentId, KeyId, NodeId, Position};

use self::journal::{Journal, Record};
pub(crate) use self::{owner::by_clock, recovery::History};
use super::{Log, proof::PositionProof, removed::Removals, words::Word};
use crate::{
    config::OriginSpec,
    event_log::metrics::EventMetrics,
    state_file::{read, replace, sync_dir},
    storage_health::{StorageHealth, WriteError},
};

/// What was kept.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Kept {
    /// Everything up to here is in it.
    pub position: Position,
    /// What was removed.
    pub removals: Removals,
    /// What is withheld, and what no longer is.
    pub words: Vec<(ContentId, Word)>,
    /// What is pinned, and what no longer is.
    pub pins: Vec<(BlobId, Word)>,
    /// The revoked API keys.
    pub revoked_keys: Vec<(KeyId, Position)>,
    /// The origins, if the control plane gave some.
    pub origins: Option<Origins>,
}

/// Origins as a control plane gave them.
#[derive(Debug, Clone, PartialEq, Default, serde::Serialize, serde::Deserialize)]
pub struct Origins {
    /// Of the log that they are of; 0 if that is not known.
    #[serde(default)]
    pub epoch: u64,
    /// Larger is newer, within an epoch.
    pub revision: u64,
    /// At least one.
    pub specs: Vec<OriginSpec>,
}

/// The folder.
#[derive(Debug)]
pub struct Disk {
    dir: PathBuf,
    node: NodeId,
    incarnation: u64,
    /// False after a start on a volume that was full or read-only, until `prepare` succeeds.
    is_prepared: AtomicBool,
    /// Stops the previous process from confirming events that this one has not read.
    startup_lock: Mutex<Option<fs::File>>,
    metrics: Arc<EventMetrics>,
    health: StorageHealth,
    /// Held by the thread that writes the journal: while it hangs, others wait without one of theirs.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Held while the checkpoint is written, and while the journal's base changes.
    saving: Mutex<()>,
    /// Whether a rewrite of the journal failed, so that a crash could bring back the previous file.
    is_rename_unsynced: AtomicBool,
    history: Mutex<History>,
    proof: Mutex<Option<PositionProof>>,
    is_proof_unsaved: AtomicBool,
    origins: Mutex<Option<Origins>>,
    /// What is yet to be written of it.
    committee: Mutex<Option<Vec<u8>>>,
    changed: Notify,
}

/// How often the state is written at most: a small one each second, and so that a large one costs no
/// more than [`BYTES_A_SECOND`], but never later than the longest.
const PACE: Duration = Duration::from_secs(1);
const LONGEST_PACE: Duration = Duration::from_secs(30);
const BYTES_A_SECOND: u64 = 512 << 10;

/// Pause after a checkpoint could not be saved.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Backoff between attempts to write the journal.
const WRITE_BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

/// A disk that takes longer to write some records hangs: busy ones need some hundred milliseconds.
const HANGS_AFTER: Duration = Duration::from_secs(2);

/// Size of the journaled events at which a compaction is due. It bounds the time to replay them.
const COMPACTION_BYTES: u64 = 4 << 20;

/// The name under which failed journal writes are reported.
const JOURNAL_STORE: &str = "event journal";

const STATE: &str = "events.state";
const OLD_BLOCK_JOURNAL: &str = "blocks.journal";
const COMMITTEE: &str = "committee";

impl Disk {
    /// The number of this start: larger than of any before.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Lets the previous process confirm events again, once this one receives them too.
    pub(crate) fn finish_startup(&self) {
        *self.startup_lock.lock() = None;
    }

    /// Returns whether events are waiting for a journal that cannot be written.
    pub(crate) fn is_journal_failing(&self) -> bool {
        self.health.is_failing(JOURNAL_STORE)
    }

    /// Keeps these origins.
    pub fn keep_origins(&self, origins: Origins) {
        *self.origins.lock() = Some(origins);
        self.changed.notify_one();
    }

    /// Keeps these storage nodes.
    pub fn keep_committee(&self, committee: Vec<u8>) {
        *self.committee.lock() = Some(committee);
        self.changed.notify_one();
    }

    /// The storage nodes that were kept, if any were.
    pub fn committee(&self) -> Option<Vec<u8>> {
        read(&self.dir.join(COMMITTEE)).ok().filter(|committee| !committee.is_empty())
    }

    /// Returns the events that were in the journal at startup. Later calls return none.
    pub(crate) fn take_history(&self) -> History {
        std::mem::take(&mut self.history.lock())
    }

    /// Appends encoded events to the journal, and returns once they are synced.
    pub(crate) async fn journal_events(self: &Arc<Self>, events: Vec<Vec<u8>>) {
        let record = Record { events, proof: self.proof(), ..Record::default() };
        self.write(move |disk| disk.append(&record)).await;
    }

    /// Appends blocks and unblocks to the journal, and returns once they are synced.
    pub async fn journal(self: &Arc<Self>, words: Vec<(ContentId, Word)>) {
        let record = Record { blocks: blocks::encode(&words), ..Record::default() };
        self.write(move |disk| disk.append(&record)).await;
    }

    /// Replaces the journal with the current blocks, for a caller that could not journal every event. Until a
    /// checkpoint covers all known events, a restart restores only those blocks.
    pub async fn rewrite_journal(self: &Arc<Self>, log: &Arc<Log>) {
        let log = Arc::clone(log);
        self.write(move |disk| {
            let _saving = disk.saving.lock();
            disk.rebase_journal(&log, log.positions.known())
        })
        .await;
    }

    /// Saves the log snapshot that is in force, and returns its position once it is synced.
    pub(crate) async fn save_snapshot(self: &Arc<Self>, log: &Arc<Log>) -> Position {
        let log = Arc::clone(log);
        self.write(move |disk| {
            let _saving = disk.saving.lock();
            // A later snapshot may have come into force since the last attempt.
            let at = log.positions.applied_or_snapshot();
            if disk.write_checkpoint(&log, at)? == 0 {
                return Err(io::Error::other("the event log's epoch changed during the write"));
            }
            disk.rebase_journal(&log, at)?;
            Ok(at)
        })
        .await
    }

    /// Returns whether the journal is large enough to compact. Blocks on disk I/O.
    pub(crate) fn is_compaction_due(&self, log: &Log) -> bool {
        let block_bytes = (log.blocked.count() * blocks::RECORD) as u64;
        let journal = fs::metadata(self.dir.join(journal::FILE));
        journal.is_ok_and(|file| file.len() > COMPACTION_BYTES + 2 * block_bytes)
    }

    /// Drops the journal's events up to `applied`. Names must be saved up to it, or they are lost at a restart. Blocks on
    /// disk I/O.
    pub(crate) fn compact(&self, log: &Log, applied: Position) -> io::Result<()> {
        let is_saved = self.save(log)? > 0;
        let _saving = self.saving.lock();
        if is_saved && journal::base(&self.dir)? <= applied {
            self.rebase_journal(log, applied)?;
        }
        Ok(())
    }

    /// Runs a journal write until it succeeds. Nothing is confirmed in the meantime.
    async fn write<T: Send + 'static>(
        self: &Arc<Self>,
        write: impl Fn(&Self) -> io::Result<T> + Send + Sync + 'static,
    ) -> T {
        let (write, mut backoff) = (Arc::new(write), WRITE_BACKOFF);
        let result = loop {
            let (disk, write) = (Arc::clone(self), Arc::clone(&write));
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let writing = tokio::task::spawn_blocking(move || {
                let written = disk.prepare().and_then(|()| write(&disk));
                drop(turn);
                written
            });
            let written = self.written(writing).await;
            self.health.record(JOURNAL_STORE, &self.dir, &written);
            if let Ok(result) = written {
                break result;
            }
            self.metrics.blocks_not_kept.inc();
            sleep(backoff.next_delay()).await;
        };
        let holds_lock = self.startup_lock.lock().is_some();
        owner::wait_for_successor(&self.dir, self.incarnation, holds_lock).await;
        result
    }

    /// Waits for as long as it takes, and says so if that is long.
    async fn written<T>(&self, mut writing: JoinHandle<io::Result<T>>) -> io::Result<T> {
        let written = match timeout(HANGS_AFTER, &mut writing).await {
            Ok(written) => written,
            Err(_elapsed) => {
                self.metrics.disk_hangs.set(1);
                let error = WriteError::new(&self.dir, &"the disk is not responding");
                self.health.set(JOURNAL_STORE, Some(error));
                let written = writing.await;
                self.metrics.disk_hangs.set(0);
                written
            }
        };
        written.unwrap_or_else(|error| Err(io::Error::other(error)))
    }

    fn append(&self, record: &Record) -> io::Result<()> {
        let journal = Journal::lock(&self.dir)?;
        if self.is_rename_unsynced.load(Relaxed) {
            sync_dir(&self.dir)?;
            self.is_rename_unsynced.store(false, Relaxed);
        }
        journal.append(record)
    }

    /// Rewrites the journal with the current blocks and the events after `base`.
    fn rebase_journal(&self, log: &Log, mut base: Position) -> io::Result<()> {
        let journal = Journal::lock(&self.dir)?;
        let old = journal.read()?;
        if old.is_damaged {
            base = base.max(log.positions.known());
        }
        if old.base.epoch == base.epoch {
            base = base.max(old.base);
        }
        let proof = self.proof();
        journal
            .rewrite(&journal::Contents { base, blocks: log.blocked.export(), proof, ..old })
            .inspect_err(|_| self.is_rename_unsynced.store(true, Relaxed))?;
        match fs::remove_file(self.dir.join(OLD_BLOCK_JOURNAL)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// Writes all that is known; how many bytes that are. It blocks on the disk.
    ///
    /// Nothing between two epochs: no place in the new one says that its beginning is lacked, so that
    /// a node would go on from there without it. The old state leads to a snapshot.
    ///
    /// # Errors
    /// The disk's; then the old state stays.
    pub fn save(&self, log: &Log) -> io::Result<usize> {
        self.prepare()?;
        self.save_committee();
        self.save_proof();
        let _saving = self.saving.lock();
        // First of all: what is exported after may hold more than up to here, never less.
        let position = log.positions.applied();
        // A snapshot, or the process that takes over, may have saved a later checkpoint.
        if position < journal::base(&self.dir)? {
            return Ok(0);
        }
        log.blocked.forget_ends(position);
        log.pins.forget_ends(position);
        self.write_checkpoint(log, position)
    }

    fn write_checkpoint(&self, log: &Log, position: Position) -> io::Result<usize> {
        let Some(bytes) = self.encode_checkpoint(log, position) else { return Ok(0) };
        replace(&self.dir, STATE, &bytes)?;
        Ok(bytes.len())
    }

    /// Of what cannot be written, the rest does not depend.
    fn save_committee(&self) {
        let Some(committee) = self.committee.lock().take() else { return };
        let saved = replace(&self.dir, COMMITTEE, &committee);
        if saved.is_err() {
            // Unless there is a later one.
            self.committee.lock().get_or_insert(committee);
        }
        self.record_save("storage node list", &saved);
    }

    /// Reports the result of a periodic save. After a failure, [`Self::keep`] saves again even if nothing changes.
    fn record_save<T>(&self, store: &'static str, result: &io::Result<T>) {
        self.health.record(store, &self.dir, result);
        if result.is_err() {
            self.changed.notify_one();
        }
    }

    /// Saves whatever changes, until `shutdown`, and then once more.
    pub async fn keep(self: Arc<Self>, log: Arc<Log>, shutdown: CancellationToken) {
        let mut applied = log.positions.watch();
        loop {
            let is_over = tokio::select! {
                Ok(()) = applied.changed() => false,
                () = self.changed.notified() => false,
                () = shutdown.cancelled() => true,
            };
            let (disk, saved) = (Arc::clone(&self), Arc::clone(&log));
            let saving = tokio::task::spawn_blocking(move || disk.save(&saved));
            let bytes = saving.await.unwrap_or_else(|error| Err(io::Error::other(error)));
            self.record_save("event checkpoint", &bytes);
            if is_over {
                return;
            }
            let pause = bytes.map_or(RETRY_DELAY, pace);
            let _stops = shutdown.run_until_cancelled(sleep(pause)).await.is_none();
        }
    }
}

/// How long nothing is written after so many bytes.
fn pace(bytes: usize) -> Duration {
    Duration::from_secs(bytes as u64 / BYTES_A_SECOND).clamp(PACE, LONGEST_PACE)
}

#[cfg(test)]
mod tests;
