//! Checks of a new deploy. The CLI runs them before it connects, and the control plane for every client.

use crate::{
    Ignored, REDIRECTS, Reason, Rules,
    deploy::{Selection, select},
    destination::decode_path,
    header_names::HostKind,
    ignored::excerpt,
};

/// Configuration files of other hosts, whose rules `wcdn deploy` converts.
pub const HOST_CONFIG_FILES: [&str; 3] = ["netlify.toml", "vercel.json", "ws-resources.json"];

/// All files at the root of a site that hold rules.
pub const RULE_FILES: [&str; 5] =
    [REDIRECTS, crate::HEADERS, HOST_CONFIG_FILES[0], HOST_CONFIG_FILES[1], HOST_CONFIG_FILES[2]];

/// Lists the lines that edges ignore in a deploy's rule file.
pub fn ignored_rules(name: &str, file: &[u8]) -> Vec<Ignored> {
    crate::ignored_on(HostKind::Own, name, file)
}

/// Lists the valid rules that cannot work, because the site lacks their host or their target, or has a file at their path.
pub fn ineffective_rules(
    name: &str,
    file: &[u8],
    hosts: &[String],
    has_file: impl Fn(&str) -> bool,
) -> Vec<Ignored> {
    let rules = if name == REDIRECTS {
        Rules::parse_for_site(file, b"")
    } else {
        Rules::parse_for_site(b"", file)
    };
    let redirects = || rules.redirects.rules.iter();
    let blocks = rules.headers.blocks.iter().map(|(from, block)| (from, block.line));
    let by_host = redirects().map(|(from, rule)| (from, rule.line)).chain(blocks).filter_map(
        |(from, line)| {
            let origin = from
                .origin
                .as_ref()
                .filter(|it| !hosts.iter().any(|host| it.matches_host(host)))?;
            Some((line, Reason::UnknownHost(excerpt(&origin.host))))
        },
    );
    let by_target =
        redirects().filter(|(_, rule)| rule.status.is_success()).filter_map(|(_, rule)| {
            let path = decode_path(rule.to.as_str())?;
            let may_exist = !path.starts_with(".netlify/")
                && (path.contains(':') || responds(&Rules::default(), &path, &has_file));
            (!may_exist).then(|| (rule.line, Reason::MissingTarget(excerpt(rule.to.as_str()))))
        });
    let shadowed = redirects().filter(|(from, rule)| {
        let has_own_file = |path: &str| {
            has_file(if path.is_empty() { "index.html" } else { path })
                || has_file(&format!("{path}.html"))
        };
        rule.status.is_redirection()
            && !rule.is_forced
            && from.exact_path().is_some_and(has_own_file)
    });
    by_host
        .chain(by_target)
        .chain(shadowed.map(|(_, rule)| (rule.line, Reason::Shadowed)))
        .map(|(line, reason)| Ignored { line: Some(line), reason })
        .collect()
}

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
