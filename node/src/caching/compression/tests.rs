use std::time::SystemTime;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::{HeaderValue, header::ACCEPT_ENCODING};
use tokio::time::Instant;
use wcdn_daemon::fair::Capacity;
use wcdn_types::{BlobId, ByteSize, Position};

use super::{backlog::MAX_AWAITED_LENGTH, *};
use crate::{
    cache::Lookup,
    config,
    content::{etag, media_type::MediaType},
    entry::{Key, Level, Part, Record, cost},
    event_log::Log,
    panic_injection::{MARKER, run_with_real_hook},
};

/// A compressor whose jobs run only when the test says so.
struct Fixture {
    cache: Arc<Cache>,
    compressor: Compressor,
    worker: Worker,
    jobs: queue::JobReceiver,
    awaited_jobs: queue::JobReceiver,
}

fn key(n: u8) -> Key {
    Key { id: BlobId::from_bytes([n; 32]), part: Part::Whole }
}

fn text() -> Vec<u8> {
    let rule = |n| format!(".column-{n} {{ margin: {}px; display: inline-block }}\n", n * 7 % 31);
    (0..40).map(rule).collect::<String>().into_bytes()
}

impl Fixture {
    fn new(memory_mib: u64) -> Self {
        let config = config::Cache { memory: ByteSize::mib(memory_mib), ..Default::default() };
        let (cache, metrics) = (Arc::new(Cache::new(&config, true, Log::none())), Arc::default());
        let worker = Worker::new(&cache, &metrics);
        let (queue, jobs) = queue::job_queue(Capacity { shared: 2, reserved: 1 });
        let (awaited_queue, awaited_jobs) = queue::job_queue(Capacity::of_total(64));
        let compressor = Compressor {
            compresses_by_id: true,
            max_wait: MAX_WAIT,
            backlog: Backlog::default(),
            awaited_jobs: awaited_queue,
            background_jobs: queue.clone(),
            best_jobs: queue,
            metrics,
        };
        Self { cache, compressor, worker, jobs, awaited_jobs }
    }

    fn admit_with(&self, n: u8, body: Vec<u8>, change: impl FnOnce(&mut Record)) {
        let length = body.len() as u64;
        let mut record = Record {
            length,
            total: length,
            media: MediaType::OCTET_STREAM,
            level: Level::Full,
            digest: blake3::hash(&body),
            token: Position::ORIGIN,
            inserted: SystemTime::now(),
        };
        change(&mut record);
        let memory = self.cache.reserve(cost(length)).unwrap();
        let entry = Entry::new(record, etag::etag(&n), vec![Bytes::from(body)], memory);
        self.cache.admit(key(n), Arc::new(entry));
    }

    fn admit(&self, n: u8) {
        self.admit_with(n, text(), |_| {});
    }

    fn entry(&self, n: u8) -> Arc<Entry> {
        let Lookup::Hit(entry) = self.cache.lookup(&key(n)) else { panic!("{n} is not cached") };
        entry
    }

    /// Selects the body of an entry. Those from 100 belong to a second owner.
    fn select(&self, n: u8, accept: &'static str, may_wait: bool) -> Selection {
        let headers = [(ACCEPT_ENCODING, HeaderValue::from_static(accept))].into_iter().collect();
        let accepted = AcceptedCodings::from_request(&headers);
        let owner = OwnerKey((n / 100).into());
        self.compressor.select(owner, &key(n), &self.entry(n), accepted, || may_wait)
    }

    /// Returns the variant for a request that does not wait.
    fn request(&self, n: u8, accept: &'static str) -> Option<Arc<Entry>> {
        match self.select(n, accept, false) {
            Selection::Variant(_, variant) => Some(variant),
            Selection::Uncompressed => None,
            Selection::Pending(_) => panic!("the request for {n} may not wait"),
        }
    }

    fn waits(&self, n: u8, accept: &'static str) -> bool {
        matches!(self.select(n, accept, true), Selection::Pending(_))
    }

    fn run_jobs(&self) -> Vec<Encoder> {
        std::iter::from_fn(|| self.jobs.pop())
            .inspect(|job| self.worker.run(job))
            .map(|job| job.encoder)
            .collect()
    }
}

#[test]
fn each_variant_is_computed_once_and_hot_brotli_is_recompressed_once() {
    let fixture = Fixture::new(64);
    fixture.admit(1);
    for _ in 0..3 {
        assert!(fixture.request(1, "gzip").is_none());
    }
    assert_eq!(fixture.run_jobs(), [Encoder::Gzip]);
    assert_eq!(fixture.request(1, "gzip, br").unwrap().etag(), "W/\"1.gzip\"");
    assert_eq!(fixture.run_jobs(), [Encoder::BrotliFast]);
    let fast = fixture.request(1, "gzip, br").unwrap();
    assert_eq!(fast.etag(), "W/\"1.br\"");
    assert_eq!(fixture.run_jobs(), []);
    for expected in [&[Encoder::BrotliBest][..], &[]] {
        for _ in 0..2 * HOT_RESPONSES {
            assert!(fixture.request(1, "br").is_some() && fixture.request(1, "gzip").is_some());
        }
        assert_eq!(fixture.run_jobs(), expected);
    }
    let best = fixture.request(1, "br").unwrap();
    assert!(best.record().length < fast.record().length);
    assert_eq!(best.etag(), fast.etag());
}

#[tokio::test(start_paused = true)]
async fn concurrent_first_requests_wait_for_one_job() {
    let fixture = Fixture::new(64);
    fixture.admit(1);
    let entry = fixture.entry(1);
    let mut waits = [(); 3].map(|()| {
        assert!(fixture.waits(1, "gzip"));
        Box::pin(fixture.compressor.wait_for(&entry, Coding::Gzip))
    });
    assert!(waits.iter_mut().all(|wait| wait.now_or_never().is_none()));
    fixture.worker.run(&fixture.awaited_jobs.pop().unwrap());
    assert!(fixture.awaited_jobs.pop().is_none());
    assert!(waits.iter_mut().all(|wait| wait.now_or_never().is_some()));

    // A ready variant is sent at once, and the preferred one follows in the background.
    assert!(matches!(fixture.select(1, "br, gzip", true), Selection::Variant(Coding::Gzip, _)));
    assert_eq!(fixture.run_jobs(), [Encoder::BrotliFast]);
}

#[tokio::test(start_paused = true)]
async fn a_late_job_ends_the_wait_and_still_serves_later_requests() {
    let fixture = Fixture::new(64);
    fixture.admit(1);
    assert!(fixture.waits(1, "br"));
    let started = Instant::now();
    fixture.compressor.wait_for(&fixture.entry(1), Coding::Brotli).await;
    assert_eq!(started.elapsed(), MAX_WAIT);
    assert!(fixture.request(1, "br").is_none());
    fixture.worker.run(&fixture.awaited_jobs.pop().unwrap());
    assert!(fixture.request(1, "br").is_some());
}

#[test]
fn requests_do_not_wait_for_a_large_file_or_beyond_their_owners_share() {
    let fixture = Fixture::new(64);
    fixture.admit_with(0, vec![0; usize::try_from(MAX_AWAITED_LENGTH).unwrap() + 1], |_| {});
    assert!(!fixture.waits(0, "gzip"));
    for n in [1, 2, 3, 4, 5, 100] {
        fixture.admit_with(n, vec![0; 1 << 20], |_| {});
    }
    let waits = [1, 2, 3, 4, 4, 100].map(|n| fixture.waits(n, "gzip"));
    assert_eq!(waits, [true, true, true, false, false, true]);
    let background = std::iter::from_fn(|| fixture.jobs.pop()).map(|job| job.key);
    assert_eq!(background.collect::<Vec<_>>(), [key(0), key(4)]);

    while fixture.awaited_jobs.pop().is_some() {}
    assert!(fixture.waits(5, "gzip"), "a job that has ended leaves the backlog");
}

#[test]
fn a_panic_leaves_one_file_uncompressed() {
    run_with_real_hook("compression::tests::a_panic_leaves_one_file_uncompressed", || {
        let fixture = Fixture::new(64);
        fixture.admit_with(1, [MARKER, &text()].concat(), |_| {});
        fixture.admit(2);
        fixture.request(1, "gzip");
        fixture.request(2, "gzip");
        assert_eq!(fixture.run_jobs(), [Encoder::Gzip; 2]);
        assert!(fixture.request(1, "gzip").is_none());
        assert!(fixture.request(2, "gzip").is_some());
        assert_eq!(fixture.run_jobs(), [], "the failed file is not retried");
    });
}

#[test]
fn variants_are_charged_to_the_budget_and_freed_with_their_entry() {
    let fixture = Fixture::new(16);
    let budget = fixture.cache.budget();
    for n in [1, 2] {
        fixture.admit(n);
        fixture.request(n, "br");
    }
    fixture.run_jobs();
    let in_flight = fixture.request(1, "br").unwrap();
    assert_eq!(budget.used(), 2 * (cost(text().len() as u64) + in_flight.weight()));
    fixture.cache.remove_all_of(&key(1).id);
    assert!(fixture.cache.reserve(budget.limit()).is_none(), "a variant is being sent");
    assert_eq!(fixture.cache.memory().entries(), 1);
    drop(in_flight);
    assert!(fixture.cache.reserve(budget.limit()).is_some(), "eviction counts variants");
    assert_eq!(budget.used(), 0);
}

#[test]
fn incompressible_corrupt_and_unverified_bodies_get_no_variant_and_no_retry() {
    let fixture = Fixture::new(16);
    let mut random = vec![0; 2_000];
    blake3::Hasher::new().finalize_xof().fill(&mut random);
    fixture.admit_with(1, random, |_| {});
    fixture.admit_with(2, text(), |record| record.digest = blake3::hash(b"other bytes"));
    fixture.admit_with(3, text(), |record| record.level = Level::Origin);
    let used = fixture.cache.budget().used();
    for expected in [&[Encoder::BrotliFast; 2][..], &[Encoder::Gzip; 2], &[]] {
        assert!((1..=3).all(|n| fixture.request(n, "br, gzip").is_none()));
        assert_eq!(fixture.run_jobs(), expected);
    }
    assert_eq!(fixture.cache.budget().used(), used);
}

#[test]
fn a_full_queue_or_a_full_cache_only_delays_compression() {
    let fixture = Fixture::new(16);
    for n in 1..=3 {
        fixture.admit(n);
        fixture.request(n, "gzip");
    }
    let rest = fixture.cache.reserve(fixture.cache.budget().free()).unwrap();
    assert_eq!(fixture.run_jobs().len(), 2);
    drop(rest);
    for n in 1..=3 {
        assert!(fixture.request(n, "gzip").is_none());
        assert_eq!(fixture.run_jobs(), [Encoder::Gzip]);
        assert!(fixture.request(n, "gzip").is_some());
    }
}

#[test]
fn a_small_cache_keeps_the_fast_variant() {
    let fixture = Fixture::new(16);
    fixture.admit(1);
    fixture.request(1, "br");
    fixture.run_jobs();
    let fast = fixture.request(1, "br").unwrap();
    (0..HOT_RESPONSES).for_each(|_| drop(fixture.request(1, "br")));
    assert_eq!(fixture.run_jobs(), [Encoder::BrotliBest]);
    assert!(Arc::ptr_eq(&fast, &fixture.request(1, "br").unwrap()));
}

#[test]
fn variants_of_pinned_entries_have_their_own_limit() {
    let mut fixture = Fixture::new(16);
    fixture.cache.pinned().want(key(1).id);
    fixture.admit(1);
    fixture.admit(2);
    for (limit, is_compressed) in [(0, false), (1 << 20, true)] {
        fixture.worker.pinned_share = crate::entry::budget::Budget::new(limit);
        for n in [1, 2] {
            fixture.request(n, "gzip");
        }
        fixture.run_jobs();
        assert!(fixture.request(2, "gzip").is_some());
        assert_eq!(fixture.request(1, "gzip").is_some(), is_compressed);
    }
    assert_eq!(fixture.worker.pinned_share.used(), fixture.request(1, "gzip").unwrap().weight());
    fixture.cache.pinned().release(&key(1).id);
    assert_eq!(fixture.worker.pinned_share.used(), 0);
}

#[test]
fn a_body_of_several_slices_round_trips() {
    let slices = [Bytes::from(text()), Bytes::from_static(b"the end")];
    for encoder in [Encoder::BrotliFast, Encoder::Gzip] {
        let body = encoder.compress(&slices, 1_000).unwrap().unwrap();
        let digest = encoder.decompressed_digest(&body, u64::MAX).unwrap();
        assert_eq!(digest, blake3::hash(&slices.concat()));
        assert_eq!(encoder.compress(&slices, body.len() - 1).unwrap(), None);
    }
}

#[test]
fn a_full_queue_still_accepts_the_job_of_another_owner() {
    let fixture = Fixture::new(64);
    for n in [1, 2, 3, 100] {
        fixture.admit(n);
        assert!(fixture.request(n, "gzip").is_none());
    }
    (0..2).for_each(|_| fixture.worker.run(&fixture.jobs.pop().unwrap()));
    let is_compressed = [1, 2, 3, 100].map(|n| fixture.request(n, "gzip").is_some());
    assert_eq!(is_compressed, [true, false, false, true]);
}
