use futures_util::future::join_all;
use tokio::time::{Instant, sleep};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_walrus::{Encoding, HttpClient, HttpOptions};

use super::*;
use crate::{
    cache::fill::Context, config::Config, event_log::Log, metrics::Metrics, origin::Pool,
    verify::Verifier,
};

const BODY: &[u8] = b"pending";

fn files(max_reads: Capacity, source: ReadFn) -> Arc<PendingFiles> {
    let mut config = Config::default();
    config.verify.workers = 1;
    let encoding = Encoding::new(10).unwrap();
    let (metrics, _) = Metrics::new("test", "test");
    let cache = Arc::new(Cache::new(&config.cache, true, Log::none()));
    let http = HttpClient::new(HttpOptions::default());
    let context = Context {
        cache: Arc::clone(&cache),
        pool: Pool::new(Vec::new(), &http, config.fetch.clone(), &metrics.origin),
        redis: None,
        peers: None,
        notes: None,
        verifier: Verifier::start(&config.verify, encoding, &metrics.verify).unwrap(),
        metrics: Arc::clone(&metrics.fill),
        tasks: TaskTracker::new(),
        shutdown: CancellationToken::new(),
    };
    let mut files = PendingFiles::new(cache, Fills::new(&config, encoding, context), None);
    files.running = SingleFlight::new(max_reads.total());
    files.admission = FairSemaphore::new(max_reads);
    files.connect(source);
    Arc::new(files)
}

async fn read(files: &Arc<PendingFiles>, owner_key: u64, file: u8) -> Result<(), PendingError> {
    let upload = Upload {
        id: BlobId::from_bytes([file; 32]),
        size: BODY.len() as u64,
        digest: *blake3::hash(BODY).as_bytes(),
    };
    let reader = PendingReader {
        files: Arc::clone(files),
        request: ReadPendingRequest { owner_key, ..Default::default() },
        upload,
        charge: None,
        is_for_peer: false,
        lease: None,
    };
    reader.chunk(0).await.map(drop)
}

#[tokio::test(start_paused = true)]
async fn slow_reads_and_those_queued_behind_them_complete() {
    async fn trickle(read: ChunkRead) -> Result<Bytes, PendingError> {
        for _ in 0..6 {
            sleep(STALL_TIMEOUT / 2).await;
            read.progress.record();
        }
        Ok(Bytes::from_static(BODY))
    }
    let files = files(MAX_READS, Box::new(|read| Box::pin(trickle(read))));
    let results = join_all((0..50).map(|file| read(&files, 1, file))).await;
    assert_eq!(results, [Ok(()); 50]);
}

#[tokio::test(start_paused = true)]
async fn running_and_queued_reads_fail_without_progress() {
    let files = files(MAX_READS, Box::new(|_| Box::pin(std::future::pending())));
    let started = Instant::now();
    let results = join_all((0..50).map(|file| read(&files, 1, file))).await;
    assert_eq!(results, [Err(PendingError::Unavailable); 50]);
    assert!(started.elapsed() < 2 * STALL_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn an_owner_at_its_read_limit_leaves_capacity_for_others() {
    let files = files(
        Capacity::of_total(4),
        Box::new(|_| Box::pin(async { Ok(Bytes::from_static(BODY)) })),
    );
    // The reads cannot finish before this task yields.
    let start = |owner, file| read(&files, owner, file).now_or_never();
    for file in 0..3 {
        assert_eq!(start(1, file), None);
    }
    assert_eq!(start(1, 3), Some(Err(PendingError::Unavailable)));
    assert_eq!(start(1, 0), None, "a running read can still be joined");
    assert_eq!(read(&files, 2, 9).await, Ok(()));
    for file in 0..8 {
        assert_eq!(read(&files, 1, file).await, Ok(()), "finished reads release their share");
    }
}
