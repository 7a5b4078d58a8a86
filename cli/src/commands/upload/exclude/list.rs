//! Patterns that were meant as a list, such as `*.map, drafts`, or that kept the quotes of another syntax.

use ignore::gitignore::{Gitignore, GitignoreBuilder};

use super::add_pattern;

/// A pattern that can be read as other patterns.
#[derive(Debug)]
pub(in crate::commands::upload) struct SuspectedList {
    location: String,
    pattern: String,
    items: Vec<String>,
}

impl SuspectedList {
    /// Returns `None` for a pattern without separators or quotes, and for a comment or a negation.
    pub(in crate::commands::upload) fn parse(pattern: &str, location: &str) -> Option<Self> {
        let pattern = pattern.trim();
        if pattern.starts_with(['#', '!']) || pattern.contains('\\') {
            return None;
        }
        let mut depth = 0_usize;
        let is_separator = |c: char| {
            match c {
                '{' => depth += 1,
                '}' => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth == 0 && (c.is_whitespace() || ",;|\"'".contains(c))
        };
        let items = pattern.split(is_separator).filter(|item| !item.is_empty());
        let items = Vec::from_iter(items.map(str::to_owned));
        (items != [pattern]).then(|| Self {
            location: location.to_owned(),
            pattern: pattern.to_owned(),
            items,
        })
    }

    /// Returns a warning if the pattern excludes nothing, but its items would exclude one of the `included` files.
    ///
    /// A pattern that merely matches nothing gets no warning, because one list often serves several builds.
    pub(in crate::commands::upload) fn warning(
        &self,
        included: &[&str],
        skipped: &[&str],
    ) -> Option<String> {
        let whole = self.matcher(std::slice::from_ref(&self.pattern))?;
        if skipped.iter().any(|path| whole.matched(path, true).is_ignore()) {
            return None;
        }
        let items = self.matcher(&self.items)?;
        let example = included
            .iter()
            .find(|path| items.matched_path_or_any_parents(path, false).is_ignore())?;
        let Self { location, pattern, items } = self;
        let items = Vec::from_iter(items.iter().map(|item| format!("{item:?}"))).join(", ");
        Some(format!(
            "{location} {pattern:?} is one pattern and matches nothing, so {example} is not \
             excluded; give each pattern separately: {items}"
        ))
    }

    fn matcher(&self, patterns: &[String]) -> Option<Gitignore> {
        let mut builder = GitignoreBuilder::new(".");
        for pattern in patterns {
            add_pattern(&mut builder, pattern, &self.location).ok()?;
        }
        builder.build().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_list_that_leaves_its_files_included_gets_a_warning() {
        let included = ["index.html", "js/a.js.map", "drafts/a.html"];
        for (pattern, expected) in [
            ("*.map, drafts", true),
            ("*.log,drafts/", true),
            ("*.log;*.map", true),
            ("*.log *.map", true),
            ("*.log|drafts", true),
            ("'*.map'", true),
            ("*.{map,log}, tmp", true),
            ("*.{log,tmp}", false),
            ("*.log", false),
            ("*.log, tmp", false),
            ("old drafts", false),
            ("new\\ drafts", false),
            ("# no drafts", false),
        ] {
            let list = SuspectedList::parse(pattern, "exclude");
            let warning = list.and_then(|list| list.warning(&included, &["old drafts"]));
            assert_eq!(warning.is_some(), expected, "{pattern}");
        }
    }
}
