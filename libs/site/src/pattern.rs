//! Path patterns of rules: `/blog`, `/blog/*`, `/:year/:month`, `/*.js`.

use std::{mem, ops::Range};

use percent_encoding::percent_decode_str;
use wcdn_types::normalize_nfc;

use crate::{RequestUrl, origin::OriginPattern};

/// A path pattern. A trailing slash on the path does not affect matching.
///
/// Matching takes one pass over the path, without backtracking.
#[derive(Debug)]
pub(super) struct PathPattern {
    /// Literals with placeholders between them. The last piece is a literal.
    pieces: Vec<PatternToken>,
    /// The literals between several `*`.
    infixes: Box<[Box<str>]>,
    /// The suffix after the last `*`.
    suffix: Option<Box<str>>,
    pub(super) origin: Option<Box<OriginPattern>>,
}

#[derive(Debug)]
enum PatternToken {
    /// Literal text.
    Literal(Box<str>),
    /// A named placeholder that matches one path segment, up to the literal text that ends the segment.
    Placeholder { name: Box<str>, ending: Box<str> },
}

/// Placeholder name for the text that the first `*` matches.
const SPLAT: &str = "splat";

impl PathPattern {
    /// Parses a rule's path or URL. Returns `None` if it is invalid or unsupported, such as with a query.
    pub(super) fn parse(text: &str) -> Option<Self> {
        Self::parse_for_target(text, "")
    }

    /// Like [`Self::parse`], for a rule whose target decides where the names of placeholders end.
    pub(super) fn parse_for_target(text: &str, target: &str) -> Option<Self> {
        let (origin, text) = OriginPattern::split(text)
            .map_or((None, text), |(origin, path)| (Some(Box::new(origin)), path));
        let path = text.strip_prefix('/').filter(|path| !path.contains(['?', '#']))?;
        let (prefix, mut infixes) = match path.split_once('*') {
            Some((_, rest)) if rest.contains("/:") => return None,
            Some((prefix, rest)) => {
                let literals =
                    rest.split('*').map(|text| decode_and_normalize(text).map(Box::from));
                (prefix, literals.collect::<Option<Vec<Box<str>>>>()?)
            }
            None => (path.strip_suffix('/').unwrap_or(path), Vec::new()),
        };
        let suffix = infixes.pop();
        infixes.retain(|text| !text.is_empty());
        let (mut pieces, mut text) = (Vec::new(), String::new());
        for (at, part) in prefix.split('/').enumerate() {
            if at > 0 {
                text.push('/');
            }
            match part.strip_prefix(':').filter(|name| name.starts_with(is_placeholder_char)) {
                Some(segment) => {
                    pieces.push(PatternToken::Literal(mem::take(&mut text).into()));
                    pieces.push(parse_placeholder(segment, target)?);
                }
                None => text.push_str(&decode_and_normalize(part)?),
            }
        }
        // In `/:name*`, the end of the placeholder is ambiguous.
        if suffix.is_some() && text.is_empty() && !pieces.is_empty() {
            return None;
        }
        pieces.push(PatternToken::Literal(text.into()));
        Some(Self { pieces, infixes: infixes.into(), suffix, origin })
    }

    /// Returns whether the scheme and host match.
    pub(super) fn matches_origin(&self, url: &RequestUrl<'_>) -> bool {
        self.origin
            .as_ref()
            .is_none_or(|it| it.is_https != Some(!url.is_https) && it.matches_host(url.host))
    }

    /// Returns the path, without a trailing slash, if the pattern has no placeholder or wildcard.
    pub(super) fn exact_path(&self) -> Option<&str> {
        match (self.pieces.as_slice(), &self.suffix) {
            ([PatternToken::Literal(path)], None) => Some(path),
            _ => None,
        }
    }

    /// Returns the text before the first placeholder or wildcard.
    pub(super) fn literal_prefix(&self) -> &str {
        match self.pieces.first() {
            Some(PatternToken::Literal(text)) => text,
            _ => "",
        }
    }

    /// Returns one path that matches.
    pub(super) fn example_path(&self) -> String {
        let start = self.pieces.iter().flat_map(|piece| match piece {
            PatternToken::Literal(text) => [&**text, ""],
            PatternToken::Placeholder { name, ending } => [&**name, &**ending],
        });
        start.chain(self.infixes.iter().chain(&self.suffix).flat_map(|end| ["*", end])).collect()
    }

    /// Returns whether a path, given without its leading slash, matches.
    pub(super) fn matches(&self, path: &str) -> bool {
        self.match_with_captures(path, |_, _| ())
    }

    /// Returns the placeholder names, and the positions of their values in a matching path.
    pub(super) fn captures(&self, path: &str) -> Vec<(&str, Range<usize>)> {
        let mut values = Vec::new();
        self.match_with_captures(path, |name, value| values.push((name, value)));
        values
    }

    fn match_with_captures<'v>(
        &'v self,
        path: &str,
        mut on_capture: impl FnMut(&'v str, Range<usize>),
    ) -> bool {
        let mut rest = match self.suffix {
            Some(_) => path,
            None => path.strip_suffix('/').unwrap_or(path),
        };
        let end = rest.len();
        let start_of = |rest: &str, length: usize| end - rest.len()..end - rest.len() + length;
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
                PatternToken::Placeholder { name, ending } => {
                    let (part, after) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                    let Some(value) = part.strip_suffix(&**ending).filter(|it| !it.is_empty())
                    else {
                        return false;
                    };
                    on_capture(name, start_of(rest, value.len()));
                    after
                }
            };
        }
        let Some(suffix) = &self.suffix else { return rest.is_empty() };
        let Some(mut middle) = rest.strip_suffix(&**suffix) else { return false };
        for infix in self.infixes.iter().rev() {
            let Some((before, _)) = middle.rsplit_once(&**infix) else { return false };
            middle = before;
        }
        on_capture(SPLAT, start_of(rest, middle.len()));
        true
    }
}

/// Percent-decodes and normalizes text to the form of file names in vaults.
fn decode_and_normalize(text: &str) -> Option<String> {
    let text = percent_decode_str(text).decode_utf8().ok()?;
    Some(normalize_nfc(&text).into_owned())
}

/// Parses a segment after its colon. As on Netlify, the whole segment is the name. If the target uses only its first word, as in
/// `/:name.html /:name`, the rest is literal, as on Cloudflare Pages. A percent-encoded character always ends the name,
/// and so does a dot in a header rule.
fn parse_placeholder(segment: &str, target: &str) -> Option<PatternToken> {
    let (word, rest) =
        segment.split_at(segment.find(|c| !is_placeholder_char(c)).unwrap_or(segment.len()));
    let is_used = |name| target.contains(&format!(":{name}"));
    let has_ending = rest.starts_with('%')
        || target.is_empty() && rest.starts_with('.')
        || is_used(word) && !is_used(segment);
    let (name, ending) = if has_ending { (word, rest) } else { (segment, "") };
    if ending.contains(':') || rest.contains('(') {
        return None;
    }
    Some(PatternToken::Placeholder {
        name: name.into(),
        ending: decode_and_normalize(ending)?.into(),
    })
}

/// Returns whether a character is valid in a placeholder name.
fn is_placeholder_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn values(pattern: &str, path: &str) -> Option<String> {
        let pattern = PathPattern::parse(pattern).unwrap();
        let values = pattern.captures(path);
        let written = values
            .iter()
            .map(|(name, value)| format!("{name}={}", path.get(value.clone()).unwrap()));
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
            ("/*/a/**.js", "x/y/a/b.js", "splat=x/y"),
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
        for text in
            ["", "a", "/a?b=c", "/a#b", "/*/:a", "/:a*", "/%ff", "ftp://a/*", "https://a.*/"]
        {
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
