//! Verified small misses on two builds of the edge, against the same simulator and blobs.

use std::path::Path;

use anyhow::Context as _;
use tokio::runtime::{Builder, Runtime};
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, client::Client};
use wcdn_walrus::{BaseUrl, Encoding};

use super::{request_each, store_small};
use crate::{
    cpu::Stopwatch,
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

/// The results of one binary.
#[derive(Default)]
struct Samples {
    per_second: Rounds,
    cpu_micros: Rounds,
}

impl Workload<'_> {
    fn compare(&self, baseline: &Path, current: &Path, rounds: usize) -> anyhow::Result<Figures> {
        // Warms up the simulator.
        self.run_round(baseline, &mut Samples::default())?;
        let mut before = Samples::default();
        let mut now = Samples::default();
        let mut order = [(baseline, &mut before), (current, &mut now)];
        for _ in 0..rounds {
            for (binary, samples) in &mut order {
                self.run_round(binary, samples)?;
            }
            order.reverse();
        }
        let ratio = now.per_second.relative_to(&before.per_second);
        let mut figures = Figures::new("proof: the edge, relative to the baseline's edge");
        figures.at_least("verified 10 kB misses per second", ratio.median(), 2.0, Unit::Times);
        figures.spread(&ratio);
        figures.detail(format!(
            "{:.0}/s and {:.0}/s",
            now.per_second.median(),
            before.per_second.median()
        ));
        // The rate also depends on the client and the simulator, which share the CPUs with the edge.
        let cpu_ratio = now.cpu_micros.relative_to(&before.cpu_micros);
        figures.context("the edge's CPU time per miss", cpu_ratio.median(), Unit::Times);
        figures.spread(&cpu_ratio);
        figures.detail(format!(
            "{:.0} µs and {:.0} µs",
            now.cpu_micros.median(),
            before.cpu_micros.median()
        ));
        Ok(figures)
    }

    /// Starts an edge with an empty cache, and requests each blob once.
    fn run_round(&self, binary: &Path, samples: &mut Samples) -> anyhow::Result<()> {
        let simulator = self.fleet.cluster.standin().context("the fleet has no simulator")?;
        let origins = simulator.aggregator_urls.iter().filter_map(BaseUrl::port).collect();
        let nodes: Vec<_> = simulator.storage_node_urls.iter().map(BaseUrl::to_string).collect();
        let tables = format!("[walrus]\nstorage_nodes = {nodes:?}\n");
        let setup = Setup { origins, tables: &tables, is_pinned: false };
        let edge = Edge::launch_binary(binary, &[], &setup, None)?;
        let url = format!("http://127.0.0.1:{}", edge.port);
        let cpu = Stopwatch::start(edge.process().pid());
        let per_second = self.runtime.block_on(request_each(&Client::default(), &url, self.ids));
        samples.per_second.0.push(per_second.with_context(|| binary.display().to_string())?);
        samples.cpu_micros.0.push(cpu.seconds()? * 1e6 / self.ids.len() as f64);
        Ok(())
    }
}
