//! Finds the valid rules that cannot work in a deploy.

use std::collections::BTreeSet;

use crate::{
    Ignored, Reason, Rules, candidate_names, destination::decode_path, ignored::excerpt,
    pattern::PathPattern, redirects::Redirect,
};

/// Lists the rules for a host or a target that the site lacks, and the redirects that a file overrides.
pub(super) fn find(rules: &Rules, files: &BTreeSet<&str>, hosts: &[String]) -> Vec<Ignored> {
    let redirects = rules.redirects.rules.iter().map(|(from, rule)| {
        (rule.line, unknown_host(from, hosts).or_else(|| check_redirect(from, rule, files)))
    });
    let blocks =
        rules.headers.blocks.iter().map(|(from, block)| (block.line, unknown_host(from, hosts)));
    redirects
        .chain(blocks)
        .filter_map(|(line, reason)| Some(Ignored { line: Some(line), reason: reason? }))
        .collect()
}

fn unknown_host(from: &PathPattern, hosts: &[String]) -> Option<Reason> {
    let origin = from.origin.as_ref()?;
    let is_known = hosts.iter().any(|host| origin.matches_host(host));
    (!is_known).then(|| Reason::UnknownHost(excerpt(&origin.host)))
}

fn check_redirect(from: &PathPattern, rule: &Redirect, files: &BTreeSet<&str>) -> Option<Reason> {
    if rule.status.is_redirection() {
        let path = from.exact_path().filter(|_| !rule.is_forced)?;
        let has_own_file = files.contains(if path.is_empty() { "index.html" } else { path })
            || files.contains(format!("{path}.html").as_str());
        return has_own_file.then_some(Reason::Shadowed);
    }
    let target = decode_path(rule.to.as_str()).filter(|_| rule.status.is_success())?;
    let is_function = target.starts_with(".netlify/");
    // Adapters send every path without a file to a function, even if all pages are prerendered. Such paths get the 404 page.
    if is_function && from.example_path() != "*" {
        return Some(Reason::Function);
    }
    let may_exist = target.contains(':')
        || candidate_names(&target).iter().any(|name| files.contains(name.as_str()));
    (is_function || !may_exist).then(|| Reason::MissingTarget(excerpt(rule.to.as_str())))
}
