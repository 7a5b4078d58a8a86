//! The time and memory that a new edge needs to load every site, and its restart without a control plane.

use std::{fs, net::TcpStream, path::Path, process::Command, time::Duration};

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt as _, stream};
use http::{Method, Uri};
use tokio::{runtime::Builder, time::Instant};
use wcdn_tests::{client::Client, signal::Signal};

use super::{Hosting, hosts::copy_site};
use crate::{
    figures::{Figures, KeyResult, Unit},
    process::{Process, pause, resident, sibling, wait_until},
    viewer::Viewer,
};

const FILES: usize = 100;
const LOAD_TIMEOUT: Duration = Duration::from_secs(300);

/// Time within which an edge saves the routes that it has listed.
const CHECKPOINT_DELAY: Duration = Duration::from_secs(5);

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let sites: u32 = if is_quick { 500 } else { 10_000 };
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let hosting = Hosting::start(&runtime, is_quick, |topology| topology.regions = 1)?;
    // Each file's content is its path.
    let others = (1..FILES).map(|n| format!("docs/chapter-{n}/index.html"));
    let paths: Vec<String> = others.chain(["index.html".into()]).collect();
    hosting.deploy("first", &Vec::from_iter(paths.iter().map(|path| (&**path, &**path))));
    let (data, first) = (hosting.data.path(), &hosting.cluster.edges()[0]);
    let admin = first.admin_url.parse::<Uri>()?.port_u16().context("the URL has no port")?;
    let config = data.join(format!("processes/{}.toml", first.name));
    let state_dir = data.join("edges").join(&first.name);
    let baseline = resident(hosting.edge_pid, "VmRSS:")?;
    Signal::Kill.send(hosting.edge_pid);
    wait_until("the edge has exited", || TcpStream::connect(("127.0.0.1", admin)).is_err())?;
    runtime.block_on(copy_site(&data.join("control-plane/control-plane.db"), sites - 1))?;
    fs::remove_dir_all(&state_dir)?;

    let mut figures = Figures::new(format!("site-replication: {sites} sites of {FILES} files"));
    let started = Instant::now();
    let mut edge = start_edge(&config, admin)?;
    let seconds = started.elapsed().as_secs_f64();
    figures.at_most("new edge: time until it has every site", seconds, 20.0, Unit::Seconds);
    if !is_quick {
        figures.key_result(KeyResult::SiteLoad);
    }
    let stored = fs::read_dir(state_dir.join("sites/manifests"))?.count();
    ensure!(stored == sites as usize, "the edge is ready with {stored} of {sites} manifests");
    let limit = wcdn_node::Config::default().sites.memory.bytes() as f64 / f64::from(1 << 20);
    let growth = edge.resident("VmHWM:")? - baseline;
    figures.context("peak memory growth while loading", growth, Unit::MiB);

    Signal::Kill.send(hosting.cluster.control_plane().run.pid);
    visit(&hosting, sites - 1)?;
    let growth = edge.resident("VmHWM:")? - baseline;
    figures.at_most("peak memory growth after serving every site", growth, limit, Unit::MiB);

    pause(CHECKPOINT_DELAY);
    edge.kill()?;
    let started = Instant::now();
    let edge = start_edge(&config, admin)?;
    visit(&hosting, 1)?;
    let seconds = started.elapsed().as_secs_f64();
    figures.context("restart without a control plane: first page", seconds, Unit::Seconds);
    visit(&hosting, sites - 1)?;
    drop(edge);
    runtime.block_on(hosting.cluster.stop());
    Ok(vec![figures])
}

/// Starts an edge, and waits until it is ready for sites.
fn start_edge(config: &Path, admin: u16) -> anyhow::Result<Process> {
    let started = Instant::now();
    let mut edge = Process::start(Command::new(sibling("wcdn-node")?).arg("--config").arg(config))?;
    loop {
        let status = Viewer::text(admin, "/readyz");
        if status.as_ref().is_ok_and(|text| text.trim() == "ready") {
            return Ok(edge);
        }
        let is_starting = !edge.has_ended() && started.elapsed() < LOAD_TIMEOUT;
        ensure!(is_starting, "the edge is not ready for sites: {status:?}");
        pause(Duration::from_millis(20));
    }
}

/// Requests and checks the home pages of the first `count` copies.
fn visit(hosting: &Hosting<'_>, count: u32) -> anyhow::Result<()> {
    let (client, url) = (Client::default(), format!("{}/", hosting.edge_url));
    let get = async |n: u32| {
        let host = format!("site-{n:012}.localhost");
        client.request(Method::GET, &url).header("host", &host).send().await
    };
    hosting.runtime.block_on(async {
        let mut replies = stream::iter(1..=count).map(get).buffer_unordered(16);
        while let Some(reply) = replies.next().await {
            ensure!(reply.body == "index.html", "a site is not served: {reply:?}");
        }
        Ok(())
    })
}
