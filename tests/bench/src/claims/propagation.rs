//! How fast an event is everywhere, and known to be: on a network like the world's, and without one.

mod cluster;

use std::{process, time::Duration};

use futures_util::future::try_join_all;
use tokio::{
    runtime::Builder,
    time::{Instant, sleep},
};
use wcdn_tests::wan::Weather;

use self::cluster::{Cluster, timer_overshoot};
use crate::{
    cpu,
    figures::{Figures, KeyResult, Unit, millis, quantile},
};

/// Between one event and the next.
const PAUSE: Duration = Duration::from_millis(70);

/// The highest p99 in milliseconds, until every edge has applied a purge and until its receipt is complete.
#[derive(Debug, Clone, Copy)]
struct Targets {
    applied: f64,
    receipt: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(all(is_quick))
}

async fn all(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let events = if is_quick { 20 } else { 150 };
    let nodes = if is_quick { 10 } else { 100 };
    let mut tables = Vec::new();
    let mut figures = Figures::new("propagation: three regions, 20 to 120 ms apart");
    let targets = (!is_quick).then_some(Targets { applied: 250.0, receipt: 450.0 });
    for (loss, events, targets) in [(0.01, events, targets), (0.20, events.min(50), None)] {
        let what = format!("{nodes} edges, {:.0} % loss", loss * 100.0);
        let weather = Some(Weather::three_regions(loss));
        cell(&mut figures, &what, nodes, weather, events, targets).await?;
    }
    tables.push(figures);
    let mut figures = Figures::new("propagation: loopback");
    cell(&mut figures, &format!("{nodes} edges, no loss"), nodes, None, events, None).await?;
    tables.push(figures);
    tables.push(partition(if is_quick { 6 } else { 30 }, if is_quick { 2 } else { 10 }).await?);
    tables.push(idle(nodes, if is_quick { 2 } else { 20 }).await?);
    Ok(tables)
}

async fn cell(
    figures: &mut Figures,
    what: &str,
    nodes: usize,
    weather: Option<Weather>,
    events: usize,
    targets: Option<Targets>,
) -> anyhow::Result<()> {
    let cluster = Cluster::start(nodes, weather).await?;
    let (mut complete, mut receipt) = (Vec::new(), Vec::new());
    let (sent, began) = (cluster.bytes_sent()?, Instant::now());
    let used = cpu::of_tree(process::id());
    let shared = &cluster;
    let purges = (0..events).map(|n| async move {
        sleep(PAUSE.mul_f64(n as f64)).await;
        shared.purge().await
    });
    for took in try_join_all(purges).await? {
        complete.push(millis(took.complete));
        receipt.push(millis(took.receipt));
    }
    let seconds = began.elapsed().as_secs_f64();
    let per_node = |sum: f64| sum / seconds / (nodes + 1) as f64;
    let late = quantile(&mut timer_overshoot().await, 0.99);
    let mut row = |label: &str, times: &mut [f64], limit: Option<f64>| {
        figures.result(format!("{what}: {label} p99"), quantile(times, 0.99), limit, Unit::Millis);
        let p50 = quantile(times, 0.5);
        figures.detail(format!("p50 {p50:.0} ms, max {:.0} ms", quantile(times, 1.0)));
    };
    row("applied", &mut complete, targets.map(|it| it.applied));
    row("receipt", &mut receipt, targets.map(|it| it.receipt));
    if targets.is_some() {
        figures.key_result(KeyResult::Purge);
    }
    figures.note(format!("{what}: timer delay p99"), late, Unit::Millis);
    let bytes = per_node(cluster.bytes_sent()? - sent);
    figures.note(format!("{what}: traffic sent per edge"), bytes / 1e3, Unit::KilobytesPerSecond);
    let cores = per_node(cpu::of_tree(process::id()) - used) * 100.0;
    figures.note(format!("{what}: CPU per edge, with network simulation"), cores, Unit::Percent);
    cluster.stop().await;
    Ok(())
}

/// Half of the nodes are cut off while things happen.
async fn partition(nodes: usize, seconds: u64) -> anyhow::Result<Figures> {
    let cluster = Cluster::start(nodes, Some(Weather::fine())).await?;
    let away: Vec<usize> = (nodes / 2 + 1..=nodes).collect();
    cluster.take_log_away(true);
    cluster.wan()?.isolate(&away);
    let mut last = cluster.commit();
    for _ in 0..seconds * 2 {
        sleep(Duration::from_millis(500)).await;
        last = cluster.commit();
    }
    // What was pushed last is not on its way any more when the network heals.
    sleep(Duration::from_millis(730)).await;
    cluster.take_log_away(false);
    cluster.wan()?.heal();
    let healed = Instant::now();
    let took = cluster.applied(last.0, healed).await?;
    let title = format!("propagation: half of {nodes} edges partitioned for {seconds} s");
    let mut figures = Figures::new(title);
    figures.at_most(
        "time to converge after the partition heals",
        millis(took),
        150.0,
        Unit::Millis,
    );
    cluster.stop().await;
    Ok(figures)
}

/// What it costs when nothing happens.
async fn idle(nodes: usize, seconds: u64) -> anyhow::Result<Figures> {
    let cluster = Cluster::start(nodes, None).await?;
    // What the nodes say while they find each other is over by then.
    sleep(Duration::from_secs(3)).await;
    let (sent, used) = (cluster.bytes_sent()?, cpu::of_tree(process::id()));
    let began = Instant::now();
    sleep(Duration::from_secs(seconds)).await;
    let per_node = |sum: f64| sum / began.elapsed().as_secs_f64() / (nodes + 1) as f64;
    let bytes = per_node(cluster.bytes_sent()? - sent);
    let cores = per_node(cpu::of_tree(process::id()) - used) * 100.0;
    let mut figures = Figures::new(format!("propagation: {nodes} idle edges"));
    figures.context("traffic sent per edge", bytes / 1e3, Unit::KilobytesPerSecond);
    figures.context("CPU per edge, share of one core", cores, Unit::Percent);
    cluster.stop().await;
    Ok(figures)
}
