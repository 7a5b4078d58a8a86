//! The self-healing controller, which runs on the control plane that holds the job.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use futures_util::FutureExt as _;
use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_proto::{
    BlobId, ContentId, NodeId, Region,
    pb::admin::v1::{LiveNode, NodeLoad},
};
use wcdn_store::{
    StoreError,
    analytics::{BucketSize, TrafficDimension, TrafficFilter},
    audit::{
        author::Author,
        model::{AuditAction, AuditDraft},
    },
    fleet::cordons::model::{Cordon, CordonCause},
    jobs::FencingToken,
    now_ms,
};

use super::{
    HealingContext, is_cordon_cause_managed,
    outliers::{self, NodeObservation, OutlierDetector},
    scaling::ScalingRecommender,
    warming::{self, WarmupObservation, WarmupTracker},
};
use crate::{
    fleet::tracker::{NodeStatus, State},
    jobs::{Job, LeasedJobs, record_item},
};

/// One run of the controller, for as long as this control plane holds the job.
#[derive(Debug, Clone)]
pub(super) struct HealingController {
    shared: Arc<HealingContext>,
    fence: FencingToken,
}

/// Intervals of the outlier, warm-up and scaling jobs.
const OUTLIER_CHECK_INTERVAL: Duration = Duration::from_secs(5);
const WARMUP_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const SCALING_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Window over which errors are counted, in seconds.
const ERROR_RATE_WINDOW_SECS: u64 = 30;

/// How long a lost node still counts toward its region's size.
const LOST_NODE_TTL: Duration = Duration::from_secs(3_600);

/// Age at which an automatic cordon is stale. None should last this long.
const STALE_CORDON_MS: u64 = 2 * 3_600_000;

/// Number of popular blobs preloaded on a new node, and the period over which popularity is measured.
const WARMUP_BLOB_COUNT: usize = 300;
const POPULARITY_WINDOW_MS: u64 = 24 * 3_600_000;

impl HealingController {
    pub(super) fn new(shared: Arc<HealingContext>, fence: FencingToken) -> Self {
        Self { shared, fence }
    }

    pub(super) fn add_jobs(&self, leased: &mut LeasedJobs) {
        let state = (self.clone(), OutlierDetector::default());
        let cordon = Job::new("cordon-edges", state, |(controller, outliers)| {
            controller.cordon_outliers(outliers).boxed()
        });
        leased.add(cordon.every(OUTLIER_CHECK_INTERVAL));
        if self.shared.config.warm {
            let state = (self.clone(), WarmupTracker::default(), HashMap::new());
            let warm = Job::new("warm-new-edges", state, |(controller, warming, preloads)| {
                controller.warm_new_nodes(warming, preloads).boxed()
            });
            leased.add(warm.every(WARMUP_CHECK_INTERVAL));
        }
        if self.shared.config.scale {
            let metrics_guard = self.shared.metrics.clear_on_drop();
            let state = (self.clone(), ScalingRecommender::default(), metrics_guard);
            let scale = Job::new("recommend-scaling", state, |(controller, scaling, _)| {
                async { controller.update_scaling_recommendations(scaling) }.boxed()
            });
            leased.add(scale.every(SCALING_CHECK_INTERVAL));
        }
    }

    /// Returns the cluster's nodes, except those lost long ago.
    fn live_or_recently_lost_nodes(&self) -> Vec<NodeStatus> {
        let mut nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        nodes.retain(|node| node.state != State::Lost || node.confirmed_ago < LOST_NODE_TTL);
        nodes
    }

    async fn cordon_outliers(&self, outliers: &mut OutlierDetector) {
        self.lift_orphaned_cordons().await;
        if !self.shared.config.cordon {
            return;
        }
        for action in outliers.evaluate(&self.observe_nodes(), now_ms()) {
            match &action {
                outliers::OutlierAction::Cordon { node, reason } => {
                    record_item(node, self.cordon(node, CordonCause::Errors, reason).await)
                }
                outliers::OutlierAction::Uncordon { node, reason } => {
                    record_item(node, self.uncordon(node, reason).await)
                }
            };
        }
    }

    /// Lifts orphaned cordons: the feature that set them was disabled, or the node is gone.
    async fn lift_orphaned_cordons(&self) {
        for cordon in self.shared.cordons.all() {
            let is_stale = cordon.cause != CordonCause::Manual
                && now_ms().saturating_sub(cordon.since_ms) >= STALE_CORDON_MS;
            if is_stale || !is_cordon_cause_managed(&self.shared.config, cordon.cause) {
                let reason =
                    "the automatic cordon expired, or its self-healing feature was disabled";
                record_item(&cordon.node, self.uncordon(&cordon.node, reason).await);
            }
        }
    }

    fn observe_nodes(&self) -> Vec<NodeObservation> {
        let live = index_by_node(self.shared.live.window_totals(ERROR_RATE_WINDOW_SECS));
        let observe = |node: NodeStatus| {
            let report = live.get(node.who.node.as_str());
            let stats = report.and_then(|report| report.figures).unwrap_or_default();
            let cordon = self.shared.cordons.get(&node.who.node);
            let error_cordon = cordon.as_ref().filter(|cordon| cordon.cause == CordonCause::Errors);
            NodeObservation {
                is_up: node.state == State::Live && node.has_session,
                is_cordoned: cordon.is_some(),
                error_cordon_since_ms: error_cordon.map(|cordon| cordon.since_ms),
                supports_cordon: self.shared.cordons.node_supports_cordons(&node.who.node),
                requests: stats.requests,
                errors: stats.server_errors,
                cpu: report
                    .and_then(|report| report.load)
                    .map_or(0.0, |load| cpu_utilization(&load)),
                node: node.who.node,
                region: node.who.region,
            }
        };
        self.live_or_recently_lost_nodes().into_iter().map(observe).collect()
    }

    /// Starts and ends warm-ups. `preload_jobs` has the name of each warming node's preload job.
    async fn warm_new_nodes(
        &self,
        warming: &mut WarmupTracker,
        preload_jobs: &mut HashMap<NodeId, String>,
    ) {
        for action in warming.evaluate(&self.observe_warmup(preload_jobs), now_ms()) {
            match action {
                warming::WarmupAction::Warm { node, region, cordon } => {
                    let started = record_item(&node, self.start_preload(&node, &region).await);
                    // Without a job, there is no traffic history yet, or too many preloads are running.
                    let Some(job) = started.flatten() else { continue };
                    if cordon {
                        let reason = "the edge just started and its cache is still empty";
                        record_item(
                            &node,
                            self.cordon(&node, CordonCause::ColdCache, reason).await,
                        );
                    }
                    // Cancel the unfinished preload from the node's previous start.
                    if let Some(previous) = preload_jobs.insert(node, job) {
                        self.shared.nodes.preloads.lock().forget(&previous);
                    }
                }
                warming::WarmupAction::Uncordon(node) => {
                    if let Some(job) = preload_jobs.remove(&node) {
                        self.shared.nodes.preloads.lock().forget(&job);
                    }
                    record_item(&node, self.uncordon(&node, "cache warm-up finished").await);
                }
            }
        }
    }

    fn observe_warmup(&self, preload_jobs: &HashMap<NodeId, String>) -> Vec<WarmupObservation> {
        let (live, nodes) =
            (index_by_node(self.shared.live.snapshot().nodes), self.live_or_recently_lost_nodes());
        let preloads = self.shared.nodes.preloads.lock();
        let is_warm = |node: &NodeId| {
            let job = preload_jobs.get(node).and_then(|job| preloads.standing(job));
            job.is_none_or(|job| job.settled)
        };
        let observe = |node: NodeStatus| {
            let load = live.get(node.who.node.as_str()).and_then(|report| report.load);
            let cordon = self.shared.cordons.get(&node.who.node);
            let cold_cordon =
                cordon.as_ref().filter(|cordon| cordon.cause == CordonCause::ColdCache);
            WarmupObservation {
                incarnation: node.who.incarnation,
                uptime_s: load.map(|load| load.uptime_s),
                is_serving: node.state == State::Live && node.has_session && cordon.is_none(),
                supports_cordon: self.shared.cordons.node_supports_cordons(&node.who.node),
                cold_since_ms: cold_cordon.map(|cordon| cordon.since_ms),
                is_warm: is_warm(&node.who.node),
                node: node.who.node,
                region: node.who.region,
            }
        };
        nodes.into_iter().map(observe).collect()
    }

    /// Makes a node preload its region's most requested blobs of the last day, or those of all regions if its own has
    /// no history. Returns the name of the preload job, if one started.
    async fn start_preload(
        &self,
        node: &NodeId,
        region: &Region,
    ) -> Result<Option<String>, StoreError> {
        let mut ids = self.popular_blobs(Some(region)).await?;
        if ids.is_empty() {
            ids = self.popular_blobs(None).await?;
        }
        if ids.is_empty() {
            return Ok(None);
        }
        let mut preloads = self.shared.nodes.preloads.lock();
        let job = preloads.begin_at(&ids, node, Instant::now(), now_ms()).ok();
        if job.is_some() {
            let detail = json!({"region": region.to_string(), "blobs": ids.len()});
            self.record_audit(AuditAction::NODE_WARM, node.to_string(), detail);
        }
        Ok(job)
    }

    async fn popular_blobs(&self, region: Option<&Region>) -> Result<Vec<BlobId>, StoreError> {
        let (store, now_ms) = (&self.shared.records.store, now_ms());
        let from_ms = now_ms.saturating_sub(POPULARITY_WINDOW_MS);
        let query = TrafficFilter {
            name: region.map(ToString::to_string),
            ..TrafficFilter::all(
                TrafficDimension::RegionContents,
                BucketSize::Hour,
                from_ms,
                now_ms,
            )
        };
        let mut traffic = store.in_time(store.top_contents(&query, false)).await?;
        traffic.sort_by_key(|traffic| std::cmp::Reverse(traffic.requests));
        let contents =
            traffic.iter().filter_map(|traffic| ContentId::try_from(&traffic.content[..]).ok());
        let (mut ids, log) = (Vec::<BlobId>::new(), self.shared.records.log.state().read());
        for id in contents.map(|content| content.blob()) {
            // Do not restore content that was removed from caches on purpose.
            if ids.len() < WARMUP_BLOB_COUNT && !ids.contains(&id) && !log.was_removed(&id) {
                ids.push(id);
            }
        }
        Ok(ids)
    }

    fn update_scaling_recommendations(&self, scaling: &mut ScalingRecommender) {
        let target = f64::from(self.shared.config.target_cpu) / 100.0;
        let mut regions: BTreeMap<String, (u32, f64)> = BTreeMap::new();
        for node in self.shared.live.snapshot().nodes {
            let (nodes, sum) = regions.entry(node.region).or_default();
            (*nodes, *sum) =
                (*nodes + 1, *sum + node.load.map_or(0.0, |load| cpu_utilization(&load)));
        }
        for (name, (nodes, sum)) in &regions {
            let Ok(region) = name.parse::<Region>() else { continue };
            let Some(wanted) = scaling.record_load(&region, *sum, target, now_ms()) else {
                continue;
            };
            tracing::info!(
                region = name,
                nodes,
                wanted,
                "recommended number of edges for the region changed"
            );
            let detail = json!({"nodes": nodes, "wanted": wanted});
            self.record_audit(AuditAction::REGION_SCALE, name.clone(), detail);
        }
        let wanted = scaling.recommendations(|region| regions.contains_key(region.as_str()));
        self.shared.metrics.set_desired_nodes(&wanted);
    }

    /// Records an action in the audit log.
    fn record_audit(&self, action: AuditAction, target: String, detail: Value) {
        let result = AuditDraft::system(action, target, detail);
        let author = Author::internal(super::AUDIT_AUTHOR);
        self.shared.records.audit.note(AuditDraft { author, ..result });
    }

    async fn cordon(
        &self,
        node: &NodeId,
        cause: CordonCause,
        reason: &str,
    ) -> Result<(), StoreError> {
        let cordon = Cordon {
            node: node.clone(),
            cause,
            reason: reason.to_owned(),
            created_by: super::AUDIT_AUTHOR.to_owned(),
            since_ms: now_ms(),
        };
        tracing::warn!(%node, reason, "edge cordoned");
        let (store, author) = (&self.shared.records.store, Author::internal(super::AUDIT_AUTHOR));
        store.set_cordon(&cordon, &author, Some(self.fence)).await?;
        self.shared.cordons.refresh().await
    }

    async fn uncordon(&self, node: &NodeId, reason: &str) -> Result<(), StoreError> {
        tracing::info!(%node, reason, "edge uncordoned");
        let (store, author) = (&self.shared.records.store, Author::internal(super::AUDIT_AUTHOR));
        store.lift_cordon(node, reason, &author, Some(self.fence)).await?;
        self.shared.cordons.refresh().await
    }
}

fn index_by_node(live: Vec<LiveNode>) -> HashMap<String, LiveNode> {
    live.into_iter().map(|node| (node.node.clone(), node)).collect()
}

/// Returns CPU utilization; 1 means all cores are busy.
fn cpu_utilization(load: &NodeLoad) -> f64 {
    f64::from(load.cpu.min(1_000)) / 1_000.0
}
