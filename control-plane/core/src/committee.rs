//! Periodic refresh of the Walrus storage node committee and the current epoch. The committee is sent to edges.
//!
//! Public full nodes would not serve every edge, so each control plane reads the committee and sends it over edge
//! sessions. It is not verified: a dishonest full node or a tampered file sends edges to the wrong nodes, which costs
//! time. Hashes are verified against the blob ID, so wrong bytes are never served.

mod blob_status;
mod schedule;
mod source;

use std::{error::Error, sync::Arc};

use parking_lot::Mutex;
use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::{Registry, Unit},
};
use tokio::{sync::watch, time::sleep};
use wcdn_config as config;
use wcdn_config::Config;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};
use wcdn_store::now_ms;
use wcdn_walrus::{Headers, Member, Network};

use self::{
    blob_status::BlobStatusClient,
    schedule::RefreshSchedule,
    source::{ChainSource, CommitteeSource},
};
use crate::jobs::Jobs;

/// Handle to the latest committee and epoch. Clones share the same state.
#[derive(Debug, Clone)]
pub struct CommitteeTracker {
    shared: Arc<CommitteeTrackerInner>,
}

#[derive(Debug)]
struct CommitteeTrackerInner {
    state: watch::Sender<CommitteeState>,
    /// Error of the last refresh; empty if it succeeded.
    last_error: Mutex<String>,
    allow_private: bool,
    network: Option<Network>,
    /// Whether a committee source is configured.
    has_source: bool,
    /// Settings for [`CommitteeTracker::probe_source_for_error`].
    source: (config::Walrus, Headers),
    status_client: BlobStatusClient,
    metrics: CommitteeMetrics,
}

/// The most recently read committee and epoch.
#[derive(Debug, Clone, Default)]
pub struct CommitteeState {
    /// The committee sent to edges. Its `read_at_ms` is 0 if there is nothing to send.
    pub committee: edge::Committee,
    omitted_nodes: usize,
    epoch: Epoch,
}

/// A Walrus epoch, the unit in which storage expires.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Epoch {
    /// Epoch number; 0 if unknown.
    number: u32,
    /// Approximate start of the next epoch, in Unix milliseconds.
    ends_at_ms: u64,
}

#[derive(Debug, Default)]
struct CommitteeMetrics {
    epoch: Gauge,
    nodes: Gauge,
    last_read: Gauge,
    failures: Counter,
}

/// Epoch length on mainnet and on testnet. A private network is assumed to match testnet.
const MAINNET_EPOCH_MS: u64 = 14 * 86_400_000;
const TESTNET_EPOCH_MS: u64 = 86_400_000;

impl CommitteeTracker {
    /// Starts the refresh tasks on `jobs`: for the epoch if a full node is available, and for the committee if edges
    /// need it.
    pub fn start(config: &Config, headers: Headers, registry: &mut Registry, jobs: &Jobs) -> Self {
        let source = CommitteeSource::from_config(&config.walrus, headers.clone());
        let has_chain = matches!(source, Some(CommitteeSource::Chain(_)));
        let chain = if has_chain {
            None
        } else {
            ChainSource::from_config(&config.walrus, headers.clone())
        };
        let metrics = CommitteeMetrics::default();
        if source.is_some() {
            metrics.register(registry);
        }
        let mut state = CommitteeState::default();
        if !config.walrus.proofs {
            // An empty committee makes edges stop querying storage nodes.
            state.committee.read_at_ms = now_ms();
        }
        let shared = Arc::new(CommitteeTrackerInner {
            state: watch::Sender::new(state),
            last_error: Mutex::default(),
            allow_private: config.health.allow_private,
            network: config.walrus.network.public(),
            has_source: source.is_some(),
            source: (config.walrus.clone(), headers),
            status_client: BlobStatusClient::new(config.health.allow_private),
            metrics,
        });
        let this = Self { shared };
        if let Some(source) = source {
            jobs.spawn(this.clone().poll_committee(source));
        }
        if let Some(chain) = chain {
            jobs.spawn(this.clone().poll_epochs(chain));
        } else if !has_chain {
            tracing::info!(
                "the current Walrus epoch is unknown, so files will not be renewed before they expire; set \
                 walrus.full_node"
            );
        }
        this
    }

    /// Subscribes to the committee that is sent to edges.
    pub fn watch_committee(&self) -> watch::Receiver<CommitteeState> {
        self.shared.state.subscribe()
    }

    /// Returns the committee status for operators, or `None` if no source is configured.
    pub fn status(&self) -> Option<admin::Committee> {
        let CommitteeState { committee, omitted_nodes: left_out, .. } =
            &*self.shared.state.borrow();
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

    /// Returns the current epoch, if known.
    pub fn epoch(&self) -> Option<u32> {
        Some(self.shared.state.borrow().epoch.number).filter(|epoch| *epoch > 0)
    }

    /// Estimates the start of `epoch` in Unix milliseconds. Returns `None` if the current epoch is unknown.
    pub(crate) fn epoch_start_ms(&self, epoch: u32) -> Option<u64> {
        let current = self.epoch().filter(|_| epoch > 0)?;
        let ends_at_ms = self.shared.state.borrow().epoch.ends_at_ms;
        Some(estimate_epoch_start_ms(epoch, current, ends_at_ms, self.shared.epoch_duration_ms()))
    }

    /// Returns the first epoch for which [`Self::epoch_start_ms`] is not before `time_ms`, or `None` if the current epoch is unknown.
    pub(crate) fn first_epoch_from(&self, time_ms: u64) -> Option<u32> {
        let Epoch { number, ends_at_ms } = self.shared.state.borrow().epoch;
        let epoch_ms = self.shared.epoch_duration_ms();
        (number > 0).then(|| estimate_first_epoch_from(time_ms, number, ends_at_ms, epoch_ms))
    }

    /// Returns the length of an epoch in seconds. On a local network with a full node, this is the one day that
    /// expiry dates assume.
    pub fn epoch_seconds(&self) -> Option<u64> {
        network_epoch_duration_secs(self.shared.network)
            .or(self.epoch().map(|_| self.shared.epoch_duration_ms() / 1_000))
    }

    async fn poll_committee(self, mut source: CommitteeSource) {
        let mut schedule = RefreshSchedule::default();
        loop {
            let snapshot = source.read(self.shared.allow_private).await;
            let delay = match snapshot {
                Ok(snapshot) => {
                    let delay = schedule.after_success(snapshot.ends_at_ms, now_ms());
                    self.apply_snapshot(&snapshot);
                    delay
                }
                Err(error) => {
                    self.record_failure(&error);
                    schedule.after_failure()
                }
            };
            sleep(delay).await;
        }
    }

    /// Polls the chain for the epoch only. Used when the committee comes from a file or is not read.
    async fn poll_epochs(self, mut chain: ChainSource) {
        let mut schedule = RefreshSchedule::default();
        loop {
            let delay = match chain.read().await {
                Ok(snapshot) => {
                    let epoch = self.shared.epoch_from_snapshot(&snapshot);
                    self.shared.state.send_if_modified(|state| state.set_epoch(epoch));
                    schedule.after_success(snapshot.ends_at_ms, now_ms())
                }
                Err(error) => {
                    let error = &error as &dyn Error;
                    tracing::warn!(
                        error,
                        "cannot read the current Walrus epoch; file renewals are paused"
                    );
                    schedule.after_failure()
                }
            };
            sleep(delay).await;
        }
    }

    fn apply_snapshot(&self, snapshot: &source::CommitteeSnapshot) {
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
        let (left_out, epoch) =
            (snapshot.committee.skipped_member_count(), self.shared.epoch_from_snapshot(snapshot));
        // Notify edges only if the committee changed.
        let is_new = state.send_if_modified(|state| {
            let previous_read_ms =
                std::mem::replace(&mut state.committee.read_at_ms, committee.read_at_ms);
            let is_new = previous_read_ms == 0 || state.committee != committee;
            (state.committee, state.omitted_nodes) = (committee, left_out);
            state.set_epoch(epoch);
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
        tracing::warn!(
            error,
            "cannot read the Walrus storage node committee; edges keep using the last known one"
        );
    }
}

impl CommitteeState {
    /// Updates the epoch unless the source did not know it. Returns whether the number changed.
    fn set_epoch(&mut self, epoch: Epoch) -> bool {
        let before = self.epoch;
        if epoch.number > 0 {
            self.epoch = epoch;
        }
        self.epoch.number != before.number
    }
}

impl CommitteeTrackerInner {
    fn epoch_from_snapshot(&self, snapshot: &source::CommitteeSnapshot) -> Epoch {
        // During an epoch change the end is unknown, but the epoch has only just begun.
        let ends_at_ms =
            snapshot.ends_at_ms.unwrap_or(snapshot.read_at_ms + self.epoch_duration_ms());
        Epoch { number: snapshot.epoch, ends_at_ms }
    }

    fn epoch_duration_ms(&self) -> u64 {
        network_epoch_duration_secs(self.network)
            .map_or(TESTNET_EPOCH_MS, |seconds| seconds * 1_000)
    }
}

fn network_epoch_duration_secs(network: Option<Network>) -> Option<u64> {
    Some(match network? {
        Network::Mainnet => MAINNET_EPOCH_MS / 1_000,
        Network::Testnet => TESTNET_EPOCH_MS / 1_000,
    })
}

/// Computes the start of `epoch` from the end of the current one, assuming equal lengths.
fn estimate_epoch_start_ms(epoch: u32, current: u32, ends_at_ms: u64, epoch_ms: u64) -> u64 {
    let span_ms = |from: u32, to: u32| u64::from(to.saturating_sub(from)).saturating_mul(epoch_ms);
    let next = current.saturating_add(1);
    ends_at_ms.saturating_add(span_ms(next, epoch)).saturating_sub(span_ms(epoch, next))
}

/// Inverts [`estimate_epoch_start_ms`], rounding up.
fn estimate_first_epoch_from(time_ms: u64, current: u32, ends_at_ms: u64, epoch_ms: u64) -> u32 {
    let ahead = time_ms.saturating_sub(ends_at_ms).div_ceil(epoch_ms);
    let behind = ends_at_ms.saturating_sub(time_ms) / epoch_ms;
    let epoch = (u64::from(current) + 1).saturating_add(ahead).saturating_sub(behind);
    u32::try_from(epoch).unwrap_or(u32::MAX)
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

    fn record_committee_read(&self, committee: &edge::Committee) {
        self.epoch.set(committee.epoch.into());
        self.nodes.set(i64::try_from(committee.nodes.len()).unwrap_or(i64::MAX));
        self.last_read.set(i64::try_from(committee.read_at_ms / 1_000).unwrap_or(i64::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_length_is_known_only_for_public_networks() {
        let lengths =
            [Some(Network::Mainnet), Some(Network::Testnet), None].map(network_epoch_duration_secs);
        assert_eq!(lengths, [Some(1_209_600), Some(86_400), None]);
    }

    #[test]
    fn unknown_epoch_does_not_overwrite_the_epoch_from_the_chain() {
        let (mut known, epoch) =
            (CommitteeState::default(), Epoch { number: 34, ends_at_ms: 1_000 });
        assert!(known.set_epoch(epoch) && !known.set_epoch(Epoch { ends_at_ms: 900, ..epoch }));
        assert!(!known.set_epoch(Epoch { number: 0, ends_at_ms: 5 }));
        assert_eq!(known.epoch, Epoch { ends_at_ms: 900, ..epoch });
    }

    #[test]
    fn epoch_start_is_extrapolated_from_the_end_of_the_current_epoch() {
        let begins = |epoch| estimate_epoch_start_ms(epoch, 34, 1_000, 10);
        assert_eq!([35, 36, 61].map(begins), [1_000, 1_010, 1_260]);
        assert_eq!([34, 33, 1].map(begins), [990, 980, 660], "those before have begun");
    }

    #[test]
    fn the_epoch_bound_for_a_time_agrees_with_every_epoch_start() {
        for time_ms in (600..1_100).chain([1, u64::MAX]) {
            let bound = estimate_first_epoch_from(time_ms, 34, 1_000, 10);
            for epoch in 1..50 {
                let start_ms = estimate_epoch_start_ms(epoch, 34, 1_000, 10);
                assert_eq!(epoch < bound, start_ms < time_ms, "epoch {epoch} at {time_ms}");
            }
        }
    }
}
