//! Selection of a deploy's file for a path. Edges serve by it, and control planes resolve URLs by it.
//!
//! Each function takes `find`, which returns the deploy's file with exactly the given path.

use http::StatusCode;

use crate::{
    PathResolution, RequestUrl, Rules, Step, candidate_names,
    fingerprint::{Confidence, HashedNames, confidence_by_name, is_page},
    redirects::{NOT_FOUND_TARGET, RuleAction, RuleMatch},
};

/// The outcome for a path in one deploy.
#[derive(Debug, PartialEq, Eq)]
pub enum Selection<T> {
    /// Serve a file.
    File {
        /// The result of `find`.
        file: T,
        /// The file's path, if that matters and may differ from the requested one.
        name: Option<String>,
        /// The response status.
        status: StatusCode,
        /// Whether the file is the target of a rewrite, or an error page.
        is_substitute: bool,
    },
    /// Redirect the client.
    Redirect {
        /// A path or a URL.
        to: String,
        /// The response status.
        status: StatusCode,
    },
    /// Neither a file nor a rule applies.
    NotFound,
}

impl<T> Selection<T> {
    /// Selects the requested path's own file.
    pub fn own_file(file: T) -> Self {
        Self::File { file, name: None, status: StatusCode::OK, is_substitute: false }
    }
}

/// Returns whether another deploy may supply the path: its name may have a content hash, it has no file, and no rule but a
/// catch-all applies.
pub fn may_be_kept<'u, T>(
    rules: &Rules,
    path: impl Into<RequestUrl<'u>>,
    query: Option<&str>,
    find: impl Fn(&str) -> Option<T>,
) -> bool {
    let url = path.into();
    confidence_by_name(url.path) >= Confidence::Possible
        && candidate_names(url.path).iter().all(|name| find(name).is_none())
        && rules.redirects.first_rule(url, query).is_none_or(|rule| is_catch_all(&rule))
}

/// Like [`select`], but a catch-all does not serve a page in place of a hashed file. A browser would fail to parse that page,
/// and a service worker would cache it under the file's name.
pub fn select_on_site<'u, T>(
    rules: &Rules,
    hashed: &HashedNames,
    path: impl Into<RequestUrl<'u>>,
    query: Option<&str>,
    find: impl Fn(&str) -> Option<T>,
) -> Selection<T> {
    let url = path.into();
    let selection = select(rules, url, query, &find);
    if let Selection::File { name: Some(name), status, is_substitute: true, .. } = &selection
        && status.is_success()
        && is_page(name)
        && hashed.contains(url.path)
        && may_be_kept(rules, url, query, &find)
    {
        return select(&Rules::default(), url, query, find);
    }
    selection
}

/// Returns whether a rule is meant for paths that nothing else serves: it is `/*`, or it rewrites a pattern to a page, as an
/// app below a base path does, or it is an exception to such a rewrite. Any other rule states what its paths return.
fn is_catch_all(rule: &RuleMatch<'_>) -> bool {
    let is_fallback = match &rule.action {
        RuleAction::Rewrite { path, status } if status.is_success() => is_page(path),
        RuleAction::Rewrite { path, .. } => {
            NOT_FOUND_TARGET.strip_prefix('/') == Some(path.as_str())
        }
        RuleAction::Redirect { .. } | RuleAction::Unsupported(_) => false,
    };
    !rule.is_forced
        && rule.pattern.exact_path().is_none()
        && (is_fallback || rule.pattern.matches(""))
}

/// Applies the deploy's files and rules to a decoded path without its leading slash.
pub fn select<'u, T>(
    rules: &Rules,
    path: impl Into<RequestUrl<'u>>,
    query: Option<&str>,
    find: impl Fn(&str) -> Option<T>,
) -> Selection<T> {
    let (mut search, mut last) = (PathResolution::new(rules, path, query), None);
    loop {
        match search.next(last.is_some()) {
            Step::Look(name) => last = find(&name).map(|file| (file, name)),
            Step::Serve(status) => {
                return last.map_or(Selection::NotFound, |(file, name)| Selection::File {
                    file,
                    name: Some(name),
                    status,
                    is_substitute: search.is_fallback(),
                });
            }
            Step::Redirect { to, status } => return Selection::Redirect { to, status },
            Step::Nothing => return Selection::NotFound,
        }
    }
}

/// Returns the `Content-Encoding` and the media type of a file that only works if browsers decompress it: an SVGZ image, or a part of a
/// Unity build. Other compressed files are downloads, or a script may decompress them.
pub fn implied_encoding(
    name: &str,
    has_file: impl Fn(&str) -> bool,
) -> Option<(&'static str, &'static str)> {
    const UNITY_PARTS: [(&str, &str); 5] = [
        (".framework.js", "text/javascript"),
        (".worker.js", "text/javascript"),
        (".wasm", "application/wasm"),
        (".data", "application/octet-stream"),
        (".symbols.json", "application/json"),
    ];
    let (plain, extension) = name.rsplit_once('.')?;
    let encoding = match extension {
        "gz" => "gzip",
        "br" => "br",
        _ => return extension.eq_ignore_ascii_case("svgz").then_some(("gzip", "image/svg+xml")),
    };
    let (stem, media) =
        UNITY_PARTS.into_iter().find_map(|(end, media)| Some((plain.strip_suffix(end)?, media)))?;
    let is_unity = stem.rsplit('/').nth(1) == Some("Build")
        || has_file(&format!("{stem}.framework.js.{extension}"));
    is_unity.then_some((encoding, media))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILES: [&str; 5] =
        ["index.html", "404.html", "app/index.html", "a.5f0e3a1b.js", "v2/app/new.5f0e3a1b.js"];
    const OLD: &str = "app/old.5f0e3a1b.js";
    const SPA: &str = "/* /index.html 200";

    #[test]
    fn a_hashed_file_yields_to_every_rule_but_a_catch_all_and_never_gets_the_app_page() {
        // The last column is the response if no other deploy has the file.
        for (redirects, path, is_kept, expected) in [
            ("", OLD, true, "404 404.html"),
            (SPA, OLD, true, "404 404.html"),
            ("/app/* /app/index.html 200", OLD, true, "404 404.html"),
            ("/:section/:page /app/ 200", OLD, true, "404 404.html"),
            ("/* /index.html 410", OLD, true, "410 index.html"),
            ("/* / 302", OLD, true, "302 /"),
            ("/* /v2/:splat 200", "app/new.5f0e3a1b.js", true, "200 v2/app/new.5f0e3a1b.js"),
            ("/* /index.html 200!", OLD, false, "200 index.html"),
            ("/app/* /404.html 404", OLD, false, "404 404.html"),
            ("/app/* /index.html 410", OLD, false, "410 index.html"),
            ("/app/* /new/ 301", OLD, false, "301 /new/"),
            ("/app/* /a.5f0e3a1b.js 200", OLD, false, "200 a.5f0e3a1b.js"),
            ("/app/old.5f0e3a1b.js /index.html 200", OLD, false, "200 index.html"),
            (SPA, "a.5f0e3a1b.js", false, "200 a.5f0e3a1b.js"),
            (SPA, "logo.png", false, "200 index.html"),
            (SPA, "users/jane.doe", false, "200 index.html"),
            (SPA, "tx/0x6ce24c58023cc2f8fd88fe9d219db6c6", false, "200 index.html"),
            (SPA, "posts/hello-5f0e3a1b", false, "200 index.html"),
            (SPA, "posts/hello-5f0e3a1b.html", false, "200 index.html"),
            (SPA, "nft/6ce24c58023cc2f8fd88fe9d219db6c6.png", true, "200 index.html"),
        ] {
            let rules = Rules::parse_for_site(redirects.as_bytes(), b"");
            let find = |name: &str| FILES.into_iter().find(|file| *file == name);
            assert_eq!(may_be_kept(&rules, path, None, find), is_kept, "{redirects}: {path}");
            let found = match select_on_site(&rules, &HashedNames::new(FILES), path, None, find) {
                Selection::File { file, status, .. } => format!("{} {file}", status.as_u16()),
                Selection::Redirect { to, status } => format!("{} {to}", status.as_u16()),
                Selection::NotFound => "not found".to_owned(),
            };
            assert_eq!(found, expected, "{redirects}: {path}");
        }
    }
}
