//! Merges the rule files of a deploy and the configuration files of other hosts into the rules that the deploy stores.
//!
//! The order is `_redirects` and `_headers`, then each configuration file, then the single-page fallback. The input is
//! untrusted, and limits on its size and on the work of a conversion bound the cost.

mod ineffective;
mod rule_file;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashSet};

use self::rule_file::RuleFile;
pub use crate::ignored::{Problem, Severity};
use crate::{
    HEADERS, REDIRECTS, Reason, Rules,
    convert::{Conversion, ConvertedRule},
    deploy::{Selection, select},
    ignored::excerpt,
    immutable::GeneratedRules,
    lines::split_lines,
    to_utf8,
    unsupported::ErrorRule,
};

/// Maximum number of configuration files in a deploy.
pub const MAX_CONFIGS: usize = 8;

/// The place of the single-page fallback in messages.
const SPA: &str = "spa";

/// The rules of a deploy, as its client sent them.
#[derive(Debug, Clone, Copy, Default)]
pub struct RuleSources<'a> {
    /// The content of `_redirects`.
    pub redirects: &'a [u8],
    /// The content of `_headers`.
    pub headers: &'a [u8],
    /// The names and contents of other hosts' configuration files.
    pub configs: &'a [(&'a str, &'a [u8])],
    /// Whether paths without a file or a rule serve the single-page app.
    pub spa: bool,
}

/// The rules that a deploy stores if every risk is accepted. A file that needs no change keeps its exact bytes.
#[derive(Debug, Default)]
pub struct MergedRules {
    /// The `_redirects` file, with an error rule in place of each unsupported rule.
    pub redirects: Vec<u8>,
    /// The `_headers` file, with unsupported lines turned into comments. Its passwords are not hashed yet.
    pub headers: Vec<u8>,
    /// The rules that are invalid, unsupported or without effect.
    pub problems: Vec<Problem>,
    /// Path patterns of the files that a rule hid on the previous host, and that the deploy does not hide.
    pub guarded: Vec<String>,
    /// Gitignore patterns of the files that a configuration excludes.
    pub private: Vec<String>,
    /// Folders whose scripts the previous host ran as functions.
    pub function_folders: Vec<String>,
    /// Names of the configuration files in which a mistake hides a possible login redirect.
    pub login_configs: Vec<String>,
}

/// Merges and checks the rules of a deploy with these file paths, for a site with these host names.
pub fn merge(sources: RuleSources<'_>, files: &BTreeSet<&str>, hosts: &[String]) -> MergedRules {
    let mut merged = MergedRules::default();
    let mut redirects = RuleFile::new(REDIRECTS, sources.redirects);
    // Rules that were generated for another deploy may cover a name that this one reuses.
    let mut headers = RuleFile::new(HEADERS, GeneratedRules::split(sources.headers).0);
    if let Some((name, _)) = sources.configs.get(MAX_CONFIGS) {
        merged.problems.push(Problem {
            severity: Severity::Invalid,
            place: excerpt(name),
            message: format!("a deploy can have at most {MAX_CONFIGS} configuration files"),
        });
    }
    for &(name, content) in sources.configs.iter().take(MAX_CONFIGS) {
        let conversion = Conversion::new(name, content, files);
        redirects.append(&conversion.rules);
        headers.append(&conversion.rules);
        merged.problems.extend(conversion.problems);
        merged.guarded.extend(conversion.guarded);
        merged.private.extend(conversion.private);
        merged.function_folders.extend(conversion.function_folders);
        merged.login_configs.extend(conversion.may_require_login.then(|| name.to_owned()));
    }
    if sources.spa {
        let page = if files.contains("200.html") { "200.html" } else { "index.html" };
        let text = format!("/* /{page} 200");
        redirects.append(&[ConvertedRule { place: SPA.to_owned(), rule_file: REDIRECTS, text }]);
    }
    merged.redirects = redirects.finish(files, hosts, &mut merged.problems);
    merged.headers = headers.finish(files, hosts, &mut merged.problems);
    if sources.spa && !serves_any_route(&merged.redirects, files) {
        merged.problems.push(Problem {
            severity: Severity::Warning,
            place: SPA.to_owned(),
            message: "the single-page fallback has no effect, because its page is missing or an \
                      earlier rule matches every path"
                .to_owned(),
        });
    }
    let mut seen = HashSet::new();
    merged.problems.retain(|problem| seen.insert(problem.clone()));
    merged
}

/// Lists the problems of a website vault's rule file, which is stored as it is. `start` is the start of a file of `size` bytes.
///
/// The result is empty unless `name` is [`REDIRECTS`] or [`HEADERS`].
pub fn vault_problems(name: &str, start: &[u8], size: u64) -> Vec<Problem> {
    let text = to_utf8(start);
    let lines: Vec<&[u8]> = split_lines(&text).collect();
    let mut problems = Vec::new();
    for ignored in crate::ignored(name, start) {
        let ignored = ignored.with_file_size(size);
        let reason = &ignored.reason;
        let severity = reason.severity();
        let line = ignored.line.and_then(|number| lines.get(number - 1));
        let line = line.filter(|_| name == REDIRECTS);
        let message = match line.and_then(|line| ErrorRule::for_vault_line(line, reason)) {
            _ if *reason == Reason::IgnoredPath => continue,
            _ if severity != Severity::Unsupported => reason.to_string(),
            Some(error) if error.source != "/*" => format!(
                "{reason}; if accepted, requests for {:?} get status 501 instead of the page of a \
                 later, broader rewrite",
                excerpt(&error.source)
            ),
            _ => format!("{reason}; if accepted, edges ignore it"),
        };
        problems.push(Problem { severity, place: ignored.place(name), message });
    }
    problems
}

fn serves_any_route(redirects: &[u8], files: &BTreeSet<&str>) -> bool {
    let rules = Rules::parse_for_site(redirects, b"");
    let selection = select(&rules, "any/route", None, |name| files.contains(name).then_some(()));
    matches!(selection, Selection::File { status, .. } if status.is_success())
}
