//! What can mend itself does: nodes that err take no viewers for a while, those that start are warm before they take any, and it is told how
//! many a region should have. Origins are ejected and returned by [`health`](crate::health).
//!
//! - `cordons`, `greeting`: who takes no viewers, and who is told; what a node is told first
//! - `outliers`, `warming`, `scaling`: what follows from what is seen
//! - `turn`: the work of whoever has the job; each step is in the audit log

mod cordons;
mod greeting;
mod outliers;
mod scaling;
#[cfg(test)]
mod simulation;
mod turn;
mod warming;

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_proto::Region;

use self::turn::Turn;
pub(crate) use self::{
    cordons::{Cordons, Told},
    greeting::greeting,
};
use crate::{
    analytics::Live, config, jobs::Jobs, model::cordon::Cause, nodes::Nodes, records::Records,
};

/// Who does it, as the audit log says it.
const BY: &str = "healing";

/// What healing works with.
#[derive(Debug)]
pub(crate) struct Parts {
    pub(crate) records: Records,
    pub(crate) nodes: Arc<Nodes>,
    pub(crate) live: Live,
    pub(crate) cordons: Cordons,
}

#[derive(Debug)]
struct Shared {
    config: config::Healing,
    records: Records,
    nodes: Arc<Nodes>,
    live: Live,
    cordons: Cordons,
    metrics: Metrics,
}

/// What whoever adds nodes is told. Of several control planes one has something to tell.
#[derive(Debug, Default)]
struct Metrics {
    wanted: Family<ByRegion, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByRegion {
    region: String,
}

/// As long as it is held, there is something to tell.
struct Shown<'a>(&'a Metrics);

/// Heals, whenever no other control plane does.
pub(crate) fn start(config: &config::Healing, parts: Parts, registry: &mut Registry, jobs: &Jobs) {
    let Parts { records, nodes, live, cordons } = parts;
    let metrics = Metrics::default();
    let help = "Recommended number of edges in a region, based on CPU usage";
    registry.register("wanted_nodes", help, metrics.wanted.clone());
    let config = in_force(config);
    let shared = Arc::new(Shared { config, records, nodes, live, cordons, metrics });
    jobs.run_as_singleton("healing", move |fence| {
        let turn = Turn::new(Arc::clone(&shared), fence);
        async move { turn.run().await }
    });
}

/// What is done, if anything is. It runs all the same, so that no node stays without viewers for what is switched off.
fn in_force(config: &config::Healing) -> config::Healing {
    let is_on = config.enabled;
    config::Healing {
        cordon: is_on && config.cordon,
        warm: is_on && config.warm,
        scale: is_on && config.scale,
        ..config.clone()
    }
}

/// Whether somebody ends a cordon of this cause in time.
fn looks_after(config: &config::Healing, cause: Cause) -> bool {
    match cause {
        Cause::Hand => true,
        Cause::Cold => config.warm,
        Cause::Erring => config.cordon,
    }
}

impl Metrics {
    fn show(&self) -> Shown<'_> {
        Shown(self)
    }

    fn wanted(&self, regions: &[(Region, u32)]) {
        self.wanted.clear();
        for (region, nodes) in regions {
            let region = ByRegion { region: region.to_string() };
            self.wanted.get_or_create(&region).set(i64::from(*nodes));
        }
    }
}

impl Drop for Shown<'_> {
    fn drop(&mut self) {
        self.0.wanted.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_switched_off_does_nothing_and_leaves_no_node_without_viewers() {
        let done = |config: config::Healing| {
            let config = in_force(&config);
            let causes = [Cause::Hand, Cause::Cold, Cause::Erring];
            let is_kept = causes.map(|cause| looks_after(&config, cause));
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
