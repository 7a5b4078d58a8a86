//! The names of rule files, and checks of the paths that a deploy serves.

use crate::{
    REDIRECTS, Rules,
    deploy::{Selection, select},
};

/// Configuration files of other hosts, whose rules a deploy converts.
pub const HOST_CONFIG_FILES: [&str; 3] = ["netlify.toml", "vercel.json", "ws-resources.json"];

/// All files at the root of a site that hold rules.
pub const RULE_FILES: [&str; 5] =
    [REDIRECTS, crate::HEADERS, HOST_CONFIG_FILES[0], HOST_CONFIG_FILES[1], HOST_CONFIG_FILES[2]];

/// Returns whether a path has a file or a redirect.
pub fn responds(rules: &Rules, path: &str, has_file: impl Fn(&str) -> bool) -> bool {
    match select(rules, path, None, |name| has_file(name).then_some(())) {
        Selection::File { status, .. } => status != 404,
        Selection::Redirect { .. } => true,
        Selection::NotFound => false,
    }
}

/// Returns whether a file or a rule covers `/`, on at least one host.
pub fn has_home_page(rules: &Rules, has_file: impl Fn(&str) -> bool) -> bool {
    has_file("index.html")
        || responds(rules, "", has_file)
        || rules.redirects.rules.iter().any(|(from, _)| from.origin.is_some() && from.matches(""))
}
