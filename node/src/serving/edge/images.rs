//! The state of image resizing: cached variants, queues and worker processes. `read::image` runs the jobs.

#[cfg(test)]
mod formats;
pub(super) mod jobs;
mod shape;
pub(super) mod source_memory;
pub(super) mod store;
pub(super) mod variant;
pub(super) mod warning;

use std::{sync::Arc, time::Duration};

use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};
use tokio::time::{Instant, timeout_at};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::fair::{Capacity, FairSemaphore};
use wcdn_resize::{Limits, Pool};

use self::{jobs::Jobs, source_memory::SourceMemory, store::VariantStore};
use super::error::{Code, ServeError};
use crate::{
    cache::Cache,
    config::{self, Config},
    peer::Peers,
};

/// Sources that may be loading or loaded for each worker. A cold read takes much longer than a resize.
const SOURCES_PER_WORKER: usize = 16;

/// Variants use at most a peer connection's streams divided by this, so that they never delay cache fills.
const PEER_STREAMS_DIVISOR: usize = 4;

/// The resources that all requests for resized images share.
#[derive(Debug)]
pub(crate) struct Images {
    pub(super) config: config::Images,
    pub(super) store: VariantStore,
    /// Jobs that request a variant from its owner first.
    pub(super) regional_jobs: Jobs,
    /// Jobs that compute a variant here. Peers join only these, so edges that disagree about the owner cannot deadlock.
    pub(super) local_jobs: Jobs,
    pub(super) peer_slots: FairSemaphore,
    pub(super) source_slots: FairSemaphore,
    pub(super) source_memory: SourceMemory,
    pub(super) worker_slots: FairSemaphore,
    pub(super) pool: Pool,
    pub(super) peers: Option<Peers>,
    /// False if the cluster key, which is all that a peer presents, must not give access to decrypted data.
    pub(super) shares_decrypted: bool,
    results: Family<[(&'static str, &'static str); 1], Counter>,
}

impl Images {
    /// Creates the state. The first job starts a worker.
    pub(crate) fn new(
        config: &Config,
        cache: &Arc<Cache>,
        peers: Option<Peers>,
        tasks: &TaskTracker,
        shutdown: &CancellationToken,
    ) -> Self {
        let images = &config.images;
        let limits = Limits {
            max_pixels: images.max_pixels,
            memory_bytes: images.worker_memory.bytes(),
            cpu_time: images.cpu_time.duration(),
            deadline: images.timeout.duration(),
        };
        let program = Some(images.program.clone()).filter(|path| !path.as_os_str().is_empty());
        let pool = Pool::new(program, limits);
        let slots = |total| FairSemaphore::new(Capacity::of_total(total));
        Self {
            config: images.clone(),
            store: VariantStore::new(Arc::clone(cache)),
            regional_jobs: Jobs::new(images.max_queue, tasks.clone(), shutdown.clone()),
            local_jobs: Jobs::new(images.max_queue, tasks.clone(), shutdown.clone()),
            peer_slots: slots(config.peer.max_requests.div_ceil(PEER_STREAMS_DIVISOR)),
            source_slots: slots(images.workers.saturating_mul(SOURCES_PER_WORKER)),
            source_memory: SourceMemory::new(
                config.cache.memory.bytes(),
                images.max_source.bytes(),
            ),
            // Tenants are charged for their time in a worker, so one may use every worker while no other waits.
            worker_slots: FairSemaphore::new(Capacity { shared: images.workers, reserved: 0 }),
            pool: if images.low_priority { pool } else { pool.at_normal_priority() },
            peers,
            shares_decrypted: config.shares_state(),
            results: Family::default(),
        }
    }

    pub(crate) fn register_metrics(&self, registry: &mut Registry) {
        registry.register(
            "image_jobs",
            "Jobs that resize an image, by result",
            self.results.clone(),
        );
    }

    pub(super) fn count(&self, result: &'static str) {
        self.results.get_or_create(&[("result", result)]).inc();
    }

    /// Counts a job for which there is no capacity, and returns its error.
    pub(super) fn overloaded(&self) -> ServeError {
        self.count("overloaded");
        ServeError::new(Code::Overloaded, "the edge is resizing too many images; try again later")
    }

    /// Waits for a permit, and subtracts the wait from the job's `remaining` time in the queue.
    pub(super) async fn wait_for<T>(
        &self,
        acquiring: impl Future<Output = T>,
        remaining: &mut Duration,
    ) -> Result<T, ServeError> {
        let deadline = Instant::now() + *remaining;
        let permit = timeout_at(deadline, acquiring).await;
        *remaining = deadline.saturating_duration_since(Instant::now());
        permit.map_err(|_| self.overloaded())
    }
}
