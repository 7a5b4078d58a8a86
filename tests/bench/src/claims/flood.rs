//! Ten thousand purges a second, and what the viewers of an edge notice of it.

mod fleet;
pub(crate) mod journal;
mod operators;

use std::{thread, time::Duration};

use tokio::runtime::{Builder, Runtime};

use self::{
    fleet::Fleet,
    operators::{Operators, Plan, Purged},
};
use crate::{
    cpu,
    figures::{Figures, Unit, millis, quantile},
    wrk::{self, Load},
};

/// What was promised: purges a second, and percent of the hits.
const PER_SECOND: f64 = 10_000.0;
const HITS_LEFT: f64 = 80.0;

/// What is asked for, so that a purge too few is not for want of asking.
const ASKED: f64 = PER_SECOND * 1.02;

/// Where an edge and its viewers are, and nothing else.
const PROCESSOR: usize = 0;

/// Of the viewers.
const CONNECTIONS: u32 = 64;

/// A running system, and those who purge.
struct Stage {
    fleet: Fleet,
    operators: Operators,
    runtime: Runtime,
    seconds: u32,
}

/// Hits of one edge.
struct Hits {
    load: Load,
    /// Seconds of processor time of the edge and its viewers.
    used: f64,
    /// What others used of their processor, as a share of it.
    foreign: f64,
}

/// Seconds of processor time.
struct Used {
    control_plane: f64,
    /// An edge without viewers.
    edge: f64,
    operators: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let seconds = if is_quick { 2 } else { 10 };
    // Whatever purges is elsewhere: what viewers notice is what their edge does.
    cpu::away_from(PROCESSOR, || {
        let fleet = Fleet::start(true)?;
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let operators = Operators::new(fleet.control_plane.grpc, fleet.control_plane.key())?;
        let stage = Stage { fleet, operators, runtime, seconds };
        Ok(vec![
            stage.flood("one ID per call", 1, Some(ASKED))?,
            stage.flood("one ID per call, unthrottled", 1, None)?,
            stage.flood("ten IDs per call", 10, Some(ASKED / 10.0))?,
        ])
    })
}

impl Stage {
    fn flood(
        &self,
        what: &str,
        ids: u64,
        calls_per_second: Option<f64>,
    ) -> anyhow::Result<Figures> {
        let (time, control_plane) =
            (Duration::from_secs(self.seconds.into()), &self.fleet.control_plane.process);
        let plan = Plan { ids, calls_per_second, time };
        let quiet = self.hits()?;
        let fetches = self.fleet.origin.requests();
        control_plane.forget_peak()?;
        let (start, before) = (control_plane.resident("VmRSS:")?, self.used()?);
        let (purged, during) = thread::scope(|scope| {
            let hits = scope.spawn(|| self.hits());
            let purged = self.runtime.block_on(self.operators.purge(plan));
            let hits = hits.join().expect("wrk is waited for without a panic");
            anyhow::Ok((purged?, hits?))
        })?;
        let used = self.used()?;
        let mut figures = Figures::new(format!("flood: purges on three edges, {what}"));
        purges(&mut figures, ids, purged);
        hits(&mut figures, &quiet, &during);
        let fetches = self.fleet.origin.requests() - fetches;
        figures.note(
            "origin fetches of the cached blob during purges",
            fetches as f64,
            Unit::Count,
        );
        let mut share = |who: &str, before: f64, after: f64| {
            let share = (after - before) / f64::from(self.seconds) * 100.0;
            figures.note(format!("CPU, share of one core: {who}"), share, Unit::Percent);
        };
        share("control plane", before.control_plane, used.control_plane);
        share("edge without viewers", before.edge, used.edge);
        share("purge clients", before.operators, used.operators);
        figures.note("control plane memory, before", start, Unit::MiB);
        let most = control_plane.resident("VmHWM:")?;
        figures.note("control plane memory, peak", most, Unit::MiB);
        Ok(figures)
    }

    fn hits(&self) -> anyhow::Result<Hits> {
        let pid = self.fleet.edges[0].process().pid();
        let used = || anyhow::Ok(cpu::of_tree(pid) + cpu::of_this_and_ended()?.1);
        let (before, busy) = (used()?, cpu::busy(PROCESSOR)?);
        let load = wrk::run_on(PROCESSOR, &self.fleet.hot_url(), CONNECTIONS, self.seconds)?;
        let used = used()? - before;
        let others = cpu::busy(PROCESSOR)? - busy - used;
        Ok(Hits { load, used, foreign: others.max(0.0) / f64::from(self.seconds) })
    }

    fn used(&self) -> anyhow::Result<Used> {
        Ok(Used {
            control_plane: cpu::of_tree(self.fleet.control_plane.process.pid()),
            edge: cpu::of_tree(self.fleet.edges[1].process().pid()),
            operators: cpu::of_this_and_ended()?.0,
        })
    }
}

fn purges(figures: &mut Figures, ids: u64, purged: Purged) {
    let Purged { calls_per_second, millis: mut took, everywhere_after } = purged;
    let per_second = calls_per_second * ids as f64;
    figures.at_least("IDs purged and acknowledged", per_second, PER_SECOND, Unit::PerSecond);
    if ids > 1 {
        figures.note("changes acknowledged", calls_per_second, Unit::PerSecond);
    }
    figures.note("purge call latency, p50", quantile(&mut took, 0.5), Unit::Millis);
    figures.note("purge call latency, p99", quantile(&mut took, 0.99), Unit::Millis);
    let after = millis(everywhere_after);
    figures.note("time from the last call to its complete receipt", after, Unit::Millis);
}

fn hits(figures: &mut Figures, quiet: &Hits, during: &Hits) {
    let (before, meanwhile) = (quiet.load, during.load);
    figures.note("10 KiB hits on one edge, baseline", before.per_second, Unit::PerSecond);
    figures.note("10 KiB hits on one edge, during purges", meanwhile.per_second, Unit::PerSecond);
    let left = meanwhile.per_second / before.per_second * 100.0;
    figures.at_least(
        "hit throughput during purges, relative to baseline",
        left,
        HITS_LEFT,
        Unit::Percent,
    );
    let worth = |hits: &Hits| hits.load.requests as f64 / hits.used;
    let left = worth(during) / worth(quiet) * 100.0;
    figures.note("hits per CPU-second during purges, relative to baseline", left, Unit::Percent);
    figures.note(
        "other processes on the edge's core, baseline",
        quiet.foreign * 100.0,
        Unit::Percent,
    );
    figures.note(
        "other processes on the edge's core, during purges",
        during.foreign * 100.0,
        Unit::Percent,
    );
    figures.note("hit latency p99, baseline", before.p99_ms, Unit::Millis);
    figures.note("hit latency p99, during purges", meanwhile.p99_ms, Unit::Millis);
}
