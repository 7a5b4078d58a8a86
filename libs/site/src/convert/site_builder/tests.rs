//! Compares converted rules with the routing of Walrus Sites.

use std::collections::{BTreeMap, BTreeSet};

use proptest::{prelude::*, sample::select as one_of};
use serde_json::{Value, json};
use wcdn_types::pb::edge::v1::{WalrusRedirect, WalrusRoute, WalrusSiteManifest};

use crate::{
    RuleSources, Rules, Severity,
    deploy::{Selection, select},
    merge,
    walrus::{RequestPath, Resolution, Router},
};

const FILES: &[&str] = &[
    "index.html",
    "404.html",
    "a.html",
    "b",
    "a/index.html",
    "a/b.html",
    "a/b/c.js",
    "b/a/index.html",
];

const ROUTES: &[&str] = &[
    "*",
    "/*",
    "/a",
    "/a/",
    "/b",
    "/a/b",
    "/a/*",
    "/a/**",
    "/a*",
    "/a/b/*",
    "/a/*/*",
    "/*/*",
    "/*/b",
    "/a/*/c",
    "*.js",
    "/*a*",
    "/a/**/*",
    "/:a",
    "/(a|b)",
    "a",
    "/index.html",
];

const GLOBS: &[&str] = &[
    "/*",
    "/**",
    "/a",
    "/a/",
    "/c",
    "/a/b",
    "/a/*",
    "/*/b",
    "/*/*",
    "/a/**",
    "/a/**/*",
    "/**/c",
    "/a/**/b",
    "/*.js",
    "/a/**/*.js",
    "/*/**/*",
    "/a/*/*.js",
    "/**/**",
    "/index.html",
];

const HEADER_GLOBS: &[&str] =
    &["/*", "*.html", "/*.html", "/index.html", "/404.html", "/a/*", "/a/b.html", "/a/b/*.js"];

fn rules_for(config: &Value, files: &BTreeSet<&str>) -> Rules {
    let text = config.to_string();
    let configs = [("ws-resources.json", text.as_bytes())];
    let merged = merge(RuleSources { configs: &configs, ..RuleSources::default() }, files, &[]);
    assert!(merged.problems.iter().all(|it| it.severity == Severity::Warning), "{merged:?}");
    Rules::parse_for_site(&merged.redirects, &merged.headers)
}

/// Returns the status, and the file or the location. Follows the redirect that adds or removes a trailing slash.
fn deployed(rules: &Rules, files: &BTreeSet<&str>, path: &str) -> (u16, String) {
    match select(rules, path, None, |name| files.get(name).copied()) {
        Selection::File { file, status, .. } => (status.as_u16(), file.to_owned()),
        Selection::Redirect { to, status } if status == 307 => {
            deployed(rules, files, to.trim_start_matches('/'))
        }
        Selection::Redirect { to, status } => (status.as_u16(), to),
        Selection::NotFound => (404, String::new()),
    }
}

/// Returns the same for the reference portal, which unlike [`Router`] has no clean URLs.
fn on_portal(router: &Router, files: &BTreeSet<&str>, path: &str) -> Option<(u16, String)> {
    let raw_path = format!("/{path}");
    let request = RequestPath::parse(&raw_path).unwrap();
    let find = |name: &str| files.get(name.strip_prefix('/')?).copied();
    let resolution = router.resolve(&request, None, find);
    let without_rules = Router::new(&WalrusSiteManifest::default()).resolve(&request, None, find);
    match resolution {
        _ if resolution == without_rules && find(request.resource_path()).is_none() => {
            let name = path.trim_end_matches('/');
            let pages = [format!("{name}.html"), format!("{name}/index.html")];
            let is_clean_url = pages.iter().any(|page| files.contains(page.as_str()));
            let page = files.get("404.html").copied().unwrap_or_default();
            (!is_clean_url).then(|| (404, page.to_owned()))
        }
        Resolution::File { file, status } => Some((status.as_u16(), file.to_owned())),
        Resolution::Redirect { location, status } => {
            Some((status.as_u16(), location.to_str().unwrap().to_owned()))
        }
        other => panic!("{path}: {other:?}"),
    }
}

/// Returns the one entry under `headers` that site-builder stores with a file. Each glob has at most one `*`.
fn header_glob<'g>(globs: &BTreeSet<&'g str>, file: &str) -> Option<&'g str> {
    let path = format!("/{file}");
    let matches = |glob: &&str| match glob.split_once('*') {
        Some((start, end)) => path.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => *glob == path,
    };
    globs.iter().copied().filter(matches).max_by_key(|glob| glob.matches('/').count())
}

#[test]
fn a_route_has_the_headers_and_the_status_of_its_file() {
    let files = BTreeSet::from(["index.html", "404.html", "app/help.html"]);
    let config = json!({
        "headers": {"/index.html": {"Cache-Control": "no-store", "Content-Encoding": "identity"}},
        "routes": {"/app/*": "/index.html", "/old/*": "/404.html"},
    });
    let rules = rules_for(&config, &files);
    for (path, status, file, has_header) in [
        ("", 200, "index.html", true),
        ("app/wallet", 200, "index.html", true),
        ("app/help", 200, "index.html", true),
        ("app/help.html", 200, "app/help.html", false),
        ("app", 404, "404.html", false),
        ("old/page", 404, "404.html", false),
        ("404.html", 404, "404.html", false),
    ] {
        assert_eq!(deployed(&rules, &files, path), (status, file.to_owned()), "{path}");
        let headers = rules.headers_of_file(path.into(), file);
        assert_eq!(headers.len(), usize::from(has_header), "{path}");
    }
    assert_eq!(rules.headers("")["cache-control"], "no-store");
}

proptest! {
    #[test]
    fn a_deploy_responds_as_the_portal_does(
        files in prop::collection::btree_set(one_of(FILES), 0..8),
        routes in prop::collection::btree_map(one_of(ROUTES), one_of(FILES), 0..5),
        redirects in prop::collection::btree_set(one_of(GLOBS), 0..3),
        header_globs in prop::collection::btree_set(one_of(HEADER_GLOBS), 0..4),
        paths in prop::collection::vec("|(a|b|c|:a)(/(a|b|c)){0,3}(/|\\.js|\\.html)?|index|404\\.html", 30),
    ) {
        let routes: BTreeMap<&str, String> =
            routes.into_iter().map(|(pattern, file)| (pattern, format!("/{file}"))).collect();
        let redirects: BTreeMap<&str, String> =
            redirects.into_iter().zip(0..).map(|(glob, n)| (glob, format!("/moved/{n}"))).collect();
        let mut config = json!({"routes": routes, "redirects": {}, "headers": {}});
        let mut manifest = WalrusSiteManifest::default();
        for (pattern, target) in &routes {
            manifest.routes.push(WalrusRoute { pattern: (*pattern).to_owned(), target: target.clone() });
        }
        for (glob, location) in &redirects {
            config["redirects"][*glob] = json!({"location": location, "status_code": 302});
            let pattern = (*glob).to_owned();
            manifest.redirects.push(WalrusRedirect { pattern, location: location.clone(), status: 302 });
        }
        for (n, glob) in header_globs.iter().enumerate() {
            config["headers"][*glob][format!("x-{n}")] = json!(glob);
        }
        let rules = rules_for(&config, &files);
        let router = Router::new(&manifest);
        // Only a portal serves a file at its name with a trailing slash.
        let is_comparable = |path: &&String| !path.strip_suffix('/').is_some_and(|it| files.contains(it));
        for path in paths.iter().filter(is_comparable) {
            let Some(expected) = on_portal(&router, &files, path) else { continue };
            prop_assert_eq!(&deployed(&rules, &files, path), &expected, "/{} with {}", path, config);
            let (_, file) = expected;
            if files.contains(file.as_str()) {
                let headers = rules.headers_of_file(path.into(), &file);
                let values: Vec<_> = headers.values().map(|it| it.to_str().unwrap()).collect();
                prop_assert_eq!(values, Vec::from_iter(header_glob(&header_globs, &file)), "/{}", path);
            }
        }
    }
}
