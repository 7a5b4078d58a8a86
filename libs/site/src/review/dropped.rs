//! Finds the rules of the live deploy that a new deploy would drop.

use crate::{
    Rules, checks,
    deploy::{Selection, select},
    passwords::hash_all,
};

/// A path segment that no site has a file for.
const PROBE: &str = "any-client-side-route";

/// Replaces each password, because the parser ignores one that does not look hashed.
const PLACEHOLDER_HASH: &str = "$pbkdf2-sha256$";

/// Returns a path that the live rules protect with `Basic-Auth`, and the new rules do not.
///
/// A rule may protect routes or renamed files, so its own path counts even if no file has it.
pub fn password_path<'a>(
    live: &Rules,
    new: &Rules,
    files: impl Iterator<Item = &'a str>,
) -> Option<String> {
    if !live.has_passwords() {
        return None;
    }
    let mut patterns = live.unmatched_password_paths(&[]).into_iter();
    patterns
        .find(|path| !new.has_passwords() || is_opened(live, new, path.trim_start_matches('/')))
        .or_else(|| opened_file(live, new, files))
}

/// Like [`password_path`], for the paths of files only.
pub fn opened_file<'a>(
    live: &Rules,
    new: &Rules,
    mut files: impl Iterator<Item = &'a str>,
) -> Option<String> {
    files.find(|name| is_opened(live, new, name)).map(|name| format!("/{name}"))
}

fn is_opened(live: &Rules, new: &Rules, path: &str) -> bool {
    live.credentials(path).is_some() && new.credentials(path).is_none()
}

/// Parses the rules of a deploy whose passwords are not hashed yet.
pub(super) fn parse_unhashed(redirects: &[u8], headers: &[u8]) -> Rules {
    let hashed = hash_all(headers, |_| PLACEHOLDER_HASH.to_owned()).unwrap_or_default();
    Rules::parse_for_site(redirects, &hashed)
}

/// Returns the pattern of a live single-page fallback whose routes would return 404.
///
/// A rule that the new deploy repeats is not dropped. If its page is missing, the live deploy may lack it too.
pub(super) fn fallback_pattern(
    live_redirects: &[u8],
    live: &Rules,
    new: &Rules,
    has_file: impl Fn(&str) -> bool,
) -> Option<String> {
    let text = String::from_utf8_lossy(live_redirects);
    let sources = text.split(['\r', '\n']).filter_map(|line| line.split_whitespace().next());
    let prefixes = sources.filter_map(|source| source.strip_prefix('/')?.strip_suffix('*'));
    let page = |rules: &Rules, route: &str| match select(rules, route, None, |name| {
        (!name.contains(PROBE)).then_some(())
    }) {
        Selection::File { name, status, .. } if status.is_success() => name,
        _ => None,
    };
    let dropped = [""].into_iter().chain(prefixes).find(|prefix| {
        let route = format!("{prefix}{PROBE}");
        page(live, &route).is_some_and(|served| page(new, &route) != Some(served))
            && !checks::responds(new, &route, &has_file)
            // An unsupported rule is a risk of its own.
            && new.unsupported_rule(route.as_str(), None).is_none()
    });
    dropped.map(|prefix| format!("/{prefix}*"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_or_narrowed_password_rule_is_found() {
        let parse = |headers: &str| parse_unhashed(b"", headers.as_bytes());
        let live = parse("/staff/*\nBasic-Auth: a:x");
        let files = ["staff/2026/plan.html"];
        for (new, expected) in [
            ("", Some("/staff/*")),
            ("/Staff/*\nBasic-Auth: a:b", Some("/staff/*")),
            ("/staff/:page\nBasic-Auth: a:b", Some("/staff/2026/plan.html")),
            ("/staff/*\nBasic-Auth: c:d", None),
            ("/*\nBasic-Auth: a:b", None),
        ] {
            let found = password_path(&live, &parse(new), files.into_iter());
            assert_eq!(found.as_deref(), expected, "{new}");
        }
        assert_eq!(password_path(&parse(""), &parse(""), files.into_iter()), None);
    }

    #[test]
    fn a_fallback_is_dropped_if_its_routes_return_404() {
        for (live, new, expected) in [
            ("/* /index.html 200", "", Some("/*")),
            ("/* /index.html 200", "/* /missing.html 200", Some("/*")),
            ("/app/* /app/index.html 200", "", Some("/app/*")),
            ("/app/* /app/index.html 200", "/* /index.html 200", None),
            ("/old/* /new/:splat 301\n/* /404.html 404", "", None),
            (
                "/a/* https://a.test 200\n/* /index.html 200",
                "/a/* /.unsupported/proxy 501\n/* /index.html 200",
                None,
            ),
            ("/api/* /api 200", "/api/* /api 200", None),
            ("", "", None),
        ] {
            let parse = |redirects: &str| Rules::parse_for_site(redirects.as_bytes(), b"");
            let has_file = |name: &str| name == "index.html";
            let found = fallback_pattern(live.as_bytes(), &parse(live), &parse(new), has_file);
            assert_eq!(found.as_deref(), expected, "{live} to {new}");
        }
    }
}
