//! Compares the edge's CPU time per hit with the best peer's, round by round.

use crate::{
    cpu,
    figures::{Figures, KeyResult, Rounds, Unit},
    hits::{Absence, Cell, Plan, row::Row},
    target::Target,
};

/// Number of rounds that run every server. Later rounds run only the edge and the best peers.
const SCREENING_ROUNDS: usize = 3;

/// Number of peers that continue after the screening rounds.
const FINALISTS: usize = 2;

/// Returns whether `target` runs workload `row` in a round, given the earlier results.
pub(super) fn runs_in_round(round: usize, row: Row, target: Target, cells: &[Cell]) -> bool {
    round < SCREENING_ROUNDS || target == Target::Edge || finalists(row, cells).contains(&target)
}

/// Returns the peers that used the least CPU time in the screening rounds.
fn finalists(row: Row, cells: &[Cell]) -> Vec<Target> {
    let screening = cells.iter().filter(|cell| cell.round < SCREENING_ROUNDS).cloned();
    let screening: Vec<Cell> = screening.collect();
    let peers = Target::ALL.into_iter().filter(|target| target.is_peer());
    let mut peers: Vec<Series<'_>> =
        peers.filter_map(|peer| Series::new(row, peer, &screening)).collect();
    peers.sort_by(|a, b| a.cpu().median().total_cmp(&b.cpu().median()));
    peers.iter().take(FINALISTS).map(|peer| peer.target).collect()
}

/// The rounds of one workload on one server.
struct Series<'a> {
    target: Target,
    cells: Vec<&'a Cell>,
}

impl<'a> Series<'a> {
    fn new(row: Row, target: Target, cells: &'a [Cell]) -> Option<Self> {
        let cells: Vec<&Cell> =
            cells.iter().filter(|cell| (cell.row, cell.target) == (row, target)).collect();
        (!cells.is_empty()).then_some(Self { target, cells })
    }

    fn values(&self, value: fn(&Cell) -> f64) -> Rounds {
        Rounds(self.cells.iter().map(|cell| value(cell)).collect())
    }

    fn cpu(&self) -> Rounds {
        self.values(|cell| cell.cpu_micros)
    }

    /// Returns the CPU time of both ends. Loopback charges part of the work of sending a large body to the reader.
    fn cpu_with_client(&self) -> Rounds {
        self.values(|cell| cell.cpu_micros + cell.client_cpu_micros)
    }

    /// Returns the reason to distrust this series, as a suffix, or an empty string.
    fn warning(&self) -> &'static str {
        if self.cells.iter().any(|cell| cell.fetched) {
            " (not all hits)"
        } else if cpu::is_disturbed_by(self.values(|cell| cell.foreign).median()) {
            " (noisy)"
        } else {
            ""
        }
    }

    fn summary(&self) -> String {
        format!("{} {:.1} µs{}", self.target.name(), self.cpu().median(), self.warning())
    }
}

/// Returns a table of every server for each workload, then the table of ratios.
pub(super) fn figures(plan: &Plan, cells: &[Cell], absences: &[Absence]) -> Vec<Figures> {
    let mut tables: Vec<Figures> = plan.rows.iter().map(|row| by_server(*row, cells)).collect();
    let mut ratios = Figures::new("hits: CPU time per memory hit, relative to the best peer");
    for row in &plan.rows {
        compare(&mut ratios, *row, cells, absences);
    }
    tables.push(ratios);
    tables
}

fn by_server(row: Row, cells: &[Cell]) -> Figures {
    let mut figures = Figures::new(format!("hits: CPU time per hit, {}", row.name()));
    for series in Target::ALL.into_iter().filter_map(|target| Series::new(row, target, cells)) {
        figures.note(series.target.name(), series.cpu().median(), Unit::Micros);
        figures.spread(&series.cpu());
        let rate = series.values(|cell| cell.per_second).median();
        let busy = series.values(|cell| cell.busy).median() * 100.0;
        let p99 = series.values(|cell| cell.p99_ms.unwrap_or(0.0)).median();
        let p99 = if p99 > 0.0 { format!(", p99 {p99:.2} ms") } else { String::new() };
        figures.detail(format!("{rate:.0}/s, {busy:.0}% of its core{p99}{}", series.warning()));
    }
    figures
}

/// Adds the ratio to the finalist that makes the edge look worst.
fn compare(figures: &mut Figures, row: Row, cells: &[Cell], absences: &[Absence]) {
    let Some(edge) = Series::new(row, Target::Edge, cells) else { return };
    let peers = finalists(row, cells).into_iter().filter_map(|peer| Series::new(row, peer, cells));
    let ratios = peers.map(|peer| (edge.cpu().relative_to(&peer.cpu()), peer));
    let Some((ratio, peer)) = ratios.max_by(|a, b| a.0.median().total_cmp(&b.0.median())) else {
        return figures.context(
            format!("{}, no peer", row.name()),
            edge.cpu().median(),
            Unit::Micros,
        );
    };
    figures.result(row.name(), ratio.median(), row.max_ratio(), Unit::Times);
    figures.spread(&ratio);
    let skipped = absences.iter().filter(|it| it.row == row && it.target.is_peer());
    let skipped: Vec<&str> = skipped.map(|absence| absence.target.name()).collect();
    let mut detail = format!("{}, {}", edge.summary(), peer.summary());
    if row.is_large() {
        let total = edge.cpu_with_client().relative_to(&peer.cpu_with_client()).median();
        detail += &format!("; {total:.2}x including the client");
    }
    if !skipped.is_empty() {
        detail += &format!("; skipped: {}", skipped.join(", "));
    }
    figures.detail(detail);
    match row {
        Row::H2Tls10k => figures.key_result(KeyResult::SmallHit),
        Row::Tls10m => figures.key_result(KeyResult::LargeTlsHit),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(costs: &[(Target, &[f64])]) -> Vec<Cell> {
        let cell = |target, round, cpu_micros| Cell {
            target,
            row: Row::Hot1k,
            round,
            per_second: 1.0,
            p99_ms: None,
            cpu_micros,
            client_cpu_micros: 10.0,
            busy: 1.0,
            foreign: 0.0,
            fetched: false,
        };
        let series = costs.iter().flat_map(|(target, rounds)| {
            rounds.iter().enumerate().map(|(round, cost)| cell(*target, round, *cost))
        });
        series.collect()
    }

    fn compared(cells: &[Cell]) -> String {
        let mut figures = Figures::new("hits");
        compare(&mut figures, Row::Hot1k, cells, &[]);
        figures.to_string()
    }

    #[test]
    fn the_ratio_is_the_median_of_paired_rounds_against_the_best_peer() {
        let mut cells = cells(&[
            (Target::Edge, &[8.0, 18.0, 6.0, 24.0, 32.0]),
            (Target::Nginx, &[9.0, 19.0, 9.0, 90.0, 90.0]),
            (Target::Haproxy, &[10.0, 20.0, 10.0, 40.0, 40.0]),
            (Target::Varnish, &[30.0, 30.0, 30.0]),
            (Target::Ceiling, &[1.0, 1.0, 1.0]),
        ]);
        let text = compared(&cells);
        assert!(text.contains("0.80x (0.60–0.80)"), "{text}");
        assert!(text.contains("missed  wcdn edge 18.0 µs, HAProxy 20.0 µs"), "{text}");

        let running = |round| Target::ALL.map(|it| runs_in_round(round, Row::Hot1k, it, &cells));
        assert_eq!(running(2), [true; 7]);
        assert_eq!(running(3), [true, true, false, true, false, false, false]);

        cells[0].fetched = true;
        cells[10..13].iter_mut().for_each(|cell| cell.foreign = 0.2);
        assert!(compared(&cells).contains("(not all hits), HAProxy 20.0 µs (noisy)"));
    }

    #[test]
    fn client_cpu_is_shown_for_large_bodies_but_does_not_decide_the_target() {
        let mut cells = cells(&[(Target::Edge, &[7.0]), (Target::Nginx, &[10.0])]);
        cells.iter_mut().for_each(|cell| cell.row = Row::Tls10m);
        let mut figures = Figures::new("hits");
        compare(&mut figures, Row::Tls10m, &cells, &[]);
        assert!(figures.to_string().contains("0.85x including the client"), "{figures}");
        assert_eq!(figures.verdicts().collect::<Vec<_>>(), [true]);
    }

    #[test]
    fn no_target_is_reported_without_a_peer() {
        let text = compared(&cells(&[(Target::Edge, &[1.0])]));
        assert!(text.contains("1 KiB, no peer") && !text.contains('≤'), "{text}");
    }
}
