//! Tests of the `_headers` parser.

use std::iter;

use proptest::prelude::*;

use super::*;

fn parse(file: &[u8]) -> (HeaderRules, Vec<Ignored>) {
    HeaderRules::parse(file, HostKind::Shared)
}

/// What a file says of a path, in the order of names.
fn said(file: &str, path: &str) -> Vec<String> {
    let headers = parse(file.as_bytes()).0.for_path(path.into());
    let line =
        |(name, value): (&HeaderName, &HeaderValue)| format!("{name}: {}", value.to_str().unwrap());
    let mut lines: Vec<_> = headers.iter().map(line).collect();
    lines.sort_by(|one, other| one.split(':').next().cmp(&other.split(':').next()));
    lines
}

const FILE: &str = "
# for all
/*
  X-Frame-Options: DENY
  Cache-Control: max-age=0
  Cache-Control: must-revalidate
  Content-Security-Policy: default-src 'self'
/assets/*
\tcache-control:public, max-age=31536000, immutable
  ! X-Frame-Options
  Link: <https://example.com/a>; rel=\"canonical\"
/assets/*.js
  Content-Security-Policy: script-src 'none'
";

#[test]
fn the_last_block_counts_and_policies_are_joined() {
    let everywhere = [
        "cache-control: max-age=0",
        "cache-control: must-revalidate",
        "content-security-policy: default-src 'self'",
        "x-frame-options: DENY",
    ];
    assert_eq!(said(FILE, ""), everywhere);
    assert_eq!(said(FILE, "a/b"), everywhere);
    let asset = [
        "cache-control: public, max-age=31536000, immutable",
        "content-security-policy: default-src 'self'",
        "content-security-policy: script-src 'none'",
        "link: <https://example.com/a>; rel=\"canonical\"",
    ];
    assert_eq!(said(FILE, "assets/a.js"), asset);
    assert_eq!(parse(FILE.as_bytes()).1.len(), 0);
}

#[test]
fn reserved_headers_are_ignored() {
    for line in [
        "Set-Cookie: a=b",
        "CONTENT-LENGTH: 1",
        "Transfer-Encoding: chunked",
        "Strict-Transport-Security: max-age=1",
        "Clear-Site-Data: \"*\"",
        "Access-Control-Allow-Origin: *",
        "X-Content-Type-Options: sniff",
        "X-Accel-Redirect: /secret",
        "CDN-Cache-Control: max-age=1",
        "Surrogate-Control: max-age=1",
        "X-Title: gr\u{fc}n",
        "X-Title: \u{7f}",
        "X Title: a",
        "X-Title:",
        ": a",
        "Basic-Auth",
    ] {
        let file = format!("/*\n  {line}\n  X-Last: 1");
        assert_eq!(said(&file, "a"), ["x-last: 1"], "{line}");
        assert_eq!(parse(file.as_bytes()).1.len(), 1, "{line}");
    }
}

#[test]
fn headers_after_an_invalid_path_are_ignored() {
    let long = format!("/{}", "a".repeat(MAX_LINE_CHARS));
    for path in ["https://example.com/*", "/*/:a", "/a?b", long.as_str()] {
        let file = format!("X-None: 0\n/*\n  X-A: 1\n{path}\n  X-B: 2\n  ! X-A\n");
        assert_eq!(said(&file, "a"), ["x-a: 1"], "{path}");
        assert_eq!(parse(file.as_bytes()).1.len(), 4, "{path}");
    }
}

#[test]
fn content_type_rule_is_parsed_and_classified_as_active_or_not() {
    let file = b"/*\n content-type: text/plain\n/feed\n Content-Type: text/html, x/y\n/a\n Content-Type: text/html";
    let (headers, passed_over) = parse(file);
    let media =
        |path: &str| headers.media_type(path.into()).map(|it| (it.as_str(), it.is_active()));
    assert_eq!(media("a"), Some(("text/html", true)));
    assert_eq!(media("feed"), Some(("text/plain", false)));
    assert!(headers.for_path("a".into()).is_empty());
    assert_eq!(passed_over.len(), 1);
}

#[test]
fn blocks_and_bytes_have_a_limit() {
    let blocks: String =
        (0..=MAX_RULE_BLOCKS_PER_FILE).map(|n| format!("/{n}\n  X-N: {n}\n")).collect();
    assert_eq!(said(&blocks, "999"), ["x-n: 999"]);
    assert_eq!(said(&blocks, "1000"), [""; 0]);
    assert_eq!(parse(blocks.as_bytes()).1.len(), 2);
    let block = |name: &str, lines: usize| -> String {
        iter::once("/*\n".to_owned()).chain((0..lines).map(|n| format!("{name}{n}:a\n"))).collect()
    };
    let (full, passed_over) = parse(block("x", 10_000).as_bytes());
    assert_eq!(full.for_path("a".into()).len() + passed_over.len(), 10_000);
    assert!(passed_over.len() > 5_000);
    let two = block("x", 2_000) + &block("y", 2_000);
    assert_eq!(said(&two, "a").len(), 2_000, "the second one has no room");
}

proptest! {
    #[test]
    fn rules_never_yield_reserved_or_invalid_headers(
        lines in prop::collection::vec("(/\\*|/a| |!|(?i:set-cookie|age|link|x-a)|: ?|\\PC){0,6}", 0..12),
    ) {
        let file = format!("/*\n{}", lines.join("\n"));
        for (name, value) in &parse(file.as_bytes()).0.for_path("a".into()) {
            let is_visible = value.as_bytes().iter().all(|byte| (32..127).contains(byte));
            prop_assert!(is_visible && HostKind::Shared.allows(name, ""), "{name}: {value:?}");
        }
    }
}
