//! The files that are skipped even if a client lists them.

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use wcdn_types::normalize_nfc;

use super::{base_name, folders};
use crate::{is_blank, normalize_blanks};

/// Name of Cloudflare's list of files that are not published.
pub const ASSETS_IGNORE: &str = ".assetsignore";

/// Name of the CLI's project file.
pub(super) const PROJECT_FILE: &str = "wcdn.toml";

/// Maximum number of patterns for one deploy. It bounds the time to compile and match them.
const MAX_PATTERNS: usize = 1_000;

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
    if pattern.contains(|c: char| c.is_control() && c != '\t' || c == '\u{feff}') {
        return Err(invalid("it has a control character; save the patterns as UTF-8"));
    }
    // Stray white space is more likely than a file name that has it, so both forms match.
    let visible = normalize_blanks(pattern);
    let visible =
        if visible.trim_end().ends_with('\\') { visible.trim_start() } else { visible.trim() };
    if visible != pattern {
        add_pattern(builder, visible)?;
    }
    let unescaped = pattern.replace("\\\\", "");
    let mut escaped = unescaped.split('\\').skip(1);
    if escaped.any(|rest| rest.starts_with(|c: char| c.is_alphanumeric() || "._".contains(c))) {
        return Err(invalid("write / between folders; \\ only escapes special characters"));
    }
    let pattern = match pattern.strip_prefix("./") {
        Some(rest) => format!("/{rest}"),
        None if pattern.starts_with('#') => format!("\\{pattern}"),
        None => pattern.to_owned(),
    };
    builder.add_line(None, &pattern).map(drop).map_err(|error| invalid(&error.to_string()))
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
        for (index, pattern) in lines.chain(private.iter().map(String::as_str)).enumerate() {
            if index == MAX_PATTERNS {
                return Err(format!("there are more than {MAX_PATTERNS} patterns; use wildcards"));
            }
            add_pattern(&mut builder, &normalize_nfc(pattern))?;
        }
        builder.build().map(Self).map_err(|error| error.to_string())
    }

    /// Returns whether a file or one of its folders is excluded.
    pub(super) fn contains(&self, path: &str) -> bool {
        !self.0.is_empty()
            && (self.0.matched(path, false).is_ignore()
                || folders(path).any(|folder| self.0.matched(folder, true).is_ignore()))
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
            assert!(exclusions.contains(path), "{path}");
        }
        for path in ["a.txt", "keep.map", "drafts", "a/secret"] {
            assert!(!exclusions.contains(path), "{path}");
        }
        assert!(Exclusions::new("drafts\\plan.html", &[]).unwrap_err().contains("write /"));
        assert!(Exclusions::new(&"a\n".repeat(MAX_PATTERNS + 1), &[]).is_err());
    }
}
