//! Blobs that are fetched before anybody asks, as a control plane wants it in one session.

use std::{
    collections::VecDeque,
    future::{Future, pending},
    pin::Pin,
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};
use tokio::time::sleep;
use wcdn_disk::WriteError;
use wcdn_types::{
    Backoff, BlobId, ByteSize, Jitter,
    pb::edge::v1::{Preload, PreloadFailureReason as Reason, Preloaded},
};

use crate::{
    cache::{
        disk::Object,
        fill::{
            error::FillError,
            prefetch::{Fetched, Prefetcher},
        },
    },
    entry::{Key, Part},
};

/// What is preloaded in a session. Dropped with it: the control plane gives the rest to others.
pub struct Preloads {
    prefetcher: Prefetcher,
    metrics: Arc<PreloadMetrics>,
    waiting: VecDeque<Task>,
    running: FuturesUnordered<Pin<Box<dyn Future<Output = Step> + Send>>>,
    ended: Vec<Preloaded>,
}

/// The remaining work for one blob.
#[derive(Debug, Clone, Copy)]
struct Task {
    job: u64,
    id: BlobId,
    include_large_blobs: bool,
    /// The length of a large blob, and the number of its next slice.
    next_slice: Option<(u64, usize)>,
}

/// The result of one fetch. A large blob rejoins the queue after each slice, so that it does not delay other blobs.
enum Step {
    Continue(Task),
    Finished(Preloaded),
}

/// The numbers of preloads.
#[derive(Debug, Default)]
pub struct PreloadMetrics {
    blobs: Family<Labels, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    result: &'static str,
}

/// Blobs that may wait: several times what a control plane gives at once.
const MAX_WAITING: usize = 1024;

/// How often a blob is tried, and how long after the first failure: it may just be late at origins.
const TRIES: u32 = 3;
const BACKOFF: Backoff =
    Backoff::new(Duration::from_secs(2), Duration::from_secs(4)).with_jitter(Jitter::Half);

impl Preloads {
    /// Nothing yet.
    pub fn new(prefetcher: Prefetcher, metrics: Arc<PreloadMetrics>) -> Self {
        let (waiting, running, ended) = (VecDeque::new(), FuturesUnordered::new(), Vec::new());
        Self { prefetcher, metrics, waiting, running, ended }
    }

    /// Takes more to do.
    pub fn take(&mut self, Preload { job, ids, include_large_blobs }: Preload) {
        for id in ids {
            match BlobId::try_from(&*id) {
                Ok(id) if self.waiting.len() < MAX_WAITING => {
                    self.waiting.push_back(Task { job, id, include_large_blobs, next_slice: None });
                }
                Ok(_) => {
                    self.refuse(job, id, Reason::QueueFull, "the edge's preload queue is full")
                }
                Err(_) => self.refuse(job, id, Reason::InvalidId, "invalid blob ID"),
            }
        }
    }

    fn refuse(&mut self, job: u64, id: bytes::Bytes, reason: Reason, why: &str) {
        self.end(Preloaded { job, id, length: 0, failure: why.to_owned(), reason: reason.into() });
    }

    fn end(&mut self, outcome: Preloaded) {
        let result = if outcome.failure.is_empty() { "done" } else { "failed" };
        self.metrics.blobs.get_or_create(&Labels { result }).inc();
        self.ended.push(outcome);
    }

    /// Fetches until a blob or a slice is finished.
    ///
    /// # Cancel safety
    /// Nothing is lost, but nothing goes on unless it is called again.
    pub async fn work(&mut self) {
        while self.running.len() < self.prefetcher.most() {
            let Some(task) = self.waiting.pop_front() else { break };
            self.running.push(Box::pin(fetch(self.prefetcher.clone(), task)));
        }
        match self.running.next().await {
            Some(Step::Finished(outcome)) => self.end(outcome),
            Some(Step::Continue(task)) => self.waiting.push_back(task),
            None => pending().await,
        }
    }

    /// What has ended, so much of it at once; and whether that is all.
    pub fn report(&mut self, most: usize) -> (Vec<Preloaded>, bool) {
        let rest = self.ended.split_off(most.min(self.ended.len()));
        let reported = std::mem::replace(&mut self.ended, rest);
        (reported, self.ended.is_empty())
    }
}

async fn fetch(prefetcher: Prefetcher, task: Task) -> Step {
    if let Some((total, number)) = task.next_slice {
        return fetch_slice(&prefetcher, task, total, number).await;
    }
    let mut tries = 0;
    let (length, reason, failure) = loop {
        tries += 1;
        match prefetcher.fetch(task.id).await {
            Ok(Fetched::Whole(entry, _)) => {
                break (entry.record().length, Reason::Unspecified, String::new());
            }
            Ok(Fetched::Large { total })
                if task.include_large_blobs && prefetcher.disk().is_some() =>
            {
                return Step::Continue(Task { next_slice: Some((total, 0)), ..task });
            }
            Ok(Fetched::Large { total }) => {
                let (total, most) = (ByteSize::new(total), ByteSize::new(prefetcher.whole()));
                // Older control planes ignore the reason and match the last five words of this message.
                break (
                    0,
                    Reason::TooLarge,
                    format!(
                        "the blob is too large to preload ({total}); only blobs up to {most} are held as a whole"
                    ),
                );
            }
            Err(error) if tries < TRIES && may_pass(&error) => {
                sleep(BACKOFF.delay(tries - 1)).await;
            }
            Err(error) => break (0, Reason::FetchFailed, error.to_string()),
        }
    };
    task.finish(length, reason, failure)
}

/// Fetches one slice through the edge that owns it, which stores it on its disk.
async fn fetch_slice(prefetcher: &Prefetcher, task: Task, total: u64, index: usize) -> Step {
    let Some((number, range)) = prefetcher.slices(total).nth(index) else {
        return task.finish(total, Reason::Unspecified, String::new());
    };
    let Some(disk) = prefetcher.disk() else {
        return task.finish(0, Reason::FetchFailed, "the disk cache became unavailable".to_owned());
    };
    if prefetcher.disk_cost(disk, total) > disk.pin_capacity() {
        let (total, limit) = (ByteSize::new(total), ByteSize::mib(disk.pin_capacity() >> 20));
        let failure = format!(
            "the blob is too large to preload ({total}); with its overhead, it exceeds the {limit} that one blob may use of cache.disk.size"
        );
        return task.finish(0, Reason::TooLarge, failure);
    }
    let (id, object, mut tries) = (task.id, Object::blob(task.id), 0);
    while !disk.contains(object, range.clone()) {
        tries += 1;
        let error = match prefetcher.fetch_slice(id, total, number).await {
            Ok(_) if !prefetcher.is_owner(Key { id, part: Part::Slice(number) }) => break,
            // The fill's own write is dropped if the disk is busy, but this one waits.
            Ok(entry) => match disk.store_pinned(object, range.start, &entry).await {
                Ok(()) => break,
                // The share for pins does not limit evictable content.
                Err(WriteError::Full) => {
                    disk.store(object, range.start, &entry);
                    break;
                }
                Err(error) => return task.finish(0, Reason::FetchFailed, error.to_string()),
            },
            Err(error) => error,
        };
        if tries >= TRIES || !may_pass(&error) {
            return task.finish(0, Reason::FetchFailed, error.to_string());
        }
        sleep(BACKOFF.delay(tries - 1)).await;
    }
    Step::Continue(Task { next_slice: Some((total, index + 1)), ..task })
}

impl Task {
    fn finish(self, length: u64, reason: Reason, failure: String) -> Step {
        let id = self.id.as_bytes().to_vec().into();
        Step::Finished(Preloaded { job: self.job, id, length, failure, reason: reason.into() })
    }
}

fn may_pass(error: &FillError) -> bool {
    match error {
        FillError::NotFound
        | FillError::Shed(_)
        | FillError::Throttled { .. }
        | FillError::Exhausted { .. }
        | FillError::Slow { .. }
        | FillError::Verifying
        | FillError::Overtaken
        | FillError::Abandoned => true,
        FillError::Blocked
        | FillError::Corrupt { .. }
        | FillError::Unverifiable { .. }
        | FillError::Withheld => false,
    }
}

impl PreloadMetrics {
    /// Registers all of them.
    pub fn register(&self, to: &mut Registry) {
        to.register("preloaded", "Preloaded blobs, by result", self.blobs.clone());
    }
}

impl std::fmt::Debug for Preloads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (waiting, running) = (self.waiting.len(), self.running.len());
        write!(f, "Preloads({waiting} waiting, {running} running)")
    }
}
