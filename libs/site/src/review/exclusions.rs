//! The files that are skipped even if a client lists them.

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use wcdn_types::normalize_nfc;

use super::{base_name, folders};
use crate::{ignored::excerpt, is_blank, normalize_blanks};

/// Name of Cloudflare's list of files that are not published.
pub const ASSETS_IGNORE: &str = ".assetsignore";

/// Name of the CLI's project file.
pub(super) const PROJECT_FILE: &str = "wcdn.toml";

/// Limits on the patterns of one deploy, and on the length of each. They bound the time to compile them.
const MAX_PATTERNS: usize = 1_000;
const MAX_PATTERN_BYTES: usize = 1_024;

/// Maximum number of wildcards in all patterns. A pattern with about 16 of them can fill a cache of 10 MiB while it is matched.
const MAX_WILDCARDS: usize = 500;

/// The compiled patterns of `.assetsignore` and of host configurations.
#[derive(Debug)]
pub(super) struct Exclusions(Gitignore);

/// Returns whether macOS or Windows created a file or folder for its own use.
pub fn is_litter(path: &str) -> bool {
    const NAMES: [&str; 4] = [".DS_Store", "Thumbs.db", "ehthumbs.db", "desktop.ini"];
    let name = base_name(path);
    // WSL shows the colon of an NTFS stream as U+F03A.
    let is_stream =
        name.strip_suffix("Zone.Identifier").is_some_and(|it| it.ends_with([':', '\u{f03a}']));
    is_stream
        || name.starts_with("._")
        || NAMES.iter().any(|it| name.eq_ignore_ascii_case(it))
        || path.split('/').any(|segment| segment == "__MACOSX")
}

/// Adds a pattern in gitignore syntax. A leading `#` is literal.
///
/// # Errors
/// The problem of a pattern that can never match, because the files that it was meant for would be published.
pub fn add_pattern(builder: &mut GitignoreBuilder, pattern: &str) -> Result<(), String> {
    let invalid = |problem: &str| format!("{pattern:?}: {problem}");
    // TOML and JSON read the `\t` of "drafts\temp" as a tab.
    let has_control = pattern.contains(|c: char| c.is_control() && c != '\t' || c == '\u{feff}');
    if has_control || pattern.trim_matches(is_blank).contains('\t') {
        return Err(invalid(
            "it has a control character; write / between folders, and save the patterns as UTF-8",
        ));
    }
    // Stray white space is more likely than a file name that has it, so both forms match.
    let visible = normalize_blanks(pattern);
    let visible =
        if visible.trim_end().ends_with('\\') { visible.trim_start() } else { visible.trim() };
    if visible != pattern {
        add_pattern(builder, visible)?;
    }
    if has_windows_separator(pattern) {
        return Err(invalid(
            "write / between folders; \\ only escapes a space, #, !, or a pair of brackets or \
             braces, and [*] matches a literal *",
        ));
    }
    let pattern = match pattern.strip_prefix("./") {
        Some(rest) => format!("/{rest}"),
        None if pattern.starts_with('#') => format!("\\{pattern}"),
        None => pattern.to_owned(),
    };
    builder.add_line(None, &pattern).map(drop).map_err(|error| invalid(&error.to_string()))
}

/// Returns whether a backslash may have been meant to separate folders, although gitignore reads it as an escape.
fn has_windows_separator(pattern: &str) -> bool {
    pattern.match_indices('\\').any(|(at, _)| {
        let (before, after) = pattern.split_at(at);
        let starts_name = before.is_empty() || before.ends_with(['/', '!']);
        match after.chars().nth(1) {
            Some('[') => !starts_name && !after.contains("\\]"),
            Some('{') => !starts_name && !after.contains("\\}"),
            Some(escaped) => !is_blank(escaped) && !"#!]}".contains(escaped),
            None => true,
        }
    })
}

impl Exclusions {
    /// Compiles the lines of `.assetsignore`, followed by the patterns of host configurations.
    pub(super) fn new(assets_ignore: &str, private: &[String]) -> Result<Self, String> {
        let is_pattern = |line: &&str| {
            let line = line.trim_start_matches(is_blank);
            !line.is_empty() && !line.starts_with('#')
        };
        let lines = assets_ignore.lines().filter(is_pattern);
        let mut builder = GitignoreBuilder::new(".");
        let mut wildcards = 0;
        for (index, pattern) in lines.chain(private.iter().map(String::as_str)).enumerate() {
            if index == MAX_PATTERNS {
                return Err(format!("there are more than {MAX_PATTERNS} patterns; use wildcards"));
            }
            if pattern.len() > MAX_PATTERN_BYTES {
                let start = excerpt(pattern);
                return Err(format!(
                    "{start:?} has more than {MAX_PATTERN_BYTES} bytes; shorten it"
                ));
            }
            wildcards += pattern.matches(['*', '?', '[', '{']).count();
            if wildcards > MAX_WILDCARDS {
                return Err(format!(
                    "there are more than {MAX_WILDCARDS} wildcards; exclude whole folders instead"
                ));
            }
            add_pattern(&mut builder, &normalize_nfc(pattern))?;
        }
        builder.build().map(Self).map_err(|error| error.to_string())
    }

    /// Returns whether a file or one of its folders is excluded. Nothing is matched once `has_time` returns false.
    pub(super) fn contains(&self, path: &str, has_time: &dyn Fn() -> bool) -> bool {
        let entries = folders(path).map(|folder| (folder, true)).chain([(path, false)]);
        entries
            .take_while(|_| !self.0.is_empty() && has_time())
            .any(|(entry, is_folder)| self.0.matched(entry, is_folder).is_ignore())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn litter_is_recognized_in_any_folder() {
        let litter = ".DS_Store a/Thumbs.db a/thumbs.db Desktop.ini index.html:Zone.Identifier \
            a.js\u{f03a}Zone.Identifier __MACOSX __MACOSX/a/b.png a/._b.png";
        for path in litter.split_whitespace() {
            assert!(is_litter(path), "{path}");
        }
        for path in ["thumbs/a.png", "desktop.ini.html", "Zone.Identifier", "_next/a.js"] {
            assert!(!is_litter(path), "{path}");
        }
    }

    #[test]
    fn patterns_have_the_meaning_of_gitignore() {
        let lines = "# a.txt\r\n*.map\r\n!keep.map\r\n  drafts/\r\n!drafts/a.txt\r\n";
        let exclusions = Exclusions::new(lines, &["/secret".to_owned()]).unwrap();
        for path in ["a/b.map", "drafts/a.txt", "secret/a/b"] {
            assert!(exclusions.contains(path, &|| true), "{path}");
        }
        for path in ["a.txt", "keep.map", "drafts", "a/secret"] {
            assert!(!exclusions.contains(path, &|| true), "{path}");
        }
    }

    #[test]
    fn patterns_may_reach_each_limit_but_not_exceed_it() {
        for (unit, limit) in
            [("a\n", MAX_PATTERNS), ("a", MAX_PATTERN_BYTES), ("*.a\n", MAX_WILDCARDS)]
        {
            assert!(Exclusions::new(&unit.repeat(limit), &[]).is_ok(), "{unit}");
            assert!(Exclusions::new(&unit.repeat(limit + 1), &[]).is_err(), "{unit}");
        }
    }

    #[test]
    fn a_backslash_escapes_a_special_character_or_is_rejected() {
        let separators = r"drafts\plan.html drafts\* drafts\*.md drafts\** drafts\?.md drafts\
            drafts\\* drafts\[id].html drafts\{a,b} assets\@vite .\drafts";
        for pattern in separators.split_whitespace().chain(["drafts\temp"]) {
            assert!(Exclusions::new(pattern, &[]).unwrap_err().contains("write /"), "{pattern}");
        }
        for (pattern, path) in [
            (r"\#*\#", "#a#"),
            (r"\!a", "!a"),
            (r"new\ drafts", "new drafts/a"),
            (r"pages/\[id].html", "pages/[id].html"),
            (r"page-\[id\].html", "page-[id].html"),
            ("a[*]", "a*"),
        ] {
            assert!(Exclusions::new(pattern, &[]).unwrap().contains(path, &|| true), "{pattern}");
        }
    }
}
