//! Rules of a site on its own host. Expected redirects were compared with Netlify's engine.

use percent_encoding::percent_decode_str;

use crate::{deploy::*, *};

fn with_url<T>(url: &str, f: impl FnOnce(RequestUrl<'_>) -> T) -> T {
    let (scheme, rest) =
        url.split_once("://").filter(|_| !url.starts_with('/')).unwrap_or(("https", url));
    let (host, raw_path) = rest.split_at(rest.find('/').unwrap());
    let path =
        &merge_slashes(remove_dot_segments(percent_decode_str(raw_path).decode_utf8().unwrap()));
    f(RequestUrl { path, raw_path, host, is_https: scheme == "https" })
}

#[test]
fn redirects_match_hosts_and_keep_the_encoding_of_captures() {
    for (file, url, expected) in [
        ("/img/:name.svg /svg/:name.svg", "/img/a.svg", "301 /svg/a.svg"),
        ("/k/:post-id /j/:post-id", "/k/7", "301 /j/7"),
        ("/:name.html /p/:name", "/a.b.html", "301 /p/a.b"),
        ("/:name.html /p/:name", "/a.txt", "none"),
        ("/:a/:ab /:ab/:a_x", "/1/2", "301 /2/1_x"),
        ("/:8 https://a.test:80/:8", "/.b.test", "301 https://a.test:80/.b.test"),
        ("/old/* /new/:splat", "/old/a%2Fb", "301 /new/a%2Fb"),
        ("/old/:x /new/:x\n/* /other", "/old/a%2fb", "301 /new/a%2fb"),
        ("/\u{fc}/* /new/:splat", "/%C3%BC/c++%c3%bc", "301 /new/c++%c3%bc"),
        ("/web/* /new/:splat", "//web/http://a", "301 /new/http://a"),
        ("/go/* /:splat", "/go/\\a.test", "301 /%5Ca.test"),
        ("/a//b /c", "/a//b", "301 /c"),
        ("/* /:splat", "/a//b%2Fc", "none"),
        ("/:x /y\n/staff/* /denied 403!", "/staff%2Fa", "403 denied"),
        ("/staff/* /denied 403!", "//staff//a", "403 denied"),
        ("/staff/* /denied 403!", "/./staff/%2e/a", "403 denied"),
        ("/:a/:b /two\n/:a /one/:a", "/./x", "301 /one/x"),
        ("/staff/* 200!", "/staff/a", "200 staff/a"),
        ("/old /new\u{a0}302", "/old", "302 /new"),
        ("\u{a0}# note\n\u{200b}/o\u{ad}ld\u{2003}/new\u{feff}", "/old", "301 /new"),
        ("/a\u{3000}b /new", "/a%E3%80%80b", "301 /new"),
        (
            "https://www.a.test/* https://a.test/:splat",
            "https://WWW.a.test/x",
            "301 https://a.test/x",
        ),
        ("https://*.a.test/* https://www.a.test/:splat", "https://www.a.test/x", "none"),
        ("/old /a\u{3000}b 302", "/old", "302 /a%E3%80%80b"),
        ("https://www.a.test/* /b", "http://www.a.test/x", "none"),
        ("https://a.test/x /b", "https://www.a.test/x", "none"),
        ("http://a.test:8080 /b", "http://a.test/", "301 /b"),
        ("https://*.a.test/* /b", "https://x.y.a.test/", "301 /b"),
        ("https://*.a.test/* /b", "https://a.test/", "none"),
        ("https://*.B\u{fc}cher.de./* /b", "https://a.xn--bcher-kva.de/", "301 /b"),
        ("/a https://b\u{fc}cher.de:81/\u{fc}", "/a", "301 https://xn--bcher-kva.de:81/%C3%BC"),
    ] {
        assert_eq!(ignored_rules(REDIRECTS, file.as_bytes()), [], "{file}");
        let rules = Rules::parse_for_site(file.as_bytes(), b"");
        let find = |name: &str| ["staff/a", "denied"].into_iter().find(|it| *it == name);
        let found = match with_url(url, |url| select(&rules, url, None, find)) {
            Selection::File { file, status, .. } => format!("{} {file}", status.as_u16()),
            Selection::Redirect { to, status } => format!("{} {to}", status.as_u16()),
            Selection::NotFound => "none".to_owned(),
        };
        assert_eq!(found, expected, "{file} {url}");
    }
}

#[test]
fn only_malformed_lines_and_access_rules_stop_a_deploy() {
    use Severity::*;
    let check = |name, file: &str, expected| {
        let found = ignored_rules(name, file.as_bytes());
        assert_eq!(found.last().map(|it| it.reason.severity()), Some(expected), "{file}");
        assert!(found.iter().all(|it| !it.reason.to_string().contains("secret")), "{file}");
    };
    check(HEADERS, "/*\nETag: 1", Warning);
    check(HEADERS, "/*\n! ETag", Warning);
    for (severity, redirects, headers) in [
        (
            Unsupported,
            &[
                "/a https://a.test 200!",
                "/ /de 302 Language=de",
                "/a role=:r /b/:r",
                "/a?b /c",
                "/a mailto:a@a.test",
                "/a /b 304",
            ][..],
            &[
                "Location: /a",
                "Set-Cookie: a=1; Domain=a.test",
                "Clear-Site-Data: \"*\"",
                "X-Accel-Redirect: /a",
                "*.js\nX-A: 1",
                "/* X-A: 1",
            ][..],
        ),
        (
            Invalid,
            &["/a", "not a rule", "/a /b 3O1 Country=ch", "/a /b 301 now", "from = \"/a\""],
            &["X-A 1", "X A: 1", "[[headers]]"],
        ),
        (
            RestrictsAccess,
            &[
                "/a/* 200! Role=admin",
                "/a /b 200\u{a0}role=x",
                "/a https://a.test 200 Sign=secret",
                "/* /no 451 Country=ch",
                "/*/:a /no 404!",
            ],
            &[
                "Basic-Auth: secret",
                "Basic-Auth:",
                "Basic-Auth: a:secret b:",
                "https://a.test/*\nBasic-Auth: a:secret",
                "\u{a0}BASIC-AUTH a:secret",
                "/a Basic-Auth: a:secret",
                "/a?b\nbasic\u{200b}-auth : a:secret",
            ],
        ),
    ] {
        redirects.iter().for_each(|line| check(REDIRECTS, line, severity));
        headers.iter().for_each(|line| check(HEADERS, &format!("/*\n{line}"), severity));
    }
}

#[test]
fn a_site_sets_the_headers_of_its_own_origin_but_never_sends_a_password() {
    let policy = "a".repeat(5_000);
    let file = format!(
        "/*\u{a0}\nBasic-Auth: a:b\nNEL: 1\nSet-Cookie: domain=1\nContent-Security-Policy: {policy}\nhttps://:project.a.test/*\nX-Robots-Tag:\u{a0}none"
    );
    let names = |rules: &Rules, url| {
        with_url(url, |url| {
            rules.headers(url).keys().map(|it| it.as_str()).collect::<Vec<_>>().join(" ")
        })
    };
    let site = Rules::parse_for_site(b"", file.as_bytes());
    assert_eq!(names(&site, "https://a.test/"), "nel set-cookie content-security-policy");
    assert!(names(&site, "http://x.a.test/").ends_with("x-robots-tag"));
    assert_eq!(
        names(&Rules::parse(b"", file.as_bytes()), "https://x.a.test/"),
        "content-security-policy"
    );
}
