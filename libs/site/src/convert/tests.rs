use proptest::prelude::*;
use serde_json::json;

use super::*;

fn convert(file: &str, text: &str) -> Conversion {
    Conversion::new(file, text.as_bytes(), &BTreeSet::from(["a.html", "b.html", "index.html"]))
}

fn converted(file: &str, text: &str) -> (String, Vec<Severity>) {
    let Conversion { rules, problems, .. } = convert(file, text);
    let rules: Vec<_> = rules.iter().map(|rule| rule.text.replace("\n ", "")).collect();
    (rules.join("; "), problems.into_iter().map(|problem| problem.severity).collect())
}

#[test]
fn vercel_patterns_are_converted_or_reported() {
    for (source, destination, expected) in [
        ("/a/(.*)", "/a", "/a/:page/* /a 308!"),
        ("/a", "b c", "/a /b%20c 308!"),
        ("/a/:id/:rest*", "/b/:rest*?id=:id", "/a/:p3/* /b/:splat?id=:p3 308!"),
        ("/a/:rest+", "/:rest+", "/a/:p3 /:p3 308!; /a/:p3/* /:p3/:splat 308!"),
        ("/:page.html", "/p/:page.html", "/:p1%2Ehtml /p/:p1.html 308!"),
        ("/(.*)\\.(jpe?g)", "/$2/$1", "/*.jpeg /jpeg/:splat 308!; /*.jpg /jpg/:splat 308!"),
        (
            "/:lang(de|fr)/a",
            "https://a.test/:lang",
            "/de/a https://a.test/de 308!; /fr/a https://a.test/fr 308!",
        ),
        ("/a(/.*)?", "/b$1", "/a/* /b/:splat 308!; /a /b 308!"),
        ("/a/post-:id(\\d+)", "/b", "/a/post-* /.unsupported/pattern 501"),
        ("/:lang([a-z]{2})/docs", "/b", "/*/docs /.unsupported/pattern 501"),
        ("/((?!b).*)", "/b", "/* /.unsupported/pattern 501"),
        ("/(.*)/a/(.*)", "/$2", "/*/a/* /.unsupported/target 501"),
        ("/(.*)/", "/$1", ""),
    ] {
        let config = json!({"redirects": [{"source": source, "destination": destination}]});
        let (rules, problems) = converted("vercel.json", &config.to_string());
        let severity = match expected {
            "" => Some(Severity::Warning),
            _ => expected.ends_with("501").then_some(Severity::Unsupported),
        };
        assert_eq!((&*rules, problems), (expected, Vec::from_iter(severity)), "{source}");
    }
}

#[test]
fn each_format_keeps_its_order_and_statuses() {
    for (file, text, expected) in [
        (
            "netlify.toml",
            "[[redirects]]\r\u{a0}from='a/*'\rto='/b'\rforce=true\r[[headers]]\rfor='*.js'\rvalues={A='''\r x,\r y''', B=[1,2]}",
            "/a/* /b 301!; /*.js A: x, y; /*.js B: 1, 2",
        ),
        (
            "vercel.json",
            r#"{"routes": [{"src": "^/a/(?<x>[^/]+)$", "status": 302, "headers": {"Location": "/$x"}}, {"handle": "filesystem"},
                {"src": "/.*", "dest": "index.html", "has": [{"type": "host", "value": "a.test"}]}]}"#,
            "/a/:p3 /:p3 302!; https://a.test/* /index.html 200; http://a.test/* /index.html 200",
        ),
        (
            "renamed.json",
            r#"{"routes": {"/*": "/a.html", "/b/*": "/b.html"}, "redirects": {"/c/*": {"location": "/d", "status_code": 307}},
                "headers": {"/index.html": {"A": "1", "Content-Encoding": "identity"}}}"#,
            "/b /a.html 200!; /index /a.html 200!; /c/:any /d 307; /b/:any/* /b.html 200; \
             /* /a.html 200; /index.html WCDN-Match: file; /index.html A: 1",
        ),
    ] {
        assert_eq!(converted(file, text), (expected.to_owned(), vec![]));
    }
}

#[test]
fn a_restriction_is_found_in_what_cannot_be_converted() {
    for (file, text) in [
        ("netlify.toml", "[[headers]\n\"Basic-Auth\" = 'a:b'"),
        ("netlify.toml", "[headers]\nfor='/*'\nvalues={Basic-Auth='a:b'}"),
        ("netlify.toml", "[[context.production.redirects]]\nconditions={Role=['a']}"),
        ("vercel.json", r#"{"routes": [{"src": "/[a-z]", "status": 403}]}"#),
        (
            "vercel.json",
            r#"{"redirects": [{"source": "/a", "destination": "/login", "missing": [{"type": "cookie", "key": "s"}]}]}"#,
        ),
    ] {
        assert!(converted(file, text).1.contains(&Severity::RestrictsAccess), "{text}");
    }
    assert_eq!(
        converted("netlify.toml", "[[headers]\n# Basic-Auth = 'a:b'").1,
        [Severity::Unsupported]
    );
}

fn assert_reports(file: &str, text: &str, expected: &str) {
    let problems = convert(file, text).problems;
    let has_text = |it: &Problem| format!("{}: {}", it.place, it.message).contains(expected);
    assert!(problems.iter().any(has_text), "{text}: {problems:?}");
}

#[test]
fn a_mistyped_redirect_is_reported_and_not_made_permanent_or_unconditional() {
    for (field, value, expected) in [
        ("statusCode", json!("302"), "/a /b 302!"),
        ("statusCode", json!("found"), "/a /b 307!"),
        ("status", json!(302), "/a /b 307!"),
        ("permanent", json!("false"), "/a /b 307!"),
        ("has", json!({"type": "query", "key": "q"}), "/a /.unsupported/condition 501"),
    ] {
        let rule = json!({"source": "/a", "destination": "/b", field: value});
        let text = json!({"redirects": [rule]}).to_string();
        assert_eq!(converted("vercel.json", &text).0, expected);
        assert_reports("vercel.json", &text, "vercel.json: redirects[0] (/a): ");
        assert_reports("vercel.json", &text, &format!("the field {field:?}"));
    }
}

#[test]
fn each_format_reports_unknown_fields_and_wrong_types() {
    for (file, text, field) in [
        ("vercel.json", r#"{"redirect": []}"#, "redirect"),
        ("vercel.json", r#"{"Rewrites": []}"#, "Rewrites"),
        ("vercel.json", r#"{"routes": [{"src": "/a", "dest": "/b", "status": "302"}]}"#, "status"),
        ("vercel.json", r#"{"headers": [{"source": "/", "headers": [{"key": "A"}]}]}"#, "value"),
        ("netlify.toml", "[[redirets]]\nfrom='/a'", "redirets"),
        ("netlify.toml", "[[redirects]]\nfrom='/a'\nto='/b'\nforce='yes'", "force"),
        ("netlify.toml", "[build]\npublish=['dist']", "publish"),
        ("ws-resources.json", r#"{"route": {}}"#, "route"),
        ("ws-resources.json", r#"{"ignore": "/a"}"#, "ignore"),
        ("ws-resources.json", r#"{"redirects": {"/a": {"status": 302}}}"#, "status"),
    ] {
        assert_reports(file, text, &format!("the field {field:?}"));
    }
    assert_reports("vercel.json", "[]", "one JSON object");
    assert_eq!(convert("ws-resources.json", r#"{"ignore": "/a"}"#).private, ["/a"]);
}

#[test]
fn build_settings_and_comments_are_not_reported() {
    for (file, text) in [
        ("vercel.json", r#"{"$schema": "a", "//": "b", "version": 2, "outputDirectory": null}"#),
        ("netlify.toml", "[build]\ncommand='make'\n[[plugins]]\npackage='a'\n[dev]\nport=1"),
        ("ws-resources.json", r#"{"site_name": "a", "metadata": {}, "object_id": "0x1"}"#),
    ] {
        assert!(converted(file, text).1.is_empty(), "{text}");
    }
}

#[test]
fn a_costly_file_is_rejected() {
    let alternatives = format!("/(a|b)(a|b)(a|b)(a|b)(a|b)(a|b)(a|b){}", "x".repeat(900));
    let rewrite = json!({"source": alternatives, "destination": "/"});
    let headers = vec![json!({"key": "A", "value": "1"}); 20_000];
    for text in [
        " ".repeat(MAX_CONFIG_BYTES + 1),
        json!({"rewrites": vec![rewrite; 1_000]}).to_string(),
        json!({"headers": [{"source": alternatives, "headers": headers}]}).to_string(),
        json!({"rewrites": vec![0; 400_000]}).to_string(),
    ] {
        assert_eq!(converted("vercel.json", &text), (String::new(), vec![Severity::Invalid]));
    }
}

#[test]
fn deep_nesting_is_reported() {
    let source = format!("/{}a{}", "(".repeat(490), ")".repeat(490));
    for (file, text) in [
        ("vercel.json", "[".repeat(100_000)),
        ("netlify.toml", format!("a={}", "[".repeat(100_000))),
        ("netlify.toml", format!("{}a=1", "a.".repeat(100_000))),
        ("vercel.json", json!({"rewrites": [{"source": source, "destination": "/"}]}).to_string()),
    ] {
        assert_eq!(converted(file, &text).1, [Severity::Unsupported], "{text:.40}");
    }
}

proptest! {
    #[test]
    fn an_entry_never_disappears_or_adds_lines(source in "([/:a()|?*+\\\\$\n#]|\\.\\*|\\PC){0,12}", destination in "(\\$1|:a|\r|\\PC){0,5}") {
        let config = json!({"rewrites": [{"source": source, "destination": destination}]});
        let (rules, problems) = converted("vercel.json", &config.to_string());
        prop_assert!(!rules.contains(['\n', '\r']) && rules.len() + problems.len() > 0);
    }
}
