//! Periodic refresh of the Walrus storage node committee and the current epoch. The committee is sent to edges.
//!
//! Public full nodes would not serve every edge, so each control plane reads the committee and sends it over edge
//! sessions. It is not verified: a dishonest full node or a tampered file sends edges to the wrong nodes, which costs
//! time. Hashes are verified against the blob ID, so wrong bytes are never served.

mod blob_status;
mod epoch;
mod schedule;
mod source;

use std::{error::Error, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::{Registry, Unit},
};
use prost::Message as _;
use tokio::sync::watch;
use wcdn_config as config;
use wcdn_config::Config;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};
use wcdn_store::{Store, StoreError, now_ms, publishing::epoch::EpochClock};
use wcdn_walrus::{Headers, Member, Network, NetworkKey};

pub(crate) use self::epoch::EpochReport;
use self::{
    blob_status::BlobStatusClient,
    schedule::RefreshSchedule,
    source::{ChainSource, CommitteeSnapshot, CommitteeSource},
};
use crate::{
    jobs::{Job, JobError, Jobs, Next},
    price::PriceTracker,
};

/// Handle to the latest committee and epoch. Clones share the same state.
#[derive(Debug, Clone)]
pub struct CommitteeTracker {
    shared: Arc<CommitteeTrackerInner>,
}

#[derive(Debug)]
struct CommitteeTrackerInner {
    state: watch::Sender<CommitteeState>,
    clock: watch::Sender<Option<EpochClock>>,
    refresh_interval: Duration,
    /// Error of the last refresh; empty if it succeeded.
    last_error: Mutex<String>,
    allow_private: bool,
    network: Option<Network>,
    /// Whether a committee source is configured.
    has_source: bool,
    /// Settings for [`CommitteeTracker::probe_source_for_error`].
    source: (config::Walrus, Headers),
    status_client: BlobStatusClient,
    prices: PriceTracker,
    metrics: CommitteeMetrics,
}

/// The state of a job that reads the committee or the epoch.
struct Poller {
    tracker: CommitteeTracker,
    store: Store,
    schedule: RefreshSchedule,
}

/// The most recently read committee.
#[derive(Debug, Clone, Default)]
pub struct CommitteeState {
    /// The committee sent to edges. Its `read_at_ms` is 0 if there is nothing to send.
    pub committee: edge::Committee,
    omitted_nodes: usize,
}

#[derive(Debug, Default)]
struct CommitteeMetrics {
    epoch: Gauge,
    nodes: Gauge,
    last_read: Gauge,
    failures: Counter,
    epoch_confirmed: Gauge,
}

#[wcdn_boxed::boxed]
impl CommitteeTracker {
    /// Loads the saved epoch. Until a source responds, the epoch follows from the saved schedule.
    ///
    /// # Errors
    /// Fails if the saved epoch or price cannot be read.
    pub async fn load(
        config: &Config,
        headers: Headers,
        store: &Store,
        registry: &mut Registry,
    ) -> Result<Self, StoreError> {
        let network = config.walrus.chain().map(|(_, staking)| staking.to_string());
        let saved = match &network {
            Some(network) => store.in_time(store.saved_epoch(network)).await?,
            None => None,
        };
        let source = CommitteeSource::from_config(&config.walrus, headers.clone());
        let metrics = CommitteeMetrics::default();
        if source.is_some() {
            metrics.register(registry);
        }
        let help =
            "Unix time at which a full node or the storage nodes last confirmed the Walrus epoch";
        let confirmed = metrics.epoch_confirmed.clone();
        registry.register_with_unit("epoch_confirmed_timestamp", help, Unit::Seconds, confirmed);
        let status_client = BlobStatusClient::new(config.health.allow_private);
        if let Some(saved) = saved.as_ref().filter(|_| source.is_some()) {
            status_client.set_members(&decode_members(&saved.committee));
        }
        let mut state = CommitteeState::default();
        if !config.walrus.proofs {
            // An empty committee makes edges stop querying storage nodes.
            state.committee.read_at_ms = now_ms();
        }
        let prices = PriceTracker::load(config, headers.clone(), store).await?;
        let shared = Arc::new(CommitteeTrackerInner {
            state: watch::Sender::new(state),
            clock: watch::Sender::new(saved.map(|saved| saved.clock)),
            refresh_interval: config.walrus.refresh_interval.duration(),
            last_error: Mutex::default(),
            allow_private: config.health.allow_private,
            network: config.walrus.network.public(),
            has_source: source.is_some(),
            source: (config.walrus.clone(), headers),
            status_client,
            prices,
            metrics,
        });
        Ok(Self { shared })
    }

    /// Adds the jobs that read the prices, the epoch if a full node is available, and the committee if edges need it.
    pub fn add_jobs(&self, store: &Store, jobs: &Jobs) {
        self.shared.prices.add_jobs(jobs);
        let (walrus, headers) = &self.shared.source;
        if let Some((_, staking)) = walrus.chain() {
            self.add_clock_saver(store, staking.to_string(), jobs);
        }
        let poller = || Poller {
            tracker: self.clone(),
            store: store.clone(),
            schedule: RefreshSchedule::new(self.shared.refresh_interval),
        };
        let retry = schedule::backoff(self.shared.refresh_interval);
        let source = CommitteeSource::from_config(walrus, headers.clone());
        let has_chain = matches!(source, Some(CommitteeSource::Chain(_)));
        if let Some(source) = source {
            let job = Job::new("read-committee", (poller(), source), |(poller, source)| {
                poller.read_committee(source).boxed()
            });
            jobs.add(job.retry(retry));
        }
        if has_chain {
            return;
        }
        let Some(chain) = ChainSource::from_config(walrus, headers.clone()) else {
            tracing::info!(
                "the current Walrus epoch is unknown, so files will not be renewed before they expire; set \
                 walrus.full_node"
            );
            return;
        };
        let job = Job::new("read-epoch", (poller(), chain), |(poller, chain)| {
            poller.read_epoch(chain).boxed()
        });
        jobs.add(job.retry(retry));
    }

    /// Returns the committee's prices.
    pub(crate) fn prices(&self) -> &PriceTracker {
        &self.shared.prices
    }

    /// Subscribes to the committee that is sent to edges.
    pub fn watch_committee(&self) -> watch::Receiver<CommitteeState> {
        self.shared.state.subscribe()
    }

    /// Returns the committee status for operators, or `None` if no source is configured.
    pub fn status(&self) -> Option<admin::Committee> {
        let CommitteeState { committee, omitted_nodes: left_out } = &*self.shared.state.borrow();
        self.shared.has_source.then(|| admin::Committee {
            epoch: committee.epoch,
            nodes: committee.nodes.len() as u64,
            left_out: *left_out as u64,
            age_ms: if committee.read_at_ms == 0 {
                0
            } else {
                now_ms().saturating_sub(committee.read_at_ms)
            },
            problem: self.shared.last_error.lock().clone(),
        })
    }

    /// Reads the committee from its source without applying it. Returns the error, if any.
    pub(crate) async fn probe_source_for_error(&self) -> Option<String> {
        let (walrus, headers) = &self.shared.source;
        let snapshot = CommitteeSource::from_config(walrus, headers.clone())?
            .read(self.shared.allow_private)
            .await;
        snapshot.err().map(|error| wcdn_daemon::with_causes(&error))
    }

    /// Applies the epoch of a snapshot. A committee file has none.
    async fn apply_epoch(&self, snapshot: &CommitteeSnapshot, store: &Store) {
        let CommitteeSnapshot { epoch, ends_at_ms, epoch_ms, .. } = *snapshot;
        self.report_epoch(EpochReport::FullNode { epoch, ends_at_ms, epoch_ms }, now_ms());
        let is_behind = self.epoch().is_some_and(|estimate| (1..estimate).contains(&epoch));
        if is_behind {
            self.read_epoch_from_fallbacks(store).await;
        }
    }

    fn apply_snapshot(&self, snapshot: &CommitteeSnapshot) {
        let CommitteeTrackerInner { state, last_error, allow_private, network, metrics, .. } =
            &*self.shared;
        last_error.lock().clear();
        self.shared.status_client.set_members(snapshot.committee.members());
        let committee = edge::Committee {
            epoch: snapshot.epoch,
            read_at_ms: snapshot.read_at_ms,
            nodes: snapshot.committee.members().iter().map(member_to_wire).collect(),
            allow_private: *allow_private,
            network: network.map(|network| network.to_string()).unwrap_or_default(),
        };
        metrics.record_committee_read(&committee);
        let left_out = snapshot.committee.skipped_member_count();
        // Notify edges only if the committee changed.
        let is_new = state.send_if_modified(|state| {
            let previous_read_ms =
                std::mem::replace(&mut state.committee.read_at_ms, committee.read_at_ms);
            let is_new = previous_read_ms == 0 || state.committee != committee;
            (state.committee, state.omitted_nodes) = (committee, left_out);
            is_new
        });
        if is_new {
            let nodes = snapshot.committee.members().len();
            tracing::info!(
                epoch = snapshot.epoch,
                nodes,
                left_out,
                "loaded the Walrus storage node committee"
            );
        }
    }

    fn record_failure(&self, error: &source::CommitteeSourceError) {
        let error: &(dyn Error + 'static) = error;
        let causes = std::iter::successors(Some(error), |error| (*error).source());
        let messages: Vec<_> = causes.map(ToString::to_string).collect();
        *self.shared.last_error.lock() = messages.join(": ");
        self.shared.metrics.failures.inc();
    }
}

impl Poller {
    /// Reads the committee. After a failure, edges keep using the last known one.
    async fn read_committee(&mut self, source: &mut CommitteeSource) -> Result<Next, JobError> {
        let snapshot = source.read(self.tracker.shared.allow_private).await;
        match &snapshot {
            Ok(snapshot) => self.tracker.apply_snapshot(snapshot),
            Err(error) => self.tracker.record_failure(error),
        }
        self.apply_epoch(snapshot).await
    }

    /// Reads only the epoch. Used when the committee comes from a file or is not read.
    async fn read_epoch(&mut self, chain: &mut ChainSource) -> Result<Next, JobError> {
        self.apply_epoch(chain.read().await).await
    }

    async fn apply_epoch(
        &mut self,
        snapshot: Result<CommitteeSnapshot, source::CommitteeSourceError>,
    ) -> Result<Next, JobError> {
        if snapshot.is_err() {
            self.tracker.read_epoch_from_fallbacks(&self.store).await;
        }
        let snapshot = snapshot?;
        self.tracker.apply_epoch(&snapshot, &self.store).await;
        Ok(Next::After(self.schedule.after_success(snapshot.ends_at_ms, now_ms())))
    }
}

/// Decodes the members of a saved committee, and skips invalid ones.
fn decode_members(encoded: &[u8]) -> Vec<Member> {
    let nodes = edge::Committee::decode(encoded).unwrap_or_default().nodes;
    let to_member = |node: edge::StorageNode| {
        let key = NetworkKey::try_from(&node.network_key[..]).ok();
        let shards = node.shards.iter().filter_map(|shard| u16::try_from(*shard).ok());
        Member::new(&node.name, &node.address, key, shards.collect())
    };
    nodes.into_iter().filter_map(to_member).collect()
}

fn member_to_wire(member: &Member) -> edge::StorageNode {
    edge::StorageNode {
        name: member.name.clone(),
        address: member.url.authority().to_owned(),
        network_key: member.key.map(|key| key.as_bytes().to_vec().into()).unwrap_or_default(),
        shards: member.shards.iter().copied().map(u32::from).collect(),
    }
}

impl CommitteeMetrics {
    fn register(&self, registry: &mut Registry) {
        let help = "Walrus epoch of the storage node committee sent to edges; 0 if unknown";
        registry.register("committee_epoch", help, self.epoch.clone());
        let help = "Number of storage nodes in the committee sent to edges";
        registry.register("committee_nodes", help, self.nodes.clone());
        let help = "Unix time at which the storage node committee was last read";
        registry.register_with_unit("committee_read", help, Unit::Seconds, self.last_read.clone());
        let help = "Failed attempts to read the storage node committee";
        registry.register("committee_failures", help, self.failures.clone());
    }

    fn record_clock(&self, clock: &EpochClock) {
        self.epoch_confirmed.set(i64::try_from(clock.confirmed_at_ms / 1_000).unwrap_or(i64::MAX));
    }

    fn record_committee_read(&self, committee: &edge::Committee) {
        self.epoch.set(committee.epoch.into());
        self.nodes.set(i64::try_from(committee.nodes.len()).unwrap_or(i64::MAX));
        self.last_read.set(i64::try_from(committee.read_at_ms / 1_000).unwrap_or(i64::MAX));
    }
}
