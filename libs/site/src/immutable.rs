//! The `_headers` rules that let browsers cache a deploy's fingerprinted files for a year.
//!
//! Each file has its own rule. A wildcard would also match names without a hash.

use std::{cmp::Reverse, collections::HashSet};

use http::header::CACHE_CONTROL;

use crate::{
    MAX_FILE, Rules,
    destination::{decode_path, encode_path},
    fingerprint::{Confidence, HashedNames, is_font},
    headers::MAX_RULE_BLOCKS_PER_FILE,
    to_utf8,
};

/// Maximum number of immutable files in a deploy, and of reused names that it records.
pub const MAX_FILES: usize = MAX_RULE_BLOCKS_PER_FILE;

/// Maximum length of a path, so that it fits a line even if every byte is percent-encoded.
const MAX_PATH_BYTES: usize = 600;

/// The start of the generated rules, which continue to the end of the file.
const HEADING: &str = "\n# Generated for fingerprinted files\n";
const REUSED_PREFIX: &str = "# Reused: ";
const HEADER_LINE: &str = "  Cache-Control: max-age=31536000, immutable";

/// Lists the fingerprinted files that the site's own rules leave at the default `Cache-Control`. `files` has paths and sizes.
///
/// The order is for sites with more files than rules: styles and fonts, scripts, and then the rest, each from the largest.
pub fn candidates<'a>(
    rules: &Rules,
    files: impl IntoIterator<Item = (&'a str, u64)>,
) -> Vec<&'a str> {
    let mut files: Vec<_> = files.into_iter().collect();
    let hashed = HashedNames::new(files.iter().map(|(path, _)| *path));
    let has_own_rule = rules.headers.header_matcher(&CACHE_CONTROL);
    let is_candidate = |path: &str| {
        path.len() <= MAX_PATH_BYTES
            && hashed.confidence(path) == Confidence::Certain
            && !has_own_rule(path)
            && !rules.is_forced(path, None)
    };
    files.retain(|(path, _)| is_candidate(path));
    files.sort_by_key(|&(path, size)| {
        let blocks_rendering = path.ends_with(".css") || is_font(path);
        let is_script = [".js", ".mjs", ".cjs"].iter().any(|end| path.ends_with(end));
        Reverse((blocks_rendering, is_script, size))
    });
    files.into_iter().map(|(path, _)| path).collect()
}

/// The generated end of a deploy's `_headers` file. Paths are decoded, and have no leading slash.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct GeneratedRules {
    /// The files that are served as `immutable`, most important first.
    pub immutable: Vec<String>,
    /// Names that have had different contents, newest first. They are stored as comments, so that the site
    /// remembers them after it deletes the deploys that prove it.
    pub reused: Vec<String>,
}

impl GeneratedRules {
    /// Splits a `_headers` file into the site's own rules and the generated ones. Edited rules count as the site's own.
    pub fn split(file: &[u8]) -> (&[u8], Self) {
        let parse = || {
            let start = file.windows(HEADING.len()).rposition(|it| it == HEADING.as_bytes())?;
            let (own, text) = file.split_at(start);
            let text = str::from_utf8(text).ok()?;
            let reused = text.lines().filter_map(|line| line.strip_prefix(REUSED_PREFIX));
            let rules = Self {
                immutable: text.lines().filter_map(decode_path).collect(),
                reused: reused.filter_map(decode_path).collect(),
            };
            (rules.text() == text).then_some((own, rules))
        };
        parse().unwrap_or_else(|| (file, Self::default()))
    }

    /// Records that these names have had different contents, and removes their rules.
    pub fn mark_reused(&mut self, paths: impl IntoIterator<Item = String>) {
        let mut reused: HashSet<String> = self.reused.iter().cloned().collect();
        self.reused.extend(paths.into_iter().filter(|path| reused.insert(path.clone())));
        self.immutable.retain(|path| !reused.contains(path));
    }

    /// Returns the site's own `_headers` file followed by these rules. First removes those that exceed a limit of the file.
    pub fn append_to(&mut self, own: &[u8]) -> Vec<u8> {
        let own = to_utf8(own);
        let mut spare_bytes = MAX_FILE.saturating_sub(own.len() + HEADING.len());
        let mut fits = |text: String| {
            spare_bytes.checked_sub(text.len()).inspect(|left| spare_bytes = *left).is_some()
        };
        self.reused.truncate(MAX_FILES);
        self.reused.retain(|path| fits(reused_comment(path)));
        self.immutable.truncate(Rules::parse_for_site(b"", &own).headers.spare_blocks());
        self.immutable.retain(|path| fits(rule(path)));
        [&own[..], self.text().as_bytes()].concat()
    }

    fn text(&self) -> String {
        let comments = self.reused.iter().map(|path| reused_comment(path));
        let rules = self.immutable.iter().map(|path| rule(path));
        let lines: String = comments.chain(rules).collect();
        if lines.is_empty() { lines } else { format!("{HEADING}{lines}") }
    }
}

fn rule(path: &str) -> String {
    format!("{}\n{HEADER_LINE}\n", literal_pattern(path))
}

fn reused_comment(path: &str) -> String {
    format!("{REUSED_PREFIX}{}\n", literal_pattern(path))
}

/// Returns a pattern that matches only `path`. A colon would start a placeholder.
fn literal_pattern(path: &str) -> String {
    encode_path(path).replace(':', "%3A")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generated(paths: impl IntoIterator<Item = String>) -> GeneratedRules {
        GeneratedRules { immutable: paths.into_iter().collect(), reused: Vec::new() }
    }

    #[test]
    fn own_rules_win_and_render_blocking_files_come_first() {
        let headers = "/*\nX-A: 1\n/a/*\nCache-Control: no-store\n/b/*\n! Cache-Control\n\
            https://example.com/c/*\ncache-control: max-age=5";
        let rules = Rules::parse_for_site(b"/d/* /index.html 200!", headers.as_bytes());
        let files = [
            ("a/x.5f0e3a1b.js", 1),
            ("b/x.5f0e3a1b.js", 1),
            ("c/x.5f0e3a1b.js", 1),
            ("d/x.5f0e3a1b.js", 1),
            ("plain.js", 1),
            ("x.5f0e3a1b.png", 9),
            ("small.5f0e3a1b.js", 2),
            ("large.5f0e3a1b.js", 3),
            ("x.5f0e3a1b.css", 1),
        ];
        assert_eq!(
            candidates(&rules, files),
            ["x.5f0e3a1b.css", "large.5f0e3a1b.js", "small.5f0e3a1b.js", "x.5f0e3a1b.png"]
        );
    }

    #[test]
    fn a_rule_matches_only_its_file_and_is_read_back() {
        let paths = ["app/[id]/a b.js", ":name/x.js", "a*.js", "%41#?ü.js", "basic-auth: a:b.js"];
        let mut rules = generated(paths.map(str::to_owned).into_iter().chain(["old.js".into()]));
        rules.mark_reused(["old.js".to_owned(), "old.js".to_owned()]);
        let file = rules.append_to(b"/*\nX-A: 1");
        let parsed = Rules::parse_for_site(b"", &file);
        assert_eq!(parsed.ignored_count(), 0);
        for path in paths {
            assert_eq!(parsed.headers(path)[CACHE_CONTROL], "max-age=31536000, immutable");
        }
        for path in ["other/x.js", "ab.js", "old.js"] {
            assert!(!parsed.headers(path).contains_key(CACHE_CONTROL), "{path}");
        }
        assert_eq!(rules.reused, ["old.js"]);
        assert_eq!(GeneratedRules::split(&file), (&b"/*\nX-A: 1"[..], rules));

        let edited = [&file[..], b"  Basic-Auth: a:b\n"].concat();
        assert_eq!(GeneratedRules::split(&edited), (&edited[..], GeneratedRules::default()));
    }

    #[test]
    fn generated_rules_never_exceed_a_limit_of_the_file() {
        let one_rule = HEADING.len() + rule("0.js").len();
        for (own, expected) in [
            (String::new(), MAX_FILES),
            ("/a\nX-A: 1\n".repeat(990), 10),
            (format!("/a\n{}", "X-A: 1\n".repeat(1_998)).repeat(5), 2),
            ("#".repeat(MAX_FILE - one_rule), 1),
            ("#".repeat(MAX_FILE), 0),
        ] {
            let mut rules = generated((0..3_000).map(|n| format!("{n}.js")));
            let file = rules.append_to(own.as_bytes());
            assert_eq!(rules.immutable.len(), expected);
            assert_eq!(Rules::parse_for_site(b"", &file).ignored_count(), 0);
        }
    }
}
