use std::time::SystemTime;

use http::header::{AGE, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, REFERRER_POLICY};
use wcdn_types::{
    BlobId, ContentId, Position,
    pb::edge::v1::{Access, NamedVault, SiteRoute},
};

use super::*;
use crate::{
    config,
    content::{Source, coding::Coding},
    edge::{
        Cors, ResponseHeaders,
        response::{About, CacheResult, Facts},
    },
    entry::{Entry, Level, Record, budget::Budget, cost},
    event_log::{Log, LogFreshness},
    site::Rules,
};

const BLOB: &str = "\"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE\"";

fn names() -> NameCache {
    let log = Log::none();
    log.keys.begin([7; 32]);
    NameCache::new(&config::Names::default(), true, log, Arc::default())
}

fn lead(admitted: ResponseAudience, site: bool, said: Option<Box<HeaderOverrides>>) -> VaultFile {
    let told = NamedVault {
        id: "vlt_1".to_owned(),
        access: Access::Public.into(),
        max_age_s: 300,
        site,
        ..NamedVault::default()
    };
    let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
    let file = wcdn_types::NamedFile {
        content,
        file: "fil_1".into(),
        version: 1,
        media_type: "text/html".into(),
    };
    let file = Arc::new(FileVersion::from(&file));
    let vault = Arc::new(VaultSettings::new(told).unwrap());
    VaultFile {
        vault,
        file,
        status: StatusCode::OK,
        access: FileAccess::for_test(admitted),
        is_signed_url: false,
        overrides: said.map(Arc::from),
        has_date: true,
        image: None,
        image_warning: None,
        key: None,
    }
}

/// What a hit says for whom a name leads to it, in fields; and in lines, if it is written so.
fn said(lead: VaultFile) -> (HeaderMap, Option<String>) {
    let record = Record {
        length: 0,
        total: 0,
        media: MediaType::OCTET_STREAM,
        level: Level::Full,
        digest: blake3::hash(&[]),
        token: Position::ORIGIN,
        inserted: SystemTime::UNIX_EPOCH,
    };
    let held = Budget::new(1 << 20).reserve(cost(0)).unwrap();
    let entry = Entry::new(record, HeaderValue::from_static(BLOB), vec![], held);
    let about = About::Entry(Arc::new(entry));
    let mut facts = Facts::of_id(about, CacheResult::Hit(Level::Full), Source::Memory);
    facts.terms = Some(lead.headers(&names(), &facts));
    let headers = ResponseHeaders::new(&"eu-west-1".parse().unwrap(), &Cors::Everybody);
    let fields = headers.fields(&facts, LogFreshness::Confirmed);
    let lines = headers.head(facts, LogFreshness::Confirmed).0.map(|hit| {
        let mut lines = Vec::new();
        headers.write(&hit, SystemTime::now(), &mut lines);
        let written = headers.fields_of(&hit);
        assert!(fields.iter().all(|(name, value)| written.get(name) == Some(value)));
        String::from_utf8(lines).unwrap()
    });
    (fields, lines)
}

#[test]
fn named_url_hit_has_max_age_etag_and_content_type() {
    for (site, sandbox) in [(false, SANDBOX), (true, SITE_SANDBOX_CSP)] {
        let (fields, lines) = said(lead(ResponseAudience::Public, site, None));
        let lines = lines.unwrap();
        for (name, value) in [
            (CACHE_CONTROL, "public, max-age=300, must-revalidate"),
            (ETAG, BLOB),
            (CONTENT_TYPE, "text/html"),
            (CONTENT_SECURITY_POLICY, sandbox),
            (AGE, "0"),
        ] {
            assert_eq!(fields[&name], value);
            assert_eq!(lines.matches(&format!("{name}: ")).count(), 1, "{lines}");
            assert!(lines.contains(&format!("{name}: {value}\r\n")), "{lines}");
        }
    }
}

#[test]
fn signed_url_is_not_leaked_as_a_referrer() {
    let rules = Rules::parse(b"", b"/*\n Referrer-Policy: unsafe-url");
    for said_of_it in [None, HeaderOverrides::for_file(&rules, "a".into(), "a")] {
        let lead = lead(ResponseAudience::PrivateUntil(u64::MAX), true, said_of_it);
        let (fields, lines) = said(VaultFile { is_signed_url: true, ..lead });
        assert_eq!(fields[REFERRER_POLICY], "no-referrer");
        let is_said = |lines: &String| lines.contains("\r\nreferrer-policy: no-referrer\r\n");
        assert!(lines.is_none_or(|lines| is_said(&lines)));
    }
    let (fields, _) = said(lead(
        ResponseAudience::Public,
        true,
        HeaderOverrides::for_file(&rules, "a".into(), "a"),
    ));
    assert_eq!(fields[REFERRER_POLICY], "unsafe-url");
}

#[test]
fn temporary_access_does_not_reveal_the_content_id() {
    let (fields, lines) = said(lead(ResponseAudience::PrivateUntil(0), false, None));
    assert_eq!(fields[CACHE_CONTROL], "private, max-age=0, must-revalidate");
    assert!(!lines.unwrap().contains(BLOB.trim_matches('"')));
    let etag = |vault: &str, of_bytes| {
        let told = NamedVault { id: vault.to_owned(), ..NamedVault::default() };
        let vault = Arc::new(VaultSettings::new(told).unwrap());
        let lead =
            VaultFile { vault, ..lead(ResponseAudience::PrivateUntil(u64::MAX), false, None) };
        lead.response_etag(&names(), &HeaderValue::from_static(of_bytes))
    };
    assert_eq!(etag("vlt_1", BLOB), fields[ETAG], "it is the same on all edges");
    assert_ne!(etag("vlt_2", BLOB), fields[ETAG]);
    assert_ne!(etag("vlt_1", "\"other\""), fields[ETAG]);
    assert_eq!(etag("vlt_1", ""), "", "nobody has checked it");
}

#[test]
fn site_rules_add_csp_and_override_only_public_cache_control() {
    let rules =
        "/*\n Content-Security-Policy: script-src 'none'\n Cache-Control: max-age=9\n X-A: 1";
    let rules = Rules::parse(b"", rules.as_bytes());
    let site =
        |admitted| said(lead(admitted, true, HeaderOverrides::for_file(&rules, "a".into(), "a")));
    let (fields, lines) = site(ResponseAudience::Public);
    assert_eq!((&fields[CACHE_CONTROL], lines), (&HeaderValue::from_static("max-age=9"), None));
    let policies: Vec<_> = fields.get_all(CONTENT_SECURITY_POLICY).iter().collect();
    assert_eq!(policies, [SITE_SANDBOX_CSP, "script-src 'none'"]);
    let (fields, _) = site(ResponseAudience::PrivateUntil(u64::MAX));
    assert_eq!(fields[CACHE_CONTROL], "private, max-age=300, must-revalidate");
    assert_eq!(fields["x-a"], "1");
}

#[test]
fn fallback_page_does_not_inherit_a_long_max_age() {
    for (said_of_it, expected) in [
        ("max-age=31536000, immutable", "public, max-age=300, must-revalidate"),
        ("max-age=9", "max-age=9"),
        ("private, max-age=31536000", "private, max-age=300, must-revalidate"),
        ("private, No-Store", "private, No-Store"),
        ("max-age=0, must-revalidate", "max-age=0, must-revalidate"),
    ] {
        let rules = format!("/*\n X-A: 1\n Cache-Control: {said_of_it}");
        let rules = Rules::parse(b"", rules.as_bytes());
        let lead = lead(ResponseAudience::Public, true, None);
        let stand_in = HeaderOverrides::for_file(&rules, "a".into(), "a")
            .map(|said| said.for_fallback_page(&lead.vault));
        let (fields, _) = said(VaultFile { overrides: stand_in.map(Arc::from), ..lead });
        assert_eq!(fields[CACHE_CONTROL], expected);
        assert_eq!(fields["x-a"], "1");
    }
}

fn with_vault(settings: NamedVault, overrides: Option<Box<HeaderOverrides>>) -> VaultFile {
    let settings = NamedVault { id: "vlt_1".to_owned(), site: true, ..settings };
    let vault = Arc::new(VaultSettings::new(settings).unwrap());
    VaultFile { vault, ..lead(ResponseAudience::Public, true, overrides) }
}

#[test]
fn a_site_on_its_own_host_has_no_sandbox() {
    let hosted = || NamedVault { route: Some(SiteRoute::default()), ..NamedVault::default() };
    let (fields, lines) = said(with_vault(hosted(), None));
    assert!(!fields.contains_key(CONTENT_SECURITY_POLICY));
    assert!(!lines.unwrap().contains("content-security-policy"));
    let rules = Rules::parse(b"", b"/*\n Content-Security-Policy: script-src 'self'");
    let (fields, _) =
        said(with_vault(hosted(), HeaderOverrides::for_file(&rules, "a".into(), "a")));
    let policies: Vec<_> = fields.get_all(CONTENT_SECURITY_POLICY).iter().collect();
    assert_eq!(policies, ["script-src 'self'"]);
}

#[test]
fn compression_needs_the_vault_setting_and_no_rule_against_it() {
    for (compress, rule, expected) in [
        (true, "Cache-Control: max-age=9", true),
        (false, "Cache-Control: max-age=9", false),
        (true, "Cache-Control: max-age=9, No-Transform", false),
        (true, "Content-Encoding: gzip", false),
    ] {
        let rules = Rules::parse(b"", format!("/*\n {rule}").as_bytes());
        let settings = NamedVault { compress, ..NamedVault::default() };
        let file = with_vault(settings, HeaderOverrides::for_file(&rules, "a".into(), "a"));
        let about = About::Arriving { etag: etag::NONE, media: None };
        let facts = Facts::of_id(about, CacheResult::Hit(Level::Full), Source::Memory);
        assert_eq!(
            file.headers(&names(), &facts).allows_compression(),
            expected,
            "{compress} {rule}"
        );
    }
}

#[test]
fn a_variant_has_the_versions_etag_wherever_the_bytes_are_stored() {
    let coding = Coding::ALL[0];
    let expected = etag::variant_etag(&HeaderValue::from_static(BLOB), coding);
    for (stored, is_allocated) in [(BLOB, false), ("\"patch\"", true)] {
        let stored = HeaderValue::from_static(stored);
        let about = About::Arriving { etag: stored.clone(), media: None };
        let facts = Facts::of_id(about, CacheResult::Hit(Level::Full), Source::Memory);
        let mut headers = lead(ResponseAudience::Public, false, None).headers(&names(), &facts);
        headers.set_coding(coding, &stored);
        assert_eq!(headers.validator(&etag::variant_etag(&stored, coding)), &expected);
        assert_eq!(headers.opaque_etag.is_some(), is_allocated);
    }
}

#[test]
fn changing_a_hosted_sites_headers_changes_the_etag() {
    let etag = |headers: &str| {
        let route = Some(SiteRoute::default());
        let vault = NamedVault { id: "vlt_1".to_owned(), route, ..NamedVault::default() };
        let overrides =
            HeaderOverrides::for_file(&Rules::parse(b"", headers.as_bytes()), "a".into(), "a");
        let vault = Arc::new(VaultSettings::new(vault).unwrap());
        let file = VaultFile { vault, ..lead(ResponseAudience::Public, true, overrides) };
        let revalidated = file.response_etag(&names(), &HeaderValue::from_static(BLOB));
        assert_eq!(said(file).0[ETAG], revalidated);
        revalidated
    };
    assert_eq!(etag(""), BLOB);
    assert_ne!(etag("/*\n Content-Type: text/plain"), BLOB);
    assert_eq!(etag("/*\n X-A: 1"), etag("/a\n X-A: 1"));
    assert_ne!(etag("/*\n X-A: 1"), etag("/*\n X-A: 2"));
    assert_ne!(etag("/*\n X-A: 1"), BLOB);
}
