//! Collects metric values from this control plane's live state and from the store.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::{Duration, SystemTime},
};

use tokio::time::Instant;
use wcdn_daemon::tls::Certificates;
use wcdn_proto::NodeId;
use wcdn_store::{
    Store, StoreError,
    fleet::model::PersistedNode,
    origins::model::{
        counts::Counts,
        record,
        standing::Level,
        target::{Kind, Target},
    },
    tenants::model::CAP_WARNING_PERCENT,
};

use super::{
    metrics::{AlertMetric, GroupBy},
    readings::{MetricReadings, percent},
    recovery, renewals,
};
use crate::{
    analytics::LiveTrafficStats,
    backups::BackupMonitor,
    fleet::{
        Nodes,
        healing::Cordons,
        tracker::{NodeStatus, State},
    },
    jobs::{Jobs, record_item},
    master_key::MasterKey,
    metrics::Metrics,
    origins::Monitor,
    renewal::RenewalPlanner,
    uploads::health::UploadMonitor,
    walrus_sites::{EXPIRY_WARNING_MS, WalrusSites},
};

/// The data sources of alert metrics.
#[derive(Debug)]
pub struct MetricSources {
    pub store: Store,
    pub nodes: Arc<Nodes>,
    pub cordons: Cordons,
    pub health: Monitor,
    pub live: LiveTrafficStats,
    pub metrics: Arc<Metrics>,
    /// This control plane's TLS certificates; `None` without TLS.
    pub certificates: Option<Certificates>,
    /// Daily storage budget in FROST; 0 for no limit.
    pub max_frost: u64,
    pub walrus_sites: WalrusSites,
    pub planner: RenewalPlanner,
    pub backups: BackupMonitor,
    pub uploads: UploadMonitor,
    pub master_key: MasterKey,
    pub jobs: Jobs,
    /// Whether a Sui full node is configured to report the epoch.
    pub has_chain: bool,
}

/// Window of traffic metrics, in seconds. A shorter one is noisy, and a longer one reacts late.
const TRAFFIC_WINDOW_SECS: u64 = 60;

/// Time for which a node counts as lost. After that it counts as removed.
const LOST_NODE_TTL: Duration = Duration::from_secs(3_600);

/// Minimum number of requests for an origin's error rate to be meaningful.
const MIN_ORIGIN_REQUESTS: u64 = 20;

impl MetricSources {
    /// Reads the current value of every metric. A source that fails is reported, and its metrics have no data.
    pub async fn read_metrics(&self, now_ms: u64) -> Result<MetricReadings, StoreError> {
        let mut readings = MetricReadings::default();
        readings.record_traffic(
            &self.live.window_totals(TRAFFIC_WINDOW_SECS),
            TRAFFIC_WINDOW_SECS as f64,
        );
        let disks = self.live.disk_cache_failures(TRAFFIC_WINDOW_SECS);
        readings.record_counts(
            AlertMetric::DiskCachesFailing,
            disks.iter().map(|(region, node, failed)| (region.as_str(), node.as_str(), *failed)),
        );
        let has_publisher = !self.health.pools.now().publishers.is_empty();
        let results = [
            ("edges", self.read_node_metrics(&mut readings).await),
            ("origins", self.read_origin_metrics(&mut readings, now_ms).await),
            ("uploads and caps", self.read_store_metrics(&mut readings, now_ms).await),
            ("Walrus Sites", self.read_walrus_site_metrics(&mut readings, now_ms).await),
            ("custom domains", self.read_domain_metrics(&mut readings).await),
            ("audit log", self.read_audit_metrics(&mut readings).await),
            ("expired files", renewals::read_losses(&self.store, &mut readings).await),
            ("blocked uploads", renewals::read_blocked_uploads(&self.store, &mut readings).await),
            (
                "pending uploads",
                renewals::read_upload_health(self.uploads, &self.store, &mut readings).await,
            ),
            (
                "renewal plan",
                renewals::read_outlook(&self.planner, self.has_chain, &mut readings).await,
            ),
            (
                "backups",
                recovery::read_backups(&self.backups, &self.store, has_publisher, &mut readings)
                    .await,
            ),
            (
                "private plain text",
                renewals::read_unencrypted(
                    &self.planner,
                    &self.backups,
                    &self.master_key,
                    &self.store,
                    &mut readings,
                )
                .await,
            ),
            ("event log", recovery::read_unrelated_edges(&self.store, &mut readings).await),
            ("master keys", recovery::read_master_keys(&self.store, &mut readings).await),
            ("jobs", self.read_job_metrics(&mut readings).await),
        ];
        for (source, result) in results {
            record_item(source, result);
        }
        let validity = self.certificates.as_ref().and_then(Certificates::validity);
        if let Some(validity) = validity {
            let days = validity.left(SystemTime::now()).as_secs_f64() / 86_400.0;
            readings.set_ungrouped_value(AlertMetric::CertificateDays, days);
        }
        Ok(readings)
    }

    async fn read_job_metrics(&self, readings: &mut MetricReadings) -> Result<(), StoreError> {
        let (jobs, result) = match self.jobs.status().await {
            Ok(all) => (all, Ok(())),
            Err(error) => (self.jobs.local_status(), Err(error)),
        };
        let failing = jobs.iter().filter(|job| job.is_failing_persistently());
        // The summary omits the error, because reading alerts needs a weaker scope.
        let problems = failing.map(|job| {
            (job.name.clone(), format!("job {} is failing on {}", job.name, job.control_plane))
        });
        if result.is_ok() {
            readings.set_problems(AlertMetric::JobsFailing, GroupBy::Job, problems.collect());
        } else {
            // The alerts about the jobs of other control planes must not resolve.
            readings.set_known_problems(AlertMetric::JobsFailing, GroupBy::Job, problems.collect());
        }
        result
    }

    async fn read_domain_metrics(&self, readings: &mut MetricReadings) -> Result<(), StoreError> {
        let failing = self.store.in_time(self.store.failing_domains()).await?;
        // The summary omits the cause, which quotes DNS records that a tenant controls.
        let problems = failing.into_iter().map(|domain| {
            let summary = format!("custom domain {} is failing", domain.host);
            (domain.host, summary)
        });
        readings.set_problems(AlertMetric::DomainsFailing, GroupBy::Domain, problems.collect());
        Ok(())
    }

    async fn read_audit_metrics(&self, readings: &mut MetricReadings) -> Result<(), StoreError> {
        // The gauge misses damage from before this control plane started.
        let is_damaged = self.metrics.audit_rewritten.get() > 0
            || self.store.in_time(self.store.is_audit_head_damaged()).await?;
        readings.set_ungrouped_value(AlertMetric::AuditRewritten, f64::from(is_damaged));
        Ok(())
    }

    async fn read_node_metrics(&self, readings: &mut MetricReadings) -> Result<(), StoreError> {
        let (nodes, receipts) = {
            let (tracker, now) = (self.nodes.tracker.lock(), Instant::now());
            // A region whose nodes all stopped cleanly still has a count of live nodes: zero.
            let mut nodes = tracker.nodes(now);
            nodes.extend(tracker.stopped_nodes(now));
            (nodes, tracker.open_receipts())
        };
        let lost = self.load_lost_nodes(&nodes).await?;
        // Skip lost nodes that the store no longer lists as lost.
        let is_listed =
            |node: &&NodeStatus| node.state != State::Lost || lost.contains_key(&node.who.node);
        let nodes: Vec<&NodeStatus> = nodes.iter().filter(is_listed).collect();
        let mut count = |metric, counts: &dyn Fn(&NodeStatus) -> bool| {
            let items = nodes.iter().map(|node| {
                let identity = &node.who;
                (identity.region.as_str(), identity.node.as_str(), counts(node))
            });
            readings.record_counts(metric, items);
        };
        count(AlertMetric::NodesLive, &|node| {
            node.state == State::Live && !self.cordons.is_cordoned(&node.who.node)
        });
        count(AlertMetric::NodesLost, &|node| {
            lost.get(&node.who.node).is_some_and(|it| {
                it.departure.is_none() && it.lost_ago.is_some_and(|ago| ago < LOST_NODE_TTL)
            })
        });
        count(AlertMetric::NodesUnconfirmed, &|node| {
            matches!(node.state, State::Unconfirmed | State::Fenced)
        });
        readings.set_ungrouped_value(AlertMetric::ReceiptsOpen, receipts as f64);
        let pins = self.nodes.pins.lock().counts().named();
        let degraded = pins.iter().filter(|(state, _)| ["degraded", "over_budget"].contains(state));
        readings.set_ungrouped_value(
            AlertMetric::PinsDegraded,
            degraded.map(|(_, count)| *count as f64).sum(),
        );
        Ok(())
    }

    /// Returns the lost or stopped nodes from the store, because this control plane may have started after they left.
    async fn load_lost_nodes(
        &self,
        nodes: &[NodeStatus],
    ) -> Result<HashMap<NodeId, PersistedNode>, StoreError> {
        if nodes.iter().all(|node| node.state != State::Lost) {
            return Ok(HashMap::new());
        }
        let stored = self.store.in_time(self.store.nodes()).await?;
        let lost = stored.into_iter().filter(|stored| stored.lost_ago.is_some());
        Ok(lost.map(|stored| (stored.registration.node.clone(), stored)).collect())
    }

    async fn read_origin_metrics(
        &self,
        readings: &mut MetricReadings,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let stored = self.store.in_time(self.store.origins()).await?;
        let targets = Target::all(&self.health.pools.now());
        let mut serving: BTreeMap<Kind, (u64, u64)> = BTreeMap::new();
        for target in &targets {
            let state = stored.get(&target.key).map(|origin| origin.state);
            let is_unhealthy =
                state == Some(record::State::At(Level::Unhealthy)) || target.origin.ejected;
            let (healthy, total) = serving.entry(target.key.kind).or_default();
            (*healthy, *total) = (*healthy + u64::from(!is_unhealthy), *total + 1);
        }
        for (kind, metric) in [
            (Kind::Aggregator, AlertMetric::OriginsHealthy),
            (Kind::Publisher, AlertMetric::PublishersHealthy),
        ] {
            let share = serving.get(&kind).and_then(|(healthy, total)| percent(*healthy, *total));
            share.into_iter().for_each(|share| readings.set_ungrouped_value(metric, share));
        }
        let mut sums: BTreeMap<(GroupBy, String), Counts> = BTreeMap::new();
        let (traffic, mut lost) = (self.health.traffic.lock(), 0.0);
        for target in targets.iter().filter(|target| target.key.kind == Kind::Aggregator) {
            let name = &target.key.name;
            let probes = stored.get(&target.key).map_or(&[][..], |origin| &origin.probes[..]);
            // The operator already knows about a manually ejected origin.
            let is_manually_ejected = target.origin.ejected && !target.origin.automatic;
            let is_lost = match is_manually_ejected {
                true => Some(false),
                false => traffic.words.is_unreachable(name, probes, Instant::now(), now_ms),
            };
            if let Some(is_lost) = is_lost {
                let count = f64::from(u8::from(is_lost));
                readings.set_value(AlertMetric::OriginsLost, GroupBy::Origin, name.as_str(), count);
                lost += count;
            }
            for (region, observed) in traffic.of(name, Instant::now()) {
                let keys = [
                    (GroupBy::Ungrouped, String::new()),
                    (GroupBy::Region, region.to_string()),
                    (GroupBy::Origin, name.to_string()),
                ];
                for it in keys {
                    let sum = sums.entry(it).or_default();
                    *sum = sum.plus(&observed.counts);
                }
            }
        }
        drop(traffic);
        readings.set_ungrouped_value(AlertMetric::OriginsLost, lost);
        for ((group_by, subject), counts) in sums {
            let share = percent(counts.failures(), counts.requests);
            if let Some(share) = share.filter(|_| counts.requests >= MIN_ORIGIN_REQUESTS) {
                readings.set_value(AlertMetric::OriginErrors, group_by, &subject, share);
            }
        }
        Ok(())
    }

    async fn read_walrus_site_metrics(
        &self,
        readings: &mut MetricReadings,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let (mut pinned, mut expiring, mut expired) = Default::default();
        if self.walrus_sites.config().is_enabled() {
            let before_ms = now_ms.saturating_add(EXPIRY_WARNING_MS);
            pinned = self.walrus_sites.pinned_sites().await?;
            expiring = self.store.in_time(self.store.expiring_walrus_sites(before_ms)).await?;
            expired = self.store.in_time(self.store.expiring_walrus_sites(now_ms)).await?;
        }
        readings.record_walrus_sites(&pinned, &expiring, &expired);
        Ok(())
    }

    async fn read_store_metrics(
        &self,
        readings: &mut MetricReadings,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let stored = self.store.in_time(self.store.alert_metrics(now_ms)).await?;
        readings.set_ungrouped_value(AlertMetric::UploadsWaiting, stored.uploads_waiting as f64);
        readings.set_ungrouped_value(AlertMetric::UploadsRetained, stored.uploads_retained as f64);
        readings.set_ungrouped_value(AlertMetric::UploadsFailed, stored.uploads_failed as f64);
        let expiring = self.store.in_time(self.store.files_expiring()).await?;
        let advice = self.store.in_time(self.store.extend_advice()).await?;
        let summary = (!advice.is_empty()).then(|| {
            let files = crate::sentence::count(expiring, "file");
            format!("{files} will expire within 14 days without renewal; {advice}")
        });
        readings.set_count(AlertMetric::FilesExpiring, expiring, summary);
        let spent = percent(stored.spent_frost, self.max_frost);
        spent
            .into_iter()
            .for_each(|spent| readings.set_ungrouped_value(AlertMetric::BudgetSpent, spent));
        let caps = self.store.in_time(self.store.cap_thresholds()).await?;
        let caps_at = |percent| {
            Vec::from_iter(caps.iter().map(|(name, reached)| (name.clone(), *reached >= percent)))
        };
        for (metric, group_by, statuses) in [
            (AlertMetric::TrafficCapsNearlyReached, GroupBy::Cap, &caps_at(CAP_WARNING_PERCENT)),
            (AlertMetric::TrafficCapsReached, GroupBy::Cap, &caps_at(100)),
            (AlertMetric::ChannelsFailing, GroupBy::Channel, &stored.channels),
            (AlertMetric::WebhooksFailing, GroupBy::Webhook, &stored.webhooks),
        ] {
            let failing = statuses.iter().filter(|(_, is_failing)| *is_failing).count();
            readings.set_ungrouped_value(metric, failing as f64);
            for (name, is_failing) in statuses {
                readings.set_value(metric, group_by, name, f64::from(u8::from(*is_failing)));
            }
        }
        Ok(())
    }
}
