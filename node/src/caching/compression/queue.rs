//! The jobs of one compression thread. Owners take turns.

use std::sync::{
    Arc, Weak,
    mpsc::{Receiver, Sender, channel},
};

use parking_lot::Mutex;
use wcdn_daemon::fair::{Capacity, FairQueue, OwnerKey};

use super::{backlog::BacklogPermit, encoder::Encoder};
use crate::entry::{Entry, Key};

/// A request to compute one variant.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) key: Key,
    /// Weak, so that a queued job does not keep an entry from being evicted.
    pub(super) entry: Weak<Entry>,
    pub(super) encoder: Encoder,
    /// Present if requests wait for the job.
    pub(super) _permit: Option<BacklogPermit>,
}

/// The sending half of a queue.
#[derive(Debug, Clone)]
pub(super) struct JobSender {
    jobs: Arc<Mutex<FairQueue<Job>>>,
    length: Capacity,
    /// Carries one message for each queued job.
    wakeups: Sender<()>,
}

/// The receiving half of a queue.
#[derive(Debug)]
pub(super) struct JobReceiver {
    jobs: Arc<Mutex<FairQueue<Job>>>,
    wakeups: Receiver<()>,
}

/// Creates a queue of at most `length` jobs.
pub(super) fn job_queue(length: Capacity) -> (JobSender, JobReceiver) {
    let jobs = Arc::new(Mutex::new(FairQueue::new(Capacity::of_total(1))));
    let (sender, wakeups) = channel();
    (JobSender { jobs: Arc::clone(&jobs), length, wakeups: sender }, JobReceiver { jobs, wakeups })
}

impl JobSender {
    /// Queues a job. Returns false if the owner's share of the queue is full.
    pub(super) fn try_send(&self, owner: OwnerKey, job: Job) -> bool {
        let mut jobs = self.jobs.lock();
        let is_queued = jobs.has_space(owner, self.length) && self.wakeups.send(()).is_ok();
        if is_queued {
            jobs.push(owner, job);
        }
        is_queued
    }
}

impl JobReceiver {
    /// Waits for the next job. Returns `None` once the senders are dropped.
    pub(super) fn recv(&self) -> Option<Job> {
        self.wakeups.recv().ok().and_then(|()| self.pop())
    }

    /// Returns the next job, if there is one.
    pub(super) fn pop(&self) -> Option<Job> {
        let mut jobs = self.jobs.lock();
        let (owner, job) = jobs.start_next()?;
        jobs.finish(owner);
        Some(job)
    }
}
