//! An index of rules by path pattern.

use std::{collections::HashMap, iter};

use super::{RequestUrl, pattern::PathPattern};

/// Rules in file order. Exact paths use a hash lookup; only patterns are scanned linearly.
#[derive(Debug)]
pub(super) struct RuleTable<T> {
    rules: Vec<(PathPattern, T)>,
    /// Indexes of the rules for each exact path, without its trailing slash.
    exact: HashMap<Box<str>, Vec<usize>>,
    /// Indexes of all other rules.
    patterns: Vec<usize>,
}

impl<T> Default for RuleTable<T> {
    fn default() -> Self {
        Self { rules: Vec::new(), exact: HashMap::new(), patterns: Vec::new() }
    }
}

impl<T> RuleTable<T> {
    pub(super) fn len(&self) -> usize {
        self.rules.len()
    }

    pub(super) fn add(&mut self, pattern: PathPattern, rule: T) {
        let at = self.rules.len();
        match pattern.exact_path() {
            Some(path) => self.exact.entry(path.into()).or_default().push(at),
            None => self.patterns.push(at),
        }
        self.rules.push((pattern, rule));
    }

    /// Returns all rules in order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(PathPattern, T)> {
        self.rules.iter()
    }

    /// Returns the most recently added rule.
    pub(super) fn last_mut(&mut self) -> Option<&mut T> {
        self.rules.last_mut().map(|(_, rule)| rule)
    }

    /// Returns a lazy iterator over the rules that match a URL, in order.
    pub(super) fn matching(&self, url: RequestUrl<'_>) -> impl Iterator<Item = &(PathPattern, T)> {
        let path = url.path;
        let key = path.strip_suffix('/').unwrap_or(path);
        let mut exact = self.exact.get(key).into_iter().flatten().copied().peekable();
        let mut patterns = self.patterns.as_slice();
        iter::from_fn(move || {
            let next = exact.peek().copied();
            while let Some((at, others)) = patterns.split_first()
                && next.is_none_or(|next| *at < next)
            {
                patterns = others;
                let rule = &self.rules[*at];
                if rule.0.matches(path) {
                    return Some(rule);
                }
            }
            exact.next().map(|at| &self.rules[at])
        })
        .filter(move |(pattern, _)| pattern.matches_origin(&url))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_come_in_their_order_however_they_are_found() {
        let mut table = RuleTable::default();
        for (at, path) in ["/a", "/*", "/b", "/a/", "/:x", "/c/*", "/a"].into_iter().enumerate() {
            table.add(PathPattern::parse(path).unwrap(), at);
        }
        let places =
            |path: &str| table.matching(path.into()).map(|(_, at)| *at).collect::<Vec<_>>();
        assert_eq!(places("a"), [0, 1, 3, 4, 6]);
        assert_eq!(places("a/"), [0, 1, 3, 4, 6]);
        assert_eq!(places("c/d"), [1, 5]);
        assert_eq!(places(""), [1]);
    }
}
