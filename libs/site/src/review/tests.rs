use super::{
    Acceptance, PathSet, Review, RiskKind,
    deploy::{LiveRules, PlannedDeploy, ReviewedDeploy},
    upload::{Destination, UnsafeHeaders, UploadedFile},
};
use crate::{HEADERS, MAX_FILE, REDIRECTS, fingerprint::tests::BUILDS, merge::RuleSources};

/// Rule files by name.
type RuleFiles<'a> = &'a [(&'a str, &'a str)];

const STAFF_RULE: &str = "/staff/*\n  Basic-Auth: ann:$pbkdf2-sha256$x";

/// Accepts the kinds and the paths that `words` names.
fn accepting(words: &str) -> Acceptance {
    let words: Vec<String> = words.split_whitespace().map(str::to_owned).collect();
    let is_named = |kind: &RiskKind| words.iter().any(|word| word == kind.as_str());
    let kinds = RiskKind::ACCEPTED_BY_KIND.into_iter().filter(is_named).collect();
    Acceptance { paths: PathSet::new(&words), kinds }
}

fn content<'a>(files: RuleFiles<'a>, name: &str) -> &'a [u8] {
    files.iter().find(|file| file.0 == name).map_or("", |file| file.1).as_bytes()
}

/// Reviews a deploy of `index.html` and `paths`.
fn deploy(
    paths: &str,
    rules: RuleFiles<'_>,
    live: LiveRules<'_>,
    accepted: &str,
) -> ReviewedDeploy {
    let configs = rules.iter().filter(|(name, _)| ![REDIRECTS, HEADERS].contains(name));
    let configs: Vec<_> = configs.map(|(name, text)| (*name, text.as_bytes())).collect();
    let planned = PlannedDeploy {
        site: "blog",
        hosts: &[],
        is_site_encrypted: false,
        live,
        files: paths.split_whitespace().chain(["index.html"]).map(|path| (path, 100)).collect(),
        rules: RuleSources {
            redirects: content(rules, REDIRECTS),
            headers: content(rules, HEADERS),
            configs: &configs,
            spa: false,
        },
    };
    planned.review(&accepting(accepted), &|| true)
}

/// Reviews the first deploy of a site.
fn first_deploy(paths: &str, rules: RuleFiles<'_>, accepted: &str) -> Review {
    let mut reviewed = deploy(paths, rules, LiveRules::default(), accepted);
    assert!(reviewed.errors.is_empty(), "{reviewed:?}");
    reviewed.review.risks.extend(reviewed.new_content_risks.into_values());
    reviewed.review
}

fn summary(review: &Review) -> String {
    let risks = review.risks.iter().map(|risk| format!("{} {}", risk.kind.as_str(), risk.subject));
    risks.collect::<Vec<_>>().join(", ")
}

#[test]
fn each_risk_stops_a_deploy_until_it_is_accepted_by_name() {
    let hide = |rule| [(REDIRECTS, rule)];
    let cases: [(&str, RuleFiles<'_>, &str); 13] = [
        (".env", &[], "sensitive-file .env"),
        (".git/HEAD .git/objects/a", &[], "sensitive-file .git/"),
        ("_worker.js/index.js _worker.js/a.js", &[], "private-file _worker.js"),
        ("functions/api/a.ts", &[], "private-file functions"),
        ("package.json src/a.js", &[], "source-code package.json"),
        ("node_modules/a/a.js", &[], "source-code node_modules/"),
        ("netlify.toml", &[], "private-file netlify.toml"),
        ("vercel.json", &[(".assetsignore", "vercel.json")], "private-file vercel.json"),
        ("a.txt 404.html", &hide("/a.txt /404.html 401!"), "private-file a.txt"),
        ("a.txt 404.html", &hide("/a.txt /404.html 403!"), "private-file a.txt"),
        ("a.txt 404.html", &hide("/a.txt /404.html 404!"), "private-file a.txt"),
        ("x/a.txt x/gone.html", &hide("/x/* /x/gone.html 410!"), "private-file x/a.txt"),
        ("", &hide("/api/* https://api.example/:splat 200"), "unsupported-rule _redirects line 1"),
    ];
    for (paths, rules, expected) in cases {
        let review = first_deploy(paths, rules, "/ ./ other new-site");
        assert_eq!(summary(&review), expected);
        let (_, value) = review.risks.first().unwrap().remedy();
        let accepted = first_deploy(paths, rules, value);
        assert_eq!(summary(&accepted), "", "{expected}");
        assert_eq!(accepted.accepted, review.risks);
    }
}

#[test]
fn ordinary_builds_have_no_risks() {
    for paths in [
        "assets/index-D4x8kQ1z.js assets/secrets-B2m9xLp0.js vite.svg manifest.json",
        "_next/static/chunks/pages/[id]-5f3c1a9b.js _next/data/b1/credentials.json 404.html",
        "_astro/a.D4x8kQ1z.css server/index.html functions/index.html pagefind/pagefind.js",
        "_app/env.js _app/version.json _app/immutable/entry/start.D4x8kQ1z.js",
        "Build/game.wasm.br Build/game.framework.js.br _framework/dotnet.js appsettings.json",
        "package.json assets/node_modules/a/font.ttf .well-known/security.txt ca.pem",
    ] {
        let review = first_deploy(paths, &[(REDIRECTS, "/* /404.html 404")], "");
        assert_eq!(summary(&review), "", "{paths}");
        assert!(review.skipped.is_empty() && review.hints.is_empty(), "{review:?}");
    }
}

#[test]
fn a_real_build_has_no_risk_in_its_first_deploy_or_in_the_next() {
    let adapter_rules = ["", "/* /index.html 200", "* /.netlify/functions/render 200"];
    for (list, redirects) in BUILDS.into_iter().flat_map(|it| adapter_rules.map(|rule| (it, rule)))
    {
        let (tool, lines) = list.split_once('\n').unwrap();
        let paths: Vec<_> = lines.lines().map(|line| line.split_once(' ').unwrap().1).collect();
        let paths = paths.join(" ");
        let mut stored = Vec::new();
        for _ in 0..2 {
            let live = LiveRules { redirects: &stored, ..LiveRules::default() };
            let reviewed = deploy(&paths, &[(REDIRECTS, redirects)], live, "");
            assert_eq!(summary(&reviewed.review), "", "{tool}: {redirects}");
            assert!(reviewed.new_content_risks.is_empty(), "{tool}: {reviewed:?}");
            assert!(reviewed.errors.is_empty() && reviewed.omitted.is_empty(), "{tool}");
            stored = reviewed.redirects;
        }
    }
}

#[test]
fn an_encrypted_deploy_may_hide_a_file() {
    let rules = [(REDIRECTS, "/a.txt /404.html 404!"), (HEADERS, "/staff/*\nBasic-Auth: a:b")];
    let review = first_deploy("a.txt 404.html staff/a.html", &rules, "");
    assert!(review.is_encrypted && review.risks.is_empty(), "{review:?}");
}

#[test]
fn a_file_that_the_live_deploy_hides_is_a_risk_even_if_it_is_unchanged() {
    let rule = "/id_rsa /404.html 404!";
    let live = LiveRules { redirects: rule.as_bytes(), ..LiveRules::default() };
    let uncovered = deploy("id_rsa 404.html", &[], live, "");
    assert_eq!(summary(&uncovered.review), "sensitive-file id_rsa");
    let still_hidden = deploy("id_rsa 404.html", &[(REDIRECTS, rule)], live, "");
    assert_eq!(summary(&still_hidden.review), "");
    assert!(still_hidden.new_content_risks.contains_key("id_rsa"));
}

#[test]
fn litter_and_excluded_files_are_skipped_with_a_warning() {
    let rules = [(".assetsignore", "_worker.js"), ("ws-resources.json", r#"{"ignore": ["/x/*"]}"#)];
    let paths = ".assetsignore ws-resources.json _worker.js/a.js a/Thumbs.db wcdn.toml x/.env";
    let review = first_deploy(paths, &rules, "");
    assert_eq!(review.skipped, ["_worker.js/a.js", "a/Thumbs.db", "wcdn.toml", "x/.env"]);
    assert_eq!(summary(&review), "");
    assert!(review.warnings[0].contains("a/Thumbs.db"), "{review:?}");

    let no_pages = deploy("", &[(".assetsignore", "*.html")], LiveRules::default(), "");
    assert!(!no_pages.has_home_page);
    let invalid = deploy("", &[(".assetsignore", "a\\b")], LiveRules::default(), "");
    assert_eq!(invalid.errors.len(), 1);
}

#[test]
fn dropped_rules_are_quoted_only_to_a_caller_who_may_read_them() {
    for is_readable in [true, false] {
        let redirects = b"/staff/* /index.html 200";
        let live = LiveRules { redirects, headers: STAFF_RULE.as_bytes(), is_readable };
        let review = deploy("", &[], live, "").review;
        assert_eq!(summary(&review), "dropped-passwords blog, dropped-fallback blog");
        assert!(review.risks.iter().all(|risk| risk.message.contains("/staff/*") == is_readable));
        let review = deploy("", &[], live, "dropped-fallback").review;
        assert_eq!(summary(&review), "dropped-passwords blog");
    }
}

#[test]
fn a_compressed_script_without_a_rule_gets_a_hint() {
    assert!(first_deploy("a.js.gz", &[], "").hints[0].contains("Content-Encoding: gzip"));
    assert!(first_deploy("a.js.gz a.js", &[], "").hints.is_empty());
}

#[test]
fn a_misspelled_or_misplaced_rule_file_gets_a_warning() {
    let paths = "_headers.txt _Redirects docs/_headers docs/vercel.json _headers.prod";
    assert_eq!(first_deploy(paths, &[], "").warnings.len(), 5);
    let content = "_headers.html a/_headers-D4x8kQ1z.js docs/headers redirects.json";
    assert_eq!(first_deploy(content, &[], "").warnings, [""; 0]);
}

fn upload(destination: Destination, files: RuleFiles<'_>) -> Result<Review, UnsafeHeaders> {
    let files: Vec<_> = files
        .iter()
        .map(|&(name, text)| UploadedFile { name, size: None, content: text.as_bytes() })
        .collect();
    destination.review(&files, &Acceptance::default(), &|| true)
}

#[test]
fn an_upload_has_risks_only_if_the_vault_exposes_its_files() {
    let rules = "/api/* https://api.example/:splat 200\n/a.txt /404.html 404!";
    let files = [(".env", ""), ("a.txt", ""), (".DS_Store", ""), (REDIRECTS, rules)];
    let unsupported = "unsupported-rule _redirects line 1";
    for (is_public, is_encrypted, is_website, expected) in [
        (false, true, true, String::new()),
        (false, false, false, "sensitive-file .env".to_owned()),
        (true, true, true, format!("sensitive-file .env, {unsupported}")),
        (true, false, true, format!("sensitive-file .env, private-file a.txt, {unsupported}")),
    ] {
        let review = upload(Destination { is_public, is_encrypted, is_website }, &files).unwrap();
        assert_eq!(summary(&review), expected);
        assert_eq!(review.skipped.is_empty(), expected.is_empty());
    }
}

#[test]
fn no_website_vault_accepts_a_password_rule() {
    let website = Destination { is_public: false, is_encrypted: true, is_website: true };
    assert_eq!(upload(website, &[(HEADERS, STAFF_RULE)]).unwrap_err(), UnsafeHeaders::Password(2));
    let padded = format!("{STAFF_RULE}\n{}", "#".repeat(MAX_FILE));
    assert_eq!(
        upload(website, &[(HEADERS, padded.as_str())]).unwrap_err(),
        UnsafeHeaders::TooLarge
    );
    assert_eq!(upload(website, &[("docs/_headers", STAFF_RULE)]).unwrap().warnings.len(), 1);
    assert!(upload(Destination { is_website: false, ..website }, &[(HEADERS, STAFF_RULE)]).is_ok());
}

#[test]
fn a_rule_file_that_a_public_website_vault_would_ignore_is_a_risk() {
    let website = Destination { is_public: true, is_encrypted: false, is_website: true };
    for name in ["dist/_headers", "dist/_redirects", "netlify.toml"] {
        let files = [(name, ""), ("examples/vercel.json", "")];
        assert_eq!(summary(&upload(website, &files).unwrap()), format!("private-file {name}"));
        assert!(website.bytes_to_review(name).is_some(), "{name}");
        let plain = Destination { is_website: false, ..website };
        assert_eq!(summary(&upload(plain, &files).unwrap()), "");
    }
}

#[test]
fn an_access_rule_in_a_website_vault_is_not_accepted_with_the_unsupported_rules() {
    let website = Destination { is_public: true, is_encrypted: false, is_website: true };
    let review = upload(website, &[(REDIRECTS, "/staff/* /staff/:splat 200! Role=staff")]).unwrap();
    assert_eq!(summary(&review), "private-file _redirects");
}
