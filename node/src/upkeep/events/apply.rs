//! Events become true: the fence first, then what it covers is dropped.
//!
//! The order matters. The place of an event is *known* before the fence stands, so that no fetch
//! begins in between whose token would be too old; the fence stands before anything is dropped, so
//! that whatever is kept meanwhile is kept in vain.
//!
//! Events and snapshots are enforced at once, but confirmed only after [`Applier::keep`] has synced them to disk.
//!
//! Events and snapshots come from two sides, the plane and the reading of the log, and take turns: a
//! snapshot must not undo what an event said that is being applied.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use wcdn_gossip::{frame::Frame, seam::Sink};
use wcdn_types::{BlobId, Change, ContentId, Events, KeyId, Position, Purge};

use super::{
    earlier_purges::EarlierPurges,
    outcome::{Dropped, Outcomes, Removal},
    redis::RedisRemovals,
};
use crate::{
    cache::{Cache, fill::Fills},
    event_log::{Log, disk::Disk, proof::PositionProof, removed::Removals, words::Word},
    names::NameCache,
};

/// Applies events to all that this node holds.
#[derive(Debug)]
pub struct Applier {
    log: Arc<Log>,
    cache: Arc<Cache>,
    fills: Fills,
    redis: Option<RedisRemovals>,
    disk: Option<Arc<Disk>>,
    names: Option<Arc<NameCache>>,
    outcomes: Arc<Outcomes>,
    /// Held by whoever makes something true, to the end.
    turn: Mutex<()>,
    unkept: Mutex<Unkept>,
    earlier_purges: Mutex<EarlierPurges>,
}

/// Applied events that wait for the next journal write.
#[derive(Debug, Default)]
struct Unkept {
    events: Vec<Vec<u8>>,
    /// Their total size. Above [`MAX_UNKEPT_BYTES`], `events` is incomplete.
    bytes: usize,
    /// The earliest time for that write.
    not_before: Option<Instant>,
}

/// Everything that a node must know to begin, as a control plane gives it.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// What it is of.
    pub position: Option<Position>,
    /// What was removed. `None` where it cannot be read: then everything up to the position was.
    pub removals: Option<Removals>,
    /// What is withheld.
    pub blocked: Vec<ContentId>,
    /// What is pinned.
    pub pinned: Vec<BlobId>,
    /// The revoked API keys.
    pub revoked_keys: Vec<KeyId>,
}

/// Blobs that are looked for in Redis after everything was removed.
const LOOKED_FOR: usize = 16;

/// Memory limit for events that wait for a failing disk.
const MAX_UNKEPT_BYTES: usize = 8 << 20;

/// Minimum pause between journal writes, so that a burst of events shares few syncs.
const GROUP_COMMIT_INTERVAL: Duration = Duration::from_millis(5);

impl Unkept {
    fn add(&mut self, events: &Events) {
        if self.bytes <= MAX_UNKEPT_BYTES {
            let encoded = events.encode();
            self.bytes += encoded.len();
            self.events.push(encoded);
        }
    }
}

impl Applier {
    /// Applies to these. Without `disk`, events do not outlast the process.
    pub fn new(
        fills: Fills,
        cache: Arc<Cache>,
        redis: Option<RedisRemovals>,
        disk: Option<Arc<Disk>>,
        outcomes: Arc<Outcomes>,
    ) -> Self {
        let log = Arc::clone(cache.log());
        let (turn, unkept) = (Mutex::default(), Mutex::default());
        Self {
            log,
            cache,
            fills,
            redis,
            disk,
            names: None,
            outcomes,
            turn,
            unkept,
            earlier_purges: Mutex::default(),
        }
    }

    /// The same, and to what is known of names.
    pub fn with_names(self, names: Arc<NameCache>) -> Self {
        Self { names: Some(names), ..self }
    }

    pub(crate) fn names(&self) -> Option<&NameCache> {
        self.names.as_deref()
    }

    /// Sets the proof that is saved with the next events or snapshot.
    pub(crate) fn set_proof(&self, proof: PositionProof) {
        if let Some(disk) = &self.disk {
            disk.set_proof(proof);
        }
    }

    /// Puts a snapshot into force, and returns when it would outlast a crash; `false` if it is of an
    /// older epoch, and nothing changes. Nor does it if all that it is of is true already.
    ///
    /// # Cancel safety
    /// What it blocks and removes is in force, and its position does not count.
    pub async fn replace(&self, snapshot: Snapshot) -> bool {
        if !self.enforce_snapshot(&snapshot, None) {
            return false;
        }
        self.save_snapshot().await;
        true
    }

    /// Like [`Self::replace`], but leaves the write to [`Self::keep`], so that a failing disk delays no later event.
    /// Keeps the disk cache in a new epoch if the edge has applied `earlier_purges_end`.
    pub(crate) fn enforce_snapshot(
        &self,
        snapshot: &Snapshot,
        earlier_purges_end: Option<Position>,
    ) -> bool {
        let _turn = self.turn.lock();
        let Some(at) = snapshot.position.filter(|at| at.epoch >= self.log.removed.epoch()) else {
            return false;
        };
        if at > self.log.positions.applied_or_snapshot() {
            self.put_into_force(snapshot, at, earlier_purges_end);
            self.log.positions.enforce_snapshot(at);
        }
        if self.disk.is_none() {
            self.confirm_snapshot(at);
        }
        true
    }

    /// Saves and confirms the snapshot that is in force, if it is unsaved.
    async fn save_snapshot(&self) {
        let Some(disk) = &self.disk else { return };
        if self.log.positions.applied_or_snapshot() > self.log.positions.applied() {
            let saved = disk.save_snapshot(&self.log).await;
            self.confirm_snapshot(saved);
        }
    }

    fn confirm_snapshot(&self, at: Position) {
        // First: a task that waits for the position then checks whether the edge serves.
        self.log.start_serving();
        self.log.positions.advance(at);
    }

    /// The caller must hold `turn`.
    fn put_into_force(
        &self,
        snapshot: &Snapshot,
        at: Position,
        earlier_purges_end: Option<Position>,
    ) {
        self.log.positions.hear(at);
        let applied = self.log.positions.applied();
        if let Some(disk) = self.cache.disk()
            && at.epoch > self.log.removed.epoch()
            && self.log.lineage.contains(applied)
            && earlier_purges_end.is_some_and(|end| self.earlier_purges.lock().covers(applied, end))
        {
            // The disk has dropped everything that this edge removed, even if the new log lost those events.
            disk.carry_over(applied.epoch, at.epoch);
        }
        *self.earlier_purges.lock() =
            EarlierPurges { for_epoch: at.epoch, end: earlier_purges_end };
        match &snapshot.removals {
            Some(removals) => {
                self.log.removed.merge(removals);
            }
            None => self.log.removed.remove_all(at),
        }
        if let Some(disk) = self.cache.disk() {
            let everything = || Removals { epoch: at.epoch, floor: at.seq, slots: Vec::new() };
            disk.apply_removals(snapshot.removals.clone().unwrap_or_else(everything));
        }
        self.log.blocked.replace(&snapshot.blocked, at);
        if let Some(disk) = self.cache.disk() {
            snapshot.blocked.iter().for_each(|id| disk.remove_blocked(id, at));
        }
        self.log.pins.replace(&snapshot.pinned, at);
        self.log.revoked_keys.apply_snapshot(&snapshot.revoked_keys, at);
        self.log.abort_blocked_responses();
        // What it covers cannot be told one by one; a snapshot is rare.
        self.cache.clear();
        self.fills.forget_all();
        self.unprove_names(at);
    }

    /// The fence for all of it; nothing is dropped yet.
    fn fence(&self, events: &Events) {
        self.log.removed.begin(events.first.epoch);
        for (at, change) in events.iter() {
            match change {
                Change::Purge(Purge::Ids(ids)) => self.log.removed.remove(ids, at),
                Change::Purge(Purge::All) | Change::Unknown { is_ignorable: false } => {
                    self.log.removed.remove_all(at);
                }
                _ => {}
            }
        }
    }

    /// What is withheld from now on.
    fn withhold(&self, events: &Events, applied: Position) {
        let mut has_block = false;
        for (at, change) in events.iter().filter(|(at, _)| *at > applied) {
            let (ids, is_set) = match change {
                Change::Block(ids) => (ids, true),
                Change::Unblock(ids) => (ids, false),
                _ => continue,
            };
            let word = Word { at, is_set };
            self.log.blocked.hear(ids, word);
            if let Some(disk) = self.cache.disk().filter(|_| is_set) {
                ids.iter().for_each(|id| disk.remove_blocked(id, at));
            }
            has_block |= is_set;
        }
        if has_block {
            self.log.abort_blocked_responses();
        }
    }

    /// Names may have moved up to here without a word.
    fn unprove_names(&self, at: Position) {
        self.names.iter().for_each(|names| names.mark_stale_before(at));
    }

    /// What is pinned from now on, or no longer, what becomes of keys, what there is by now, and where names lead.
    fn note(&self, events: &Events, applied: Position) {
        for (at, change) in events.iter().filter(|(at, _)| *at > applied) {
            let (ids, is_set) = match change {
                Change::Key(key) => {
                    self.log.keys.hear(key, at);
                    if key.is_revoked {
                        self.log.revoked_keys.insert(key.id.clone(), at);
                    }
                    self.names.iter().for_each(|names| names.apply_key_event(&key.id, at));
                    continue;
                }
                Change::Certified(blobs) => {
                    for blob in blobs {
                        self.cache.certified(blob.id, at);
                        self.fills.certified(blob, at);
                    }
                    continue;
                }
                Change::Names(moved) => {
                    self.names.iter().for_each(|names| names.apply_event(moved, at));
                    continue;
                }
                Change::Ids(entries) => {
                    self.names.iter().for_each(|names| names.ids.apply_event(entries, at));
                    continue;
                }
                Change::Unknown { is_ignorable: false } => {
                    self.unprove_names(at);
                    continue;
                }
                Change::Pin(ids) => (ids, true),
                Change::Unpin(ids) => (ids, false),
                _ => continue,
            };
            self.log.pins.hear(ids, Word { at, is_set });
        }
    }

    fn drop_removed(&self, at: Position, change: &Change) {
        match change {
            Change::Purge(Purge::Ids(ids)) => self.drop_ids(at, ids),
            Change::Purge(Purge::All) | Change::Unknown { is_ignorable: false } => {
                self.cache.disk().inspect(|disk| disk.remove_all(at));
                let some = self.cache.some(LOOKED_FOR);
                let did = Dropped {
                    memory_removed: self.cache.clear(),
                    fills_marked: self.fills.forget_all(),
                };
                match &self.redis {
                    // Nobody looks where it keeps it any more.
                    Some(redis) => redis.look(at, some, did),
                    None => {
                        let is_clean = !self.cache.still_holds_any();
                        self.outcomes.done(at, did, Some(Removal::none(is_clean)));
                    }
                }
            }
            _ => self.outcomes.done(at, Dropped::default(), None),
        }
    }

    fn drop_ids(&self, at: Position, ids: &[BlobId]) {
        self.cache.disk().inspect(|disk| disk.remove(ids, at));
        let did = Dropped {
            memory_removed: ids.iter().map(|id| self.cache.remove_all_of(id)).sum(),
            fills_marked: self.fills.forget(ids),
        };
        match &self.redis {
            Some(redis) => redis.remove(at, ids, did),
            None => {
                let is_clean = !ids.iter().any(|id| self.cache.still_holds(id));
                self.outcomes.done(at, did, Some(Removal::none(is_clean)));
            }
        }
    }
}

impl Sink for Applier {
    fn apply(&self, events: &Events) {
        let _turn = self.turn.lock();
        let applied = self.log.positions.applied_or_snapshot();
        let epoch = self.log.removed.epoch();
        // What is true stays true. A word on a block could even undo a later one that is forgotten.
        if events.first.epoch < epoch || events.last() <= applied {
            return;
        }
        self.log.positions.hear(events.last());
        self.fence(events);
        self.withhold(events, applied);
        if events.first.epoch > epoch {
            // Nothing proves what was fetched or told under the old log.
            let new_log = Removals { epoch: events.first.epoch, ..Removals::default() };
            self.cache.disk().inspect(|disk| disk.apply_removals(new_log));
            self.cache.clear();
            self.fills.forget_all();
            self.unprove_names(Position { seq: 0, ..events.first });
        }
        for (at, change) in events.iter().filter(|(at, _)| *at > applied) {
            self.drop_removed(at, change);
        }
        self.note(events, applied);
        self.log.positions.enforce(events.first, events.last());
        if self.disk.is_some() {
            self.unkept.lock().add(events);
        }
    }

    fn observe_frame(&self, frame: &Frame) {
        self.set_proof(PositionProof::from_frame(frame));
    }

    fn keeps_every_event(&self) -> bool {
        self.disk.is_some()
    }

    fn changes_epoch_by_snapshot(&self) -> bool {
        true
    }

    async fn keep(&self) {
        let Some(disk) = &self.disk else { return };
        self.save_snapshot().await;
        let not_before = self.unkept.lock().not_before;
        if let Some(time) = not_before.filter(|time| *time > Instant::now()) {
            sleep_until(time).await;
        }
        let unkept = std::mem::take(&mut *self.unkept.lock());
        match unkept.bytes {
            0 => return,
            1..=MAX_UNKEPT_BYTES => disk.journal_events(unkept.events).await,
            _ => disk.rewrite_journal(&self.log).await,
        }
        self.unkept.lock().not_before = Some(Instant::now() + GROUP_COMMIT_INTERVAL);
    }
}

#[cfg(test)]
mod tests;
