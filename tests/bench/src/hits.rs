//! Hot hits: every target in turn, round by round, so that a drifting machine hurts all alike.

pub(crate) mod outcome;
mod question;
pub(crate) mod row;

use std::{collections::HashMap, time::Duration};

use anyhow::Context;
use serde::Serialize;

use crate::{
    body::{self, Body},
    cpu, h2load,
    hits::{
        outcome::Outcome,
        question::{Examiner, Question},
        row::Row,
    },
    process,
    target::{self, Running, Surroundings, Target, certificate::Certificate},
    wrk,
};

/// What is to be measured.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) rounds: usize,
    pub(crate) seconds: u32,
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
    pub(crate) requests: u64,
    pub(crate) per_second: f64,
    /// Latency, where the load generator tells it.
    pub(crate) p50_ms: Option<f64>,
    pub(crate) p99_ms: Option<f64>,
    /// Milliseconds of the server's processor time for a thousand requests.
    pub(crate) cpu_ms_per_1k: f64,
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
pub(crate) fn run(plan: &Plan) -> anyhow::Result<(Vec<Outcome>, Vec<Cell>)> {
    let mut field = Field::start(plan)?;
    let mut absences = std::mem::take(&mut field.absences);
    let contests = field.contests(plan, &mut absences)?;
    let mut cells = Vec::new();
    for round in 0..plan.rounds {
        for contest in &contests {
            let (row, target) = (contest.row, contest.target.target());
            if absences.iter().any(|absence| (absence.row, absence.target) == (row, target)) {
                continue;
            }
            let measure = || contest.measure(plan, round, &field);
            match cpu::undisturbed(|cell: &Cell| cell.foreign, measure) {
                Ok(cell) => {
                    cell.tell();
                    cells.push(cell);
                }
                Err(error) if target.is_peer() => {
                    absences.push(Absence { row, target, why: format!("{error:#}") });
                }
                Err(error) => return Err(error),
            }
        }
    }
    let outcomes = plan.rows.iter().map(|row| Outcome::new(*row, plan, &cells, &absences));
    Ok((outcomes.collect(), cells))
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
                    None => examiner.question(*row, running, body),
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
        let pid = self.target.pid();
        self.load(plan, &field.certificate, 1)?;
        process::pause(Duration::from_millis(100));
        let fetches = field.origin.fetches()?;
        let (server, busy) = (cpu::of_tree(pid), cpu::busy(0)?);
        let load = self.load(plan, &field.certificate, plan.seconds)?;
        let server = cpu::of_tree(pid) - server;
        let foreign = (cpu::busy(0)? - busy - server).max(0.0) / f64::from(plan.seconds);
        Ok(Cell {
            target: self.target.target(),
            row: self.row,
            round,
            requests: load.requests,
            per_second: load.per_second,
            p50_ms: load.latency.map(|(p50, _)| p50),
            p99_ms: load.latency.map(|(_, p99)| p99),
            cpu_ms_per_1k: server * 1e6 / load.requests.max(1) as f64,
            busy: server / f64::from(plan.seconds),
            foreign,
            fetched: field.origin.fetches()? != fetches,
        })
    }

    fn load(&self, plan: &Plan, certificate: &Certificate, seconds: u32) -> anyhow::Result<Load> {
        let Question { url, header } = &self.question;
        if self.row == Row::H2c {
            let h2load::Load { requests, per_second } = h2load::run(url, seconds)?;
            return Ok(Load { requests, per_second, latency: None });
        }
        let header = header.as_ref().map(|(name, value)| format!("{name}: {value}"));
        let (header, openssl) = (header.as_deref(), certificate.client());
        let load = wrk::run_with(url, header, &openssl, plan.connections, seconds)?;
        let wrk::Load { requests, per_second, p50_ms, p99_ms } = load;
        Ok(Load { requests, per_second, latency: Some((p50_ms, p99_ms)) })
    }
}

/// What either load generator measured; the latency is the median and that of one in a hundred.
struct Load {
    requests: u64,
    per_second: f64,
    latency: Option<(f64, f64)>,
}

impl Cell {
    /// Whether something else used much of the server's processor.
    pub(crate) fn is_disturbed(&self) -> bool {
        cpu::is_disturbed_by(self.foreign)
    }

    /// Says how far the run is.
    fn tell(&self) {
        eprintln!(
            "round {} {:<16} {:<12} {:>9.0} req/s {:>8.2} CPU-ms/1k",
            self.round + 1,
            self.row.name(),
            self.target.name(),
            self.per_second,
            self.cpu_ms_per_1k
        );
    }
}
