//! Headers that differ when content is served by name rather than by ID: `Cache-Control`, media type, `ETag`, and the
//! referrer policy that keeps signed URLs from leaking.

use std::sync::Arc;

use http::{
    HeaderMap, HeaderName, HeaderValue, StatusCode,
    header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, REFERRER_POLICY},
};

use super::access::ResponseAudience;
use crate::{
    content::{etag, media_type::MediaType},
    edge::response_headers::SANDBOX,
    names::{FileVersion, NameCache, VaultSettings},
    site::Rules,
};

/// The file that a name resolves to, and the audience it is served to.
#[derive(Debug)]
pub(in crate::edge) struct ResolvedFile {
    pub(super) vault: Arc<VaultSettings>,
    pub(super) file: Arc<FileVersion>,
    /// The response status, which website rules can change.
    pub(super) status: StatusCode,
    pub(super) audience: ResponseAudience,
    pub(super) is_signed_url: bool,
    pub(super) overrides: Option<Box<HeaderOverrides>>,
}

/// Response headers that override the defaults for one path, mainly from a site's `_headers` file.
#[derive(Debug, Clone, Default)]
pub(super) struct HeaderOverrides {
    /// All overrides except those in the fields below.
    pub(super) headers: HeaderMap,
    cache_control: Option<HeaderValue>,
    pub(super) media: Option<MediaType>,
}

/// Status and headers of a response to a named URL.
#[derive(Debug, Clone)]
pub(in crate::edge) struct NamedHeaders {
    file: Arc<FileVersion>,
    status: StatusCode,
    cache_control: HeaderValue,
    /// Opaque `ETag` that replaces the content's own, if the vault is not public.
    opaque_etag: Option<Box<HeaderValue>>,
    sandbox: &'static str,
    is_signed_url: bool,
    overrides: Option<Box<HeaderOverrides>>,
}

/// Key derivation context for `ETag` values that do not reveal the content ID.
const ETAG_KEY_CONTEXT: &str = "wcdn 2026 validators of vaults";

/// CSP sandbox for websites. Pages can run scripts, but each has its own opaque origin, so that one tenant's pages
/// cannot act on another's. A page opened in a new tab follows its own response's policy.
const SITE_SANDBOX_CSP: &str = "sandbox allow-scripts allow-forms allow-modals allow-popups \
     allow-popups-to-escape-sandbox allow-downloads";

impl ResolvedFile {
    /// Returns the `ETag` to send, given the content's own `ETag`.
    ///
    /// A non-public vault must not reveal the content ID, which would give the holder of a signed URL permanent access.
    /// All edges derive the same value, because they receive the same secret from control planes.
    pub(super) fn response_etag(
        &self,
        names: &NameCache,
        content_etag: &HeaderValue,
    ) -> HeaderValue {
        match self.audience {
            ResponseAudience::Public => content_etag.clone(),
            ResponseAudience::PrivateUntil(_) if content_etag.is_empty() => etag::NONE,
            ResponseAudience::PrivateUntil(_) => {
                let Some(pepper) = names.pepper() else { return etag::NONE };
                let mut hasher = blake3::Hasher::new_derive_key(ETAG_KEY_CONTEXT);
                hasher.update(&pepper).update(self.vault.id().as_bytes());
                hasher.update(content_etag.as_bytes());
                etag::etag(&hasher.finalize().to_hex())
            }
        }
    }

    /// Returns the `Cache-Control` header. A website can override it only for public, verified content.
    pub(super) fn cache_control(&self, names: &NameCache, is_verified: bool) -> HeaderValue {
        let custom = self.overrides.as_ref().and_then(|custom| custom.cache_control.as_ref());
        match custom.filter(|_| is_verified && self.audience == ResponseAudience::Public) {
            Some(custom) => custom.clone(),
            None => self.audience.cache_control(&self.vault, names, is_verified),
        }
    }

    /// Builds the status and headers of the response, given the content's own `ETag`.
    pub(in crate::edge) fn into_headers(
        self,
        names: &NameCache,
        content_etag: &HeaderValue,
        is_verified: bool,
    ) -> NamedHeaders {
        let cache_control = self.cache_control(names, is_verified);
        let is_private = self.audience != ResponseAudience::Public;
        let opaque_etag = is_private.then(|| Box::new(self.response_etag(names, content_etag)));
        let Self { vault, file, status, audience: _, is_signed_url, overrides } = self;
        let sandbox = if vault.is_site() { SITE_SANDBOX_CSP } else { SANDBOX };
        NamedHeaders { file, status, cache_control, opaque_etag, sandbox, is_signed_url, overrides }
    }
}

impl HeaderOverrides {
    /// Returns the overrides that the rules set for `path`, if any.
    pub(super) fn for_path(rules: &Rules, path: &str) -> Option<Box<Self>> {
        let (mut headers, media) = (rules.headers(path), rules.media_type(path).cloned());
        if media.is_none() && headers.is_empty() {
            return None;
        }
        let values = headers.get_all(CACHE_CONTROL).iter().map(HeaderValue::as_bytes);
        let value = HeaderValue::from_bytes(&values.collect::<Vec<_>>().join(&b", "[..]));
        let cache_control = value.ok().filter(|value| !value.is_empty());
        headers.remove(CACHE_CONTROL);
        Some(Box::new(Self { headers, cache_control, media }))
    }

    /// Caps the cache lifetime for a fallback page. During a deploy, a page may request a script that is not uploaded
    /// yet, and browsers would otherwise cache the fallback for the script's lifetime, such as a year.
    pub(super) fn for_fallback_page(mut self: Box<Self>, vault: &VaultSettings) -> Box<Self> {
        self.cache_control =
            self.cache_control.take().and_then(|value| cap_cache_control(value, vault));
        self
    }
}

/// Caps `Cache-Control` at the vault's maximum age. Returns `None` if the vault's default applies.
fn cap_cache_control(cache_control: HeaderValue, vault: &VaultSettings) -> Option<HeaderValue> {
    let text = cache_control.to_str().ok()?.to_ascii_lowercase();
    let directives: Vec<&str> = text.split(',').map(str::trim).collect();
    let age = directives
        .iter()
        .find_map(|directive| directive.strip_prefix("max-age=")?.parse::<u64>().ok());
    let is_short = age.is_some_and(|age| age <= vault.max_age_s());
    if is_short || directives.contains(&"no-store") || directives.contains(&"no-cache") {
        return Some(cache_control);
    }
    directives.contains(&"private").then(|| vault.private_cache_control(true, u64::MAX))
}

impl NamedHeaders {
    /// Returns the status of a full, non-range response.
    pub(in crate::edge) fn status(&self) -> StatusCode {
        self.status
    }

    /// Returns the `Cache-Control` header.
    pub(in crate::edge) fn cache_control(&self) -> &HeaderValue {
        &self.cache_control
    }

    /// Returns the quoted `ETag`, or an empty value if there is none.
    pub(in crate::edge) fn validator<'t>(
        &'t self,
        content_etag: &'t HeaderValue,
    ) -> &'t HeaderValue {
        self.opaque_etag.as_deref().unwrap_or(content_etag)
    }

    /// Returns the declared media type, if any.
    pub(in crate::edge) fn media(&self) -> Option<&MediaType> {
        let custom = self.overrides.as_ref().and_then(|custom| custom.media.as_ref());
        custom.or(self.file.media.as_ref())
    }

    /// Whether the site's `_headers` give the file a `Content-Encoding`.
    pub(in crate::edge) fn is_compressed(&self) -> bool {
        self.overrides
            .as_ref()
            .is_some_and(|overrides| overrides.headers.contains_key(CONTENT_ENCODING))
    }

    /// Returns the CSP sandbox directive for content that browsers can execute.
    pub(in crate::edge) fn sandbox(&self) -> &'static str {
        self.sandbox
    }

    /// Returns the `Referrer-Policy`. A signed URL is a credential, and all vaults share one host, so by default
    /// browsers would send the full URL to other vaults' pages.
    pub(in crate::edge) fn referrer_policy(&self) -> Option<HeaderValue> {
        self.is_signed_url.then(|| HeaderValue::from_static("no-referrer"))
    }

    /// Returns whether there are no extra header overrides.
    pub(in crate::edge) fn has_no_overrides(&self) -> bool {
        self.overrides.as_ref().is_none_or(|overrides| overrides.headers.is_empty())
    }

    /// Applies the header overrides. A site's CSP adds to the edge's, and a site cannot change a signed URL's referrer
    /// policy.
    pub(in crate::edge) fn apply_overrides(&self, headers: &mut HeaderMap) {
        let Some(overrides) = &self.overrides else { return };
        let is_overridable = |name: &HeaderName| *name != REFERRER_POLICY || !self.is_signed_url;
        for name in overrides.headers.keys().filter(|name| is_overridable(name)) {
            if *name != CONTENT_SECURITY_POLICY {
                headers.remove(name);
            }
        }
        for (name, value) in overrides.headers.iter().filter(|(name, _)| is_overridable(name)) {
            headers.append(name.clone(), value.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use http::header::{AGE, CONTENT_TYPE, ETAG};
    use wcdn_types::{
        BlobId, ContentId, Position,
        pb::edge::v1::{Access, NamedVault},
    };

    use super::*;
    use crate::{
        config,
        content::Source,
        edge::{
            Cors, ResponseHeaders,
            response::{About, CacheResult, Facts},
        },
        entry::{Entry, Level, Record, budget::Budget, cost},
        event_log::{Log, LogFreshness},
        traffic::EntryTrafficCounters,
    };

    const BLOB: &str = "\"blob\"";

    fn names() -> NameCache {
        let log = Log::none();
        log.keys.begin([7; 32]);
        NameCache::new(&config::Names::default(), true, log, Arc::default())
    }

    fn lead(
        admitted: ResponseAudience,
        site: bool,
        said: Option<Box<HeaderOverrides>>,
    ) -> ResolvedFile {
        let told = NamedVault {
            id: "vlt_1".to_owned(),
            access: Access::Public.into(),
            max_age_s: 300,
            site,
            ..NamedVault::default()
        };
        let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
        let media = MediaType::declared("text/html");
        let tally = EntryTrafficCounters::default();
        let file = Arc::new(FileVersion { content, id: "fil_1".into(), version: 1, media, tally });
        let vault = Arc::new(VaultSettings::new(told).unwrap());
        ResolvedFile {
            vault,
            file,
            status: StatusCode::OK,
            audience: admitted,
            is_signed_url: false,
            overrides: said,
        }
    }

    /// What a hit says for whom a name leads to it, in fields; and in lines, if it is written so.
    fn said(lead: ResolvedFile) -> (HeaderMap, Option<String>) {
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
        facts.terms = Some(lead.into_headers(&names(), &HeaderValue::from_static(BLOB), true));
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
    fn a_hit_by_a_name_says_how_long_the_name_holds_and_what_the_file_is() {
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
    fn no_page_is_told_the_address_of_a_link() {
        let rules = Rules::parse(b"", b"/*\n Referrer-Policy: unsafe-url");
        for said_of_it in [None, HeaderOverrides::for_path(&rules, "a")] {
            let lead = lead(ResponseAudience::PrivateUntil(u64::MAX), true, said_of_it);
            let (fields, lines) = said(ResolvedFile { is_signed_url: true, ..lead });
            assert_eq!(fields[REFERRER_POLICY], "no-referrer");
            let is_said = |lines: &String| lines.contains("\r\nreferrer-policy: no-referrer\r\n");
            assert!(lines.is_none_or(|lines| is_said(&lines)));
        }
        let (fields, _) =
            said(lead(ResponseAudience::Public, true, HeaderOverrides::for_path(&rules, "a")));
        assert_eq!(fields[REFERRER_POLICY], "unsafe-url");
    }

    #[test]
    fn whoever_may_have_it_for_a_time_is_not_told_its_id() {
        let (fields, lines) = said(lead(ResponseAudience::PrivateUntil(0), false, None));
        assert_eq!(fields[CACHE_CONTROL], "private, max-age=0, must-revalidate");
        assert!(!lines.unwrap().contains("blob"));
        let etag = |vault: &str, of_bytes| {
            let told = NamedVault { id: vault.to_owned(), ..NamedVault::default() };
            let vault = Arc::new(VaultSettings::new(told).unwrap());
            let lead = ResolvedFile {
                vault,
                ..lead(ResponseAudience::PrivateUntil(u64::MAX), false, None)
            };
            lead.response_etag(&names(), &HeaderValue::from_static(of_bytes))
        };
        assert_eq!(etag("vlt_1", BLOB), fields[ETAG], "it is the same on all edges");
        assert_ne!(etag("vlt_2", BLOB), fields[ETAG]);
        assert_ne!(etag("vlt_1", "\"other\""), fields[ETAG]);
        assert_eq!(etag("vlt_1", ""), "", "nobody has checked it");
    }

    #[test]
    fn a_website_adds_policies_and_decides_how_long_everybody_keeps_a_page() {
        let rules =
            "/*\n Content-Security-Policy: script-src 'none'\n Cache-Control: max-age=9\n X-A: 1";
        let rules = Rules::parse(b"", rules.as_bytes());
        let site = |admitted| said(lead(admitted, true, HeaderOverrides::for_path(&rules, "a")));
        let (fields, lines) = site(ResponseAudience::Public);
        assert_eq!((&fields[CACHE_CONTROL], lines), (&HeaderValue::from_static("max-age=9"), None));
        let policies: Vec<_> = fields.get_all(CONTENT_SECURITY_POLICY).iter().collect();
        assert_eq!(policies, [SITE_SANDBOX_CSP, "script-src 'none'"]);
        let (fields, _) = site(ResponseAudience::PrivateUntil(u64::MAX));
        assert_eq!(fields[CACHE_CONTROL], "private, max-age=300, must-revalidate");
        assert_eq!(fields["x-a"], "1");
    }

    #[test]
    fn a_page_in_the_place_of_a_file_is_not_kept_as_long_as_that() {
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
            let stand_in = HeaderOverrides::for_path(&rules, "a")
                .map(|said| said.for_fallback_page(&lead.vault));
            let (fields, _) = said(ResolvedFile { overrides: stand_in, ..lead });
            assert_eq!(fields[CACHE_CONTROL], expected);
            assert_eq!(fields["x-a"], "1");
        }
    }
}
