//! Opening the state directory, even if its volume is full or read-only.
//!
//! Such an edge restores every change that it has confirmed, and confirms nothing new until it can write again.

use std::{
    fs, io,
    path::Path,
    sync::{
        Arc,
        atomic::{
            AtomicBool,
            Ordering::{Acquire, Release},
        },
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::Notify;
use wcdn_types::NodeId;

use super::{
    Disk, Kept, OLD_BLOCK_JOURNAL, STATE, blocks,
    journal::{self, Journal},
    owner, recovery, state,
};
use crate::{
    event_log::metrics::EventMetrics,
    state_file::{TEMPORARY_EXTENSION, read, unless_unwritable},
    storage_health::StorageHealth,
};

/// Age at which an unfinished file is deleted. A younger one may belong to the other process of a handover.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

impl Disk {
    /// Opens or creates this node's state directory, and reads the saved state.
    ///
    /// # Errors
    /// Fails if the directory is inaccessible, or belongs to another node. Damaged files, and a volume that is full or
    /// read-only, are not errors.
    pub fn open(dir: &Path, node: &NodeId, metrics: Arc<EventMetrics>) -> io::Result<(Self, Kept)> {
        let incarnation = owner::next_incarnation(dir, node)?;
        // The next start tries again.
        drop(delete_abandoned_files(dir));
        let claimed = fs::create_dir_all(dir).and_then(|()| owner::claim(dir, node, incarnation));
        // The journal is read first, because another process may compact it after saving a later checkpoint.
        let (startup_lock, repaired) = match unless_unwritable(claimed)? {
            Some(lock) => (Some(lock), unless_unwritable(repair_journal(dir))?),
            None => (owner::lock_existing(dir), None),
        };
        let is_prepared = repaired.is_some();
        let (mut journal, is_durable) = match repaired {
            Some(contents) => (contents, true),
            None => journal::read_without_repair(dir)?,
        };
        journal.blocks.extend(blocks::decode(&read(&dir.join(OLD_BLOCK_JOURNAL))?));
        let proof = journal.proof.take();
        let checkpoint = state::decode(&read(&dir.join(STATE))?);
        let checkpoint_position = checkpoint.as_ref().map(|it| it.position).unwrap_or_default();
        let (mut kept, history) = recovery::recover(checkpoint, journal);
        if !is_durable {
            // The journal's events are enforced. They are not confirmed, because a reboot could lose the last of them.
            kept.position = kept.position.min(checkpoint_position);
        }
        let disk = Self {
            dir: dir.to_owned(),
            node: node.clone(),
            incarnation,
            is_prepared: AtomicBool::new(is_prepared),
            startup_lock: Mutex::new(startup_lock),
            metrics,
            health: StorageHealth::default(),
            turn: Arc::default(),
            saving: Mutex::default(),
            is_rename_unsynced: AtomicBool::new(false),
            history: Mutex::new(history),
            proof: Mutex::new(proof),
            is_proof_unsaved: AtomicBool::new(false),
            origins: Mutex::new(kept.origins.clone()),
            committee: Mutex::default(),
            changed: Notify::new(),
        };
        if !is_prepared {
            // The first save reports the problem.
            disk.changed.notify_one();
        }
        Ok((disk, kept))
    }

    /// Makes failed writes appear in `health`.
    pub(crate) fn reporting_to(self, health: StorageHealth) -> Self {
        Self { health, ..self }
    }

    /// Does the writes that [`Self::open`] had to skip. It must succeed before any other write: a record that follows
    /// a torn one would make the journal count as damaged.
    pub(super) fn prepare(&self) -> io::Result<()> {
        if !self.is_prepared.load(Acquire) {
            fs::create_dir_all(&self.dir)?;
            owner::claim_late(&self.dir, &self.node, self.incarnation)?;
            repair_journal(&self.dir)?;
            self.is_prepared.store(true, Release);
        }
        Ok(())
    }
}

fn repair_journal(dir: &Path) -> io::Result<journal::Contents> {
    Journal::lock(dir)?.read()
}

fn delete_abandoned_files(dir: &Path) -> io::Result<()> {
    for file in fs::read_dir(dir)? {
        let file = file?;
        let is_unfinished = file.path().extension().is_some_and(|it| it == TEMPORARY_EXTENSION);
        let age = file.metadata().and_then(|it| it.modified()).map(|at| at.elapsed());
        if is_unfinished && age.is_ok_and(|age| age.is_ok_and(|age| age > ABANDONED_AFTER)) {
            fs::remove_file(file.path())?;
        }
    }
    Ok(())
}
