//! Reads the facts of the health report. A failed read makes its fact unknown, and leaves the others intact.

use std::{collections::BTreeMap, sync::Arc};

use tokio::time::Instant;
use wcdn_store::{
    Store, StoreError, now_ms,
    origins::model::{
        record,
        standing::Level,
        target::{Kind, Target},
    },
};

use super::{
    answer::Unreadable,
    funding::FundingFacts,
    serving::{Aggregators, Edge, EdgeState, ServingFacts, Traffic},
};
use crate::{
    analytics::LiveTrafficStats,
    fleet::{
        Nodes,
        healing::Cordons,
        tracker::{NodeStatus, State},
    },
    origins::Monitor,
    renewal::{EpochStatus, Group, RenewalPlanner, funding::funding, text},
    uploads::health::UploadMonitor,
};

/// Window of the error rate, in seconds.
const TRAFFIC_WINDOW_SECS: u64 = 60;

/// The components that know whether the deployment is serving and funded.
#[derive(Debug)]
pub struct StatusSources {
    pub nodes: Arc<Nodes>,
    pub cordons: Cordons,
    pub origins: Monitor,
    pub traffic: LiveTrafficStats,
    pub planner: RenewalPlanner,
    /// The deployment's daily budget; 0 for no limit.
    pub max_frost_per_day: u64,
    /// The value of `uploads.enabled`.
    pub accepts_uploads: bool,
}

impl StatusSources {
    pub(super) async fn serving(
        &self,
        store: &Store,
        uploads: UploadMonitor,
        names_caps: bool,
    ) -> ServingFacts {
        let drained_regions = store.in_time(store.region_drains()).await.map(|states| {
            let drained = states.iter().filter(|(_, state)| state.drain.is_some());
            drained.map(|(region, _)| region.to_string()).collect()
        });
        let reached_caps = store.in_time(store.cap_thresholds()).await.map(|mut caps| {
            caps.sort();
            caps.into_iter().filter(|(_, percent)| *percent >= 100).map(|(name, _)| name).collect()
        });
        let aggregators = self.aggregators(store).await;
        let uploads = uploads.read_now(store).await;
        ServingFacts {
            edges: self.edges(),
            storage_problems: self.traffic.storage_problems(),
            drained_regions: drained_regions.map_err(log_unreadable),
            aggregators: aggregators.map_err(log_unreadable),
            reached_caps: reached_caps.map_err(log_unreadable),
            names_caps,
            traffic: self.traffic_by_region(),
            uploads: uploads.map_err(log_unreadable),
        }
    }

    pub(super) async fn funding(&self, store: &Store) -> Result<FundingFacts, Unreadable> {
        self.read_funding(store).await.map_err(log_unreadable)
    }

    fn traffic_by_region(&self) -> BTreeMap<String, Traffic> {
        let mut regions = BTreeMap::<String, Traffic>::new();
        for edge in self.traffic.window_totals(TRAFFIC_WINDOW_SECS) {
            let Some(figures) = edge.figures else { continue };
            let region = regions.entry(edge.region).or_default();
            region.requests = region.requests.saturating_add(figures.requests);
            region.failures = region.failures.saturating_add(figures.failures());
        }
        regions
    }

    fn edges(&self) -> Vec<Edge> {
        let now = Instant::now();
        let running = self.nodes.tracker.lock().nodes(now);
        let stopped = self.nodes.tracker.lock().stopped_nodes(now);
        let edge = |node: &NodeStatus, state| Edge {
            name: node.who.node.to_string(),
            region: node.who.region.to_string(),
            state,
        };
        let running = running.iter().map(|node| match node.state {
            State::Live if self.cordons.is_cordoned(&node.who.node) => {
                edge(node, EdgeState::Cordoned)
            }
            State::Live => edge(node, EdgeState::Serving),
            State::Unconfirmed | State::Fenced | State::Lost => {
                edge(node, EdgeState::Unreachable(node.confirmed_ago))
            }
        });
        running.chain(stopped.iter().map(|node| edge(node, EdgeState::Stopped))).collect()
    }

    async fn aggregators(&self, store: &Store) -> Result<Aggregators, StoreError> {
        let stored = store.in_time(store.origins()).await?;
        let targets = Target::all(&self.origins.pools.now());
        let mut aggregators = Aggregators::default();
        for target in targets.iter().filter(|target| target.key.kind == Kind::Aggregator) {
            let state = stored.get(&target.key).map(|origin| origin.state);
            let is_unhealthy = state == Some(record::State::At(Level::Unhealthy));
            aggregators.total += 1;
            aggregators.unavailable += u64::from(is_unhealthy || target.origin.ejected);
        }
        Ok(aggregators)
    }

    async fn read_funding(&self, store: &Store) -> Result<FundingFacts, StoreError> {
        let planner = &self.planner;
        // A new census would read every stored blob.
        let census = planner.saved_census().await?;
        let files_expired = census.files_expired();
        let is_nothing_renewed = !census.groups.iter().any(Group::renews);
        let files_expiring = store.in_time(store.files_expiring()).await?;
        let outlook = planner.outlook(census).await?;
        let smallest = planner.smallest_purchase();
        let blocked = store.in_time(store.blocked_uploads()).await?;
        let budget = store.in_time(store.deployment_budget(self.max_frost_per_day, now_ms()));
        let budget = budget.await?;
        let epoch = planner.epoch_status();
        let shortfalls = outlook.iter().flat_map(|outlook| outlook.plan.budget_shortfalls());
        Ok(FundingFacts {
            funding: funding(planner.wallets(), outlook.as_ref()),
            is_wallet_empty: planner.wallets().total().is_some_and(|it| !it.covers(smallest)),
            is_budget_spent: budget.is_some_and(|budget| budget.remaining_frost < smallest.frost),
            budget_shortfalls: shortfalls.map(|it| text::budget_shortfall(&it)).collect(),
            files_at_risk: outlook.as_ref().map_or(0, |outlook| outlook.files_at_risk()),
            files_failing: outlook.as_ref().map_or(0, |outlook| outlook.files_failing()),
            files_expired,
            files_expiring,
            is_nothing_renewed,
            are_uploads_disabled: !self.accepts_uploads,
            blocked_uploads: text::blocked_uploads(&blocked),
            stale_epoch: matches!(epoch, EpochStatus::Stale { .. }).then(|| epoch.describe()),
        })
    }
}

pub(super) fn log_unreadable(error: StoreError) -> Unreadable {
    tracing::warn!(error = %wcdn_daemon::with_causes(&error), "cannot read part of the status");
    Unreadable
}
