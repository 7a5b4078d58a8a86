//! Verified small misses on two builds of the edge, against the same simulator and blobs.

use std::path::Path;

use anyhow::{Context as _, ensure};
use tokio::runtime::{Builder, Runtime};
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, client::Client};
use wcdn_walrus::{BaseUrl, Encoding};

use super::{request_each, store_small};
use crate::{
    edge::{Edge, Setup},
    figures::{Figures, Rounds, Unit},
};

/// Compares two `wcdn-node` binaries.
pub(crate) fn compare(baseline: &Path, current: &Path, is_quick: bool) -> anyhow::Result<Figures> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let fleet = runtime.block_on(Fleet::single(|topology| topology.encoding = Encoding::PUBLIC));
    let ids = runtime.block_on(store_small(&fleet, is_quick));
    let workload = Workload { runtime: &runtime, fleet: &fleet, ids: &ids };
    let figures = workload.compare(baseline, current, if is_quick { 1 } else { 11 });
    runtime.block_on(fleet.stop());
    figures
}

struct Workload<'a> {
    runtime: &'a Runtime,
    fleet: &'a Fleet,
    ids: &'a [BlobId],
}

impl Workload<'_> {
    fn compare(&self, baseline: &Path, current: &Path, rounds: usize) -> anyhow::Result<Figures> {
        // Warms up the simulator.
        self.misses_per_second(baseline)?;
        let mut before = Rounds::default();
        let mut now = Rounds::default();
        let mut order = [(baseline, &mut before), (current, &mut now)];
        for _ in 0..rounds {
            for (binary, rates) in &mut order {
                rates.0.push(self.misses_per_second(binary)?);
            }
            order.reverse();
        }
        let ratio = now.relative_to(&before);
        let mut figures = Figures::new("proof: the edge, relative to the baseline's edge");
        figures.at_least("verified 10 kB misses per second", ratio.median(), 2.0, Unit::Times);
        figures.spread(&ratio);
        figures.detail(format!("{:.0}/s and {:.0}/s", now.median(), before.median()));
        Ok(figures)
    }

    /// Starts an edge with an empty cache, and requests each blob once.
    fn misses_per_second(&self, binary: &Path) -> anyhow::Result<f64> {
        let simulator = self.fleet.cluster.standin().context("the fleet has no simulator")?;
        let origins = simulator.aggregator_urls.iter().filter_map(BaseUrl::port).collect();
        let nodes: Vec<_> = simulator.storage_node_urls.iter().map(BaseUrl::to_string).collect();
        let tables = format!("[walrus]\nstorage_nodes = {nodes:?}\n");
        let setup = Setup { origins, tables: &tables, is_pinned: false };
        let edge = Edge::launch_binary(binary, &[], &setup, None)?;
        let url = format!("http://127.0.0.1:{}", edge.port);
        let misses = self.runtime.block_on(request_each(&Client::default(), &url, self.ids));
        let failed = misses.unverified;
        ensure!(failed == 0, "{} did not verify {failed} misses", binary.display());
        Ok(misses.per_second)
    }
}
