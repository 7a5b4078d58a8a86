//! Website hosting: hits by site host, and compressed hits.

mod compression;
mod hosts;
pub(crate) mod replication;
pub(crate) mod walrus;

use anyhow::{Context as _, ensure};
use http::Method;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_tests::{
    client::{Client, Reply},
    operator::Operator,
    sites::{self, Deployer},
};

use super::names::{Cost, pin};
use crate::{
    cpu,
    figures::{Figures, Rounds},
};

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let hosting = Hosting::start(&runtime, is_quick, |_| {})?;
    let mut figures = vec![hosts::measure(&hosting, if is_quick { 1_000 } else { 10_000 })?];
    figures.extend(compression::measure(&hosting)?);
    runtime.block_on(hosting.cluster.stop());
    Ok(figures)
}

/// A control plane and three edges in separate processes. The first edge is measured.
struct Hosting<'a> {
    runtime: &'a Runtime,
    cluster: ProcessCluster,
    deployer: Deployer,
    client: Client,
    edge_url: String,
    edge_pid: u32,
    rounds: usize,
    /// The cluster's state, including the control plane's database.
    data: TempDir,
}

/// One kind of request to one server.
struct Workload<'a> {
    pid: u32,
    url: &'a str,
    headers: &'a [(&'a str, &'a str)],
}

impl<'a> Hosting<'a> {
    fn start(
        runtime: &'a Runtime,
        is_quick: bool,
        change: impl FnOnce(&mut Topology),
    ) -> anyhow::Result<Self> {
        let data = tempfile::tempdir()?;
        let mut topology = Topology { data: Some(data.path().to_owned()), ..Topology::for_tests() };
        sites::configure(&mut topology);
        // One client loads every site.
        (topology.edge.limits.misses_per_client, topology.edge.limits.misses_per_second) = (0, 0);
        change(&mut topology);
        let cluster = runtime.block_on(Box::pin(ProcessCluster::start(&topology)))?;
        let operator = runtime.block_on(async {
            let operator =
                Operator::new(cluster.control_plane().grpc, &cluster.control_plane().key);
            operator.sees(cluster.edges().len()).await;
            operator
        });
        let edge = cluster.edges().first().context("the cluster has no edge")?;
        let (edge_url, edge_pid) = (edge.url.clone(), edge.run.pid);
        let (deployer, client) = (Deployer { operator }, Client::default());
        let rounds = if is_quick { 1 } else { 7 };
        Ok(Self { runtime, cluster, deployer, client, edge_url, edge_pid, rounds, data })
    }

    /// Creates a site and deploys `(path, content)` pairs to it.
    fn deploy(&self, site: &str, files: &[(&str, &str)]) {
        self.runtime.block_on(async {
            self.deployer.create_site(site).await;
            self.deployer.deploy(site, files).await;
        });
    }

    /// Sends a GET request, which must succeed.
    async fn get(&self, url: &str, headers: &[(&str, &str)]) -> anyhow::Result<Reply> {
        let request = self.client.request(Method::GET, url);
        let reply = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
        let reply = reply.send().await;
        ensure!(reply.status.is_success(), "{url} with {headers:?}: {reply:?}");
        Ok(reply)
    }

    /// Returns each workload's median CPU time per 1,000 requests in milliseconds, over alternating rounds of one second.
    fn cpu_millis<const N: usize>(&self, workloads: [Workload<'_>; N]) -> anyhow::Result<[f64; N]> {
        Ok(self.cpu_rounds(workloads)?.map(|rounds| rounds.median()))
    }

    /// Returns each workload's CPU time per 1,000 requests in milliseconds, for every round.
    fn cpu_rounds<const N: usize>(
        &self,
        workloads: [Workload<'_>; N],
    ) -> anyhow::Result<[Rounds; N]> {
        pin(self.edge_pid)?;
        let mut costs = [const { Vec::new() }; N];
        for _ in 0..self.rounds {
            for (Workload { pid, url, headers }, costs) in workloads.iter().zip(&mut costs) {
                let measure = || Cost::of(*pid, url, headers, 1);
                costs.push(cpu::undisturbed(|cost: &Cost| cost.foreign, measure)?.millis);
            }
        }
        Ok(costs.map(Rounds))
    }
}
