//! Walrus Sites: the CPU time of a hit, and the load time of a cold page.

mod cold;
mod portal;

use anyhow::Context as _;
use tokio::runtime::Builder;
use wcdn_dev::standin::{
    Standin,
    sites::{SiteDefinition, SiteFile},
};
use wcdn_proto::ObjectId;
use wcdn_walrus::Encoding;

use super::{Hosting, Workload};
use crate::{
    figures::{Figures, Unit},
    process::wait_until,
};

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let mut hosting = Hosting::start(&runtime, is_quick, |topology| {
        topology.enable_walrus_sites();
        // Every round loads a new site.
        topology.full_node_requests_per_second = Some(1_000);
        // Verifying a quilt costs as much as on mainnet.
        topology.encoding = Encoding::PUBLIC;
    })?;
    // This comes first, because measuring hits pins the edge to one core.
    let cold = runtime.block_on(Box::pin(cold::measure(&hosting)))?;
    // The target is close to the noise of a few rounds.
    hosting.rounds = if is_quick { 1 } else { 21 };
    let hits = hits(&hosting)?;
    runtime.block_on(hosting.cluster.stop());
    Ok(vec![hits, cold])
}

fn hits(hosting: &Hosting<'_>) -> anyhow::Result<Figures> {
    let page = format!("{:<1024}", "<!doctype html><h1>Welcome</h1>");
    let files = [("index.html", page.as_str()), ("app.js", "start()")];
    hosting.deploy("deployed", &files);
    let site = files.iter().fold(SiteDefinition::new("hits"), |site, (path, content)| {
        site.with_file(SiteFile::new(format!("/{path}"), content.to_string()))
    });
    let (chain, id) = (&simulator(hosting)?.sites, ObjectId::from_bytes([0xff; 32]));
    hosting.runtime.block_on(chain.publish(id, &site))?;
    chain.register_name("hits.sui", Some(id));

    // Both host names have the same length.
    let hosts = [[("Host", "deployed.localhost")], [("Host", "hits.wal.localhost")]];
    let (pid, url) = (hosting.edge_pid, format!("{}/", hosting.edge_url));
    for host in &hosts {
        wait_until(&format!("{host:?} is a hit"), || {
            let reply = hosting.runtime.block_on(hosting.get(&url, host));
            reply.is_ok_and(|reply| reply.header("x-cache") == "HIT" && reply.body == page)
        })?;
    }
    let workloads = hosts.each_ref().map(|headers| Workload { pid, url: &url, headers });
    let [deployed, walrus] = hosting.cpu_rounds(workloads)?;
    let ratios = walrus.relative_to(&deployed);
    let mut figures = Figures::new("walrus-sites: CPU time per 1000 cache hits of 1 KiB");
    figures.context("deployed site", deployed.median(), Unit::Millis);
    figures.at_most("Walrus Site, relative to deployed site", ratios.median(), 1.05, Unit::Times);
    figures.spread(&ratios);
    Ok(figures)
}

fn simulator<'a>(hosting: &'a Hosting<'_>) -> anyhow::Result<&'a Standin> {
    hosting.cluster.infrastructure().standin().context("the cluster has no simulator")
}
