use serde_json::json;

use super::*;
use crate::MAX_FILE;

const FILES: [&str; 5] = ["index.html", "404.html", "api/spec.json", "docs.html", "staff/a.html"];

fn merged(redirects: &str, headers: &str, configs: &[(&str, &str)]) -> MergedRules {
    let configs: Vec<_> = configs.iter().map(|(name, text)| (*name, text.as_bytes())).collect();
    let sources = RuleSources {
        redirects: redirects.as_bytes(),
        headers: headers.as_bytes(),
        configs: &configs,
        spa: false,
    };
    merge(sources, &BTreeSet::from(FILES), &["a.test".to_owned()])
}

fn severities(merged: &MergedRules) -> Vec<Severity> {
    merged.problems.iter().map(|problem| problem.severity).collect()
}

fn respond(rules: &Rules, path: &str) -> String {
    match select(rules, path, None, |name| FILES.into_iter().find(|file| *file == name)) {
        Selection::File { file, status, .. } => format!("{} {file}", status.as_u16()),
        Selection::Redirect { to, status } => format!("{} {to}", status.as_u16()),
        Selection::NotFound => match rules.unsupported_rule(path, None) {
            Some(cause) => format!("501 {cause:?}"),
            None => "404".to_owned(),
        },
    }
}

fn on_site(merged: &MergedRules, path: &str) -> String {
    respond(&Rules::parse_for_site(&merged.redirects, &merged.headers), path)
}

#[test]
fn an_unsupported_rule_returns_an_error_instead_of_falling_through() {
    let proxy = "/api/* https://b.test/:splat 200";
    for (rules, path, expected) in [
        (proxy, "api/mint", "501 Proxy"),
        (proxy, "api/spec.json", "200 api/spec.json"),
        (proxy, "gallery", "200 index.html"),
        ("/api/* https://b.test/:splat 200!", "api/spec.json", "501 Proxy"),
        ("/api/old /new\n/api/* https://b.test/ 200", "api/old", "301 /new"),
        ("/api/* /.netlify/functions/api 200", "api/mint", "501 Function"),
        ("/shop id=:id /item/:id", "shop", "501 Condition"),
        ("/docs /de 302! Language=de", "docs", "200 docs.html"),
        ("/shop?id=1 /item", "shop", "501 Pattern"),
        ("/shop/*/:id /item", "shop/a/b", "501 Pattern"),
        ("/shop/*/:id /item", "gallery", "200 index.html"),
        ("/:lang/shop/%ff/a /item", "de/shop/cart", "501 Pattern"),
        ("/:lang/shop/%ff/a /item", "de/gallery", "200 index.html"),
        ("/:name.php https://b.test/:name 200!", "docs", "200 docs.html"),
        ("/a /b 304", "a", "501 Status"),
        ("/a mailto:a@a.test", "a", "501 Target"),
        ("/* /de 302 Language=de\n/staff/* /404.html 403!", "staff/a.html", "403 404.html"),
        ("/* /de 302 Language=de\n/staff/* /login 302!", "staff/a.html", "501 Condition"),
    ] {
        let first = merged(&format!("{rules}\n/* /index.html 200"), "", &[]);
        assert_eq!(severities(&first), [Severity::Unsupported], "{rules}");
        assert_eq!(on_site(&first, path), expected, "{rules} at /{path}");
        // A downloaded deploy has no risk, and stays the same.
        let second = merged(str::from_utf8(&first.redirects).unwrap(), "", &[]);
        assert_eq!((second.problems, second.redirects), (Vec::new(), first.redirects), "{rules}");
    }
}

#[test]
fn stored_rules_keep_their_line_numbers_and_the_original_text() {
    let merged =
        merged("# API\r\n/api/* https://b.test 200\r\n", "/*\n X-A: 1\n*.js\n X-B: 2\n", &[]);
    assert_eq!(
        merged.redirects,
        b"# API\n/api/* /.unsupported/proxy 501 # /api/* https://b.test 200\n"
    );
    assert_eq!(merged.headers, b"/*\n X-A: 1\n# *.js\n# X-B: 2\n");
    let places: Vec<_> = merged.problems.iter().map(|problem| problem.place.as_str()).collect();
    assert_eq!(places, ["_redirects line 2", "_headers line 3"]);
    let effect = "if accepted, requests for \"/api/*\" get status 501, unless the path has a file";
    assert!(merged.problems[0].message.ends_with(effect), "{merged:?}");
}

#[test]
fn an_earlier_deploy_keeps_ignoring_its_unsupported_rules() {
    let rules = Rules::parse_for_site(b"/api/* https://b.test 200\n/* /index.html 200", b"");
    assert_eq!(respond(&rules, "api/mint"), "200 index.html");
}

#[test]
fn converted_rules_follow_the_sites_own_and_precede_the_fallback() {
    let netlify = "[[redirects]]\nfrom='/api/*'\nto='https://b.test/:splat'\nstatus=200";
    let vercel =
        json!({"rewrites": [{"source": "/rpc", "destination": "https://b.test"}]}).to_string();
    let configs = [("netlify.toml", netlify.as_bytes()), ("vercel.json", vercel.as_bytes())];
    let sources = RuleSources { redirects: b"/a /b", headers: b"", configs: &configs, spa: true };
    let merged = merge(sources, &BTreeSet::from(FILES), &[]);
    assert_eq!(
        str::from_utf8(&merged.redirects).unwrap(),
        "/a /b\n/api/* /.unsupported/proxy 501\n/rpc /.unsupported/proxy 501\n/* /index.html 200\n"
    );
    let places: Vec<_> = merged.problems.iter().map(|problem| problem.place.as_str()).collect();
    assert_eq!(places, ["netlify.toml: redirects[0] (/api/*)", "vercel.json: rewrites[0] (/rpc)"]);
}

#[test]
fn a_vercel_rewrite_skips_its_exceptions() {
    let later = json!({"source": "/api/v1/(.*)", "destination": "/api/spec.json"});
    for (source, path, expected) in [
        ("/((?!api/).*)", "gallery/7", "200 index.html"),
        ("/((?!api/).*)", "api", "200 index.html"),
        ("/((?!api/).*)", "apiary", "200 index.html"),
        ("/((?!api/).*)", "api/mint", "404 404.html"),
        ("/((?!api/).*)", "api/spec.json", "200 api/spec.json"),
        ("/((?!api/).*)", "api/v1/mint", "200 api/spec.json"),
        ("/:path((?!api|favicon.ico).*)", "apiary", "404 404.html"),
        ("/:path((?!api|favicon.ico).*)", "favicon.ico", "404 404.html"),
        ("/((?!api(?:/|$)).*)", "api", "404 404.html"),
        ("/((?!api(?:/|$)).*)", "apiary", "200 index.html"),
        ("/app/((?!.*\\.).*)", "app/logo.png", "404 404.html"),
        ("/app/([^.]*)", "app/logo.png", "404 404.html"),
        ("/app/([^.]*)", "app/logo", "200 index.html"),
    ] {
        let config = json!({"rewrites": [{"source": source, "destination": "/index.html"}, later]});
        let merged = merged("", "", &[("vercel.json", &config.to_string())]);
        assert!(merged.problems.is_empty(), "{source}: {merged:?}");
        assert_eq!(on_site(&merged, path), expected, "{source} at /{path}");
    }
    let rewrites = ["/((?!api/).*)", "/(.*)"].map(|it| json!({"source": it, "destination": "/"}));
    let config = json!({"rewrites": rewrites}).to_string();
    assert_eq!(severities(&merged("", "", &[("vercel.json", &config)])), [Severity::Unsupported]);
}

#[test]
fn an_exception_keeps_the_hashed_files_of_earlier_deploys() {
    let config = json!({"rewrites": [{"source": "/((?!assets/).*)", "destination": "/"}]});
    let merged = merged("/api/* https://b.test 200", "", &[("vercel.json", &config.to_string())]);
    let rules = Rules::parse_for_site(&merged.redirects, b"");
    let may_be_kept = |path: &str| crate::deploy::may_be_kept(&rules, path, None, |_| None::<()>);
    assert!(may_be_kept("assets/index-BM1CCf_G.js"));
    assert!(!may_be_kept("api/index-BM1CCf_G.js"));
}

#[test]
fn harmless_rules_are_only_warnings() {
    let vercel = r#"{"cleanUrls": true, "trailingSlash": false, "newSetting": 1}"#;
    let netlify = "[[redirects]]\nfrom='/b'\n[[context.staging.headers]]\nfor='/*'";
    for (merged, warnings) in [
        (merged("https://b.test/* /\n/a /missing 200\n/ /a\n/b / 200", "", &[]), 3),
        (merged("* /.netlify/functions/render 200", "", &[]), 1),
        (merged("", "/*\nNetlify-CDN-Cache-Control: max-age=1\nServer: a\nETag: 1", &[]), 3),
        (merged("", "", &[("vercel.json", vercel)]), 3),
        (merged("", "", &[("netlify.toml", netlify)]), 2),
    ] {
        assert_eq!(severities(&merged), vec![Severity::Warning; warnings], "{merged:?}");
    }
}

#[test]
fn rules_beyond_a_limit_are_errors() {
    let full = "#".repeat(MAX_FILE - 30);
    let config = r#"{"redirects": [{"source": "/a-long-enough-path", "destination": "/another"}]}"#;
    for merged in [
        merged(&full, "", &[("vercel.json", config)]),
        merged(&format!("/a https://b.test 200\n{full}"), "", &[]),
        merged(&full.repeat(2), "", &[("vercel.json", config)]),
        merged("", "", &[("vercel.json", "{}"); MAX_CONFIGS + 1]),
    ] {
        assert_eq!(severities(&merged).last(), Some(&Severity::Invalid), "{:?}", merged.problems);
    }
}

#[test]
fn in_a_vault_an_unsupported_rule_replaces_only_a_broader_rewrite() {
    for (file, path, expected) in [
        ("/api/* https://b.test 200!\n/* /index.html 200", "api/mint", "501 Proxy"),
        ("/api/* https://b.test 200!\n/* /index.html 200", "api/spec.json", "200 api/spec.json"),
        ("/api/* https://b.test 200\n/* /index.html 200", "gallery", "200 index.html"),
        ("/api/* https://b.test 200\n/* /new", "api/mint", "301 /new"),
        ("/api/* https://b.test 200", "api/mint", "404 404.html"),
        ("/* /de 302 Language=de\n/* /index.html 200", "gallery", "200 index.html"),
        ("/shop https://b.test 200\n/shop /docs.html 200", "shop", "200 docs.html"),
        ("/shop id=:id /item\n/* /index.html 200", "shop", "200 index.html"),
        ("/shop/*/:id /item\n/* /index.html 200", "shop/cart", "200 index.html"),
        ("https://b.test/a /b\n/* /index.html 200", "a", "200 index.html"),
    ] {
        assert_eq!(respond(&Rules::parse(file.as_bytes(), b""), path), expected, "{file}");
        let problems = vault_problems(REDIRECTS, file.as_bytes(), 0);
        assert_eq!(problems.len(), 1, "{file}");
        assert_eq!(problems[0].severity, Severity::Unsupported, "{file}");
    }
}

#[test]
fn in_a_vault_a_password_rule_locks_its_paths() {
    let rules = Rules::parse(b"", b"/staff/*\nBasic-Auth: a:b\n/plan\nBasic-Auth\n/*\nX-A: 1");
    for path in ["staff", "staff/a.html", "plan", "plan.html", "plan/index.html", "plan.html.gz"] {
        assert!(rules.is_locked(path), "{path}");
    }
    assert!(!rules.is_locked("") && !rules.is_locked("plan.txt"));
    for unclear_path in ["", "/a\na.test/b/*", "/admin/* /staff/*"] {
        let file = format!("{unclear_path}\nBasic-Auth: a:b");
        assert!(Rules::parse(b"", file.as_bytes()).is_locked("other"), "{file}");
    }
}

#[test]
fn in_a_vault_a_password_rule_with_an_unsupported_path_leaves_other_folders_open() {
    for file in [
        "/staff/* Basic-Auth: a:b",
        "/staff/pay basic-auth: a:b\nBasic-Auth: c:d",
        "/other\n/staff/pay?year=1\nBasic-Auth: a:b",
        "https://a.test/staff/*\nBasic-Auth: a:b\nX-A: 1",
        "/staff/*/:page\nBasic-Auth: a:b",
        "/staff/pay # internal\nBasic-Auth: a:b",
    ] {
        let rules = Rules::parse(b"", file.as_bytes());
        assert!(rules.is_locked("staff/pay.html"), "{file}");
        assert!(!rules.is_locked("") && !rules.is_locked("other"), "{file}");
    }
}
