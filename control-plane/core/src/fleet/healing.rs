//! Self-healing: cordons failing nodes for a while, warms new nodes before they receive traffic, and recommends a node
//! count per region. Origins are ejected and restored by [`origins`](crate::origins).
//!
//! One control plane at a time runs the controller, which records each action in the audit log.

mod controller;
mod cordons;
mod outliers;
mod scaling;
#[cfg(test)]
mod simulation;
mod startup;
mod warming;

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_config as config;
use wcdn_proto::Region;
use wcdn_store::fleet::cordons::model::CordonCause;

use self::controller::HealingController;
pub use self::{
    cordons::{CordonWatcher, Cordons},
    startup::startup_cordon,
};
use super::Nodes;
use crate::{analytics::LiveTrafficStats, jobs::Jobs, records::Records};

/// Author of self-healing actions in the audit log.
const AUDIT_AUTHOR: &str = "healing";

/// Dependencies of self-healing.
#[derive(Debug)]
pub struct HealingDeps {
    pub records: Records,
    pub nodes: Arc<Nodes>,
    pub live: LiveTrafficStats,
    pub cordons: Cordons,
}

#[derive(Debug)]
struct HealingContext {
    config: config::Healing,
    records: Records,
    nodes: Arc<Nodes>,
    live: LiveTrafficStats,
    cordons: Cordons,
    metrics: AutoscalerMetrics,
}

/// Metrics for an external autoscaler. Only the control plane that runs the job exports them.
#[derive(Debug, Default)]
struct AutoscalerMetrics {
    desired_nodes: Family<RegionLabels, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RegionLabels {
    region: String,
}

/// Guard that clears the autoscaler metrics on drop.
struct ClearMetricsOnDrop(Family<RegionLabels, Gauge>);

/// Adds the self-healing jobs, which run on one control plane at a time.
pub fn add_jobs(config: &config::Healing, deps: HealingDeps, registry: &mut Registry, jobs: &Jobs) {
    let HealingDeps { records, nodes, live, cordons } = deps;
    let metrics = AutoscalerMetrics::default();
    let help = "Recommended number of edges in a region, based on CPU usage";
    registry.register("wanted_nodes", help, metrics.desired_nodes.clone());
    let config = effective_config(config);
    let shared = Arc::new(HealingContext { config, records, nodes, live, cordons, metrics });
    jobs.add_singleton("healing", move |fence, leased| {
        HealingController::new(Arc::clone(&shared), fence).add_jobs(leased);
    });
}

/// Applies the master switch to each feature. The job runs even when disabled, to lift cordons that a disabled feature
/// left behind.
fn effective_config(config: &config::Healing) -> config::Healing {
    let enabled = config.enabled;
    config::Healing {
        cordon: enabled && config.cordon,
        warm: enabled && config.warm,
        scale: enabled && config.scale,
        ..config.clone()
    }
}

/// Returns whether an operator or an enabled feature is responsible for lifting cordons with this cause.
fn is_cordon_cause_managed(config: &config::Healing, cause: CordonCause) -> bool {
    match cause {
        CordonCause::Manual => true,
        CordonCause::ColdCache => config.warm,
        CordonCause::Errors => config.cordon,
    }
}

impl AutoscalerMetrics {
    fn clear_on_drop(&self) -> ClearMetricsOnDrop {
        ClearMetricsOnDrop(self.desired_nodes.clone())
    }

    fn set_desired_nodes(&self, regions: &[(Region, u32)]) {
        self.desired_nodes.clear();
        for (region, nodes) in regions {
            let region = RegionLabels { region: region.to_string() };
            self.desired_nodes.get_or_create(&region).set(i64::from(*nodes));
        }
    }
}

impl Drop for ClearMetricsOnDrop {
    fn drop(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disabled_healing_takes_no_action_and_restores_traffic() {
        let done = |config: config::Healing| {
            let config = effective_config(&config);
            let causes = [CordonCause::Manual, CordonCause::ColdCache, CordonCause::Errors];
            let is_kept = causes.map(|cause| is_cordon_cause_managed(&config, cause));
            ([config.warm, config.cordon, config.scale], is_kept)
        };
        let all = config::Healing::default();
        assert_eq!(done(all.clone()), ([true; 3], [true; 3]));
        let off = config::Healing { enabled: false, ..all.clone() };
        assert_eq!(done(off), ([false; 3], [true, false, false]));
        let off = config::Healing { cordon: false, ..all };
        assert_eq!(done(off), ([true, false, true], [true, true, false]));
    }
}
