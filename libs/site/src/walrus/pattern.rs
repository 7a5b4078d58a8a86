//! The two pattern syntaxes of the reference portal: globs, and legacy route patterns.

use std::{cell::OnceCell, cmp::Reverse};

use super::MAX_PATH_BYTES;

/// Characters that make the reference portal skip a legacy pattern, which it compiles as a regular expression.
const REGEX_CHARS: [char; 12] = ['(', ')', '[', ']', '{', '}', '+', '?', '^', '$', '|', '\\'];

/// A valid pattern.
#[derive(Debug)]
pub(crate) struct Pattern {
    text: Box<str>,
    syntax: Syntax,
    precedence: Precedence,
}

/// The order among matching patterns; the lowest wins. It consists of a length and a number of stars.
type Precedence = (Reverse<usize>, usize);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// `*` matches within one segment, and a `**` segment matches any number of segments.
    Glob,
    /// `*` matches any text, and `.` matches any one character.
    Legacy,
}

impl Pattern {
    /// Parses a glob. It may have one `*` per segment, and one segment that is `**`.
    pub(crate) fn glob(text: &str) -> Option<Self> {
        let double_stars = text.split('/').filter(|segment| *segment == "**").count();
        let is_valid = text.len() <= MAX_PATH_BYTES
            && double_stars <= 1
            && text.split('/').all(|segment| segment == "**" || count_stars(segment) <= 1);
        is_valid.then(|| {
            let stars = count_stars(text);
            let literal_chars = text.encode_utf16().count() - stars - double_stars;
            let precedence = (Reverse(literal_chars), stars);
            Self { text: text.into(), syntax: Syntax::Glob, precedence }
        })
    }

    /// Parses a route as a glob, in which a trailing `*` still matches subfolders.
    pub(super) fn glob_route(text: &str) -> Option<Self> {
        match text.strip_suffix("/*") {
            _ if text == "*" => Self::glob("/**"),
            Some(folder) if !text.contains("**") => Self::glob(&format!("{folder}/**/*")),
            _ => Self::glob(text),
        }
    }

    /// Parses a route in the legacy syntax. That allows two stars at most, so a route with more is read as a glob.
    pub(crate) fn legacy_route(text: &str) -> Option<Self> {
        let precedence = (Reverse(text.encode_utf16().count()), 0);
        if count_stars(text) > 2 {
            return Some(Self { precedence, ..Self::glob(text)? });
        }
        let is_valid = text.len() <= MAX_PATH_BYTES && !text.contains(REGEX_CHARS);
        is_valid.then(|| Self { text: text.into(), syntax: Syntax::Legacy, precedence })
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn is_glob(&self) -> bool {
        self.syntax == Syntax::Glob
    }

    pub(crate) fn precedence(&self) -> Precedence {
        self.precedence
    }

    /// Returns whether the pattern matches only its own text.
    pub(super) fn is_literal(&self) -> bool {
        !(self.text.contains('*') || self.syntax == Syntax::Legacy && self.text.contains('.'))
    }

    /// Returns the cost of the search that the text between two stars needs, in passes over the path.
    pub(crate) fn search_cost(&self) -> usize {
        match (self.syntax, count_stars(&self.text)) {
            (Syntax::Legacy, 2) => {
                let middle = self.text.split('*').nth(1).filter(|it| it.contains('.'));
                middle.map_or(1, |it| it.chars().count())
            }
            _ => 0,
        }
    }

    /// Matches a whole path. `segments` caches the split path for the next glob.
    pub(crate) fn matches<'a>(&self, path: &'a str, segments: &OnceCell<Vec<&'a str>>) -> bool {
        match self.syntax {
            Syntax::Glob => {
                matches_glob(&self.text, segments.get_or_init(|| path.split('/').collect()))
            }
            Syntax::Legacy => matches_legacy(&self.text, path).is_some(),
        }
    }
}

fn count_stars(text: &str) -> usize {
    text.matches('*').count()
}

fn matches_glob(pattern: &str, segments: &[&str]) -> bool {
    let (mut parts, mut segments) = (pattern.split('/'), segments.iter());
    let matches = |part: &str, segment: Option<&&str>| match (segment, part.split_once('*')) {
        (None, _) => false,
        (Some(segment), None) => *segment == part,
        (Some(segment), Some((start, end))) => {
            segment.strip_prefix(start).is_some_and(|rest| rest.ends_with(end))
        }
    };
    while let Some(part) = parts.next() {
        if part == "**" {
            return parts.rev().all(|part| matches(part, segments.next_back()));
        }
        if !matches(part, segments.next()) {
            return false;
        }
    }
    segments.next().is_none()
}

/// Returns `Some` if a pattern with at most two stars matches the whole path.
fn matches_legacy(pattern: &str, path: &str) -> Option<()> {
    let mut rest = path.chars();
    let mut parts = pattern.chars();
    loop {
        match parts.next() {
            None => return rest.next().is_none().then_some(()),
            Some('*') => break,
            Some(expected) => match_char(expected, rest.next())?,
        }
    }
    let (middle, end) = parts.as_str().split_once('*').unwrap_or(("", parts.as_str()));
    end.chars().rev().try_for_each(|expected| match_char(expected, rest.next_back()))?;
    if !middle.contains('.') {
        return rest.as_str().contains(middle).then_some(());
    }
    loop {
        let mut candidate = rest.clone();
        if middle.chars().all(|expected| match_char(expected, candidate.next()).is_some()) {
            return Some(());
        }
        rest.next()?;
    }
}

fn match_char(expected: char, found: Option<char>) -> Option<()> {
    (found? == expected || expected == '.').then_some(())
}
