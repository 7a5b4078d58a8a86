//! Requests by ID on two builds: the CPU time of memory hits, and the first byte of uncached blobs.

mod deployment;

use std::{path::Path, time::Duration};

use anyhow::ensure;
use tokio::{
    runtime::{Builder, Runtime},
    time::Instant,
};
use tokio_util::sync::CancellationToken;
use wcdn_dev::{Topology, standin::Standin, walrus};
use wcdn_proto::ObjectId;

use self::deployment::{Deployment, MEDIA_TYPE};
use crate::{
    body::{self, Body},
    cpu::{self, Stopwatch},
    figures::{Figures, Rounds, Unit, millis, quantile},
    process::{pause, sibling, wait_until},
    viewer::{Answer, Viewer},
    wrk,
};

/// Size of every blob. It fits one TCP segment, so its first byte arrives with its last.
const SIZE: usize = 1_024;

const FILES: usize = 3_000;
const QUICK_FILES: usize = 200;

/// Even, so that each build goes first equally often.
const HIT_ROUNDS: usize = 60;
const MISS_ROUNDS: usize = 40;
const QUICK_ROUNDS: usize = 2;

const HIT_ROUND_TIME: Duration = Duration::from_millis(300);
const CONNECTIONS: u32 = 64;

/// Uncached blobs that each edge reads in a round.
const MISSES_PER_ROUND: usize = 50;

/// Time for an edge to finish caching a blob, so that it does not delay the other edge on the same CPU.
const MISS_INTERVAL: Duration = Duration::from_millis(1);

/// Longer than `cluster.lease`, after which an edge considers the control plane lost.
const OUTAGE_TIME: Duration = Duration::from_secs(7);

/// The simulated Walrus network that both builds read.
struct Network {
    simulator: Standin,
    runtime: Runtime,
    shards: u16,
    stored_blobs: u64,
}

/// One value per round for the baseline, and then for the current build.
type Samples = [Rounds; 2];

/// Compares the current build with `baseline_edge` and the control plane in its directory.
pub(crate) fn measure(baseline_edge: &Path, is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let baseline_edge = std::path::absolute(baseline_edge)?;
    // The edges have CPU 0 to themselves.
    let figures = cpu::pinned_to(1, || compare(&baseline_edge, is_quick))?;
    Ok(vec![figures])
}

fn compare(baseline_edge: &Path, is_quick: bool) -> anyhow::Result<Figures> {
    let mut network = Network::start()?;
    let files = network.store(if is_quick { QUICK_FILES } else { FILES })?;
    let mut deployments = [
        Deployment::start(baseline_edge, &network, &files)?,
        Deployment::start(&sibling("wcdn-node")?, &network, &files)?,
    ];
    let own = &files[files.len() - 1];
    let foreign = &network.store(1)?[0];
    // Without its index, the edge would serve an own ID like a foreign one.
    let mut viewer = Viewer::connect(deployments[1].edge.port)?;
    wait_until("the last imported ID has its file's content type", || {
        let answer = viewer.get(&path_of(own));
        answer.is_ok_and(|answer| answer.header("content-type") == MEDIA_TYPE)
    })?;

    let title =
        format!("by-id: 1 KiB blobs, {} files in a vault, relative to the baseline", files.len());
    let mut figures = Figures::new(title);
    let rounds = if is_quick { QUICK_ROUNDS } else { HIT_ROUNDS };
    for (kind, blob) in [("own", own), ("foreign", foreign)] {
        let samples = hits(&deployments, blob, rounds)?;
        let what = format!("CPU time of a memory hit, {kind} ID");
        add_ratio(&mut figures, &what, &samples, 1.05);
    }
    let rounds = if is_quick { QUICK_ROUNDS } else { MISS_ROUNDS };
    // Opens the edges' connections to the aggregator and the storage nodes.
    misses(&deployments, &mut network, 1)?;
    let samples = misses(&deployments, &mut network, rounds)?;
    add_ratio(&mut figures, "first byte of a foreign miss", &samples, 1.02);
    for deployment in &mut deployments {
        deployment.control_plane.process.kill()?;
    }
    pause(OUTAGE_TIME);
    let samples = misses(&deployments, &mut network, rounds)?;
    add_ratio(&mut figures, "first byte of a foreign miss, control plane down", &samples, 1.02);
    Ok(figures)
}

/// Returns each edge's CPU time per hit, in microseconds.
fn hits(deployments: &[Deployment; 2], blob: &Body, rounds: usize) -> anyhow::Result<Samples> {
    let path = path_of(blob);
    for Deployment { edge, .. } in deployments {
        wait_until(&format!("{path} is a memory hit"), || check_hit(edge.port, blob).is_ok())?;
    }
    let mut samples = Samples::default();
    for round in 0..rounds {
        for build in order(round) {
            let edge = &deployments[build].edge;
            let url = format!("http://127.0.0.1:{}{path}", edge.port);
            let cpu = Stopwatch::start(edge.process().pid());
            let no_tls = Path::new("/dev/null");
            let load = wrk::run_with(&url, None, no_tls, CONNECTIONS, HIT_ROUND_TIME)?;
            let seconds = cpu.seconds()?;
            let requests = load.requests as f64;
            ensure!(load.bytes > requests * SIZE as f64, "{url} returned too few bytes: {load:?}");
            check_hit(edge.port, blob)?;
            samples[build].0.push(seconds * 1e6 / requests);
        }
    }
    Ok(samples)
}

fn check_hit(port: u16, blob: &Body) -> anyhow::Result<()> {
    let (answer, bytes) = Viewer::connect(port)?.fetch(&path_of(blob))?;
    check(&answer, &bytes, blob, "HIT")?;
    ensure!(answer.header("x-source") == "memory", "{} is not in memory: {answer:?}", blob.id);
    Ok(())
}

/// Returns each edge's median time to first byte, in microseconds.
///
/// No blob is read twice, because the second reader would find the simulator's data in the CPU's caches.
fn misses(
    deployments: &[Deployment; 2],
    network: &mut Network,
    rounds: usize,
) -> anyhow::Result<Samples> {
    let mut samples = Samples::default();
    for round in 0..rounds {
        let blobs = network.store(2 * MISSES_PER_ROUND)?;
        let connect = |build: usize| Viewer::connect(deployments[build].edge.port);
        let mut viewers = [connect(0)?, connect(1)?];
        let mut times = [Vec::new(), Vec::new()];
        for (blob, build) in blobs.iter().zip(order(round).into_iter().cycle()) {
            let path = path_of(blob);
            pause(MISS_INTERVAL);
            let started = Instant::now();
            let (answer, bytes) = viewers[build].fetch(&path)?;
            times[build].push(millis(started.elapsed()) * 1e3);
            check(&answer, &bytes, blob, "MISS")?;
        }
        for (medians, times) in samples.iter_mut().zip(&mut times) {
            medians.0.push(quantile(times, 0.5));
        }
    }
    Ok(samples)
}

/// Checks that a response has the blob's bytes, that the edge verified them, and its `X-Cache`.
fn check(answer: &Answer, bytes: &[u8], blob: &Body, cache_result: &str) -> anyhow::Result<()> {
    ensure!(blob.bytes == bytes, "{} has the wrong content: {answer:?}", blob.id);
    let is_verified = answer.header("cache-status").contains("detail=full");
    ensure!(
        is_verified && answer.header("x-cache") == cache_result,
        "{} is not a verified {cache_result}: {answer:?}",
        blob.id
    );
    Ok(())
}

/// Returns the indexes of the builds in the order in which a round measures them.
fn order(round: usize) -> [usize; 2] {
    if round.is_multiple_of(2) { [0, 1] } else { [1, 0] }
}

fn path_of(blob: &Body) -> String {
    format!("/cdn/{}", blob.id)
}

fn add_ratio(figures: &mut Figures, what: &str, [baseline, current]: &Samples, most: f64) {
    let ratio = current.relative_to(baseline);
    figures.at_most(what, ratio.median(), most, Unit::Times);
    figures.spread(&ratio);
    figures.detail(format!("{:.2} µs, baseline {:.2} µs", current.median(), baseline.median()));
}

impl Network {
    fn start() -> anyhow::Result<Self> {
        let runtime = Builder::new_multi_thread().enable_all().build()?;
        // With one aggregator, no request is hedged.
        let topology = Topology { aggregators: 1, ..Topology::for_tests() };
        let starting = walrus::start(&topology, [127, 0, 0, 1].into(), CancellationToken::new());
        let simulator = runtime.block_on(starting)?;
        Ok(Self { simulator, runtime, shards: topology.encoding.n_shards(), stored_blobs: 0 })
    }

    /// Stores blobs that no edge has read, with a wallet that neither control plane knows.
    fn store(&mut self, count: usize) -> anyhow::Result<Vec<Body>> {
        let owner = ObjectId::from_bytes([0xb0; 32]);
        let mut blobs = Vec::with_capacity(count);
        for _ in 0..count {
            self.stored_blobs += 1;
            let bytes = body::bytes(SIZE, self.stored_blobs);
            let storing = self.simulator.wallets.store(owner, bytes.clone(), 30);
            blobs.push(Body { id: self.runtime.block_on(storing)?.blob, bytes });
        }
        Ok(blobs)
    }
}
