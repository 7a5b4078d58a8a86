//! Misses, each of another blob, beside other caches.

use std::{fmt::Write as _, fs, time::Duration};

use anyhow::{Context, ensure};

use crate::{
    contender::Contender,
    cpu,
    figures::{Figures, KeyResult, Unit, quantile},
    origin::{Origin, unchecked},
    process::pause,
    target::{Surroundings, Target, certificate::Certificate},
    wrk,
};

const SIZE: usize = 10_240;
const CONNECTIONS: u32 = 64;

/// Whom the edge is to match. It coalesces as the edge does; HAProxy, which is faster, does not.
const MATCHED: Target = Target::TrafficServer;

/// Target for the edge's misses per CPU-second, relative to a peer's.
const MIN_EFFICIENCY: f64 = 1.1;

/// Who else takes part, in this order in each round.
const OTHERS: [Target; 4] =
    [Target::TrafficServer, Target::Nginx, Target::Varnish, Target::Haproxy];

/// Nothing is checked, as others check nothing; and one origin serves all that is asked for.
const TABLES: &str = "[fetch]\norigin_rate = 1000000\nmax_per_origin = 1024\n\
    [verify]\nmode = \"off\"\n";

/// What one run of one target came to.
#[derive(Debug, Clone, Copy)]
struct Cold {
    per_second: f64,
    /// Requests for a second of the server's processor time.
    per_cpu_second: f64,
    p99_ms: f64,
    /// Cores that something else used of the server's processor.
    foreign: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let (rounds, seconds) = if is_quick { (1, 1) } else { (5, 1) };
    // The server that is measured has processor 0, everything else the other.
    cpu::pinned_to(1, || {
        let certificate = Certificate::new()?;
        let origin = Origin::start(unchecked(SIZE))?;
        let around =
            Surroundings { origin: origin.port, sizes: &[SIZE], certificate: &certificate };
        let mut runs: Vec<(Target, Vec<Cold>)> = Vec::new();
        for target in [Target::Edge].into_iter().chain(OTHERS) {
            runs.push((target, Vec::new()));
        }
        for _ in 0..rounds {
            for (target, colds) in &mut runs {
                // The edge has another configuration than for hits.
                let server = Contender::start(*target, &around, TABLES);
                match server.and_then(|server| calm(&server, &origin, seconds)) {
                    Ok(cold) => colds.push(cold),
                    Err(error) if *target == Target::Edge => return Err(error),
                    Err(error) => eprintln!("skipping {}: {error:#}", target.name()),
                }
            }
        }
        Ok(vec![figures(runs)?])
    })
}

/// The same server again, if something else used its processor meanwhile.
fn calm(server: &Contender, origin: &Origin, seconds: u32) -> anyhow::Result<Cold> {
    let mut number = 0;
    cpu::undisturbed(
        |cold: &Cold| cold.foreign,
        || {
            number += 2;
            run(server, origin, number, seconds)
        },
    )
}

/// A second that does not count, then the seconds that do; each of them asks for other blobs.
fn run(server: &Contender, origin: &Origin, number: u64, seconds: u32) -> anyhow::Result<Cold> {
    let (pid, url) =
        (server.pid(), format!("http://127.0.0.1:{}{}", server.port(), server.folder()));
    load(&url, number, 1)?;
    // What the last requests of the warm-up began is over by then.
    pause(Duration::from_millis(200));
    let (fetches, used, busy) = (origin.requests(), cpu::Stopwatch::start(pid), cpu::busy(0)?);
    let load = load(&url, number + 1, seconds)?;
    let used = used.seconds()?;
    let foreign = (cpu::busy(0)? - busy - used).max(0.0) / f64::from(seconds);
    let fetches = origin.requests() - fetches;
    ensure!(fetches >= load.requests, "{fetches} fetches for {} misses", load.requests);
    let per_cpu_second = load.requests as f64 / used;
    Ok(Cold { per_second: load.per_second, per_cpu_second, p99_ms: load.p99_ms, foreign })
}

/// Asks for blobs that no other run asks for.
fn load(url: &str, run: u64, seconds: u32) -> anyhow::Result<wrk::Load> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("cold.lua");
    let path = url.splitn(4, '/').nth(3).context("the URL has no path")?;
    fs::write(&file, script(&format!("/{path}"), run))?;
    wrk::run_script(url, &file, CONNECTIONS, seconds)
}

/// Ids of 43 digits of base64url, the last of which stands for four bits. What is random in them spreads
/// them over tables of hashes as ids of blobs are; the number keeps them apart.
fn script(path: &str, run: u64) -> String {
    let mut text = String::new();
    writeln!(text, "math.randomseed({})\nlocal n = 0", run + 1).expect("a string takes it");
    text + &format!(
        "local random, format = math.random, string.format\n\
         request = function()\n\
           n = n + 1\n\
           local r = format(\"%08x%08x%08x\", random(0, 2147483647), random(0, 2147483647), random(0, 2147483647))\n\
           return wrk.format(nil, format(\"{path}%s%08x{run:08x}AAA\", r, n))\n\
         end\n"
    )
}

fn figures(runs: Vec<(Target, Vec<Cold>)>) -> anyhow::Result<Figures> {
    let title = "cold: 10 KiB misses, one core, verification off, 64 connections";
    let mut figures = Figures::new(title);
    let middle = |colds: &[Cold], of: fn(&Cold) -> f64| {
        quantile(&mut colds.iter().map(of).collect::<Vec<_>>(), 0.5)
    };
    let ran: Vec<_> = runs.into_iter().filter(|(_, colds)| !colds.is_empty()).collect();
    let of = |target| ran.iter().find(|(other, _)| *other == target).map(|(_, colds)| colds);
    let edge = of(Target::Edge).context("the edge did not run")?;
    let efficiency = |colds: &[Cold]| middle(colds, |cold| cold.per_cpu_second);
    let summary = |(target, colds): &(Target, Vec<Cold>)| {
        format!("{} {:.0}", target.name(), efficiency(colds))
    };
    if let Some(matched) = of(MATCHED) {
        let name = MATCHED.name();
        let what = format!("requests per CPU-second, edge relative to {name}");
        figures.at_least(what, efficiency(edge) / efficiency(matched), MIN_EFFICIENCY, Unit::Times);
        let all = ran.iter().map(summary).collect::<Vec<_>>().join(", ");
        figures.detail(format!("relative to {name}, which also coalesces misses: {all}"));

        let rate = |colds: &[Cold]| middle(colds, |cold| cold.per_second);
        let what = format!("requests per second, edge relative to {name}");
        figures.at_least(what, rate(edge) / rate(matched), 1.0, Unit::Times);
    }
    let peers = ran.iter().filter(|(target, _)| target.is_peer());
    if let Some(best) = peers.max_by(|a, b| efficiency(&a.1).total_cmp(&efficiency(&b.1))) {
        let what = "requests per CPU-second, edge relative to the best peer";
        figures.at_least(what, efficiency(edge) / efficiency(&best.1), MIN_EFFICIENCY, Unit::Times);
        figures.key_result(KeyResult::Misses);
        figures.detail(summary(best));
    }
    let mut foreign = 0.0_f64;
    for (target, colds) in &ran {
        let name = target.name();
        let speed = middle(colds, |cold| cold.per_second);
        figures.note(format!("{name}: misses"), speed, Unit::PerSecond);
        let worth = middle(colds, |cold| cold.per_cpu_second);
        figures.note(format!("{name}: misses per CPU-second"), worth, Unit::Count);
        figures.note(format!("{name}: p99"), middle(colds, |cold| cold.p99_ms), Unit::Millis);
        foreign = colds.iter().map(|cold| cold.foreign).fold(foreign, f64::max);
    }
    figures.note("other processes on the server's core, max", foreign * 100.0, Unit::Percent);
    Ok(figures)
}
