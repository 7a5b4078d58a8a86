//! Headers that a vault or a site adds to those of the content.

use std::{
    borrow::Cow,
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{
        CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, LAST_MODIFIED, REFERRER_POLICY,
    },
};
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::relay::version_etag;

use super::images::variant::{Variant, is_derived_etag};
use crate::{
    content::{
        coding::Coding, etag, last_modified::LastModified, media_type::MediaType,
        owner_headers::X_QUILT_PATCH_IDENTIFIER,
    },
    hosting::WalrusFile,
    names::{FileVersion, VaultSettings},
    site::{RequestUrl, Rules},
};

/// Response headers that override the defaults for one path, mainly from a site's `_headers` file.
#[derive(Debug, Clone, Default)]
pub(super) struct HeaderOverrides {
    /// All overrides except those in the fields below.
    pub(super) headers: HeaderMap,
    pub(super) cache_control: Option<HeaderValue>,
    pub(super) media: Option<MediaType>,
}

/// Headers of a response that is served through a vault or a site.
#[derive(Debug, Clone)]
pub(super) struct NamedHeaders {
    pub(super) file: ServedFile,
    pub(super) cache_control: HeaderValue,
    /// Opaque `ETag` that replaces the content's own, if the vault is not public or a site sets headers.
    pub(super) opaque_etag: Option<Box<HeaderValue>>,
    /// Whether the bytes are sent with the version's `ETag` rather than their own.
    pub(super) is_trusted: bool,
    pub(super) date: DateSource,
    /// False for unverified bytes, which a date must not validate later.
    pub(super) sends_date: bool,
    pub(super) sandbox: Option<&'static str>,
    pub(super) allows_compression: bool,
    pub(super) is_signed_url: bool,
    pub(super) is_resized: bool,
    pub(super) overrides: Option<Arc<HeaderOverrides>>,
}

/// The origin of a response's `Last-Modified`.
#[derive(Debug, Clone)]
pub(super) enum DateSource {
    None,
    File,
    /// The route of a site's host name, which changes with every deploy and rollback.
    Route(Arc<VaultSettings>),
}

/// The file that a response describes.
#[derive(Debug, Clone)]
pub(super) enum ServedFile {
    /// A file in a vault.
    Vault(Arc<FileVersion>, OwnerKey),
    /// A vault's file that was requested by ID, and the version whose media type applies.
    ById(Option<Arc<FileVersion>>, OwnerKey),
    /// A file of a Walrus Site, and the coding in which the edge compressed it.
    WalrusSite(Arc<WalrusFile>, Option<Coding>),
}

impl HeaderOverrides {
    /// Returns the overrides that the rules set for a URL that serves the file `name`, if any.
    pub(super) fn for_file(rules: &Rules, url: RequestUrl<'_>, name: &str) -> Option<Box<Self>> {
        let mut headers = rules.headers_of_file(url, name);
        let media = rules.media_type_of_file(url, name).cloned();
        if media.is_none() && headers.is_empty() {
            return None;
        }
        let values = headers.get_all(CACHE_CONTROL).iter().map(HeaderValue::as_bytes);
        let value = HeaderValue::from_bytes(&values.collect::<Vec<_>>().join(&b", "[..]));
        let cache_control = value.ok().filter(|value| !value.is_empty());
        headers.remove(CACHE_CONTROL);
        Some(Box::new(Self { headers, cache_control, media }))
    }

    pub(super) fn allow_compression(&self) -> bool {
        let directives = self.cache_control.as_ref().map_or(&[][..], HeaderValue::as_bytes);
        let mut directives = directives.split(|byte| *byte == b',').map(<[u8]>::trim_ascii);
        !self.headers.contains_key(CONTENT_ENCODING)
            && !directives.any(|directive| directive.eq_ignore_ascii_case(b"no-transform"))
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
    /// Returns the key of the fair share that the file uses.
    pub(super) fn owner(&self) -> OwnerKey {
        match self.file {
            ServedFile::Vault(_, owner) | ServedFile::ById(_, owner) => owner,
            ServedFile::WalrusSite(..) => OwnerKey::NONE,
        }
    }

    /// Builds the headers for a file of a Walrus Site. Its host is its own origin, so it needs no sandbox.
    pub(super) fn for_walrus_file(file: Arc<WalrusFile>, cache_control: HeaderValue) -> Self {
        Self {
            allows_compression: file.allows_compression(),
            file: ServedFile::WalrusSite(file, None),
            cache_control,
            opaque_etag: None,
            is_trusted: true,
            date: DateSource::None,
            sends_date: false,
            sandbox: None,
            is_signed_url: false,
            is_resized: false,
            overrides: None,
        }
    }

    /// Returns whether the file belongs to a Walrus Site.
    pub(super) fn is_walrus_file(&self) -> bool {
        matches!(self.file, ServedFile::WalrusSite(..))
    }

    /// Returns whether the URL has an ID, so that the content's `ETag` and age apply.
    pub(super) fn is_by_id(&self) -> bool {
        matches!(self.file, ServedFile::ById(..))
    }

    /// Returns the `Cache-Control` header.
    pub(super) fn cache_control(&self) -> &HeaderValue {
        &self.cache_control
    }

    /// Returns the quoted `ETag`, or an empty value if there is none.
    pub(super) fn validator<'t>(&'t self, content_etag: &'t HeaderValue) -> &'t HeaderValue {
        match &self.file {
            ServedFile::Vault(file, _) => match &self.opaque_etag {
                Some(etag) => etag,
                None if self.is_trusted => file.etag(),
                None => content_etag,
            },
            ServedFile::ById(..) => content_etag,
            ServedFile::WalrusSite(file, coding) => file.headers.etag(*coding),
        }
    }

    /// Returns the time at which the version became current.
    pub(super) fn last_modified(&self) -> Option<&LastModified> {
        match (&self.date, &self.file) {
            (DateSource::Route(site), _) => site.route_last_modified(),
            (DateSource::File, ServedFile::Vault(file, _)) => file.last_modified(),
            _ => None,
        }
    }

    /// Returns the `Last-Modified` header. Rapid writes move the date ahead of the clock, but the header must not be in the future
    /// (RFC 9110 §8.8.2.1).
    pub(super) fn last_modified_header(&self, now: SystemTime) -> Option<Cow<'_, HeaderValue>> {
        let date = self.last_modified().filter(|_| self.sends_date)?;
        let now_s = now.duration_since(UNIX_EPOCH).ok()?.as_secs();
        if date.seconds() <= now_s {
            return Some(Cow::Borrowed(date.header()));
        }
        Some(Cow::Owned(LastModified::new(now_s).header().clone()))
    }

    /// Sets `Cache-Control` and `Last-Modified`.
    pub(super) fn insert_cache_headers(&self, headers: &mut HeaderMap) {
        headers.insert(CACHE_CONTROL, self.cache_control.clone());
        if let Some(date) = self.last_modified_header(SystemTime::now()) {
            headers.insert(LAST_MODIFIED, date.into_owned());
        }
    }

    /// Returns the declared media type, if any.
    pub(super) fn media(&self) -> Option<&MediaType> {
        let custom = self.overrides.as_ref().and_then(|custom| custom.media.as_ref());
        match &self.file {
            ServedFile::Vault(..) if self.is_resized => None,
            ServedFile::Vault(file, _) => custom.or(file.media.as_ref()),
            ServedFile::ById(file, _) => file.as_ref()?.media.as_ref(),
            ServedFile::WalrusSite(file, _) => file.media(),
        }
    }

    /// Whether the site's owner gave the file a `Content-Encoding`.
    pub(super) fn is_compressed(&self) -> bool {
        if let ServedFile::WalrusSite(file, _) = &self.file {
            return file.headers.is_encoded();
        }
        self.overrides
            .as_ref()
            .is_some_and(|overrides| overrides.headers.contains_key(CONTENT_ENCODING))
    }

    /// Returns whether the edge may compress the file.
    pub(super) fn allows_compression(&self) -> bool {
        self.allows_compression
    }

    /// Adjusts the `ETag`, unless it is the content's own, for a compressed variant.
    pub(super) fn set_coding(&mut self, coding: Coding, content_etag: &HeaderValue) {
        if let ServedFile::WalrusSite(_, variant) = &mut self.file {
            *variant = Some(coding);
        } else if let Some(etag) = &mut self.opaque_etag {
            **etag = etag::variant_etag(etag, coding);
        } else if let ServedFile::Vault(file, _) = &self.file
            && self.is_trusted
        {
            if file.etag() == content_etag {
                // The cached variant already has the right `ETag`, so a hit allocates none.
                self.is_trusted = false;
            } else {
                self.opaque_etag = Some(Box::new(etag::variant_etag(file.etag(), coding)));
            }
        }
    }

    /// Adjusts the headers for a resized image. `content_etag` is that of the cached variant, if there is one.
    pub(super) fn set_resized(&mut self, variant: Variant, content_etag: &HeaderValue) {
        self.is_resized = true;
        self.allows_compression = false;
        let source_etag = self.validator(content_etag);
        if self.opaque_etag.is_none() && is_derived_etag(content_etag, source_etag) {
            // The cached variant already has the right `ETag`, so a hit allocates none.
            self.is_trusted = false;
        } else {
            self.opaque_etag = Some(Box::new(variant.etag(source_etag)));
        }
    }

    /// Replaces the `ETag` by the one that a control plane expects for the version's own bytes.
    pub(super) fn use_version_etag(&mut self) {
        if let ServedFile::Vault(file, _) = &self.file
            && !self.is_resized
        {
            let etag = HeaderValue::try_from(version_etag(&file.id, file.version));
            self.opaque_etag = etag.ok().map(Box::new);
        }
    }

    /// Returns the CSP sandbox directive for content that browsers can execute, if it needs one.
    pub(super) fn sandbox(&self) -> Option<&'static str> {
        self.sandbox
    }

    /// Returns the `Referrer-Policy`. A signed URL is a credential, and all vaults share one host, so by default
    /// browsers would send the full URL to other vaults' pages.
    pub(super) fn referrer_policy(&self) -> Option<HeaderValue> {
        self.is_signed_url.then(|| HeaderValue::from_static("no-referrer"))
    }

    /// Returns whether to send a header that is stored with the content, such as one from a quilt tag. For a Walrus Site
    /// only the on-chain headers apply, apart from the encoding of the edge's own variant.
    pub(super) fn sends_stored_header(&self, name: &HeaderName) -> bool {
        match &self.file {
            ServedFile::Vault(..) => *name != X_QUILT_PATCH_IDENTIFIER,
            ServedFile::ById(..) => true,
            ServedFile::WalrusSite(_, coding) => coding.is_some() && *name == CONTENT_ENCODING,
        }
    }

    /// Returns whether no header overrides those of a prebuilt response head.
    pub(super) fn has_no_overrides(&self) -> bool {
        match &self.file {
            ServedFile::Vault(..) | ServedFile::ById(..) => {
                self.overrides.as_ref().is_none_or(|overrides| overrides.headers.is_empty())
            }
            ServedFile::WalrusSite(file, _) => !file.headers.replaces_edge_headers(),
        }
    }

    /// Writes the HTTP/1.1 lines that a Walrus Site's owner adds to a prebuilt response head.
    pub(super) fn write_additional_headers(&self, to: &mut Vec<u8>) {
        if let ServedFile::WalrusSite(file, _) = &self.file {
            to.extend_from_slice(file.headers.lines());
        }
    }

    /// Applies the header overrides. A site's CSP adds to the edge's, and a site cannot change a signed URL's referrer
    /// policy.
    pub(super) fn apply_overrides(&self, headers: &mut HeaderMap) {
        if let ServedFile::WalrusSite(file, _) = &self.file {
            return file.headers.apply(headers);
        }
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
