//! Selection of the best rule that matches a path.

use std::{cell::OnceCell, collections::HashMap};

use super::Pattern;

/// Maximum number of routes in a site, and separately of redirects.
pub const MAX_RULES: usize = 20_000;

/// Maximum number of legacy routes with two stars, each of which scans the whole path. If the text between the stars
/// contains a `.`, the route counts once per character of that text.
pub const MAX_TWO_STAR_ROUTES: usize = 200;

/// Estimated bytes per rule in addition to its text.
const RULE_OVERHEAD_BYTES: usize = 224;

/// Rules in order of precedence.
#[derive(Debug)]
pub(super) struct RuleTable<T> {
    rules: Vec<(Pattern, T)>,
    /// Positions of the rules without a star, by their text. Large sites list a route for every page.
    by_text: HashMap<Box<str>, usize>,
    /// Positions of the rules that are not literal, in ascending order.
    wildcards: Vec<usize>,
}

impl<T> RuleTable<T> {
    /// Builds a table from rules in on-chain order, which breaks ties. Rules beyond a limit are omitted.
    pub(super) fn new(rules: impl Iterator<Item = (Pattern, T)>) -> Self {
        let mut budget = MAX_TWO_STAR_ROUTES;
        let fits = |(pattern, _): &(Pattern, T)| {
            budget.checked_sub(pattern.search_cost()).inspect(|rest| budget = *rest).is_some()
        };
        let mut rules: Vec<(Pattern, T)> = rules.filter(fits).take(MAX_RULES).collect();
        rules.sort_by_key(|(pattern, _)| pattern.precedence());
        let (mut by_text, mut wildcards) = (HashMap::new(), Vec::new());
        for (position, (pattern, _)) in rules.iter().enumerate() {
            if !pattern.text().contains('*') {
                by_text.entry(pattern.text().into()).or_insert(position);
            }
            if !pattern.is_literal() {
                wildcards.push(position);
            }
        }
        Self { rules, by_text, wildcards }
    }

    pub(super) fn len(&self) -> usize {
        self.rules.len()
    }

    /// Estimates the memory usage in bytes. `action_bytes` returns the heap size of one action.
    pub(super) fn size(&self, action_bytes: impl Fn(&T) -> usize) -> usize {
        let rule_bytes = |(pattern, action): &(Pattern, T)| {
            RULE_OVERHEAD_BYTES + 2 * pattern.text().len() + action_bytes(action)
        };
        self.rules.iter().map(rule_bytes).sum()
    }

    /// Returns the action of the matching rule with the highest precedence.
    pub(super) fn best_match(&self, path: &str) -> Option<&T> {
        if self.rules.is_empty() {
            return None;
        }
        let exact = self.by_text.get(path).copied();
        let segments = OnceCell::new();
        let wildcards = self.wildcards.iter().copied();
        let better = wildcards
            .take_while(|position| exact.is_none_or(|exact| *position < exact))
            .find(|position| self.rules[*position].0.matches(path, &segments));
        better.or(exact).map(|position| &self.rules[position].1)
    }
}
