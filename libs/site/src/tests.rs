mod own_host;

use proptest::prelude::*;

use super::*;

/// The answer of a website with these files to a path with its query.
fn answer(rules: &Rules, files: &[&str], asked: &str) -> String {
    let (path, query) = match asked.split_once('?') {
        Some((path, query)) => (path, Some(query)),
        None => (asked, None),
    };
    let mut search = PathResolution::new(rules, path, query);
    let (mut is_there, mut looked_for) = (false, String::new());
    loop {
        match search.next(is_there) {
            Step::Look(name) => {
                is_there = files.contains(&name.as_str());
                looked_for = name;
            }
            Step::Serve(status) => return format!("{} {looked_for}", status.as_u16()),
            Step::Redirect { to, status } => return format!("{} -> {to}", status.as_u16()),
            Step::Nothing => return "nothing".to_owned(),
        }
    }
}

fn redirects(file: &str) -> Rules {
    let rules = Rules::parse(file.as_bytes(), b"");
    assert_eq!(rules.ignored_count(), 0, "{file}");
    rules
}

const FILES: [&str; 12] = [
    "index.html",
    "about.html",
    "docs/index.html",
    "docs/404.html",
    "docs/a b.txt",
    "both.html",
    "both/index.html",
    "404.html",
    "app/index.html",
    "app/main.js",
    "gone.html",
    "_redirects",
];

#[test]
fn default_routing_serves_clean_urls_index_and_404_pages() {
    for (asked, expected) in [
        ("", "200 index.html"),
        ("?a=b", "200 index.html"),
        ("index.html", "200 index.html"),
        ("about", "200 about.html"),
        ("about.html", "200 about.html"),
        ("about/?a=b", "307 -> /about?a=b"),
        ("docs", "307 -> /docs/"),
        ("docs?a=b", "307 -> /docs/?a=b"),
        ("docs/", "200 docs/index.html"),
        ("docs/index.html", "200 docs/index.html"),
        ("docs/a b.txt", "200 docs/a b.txt"),
        ("both", "200 both.html"),
        ("both/", "200 both/index.html"),
        ("docs/lost", "404 docs/404.html"),
        ("docs/deep/er/lost", "404 docs/404.html"),
        ("lost/", "404 404.html"),
        ("About", "404 404.html"),
    ] {
        assert_eq!(answer(&Rules::default(), &FILES, asked), expected, "{asked}");
    }
    assert_eq!(answer(&Rules::default(), &["a"], "b/c"), "nothing");
}

#[test]
fn rules_come_after_files_unless_they_are_forced() {
    let rules = redirects(
        "\u{feff}# moved\r\n\
         /about       /team\r\n\
         /old/*       /docs/:splat  302  # for a while\r\n\
         /docs/a%20b.txt\t/new.txt\t301!\r\n\
         /:year/:name /posts/:year-:name\r\n\
         /closed/*    /gone.html    410\r\n\
         \r\n\
         /shop        https://shop.example.com/\r\n",
    );
    for (asked, expected) in [
        ("about", "200 about.html"),
        ("old/a b?x=1", "302 -> /docs/a%20b?x=1"),
        ("old", "302 -> /docs/"),
        ("docs/a b.txt", "301 -> /new.txt"),
        ("2026/summer", "301 -> /posts/2026-summer"),
        ("closed/a/b", "410 gone.html"),
        ("shop/?x=1", "301 -> https://shop.example.com/?x=1"),
        ("a/b/c", "404 404.html"),
    ] {
        assert_eq!(answer(&rules, &FILES, asked), expected, "{asked}");
    }
}

#[test]
fn the_first_matching_rule_wins_even_if_a_later_one_is_forced() {
    let rules = redirects(
        "/docs/legacy/* /archive/:splat 301\n/about /team\n/docs/* /manual/:splat 301!\n/* /index.html 200!",
    );
    for (asked, expected) in [
        ("docs/legacy/a", "301 -> /archive/a"),
        ("docs/index.html", "301 -> /manual/index.html"),
        ("about", "200 about.html"),
        ("app/main.js", "200 index.html"),
    ] {
        assert_eq!(answer(&rules, &FILES, asked), expected, "{asked}");
    }
}

#[test]
fn each_ignored_line_is_reported_with_its_number_and_reason() {
    let text = |text: &str| text.to_owned();
    let long = format!("/a /{}", "x".repeat(2_000));
    for (name, line, reason) in [
        (REDIRECTS, "/old /new 3O1", Reason::Status(text("3O1"))),
        (REDIRECTS, "/old", Reason::NoTarget),
        (REDIRECTS, "old /new", Reason::Path(text("old"))),
        (REDIRECTS, "/a mailto:a@example.com", Reason::Target(text("mailto:a@example.com"))),
        (REDIRECTS, "/a ftp://b.example", Reason::Target(text("ftp://b.example"))),
        (REDIRECTS, "/a id=:id /b", Reason::Condition(text("id=:id"))),
        (REDIRECTS, "/a /b 302 Country=ch", Reason::Condition(text("Country=ch"))),
        (REDIRECTS, "/a https://example.com 200", Reason::Proxy),
        (REDIRECTS, &long, Reason::LineTooLong { limit: 1_000 }),
        (HEADERS, &long, Reason::LineTooLong { limit: 2_000 }),
        (HEADERS, "X-Frame-Options DENY", Reason::NoColon(text("X-Frame-Options DENY"))),
        (HEADERS, "X A: 1", Reason::HeaderName(text("X A"))),
        (HEADERS, "Set-Cookie: a", Reason::ReservedHeader(text("set-cookie"))),
        (HEADERS, "X-A:", Reason::NoValue(text("x-a"))),
        (HEADERS, "X-A: a\u{fc}b", Reason::NotAscii('\u{fc}')),
        (HEADERS, "Content-Type: html", Reason::MediaType(text("html"))),
        (HEADERS, "Content-Encoding: gzip, br", Reason::Encoding(text("gzip, br"))),
    ] {
        let first = if name == HEADERS { "/*" } else { "/x /y" };
        for end in ["\n", "\r\n", "\r"] {
            let file = [first, "# comment", "", line, ""].join(end);
            let expected = Ignored { line: Some(4), reason: reason.clone() };
            assert_eq!(ignored(name, file.as_bytes()), [expected], "{line} {end:?}");
        }
    }
    let not_utf8 = Ignored { line: Some(2), reason: Reason::NotUtf8 };
    assert_eq!(ignored(REDIRECTS, b"/a /b\r\n/gr\xFCn /a\r\n"), [not_utf8]);
    assert_eq!(ignored(HEADERS, b"X-A: 1"), [Ignored { line: Some(1), reason: Reason::NoPath }]);
    assert_eq!(ignored("index.html", b"<p>"), []);
}

#[test]
fn lines_and_files_over_a_limit_are_reported() {
    let only = |name, file: String, line, reason| {
        assert_eq!(ignored(name, file.as_bytes()), [Ignored { line, reason }]);
    };
    let too_many = |limit, unit| Reason::TooMany { limit, unit };
    only(REDIRECTS, "/a /b\n".repeat(2_001), Some(2_001), too_many(2_000, "rules"));
    only(HEADERS, "/a\n".repeat(1_001), Some(1_001), too_many(1_000, "paths"));
    only(HEADERS, "#".repeat(MAX_FILE + 1), None, Reason::FileTooLarge { bytes: MAX_FILE + 1 });
    let block = format!("X-A: {}\n", "a".repeat(1_900)).repeat(5);
    let file = format!("/a/*\n{block}/b\n{block}/a/:name/*.js\n{block}");
    only(HEADERS, file, Some(13), Reason::HeadersTooLarge { limit: 16 << 10 });
}

#[test]
fn files_of_rules_say_the_same_however_they_were_saved() {
    let saved = |text: &str| -> [Vec<u8>; 4] {
        let marked = format!("\u{feff}{text}");
        [
            text.as_bytes().to_vec(),
            text.replace("\r\n", "\r").into_bytes(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ]
    };
    let redirects = saved("# moved\r\n/old /\u{fc}\r\n/a /b 302\r\n");
    for (redirects, headers) in redirects.iter().zip(saved("/*\r\n  X-A: 1\r\n")) {
        let rules = Rules::parse(redirects, &headers);
        assert_eq!(rules.ignored_count(), 0, "{redirects:?}");
        assert_eq!(answer(&rules, &FILES, "old"), "301 -> /%C3%BC", "{redirects:?}");
        assert_eq!(answer(&rules, &FILES, "a"), "302 -> /b", "{redirects:?}");
        assert_eq!(rules.headers("about")["x-a"], "1", "{headers:?}");
    }
    // A line that is no text is passed over, and no other.
    let rules = Rules::parse(b"/gr\xFCn /a\r\n/old /b\r\n", b"");
    assert_eq!((rules.ignored_count(), &*answer(&rules, &FILES, "old")), (1, "301 -> /b"));
}

#[test]
fn spa_fallback_serves_index_for_paths_without_a_file() {
    for rule in ["/* /index.html 200", "/* / 200"] {
        let rules = redirects(rule);
        for (asked, expected) in [
            ("", "200 index.html"),
            ("users/7?tab=2", "200 index.html"),
            ("app/main.js", "200 app/main.js"),
            ("docs", "307 -> /docs/"),
        ] {
            assert_eq!(answer(&rules, &FILES, asked), expected, "{rule} {asked}");
        }
    }
}

#[test]
fn fallback_page_is_distinguished_from_a_file() {
    let rules = redirects("/app/* /app/index.html 200\n/x /about 200!\n/y /gone.html 410");
    let stands_in = |asked: &str| {
        let (mut search, mut is_there) = (PathResolution::new(&rules, asked, None), false);
        while let Step::Look(name) = search.next(is_there) {
            is_there = FILES.contains(&name.as_str());
        }
        search.is_fallback()
    };
    assert_eq!(["", "about", "app/", "app/main.js"].map(stands_in), [false; 4]);
    assert_eq!(["lost", "docs/lost", "app/lost", "x", "y"].map(stands_in), [true; 5]);
}

#[test]
fn rule_target_is_not_matched_against_other_rules() {
    let rules = redirects("/a /b 200\n/b /about 200\n/c /c 200!\n/docs /app/ 200!\n/d /lost 200");
    assert_eq!(answer(&rules, &FILES, "a"), "404 404.html");
    assert_eq!(answer(&rules, &FILES, "b"), "200 about.html");
    assert_eq!(answer(&rules, &FILES, "c"), "404 404.html");
    assert_eq!(answer(&rules, &FILES, "d"), "404 404.html");
    assert_eq!(answer(&rules, &FILES, "docs/"), "200 app/index.html");
}

#[test]
fn a_path_cannot_lead_to_another_host() {
    let rules = redirects("/go/* /:splat\n/web/* https://example.com/:splat");
    assert_eq!(answer(&rules, &[], "go//evil.example"), "301 -> /evil.example");
    assert_eq!(answer(&rules, &[], "go/\\evil.example"), "301 -> /%5Cevil.example");
    assert_eq!(
        answer(&rules, &[], "web/\r\nset-cookie: a"),
        "301 -> https://example.com/%0D%0Aset-cookie:%20a"
    );
    let folder = answer(&Rules::default(), &["/evil.example/index.html"], "/evil.example");
    assert_eq!(folder, "307 -> /evil.example/");
}

#[test]
fn a_search_has_few_names_however_deep_a_path_is() {
    let rules = redirects("/* /app 200");
    let deep = "a/".repeat(1_000) + "b";
    let names = PathResolution::new(&rules, &deep, None).names();
    assert_eq!(names.len(), 14);
    assert_eq!(names.last().unwrap(), "404.html");
    let names = PathResolution::new(&rules, "x/y", None).names();
    let expected = [
        "x/y",
        "x/y.html",
        "x/y/index.html",
        "app",
        "app.html",
        "app/index.html",
        "x/404.html",
        "404.html",
    ];
    assert_eq!(names, expected);
}

#[test]
fn a_file_that_is_too_large_is_not_read() {
    let mut file = b"/a /b\n".repeat(MAX_FILE / 6);
    assert_eq!(Rules::parse(&file, b"").ignored_count(), MAX_FILE / 6 - 2_000);
    file.extend(b"/a /b\n");
    let rules = Rules::parse(&file, b"/*\n X-A: 1");
    assert_eq!(rules.ignored_count(), 1);
    assert_eq!(answer(&rules, &[], "a"), "nothing");
    assert_eq!(rules.headers("a").len(), 1);
}

#[test]
fn reported_size_covers_the_memory_of_parsed_rules() {
    let rules = |count: usize| redirects(&"/a /b\n".repeat(count)).size();
    assert!(rules(1_000) > 500 * 1_000 && rules(0) < 1_000);
    let block = "/*\n".to_owned() + &"a:b\n".repeat(1_000);
    let (redirects, headers) = ("/a /b\n".repeat(MAX_FILE / 6), block.repeat(60));
    let largest = Rules::parse(redirects.as_bytes(), headers.as_bytes()).size();
    assert!(largest > 6 << 20 && largest < 8 << 20, "{largest} fit into what an edge keeps");
}

/// Files that look like rules, more or less.
fn almost_rules() -> impl Strategy<Value = String> {
    let word = "(/|/\\*|/:a|/b|:splat|//|https://a\\.b|\\\\|%2F|%0a|\\?q|#|\\PC){1,5}";
    let line = (word, word, "( (200|301|302|404)!?)?");
    let line = line.prop_map(|(from, to, status)| format!("/{from} {to}{status}"));
    prop::collection::vec(line, 0..8).prop_map(|lines| lines.join("\n"))
}

proptest! {
    #[test]
    fn every_search_ends_soon_and_leads_to_this_site_or_the_web(
        file in almost_rules(),
        path in "(/|a|b|\\.\\.|%|\\\\|\\r\\n|\\PC){0,8}",
        query in prop::option::of("(\\PC|[\\r\\n#&=])*"),
        there in 0usize..16,
    ) {
        let rules = Rules::parse(file.as_bytes(), file.as_bytes());
        let new = || PathResolution::new(&rules, &path, query.as_deref());
        prop_assert!(new().names().len() <= 14);
        let mut search = new();
        let mut steps = (0..16).map(|at| search.next(at == there + 1));
        let end = steps.find(|step| !matches!(step, Step::Look(_)));
        prop_assert!(end.is_some());
        if let Some(Step::Redirect { to, status }) = end {
            prop_assert!(status.is_redirection());
            prop_assert!(to.bytes().all(|byte| (b'!'..=b'~').contains(&byte)), "{to:?}");
            let is_here = to.starts_with('/') && !to.starts_with("//");
            prop_assert!(is_here || to.starts_with("https://a."), "{to:?}");
        }
    }
}
