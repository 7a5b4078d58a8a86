//! Rewrites with exceptions, such as Vercel's `/((?!api/).*)`.
//!
//! Each exception becomes a rule that returns the 404 page, ahead of the rewrite. On the previous host, its paths went on to
//! later rules, so those rules move ahead of it.

use std::mem;

use super::{Conversion, ConvertedRule};
use crate::{Problem, REDIRECTS, Severity, pattern::PathPattern, redirects::NOT_FOUND_TARGET};

/// The cost of comparing a rule with an exception, in addition to their text.
const COMPARISON_COST: usize = 8;

struct Exception {
    /// Its index among the rules.
    position: usize,
    pattern: PathPattern,
    place: String,
}

/// Adds an exception for the rewrite that follows.
pub(super) fn add(source: &str, out: &mut Conversion) {
    out.redirect([source, NOT_FOUND_TARGET, "404"]);
}

/// Moves each rule that lies within an earlier exception ahead of it, and reports those that only overlap one.
pub(super) fn reorder(out: &mut Conversion) {
    let mut exceptions: Vec<Exception> = Vec::new();
    let mut ranked = Vec::new();
    for (position, rule) in mem::take(&mut out.rules).into_iter().enumerate() {
        let mut words = rule.text.split(' ').filter(|_| rule.rule_file == REDIRECTS);
        let source = words.next().unwrap_or_default();
        if !out.budget.spend(exceptions.len() * (source.len() + COMPARISON_COST)) {
            return;
        }
        let mut ahead_of = None;
        if let Some(pattern) = PathPattern::parse(source) {
            let overlapping: Vec<_> = exceptions
                .iter()
                .filter(|it| it.place != rule.place && overlaps(&it.pattern, &pattern))
                .collect();
            if let Some(first) = overlapping.first() {
                let is_one_entry = overlapping.iter().all(|it| it.place == first.place);
                if is_one_entry && contains(&first.pattern, &pattern) {
                    ahead_of = Some(first.position);
                } else {
                    out.problems.push(overlap_problem(&rule, first));
                }
            }
            if words.next() == Some(NOT_FOUND_TARGET) {
                exceptions.push(Exception { position, pattern, place: rule.place.clone() });
            }
        }
        ranked.push((ahead_of.map_or((position, 1), |exception| (exception, 0)), rule));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    out.rules = ranked.into_iter().map(|(_, rule)| rule).collect();
}

fn overlap_problem(rule: &ConvertedRule, exception: &Exception) -> Problem {
    Problem {
        severity: Severity::Unsupported,
        place: rule.place.clone(),
        message: format!(
            "the rule cannot apply to the paths that {} excludes; if accepted, those paths get \
             status 404",
            exception.place
        ),
    }
}

/// Returns whether a path may match both patterns.
fn overlaps(one: &PathPattern, other: &PathPattern) -> bool {
    match (one.exact_path(), other.exact_path()) {
        (Some(path), _) => other.matches(path),
        (_, Some(path)) => one.matches(path),
        (None, None) => {
            one.literal_prefix().starts_with(other.literal_prefix())
                || other.literal_prefix().starts_with(one.literal_prefix())
        }
    }
}

/// Returns whether an exception matches every path of a pattern that overlaps it.
fn contains(exception: &PathPattern, pattern: &PathPattern) -> bool {
    let prefix = exception.literal_prefix();
    // No pattern spells out a control character, so only one that accepts any text matches these.
    let matches_whole_prefix =
        || ["\u{1}", "\u{1}/\u{1}"].iter().all(|end| exception.matches(&format!("{prefix}{end}")));
    pattern.exact_path().is_some()
        || pattern.literal_prefix().starts_with(prefix) && matches_whole_prefix()
}
