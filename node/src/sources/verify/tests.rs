use std::time::SystemTime;

use bytes::Bytes;
use wcdn_types::Position;
use wcdn_walrus::blob_id;

use super::*;
use crate::{
    content::{etag, media_type::MediaType},
    entry::{Level, Record, budget::Budget, cost},
    panic_injection::{MARKER, run_with_real_hook},
};

/// An entry nobody has checked, charged to `budget`.
pub(super) fn entry(slices: Vec<Bytes>, budget: &Budget) -> Arc<Entry> {
    let length = slices.iter().map(|slice| slice.len() as u64).sum();
    let record = Record {
        length,
        total: length,
        media: MediaType::OCTET_STREAM,
        level: Level::Origin,
        digest: blake3::hash(b""),
        token: Position::ORIGIN,
        inserted: SystemTime::now(),
    };
    let etag = etag::etag(&BlobId::from_bytes([0; 32]));
    Arc::new(Entry::new(record, etag, slices, budget.reserve(cost(length)).unwrap()))
}

async fn check(verifier: &Verifier, id: BlobId, slices: Vec<Bytes>) -> Verdict {
    verifier.check(id, entry(slices, &Budget::new(u64::MAX))).await
}

fn verifier(mode: Mode, workers: usize) -> (Verifier, Encoding) {
    let encoding = Encoding::new(10).unwrap();
    let config = config::Verify { mode, workers, max_queue: 2, ..Default::default() };
    (Verifier::start(&config, encoding, &Arc::default()).unwrap(), encoding)
}

/// One whose threads never come.
fn stuck(mode: Mode) -> Verifier {
    let metrics = Arc::<VerifyMetrics>::default();
    let queue = Arc::new(Queue::new(2, 1, Encoding::PUBLIC, Arc::clone(&metrics)));
    Verifier { queue, mode, wait: Duration::from_secs(1), metrics, storage_nodes: None }
}

#[tokio::test]
async fn the_blob_matches_and_one_flipped_bit_does_not() {
    let (verifier, encoding) = verifier(Mode::Strict, 1);
    let body = vec![Bytes::from_static(b"some"), Bytes::from_static(b" bytes")];
    let id = blob_id(encoding, &body).unwrap();
    assert!(matches!(check(&verifier, id, body).await, Verdict::Match));
    let flipped = vec![Bytes::from_static(b"some bytez")];
    assert!(matches!(check(&verifier, id, flipped).await, Verdict::Mismatch));
}

#[test]
fn a_panic_rejects_the_bytes_and_keeps_the_thread() {
    run_with_real_hook("verify::tests::a_panic_rejects_the_bytes_and_keeps_the_thread", || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime.block_on(async {
            let (verifier, encoding) = verifier(Mode::Strict, 1);
            for (bytes, expected) in [(MARKER, false), (b"other bytes", true)] {
                let body = vec![Bytes::from_static(bytes)];
                let id = blob_id(encoding, &body).unwrap();
                assert_eq!(found(check(&verifier, id, body).await), Some(expected));
            }
        });
    });
}

#[tokio::test]
async fn nothing_is_checked_when_off() {
    let (verifier, _) = verifier(Mode::Off, 1);
    let verdict = check(&verifier, BlobId::from_bytes([0; 32]), vec![]).await;
    assert!(matches!(verdict, Verdict::Skipped));
}

#[tokio::test]
async fn several_threads_find_of_many_blobs_what_one_would() {
    let config =
        config::Verify { workers: 3, wait: wcdn_types::Span::secs(120), ..Default::default() };
    let metrics = Arc::<VerifyMetrics>::default();
    let verifier = Verifier::start(&config, Encoding::PUBLIC, &metrics).unwrap();
    let checks = (0..12_u8).map(|n| {
        let body = vec![Bytes::from(vec![n; 1_000 * usize::from(n)])];
        let id = blob_id(Encoding::PUBLIC, &body).unwrap();
        let other = [body.clone(), vec![Bytes::from_static(b"!")]].concat();
        let (right, wrong) = (check(&verifier, id, body), check(&verifier, id, other));
        async { tokio::join!(right, wrong) }
    });
    for (right, wrong) in futures_util::future::join_all(checks).await {
        assert!(matches!(found(right), Some(true)));
        assert!(matches!(found(wrong), Some(false)));
    }
    assert_eq!(metrics.verify_queue.get(), 0);
}

fn found(verdict: Verdict) -> Option<bool> {
    match verdict {
        Verdict::Match => Some(true),
        Verdict::Mismatch => Some(false),
        Verdict::Skipped | Verdict::Busy => None,
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_that_is_given_up_holds_no_bytes_and_no_place() {
    let (verifier, budget) = (stuck(Mode::Strict), Budget::new(1 << 20));
    let id = BlobId::from_bytes([0; 32]);
    let body = || entry(vec![Bytes::from_static(b"body")], &budget);
    assert!(matches!(verifier.check(id, body()).await, Verdict::Busy));
    assert_eq!((budget.used(), verifier.metrics.verify_queue.get()), (0, 0), "after its wait");

    let cut = timeout(Duration::from_millis(1), verifier.check(id, body())).await;
    assert!(cut.is_err());
    assert_eq!((budget.used(), verifier.metrics.verify_queue.get()), (0, 0), "when it is cut");
}

#[test]
fn a_closed_queue_accepts_no_check() {
    let verifier = stuck(Mode::Strict);
    verifier.queue.close();
    let body = VerifiableBody::Whole(entry(vec![], &Budget::new(1 << 20)));
    assert!(verifier.queue.push(BlobId::from_bytes([0; 32]), body, None).is_none());
}
