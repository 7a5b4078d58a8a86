//! Hot hits: every target in turn, round by round, so that a drifting machine hurts all alike.

mod nginx_buffers;
mod outcome;
mod question;
pub(crate) mod row;

use std::{collections::HashMap, time::Duration};

use anyhow::Context;
use serde::Serialize;

use crate::{
    body::{self, Body},
    cpu::{self, Stopwatch},
    figures::Figures,
    h2load,
    hits::{
        question::{Examiner, Question},
        row::Row,
    },
    target::{self, Running, Surroundings, Target, certificate::Certificate},
    wrk,
};

/// Load on each server and workload before the first round.
const WARM_UP: Duration = Duration::from_millis(200);

/// What is to be measured.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) rounds: usize,
    pub(crate) time: Duration,
    pub(crate) connections: u32,
    pub(crate) rows: Vec<Row>,
    pub(crate) targets: Vec<Target>,
}

/// One target, one row, one round.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Cell {
    pub(crate) target: Target,
    pub(crate) row: Row,
    pub(crate) round: usize,
    pub(crate) per_second: f64,
    /// Latency, where the load generator tells it.
    pub(crate) p99_ms: Option<f64>,
    /// The server's CPU time per hit.
    pub(crate) cpu_micros: f64,
    /// The load generator's CPU time per hit.
    pub(crate) client_cpu_micros: f64,
    /// How much of its processor the server used.
    pub(crate) busy: f64,
    /// Cores that something else used of the server's processor meanwhile.
    pub(crate) foreign: f64,
    /// Whether the origin was asked meanwhile: then these were not all hits.
    pub(crate) fetched: bool,
}

/// A target that is left out of a row.
#[derive(Debug, Clone)]
pub(crate) struct Absence {
    pub(crate) row: Row,
    pub(crate) target: Target,
    pub(crate) why: String,
}

/// A target that takes part in a row.
#[derive(Debug)]
struct Contest<'a> {
    row: Row,
    target: &'a Running,
    question: Question,
}

/// All that runs.
struct Field {
    origin: Running,
    certificate: Certificate,
    bodies: HashMap<usize, Body>,
    running: Vec<Running>,
    absences: Vec<Absence>,
}

/// Measures everything. A peer that fails is left out of the row; where the edge does, all ends.
pub(crate) fn run(plan: &Plan) -> anyhow::Result<(Vec<Figures>, Vec<Cell>)> {
    let mut field = Field::start(plan)?;
    let mut absences = std::mem::take(&mut field.absences);
    let mut contests = field.contests(plan, &mut absences)?;
    for contest in &mut contests {
        nginx_buffers::select(contest, plan, &field).context("cannot tune nginx's buffers")?;
    }
    let mut cells = Vec::new();
    for round in 0..plan.rounds {
        eprintln!("hits: round {} of {}", round + 1, plan.rounds);
        for contest in &contests {
            let (row, target) = (contest.row, contest.target.target());
            let is_absent = absences.iter().any(|it| (it.row, it.target) == (row, target));
            if is_absent || !outcome::runs_in_round(round, row, target, &cells) {
                continue;
            }
            match contest.measure(plan, round, &field) {
                Ok(cell) => cells.push(cell),
                Err(error) if target != Target::Edge => {
                    absences.push(Absence { row, target, why: format!("{error:#}") });
                }
                Err(error) => return Err(error),
            }
        }
        // Alternates which server of a pair goes first.
        contests.reverse();
    }
    for Absence { row, target, why } in &absences {
        eprintln!("hits: {}: skipped {}: {why}", row.name(), target.name());
    }
    Ok((outcome::figures(plan, &cells, &absences), cells))
}

impl Field {
    /// Starts all targets, and has each of them hold all bodies. One that cannot be started is absent.
    fn start(plan: &Plan) -> anyhow::Result<Self> {
        let mut sizes: Vec<usize> = plan.rows.iter().map(|row| row.size()).collect();
        sizes.sort_unstable();
        sizes.dedup();
        let bodies: HashMap<usize, Body> =
            sizes.iter().map(|size| (*size, body::of(*size))).collect();
        let (origin, certificate) = (target::start_origin(&sizes)?, Certificate::new()?);
        let around =
            Surroundings { origin: origin.port(), sizes: &sizes, certificate: &certificate };
        let (mut running, mut absences) = (Vec::new(), Vec::new());
        for target in &plan.targets {
            match target.start(&around) {
                Ok(started) => running.push(started),
                Err(error) if target.is_peer() => {
                    eprintln!("skipping {}: {error:#}", target.name());
                    let why = format!("{error:#}");
                    absences.extend(plan.rows.iter().map(|row| Absence {
                        row: *row,
                        target: *target,
                        why: why.clone(),
                    }));
                }
                Err(error) => return Err(error),
            }
        }
        for (started, body) in running.iter().flat_map(|it| bodies.values().map(move |b| (it, b))) {
            let name = started.target().name();
            started.warm(body).with_context(|| format!("cannot warm the cache of {name}"))?;
        }
        Ok(Self { origin, certificate, bodies, running, absences })
    }

    /// Who takes part in what, row by row: each answers rightly once, before it is timed.
    fn contests(
        &self,
        plan: &Plan,
        absences: &mut Vec<Absence>,
    ) -> anyhow::Result<Vec<Contest<'_>>> {
        let examiner = Examiner::new(&self.certificate)?;
        let mut contests = Vec::new();
        for row in &plan.rows {
            let body = &self.bodies[&row.size()];
            for running in &self.running {
                let target = running.target();
                let question = match row.impossible_for(target) {
                    Some(why) => Err(anyhow::anyhow!(why)),
                    None => examiner.question(*row, running.url(row.door(), body), body),
                };
                match question {
                    Ok(question) => contests.push(Contest { row: *row, target: running, question }),
                    Err(error) if target == Target::Edge => return Err(error),
                    Err(error) => {
                        absences.push(Absence { row: *row, target, why: format!("{error:#}") });
                    }
                }
            }
        }
        Ok(contests)
    }
}

impl Contest<'_> {
    fn measure(&self, plan: &Plan, round: usize, field: &Field) -> anyhow::Result<Cell> {
        if round == 0 {
            self.load(plan, &field.certificate, WARM_UP)?;
        }
        let factor = self.row.time_factor();
        let fetches = field.origin.fetches()?;
        let (_, client_before) = cpu::of_this_and_ended()?;
        let (stopwatch, busy) = (Stopwatch::start(self.target.pid()), cpu::busy(0)?);
        let load = self.load(plan, &field.certificate, plan.time * factor)?;
        let (used, seconds) = (stopwatch.seconds()?, (plan.time * factor).as_secs_f64());
        let foreign = (cpu::busy(0)? - busy - used).max(0.0) / seconds;
        let (_, client_after) = cpu::of_this_and_ended()?;
        Ok(Cell {
            target: self.target.target(),
            row: self.row,
            round,
            per_second: load.per_second,
            p99_ms: load.p99_ms,
            cpu_micros: used * 1e6 / load.hits.max(1.0),
            client_cpu_micros: (client_after - client_before) * 1e6 / load.hits.max(1.0),
            busy: used / seconds,
            foreign,
            fetched: field.origin.fetches()? != fetches,
        })
    }

    fn load(&self, plan: &Plan, certificate: &Certificate, time: Duration) -> anyhow::Result<Load> {
        let Question { url, header } = &self.question;
        if self.row.door().is_http2() {
            let h2load::Load { requests, per_second } = h2load::run(url, time)?;
            return Ok(Load { hits: requests as f64, per_second, p99_ms: None });
        }
        let header = header.as_ref().map(|(name, value)| format!("{name}: {value}"));
        let (header, openssl) = (header.as_deref(), certificate.client());
        let load = wrk::run_with(url, header, &openssl, plan.connections, time)?;
        let hits = if self.row.is_large() {
            load.bytes / self.row.size() as f64
        } else {
            load.requests as f64
        };
        Ok(Load { hits, per_second: load.per_second, p99_ms: Some(load.p99_ms) })
    }
}

/// The result of either load generator.
struct Load {
    hits: f64,
    per_second: f64,
    p99_ms: Option<f64>,
}
