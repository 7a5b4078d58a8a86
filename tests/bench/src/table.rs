//! Hot hits as a person reads them in a terminal.

use std::fmt::{self, Write as _};

use crate::hits::outcome::{Outcome, Standing};

/// A table for each row, and what the edge's share of it came to.
pub(crate) fn text(outcomes: &[Outcome]) -> String {
    let mut text = String::new();
    for outcome in outcomes {
        one(&mut text, outcome).expect("writing to a string succeeds");
    }
    text.push_str(
        "Values are medians across rounds. The ratio is CPU time relative to the most efficient other \
         cache.\n~: other processes used over 10% of the server's core in every round.\nThe server runs one \
         worker on core 0; the client and the origin run on core 1.\n",
    );
    text
}

fn one(text: &mut String, outcome: &Outcome) -> fmt::Result {
    writeln!(
        text,
        "cache hits: {}\n  {:<12} {:<8} {:>9} {:>11} {:>7} {:>7} {:>6} {:>9} {:>9}",
        outcome.row.name(),
        "",
        "version",
        "req/s",
        "CPU-ms/1k",
        "ratio",
        "spread",
        "core",
        "p50 ms",
        "p99 ms"
    )?;
    let cheapest = outcome.cheapest_peer();
    for Standing { target, version, per_second, cpu, p50, p99, busy, spread, .. } in
        &outcome.standings
    {
        let ratio = cheapest.map_or_else(|| "-".to_owned(), |best| format!("{:.2}x", cpu / best));
        write!(
            text,
            "  {:<12} {version:<8} {per_second:>9.0} {cpu:>11.2} {ratio:>7} {:>7} {:>5.0}%",
            target.name(),
            percent(*spread),
            busy * 100.0
        )?;
        writeln!(text, " {:>9} {:>9}", millis(*p50), millis(*p99))?;
    }
    remarks(text, outcome)?;
    writeln!(text)
}

/// Who was disturbed, who is left out, and whether the edge met its target.
fn remarks(text: &mut String, outcome: &Outcome) -> fmt::Result {
    for standing in outcome.standings.iter().filter(|standing| !standing.mark().is_empty()) {
        writeln!(text, "  {}: {}", standing.target.name(), standing.mark())?;
    }
    for (target, why) in &outcome.absent {
        writeln!(text, "  skipped {}: {why}", target.name())?;
    }
    if let Some(verdict) = outcome.verdict {
        let met = if verdict.is_met() { "met" } else { "missed" };
        let (of, peer) = (verdict.promise.of(), verdict.peer.name());
        let (ratio, bound) = (verdict.ratio, verdict.promise.bound());
        writeln!(text, "  {of} ({peer}): {ratio:.2}x, target {bound}, {met}")?;
    }
    Ok(())
}

/// A latency, where there is one.
pub(crate) fn millis(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.3}"))
}

/// A share, where there is one.
pub(crate) fn percent(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{:.0} %", value * 100.0))
}
