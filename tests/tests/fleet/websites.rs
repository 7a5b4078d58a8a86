//! A vault as a website: pages at short addresses, redirects and headers as its files say, and scripts that reach no other site.

#[path = "websites/content_types.rs"]
mod content_types;
#[path = "websites/ignored_rules.rs"]
mod ignored_rules;
#[path = "websites/signed_url_scope.rs"]
mod signed_url_scope;

use http::{Method, StatusCode};
use serde_json::json;
use wcdn_tests::client::Reply;

use crate::{
    names::{assert_leads, assert_refused, changed, filled, from_each, signed_urls::link},
    uploads,
};

const WELCOME: &str = "<h1>Welcome</h1>";
const ABOUT: &str = "<h1>About us</h1>";
const MISSING: &str = "<h1>There is no such page</h1>";

const REDIRECTS: &str = "\
/news/*    /blog/:splat
/shop      https://shop.example/  302
/closed/*  /about                 410
";

const HEADERS: &str = "\
/*
  X-Frame-Options: DENY
  Set-Cookie: a=b
/blog/*
  Cache-Control: max-age=60
";

/// Where a browser is sent, or else what it is shown.
fn told(reply: &Reply) -> String {
    match reply.status.is_redirection() {
        true => reply.header("location").to_owned(),
        false => String::from_utf8_lossy(&reply.body).into_owned(),
    }
}

#[tokio::test]
async fn website_follows_its_rule_files_in_every_region() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "www", "site": true})).await;
    let files = [
        ("index.html", WELCOME),
        ("about.html", ABOUT),
        ("404.html", MISSING),
        ("blog/index.html", "<h1>Blog</h1>"),
        ("blog/first.html", "<h1>Hello</h1>"),
        ("look.css", "h1 { color: red }"),
        ("_redirects", REDIRECTS),
        ("_headers", HEADERS),
    ];
    filled(&fleet, &owner, "www", &files).await;
    for (path, status, expected) in [
        ("", 307, "/cdn/n/www/"),
        ("/", 200, WELCOME),
        ("/about?x=1", 200, ABOUT),
        ("/about/", 307, "/cdn/n/www/about"),
        ("/blog", 307, "/cdn/n/www/blog/"),
        ("/blog/", 200, "<h1>Blog</h1>"),
        ("/blog/first", 200, "<h1>Hello</h1>"),
        ("/blog/second", 404, MISSING),
        ("/_headers", 404, MISSING),
        ("//", 404, MISSING),
        ("//about", 404, MISSING),
        ("/blog//first", 404, MISSING),
        ("/news/first?x=1", 301, "/cdn/n/www/blog/first?x=1"),
        ("/shop", 302, "https://shop.example/"),
        ("/closed/now", 410, ABOUT),
    ] {
        for reply in from_each(&fleet, &format!("/cdn/n/www{path}")).await {
            let answer = (reply.status.as_u16(), told(&reply));
            assert_eq!(answer, (status, expected.to_owned()), "{path}: {reply:?}");
        }
    }

    let page = fleet.get("/cdn/n/www/blog/first").await;
    assert_eq!((page.header("x-frame-options"), page.header("set-cookie")), ("DENY", ""));
    assert_eq!(page.header("cache-control"), "max-age=60");
    let sandbox = page.header("content-security-policy");
    assert!(sandbox.starts_with("sandbox ") && sandbox.contains("allow-scripts"), "{sandbox}");
    assert!(!sandbox.contains("allow-same-origin"), "{sandbox}");
    // It may be uploaded a moment later.
    let missing = fleet.get("/cdn/n/www/blog/second").await;
    assert_eq!(missing.header("cache-control"), "public, max-age=0, must-revalidate");
    let style = fleet.get("/cdn/n/www/look.css").await;
    assert_eq!(style.header("content-type"), "text/css; charset=utf-8");
    assert_eq!(style.header("cache-control"), "public, max-age=0, must-revalidate");

    filled(&fleet, &owner, "www", &[("_redirects", "/news/* /about 302\n")]).await;
    for reply in from_each(&fleet, "/cdn/n/www/news/first").await {
        assert_eq!((reply.status, told(&reply).as_str()), (StatusCode::FOUND, "/cdn/n/www/about"));
    }
    changed(&fleet, &owner, (Method::PATCH, "/vaults/www"), &json!({"site": false})).await;
    assert_refused(&fleet, "/cdn/n/www/about", "NAME_NOT_FOUND").await;
    assert_leads(&fleet, "/cdn/n/www/about.html", ABOUT).await;
}

#[tokio::test]
async fn spa_fallback_works_on_every_path_under_a_signed_url() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "app", "site": true, "access": "private"})).await;
    let files = [
        ("index.html", WELCOME),
        ("app.js", "export const answer = 42;"),
        ("_redirects", "/old  /new  302\n/*  /index.html  200\n"),
    ];
    filled(&fleet, &owner, "app", &files).await;
    let site = link(&owner, json!({"vault": "app", "covers": "vault"})).await;
    for path in ["", "users/7?tab=2", "deep/er/than/any/file"] {
        assert_leads(&fleet, &format!("{site}{path}"), WELCOME).await;
        assert_refused(&fleet, &format!("/cdn/n/app/{path}"), "ACCESS_DENIED").await;
    }
    let script = fleet.get(&format!("{site}app.js")).await;
    assert_eq!(script.header("content-type"), "text/javascript; charset=utf-8");
    // Its page is of no origin, and may load it all the same.
    assert_eq!(script.header("access-control-allow-origin"), "*");
    let moved = fleet.get(&format!("{site}old")).await;
    assert_eq!((moved.status, told(&moved)), (StatusCode::FOUND, format!("{site}new")));
}
