//! Tests on real files, and their fixture.

mod basics;
mod capacity;
mod crash_model;
mod recovery;
mod removals;
pub(crate) mod simulator;

use std::{
    collections::{HashMap, HashSet},
    fs::{self, File},
    os::unix::fs::FileExt,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tempfile::TempDir;
use tokio::sync::oneshot;
use wcdn_types::{BlobId, Position};

use crate::{
    Body, Config, Key, MAX_RECORD, MIN_SIZE, Policy, State, Store, Write, device::FILE_NAME,
};

const MIB: u64 = 1 << 20;

#[derive(Default)]
struct Edge {
    applied: Mutex<Option<Position>>,
    /// Whether a position before the checkpoint means lag instead of a rollback.
    is_lagging: Mutex<bool>,
    removed: Mutex<HashMap<BlobId, Position>>,
    pinned: Mutex<HashSet<BlobId>>,
    reserved: Mutex<HashSet<Key>>,
    lost: Mutex<HashSet<BlobId>>,
    /// Held by a test to stall the writer.
    gate: tokio::sync::Mutex<()>,
    /// Stalls the next read between its index lookup and its I/O, until the sender is dropped.
    read_gate: Mutex<Option<oneshot::Receiver<()>>>,
}

impl Policy for Edge {
    fn is_removed(&self, id: &BlobId, token: Position) -> bool {
        drop(self.gate.blocking_lock());
        self.removed.lock().get(id).is_some_and(|at| token < *at)
    }

    fn applied(&self) -> Option<Position> {
        let is_reader = std::thread::current().name() == Some("disk-read");
        let gate = self.read_gate.lock().take_if(|_| is_reader);
        if let Some(gate) = gate {
            gate.blocking_recv().unwrap_err();
        }
        *self.applied.lock()
    }

    fn is_rolled_back(&self, _: Position, _: Duration) -> bool {
        !*self.is_lagging.lock()
    }

    fn is_pinned(&self, id: &BlobId) -> bool {
        self.pinned.lock().contains(id)
    }

    fn is_reserved(&self, key: Key) -> bool {
        self.reserved.lock().contains(&key)
    }

    fn pin_lost(&self, id: &BlobId) {
        self.lost.lock().insert(*id);
    }
}

impl Body for Vec<Bytes> {
    fn chunks(&self) -> &[Bytes] {
        self
    }
}

/// A cache directory and the edge that uses it.
struct Disk {
    directory: TempDir,
    config: Config,
    edge: Arc<Edge>,
}

impl Disk {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let config = Config {
            directory: directory.path().into(),
            size: MIN_SIZE,
            index_memory: MIB,
            queue_bytes: 256 * MIB,
            write_rate: None,
            timeout: Duration::from_secs(60),
        };
        let edge = Arc::new(Edge { applied: Mutex::new(Some(at(1))), ..Edge::default() });
        Self { directory, config, edge }
    }

    /// Returns a disk with this file, and an edge that has forgotten its removals.
    fn with_image(&self, image: &[u8]) -> Self {
        let mut copy = Self::new();
        copy.config = Config { directory: copy.config.directory, ..self.config };
        copy.apply(self.edge.applied());
        fs::write(copy.directory.path().join(FILE_NAME), image).unwrap();
        copy
    }

    fn image(&self) -> Vec<u8> {
        fs::read(self.directory.path().join(FILE_NAME)).unwrap()
    }

    fn file(&self) -> File {
        File::options().read(true).write(true).open(self.directory.path().join(FILE_NAME)).unwrap()
    }

    fn flip(&self, offset: u64, bit: u8) {
        let (file, mut byte) = (self.file(), [0]);
        file.read_exact_at(&mut byte, offset).unwrap();
        file.write_all_at(&[byte[0] ^ (1 << bit)], offset).unwrap();
    }

    fn start(&self) -> Store {
        Store::open(self.config.clone(), self.edge.clone()).unwrap()
    }

    async fn open(&self) -> Store {
        let store = self.start();
        store.loaded().await;
        assert_eq!(store.state(), State::Ready, "{:?}", store.stats());
        store
    }

    async fn restart(&self, store: Store) -> Store {
        store.close().await;
        self.open().await
    }

    fn apply(&self, position: Option<Position>) {
        *self.edge.applied.lock() = position;
    }

    fn purge(&self, store: &Store, n: u64, seq: u64) {
        self.edge.removed.lock().insert(key(n).id, at(seq));
        store.remove(&key(n).id, at(seq));
        self.apply(Some(at(seq)));
    }
}

fn at(seq: u64) -> Position {
    Position { epoch: 1, seq }
}

fn key(n: u64) -> Key {
    Key { id: BlobId::from_bytes(blake3::hash(&n.to_le_bytes()).into()), object: 0 }
}

fn content(n: u64, len: u64) -> Bytes {
    let mut bytes = vec![0; len as usize];
    blake3::Hasher::new().update(key(n).id.as_bytes()).finalize_xof().fill(&mut bytes);
    bytes.into()
}

fn write(n: u64, len: u64) -> Write {
    let bytes = content(n, len);
    let body: Vec<Bytes> = bytes.chunks(MAX_RECORD).map(|chunk| bytes.slice_ref(chunk)).collect();
    let metadata = n.to_string().into();
    Write { key: key(n), offset: 0, token: at(1), metadata, body: Box::new(body) }
}

/// Writes objects and waits until the last one is readable.
async fn put(store: &Store, objects: impl IntoIterator<Item = u64>, len: u64) {
    let last = objects.into_iter().inspect(|n| assert!(store.write(write(*n, len)))).max().unwrap();
    until(|| store.contains(key(last), 0..len)).await;
}

/// Returns whether an object of one record is readable. Panics if it has the wrong content.
async fn has(store: &Store, n: u64, len: u64) -> bool {
    let Some(chunk) = store.read(key(n), 0..len).await else { return false };
    assert!(chunk.bytes == content(n, len) && chunk.metadata == n.to_string(), "object {n}");
    true
}

/// Returns the file offset of an object's first record.
fn location(store: &Store, n: u64) -> u64 {
    store.shared().catalog.lock().index.find(key(n), &(0..0)).unwrap().location()
}

async fn until(mut condition: impl FnMut() -> bool) {
    let poll = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), poll).await.expect("the condition becomes true");
}
