//! Finds the rules of the live deploy that a new deploy would drop.

use wcdn_site::{
    Rules, checks,
    deploy::{Selection, select},
    passwords::hash_all,
};

/// A path segment that no site has a file for.
const PROBE: &str = "any-client-side-route";

/// Replaces each password, because the parser ignores one that does not look hashed.
const PLACEHOLDER_HASH: &str = "$pbkdf2-sha256$";

/// Returns a path that the live `_headers` protects with `Basic-Auth`, and the new `_headers` does not.
pub(super) fn password_path<'a>(
    live_headers: &[u8],
    new_headers: &[u8],
    mut files: impl Iterator<Item = &'a String>,
) -> Option<String> {
    let live = Rules::parse_for_site(b"", live_headers);
    let hashed = hash_all(new_headers, |_| PLACEHOLDER_HASH.to_owned()).unwrap_or_default();
    let new = Rules::parse_for_site(b"", &hashed);
    let is_opened =
        |path: &str| live.credentials(path).is_some() && new.credentials(path).is_none();
    // A rule may protect routes or renamed files, so its own path counts too.
    let mut patterns = live.unmatched_password_paths(&[]).into_iter();
    patterns
        .find(|pattern| !new.has_passwords() || is_opened(pattern.trim_start_matches('/')))
        .or_else(|| files.find(|name| is_opened(name)).map(|name| format!("/{name}")))
}

/// Returns the pattern of a live single-page fallback whose routes would return 404.
pub(super) fn fallback_pattern(
    live_redirects: &[u8],
    new: &Rules,
    has_file: impl Fn(&str) -> bool,
) -> Option<String> {
    let live = Rules::parse_for_site(live_redirects, b"");
    let text = String::from_utf8_lossy(live_redirects);
    let sources = text.split(['\r', '\n']).filter_map(|line| line.split_whitespace().next());
    let prefixes = sources.filter_map(|source| source.strip_prefix('/')?.strip_suffix('*'));
    let dropped = [""].into_iter().chain(prefixes).find(|prefix| {
        let route = format!("{prefix}{PROBE}");
        let selection = select(&live, &route, None, |name| (!name.contains(PROBE)).then_some(()));
        matches!(selection, Selection::File { status, .. } if status.is_success())
            && !checks::responds(new, &route, &has_file)
    });
    dropped.map(|prefix| format!("/{prefix}*"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_or_narrowed_password_rule_is_found() {
        let live = format!("/staff/*\nBasic-Auth: a:{PLACEHOLDER_HASH}x");
        let files = ["staff/2026/plan.html".to_owned()];
        for (new, expected) in [
            ("", Some("/staff/*")),
            ("/Staff/*\nBasic-Auth: a:b", Some("/staff/*")),
            ("/staff/:page\nBasic-Auth: a:b", Some("/staff/2026/plan.html")),
            ("/staff/*\nBasic-Auth: c:d", None),
            ("/*\nBasic-Auth: a:b", None),
        ] {
            let found = password_path(live.as_bytes(), new.as_bytes(), files.iter());
            assert_eq!(found.as_deref(), expected, "{new}");
        }
        assert_eq!(password_path(b"", b"", files.iter()), None);
    }

    #[test]
    fn a_fallback_is_dropped_if_its_routes_return_404() {
        for (live, new, expected) in [
            ("/* /index.html 200", "", Some("/*")),
            ("/* /index.html 200", "/* /missing.html 200", Some("/*")),
            ("/app/* /app/index.html 200", "", Some("/app/*")),
            ("/app/* /app/index.html 200", "/* /index.html 200", None),
            ("/old/* /new/:splat 301\n/* /404.html 404", "", None),
            ("", "", None),
        ] {
            let rules = Rules::parse_for_site(new.as_bytes(), b"");
            let found = fallback_pattern(live.as_bytes(), &rules, |name| name == "index.html");
            assert_eq!(found.as_deref(), expected, "{live} to {new}");
        }
    }
}
