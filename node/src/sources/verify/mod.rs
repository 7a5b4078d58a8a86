//! Whether bytes are the blob they claim to be, found out without hurting those who are served.

mod body;
pub mod metrics;
mod queue;
mod yielding;

#[cfg(test)]
mod tests;

use std::{ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::time::timeout;
use wcdn_types::{BlobId, Liveness};
use wcdn_walrus::{Encoding, SliverHashes};

use self::{
    body::VerifiableBody,
    metrics::{VerificationResultLabel, VerifyMetrics},
    queue::Queue,
};
use crate::{
    config::{self, Mode},
    entry::Entry,
    storage_nodes::{PendingHashes, StorageNodes},
};

/// Threads that compute blob ids, and the bounded queue before them.
///
/// Few threads (half of the cores), of low priority, that let others pass where they can: computing one id takes a core for
/// tens to hundreds of milliseconds, and a storm of misses must not slow down hits. They share the steps of
/// the check that is due first, and begin the next when there is none left to take: so a blob is verified as
/// soon as may be, and memory is taken for few at a time: for one more than there are threads at most. Dropping
/// the verifier ends its threads once the queue is empty.
#[derive(Debug)]
pub struct Verifier {
    queue: Arc<Queue>,
    mode: Mode,
    wait: Duration,
    metrics: Arc<VerifyMetrics>,
    /// Who gives what blobs are proved by.
    storage_nodes: Option<StorageNodes>,
}

/// What a check found.
#[derive(Debug)]
pub enum Verdict {
    /// The id was computed from the bytes.
    Match,
    /// The bytes are something else.
    Mismatch,
    /// Nothing was checked: the mode says so.
    Skipped,
    /// No worker was free in time, or the queue is full.
    Busy,
}

/// How much the kernel prefers other threads, on its scale to 19.
const NICENESS: i32 = 10;

impl Verifier {
    /// Starts the threads.
    pub fn start(
        config: &config::Verify,
        encoding: Encoding,
        metrics: &Arc<VerifyMetrics>,
    ) -> std::io::Result<Self> {
        Self::start_with(config, encoding, metrics, Liveness::Production)
    }

    /// Starts the threads. With [`Liveness::Relaxed`] they keep their normal priority, because other tests on the host would
    /// starve them.
    pub(crate) fn start_with(
        config: &config::Verify,
        encoding: Encoding,
        metrics: &Arc<VerifyMetrics>,
        liveness: Liveness,
    ) -> std::io::Result<Self> {
        let is_low_priority = liveness == Liveness::Production;
        let workers = workers(config);
        let queue = Queue::new(config.max_queue, workers, encoding, Arc::clone(metrics));
        let queue = Arc::new(queue);
        for n in 0..workers {
            let queue = Arc::clone(&queue);
            std::thread::Builder::new().name(format!("verify-{n}")).spawn(move || {
                if is_low_priority && let Err(error) = rustix::process::nice(NICENESS) {
                    tracing::warn!(%error, "cannot lower the priority of a verification thread");
                }
                queue.work(is_low_priority);
            })?;
        }
        let wait = config.wait.duration();
        Ok(Self {
            queue,
            mode: config.mode,
            wait,
            metrics: Arc::clone(metrics),
            storage_nodes: None,
        })
    }

    /// The same, that has storage nodes asked for hashes.
    #[must_use]
    pub fn with_storage_nodes(mut self, storage_nodes: StorageNodes) -> Self {
        self.storage_nodes = Some(storage_nodes);
        self
    }

    /// Asks for the hashes of a blob that is to be checked soon; `None` where there is nobody to ask.
    pub fn ask(&self, id: BlobId) -> Option<PendingHashes> {
        self.storage_nodes.as_ref().filter(|_| self.mode != Mode::Off)?.request_hashes(id)
    }

    /// Who gives what blobs are proved by.
    pub fn storage_nodes(&self) -> Option<&StorageNodes> {
        self.storage_nodes.as_ref()
    }

    /// Checks the bytes of an entry against `id`. Its room is not free before threads have let go of it.
    ///
    /// # Cancel safety
    /// Dropped, the check is given up.
    pub async fn check(&self, id: BlobId, entry: Arc<Entry>) -> Verdict {
        self.prove(id, entry, None).await
    }

    /// The same, by the hashes of the blob, if they are known: in a hundredth of the time.
    ///
    /// # Cancel safety
    /// Dropped, the check is given up.
    pub async fn prove(
        &self,
        id: BlobId,
        entry: Arc<Entry>,
        hashes: Option<Arc<SliverHashes>>,
    ) -> Verdict {
        if self.mode == Mode::Off {
            self.count("skipped");
            return Verdict::Skipped;
        }
        // Hundreds of these are done within the time that others wait for a thread.
        let is_quick = hashes.is_some();
        let Some((begins, finding)) = self.queue.push(id, VerifiableBody::Whole(entry), hashes)
        else {
            self.count("busy");
            return Verdict::Busy;
        };
        if !is_quick && timeout(self.wait, begins).await.is_err() {
            self.count("busy");
            return Verdict::Busy;
        }
        match finding.await {
            Ok(true) => Verdict::Match,
            Ok(false) => Verdict::Mismatch,
            Err(_) => Verdict::Busy,
        }
    }

    /// Whether `bytes` are the rows that `range` of a blob lies in; `None` where no thread looks any more. A body is
    /// proved so as it comes, and counted at its end by [`Self::proved`].
    ///
    /// # Cancel safety
    /// Dropped, the check is given up.
    pub async fn rows(
        &self,
        id: BlobId,
        hashes: Arc<SliverHashes>,
        range: Range<u64>,
        slices: Vec<Bytes>,
    ) -> Option<bool> {
        let (_, finding) =
            self.queue.push(id, VerifiableBody::Rows(range, slices), Some(hashes))?;
        finding.await.ok()
    }

    /// Counts a body all of whose rows were proved as they came.
    pub fn proved(&self) {
        self.metrics.proof.record_verification("proof");
        self.count("match");
    }

    /// Counts a blob whose ID was computed outside the queue.
    pub(crate) fn record_computed(&self, is_match: bool) {
        self.metrics.proof.record_verification("id");
        self.count(if is_match { "match" } else { "mismatch" });
    }

    fn count(&self, result: &'static str) {
        self.metrics.verified.get_or_create(&VerificationResultLabel { result }).inc();
    }
}

fn workers(config: &config::Verify) -> usize {
    match config.workers {
        0 => std::thread::available_parallelism().map_or(1, |cores| cores.get() / 2).max(1),
        given => given,
    }
}

impl Drop for Verifier {
    fn drop(&mut self) {
        self.queue.close();
    }
}
