//! How late hits are at half of the most that an edge can do, in quiet and during a storm of misses.

pub(super) mod open_loop;

use std::{
    collections::HashMap,
    fs,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use tokio::time::Instant;
use wcdn_walrus::Encoding;

use self::open_loop::{Answers, Client, Plan};
use crate::{
    body::{self, Body},
    cpu,
    edge::{Edge, Setup},
    figures::{Figures, Unit, quantile},
    origin::{self, Origin},
    process::wait_until,
    viewer::Viewer,
    wrk,
};

const SIZE: usize = 10_240;

/// Connections of the load that finds out what the most is.
const CONNECTIONS: u32 = 64;

/// Connections to ask for the hot blob by, enough that one is idle whenever a request is due.
const VIEWERS: usize = 256;

/// Viewers of blobs that nobody has, and blobs for each second of them.
const STORMERS: usize = 16;
const COLD_PER_SECOND: usize = 40;

/// How long the edge is busy without a pause at the end, and how many blobs are asked for meanwhile.
const FULL_SECONDS: u32 = 5;
const FULL_COLD: usize = 100;

/// What was promised: milliseconds at half load, and how many times as many during the storm.
const P99: f64 = 0.5;
const DURING: f64 = 2.0;

/// Blobs that are checked at least while hits take the whole core: it is slow then, but goes on.
const CHECKED: f64 = 1.0;

const TABLES: &str = "[fetch]\norigin_rate = 1000000\n";

/// Milliseconds of hits, and what else is to be known of one round.
struct Round {
    quiet: Answers,
    during: Answers,
    /// Of the quiet time, the percent that the edge waited for its processor: somebody else had it.
    waited: f64,
    storm: Storm,
}

/// Misses beside something else.
struct Storm {
    misses_per_second: f64,
    /// Of the time of that, the percent that there were misses.
    lasted: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let (rounds, seconds) = if is_quick { (1, 2) } else { (5, 3) };
    let during = rounds * usize::try_from(seconds)? * COLD_PER_SECOND;
    let bodies = bodies(1 + during + FULL_COLD)?;
    let hot = format!("/cdn/{}", bodies[0].id);
    let cold: Vec<String> = bodies[1..].iter().map(|body| format!("/cdn/{}", body.id)).collect();
    // The edge has processor 0, its checks included; everything else has the other.
    cpu::pinned_to(1, || {
        let held: HashMap<String, Bytes> =
            bodies.into_iter().map(|body| (body.id.to_string(), body.bytes)).collect();
        let origin = Origin::start(move |_, id, stream| origin::send(stream, held.get(id)))?;
        let setup = Setup { origins: vec![origin.port], tables: TABLES, is_pinned: true };
        let edge = Edge::start(&setup)?;
        warm(&edge, &hot)?;
        let url = format!("http://127.0.0.1:{}{hot}", edge.port);
        let most = wrk::run(&url, CONNECTIONS, 2)?.per_second;
        let mut all = Vec::new();
        let (cold, last) = cold.split_at(during);
        for cold in cold.chunks(during / rounds) {
            let plan = Plan {
                port: edge.port,
                path: &hot,
                size: SIZE,
                connections: VIEWERS,
                per_second: most / 2.0,
                time: Duration::from_secs(seconds),
            };
            all.push(round(&edge, &plan, cold)?);
        }
        let checked = checked_when_full(&edge, &url, last)?;
        Ok(vec![figures(most, &all, checked)])
    })
}

/// True blobs of the public networks; each takes tens of milliseconds to be named.
fn bodies(count: usize) -> anyhow::Result<Vec<Body>> {
    let threads = thread::available_parallelism()?.get();
    let mine = |first: usize| (first..count).step_by(threads);
    Ok(thread::scope(|scope| {
        let threads: Vec<_> = (0..threads)
            .map(|first| {
                let name = |n: usize| body::numbered(Encoding::PUBLIC, SIZE, n as u64);
                scope.spawn(move || mine(first).map(name).collect::<Vec<Body>>())
            })
            .collect();
        threads.into_iter().flat_map(|it| it.join().expect("naming does not panic")).collect()
    }))
}

fn warm(edge: &Edge, hot: &str) -> anyhow::Result<()> {
    let mut viewer = Viewer::connect(edge.port)?;
    viewer.get(hot)?;
    let again = viewer.get(hot)?;
    ensure!(again.header("x-cache") == "HIT", "the edge did not cache the test blob");
    Ok(())
}

fn round(edge: &Edge, plan: &Plan<'_>, cold: &[String]) -> anyhow::Result<Round> {
    // Checks that were put off during the last storm: some dozens, of a thread that yields to all others.
    let is_quiet = || edge.metric("wcdn_verify_queue", "").is_ok_and(|waiting| waiting == 0.0);
    ensure!(
        (0..6).any(|_| wait_until("the verification queue is empty", is_quiet).is_ok()),
        "the verification queue did not drain"
    );
    let mut client = Client::connect(plan)?;
    let (began, before) = (Instant::now(), waited(edge.process().pid())?);
    let quiet = client.ask()?;
    let waited = waited(edge.process().pid())? - before;
    let waited = waited / began.elapsed().as_secs_f64() * 100.0;
    let (during, storm) = amid_misses(edge.port, cold, || client.ask())?;
    Ok(Round { quiet, during, waited, storm })
}

/// Does something while viewers ask for blobs that nobody has.
fn amid_misses<T>(
    port: u16,
    cold: &[String],
    work: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, Storm)> {
    let (is_over, misses, next) = (AtomicBool::new(false), AtomicU64::new(0), AtomicU64::new(0));
    thread::scope(|scope| {
        let viewers: Vec<_> = (0..STORMERS)
            .map(|_| scope.spawn(|| rage(port, cold, &next, &misses, &is_over)))
            .collect();
        let began = Instant::now();
        let done = work();
        let took = began.elapsed().as_secs_f64();
        let misses_per_second = misses.load(Relaxed) as f64 / took;
        is_over.store(true, Relaxed);
        let mut lasted = 0.0_f64;
        for viewer in viewers {
            let ended = viewer.join().expect("a viewer does not panic")?;
            lasted = lasted.max((ended - began).as_secs_f64().min(took) / took * 100.0);
        }
        Ok((done?, Storm { misses_per_second, lasted }))
    })
}

/// Blobs found to be themselves while the edge answers as many hits as it can; of that time, the percent that
/// there were misses.
fn checked_when_full(edge: &Edge, url: &str, cold: &[String]) -> anyhow::Result<(f64, f64)> {
    let checked = || edge.metric("wcdn_verifications_total", "result=\"match\"");
    let load = || {
        let before = checked()?;
        wrk::run(url, CONNECTIONS, FULL_SECONDS)?;
        Ok(checked()? - before)
    };
    let (count, storm) = amid_misses(edge.port, cold, load)?;
    Ok((count, storm.lasted))
}

/// Seconds that the threads of a process could have run, and did not.
fn waited(pid: u32) -> anyhow::Result<f64> {
    let mut nanos = 0;
    for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
        let text = fs::read_to_string(thread?.path().join("schedstat"))?;
        let second = text.split(' ').nth(1).and_then(|field| field.parse::<u64>().ok());
        nanos += second.context("cannot parse schedstat")?;
    }
    Ok(nanos as f64 / 1e9)
}

/// Asks for one cold blob after the other, each of which one viewer alone asks for. When it ended:
/// on a busy machine hits may take longer than there are blobs.
fn rage(
    port: u16,
    cold: &[String],
    next: &AtomicU64,
    misses: &AtomicU64,
    is_over: &AtomicBool,
) -> anyhow::Result<Instant> {
    let mut viewer = Viewer::connect(port)?;
    while !is_over.load(Relaxed) {
        let number = usize::try_from(next.fetch_add(1, Relaxed))?;
        let Some(path) = cold.get(number) else { break };
        let answer = viewer.get(path)?;
        ensure!(answer.header("x-source") == "walrus", "{path} was not a cache miss");
        misses.fetch_add(1, Relaxed);
    }
    Ok(Instant::now())
}

fn figures(most: f64, rounds: &[Round], (checked, lasted): (f64, f64)) -> Figures {
    let title = "half: 10 KiB hits at half of peak throughput, open loop, edge on one core";
    let mut figures = Figures::new(title);
    let middle =
        |of: &dyn Fn(&Round) -> f64| quantile(&mut rounds.iter().map(of).collect::<Vec<_>>(), 0.5);
    figures.note("peak throughput, 64 connections", most, Unit::PerSecond);
    let rate = middle(&|round| round.quiet.per_second);
    figures.note("achieved rate at half load", rate, Unit::PerSecond);
    figures.note("p50", middle(&|round| of(&round.quiet, 0.5)), Unit::Millis);
    let quiet = middle(&|round| of(&round.quiet, 0.99));
    figures.at_most("p99", quiet, P99, Unit::Millis);
    let waited = middle(&|round| round.waited);
    figures.note("share of time the edge waited for the CPU", waited, Unit::Percent);
    let rate = middle(&|round| round.storm.misses_per_second);
    figures.note("miss rate during the miss storm", rate, Unit::PerSecond);
    let stormed = middle(&|round| round.storm.lasted);
    figures.note("share of the run covered by the storm", stormed, Unit::Percent);
    let rate = middle(&|round| round.during.per_second);
    figures.note("achieved hit throughput during the storm", rate, Unit::PerSecond);
    figures.note("p50 during the storm", middle(&|round| of(&round.during, 0.5)), Unit::Millis);
    let during = middle(&|round| of(&round.during, 0.99));
    figures.note("p99 during the storm", during, Unit::Millis);
    let share = middle(&|round| interrupted(&round.quiet));
    figures.note("samples dropped (client preempted), baseline", share, Unit::Percent);
    let share = middle(&|round| interrupted(&round.during));
    figures.note("samples dropped (client preempted), during the storm", share, Unit::Percent);
    figures.at_most(
        "p99 during the storm, relative to baseline",
        during / quiet,
        DURING,
        Unit::Times,
    );
    let title = format!("blobs verified in {FULL_SECONDS} s while hits saturate the core");
    figures.at_least(title, checked, CHECKED, Unit::Count);
    figures.note("share of that time with misses in flight", lasted, Unit::Percent);
    figures
}

fn of(answers: &Answers, share: f64) -> f64 {
    quantile(&mut answers.millis.clone(), share)
}

/// Of a hundred requests, those that do not count.
fn interrupted(answers: &Answers) -> f64 {
    let all = answers.millis.len() + answers.interrupted;
    answers.interrupted as f64 / all as f64 * 100.0
}
