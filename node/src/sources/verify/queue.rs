//! Checks that wait for a thread, and how threads share them.

use std::{
    pin::Pin,
    sync::{Arc, OnceLock, Weak},
    task::{Context, Poll},
    time::Duration,
};

use parking_lot::{Condvar, Mutex};
use tokio::{
    sync::oneshot::{self, error::RecvError},
    time::Instant,
};
use wcdn_daemon::panics;
use wcdn_types::BlobId;
use wcdn_walrus::{Encoding, Hashing, RowVerification, SliverHashes, Turn};

use super::{
    body::VerifiableBody,
    metrics::{VerificationResultLabel, VerifyMetrics},
    yielding::Yielding,
};

/// A check, and who waits for it.
#[derive(Debug)]
struct Job {
    id: BlobId,
    /// Who comes later and is due earlier goes first.
    due: Instant,
    /// Those of the blob, if they are known: then its rows are compared with them.
    hashes: Option<Arc<SliverHashes>>,
    /// Set by the first thread that takes a turn at it.
    begun: OnceLock<Begun>,
    waiting: Mutex<Option<Waiting>>,
    /// The last field, since `begun` has the same bytes.
    body: VerifiableBody,
}

#[derive(Debug)]
struct Begun {
    at: Instant,
    /// `None` for what cannot be the blob, since it is too long or not as long.
    work: Option<Work>,
}

#[derive(Debug)]
enum Work {
    /// Computes the id.
    Id(Hashing),
    /// Compares rows with the hashes of the blob.
    Rows(RowVerification),
}

impl Work {
    fn turn(&self, id: &BlobId, pause: &mut dyn FnMut()) -> Turn<bool> {
        match self {
            Self::Id(hashing) => hashing.turn(pause).map(|hashes| hashes.blob_id() == *id),
            Self::Rows(proving) => proving.run_next_step(pause).map(|found| found.is_ok()),
        }
    }
}

#[derive(Debug)]
struct Waiting {
    begun: Option<oneshot::Sender<()>>,
    found: oneshot::Sender<bool>,
}

/// How long a blob lets others pass, for each MiB: about twice as long as it takes a thread more than a tiny one does.
const PATIENCE: Duration = Duration::from_millis(10);

/// The same for those of any size, so that a large one has its turn however many small ones come.
const MOST_PATIENCE: Duration = Duration::from_millis(500);

impl Job {
    fn new(
        id: BlobId,
        body: VerifiableBody,
        hashes: Option<Arc<SliverHashes>>,
        waiting: Waiting,
    ) -> Self {
        let mebibytes = body.len() as f64 / 1_048_576.0;
        let now = Instant::now();
        let due = match hashes {
            // So quick that it passes all others.
            Some(_) => now.checked_sub(MOST_PATIENCE).unwrap_or(now),
            None => now + PATIENCE.mul_f64(mebibytes).min(MOST_PATIENCE),
        };
        let (begun, waiting) = (OnceLock::new(), Mutex::new(Some(waiting)));
        Self { id, due, hashes, begun, waiting, body }
    }

    fn begin(&self, encoding: Encoding) -> &Begun {
        self.begun.get_or_init(|| {
            if let Some(begun) = self.waiting.lock().as_mut().and_then(|it| it.begun.take()) {
                // A check with hashes does not wait for its beginning.
                let _unwanted = begun.send(()).is_err();
            }
            let slices = self.body.slices();
            #[cfg(test)]
            crate::panic_injection::panic_if_marked(&slices);
            let work = match &self.hashes {
                None => Hashing::new(encoding, slices).ok().map(Work::Id),
                Some(hashes) => {
                    let range = self.body.range_in_blob(hashes.length());
                    RowVerification::new(Arc::clone(hashes), &range, slices).ok().map(Work::Rows)
                }
            };
            Begun { at: Instant::now(), work }
        })
    }

    /// Takes a turn; at the end of the last one it is known whether the bytes match.
    fn turn(&self, encoding: Encoding, yielding: &mut Yielding) -> Turn<bool> {
        let mut pause = || yielding.yield_core();
        match &self.begin(encoding).work {
            Some(work) => work.turn(&self.id, &mut pause),
            None => Turn::Done(false),
        }
    }

    /// Reports whether the bytes match.
    fn end(&self, matches: bool, metrics: &VerifyMetrics) {
        let Some(waiting) = self.waiting.lock().take() else { return };
        if let VerifiableBody::Whole(_) = self.body {
            if let Some(begun) = self.begun.get() {
                metrics.verify_seconds.observe(begun.at.elapsed().as_secs_f64());
            }
            let result = if matches { "match" } else { "mismatch" };
            metrics.verified.get_or_create(&VerificationResultLabel { result }).inc();
        }
        let _given_up = waiting.found.send(matches).is_err();
    }
}

/// What a check will find. Whoever drops it gives the check up.
#[derive(Debug)]
pub(super) struct Finding {
    found: oneshot::Receiver<bool>,
    /// Weak, so that threads free what they computed, and not who waits for them.
    job: Weak<Job>,
    queue: Arc<Queue>,
}

impl Future for Finding {
    type Output = Result<bool, RecvError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.found).poll(context)
    }
}

impl Drop for Finding {
    fn drop(&mut self) {
        self.queue.take_out(self.job.as_ptr());
    }
}

/// The checks that are not done.
#[derive(Debug)]
pub(super) struct Queue {
    jobs: Mutex<Jobs>,
    changed: Condvar,
    /// The most checks that wait.
    most: usize,
    /// As many checks may be begun, and one more that passes them.
    threads: usize,
    encoding: Encoding,
    metrics: Arc<VerifyMetrics>,
}

/// Both kinds in the order in which they are due.
#[derive(Debug, Default)]
struct Jobs {
    begun: Vec<Arc<Job>>,
    waiting: Vec<Arc<Job>>,
    is_closed: bool,
    /// Counts all that may give a thread something else to do.
    changes: u64,
}

impl Queue {
    pub(super) fn new(
        most: usize,
        threads: usize,
        encoding: Encoding,
        metrics: Arc<VerifyMetrics>,
    ) -> Self {
        let (jobs, changed) = (Mutex::default(), Condvar::new());
        Self { jobs, changed, most, threads, encoding, metrics }
    }

    /// Adds a check of bytes against `id`, unless too many wait: rows are so few that they always may. Gives word
    /// when it begins, and what it finds.
    pub(super) fn push(
        self: &Arc<Self>,
        id: BlobId,
        body: VerifiableBody,
        hashes: Option<Arc<SliverHashes>>,
    ) -> Option<(oneshot::Receiver<()>, Finding)> {
        let by = if hashes.is_some() { "proof" } else { "id" };
        let is_whole = matches!(body, VerifiableBody::Whole(_));
        let (begun, begins) = oneshot::channel();
        let (found, finds) = oneshot::channel();
        let job = Arc::new(Job::new(id, body, hashes, Waiting { begun: Some(begun), found }));
        let finding = Finding { found: finds, job: Arc::downgrade(&job), queue: Arc::clone(self) };
        let is_added = self.change(|jobs| {
            let has_room = !jobs.is_closed && (!is_whole || jobs.waiting.len() < self.most);
            if has_room {
                insert(&mut jobs.waiting, job);
                self.metrics.verify_queue.inc();
            }
            has_room
        });
        if is_added && is_whole {
            self.metrics.proof.record_verification(by);
        }
        is_added.then_some((begins, finding))
    }

    /// Takes no more checks; threads end when none is left.
    pub(super) fn close(&self) {
        self.change(|jobs| jobs.is_closed = true);
    }

    fn change<T>(&self, how: impl FnOnce(&mut Jobs) -> T) -> T {
        let result = {
            let mut jobs = self.jobs.lock();
            jobs.changes += 1;
            how(&mut jobs)
        };
        self.changed.notify_all();
        result
    }

    /// Takes turns until the queue is closed and empty.
    pub(super) fn work(&self, is_low_priority: bool) {
        let (mut skipped, mut yielding) = (0, Yielding::new(is_low_priority));
        let mut seen = self.jobs.lock().changes;
        loop {
            let mut jobs = self.jobs.lock();
            if jobs.changes != seen {
                (seen, skipped) = (jobs.changes, 0);
            }
            let Some(job) = self.next(&mut jobs, skipped) else {
                if jobs.is_closed && jobs.begun.is_empty() {
                    return;
                }
                let asleep = Instant::now();
                self.changed.wait_while(&mut jobs, |jobs| jobs.changes == seen);
                drop(jobs);
                yielding.slept(asleep.elapsed());
                continue;
            };
            drop(jobs);
            let turn = panics::contain(|| job.turn(self.encoding, &mut yielding));
            let turn = turn.unwrap_or_else(|error| {
                tracing::error!(%error, blob = %job.id, "cannot verify a blob; rejecting its bytes");
                Turn::Done(false)
            });
            match turn {
                Turn::Took => {}
                Turn::Opened => self.change(|_| {}),
                Turn::Wait => skipped += 1,
                Turn::Done(matches) => {
                    self.take_out(Arc::as_ptr(&job));
                    job.end(matches, &self.metrics);
                }
            }
        }
    }

    /// The check that is due first, for a thread that found nothing to do at the first `skipped` of those begun.
    ///
    /// One that is begun has taken memory, half as much as its blob. So another is begun before it is done only
    /// by a thread that would be idle, or if it is due earlier and no other has passed in that way.
    fn next(&self, jobs: &mut Jobs, skipped: usize) -> Option<Arc<Job>> {
        let begun = jobs.begun.get(skipped);
        let may_begin = |first: &Arc<Job>| {
            begun.is_none_or(|begun| first.due < begun.due && jobs.begun.len() <= self.threads)
        };
        if !jobs.waiting.first().is_some_and(may_begin) {
            return begun.map(Arc::clone);
        }
        let job = jobs.waiting.remove(0);
        self.metrics.verify_queue.dec();
        insert(&mut jobs.begun, Arc::clone(&job));
        // Others stand elsewhere in line now. Nobody need be woken: whoever sleeps does so since nothing waited.
        jobs.changes += 1;
        Some(job)
    }

    /// Takes out a check that is done or given up, if it is still there.
    fn take_out(&self, job: *const Job) {
        let is_it = |other: &Arc<Job>| Arc::as_ptr(other) == job;
        let mut jobs = self.jobs.lock();
        let taken = if let Some(place) = jobs.begun.iter().position(is_it) {
            jobs.begun.remove(place)
        } else if let Some(place) = jobs.waiting.iter().position(is_it) {
            self.metrics.verify_queue.dec();
            jobs.waiting.remove(place)
        } else {
            return;
        };
        jobs.changes += 1;
        drop(jobs);
        self.changed.notify_all();
        // Freeing memory takes its time: not while others wait.
        drop(taken);
    }
}

fn insert(jobs: &mut Vec<Arc<Job>>, job: Arc<Job>) {
    let place = jobs.partition_point(|other| other.due <= job.due);
    jobs.insert(place, job);
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tokio::time::advance;

    use super::*;
    use crate::{entry::budget::Budget, verify::tests::entry};

    fn queue(threads: usize) -> Arc<Queue> {
        Arc::new(Queue::new(9, threads, Encoding::PUBLIC, Arc::default()))
    }

    fn push(queue: &Arc<Queue>, n: u8, mebibytes: usize) -> Finding {
        let body = vec![Bytes::from(vec![0; mebibytes << 20])];
        let entry = entry(body, &Budget::new(u64::MAX));
        queue.push(BlobId::from_bytes([n; 32]), VerifiableBody::Whole(entry), None).unwrap().1
    }

    fn ids(jobs: &[Arc<Job>]) -> Vec<u8> {
        jobs.iter().map(|job| job.id.as_bytes()[0]).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_blob_lets_small_ones_pass_for_a_while() {
        let queue = queue(1);
        let _early = [push(&queue, 0, 100), push(&queue, 1, 0)];
        advance(MOST_PATIENCE / 2).await;
        let _later = push(&queue, 2, 0);
        advance(MOST_PATIENCE).await;
        let _late = push(&queue, 3, 0);
        assert_eq!(ids(&queue.jobs.lock().waiting), [1, 2, 0, 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_small_blob_passes_one_that_is_begun_but_few_are_begun_at_once() {
        let queue = queue(1);
        let next = || queue.next(&mut queue.jobs.lock(), 0).map(|job| job.id.as_bytes()[0]);
        let mut findings = Vec::new();
        let mut taken = Vec::new();
        for n in 0..4 {
            findings.push(push(&queue, n, 40 - 10 * usize::from(n)));
            taken.extend(next());
        }
        assert_eq!(taken, [0, 1, 1, 1], "the third waits, though it is due first");
        assert_eq!(ids(&queue.jobs.lock().begun), [1, 0]);
        drop(findings.remove(1));
        assert_eq!(next(), Some(3));
        assert_eq!(ids(&queue.jobs.lock().begun), [3, 0]);
    }

    #[tokio::test]
    async fn bytes_stay_charged_as_long_as_a_thread_is_at_them() {
        let (queue, budget) = (queue(1), Budget::new(1 << 20));
        let body = vec![Bytes::from_static(b"body")];
        let body = VerifiableBody::Whole(entry(body, &budget));
        let pushed = queue.push(BlobId::from_bytes([0; 32]), body, None);
        let job = queue.next(&mut queue.jobs.lock(), 0).unwrap();
        drop(pushed);
        assert!(queue.jobs.lock().begun.is_empty(), "no thread takes another turn at it");
        assert!(budget.used() > 0);
        drop(job);
        assert_eq!(budget.used(), 0);
    }
}
