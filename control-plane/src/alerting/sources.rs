//! Collects metric values from this control plane's live state and from the store.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::{Duration, SystemTime},
};

use tokio::time::Instant;
use wcdn_daemon::tls::Certificates;
use wcdn_proto::NodeId;

use super::{
    metrics::{AlertMetric, GroupBy},
    readings::{Readings, percent},
};
use crate::{
    analytics::LiveTrafficStats,
    healing::Cordons,
    health::Monitor,
    metrics::Metrics,
    model::node::PersistedNode,
    nodes::{
        Nodes,
        tracker::{NodeStatus, State},
    },
    origin::{
        counts::Counts,
        record,
        standing::Level,
        target::{Kind, Target},
    },
    store::{Store, StoreError},
};

/// The data sources of alert metrics.
#[derive(Debug)]
pub(crate) struct Sources {
    pub(crate) store: Store,
    pub(crate) nodes: Arc<Nodes>,
    pub(crate) cordons: Cordons,
    pub(crate) health: Monitor,
    pub(crate) live: LiveTrafficStats,
    pub(crate) metrics: Arc<Metrics>,
    /// This control plane's TLS certificates; `None` without TLS.
    pub(crate) certificates: Option<Certificates>,
    /// Daily storage budget in FROST; 0 for no limit.
    pub(crate) max_frost: u64,
}

/// Window of traffic metrics, in seconds. A shorter one is noisy, and a longer one reacts late.
const TRAFFIC_WINDOW_SECS: u64 = 60;

/// Time for which a node counts as lost. After that it counts as removed.
const LOST_WINDOW: Duration = Duration::from_secs(3_600);

/// Minimum number of requests for an origin's error rate to be meaningful.
const MIN_ORIGIN_REQUESTS: u64 = 20;

impl Sources {
    /// Reads the current value of every metric.
    pub(crate) async fn read(&self, now_ms: u64) -> Result<Readings, StoreError> {
        let mut readings = Readings::default();
        readings.traffic(&self.live.window(TRAFFIC_WINDOW_SECS), TRAFFIC_WINDOW_SECS as f64);
        self.read_nodes(&mut readings).await?;
        self.read_origins(&mut readings, now_ms).await?;
        self.read_store(&mut readings, now_ms).await?;
        let validity = self.certificates.as_ref().and_then(Certificates::validity);
        if let Some(validity) = validity {
            let days = validity.left(SystemTime::now()).as_secs_f64() / 86_400.0;
            readings.put_total(AlertMetric::CertificateDays, days);
        }
        readings.put_total(AlertMetric::AuditRewritten, self.metrics.audit_rewritten.get() as f64);
        Ok(readings)
    }

    async fn read_nodes(&self, readings: &mut Readings) -> Result<(), StoreError> {
        let (nodes, receipts) = {
            let (tracker, now) = (self.nodes.tracker.lock(), Instant::now());
            // A region whose nodes all stopped cleanly still has a count of live nodes: zero.
            let mut nodes = tracker.nodes(now);
            nodes.extend(tracker.stopped_nodes(now));
            (nodes, tracker.open_receipts())
        };
        let lost = self.lost(&nodes).await?;
        // Skip lost nodes that the store no longer lists as lost.
        let is_there =
            |node: &&NodeStatus| node.state != State::Lost || lost.contains_key(&node.who.node);
        let nodes: Vec<&NodeStatus> = nodes.iter().filter(is_there).collect();
        let mut count = |figure, counts: &dyn Fn(&NodeStatus) -> bool| {
            let things = nodes.iter().map(|node| {
                let who = &node.who;
                (who.region.as_str(), who.node.as_str(), counts(node))
            });
            readings.count(figure, things);
        };
        count(AlertMetric::NodesLive, &|node| {
            node.state == State::Live && !self.cordons.is_cordoned(&node.who.node)
        });
        count(AlertMetric::NodesLost, &|node| {
            lost.get(&node.who.node).is_some_and(|it| {
                it.departure.is_none() && it.lost_ago.is_some_and(|ago| ago < LOST_WINDOW)
            })
        });
        count(AlertMetric::NodesUnconfirmed, &|node| {
            matches!(node.state, State::Unconfirmed | State::Fenced)
        });
        readings.put_total(AlertMetric::ReceiptsOpen, receipts as f64);
        let pins = self.nodes.pins.lock().counts().named();
        let troubled = pins.iter().filter(|(state, _)| ["degraded", "over_budget"].contains(state));
        readings
            .put_total(AlertMetric::PinsDegraded, troubled.map(|(_, count)| *count as f64).sum());
        Ok(())
    }

    /// Returns the lost or stopped nodes from the store, because this control plane may have started after they left.
    async fn lost(
        &self,
        nodes: &[NodeStatus],
    ) -> Result<HashMap<NodeId, PersistedNode>, StoreError> {
        if nodes.iter().all(|node| node.state != State::Lost) {
            return Ok(HashMap::new());
        }
        let known = self.store.in_time(self.store.nodes()).await?;
        let lost = known.into_iter().filter(|known| known.lost_ago.is_some());
        Ok(lost.map(|known| (known.who.node.clone(), known)).collect())
    }

    async fn read_origins(&self, readings: &mut Readings, now_ms: u64) -> Result<(), StoreError> {
        let known = self.store.in_time(self.store.origins()).await?;
        let targets = Target::all(&self.health.pools.now());
        let mut serving: BTreeMap<Kind, (u64, u64)> = BTreeMap::new();
        for target in &targets {
            let state = known.get(&target.key).map(|origin| origin.state);
            let is_ill =
                state == Some(record::State::At(Level::Unhealthy)) || target.origin.ejected;
            let (serves, all) = serving.entry(target.key.kind).or_default();
            (*serves, *all) = (*serves + u64::from(!is_ill), *all + 1);
        }
        for (kind, figure) in [
            (Kind::Aggregator, AlertMetric::OriginsHealthy),
            (Kind::Publisher, AlertMetric::PublishersHealthy),
        ] {
            let share = serving.get(&kind).and_then(|(serves, all)| percent(*serves, *all));
            share.into_iter().for_each(|share| readings.put_total(figure, share));
        }
        let mut sums: BTreeMap<(GroupBy, String), Counts> = BTreeMap::new();
        let (traffic, mut lost) = (self.health.traffic.lock(), 0.0);
        for target in targets.iter().filter(|target| target.key.kind == Kind::Aggregator) {
            let name = &target.key.name;
            let probes = known.get(&target.key).map_or(&[][..], |origin| &origin.probes[..]);
            // The operator already knows about a manually ejected origin.
            let is_by_hand = target.origin.ejected && !target.origin.automatic;
            let is_lost = match is_by_hand {
                true => Some(false),
                false => traffic.words.is_lost(name, probes, Instant::now(), now_ms),
            };
            if let Some(is_lost) = is_lost {
                let count = f64::from(u8::from(is_lost));
                readings.put(AlertMetric::OriginsLost, GroupBy::Origin, name.as_str(), count);
                lost += count;
            }
            for (region, seen) in traffic.of(name, Instant::now()) {
                let of = [
                    (GroupBy::Nothing, String::new()),
                    (GroupBy::Region, region.to_string()),
                    (GroupBy::Origin, name.to_string()),
                ];
                for it in of {
                    let sum = sums.entry(it).or_default();
                    *sum = sum.plus(&seen.counts);
                }
            }
        }
        drop(traffic);
        readings.put_total(AlertMetric::OriginsLost, lost);
        for ((by, subject), counts) in sums {
            let share = percent(counts.failures(), counts.requests);
            if let Some(share) = share.filter(|_| counts.requests >= MIN_ORIGIN_REQUESTS) {
                readings.put(AlertMetric::OriginErrors, by, &subject, share);
            }
        }
        Ok(())
    }

    async fn read_store(&self, readings: &mut Readings, now_ms: u64) -> Result<(), StoreError> {
        let stored = self.store.in_time(self.store.alert_metrics(now_ms)).await?;
        readings.put_total(AlertMetric::UploadsWaiting, stored.uploads_waiting as f64);
        readings.put_total(AlertMetric::UploadsRetained, stored.uploads_retained as f64);
        readings.put_total(AlertMetric::UploadsFailed, stored.uploads_failed as f64);
        let expiry = self.store.in_time(self.store.expiry_counts()).await?;
        readings.put_total(AlertMetric::FilesExpiring, expiry.files_expiring as f64);
        readings.put_total(AlertMetric::RenewalsOverdue, expiry.renewals_overdue as f64);
        let spent = percent(stored.spent_frost, self.max_frost);
        spent.into_iter().for_each(|spent| readings.put_total(AlertMetric::BudgetSpent, spent));
        for (figure, by, all) in [
            (AlertMetric::ChannelsFailing, GroupBy::Channel, &stored.channels),
            (AlertMetric::WebhooksFailing, GroupBy::Webhook, &stored.webhooks),
        ] {
            let failing = all.iter().filter(|(_, fails)| *fails).count();
            readings.put_total(figure, failing as f64);
            for (name, fails) in all {
                readings.put(figure, by, name, f64::from(u8::from(*fails)));
            }
        }
        Ok(())
    }
}
