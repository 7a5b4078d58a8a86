//! Records of a node until a control plane has them: in memory, and in a file of its folder for the next start.
//!
//! What is in memory counts; the file follows. Where it cannot be written for a while, or has much in it that no longer counts, it is
//! written anew. **While another process has the folder**, one that hands over to this one, records wait in memory: it still tells
//! those that it has there, under their numbers. Once it has ended, this one goes on with them.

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
use wcdn_proto::pb::edge::v1::Traffic;

use super::{
    journal,
    records::{Numbers, Records},
};
use crate::event_log::disk::replace;

/// Where records wait.
#[derive(Debug)]
pub(crate) struct Spool {
    dir: Option<PathBuf>,
    state: Mutex<State>,
    /// Held by the thread that writes: while the disk hangs, others wait without one of theirs.
    turn: Arc<tokio::sync::Mutex<()>>,
    changed: Notify,
    closed: Notify,
    waiting: Gauge,
}

#[derive(Debug)]
struct State {
    records: Records,
    /// What is to be added to the file.
    unsaved: Vec<u8>,
    /// Whether all of it is to be written anew instead.
    is_outdated: bool,
    /// Bytes of the file.
    length: usize,
    folder: Folder,
    /// By which other processes know that it is ours.
    _lock: Option<File>,
}

/// Who tells what is in the folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Folder {
    /// This process.
    Ours,
    /// Another one, as far as is known.
    Taken,
    /// There is none for this process.
    None,
}

/// Records to be told.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Report {
    pub(crate) series: u64,
    pub(crate) records: Vec<Traffic>,
}

const FILE: &str = "traffic";
const LOCK: &str = "traffic.lock";

/// Bytes that may be in the file beyond twice those that count, and may wait to be added to it.
const SPARE: usize = 4 << 20;

impl Spool {
    /// None yet. Its folder is looked at when it is saved for the first time. The gauge says how many records wait.
    pub(crate) fn new(dir: Option<PathBuf>, waiting: Gauge) -> Self {
        let state = State {
            records: Records::new(Numbers::after(0)),
            unsaved: Vec::new(),
            is_outdated: true,
            length: 0,
            folder: if dir.is_some() { Folder::Taken } else { Folder::None },
            _lock: None,
        };
        Self {
            dir,
            state: Mutex::new(state),
            turn: Arc::default(),
            changed: Notify::new(),
            closed: Notify::new(),
            waiting,
        }
    }

    /// Adds a part to the open record, and may close that.
    pub(crate) fn add(&self, part: &Traffic, closes: bool) {
        let part = Bytes::from(part.encode_to_vec());
        let mut state = self.state.lock();
        state.note(|| journal::part(&part));
        if state.records.add(part) || closes {
            let closed = state.records.close();
            state.note(|| journal::closed(&closed));
            state.is_outdated |= state.records.shrink();
            self.closed.notify_one();
        }
        self.settle(&mut state);
    }

    /// The next records to be told. They are to be saved before anybody hears of them.
    pub(crate) fn tell(&self) -> Option<Report> {
        let mut state = self.state.lock();
        if state.folder == Folder::Taken || state.records.len() == 0 {
            return None;
        }
        let records = state.records.tell();
        let numbers = state.records.numbers();
        state.note(|| journal::numbers(numbers, 0));
        Some(Report { series: numbers.series, records })
    }

    /// A control plane has all records of a series up to this number. Whether fewer wait now.
    pub(crate) fn answered(&self, series: u64, number: u64) -> bool {
        let mut state = self.state.lock();
        if state.records.numbers().series != series {
            return false;
        }
        let gone = state.records.answered(number);
        let numbers = state.records.numbers();
        if numbers.series != series {
            tracing::warn!(
                series,
                number,
                "the control plane's traffic records differ from those this edge sent; one of the two was \
                 restored to an earlier state"
            );
        }
        state.note(|| journal::numbers(numbers, gone));
        self.settle(&mut state);
        gone > 0
    }

    /// This process ends. If another one has the folder to the last, what is in memory is told from there, or never.
    pub(crate) fn leave(&self) {
        let mut state = self.state.lock();
        if state.folder == Folder::Taken {
            state.folder = Folder::None;
        }
    }

    /// Waits until a record is closed that nobody waited for before.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(crate) async fn closed(&self) {
        self.closed.notified().await;
    }

    /// The same for anything that is to be saved.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Writes what is new, if the node keeps anything.
    ///
    /// # Errors
    /// The disk's; then all of it is written the next time.
    pub(crate) async fn save(self: &Arc<Self>) -> io::Result<()> {
        let Some(dir) = self.dir.clone() else { return Ok(()) };
        let turn = Arc::clone(&self.turn).lock_owned().await;
        let spool = Arc::clone(self);
        let saving = spawn_blocking(move || {
            let saved = spool.write(&dir);
            drop(turn);
            saved
        });
        saving.await.unwrap_or_else(|error| Err(io::Error::other(error)))
    }

    fn settle(&self, state: &mut State) {
        let counts = 2 * state.records.bytes();
        state.is_outdated |= state.length + state.unsaved.len() > counts + SPARE;
        self.waiting.set(i64::try_from(state.records.len()).unwrap_or(i64::MAX));
        self.changed.notify_one();
    }

    fn write(&self, dir: &Path) -> io::Result<()> {
        let folder = self.state.lock().folder;
        if folder == Folder::None || folder == Folder::Taken && !self.take_over(dir) {
            return Ok(());
        }
        let (bytes, is_whole) = self.state.lock().unsaved();
        let written = match is_whole {
            true => replace(dir, FILE, &bytes),
            false if bytes.is_empty() => Ok(()),
            false => append(&dir.join(FILE), &bytes),
        };
        let mut state = self.state.lock();
        state.length = if is_whole { bytes.len() } else { state.length + bytes.len() };
        state.is_outdated |= written.is_err();
        written
    }

    /// Goes on with what a process before this one kept. Whether that has ended.
    fn take_over(&self, dir: &Path) -> bool {
        let lock = File::options().create(true).append(true).open(dir.join(LOCK));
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
        let kept = match fs::read(dir.join(FILE)) {
            Ok(bytes) => {
                let kept = journal::decode(&bytes);
                if kept.is_none() {
                    tracing::warn!(dir = %dir.display(), "the traffic record file is corrupt; unsent records are lost");
                }
                kept
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                tracing::warn!(%error, dir = %dir.display(), "cannot read the traffic record file; unsent records are lost");
                None
            }
        };
        let mut state = self.state.lock();
        if let Some(kept) = kept {
            state.records.follow(kept);
        }
        (state.folder, state._lock) = (Folder::Ours, lock);
        self.closed.notify_one();
        self.settle(&mut state);
        true
    }
}

impl State {
    /// Notes what is to be added to the file, unless that is written anew.
    fn note(&mut self, entry: impl FnOnce() -> Vec<u8>) {
        if !self.is_outdated {
            self.unsaved.extend(entry());
        }
    }

    /// What is to be written, and whether it is all of the file.
    fn unsaved(&mut self) -> (Vec<u8>, bool) {
        let unsaved = std::mem::take(&mut self.unsaved);
        match std::mem::take(&mut self.is_outdated) {
            true => (journal::whole(&self.records), true),
            false => (unsaved, false),
        }
    }
}

/// Only to a file that is there: one without its beginning would tell nothing.
fn append(path: &Path, bytes: &[u8]) -> io::Result<()> {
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
        let records = spool.tell().map(|report| report.records).unwrap_or_default();
        records.iter().map(|record| (record.number, record.bytes)).collect()
    }

    #[tokio::test]
    async fn records_go_on_after_a_restart_and_what_was_open_is_among_them() {
        let home = tempfile::tempdir().unwrap();
        let first = spool(home.path());
        first.save().await.unwrap();
        [1, 2].into_iter().for_each(|bytes| first.add(&part(bytes), true));
        let series = first.tell().unwrap().series;
        assert!(first.answered(series, 1));
        first.add(&part(3), false);
        first.save().await.unwrap();
        // It is killed.
        first.add(&part(99), false);
        drop(first);
        let second = spool(home.path());
        second.add(&part(4), true);
        assert!(told(&second).is_empty(), "it is yet to look what is in its folder");
        second.save().await.unwrap();
        assert_eq!(told(&second), [(2, 2), (3, 3), (4, 4)]);
        assert_eq!(second.tell().unwrap().series, series);
        assert!(second.answered(series, 4));
        second.save().await.unwrap();
        drop(second);
        let third = spool(home.path());
        third.save().await.unwrap();
        third.add(&part(5), true);
        assert_eq!(told(&third), [(5, 5)]);
    }

    #[tokio::test]
    async fn a_process_that_takes_over_leaves_the_folder_to_the_other_one_until_that_has_ended() {
        let home = tempfile::tempdir().unwrap();
        let (old, new) = (spool(home.path()), spool(home.path()));
        old.save().await.unwrap();
        old.add(&part(1), true);
        new.add(&part(7), true);
        new.save().await.unwrap();
        assert_eq!((told(&old), told(&new)), (vec![(1, 1)], vec![]));
        let short_lived = spool(home.path());
        short_lived.add(&part(9), true);
        short_lived.leave();
        assert_eq!(told(&short_lived), [(1, 9)], "it ends before the old one");
        old.add(&part(2), true);
        old.save().await.unwrap();
        drop(old);
        new.save().await.unwrap();
        assert_eq!(told(&new), [(1, 1), (2, 2), (3, 7)]);
    }

    #[tokio::test]
    async fn a_node_without_a_folder_tells_what_it_has_in_memory() {
        let spool = Arc::new(Spool::new(None, Gauge::default()));
        spool.add(&part(1), true);
        spool.save().await.unwrap();
        assert_eq!((told(&spool), spool.waiting.get()), (vec![(1, 1)], 1));
    }

    #[tokio::test]
    async fn a_file_that_went_away_is_written_anew() {
        let home = tempfile::tempdir().unwrap();
        let first = spool(home.path());
        first.save().await.unwrap();
        fs::remove_file(home.path().join(FILE)).unwrap();
        first.add(&part(1), true);
        assert!(first.save().await.is_err());
        first.save().await.unwrap();
        drop(first);
        let second = spool(home.path());
        second.save().await.unwrap();
        assert_eq!(told(&second), [(1, 1)]);
    }
}
