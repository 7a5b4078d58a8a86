//! A deploy's `_redirects` or `_headers` file, while rules are added and replaced.

use std::collections::{BTreeSet, HashMap};

use super::ineffective;
use crate::{
    Ignored, MAX_FILE, Problem, REDIRECTS, Reason, Rules, Severity,
    convert::ConvertedRule,
    ignored_rules,
    lines::split_lines,
    redirects::MAX_LINE_CHARS,
    to_utf8,
    unsupported::{ErrorRule, describe_effect},
};

pub(super) struct RuleFile<'a> {
    name: &'static str,
    original: &'a [u8],
    lines: Vec<Vec<u8>>,
    is_changed: bool,
    /// The source of each added line, by line number.
    places: HashMap<usize, String>,
}

impl<'a> RuleFile<'a> {
    pub(super) fn new(name: &'static str, original: &'a [u8]) -> Self {
        let mut lines: Vec<_> = split_lines(&to_utf8(original)).map(<[u8]>::to_vec).collect();
        lines.pop_if(|line| line.is_empty());
        let mut is_changed = false;
        // Netlify reads `*` as `/*`, and adapters write it.
        for line in lines.iter_mut().filter(|line| name == REDIRECTS && line.starts_with(b"* ")) {
            line.insert(0, b'/');
            is_changed = true;
        }
        Self { name, original, lines, is_changed, places: HashMap::new() }
    }

    /// Appends the rules that belong in this file.
    pub(super) fn append(&mut self, rules: &[ConvertedRule]) {
        let name = self.name;
        let mut open_block = None;
        for rule in rules.iter().filter(|rule| rule.rule_file == name) {
            // The headers of one entry share their path line.
            let block = rule.text.split_once('\n').map(|(path, _)| (path, &rule.place));
            let continues_block = block.is_some() && block == open_block;
            for line in rule.text.lines().skip(usize::from(continues_block)) {
                self.lines.push(line.as_bytes().to_vec());
                self.places.insert(self.lines.len(), rule.place.clone());
            }
            open_block = block;
            self.is_changed = true;
        }
    }

    /// Adds the file's problems to `problems`, and returns its content without unsupported rules.
    pub(super) fn finish(
        mut self,
        files: &BTreeSet<&str>,
        hosts: &[String],
        problems: &mut Vec<Problem>,
    ) -> Vec<u8> {
        let content = self.content();
        let rules = match self.name {
            REDIRECTS => Rules::parse_for_site(&content, b""),
            _ => Rules::parse_for_site(b"", &content),
        };
        let mut found = ignored_rules(self.name, &content);
        found.extend(ineffective::find(&rules, files, hosts));
        found.sort_by_key(|it| it.line);
        let mut has_replacements = false;
        for ignored in found {
            let mut problem = self.describe(&ignored);
            if let (Severity::Unsupported, Some(number)) = (problem.severity, ignored.line) {
                let effect = self.replace(number, &ignored.reason);
                problem.message = format!("{}; {effect}", problem.message);
                has_replacements = true;
            }
            // The path line has its own problem.
            if ignored.reason != Reason::IgnoredPath {
                problems.push(problem);
            }
        }
        if !has_replacements {
            return content;
        }
        // Unlike the lines that they replace, error rules count toward the limits.
        let content = self.content();
        let over_limit = ignored_rules(self.name, &content)
            .into_iter()
            .filter(|it| matches!(it.reason, Reason::FileTooLarge { .. } | Reason::TooMany { .. }));
        problems.extend(over_limit.map(|ignored| self.describe(&ignored)));
        content
    }

    /// Turns an unsupported line into a comment, behind an error rule if it is a routing rule. Returns the effect on the site.
    fn replace(&mut self, number: usize, reason: &Reason) -> String {
        let line = &mut self.lines[number - 1];
        let original = String::from_utf8_lossy(line).trim().to_owned();
        self.is_changed = true;
        if self.name != REDIRECTS {
            *line = format!("# {original}").into_bytes();
            return describe_effect(&[]);
        }
        let error = ErrorRule::for_line(&original, reason);
        let commented = format!("{} # {original}", error.text());
        let text = if commented.len() <= MAX_LINE_CHARS { commented } else { error.text() };
        *line = text.into_bytes();
        describe_effect(&[error])
    }

    fn describe(&self, ignored: &Ignored) -> Problem {
        let source = ignored.line.and_then(|number| self.places.get(&number));
        let place = match source {
            Some(source) => source.clone(),
            None if ignored.line.is_none() && self.original.len() <= MAX_FILE => {
                format!("{} with its converted rules", self.name)
            }
            None => ignored.place(self.name),
        };
        Problem { severity: ignored.reason.severity(), place, message: ignored.reason.to_string() }
    }

    fn content(&self) -> Vec<u8> {
        // An oversized file has no lines, and must not turn into a valid one.
        if !self.is_changed || self.original.len() > MAX_FILE {
            return self.original.to_vec();
        }
        let mut content = self.lines.join(&b'\n');
        content.push(b'\n');
        content
    }
}
