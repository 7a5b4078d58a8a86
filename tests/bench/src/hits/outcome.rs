//! What a row came to: each target over its rounds, and the edge beside its target.

use crate::{
    hits::{
        Absence, Cell, Plan,
        row::{Measure, Promise, Row},
    },
    target::Target,
};

/// How much of its core a server uses at least where it, and not the client, is the bottleneck.
const SATURATED: f64 = 0.95;

/// One row, all targets.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) row: Row,
    pub(crate) standings: Vec<Standing>,
    /// Who is left out, and why.
    pub(crate) absent: Vec<(Target, String)>,
    /// Nothing, where the edge or all that it is compared with did not take part.
    pub(crate) verdict: Option<Verdict>,
}

/// One target in one row: medians over its rounds.
#[derive(Debug)]
pub(crate) struct Standing {
    pub(crate) target: Target,
    pub(crate) version: String,
    pub(crate) per_second: f64,
    /// Milliseconds of processor time for a thousand requests.
    pub(crate) cpu: f64,
    pub(crate) p50: Option<f64>,
    pub(crate) p99: Option<f64>,
    /// How much of its processor the server used.
    pub(crate) busy: f64,
    /// From the least to the most processor time of a round, as a share of the median; nothing, of one.
    pub(crate) spread: Option<f64>,
    /// Rounds that do not count, since something else used the server's processor meanwhile; all do where
    /// there is no other.
    pub(crate) excluded: usize,
    is_disturbed: bool,
    /// Whether the origin was asked in any round.
    pub(crate) fetched: bool,
}

/// The edge beside the peer that sets the mark.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Verdict {
    pub(crate) promise: Promise,
    pub(crate) peer: Target,
    pub(crate) ratio: f64,
    /// Whether something else used the processor of either.
    pub(crate) is_disturbed: bool,
}

impl Verdict {
    pub(crate) fn is_met(self) -> bool {
        self.promise.is_met_by(self.ratio)
    }

    /// How much better than the peer.
    pub(crate) fn advantage(self) -> f64 {
        self.promise.advantage(self.ratio)
    }
}

impl Outcome {
    pub(crate) fn new(row: Row, plan: &Plan, cells: &[Cell], absences: &[Absence]) -> Self {
        let absent: Vec<(Target, String)> = absences
            .iter()
            .filter(|absence| absence.row == row)
            .map(|absence| (absence.target, absence.why.clone()))
            .collect();
        let takes_part = |target: &&Target| absent.iter().all(|(other, _)| other != *target);
        let standings: Vec<Standing> = plan
            .targets
            .iter()
            .filter(takes_part)
            .filter_map(|target| Standing::new(*target, row, cells))
            .collect();
        Self { row, verdict: verdict(row, &standings), standings, absent }
    }

    /// Requests a second of the edge, as a multiple of those of the fastest peer, whatever either costs.
    pub(crate) fn throughput(&self) -> Option<f64> {
        let here = self.standings.iter().find(|standing| standing.target == Target::Edge)?;
        let peers = self.standings.iter().filter(|standing| standing.target.is_peer());
        Some(here.per_second / peers.map(|peer| peer.per_second).reduce(f64::max)?)
    }

    /// The processor time of the cheapest of the other caches.
    pub(crate) fn cheapest_peer(&self) -> Option<f64> {
        let peers = self.standings.iter().filter(|standing| standing.target.is_peer());
        peers.map(|standing| standing.cpu).reduce(f64::min)
    }
}

fn verdict(row: Row, standings: &[Standing]) -> Option<Verdict> {
    let mut promise = row.promise();
    let here = standings.iter().find(|standing| standing.target == Target::Edge)?;
    if promise.measure == Measure::PerSecond && here.busy < SATURATED {
        promise.measure = Measure::PerCpuSecond;
    }
    let peers = standings.iter().filter(|standing| promise.is_about(standing.target));
    let (there, ratio) = match promise.measure {
        Measure::Cpu => {
            let there = peers.min_by(|a, b| a.cpu.total_cmp(&b.cpu))?;
            (there, here.cpu / there.cpu)
        }
        Measure::PerCpuSecond => {
            let there = peers.min_by(|a, b| a.cpu.total_cmp(&b.cpu))?;
            (there, there.cpu / here.cpu)
        }
        Measure::PerSecond => {
            let there = peers.max_by(|a, b| a.per_second.total_cmp(&b.per_second))?;
            (there, here.per_second / there.per_second)
        }
    };
    let is_disturbed = here.is_disturbed() || there.is_disturbed();
    Some(Verdict { promise, peer: there.target, ratio, is_disturbed })
}

impl Standing {
    fn new(target: Target, row: Row, cells: &[Cell]) -> Option<Self> {
        let mut cells: Vec<&Cell> =
            cells.iter().filter(|cell| cell.target == target && cell.row == row).collect();
        let (fetched, rounds) = (cells.iter().any(|cell| cell.fetched), cells.len());
        let is_disturbed = cells.iter().all(|cell| cell.is_disturbed());
        if !is_disturbed {
            cells.retain(|cell| !cell.is_disturbed());
        }
        let all = |of: fn(&Cell) -> f64| cells.iter().map(|cell| of(cell)).collect::<Vec<f64>>();
        let known = |of: fn(&Cell) -> Option<f64>| {
            median(cells.iter().filter_map(|cell| of(cell)).collect())
        };
        let costs = all(|cell| cell.cpu_ms_per_1k);
        let (least, most) =
            (costs.iter().copied().reduce(f64::min)?, costs.iter().copied().reduce(f64::max)?);
        let cpu = median(costs)?;
        Some(Self {
            target,
            version: target.version(),
            per_second: median(all(|cell| cell.per_second))?,
            cpu,
            p50: known(|cell| cell.p50_ms),
            p99: known(|cell| cell.p99_ms),
            busy: median(all(|cell| cell.busy))?,
            spread: (cells.len() > 1).then(|| (most - least) / cpu),
            excluded: rounds - cells.len(),
            is_disturbed,
            fetched,
        })
    }

    /// Whether something else used much of the server's processor in every round.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.is_disturbed
    }

    /// What is to be said of it, if anything.
    pub(crate) fn mark(&self) -> &'static str {
        match (self.is_disturbed(), self.fetched) {
            (_, true) => "! not all hits",
            (true, _) => "~ noisy",
            _ => "",
        }
    }
}

fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    match values.len() {
        0 => None,
        odd if odd % 2 == 1 => Some(values[middle]),
        _ => Some(f64::midpoint(values[middle - 1], values[middle])),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A row in which each of these targets used so much processor time, in rounds.
    pub(crate) fn outcome(row: Row, costs: &[(Target, &[f64])]) -> Outcome {
        of(row, &cells(row, costs))
    }

    fn of(row: Row, cells: &[Cell]) -> Outcome {
        let mut targets: Vec<Target> = cells.iter().map(|cell| cell.target).collect();
        targets.dedup();
        let plan = Plan { rounds: 3, seconds: 1, connections: 1, rows: vec![row], targets };
        Outcome::new(row, &plan, cells, &[])
    }

    fn cells(row: Row, costs: &[(Target, &[f64])]) -> Vec<Cell> {
        let cell = |target: Target, round: usize, cpu_ms_per_1k: f64| Cell {
            target,
            row,
            round,
            requests: 1,
            per_second: 1e6 / cpu_ms_per_1k,
            p50_ms: None,
            p99_ms: None,
            cpu_ms_per_1k,
            busy: 1.0,
            foreign: 0.0,
            fetched: false,
        };
        costs
            .iter()
            .flat_map(|(target, rounds)| {
                rounds.iter().enumerate().map(|(n, cost)| cell(*target, n, *cost))
            })
            .collect()
    }

    #[test]
    fn rounds_that_were_disturbed_count_only_where_there_is_no_other() {
        let costs: &[(Target, &[f64])] = &[(Target::Edge, &[9.0, 30.0]), (Target::Nginx, &[5.0])];
        let mut cells = cells(Row::Hot1k, costs);
        (cells[1].foreign, cells[2].foreign) = (0.2, 0.2);
        let standings = of(Row::Hot1k, &cells).standings;
        let facts = |it: &Standing| (it.cpu, it.excluded, it.is_disturbed());
        assert_eq!(facts(&standings[0]), (9.0, 1, false));
        assert_eq!(facts(&standings[1]), (5.0, 0, true));
    }

    #[test]
    fn where_the_edge_waits_for_the_client_processor_time_is_compared() {
        let costs: &[(Target, &[f64])] =
            &[(Target::Edge, &[10.0]), (Target::Nginx, &[5.0]), (Target::Varnish, &[8.0])];
        let mut cells = cells(Row::Hot10m, costs);
        cells[1].per_second = 1.0;
        let verdict = of(Row::Hot10m, &cells).verdict.unwrap();
        assert_eq!((verdict.peer, verdict.ratio), (Target::Varnish, 0.8));
        cells[0].busy = 0.9;
        let verdict = of(Row::Hot10m, &cells).verdict.unwrap();
        assert_eq!((verdict.peer, verdict.ratio), (Target::Nginx, 0.5));
        assert_eq!(verdict.promise.measure, Measure::PerCpuSecond);
    }

    #[test]
    fn the_median_is_the_middle_one() {
        assert_eq!(median(vec![3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(vec![4.0, 1.0, 2.0, 3.0]), Some(2.5));
        assert_eq!(median(vec![]), None);
    }

    #[test]
    fn small_hits_are_compared_with_haproxy_alone() {
        let costs: &[(Target, &[f64])] = &[
            (Target::Edge, &[9.0, 30.0, 8.0]),
            (Target::Nginx, &[5.0]),
            (Target::Haproxy, &[10.0]),
        ];
        let verdict = outcome(Row::Hot1k, costs).verdict.unwrap();
        assert_eq!((verdict.peer, verdict.ratio), (Target::Haproxy, 0.9));
        assert!(verdict.is_met() && verdict.advantage() > 1.1);
    }

    #[test]
    fn other_hits_are_compared_with_the_fastest_peer() {
        let costs: &[(Target, &[f64])] = &[
            (Target::Edge, &[10.0]),
            (Target::Nginx, &[5.0, 4.0, 6.0]),
            (Target::Haproxy, &[10.0]),
            (Target::Ceiling, &[1.0]),
        ];
        let outcome = outcome(Row::Hot1m, costs);
        let verdict = outcome.verdict.unwrap();
        assert_eq!((verdict.peer, verdict.ratio), (Target::Nginx, 0.5));
        assert!(!verdict.is_met());
        assert_eq!(outcome.standings[1].spread, Some(0.4));
        assert_eq!(outcome.standings[0].spread, None);
    }

    #[test]
    fn alone_there_is_nothing_to_compare_with() {
        assert!(outcome(Row::Tls, &[(Target::Edge, &[1.0])]).verdict.is_none());
    }
}
