use super::*;

/// What rules say of a path.
fn found(file: &str, path: &str) -> String {
    let (redirects, _) = Redirects::parse(file.as_bytes(), HostKind::Shared);
    match redirects.first_match(path.into(), Some("q=1")).map(|(found, _)| found) {
        Some(RuleAction::Redirect { to, status }) => format!("{} {to}", status.as_u16()),
        Some(RuleAction::Rewrite { path, status }) => format!("{} [{path}]", status.as_u16()),
        Some(RuleAction::Unsupported(cause)) => format!("501 {cause:?}"),
        None => "nothing".into(),
    }
}

#[test]
fn rule_has_a_source_a_target_and_a_status() {
    for (line, path, expected) in [
        ("/a /b", "a", "301 /b?q=1"),
        ("/a /b 302", "a/", "302 /b?q=1"),
        ("/a\t\t/b#c   308!  # why", "a", "308 /b?q=1#c"),
        ("/a /?p=a 303", "a", "303 /?p=a"),
        ("/a https://example.com 307", "a", "307 https://example.com?q=1"),
        ("/* /new/:splat", "a b", "301 /new/a%20b?q=1"),
        ("/* /index.html 200", "a/b", "200 [index.html]"),
        ("/:a/:b /%C3%BC/:b?x#y 200!", "1/2 3", "200 [\u{fc}/2 3]"),
        ("/a /gone.html 410", "a", "410 [gone.html]"),
        ("/a /law.html 451", "a", "451 [law.html]"),
    ] {
        assert_eq!(found(line, path), expected, "{line}");
    }
}

#[test]
fn rule_with_unsupported_syntax_is_ignored() {
    for line in [
        "/a",
        "/a 301",
        "/a /b 300",
        "/a /b 301 Country=ch",
        "/a /b Language=de",
        "/a id=:id /b/:id 301",
        "/a?id=1 /b",
        "/a https://example.com/ 200",
        "/a https://example.com/404.html 404!",
        "/a //example.com/",
        "https://old.example.com/a /b",
        "[[redirects]]",
    ] {
        assert_eq!(found(&format!("{line}\n/a /last"), "a"), "301 /last?q=1", "{line}");
        assert_eq!(Redirects::parse(line.as_bytes(), HostKind::Shared).1.len(), 1, "{line}");
    }
}

#[test]
fn first_rule_that_does_not_redirect_to_itself_wins() {
    let slashes = "/a /a/\n/b/ /b\n/* /c";
    assert_eq!(found(slashes, "a"), "301 /a/?q=1");
    assert_eq!(found(slashes, "a/"), "301 /c?q=1");
    assert_eq!(found(slashes, "b/"), "301 /b?q=1");
    assert_eq!(found(slashes, "c"), "nothing");
    assert_eq!(found("/a /1\n/a /2 302!", "a"), "301 /1?q=1", "forcing does not reorder rules");
}

#[test]
fn rules_beyond_the_limits_are_ignored_and_counted() {
    let long = format!("/long /{}\n", "x".repeat(MAX_LINE_CHARS));
    let rules: String = (0..MAX_RULES + 3).map(|n| format!("/{n} /to/{n}\n")).collect();
    let file = long + &rules;
    assert_eq!(Redirects::parse(file.as_bytes(), HostKind::Shared).1.len(), 4);
    assert_eq!(found(&file, "long"), "nothing");
    assert_eq!(found(&file, "1999"), "301 /to/1999?q=1");
    assert_eq!(found(&file, "2000"), "nothing");
}
