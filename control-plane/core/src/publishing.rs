//! Publishing uploads to Walrus, and renewing them for as long as they are needed.
//!
//! One control plane at a time, the leader, does all of this. It records each step in the store before performing it,
//! so that a successor can resume. Blobs are permanent, so a repeated request finds a blob that was already paid for.

mod admission;
mod classify;
mod columns;
mod deadline;
mod empty;
mod end_epoch;
mod endpoints;
mod estimate;
mod expiry;
mod fetching;
mod metrics;
pub mod ops;
mod payments;
mod plan;
mod preload;
mod prior_storage;
mod publish;
mod publishers;
mod quilts;
mod renewal_metrics;
mod renewals;
mod request;
mod schedule;
pub(crate) mod sources;
mod split;
mod term;
mod tusky;
mod unsent;
mod worker;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::Instant,
};
use wcdn_config as config;
use wcdn_config::Config;
use wcdn_daemon::fair::Capacity;
use wcdn_proto::BlobId;
use wcdn_store::{
    Store, StoreError,
    jobs::FencingToken,
    publishing::{blob_key::BlobKey, budget::RenewalReserves, pending::BackendKind},
};
use wcdn_walrus::Encoding;

pub use self::{
    end_epoch::EndEpochResolver,
    endpoints::{TuskyAccount, TuskyEndpoints},
    publishers::PublisherSecrets,
};
use self::{
    metrics::PublishingMetrics, plan::BatchingLimits, preload::PreloadQueues,
    publishers::Publishers, schedule::JobQueue, tusky::TuskyEndpointState,
};
use crate::{
    backups::{BackupMonitor, KeysNotBackedUp},
    committee::CommitteeTracker,
    fleet::Nodes,
    jobs::{Job, Jobs, LeasedJobs},
    origins::Monitor,
    price::PriceModel,
    quilt_limits::QuiltLimits,
    records::Records,
    renewal::RenewalPlanner,
    uploads::{ContentHasher, spool::Spool},
};

/// The author name that this job uses in changes and in the audit log.
const AUDIT_AUTHOR: &str = "storing";

/// Interval between updates of the gauge of pending blobs.
const METRICS_INTERVAL: Duration = Duration::from_secs(5);

/// Time after which storing or renewing one blob is reported as stuck. Each request has a timeout, which for 1 GiB is 86 minutes.
const BLOB_TIME_LIMIT: Duration = Duration::from_secs(6 * 3_600);

/// Maximum interval at which waiting jobs check the wall clock and their other conditions.
const MAX_TICK: Duration = Duration::from_secs(1);

/// The pause after a scan of the store is at least this many times its duration, which limits the load on a large store.
const PAUSE_TO_SCAN_TIME_RATIO: u32 = 20;

/// Upper limit of that pause. A scan that spans a database outage or a suspended host must not delay the next one for weeks.
const MAX_PAUSE_AFTER_SCAN: Duration = Duration::from_secs(6 * 3_600);

/// A handle to the publishing job. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Publishing(Arc<PublishingContext>);

/// Wakes the idle workers, with one notifier per [`BackendKind`].
type WorkerNotifiers = [Notify; 2];

/// The dependencies of the publishing job.
#[derive(Debug)]
pub struct PublishingDeps {
    pub records: Records,
    pub spool: Spool,
    pub hasher: ContentHasher,
    pub health: Monitor,
    pub nodes: Arc<Nodes>,
    pub committees: CommitteeTracker,
    pub planner: RenewalPlanner,
    pub secrets: PublisherSecrets,
    pub tusky: TuskyEndpoints,
}

/// State that persists across leadership terms.
#[derive(Debug)]
struct PublishingContext {
    config: config::Storing,
    uploads: config::Uploads,
    encoding: Encoding,
    batching: BatchingLimits,
    empty_blob: BlobId,
    records: Records,
    backups: BackupMonitor,
    spool: Spool,
    hasher: ContentHasher,
    nodes: Arc<Nodes>,
    committees: CommitteeTracker,
    planner: RenewalPlanner,
    /// See [`MAX_TICK`].
    tick: Duration,
    end_epochs: EndEpochResolver,
    publishers: Publishers,
    tusky: TuskyEndpoints,
    metrics: PublishingMetrics,
    wake: WorkerNotifiers,
}

/// The state of the publishing job while this control plane is its leader.
#[derive(Debug)]
struct PublishingLeader {
    shared: Arc<PublishingContext>,
    fence: FencingToken,
    /// One queue per [`BackendKind`], each with its own workers.
    queues: [JobQueue; 2],
    /// The uploads and quilts that workers are processing.
    in_flight: Mutex<BTreeSet<BlobKey>>,
    /// When each planned quilt began to wait for a lost member. Upload times cannot be used: after a restore, they are old.
    held_quilts: Mutex<BTreeMap<BlobId, Instant>>,
    /// Held while a quilt is unpacked, which needs several times its size in memory.
    unpack_lock: AsyncMutex<()>,
    preloads: PreloadQueues,
    tusky_state: TuskyEndpointState,
    /// The budget that uploads leave to urgent renewals.
    reserves: Mutex<Arc<RenewalReserves>>,
    /// Counters by which one job notices the work of another.
    finished_rounds: AtomicU64,
    expiries: AtomicU64,
}

impl Publishing {
    pub fn new(config: &Config, deps: PublishingDeps, registry: &mut Registry) -> Self {
        let PublishingDeps {
            records,
            spool,
            hasher,
            health,
            nodes,
            committees,
            planner,
            secrets,
            tusky,
        } = deps;
        let (metrics, wake) = (PublishingMetrics::default(), WorkerNotifiers::default());
        metrics.register(registry);
        let encoding = config.walrus.encoding();
        let storing = config.storing.clone();
        let batching = batching_limits(&storing, encoding, config.uploads.serve_pending);
        Self(Arc::new(PublishingContext {
            config: storing,
            uploads: config.uploads.clone(),
            empty_blob: wcdn_walrus::empty_blob_id(encoding),
            encoding,
            batching,
            records,
            backups: BackupMonitor::new(&config.backup),
            spool,
            hasher,
            nodes,
            end_epochs: EndEpochResolver::new(committees.clone()),
            committees,
            planner,
            tick: MAX_TICK.min(config.walrus.refresh_interval.duration()),
            publishers: Publishers::new(config, health, secrets),
            tusky,
            metrics,
            wake,
        }))
    }

    /// Adds the jobs that store, preload, renew and expire files. They run on one control plane at a time.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let shared = Arc::clone(&self.0);
        jobs.add_singleton("storing", move |fence, leased| {
            let leader = Arc::new(PublishingLeader::new(Arc::clone(&shared), fence));
            let take_over =
                Job::new("take-over-publishing", Arc::clone(&leader), |it| it.take_over().boxed());
            leased.add_prerequisite(take_over);
            leader.add_workers(leased);
            leader.add_preload_jobs(leased);
            leader.add_expiry_jobs(leased);
            leader.add_renewal_jobs(leased);
        });
    }

    /// Notifies the workers that there may be something to store.
    pub fn wake(&self) {
        self.0.wake.iter().for_each(Notify::notify_one);
    }

    /// Returns the size in bytes of the largest file that is batched.
    pub fn max_batched_bytes(&self) -> u64 {
        self.0.batching.max_bytes
    }

    /// Returns whether renewals store private plain text as ciphertext.
    pub(crate) async fn encrypts_at_renewal(&self) -> Result<bool, StoreError> {
        Ok(KeysNotBackedUp::allows_encryption(self.0.find_key_risk().await?))
    }
}

impl PublishingContext {
    fn price(&self) -> PriceModel {
        self.committees.prices().current()
    }

    async fn find_key_risk(&self) -> Result<Option<KeysNotBackedUp>, StoreError> {
        let Records { store, master_key, .. } = &self.records;
        self.backups.find_key_risk(store, master_key.ids().first()).await
    }

    /// Returns the batching limits for the connected edges. An older edge needs every file on Walrus, and soon.
    fn current_batching(&self) -> BatchingLimits {
        let are_current = self.nodes.sessions.all_serve_pending_files();
        BatchingLimits {
            grows_delay: self.batching.grows_delay && are_current,
            skips_empty: self.batching.skips_empty && are_current,
            ..self.batching
        }
    }
}

/// Returns the publishing slots of one kind of backend. A job can take minutes, so other owners get extra slots.
fn job_slots(config: &config::Storing) -> Capacity {
    Capacity { shared: config.at_once, reserved: config.at_once }
}

/// Returns the limits and delays for batching uploads.
fn batching_limits(
    config: &config::Storing,
    encoding: Encoding,
    serves_pending: bool,
) -> BatchingLimits {
    let is_auto = config.quilt_delay == config::Storing::AUTO_DELAY;
    let QuiltLimits { max_bytes, max_files, .. } = QuiltLimits::new(config, encoding);
    let delay_ms = u64::try_from(config.quilt_delay.duration().as_millis());
    BatchingLimits {
        delay_ms: if is_auto { deadline::BASE_DELAY_MS } else { delay_ms.unwrap_or(u64::MAX) },
        grows_delay: is_auto && serves_pending,
        hints: Default::default(),
        skips_empty: serves_pending,
        max_bytes,
        max_files,
        default_epochs: config.epochs,
        encoding,
    }
}

impl PublishingLeader {
    fn new(shared: Arc<PublishingContext>, fence: FencingToken) -> Self {
        let queues = [(); 2].map(|()| JobQueue::new(job_slots(&shared.config)));
        Self {
            shared,
            fence,
            queues,
            in_flight: Mutex::default(),
            held_quilts: Mutex::default(),
            unpack_lock: AsyncMutex::default(),
            preloads: PreloadQueues::default(),
            tusky_state: TuskyEndpointState::default(),
            reserves: Mutex::default(),
            finished_rounds: AtomicU64::new(0),
            expiries: AtomicU64::new(0),
        }
    }

    async fn take_over(&self) -> Result<(), StoreError> {
        let store = self.store();
        store.in_time(store.take_over_pending_uploads(self.fence)).await?;
        self.shared.committees.prices().load_saved().await?;
        // Urgent renewals reserve their budget before any upload can take it.
        self.plan_renewals().await;
        Ok(())
    }

    fn add_workers(self: &Arc<Self>, leased: &mut LeasedJobs) {
        for kind in [BackendKind::Publishers, BackendKind::Tusky] {
            for _ in 0..job_slots(&self.shared.config).total() {
                let worker = Job::new("store-uploads", Arc::clone(self), move |leader| {
                    leader.run_next_job(kind).boxed()
                });
                leased.add(worker.continuous());
            }
        }
        let count = Job::new("count-uploads", Arc::clone(self), |it| it.count_uploads().boxed());
        leased.add(count.every(METRICS_INTERVAL));
    }

    fn store(&self) -> &Store {
        &self.shared.records.store
    }

    async fn count_uploads(&self) -> Result<(), StoreError> {
        let store = self.store();
        let count = store.in_time(store.count_pending_blobs()).await?;
        self.shared.metrics.pending_blobs.set(i64::try_from(count).unwrap_or(i64::MAX));
        let bytes = store.in_time(store.suspended_upload_bytes()).await?;
        self.shared.metrics.suspended_bytes.set(i64::try_from(bytes).unwrap_or(i64::MAX));
        Ok(())
    }
}

impl Drop for PublishingLeader {
    fn drop(&mut self) {
        // The next leader reports these metrics, and will have newer information about the publishers.
        self.shared.metrics.pending_blobs.set(0);
        self.shared.metrics.suspended_bytes.set(0);
        self.shared.metrics.files_expiring.set(0);
        self.shared.metrics.renewal.clear();
        self.shared.metrics.clear_publisher_failing_gauges();
        self.shared.publishers.clear_history();
    }
}
