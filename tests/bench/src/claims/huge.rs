//! Viewers of different scenes of a blob that no edge can hold.

use std::{fmt::Write as _, thread, time::Duration};

use anyhow::{Context as _, ensure};
use tokio::time::Instant;
use wcdn_tests::{Fleet, bytes};
use wcdn_walrus::Encoding;

use crate::{
    edge::{Edge, Setup},
    figures::{Figures, Unit},
    process::pause,
    viewer::Viewer,
};

const VIEWERS: usize = 16;

/// What was promised of a viewer's memory, in MiB.
const MOST: f64 = 16.0;

/// What the edge is given for all of them, in MiB: two rows each, which take 12.3 where a blob has 2 GiB.
const GIVEN: usize = 200;

const MIB: usize = 1 << 20;

/// What a viewer reads, and how long it thinks about each piece of at most 256 KiB: it holds slices meanwhile.
const SCENE: usize = 48 * MIB;
const THOUGHT: Duration = Duration::from_millis(20);

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let total = if is_quick { 1_024 * MIB } else { 2_048 * MIB };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let (fleet, id, tables, origins) = runtime.block_on(async {
        let fleet = Fleet::with(|topology| {
            topology.encoding = Encoding::PUBLIC;
            topology.max_body = 2 * total;
        })
        .await;
        let id = fleet.store(bytes(1, total)).await;
        let standin = fleet.cluster.standin().context("the cluster has no Walrus simulator")?;
        let mut tables = format!("[cache]\nmemory = \"{GIVEN} MiB\"\n[walrus]\n");
        let nodes: Vec<_> = standin.storage_node_urls.iter().map(ToString::to_string).collect();
        writeln!(tables, "storage_nodes = {nodes:?}")?;
        let ports = standin.aggregator_urls.iter().map(|url| url.port());
        let ports: Option<Vec<u16>> = ports.collect();
        anyhow::Ok((fleet, id, tables, ports.context("an aggregator URL has no port")?))
    })?;
    let edge = Edge::start(&Setup { origins, tables: &tables, is_pinned: false })?;
    // One viewer fills the cache, and has made what is made once, whoever else comes.
    let path = format!("/cdn/{id}");
    watch(edge.port, &path, 0, GIVEN * MIB + SCENE, Duration::ZERO)?;
    let (alone, began) = (edge.process().resident("VmHWM:")?, Instant::now());
    thread::scope(|scope| {
        let watching: Vec<_> = (0..VIEWERS)
            .map(|n| {
                let (port, path, place) = (edge.port, &path, n * (total - SCENE) / (VIEWERS - 1));
                scope.spawn(move || watch(port, path, place, SCENE, THOUGHT))
            })
            .collect();
        watching.into_iter().try_for_each(|viewer| viewer.join().expect("a viewer does not panic"))
    })?;
    let time = began.elapsed().as_secs_f64();
    let further = (edge.process().resident("VmHWM:")? - alone) / (VIEWERS - 1) as f64;
    runtime.block_on(fleet.stop());
    let title =
        format!("huge: {VIEWERS} viewers at different offsets of a {} GiB blob", total >> 30);
    let mut figures = Figures::new(title);
    let each = GIVEN as f64 / VIEWERS as f64 + further;
    figures.at_most("memory per viewer: cache share plus growth", each, MOST, Unit::MiB);
    let rate = (VIEWERS * SCENE / MIB) as f64 / time;
    figures.note("verified MiB read", rate, Unit::PerSecond);
    Ok(vec![figures])
}

/// Reads a scene, which must come whole.
fn watch(
    port: u16,
    path: &str,
    first: usize,
    length: usize,
    thought: Duration,
) -> anyhow::Result<()> {
    let range = format!("bytes={first}-{}", first + length - 1);
    let mut viewer = Viewer::connect(port)?.with_header("range", &range);
    let answer = viewer.try_get(path, |_, _| pause(thought))?;
    ensure!(answer.status == 206, "{range} returned status {}", answer.status);
    Ok(())
}
