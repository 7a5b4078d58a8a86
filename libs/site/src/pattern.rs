//! Path patterns of rules: `/blog`, `/blog/*`, `/:year/:month`, `/*.js`.

use std::mem;

use percent_encoding::percent_decode_str;
use wcdn_types::normalize_nfc;

/// A path pattern. A trailing slash on the path does not affect matching.
///
/// Matching takes one pass over the path, without backtracking.
#[derive(Debug)]
pub(super) struct PathPattern {
    /// Literals with placeholders between them. The last piece is a literal.
    pieces: Vec<PatternToken>,
    /// The suffix after a `*`.
    suffix: Option<Box<str>>,
}

#[derive(Debug)]
enum PatternToken {
    /// Literal text.
    Literal(Box<str>),
    /// A named placeholder that matches one path segment.
    Placeholder(Box<str>),
}

/// Placeholder name for the text that `*` matches.
const SPLAT: &str = "splat";

impl PathPattern {
    /// Parses a rule's path. Returns `None` if it is invalid or unsupported, such as with a query or a second `*`.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let path = text.strip_prefix('/').filter(|path| !path.contains(['?', '#']))?;
        let (prefix, suffix): (_, Option<Box<str>>) = match path.split_once('*') {
            Some((_, suffix)) if suffix.contains('*') || suffix.contains("/:") => return None,
            Some((prefix, suffix)) => (prefix, Some(decode_and_normalize(suffix)?.into())),
            None => (path.strip_suffix('/').unwrap_or(path), None),
        };
        let (mut pieces, mut text) = (Vec::new(), String::new());
        for (at, part) in prefix.split('/').enumerate() {
            if at > 0 {
                text.push('/');
            }
            match part.strip_prefix(':').filter(|name| is_placeholder_name(name)) {
                Some(name) => {
                    pieces.push(PatternToken::Literal(mem::take(&mut text).into()));
                    pieces.push(PatternToken::Placeholder(name.into()));
                }
                None => text.push_str(&decode_and_normalize(part)?),
            }
        }
        // In `/:name*`, the end of the placeholder is ambiguous.
        if suffix.is_some() && text.is_empty() && !pieces.is_empty() {
            return None;
        }
        pieces.push(PatternToken::Literal(text.into()));
        Some(Self { pieces, suffix })
    }

    /// Returns the path, without a trailing slash, if the pattern has no placeholder or wildcard.
    pub(super) fn exact_path(&self) -> Option<&str> {
        match (self.pieces.as_slice(), &self.suffix) {
            ([PatternToken::Literal(path)], None) => Some(path),
            _ => None,
        }
    }

    /// Returns one path that matches.
    pub(super) fn example_path(&self) -> String {
        let start = self
            .pieces
            .iter()
            .map(|(PatternToken::Literal(text) | PatternToken::Placeholder(text))| &**text);
        start.chain(self.suffix.iter().flat_map(|end| ["*", end])).collect()
    }

    /// Returns whether a path, given without its leading slash, matches.
    pub(super) fn matches(&self, path: &str) -> bool {
        self.match_with_captures(path, |_, _| ())
    }

    /// Returns the placeholder names and values for a matching path.
    pub(super) fn captures<'v>(&'v self, path: &'v str) -> Vec<(&'v str, &'v str)> {
        let mut values = Vec::new();
        self.match_with_captures(path, |name, value| values.push((name, value)));
        values
    }

    fn match_with_captures<'v>(
        &'v self,
        path: &'v str,
        mut on_capture: impl FnMut(&'v str, &'v str),
    ) -> bool {
        let mut rest = match self.suffix {
            Some(_) => path,
            None => path.strip_suffix('/').unwrap_or(path),
        };
        for (at, piece) in self.pieces.iter().enumerate() {
            rest = match piece {
                PatternToken::Literal(text) => match rest.strip_prefix(&**text) {
                    Some(rest) => rest,
                    // `/blog/*` also matches `/blog`.
                    None if self.suffix.is_some()
                        && at + 1 == self.pieces.len()
                        && text.strip_suffix('/') == Some(rest) =>
                    {
                        ""
                    }
                    None => return false,
                },
                PatternToken::Placeholder(name) => {
                    let (part, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                    if part.is_empty() {
                        return false;
                    }
                    on_capture(name, part);
                    rest
                }
            };
        }
        let Some(suffix) = &self.suffix else { return rest.is_empty() };
        let Some(splat) = rest.strip_suffix(&**suffix) else { return false };
        on_capture(SPLAT, splat);
        true
    }
}

/// Percent-decodes and normalizes text to the form of file names in vaults.
fn decode_and_normalize(text: &str) -> Option<String> {
    let text = percent_decode_str(text).decode_utf8().ok()?;
    Some(normalize_nfc(&text).into_owned())
}

fn is_placeholder_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic()) && text.chars().all(is_placeholder_char)
}

/// Returns whether a character is valid in a placeholder name.
pub(super) fn is_placeholder_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn values(pattern: &str, path: &str) -> Option<String> {
        let pattern = PathPattern::parse(pattern).unwrap();
        let values = pattern.captures(path);
        let written = values.iter().map(|(name, value)| format!("{name}={value}"));
        pattern.matches(path).then(|| written.collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn matching_paths_yield_their_captures() {
        for (pattern, path, expected) in [
            ("/", "", ""),
            ("/blog", "blog", ""),
            ("/blog", "blog/", ""),
            ("/blog/", "blog", ""),
            ("/a%20b/%C3%BC", "a b/\u{fc}", ""),
            ("/a%20b/u\u{308}", "a b/\u{fc}", ""),
            ("/wiki/Talk:Home", "wiki/Talk:Home", ""),
            ("/*", "", "splat="),
            ("/*", "a/b", "splat=a/b"),
            ("/blog/*", "blog/2026/x", "splat=2026/x"),
            ("/blog/*", "blog/", "splat="),
            ("/blog/*", "blog", "splat="),
            ("/*.js", "a/b.js", "splat=a/b"),
            ("/docs/*/old", "docs/a/b/old", "splat=a/b"),
            ("/:year/:month", "2026/12/", "year=2026 month=12"),
            ("/:lang/docs/*", "de/docs/a", "lang=de splat=a"),
            ("/:lang/*", "de", "lang=de splat="),
        ] {
            assert_eq!(values(pattern, path).as_deref(), Some(expected), "{pattern} {path}");
        }
    }

    #[test]
    fn near_miss_paths_do_not_match() {
        for (pattern, path) in [
            ("/", "a"),
            ("/blog", "Blog"),
            ("/blog", "blog/a"),
            ("/blog/*", "blogs"),
            ("/*.js", "a.json"),
            ("/:year/:month", "2026"),
            ("/:year/:month", "2026/12/24"),
            ("/:lang/docs", "/docs"),
        ] {
            assert_eq!(values(pattern, path), None, "{pattern} {path}");
        }
    }

    #[test]
    fn unsupported_pattern_syntax_is_rejected() {
        for text in ["", "a", "/a?b=c", "/a#b", "/*/a/*", "/*/:a", "/:a*", "/%ff", "https://a/*"] {
            assert!(PathPattern::parse(text).is_none(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn pattern_without_wildcards_matches_its_own_path(path in "[a-z/.]{0,12}") {
            let pattern = PathPattern::parse(&format!("/{path}")).unwrap();
            prop_assert!(pattern.matches(&path));
            prop_assert_eq!(pattern.exact_path(), Some(path.strip_suffix('/').unwrap_or(&path)));
        }

        #[test]
        fn captures_never_exceed_the_path_length(
            text in "/(\\PC|[/*:%a]){0,12}", path in "(\\PC|[/a]){0,12}",
        ) {
            if let Some(pattern) = PathPattern::parse(&text) {
                let length: usize = pattern.captures(&path).iter().map(|(_, value)| value.len()).sum();
                prop_assert!(length <= path.len(), "nothing of a path is in two places");
            }
        }
    }
}
