//! Computes the SHA-256 digests of Walrus Sites' files.
//!
//! Small files are hashed by the request. Any other file gets one background task that all requests share, and that
//! continues when they time out or disconnect.

use std::{future::poll_fn, sync::Arc, time::Duration};

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Buf as _;
use moka::sync::Cache;
use prometheus_client::metrics::counter::Counter;
use tokio::{
    sync::Semaphore,
    task::spawn_blocking,
    time::{Instant, timeout, timeout_at},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::error::ServeError;
use crate::{
    cache::{
        fill::{Reader, error::FillError},
        payload::PayloadSource,
    },
    content::media_type::{self, MARKUP},
    entry::{Entry, SLICE},
    hosting::{FileSource, HashCheck},
    single_flight::{Flight, Flights, SingleFlight},
};

/// Maximum size of content that is hashed on a request thread, in bytes.
const MAX_INLINE_BYTES: u64 = 64 << 10;

/// Maximum background checks. Further files get a 503 response.
const MAX_TASKS: usize = 256;

/// Maximum background checks of content that is not in memory. Each can take minutes.
const MAX_STREAMS: usize = 8;

/// Maximum such checks for one site.
const MAX_STREAMS_PER_SITE: usize = 2;

/// Number of such checks that only custom domains can use, because anyone can publish more sites.
const RESERVED_STREAMS: usize = 2;

/// Time for which a rejected copy of unverified content is neither hashed nor fetched again.
const REJECTION_TTL: Duration = Duration::from_secs(5);

/// Maximum threads that hash at the same time.
const MAX_THREADS: usize = 4;

/// Timeout for a background check.
const TASK_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Maximum entries in each cache of results.
const MAX_RESULTS: u64 = 4_096;

/// Runs and coalesces SHA-256 checks.
#[derive(Debug)]
pub(crate) struct HashChecker(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    running: SingleFlight<FileSource, CheckResult, RunningCheck>,
    /// Results that outlive their requests and their manifest, so that a site update does not read large files again.
    stream_results: Cache<FileSource, HashCheck>,
    /// The BLAKE3 digest of the copy that was last rejected for each file.
    rejections: Cache<FileSource, blake3::Hash>,
    threads: Semaphore,
    mismatches: Counter,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

type CheckResult = Result<HashCheck, ServeError>;

#[derive(Debug)]
struct RunningCheck {
    /// The ID of the site that started the check, if the content is not in memory.
    streaming_site: Option<String>,
}

/// The site whose limits apply to a check.
pub(super) struct CheckedSite {
    /// The object ID, which all host names of the site share.
    pub(super) id: String,
    pub(super) is_custom_domain: bool,
}

/// The content to check.
pub(super) enum CheckInput {
    /// The whole content, in memory.
    Entry(Arc<Entry>),
    /// A cache fill of the whole content.
    Fill(Reader),
    /// The file's length and bytes, verified against the content ID. `None` if the file is not inside the content.
    VerifiedStream(Option<(u64, PayloadSource)>),
}

/// A running digest, and the first bytes for media type detection.
struct Hasher {
    context: Context,
    beginning: Vec<u8>,
}

impl HashChecker {
    /// Creates a checker whose tasks run on `tasks` until `shutdown`.
    pub(crate) fn new(
        mismatches: Counter,
        tasks: TaskTracker,
        shutdown: CancellationToken,
    ) -> Self {
        Self(Arc::new(Shared {
            running: SingleFlight::new(MAX_TASKS),
            stream_results: Cache::new(MAX_RESULTS),
            rejections: Cache::builder()
                .max_capacity(MAX_RESULTS)
                .time_to_live(REJECTION_TTL)
                .build(),
            threads: Semaphore::new(MAX_THREADS),
            mismatches,
            tasks,
            shutdown,
        }))
    }

    /// Checks `input`, or waits for a running check of the same file, which may have other unverified bytes.
    ///
    /// # Errors
    /// If the content cannot be read, too many checks are running, or `deadline` passes.
    pub(super) async fn check(
        &self,
        source: FileSource,
        input: CheckInput,
        site: &CheckedSite,
        deadline: Instant,
    ) -> CheckResult {
        if matches!(&input, CheckInput::Entry(entry) if entry.record().length <= MAX_INLINE_BYTES) {
            return self.0.run(source, input).await;
        }
        let flight =
            self.join_or_spawn(source, input, site).ok_or_else(ServeError::hash_check_pending)?;
        let result = timeout_at(deadline, flight.wait()).await.ok().flatten();
        result.unwrap_or_else(|| Err(ServeError::hash_check_pending()))
    }

    /// Remembers briefly that the copy with this BLAKE3 digest does not match the file.
    pub(super) fn reject(&self, source: FileSource, digest: blake3::Hash) {
        self.0.rejections.insert(source, digest);
    }

    /// Returns whether the copy with this BLAKE3 digest was recently rejected for the file.
    pub(super) fn is_rejected(&self, source: &FileSource, digest: blake3::Hash) -> bool {
        self.0.rejections.get(source) == Some(digest)
    }

    /// Returns a handle to the result, or `None` if a limit is reached.
    fn join_or_spawn(
        &self,
        source: FileSource,
        input: CheckInput,
        site: &CheckedSite,
    ) -> Option<Flight<CheckResult, RunningCheck>> {
        let is_stream = matches!(input, CheckInput::VerifiedStream(_));
        let mut running = self.0.running.lock();
        if let Some(flight) = running.join(&source) {
            return Some(flight);
        }
        if is_stream && let Some(check) = self.0.stream_results.get(&source) {
            return Some(Flight::finished(Ok(check), RunningCheck { streaming_site: None }));
        }
        if is_stream && !site.may_start_stream(&running) {
            return None;
        }
        let streaming_site = is_stream.then(|| site.id.clone());
        let (flight, leader) = running.start(source, RunningCheck { streaming_site })?;
        let shared = Arc::clone(&self.0);
        let task = async move {
            let result = timeout(TASK_TIMEOUT, shared.run(source, input)).await;
            let result = result.unwrap_or_else(|_| Err(ServeError::hash_check_pending()));
            if is_stream && let Ok(check) = &result {
                shared.stream_results.insert(source, check.clone());
            }
            leader.finish(result);
        };
        self.0.tasks.spawn(self.0.shutdown.clone().run_until_cancelled_owned(task));
        Some(flight)
    }
}

impl CheckedSite {
    fn may_start_stream(&self, running: &Flights<FileSource, CheckResult, RunningCheck>) -> bool {
        let total = running.count(|_, check| check.streaming_site.is_some());
        let own = running.count(|_, check| check.streaming_site.as_ref() == Some(&self.id));
        let reserved = if self.is_custom_domain { 0 } else { RESERVED_STREAMS };
        total < MAX_STREAMS - reserved && own < MAX_STREAMS_PER_SITE
    }
}

impl Shared {
    async fn run(&self, source: FileSource, input: CheckInput) -> CheckResult {
        let from_entry = |entry: Arc<Entry>| {
            let record = entry.record();
            let (is_verified, digest) = (record.level.is_verified(), Some(record.digest));
            let window = source.window(record.length);
            let file = window.map(|it| (it.end - it.start, PayloadSource::Entry(entry, it)));
            (file, is_verified, digest)
        };
        let (file, is_verified, digest) = match input {
            CheckInput::Entry(entry) => from_entry(entry),
            CheckInput::Fill(mut reader) => {
                from_entry(reader.done().await.map_err(|error| ServeError::from(&*error))?)
            }
            CheckInput::VerifiedStream(file) => (file, true, None),
        };
        let (is_match, beginning) = match file {
            Some((length, bytes)) => {
                let hashed = self.hash(length, bytes).await;
                let Hasher { context, beginning } =
                    hashed.map_err(|error| ServeError::from(&*error))?;
                (context.finish().as_ref() == source.sha256, beginning)
            }
            None => (false, Vec::new()),
        };
        if !is_match {
            self.mismatches.inc();
            // Anyone can publish such a file, so this is not a warning.
            tracing::debug!(content = %source.content, is_verified, "a file of a Walrus Site does not match its SHA-256 hash");
        }
        Ok(HashCheck {
            is_match,
            is_verified,
            digest,
            sniffed: media_type::sniff(&beginning, None),
        })
    }

    /// Hashes exactly `length` bytes. A stream that ends early is an error, because a mismatch would be remembered.
    async fn hash(&self, length: u64, mut bytes: PayloadSource) -> Result<Hasher, Arc<FillError>> {
        let mut hasher = Hasher { context: Context::new(&SHA256), beginning: Vec::new() };
        let mut hashed = 0;
        while hashed < length {
            let chunk =
                poll_fn(|cx| bytes.poll_chunk(SLICE, cx)).await.ok_or(FillError::Abandoned)??;
            hashed += chunk.remaining() as u64;
            let update = move || hasher.update(chunk.chunk());
            hasher = if length <= MAX_INLINE_BYTES {
                update()
            } else {
                let _thread = self.threads.acquire().await;
                spawn_blocking(update).await.map_err(|_| FillError::Abandoned)?
            };
        }
        Ok(hasher)
    }
}

impl Hasher {
    fn update(mut self, bytes: &[u8]) -> Self {
        self.context.update(bytes);
        let missing = MARKUP - self.beginning.len();
        self.beginning.extend_from_slice(&bytes[..bytes.len().min(missing)]);
        self
    }
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::digest::digest;
    use bytes::Bytes;
    use tokio::sync::mpsc;
    use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
    use wcdn_types::pb::edge::v1::WalrusResource;

    use super::*;
    use crate::hosting::WalrusFile;

    fn checker() -> HashChecker {
        HashChecker::new(Counter::default(), TaskTracker::new(), CancellationToken::new())
    }

    fn source_of(body: &[u8]) -> FileSource {
        let (content, sha256) =
            (vec![1; 32].into(), digest(&SHA256, body).as_ref().to_vec().into());
        WalrusFile::parse(&WalrusResource { content, sha256, ..Default::default() }).unwrap().source
    }

    /// Returns a stream of four bytes, and its sender.
    fn stream() -> (mpsc::Sender<Bytes>, CheckInput) {
        let (sender, receiver) = mpsc::channel(4);
        let bytes = PayloadSource::from_byte_stream(ReceiverStream::new(receiver).map(Ok));
        (sender, CheckInput::VerifiedStream(Some((4, bytes))))
    }

    fn site(number: usize, is_custom_domain: bool) -> CheckedSite {
        CheckedSite { id: number.to_string(), is_custom_domain }
    }

    fn soon() -> Instant {
        Instant::now() + Duration::from_secs(1)
    }

    #[tokio::test(start_paused = true)]
    async fn a_check_outlives_its_request_and_is_not_repeated() {
        let (checker, source, (sender, input)) = (checker(), source_of(b"abcd"), stream());
        sender.send("ab".into()).await.unwrap();
        let error = checker.check(source, input, &site(0, false), soon()).await.unwrap_err();
        assert_eq!((error.status().as_u16(), error.retry_after()), (503, Some(1.into())));
        sender.send("cd".into()).await.unwrap();
        // These streams are empty, so the result can only come from the first.
        for _ in 0..2 {
            assert!(
                checker.check(source, stream().1, &site(0, false), soon()).await.unwrap().is_match
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_truncated_stream_is_not_a_mismatch() {
        let (checker, source) = (checker(), source_of(b"abcd"));
        for (body, expected) in [("ab", None), ("abcx", Some(false))] {
            let (sender, input) = stream();
            sender.send(body.into()).await.unwrap();
            drop(sender);
            let result = checker.check(source, input, &site(0, false), soon()).await;
            assert_eq!(result.ok().map(|check| check.is_match), expected);
        }
        assert_eq!(checker.0.mismatches.get(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn streams_are_limited_per_site_and_some_are_reserved_for_custom_domains() {
        let (checker, mut senders) = (checker(), Vec::new());
        for (number, (is_custom_domain, expected)) in
            [(false, 2), (false, 2), (false, 2), (false, 0), (true, 2), (true, 0)]
                .into_iter()
                .enumerate()
        {
            let start = |file: &usize| {
                let (sender, input) = stream();
                senders.push(sender);
                let source = source_of(format!("{number}/{file}").as_bytes());
                checker.join_or_spawn(source, input, &site(number, is_custom_domain)).is_some()
            };
            assert_eq!((0..MAX_STREAMS).filter(start).count(), expected, "site {number}");
        }
    }
}
