use http::HeaderMap;
use proptest::prelude::*;
use wcdn_types::pb::edge::v1::{WalrusHeader, WalrusRoute};

use super::*;

fn with_routes(routes: &[(&str, &str)], glob_routing: bool) -> Router {
    let route = |(pattern, target): &(&str, &str)| WalrusRoute {
        pattern: (*pattern).to_owned(),
        target: (*target).to_owned(),
    };
    let routes = routes.iter().map(route).collect();
    Router::new(&WalrusSiteManifest { routes, glob_routing, ..Default::default() })
}

fn with_redirects(redirects: &[(&str, &str, u32)]) -> Router {
    let redirect = |(pattern, location, status): &(&str, &str, u32)| WalrusRedirect {
        pattern: (*pattern).to_owned(),
        location: (*location).to_owned(),
        status: *status,
    };
    let redirects = redirects.iter().map(redirect).collect();
    Router::new(&WalrusSiteManifest { redirects, ..Default::default() })
}

fn get(router: &Router, files: &[&str], url: &str) -> String {
    let (path, query) = url.split_once('?').map_or((url, None), |(path, it)| (path, Some(it)));
    let find = |path: &str| files.iter().find(|file| **file == path);
    match router.resolve(&RequestPath::parse(path).unwrap(), query, find) {
        Resolution::File { file, status } => format!("{} {file}", status.as_u16()),
        Resolution::Redirect { location, status } => {
            format!("{} {}", status.as_u16(), location.to_str().unwrap())
        }
        Resolution::RedirectLoop => "loop".to_owned(),
        Resolution::NotFound => "not found".to_owned(),
    }
}

fn headers(on_chain: &[(&str, &str)]) -> HeaderMap {
    let header = |(name, value): &(&str, &str)| WalrusHeader {
        name: (*name).to_owned(),
        value: (*value).to_owned(),
    };
    owner_headers(&on_chain.iter().map(header).collect::<Vec<_>>())
}

#[test]
fn paths_are_normalized_before_they_are_decoded() {
    for (raw, expected) in [
        ("/", "/index.html"),
        ("//", "/"),
        ("/docs/", "/docs"),
        ("/docs%2F", "/docs/"),
        ("/a/../b/./c", "/b/c"),
        ("/a/%2E%2e", "/index.html"),
        ("/../../a", "/a"),
        ("/a%2F..%2Fb", "/a/../b"),
        ("/a\\b", "/a/b"),
        ("/.well-known/a+b%2520", "/.well-known/a+b%20"),
        ("/u%CC%88", "/u\u{308}"),
    ] {
        assert_eq!(RequestPath::parse(raw).unwrap().resource_path(), expected, "{raw}");
    }
    for raw in ["/%ff", "/100%", "/%z1", "/%a"] {
        assert_eq!(RequestPath::parse(raw), Err(InvalidPath::Encoding), "{raw}");
    }
    assert_eq!(RequestPath::parse("*"), Err(InvalidPath::NotAbsolute));
    assert!(RequestPath::parse(&"/a".repeat(MAX_PATH_BYTES / 2)).is_ok());
    assert_eq!(RequestPath::parse(&"/a".repeat(MAX_PATH_BYTES)), Err(InvalidPath::TooLong));
}

#[test]
fn files_precede_redirects_which_precede_clean_urls() {
    let files = ["/about.html", "/docs/index.html", "/old.html", "/ü/index.html", "/404.html"];
    let router = with_redirects(&[
        ("/old", "/über uns", 301),
        ("/ext/**/*", "https://example.com/x", 302),
        ("/loop", "/loop", 308),
        ("/about.html", "/index.html", 301),
        ("/docs/", "/about.html", 301),
    ]);
    for (url, expected) in [
        ("/about.html", "200 /about.html"),
        ("/about", "200 /about.html"),
        ("/docs?q=1", "308 /docs/?q=1"),
        ("/docs/", "200 /docs/index.html"),
        ("/%C3%BC", "308 /%C3%BC/"),
        ("/old/?x=1", "301 /%C3%BCber uns"),
        ("/ext/a/b", "302 https://example.com/x"),
        ("/ext", "404 /404.html"),
        ("/loop", "loop"),
        ("/404.html", "404 /404.html"),
        ("/404", "404 /404.html"),
        ("//", "404 /404.html"),
    ] {
        assert_eq!(get(&router, &files, url), expected, "{url}");
    }
    assert_eq!(get(&router, &["//example.com/index.html"], "//example.com"), "not found");
}

#[test]
fn routes_match_as_in_either_mode_of_the_reference_portal() {
    let routes = [
        ("/*", "/app"),
        ("/api/*", "/api"),
        ("/x/*/y", "/xy"),
        ("/void/*", "/missing"),
        ("/v1.0", "/v1"),
        ("/img*", "/image"),
        ("/docs/**/*", "/manual"),
        ("/a+b", "/plus"),
    ];
    let files: Vec<&str> = routes.iter().map(|it| it.1).filter(|it| *it != "/missing").collect();
    for (url, legacy, glob) in [
        ("/deep/link", "200 /app", "200 /app"),
        ("/api/v1/users", "200 /api", "200 /api"),
        ("/x/1/y", "200 /xy", "200 /xy"),
        ("/x/1/2/y", "200 /xy", "200 /app"),
        ("/void/a", "not found", "not found"),
        ("/v1.0", "200 /v1", "200 /v1"),
        ("/v1é0", "200 /v1", "200 /app"),
        ("/imgs/a", "200 /image", "200 /app"),
        ("/docs/a/b", "200 /manual", "200 /manual"),
        ("/docs/", "200 /app", "200 /app"),
        ("/a+b", "200 /app", "200 /plus"),
    ] {
        assert_eq!(get(&with_routes(&routes, false), &files, url), legacy, "{url}");
        assert_eq!(get(&with_routes(&routes, true), &files, url), glob, "{url}");
    }
}

#[test]
fn the_most_specific_rule_wins_and_then_the_first() {
    let globs = with_redirects(&[
        ("/**", "/any", 301),
        ("/a/b*", "/star", 301),
        ("/a/b", "/exact", 301),
        ("/*/d", "/first", 301),
        ("/c/*", "/second", 301),
    ]);
    for (url, expected) in [("/z/z/z", "/any"), ("/a/b", "/exact"), ("/c/d", "/first")] {
        assert_eq!(get(&globs, &[], url), format!("301 {expected}"));
    }
    let legacy = with_routes(&[("/a", "/exact"), ("/a*", "/longer")], false);
    assert_eq!(get(&legacy, &["/exact", "/longer"], "/a"), "200 /longer");
}

#[test]
fn invalid_redirects_are_ignored_and_counted() {
    let router = with_redirects(&[
        ("/a", "/b\r\nset-cookie: x", 301),
        ("/a", "", 301),
        ("/a", "/b", 200),
        ("/a**", "/b", 301),
        ("/**/**", "/b", 301),
    ]);
    assert_eq!((router.ignored_count(), get(&router, &[], "/a").as_str()), (5, "not found"));
}

#[test]
fn routes_beyond_the_limits_are_ignored_and_counted() {
    let patterns: Vec<String> = (0..=MAX_RULES).map(|n| format!("/{n}")).collect();
    let routes: Vec<(&str, &str)> = patterns.iter().map(|it| (it.as_str(), "/page")).collect();
    let router = with_routes(&routes, false);
    assert_eq!(router.ignored_count(), 1);
    assert_eq!(get(&router, &["/page"], &patterns[MAX_RULES - 1]), "200 /page");
    assert_eq!(get(&router, &["/page"], &patterns[MAX_RULES]), "not found");

    let costly = format!("/*{}*", "a.".repeat(MAX_TWO_STAR_ROUTES / 2));
    let router = with_routes(&[(&costly, "/page"), ("/*b*", "/page"), ("/c*", "/page")], false);
    assert_eq!(router.ignored_count(), 1);
    assert_eq!(get(&router, &["/page"], "/b"), "not found");
    assert_eq!(get(&router, &["/page"], "/c"), "200 /page");
}

#[test]
fn only_safe_headers_are_passed_on() {
    let passed = [
        ("Content-Type", "text/html"),
        ("content-encoding", "gzip"),
        ("access-control-allow-origin", "https://example.com"),
        ("service-worker-allowed", "/"),
        ("x-wal-quilt-patch-internal-id", "0x0101000200"),
    ];
    for (name, value) in passed {
        assert_eq!(headers(&[(name, value)])[name], value);
    }
    let dropped = headers(&[
        ("content-encoding", "Identity"),
        ("Set-Cookie", "a=b"),
        ("clear-site-data", "\"cookies\""),
        ("content-length", "1"),
        ("proxy-authorization", "x"),
        ("x-accel-redirect", "/internal"),
        ("cdn-cache-control", "max-age=9999"),
        ("x-split", "a\r\nb: c"),
        ("bad name", "x"),
    ]);
    assert_eq!(dropped, HeaderMap::new());
}

#[test]
fn headers_beyond_the_limits_are_dropped() {
    let names: Vec<String> = (0..=MAX_HEADERS).map(|n| format!("x-{n}")).collect();
    let many: Vec<(&str, &str)> = names.iter().map(|name| (name.as_str(), "1")).collect();
    assert_eq!(headers(&many).len(), MAX_HEADERS);
    let kept = headers(&[("x-large", &"a".repeat(MAX_HEADER_BYTES)), ("x-small", "1")]);
    assert_eq!(kept.keys().collect::<Vec<_>>(), ["x-small"]);
}

/// Matches a legacy pattern by backtracking.
fn backtrack(pattern: &[char], path: &[char]) -> bool {
    match (pattern, path) {
        (['*', rest @ ..], _) => (0..=path.len()).any(|skip| backtrack(rest, &path[skip..])),
        ([expected, pattern @ ..], [found, path @ ..]) => {
            (expected == found || *expected == '.') && backtrack(pattern, path)
        }
        _ => pattern.is_empty() && path.is_empty(),
    }
}

proptest! {
    #[test]
    fn legacy_patterns_match_like_regular_expressions(
        pattern in "[aé./]{0,2}(\\*[aé./]{0,2}){0,2}",
        path in "[aé/]{0,6}",
    ) {
        let chars = |text: &str| text.chars().collect::<Vec<_>>();
        let matches = Pattern::legacy_route(&pattern).unwrap().matches(&path, &Default::default());
        prop_assert_eq!(matches, backtrack(&chars(&pattern), &chars(&path)));
    }

    #[test]
    fn a_folder_redirect_stays_on_the_host(path in "/(/|\\\\|\\.|a|%2[eEfF]|%5c|%09){0,6}") {
        let request = RequestPath::parse(&path).unwrap();
        let find = |path: &str| path.ends_with("/index.html").then_some(());
        if let Resolution::Redirect { location, .. } = with_routes(&[], false).resolve(&request, None, find) {
            let location = location.to_str().unwrap();
            prop_assert!(location.starts_with('/') && !location.starts_with("//"), "{}", location);
            prop_assert!(!location.contains(['\\', '\t']), "{}", location);
        }
    }
}
