//! A seeded model test of crash safety. `WCDN_MODEL_SEEDS` sets the number of seeds.
//!
//! The real writer runs on the test's thread, with a paused clock and a simulated disk, so a seed
//! always gives the same run. Every write and sync yields a crash image, which is loaded and
//! checked. The run then continues from one of those images, so recovery crashes too.

use std::{
    cell::RefCell,
    mem,
    ops::Range,
    pin::pin,
    rc::Rc,
    task::{Context, Waker},
};

use super::{
    simulator::{Image, Io, Redirect},
    *,
};
use crate::{device::Buffer, format::BLOCK, reader::read_now, writer};

const DEFAULT_SEEDS: u64 = 4;
const RESTARTS: u64 = 3;
const STEPS: u64 = 40;
const OBJECTS: u64 = 24;
/// Maximum number of records per object.
const PARTS: u64 = 3;
/// Memory for 16 records, which forces frequent evictions without large writes.
const INDEX_MEMORY: u64 = 16 * 24;

#[test]
fn a_crash_never_restores_purged_content_or_loses_synced_content() {
    let seeds = std::env::var("WCDN_MODEL_SEEDS")
        .map_or(DEFAULT_SEEDS, |count| count.parse().expect("WCDN_MODEL_SEEDS is a count"));
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    let _clock = runtime.enter();
    let disk = Disk::new();
    let config = Config { index_memory: INDEX_MEMORY, ..disk.config.clone() };
    let (mut images, mut survivors, mut evictions) = (0, 0, 0);
    for seed in 0..seeds {
        let (mut random, mut start) = (Random(seed), Crash::default());
        for restart in 0..RESTARTS {
            let mut crashes = run(&config, start, Random(random.below(u64::MAX)));
            for (number, crash) in crashes.iter().enumerate() {
                let label = format!("seed {seed}, restart {restart}, crash {number}");
                survivors += check(&config, crash, &label);
            }
            let count = crashes.len() as u64;
            images += count;
            start = crashes.swap_remove((count / 2 + random.below(count / 2)) as usize);
        }
        evictions += start.image.tail().unwrap();
    }
    println!("{images} crash images, {survivors} surviving records, {evictions} evictions");
    assert!(survivors > images && evictions > seeds, "the model exercised too little");
}

/// A generator whose sequence does not depend on the version of `rand`.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        let hash = blake3::hash(&self.0.to_le_bytes());
        self.0 = u64::from_le_bytes(*hash.as_bytes().first_chunk().unwrap());
        self.0 % limit
    }

    fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }
}

#[derive(Clone, Copy)]
enum Event {
    Purge,
    Block,
    Unblock,
}

/// The event log, with the object of each event. The first event has sequence number 1.
#[derive(Clone, Default)]
struct Log {
    events: Vec<(Event, BlobId)>,
    /// Number of events that the edge has made durable. It receives the others again after a crash.
    confirmed: u64,
}

/// The edge's state in memory.
#[derive(Default)]
struct View {
    applied: u64,
    removed: HashMap<BlobId, Position>,
    blocked: HashSet<BlobId>,
}

impl Policy for Mutex<View> {
    fn is_removed(&self, id: &BlobId, token: Position) -> bool {
        let view = self.lock();
        view.blocked.contains(id) || view.removed.get(id).is_some_and(|at| token < *at)
    }

    fn applied(&self) -> Option<Position> {
        Some(at(self.lock().applied))
    }

    fn is_rolled_back(&self, _: Position, _: Duration) -> bool {
        false
    }

    fn is_pinned(&self, id: &BlobId) -> bool {
        *id == key(0).id
    }

    fn pin_lost(&self, _: &BlobId) {}
}

/// One run of an edge, from its start to its crash.
struct Process {
    store: Store,
    view: Arc<Mutex<View>>,
}

impl Process {
    fn start(config: &Config, log: &Log) -> Self {
        let view = Arc::new(Mutex::new(View::default()));
        let process = Self { store: Store::without_threads(config.clone(), view.clone()), view };
        process.apply_until(log, log.confirmed);
        process
    }

    fn applied(&self) -> u64 {
        self.view.lock().applied
    }

    fn apply_until(&self, log: &Log, seq: u64) {
        let view = &mut *self.view.lock();
        for &(event, id) in &log.events[view.applied as usize..seq as usize] {
            view.applied += 1;
            match event {
                Event::Purge => {}
                Event::Block => view.blocked.extend([id]),
                Event::Unblock => {
                    view.blocked.remove(&id);
                    continue;
                }
            }
            view.removed.insert(id, at(view.applied));
            self.store.remove(&id, at(view.applied));
        }
    }

    /// Returns the object and the part of every indexed record.
    fn indexed(&self) -> Vec<(u64, u64)> {
        // Fills start at part 0, but eviction can drop any part.
        (0..OBJECTS)
            .filter(|n| self.store.first_offset(key(*n)).is_some())
            .flat_map(|n| (0..PARTS).map(move |part| (n, part)))
            .filter(|&(n, part)| self.store.contains(key(n), range(n, part)))
            .collect()
    }

    /// Reads every record, checks it, and returns those that the edge would serve.
    fn served(&self, label: &str) -> Vec<(u64, u64)> {
        let (mut records, mut scratch) = (self.indexed(), Buffer::zeroed(4 * BLOCK));
        records.retain(|&(n, part)| {
            let key = key(n);
            let chunk = read_now(self.store.shared(), &mut scratch, key, &range(n, part));
            let Some(chunk) = chunk else { return false };
            let fetched = u64::from_le_bytes(*chunk.metadata.first_chunk().unwrap());
            assert!(chunk.bytes == body(n, part, fetched), "{label}: object {n} has wrong bytes");
            // Blocks are ignored here, because an unblock must not restore the content either.
            let purge = self.view.lock().removed.get(&key.id).copied().unwrap_or_default();
            let is_served = chunk.token >= purge;
            assert!(
                !is_served || at(fetched) >= purge,
                "{label}: object {n}, fetched at {fetched}, returned after its purge at {purge:?}"
            );
            is_served
        });
        records
    }
}

/// The state that outlives a process.
#[derive(Default)]
struct Crash {
    image: Image,
    log: Log,
    /// Records that have been indexed since before the last sync.
    synced: Vec<(u64, u64)>,
}

struct Model {
    process: Process,
    state: Crash,
    random: Random,
    /// The object of the latest fill, which is the likeliest to race with a purge.
    filling: u64,
    crashes: Vec<Crash>,
}

impl Model {
    /// Records a crash after each write and before each sync, and injects events and delays.
    fn handle(&mut self, io: Io<'_>) {
        if matches!(io, Io::Read(..)) {
            return self.state.image.apply(io);
        }
        if self.random.one_in(12) {
            self.apply_event();
        }
        if self.random.one_in(6) {
            advance(Duration::from_secs(1));
        }
        let indexed = self.process.indexed();
        self.state.synced.retain(|record| indexed.contains(record));
        if matches!(io, Io::Sync) {
            self.record_crash();
            self.state.image.apply(io);
            self.state.synced = indexed;
        } else {
            self.state.image.apply(io);
            self.record_crash();
        }
    }

    fn record_crash(&mut self) {
        let (Crash { image, log, synced }, loss) = (&self.state, self.random.below(4));
        let image = image.crash(|| self.random.below(3) < loss);
        self.crashes.push(Crash { image, log: log.clone(), synced: synced.clone() });
    }

    /// Applies the next event, which is a new one unless the edge lags behind the log.
    fn apply_event(&mut self) {
        let (log, seq) = (&mut self.state.log, self.process.applied() + 1);
        if seq > log.events.len() as u64 {
            let n = if self.random.one_in(2) { self.filling } else { self.random.below(OBJECTS) };
            let event = if self.process.view.lock().blocked.contains(&key(n).id) {
                Event::Unblock
            } else if self.random.one_in(6) {
                Event::Block
            } else {
                Event::Purge
            };
            log.events.push((event, key(n).id));
        }
        self.process.apply_until(log, seq);
        if self.random.one_in(2) {
            log.confirmed = seq;
        }
    }

    /// Queues a write whose fetch began up to two events ago.
    fn fill(&mut self) {
        let n = self.random.below(OBJECTS);
        let fetched = self.process.applied().saturating_sub(self.random.below(3));
        let parts: Vec<Bytes> =
            (0..=self.random.below(PARTS)).map(|part| body(n, part, fetched)).collect();
        self.filling = n;
        assert!(self.process.store.write(Write {
            key: key(n),
            offset: 0,
            token: at(fetched),
            metadata: Bytes::copy_from_slice(&fetched.to_le_bytes()),
            body: Box::new(parts),
        }));
    }

    /// Marks a record as read, so that eviction copies it.
    fn hit(&mut self) {
        let n = self.random.below(OBJECTS);
        self.process.store.shared().catalog.lock().find(key(n), &range(n, 0));
    }
}

/// Runs random operations on a restarted edge, and returns a crash for every write and sync.
fn run(config: &Config, state: Crash, random: Random) -> Vec<Crash> {
    let process = Process::start(config, &state.log);
    let store = process.store.clone();
    let model = Model { process, state, random, filling: 0, crashes: Vec::new() };
    let model = Rc::new(RefCell::new(model));
    let hooked = Rc::clone(&model);
    let _redirect = Redirect::to(move |io| hooked.borrow_mut().handle(io));
    let mut writer = load(&store);
    for _ in 0..STEPS {
        model.borrow_mut().hit();
        let choice = model.borrow_mut().random.below(10);
        match choice {
            0 => model.borrow_mut().apply_event(),
            1 => writer.checkpoint(true).unwrap(),
            2 => advance(Duration::from_millis(50)),
            _ => model.borrow_mut().fill(),
        }
        // With an empty queue, a step would wait in real time.
        while store.shared().writes.bytes() > 0 {
            writer.step().unwrap();
        }
    }
    mem::take(&mut model.borrow_mut().crashes)
}

/// Loads and checks a crash image. Returns the number of records that were required to survive.
fn check(config: &Config, Crash { image, log, synced }: &Crash, label: &str) -> u64 {
    let recovered = Rc::new(RefCell::new(image.clone()));
    let hooked = Rc::clone(&recovered);
    let _redirect = Redirect::to(move |io| hooked.borrow_mut().apply(io));
    let process = Process::start(config, log);
    load(&process.store);
    let mut served = process.served(label);
    if log.confirmed < log.events.len() as u64 {
        process.apply_until(log, log.events.len() as u64);
        served = process.served(label);
    }
    // Records that were not erased yet can overfill the index, and loading then evicts.
    if recovered.borrow().tail() != image.tail() {
        return 0;
    }
    let checkpoint = process.store.shared().catalog.lock().checkpoint;
    let mut survivors = 0;
    for record in synced {
        // Replaying a removal after the checkpoint also drops newer content of that ID.
        if process.view.lock().removed.get(&key(record.0).id).is_none_or(|at| *at <= checkpoint) {
            assert!(served.contains(record), "{label}: synced record {record:?} was lost");
            survivors += 1;
        }
    }
    survivors
}

fn load(store: &Store) -> writer::Writer<'_> {
    let writer = writer::load(store.shared()).unwrap().expect("the file is not locked");
    store.shared().health.reset();
    writer
}

/// Advances the paused clock from synchronous code. The first poll moves it.
fn advance(duration: Duration) {
    let before = tokio::time::Instant::now();
    let _poll = pin!(tokio::time::advance(duration)).poll(&mut Context::from_waker(Waker::noop()));
    assert_eq!(before.elapsed(), duration);
}

/// Returns the range of a part. Some records share a block, and others span several.
fn range(n: u64, part: u64) -> Range<u64> {
    let len = [40, 700, 5000][n as usize % 3];
    part * len..(part + 1) * len
}

fn body(n: u64, part: u64, fetched: u64) -> Bytes {
    content((fetched * OBJECTS + n) * PARTS + part, range(n, 0).end)
}
