//! A chart of bars, one for each row: how the edge does beside the peer that sets the mark.

use std::fmt::{self, Write as _};

use crate::hits::outcome::{Outcome, Verdict};

const WIDTH: f64 = 720.0;
/// Where bars begin, right of the names; where the longest one ends, left of its value.
const LEFT: f64 = 190.0;
const RIGHT: f64 = 560.0;
const TOP: f64 = 64.0;
const STEP: f64 = 30.0;
const BAR: f64 = 16.0;

/// A page in the dark shows the picture with the same preference: it brings its own ground, so that it
/// can be read wherever it stands.
const STYLE: &str = "<style>\n\
    text{font:13px system-ui,sans-serif;fill:#1f2328}\n\
    .ground{fill:#fff}.ahead{fill:#1a7f37}.behind{fill:#9a6700}\n\
    .quiet{fill:#59636e;font-size:12px}.line{stroke:#59636e;stroke-dasharray:3 3}\n\
    .mark{stroke:#1f2328;stroke-width:2}\n\
    @media(prefers-color-scheme:dark){text{fill:#f0f6fc}.ground{fill:#0d1117}\
    .ahead{fill:#3fb950}.behind{fill:#d29922}.quiet{fill:#9198a1}.line{stroke:#9198a1}\
    .mark{stroke:#f0f6fc}}\n</style>\n";

/// The chart of all rows that have something to compare.
pub(crate) fn chart(outcomes: &[Outcome]) -> String {
    let bars: Vec<(&str, Verdict)> = outcomes
        .iter()
        .filter_map(|outcome| Some((outcome.row.name(), outcome.verdict?)))
        .collect();
    let mut text = String::new();
    draw(&mut text, &bars).expect("writing to a string succeeds");
    text
}

fn draw(text: &mut String, bars: &[(&str, Verdict)]) -> fmt::Result {
    let ends = bars.iter().flat_map(|(_, verdict)| [verdict.advantage(), target(*verdict)]);
    let longest = ends.fold(1.0, f64::max);
    let (bottom, at) =
        (TOP + STEP * bars.len() as f64, |value: f64| LEFT + (RIGHT - LEFT) * value / longest);
    let height = bottom + 40.0;
    writeln!(
        text,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" \
         width=\"{WIDTH}\" height=\"{height}\" role=\"img\" aria-label=\"{}\">",
        spoken(bars)
    )?;
    write!(
        text,
        "{STYLE}<rect class=\"ground\" width=\"{WIDTH}\" height=\"{height}\"/>\n\
         <text x=\"16\" y=\"26\">Cache hit performance of the edge, \
         relative to other caches</text>\n\
         <text class=\"quiet\" x=\"16\" y=\"46\">Dashed line: the cache named on the right. \
         Solid mark: the target. Longer is better.</text>\n"
    )?;
    for (n, (name, verdict)) in bars.iter().enumerate() {
        bar(text, TOP + STEP * n as f64, name, *verdict, at)?;
    }
    let one = at(1.0);
    writeln!(
        text,
        "<line class=\"line\" x1=\"{one:.1}\" y1=\"{TOP}\" x2=\"{one:.1}\" y2=\"{bottom}\"/>\n\
         <text class=\"quiet\" x=\"{one:.1}\" y=\"{:.1}\" text-anchor=\"middle\">1x</text>\n</svg>",
        bottom + 18.0
    )
}

fn bar(
    text: &mut String,
    top: f64,
    name: &str,
    verdict: Verdict,
    at: impl Fn(f64) -> f64,
) -> fmt::Result {
    let (advantage, mark) = (verdict.advantage(), at(target(verdict)));
    let class = if advantage >= 1.0 { "ahead" } else { "behind" };
    let (base, end) = (top + BAR - 3.0, at(advantage));
    let (from, to) = (top - 3.0, top + BAR + 3.0);
    writeln!(
        text,
        "<text x=\"{:.1}\" y=\"{base:.1}\" text-anchor=\"end\">{name}</text>\n\
         <rect class=\"{class}\" x=\"{LEFT}\" y=\"{top:.1}\" width=\"{:.1}\" height=\"{BAR}\" rx=\"2\"/>\n\
         <line class=\"mark\" x1=\"{mark:.1}\" y1=\"{from:.1}\" x2=\"{mark:.1}\" y2=\"{to:.1}\"/>\n\
         <text x=\"{:.1}\" y=\"{base:.1}\">{advantage:.2}x <tspan class=\"quiet\">{}</tspan></text>",
        LEFT - 10.0,
        end - LEFT,
        end.max(mark).max(at(1.0)) + 8.0,
        verdict.peer.name()
    )
}

/// The target in the unit of the bars.
fn target(verdict: Verdict) -> f64 {
    verdict.promise.advantage(verdict.promise.bound)
}

/// The chart for those who hear it.
fn spoken(bars: &[(&str, Verdict)]) -> String {
    let bars = bars.iter().map(|(name, verdict)| {
        format!("{name} {:.2} times {}", verdict.advantage(), verdict.peer.name())
    });
    format!("Cache hit performance of the edge: {}", bars.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        hits::{outcome::tests::outcome, row::Row},
        target::Target,
    };

    #[test]
    fn each_row_with_a_verdict_is_a_bar() {
        let both: &[(Target, &[f64])] = &[(Target::Edge, &[5.0]), (Target::Varnish, &[10.0])];
        let alone: &[(Target, &[f64])] = &[(Target::Edge, &[5.0])];
        let chart = chart(&[outcome(Row::Hot1m, both), outcome(Row::Range, alone)]);
        assert_eq!(chart.matches("class=\"ahead\"").count(), 1);
        assert!(chart.contains("2.00x") && chart.contains("1 MiB 2.00 times varnish"));
        assert!(!chart.contains(Row::Range.name()));
    }

    #[test]
    fn what_is_behind_looks_so() {
        let costs: &[(Target, &[f64])] = &[(Target::Edge, &[10.0]), (Target::Varnish, &[5.0])];
        assert!(chart(&[outcome(Row::Tls, costs)]).contains("class=\"behind\""));
    }
}
