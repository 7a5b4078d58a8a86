//! Headers that differ when content is served by name rather than by ID: `Cache-Control`, media type, `ETag`, and the
//! referrer policy that keeps signed URLs from leaking.

use std::sync::Arc;

use http::{
    HeaderMap, HeaderName, HeaderValue, StatusCode,
    header::{
        CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, IF_MATCH, IF_NONE_MATCH,
        IF_RANGE, REFERRER_POLICY,
    },
};
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::ContentId;

use super::{access::ResponseAudience, stored_headers::stricter_cache_control};
use crate::{
    content::{
        coding::Coding, etag, media_type::MediaType, owner_headers::X_QUILT_PATCH_IDENTIFIER,
    },
    edge::response_headers::SANDBOX,
    hosting::WalrusFile,
    names::{DecryptionKey, FileVersion, NameCache, VaultSettings},
    site::{RequestUrl, Rules},
};

/// The file that a name resolves to, and the audience it is served to.
#[derive(Debug)]
pub(in crate::edge) struct ResolvedFile {
    pub(super) vault: Arc<VaultSettings>,
    pub(super) file: Arc<FileVersion>,
    /// Present if the file is encrypted.
    pub(super) key: Option<Arc<DecryptionKey>>,
    /// The response status, which website rules can change.
    pub(super) status: StatusCode,
    pub(super) audience: ResponseAudience,
    pub(super) is_signed_url: bool,
    pub(super) overrides: Option<Box<HeaderOverrides>>,
    /// The ID that the `ETag` is derived from, if it is not that of the cached bytes.
    pub(super) etag_id: Option<ContentId>,
}

/// Response headers that override the defaults for one path, mainly from a site's `_headers` file.
#[derive(Debug, Clone, Default)]
pub(super) struct HeaderOverrides {
    /// All overrides except those in the fields below.
    pub(super) headers: HeaderMap,
    pub(super) cache_control: Option<HeaderValue>,
    pub(super) media: Option<MediaType>,
}

/// Status and headers of a response to a named URL.
#[derive(Debug, Clone)]
pub(in crate::edge) struct NamedHeaders {
    file: ServedFile,
    status: StatusCode,
    cache_control: HeaderValue,
    /// Opaque `ETag` that replaces the content's own, if the vault is not public or a site sets headers.
    opaque_etag: Option<Box<HeaderValue>>,
    sandbox: Option<&'static str>,
    allows_compression: bool,
    is_signed_url: bool,
    overrides: Option<Box<HeaderOverrides>>,
}

/// The file that a response describes.
#[derive(Debug, Clone)]
enum ServedFile {
    /// A file in a vault.
    Vault(Arc<FileVersion>, OwnerKey),
    /// A file of a Walrus Site, and the coding in which the edge compressed it.
    WalrusSite(Arc<WalrusFile>, Option<Coding>),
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
        let replaced = self.etag_id.as_ref().map(etag::etag);
        let content_etag = replaced.as_ref().unwrap_or(content_etag);
        match self.audience {
            ResponseAudience::Public => match self.site_headers() {
                Some(headers) => etag::with_metadata_suffix(content_etag, fingerprint(headers)),
                None => content_etag.clone(),
            },
            ResponseAudience::PrivateUntil(_) if content_etag.is_empty() => etag::NONE,
            ResponseAudience::PrivateUntil(_) => {
                let Some(pepper) = names.pepper() else { return etag::NONE };
                let mut hasher = blake3::Hasher::new_derive_key(ETAG_KEY_CONTEXT);
                hasher.update(&pepper).update(self.vault.id().as_bytes());
                hasher.update(content_etag.as_bytes());
                if let Some(headers) = self.site_headers() {
                    hasher.update(&fingerprint(headers).to_le_bytes());
                }
                etag::etag(&hasher.finalize().to_hex())
            }
        }
    }

    /// Uses the `ETag` that the version had before certification, if the request's conditions contain it.
    pub(super) fn accept_pending_etag(&mut self, names: &NameCache, headers: &HeaderMap) {
        let Some(id) = self
            .file
            .upload
            .as_ref()
            .map(|it| ContentId::Blob(it.id))
            .filter(|id| *id != self.file.content)
        else {
            return;
        };
        let etag = self.response_etag(names, &etag::etag(&id));
        // The `ETag` of a compressed variant has a suffix.
        let Some(prefix) = etag.to_str().ok().and_then(|text| text.strip_suffix('"')) else {
            return;
        };
        let mut values =
            [IF_MATCH, IF_NONE_MATCH, IF_RANGE].into_iter().flat_map(|name| headers.get_all(name));
        self.etag_id = values
            .any(|value| value.to_str().is_ok_and(|text| text.contains(prefix)))
            .then_some(id);
    }

    /// Returns the headers that a site on its own host sets. They are part of the `ETag`, so that a deploy that changes only
    /// `_headers` reaches browsers that revalidate.
    fn site_headers(&self) -> Option<&HeaderMap> {
        let overrides = self.overrides.as_deref().filter(|_| self.vault.route().is_some())?;
        Some(&overrides.headers).filter(|headers| !headers.is_empty())
    }

    /// Returns the `Cache-Control` header. Only public, verified content can override it. Stored headers, and the
    /// rules of a protected site, can shorten the lifetime of other content.
    pub(super) fn cache_control(&self, names: &NameCache, is_verified: bool) -> HeaderValue {
        let custom = self.overrides.as_ref().and_then(|custom| custom.cache_control.as_ref());
        match custom.filter(|_| is_verified && self.audience == ResponseAudience::Public) {
            Some(custom) => custom.clone(),
            None => {
                let default = self.audience.cache_control(&self.vault, names, is_verified);
                let is_protected =
                    self.audience != ResponseAudience::Public && self.vault.route().is_some();
                let stored = self.file.headers.as_ref().and_then(|it| it.fields.get(CACHE_CONTROL));
                match custom.filter(|_| is_protected).or(stored) {
                    Some(stored) => stricter_cache_control(default, stored),
                    None => default,
                }
            }
        }
    }

    /// Returns whether the edge may compress the file: its vault enables that, and the site's rules set neither
    /// `Content-Encoding` nor `no-transform`.
    pub(super) fn allows_compression(&self) -> bool {
        self.vault.compresses()
            && self.overrides.as_deref().is_none_or(HeaderOverrides::allow_compression)
    }

    /// Builds the status and headers of the response, given the content's own `ETag`.
    pub(in crate::edge) fn into_headers(
        mut self,
        names: &NameCache,
        content_etag: &HeaderValue,
        is_verified: bool,
    ) -> NamedHeaders {
        let cache_control = self.cache_control(names, is_verified);
        self.etag_id = self.etag_id.filter(|_| is_verified);
        let is_private = self.audience != ResponseAudience::Public;
        let has_own_etag = is_private || self.etag_id.is_some() || self.site_headers().is_some();
        let opaque_etag = has_own_etag.then(|| Box::new(self.response_etag(names, content_etag)));
        let allows_compression = self.allows_compression();
        let Self { vault, file, status, is_signed_url, overrides, .. } = self;
        let sandbox = match vault.route() {
            // A site on its own host has its own origin.
            Some(_) => None,
            None if vault.is_site() => Some(SITE_SANDBOX_CSP),
            None => Some(SANDBOX),
        };
        NamedHeaders {
            file: ServedFile::Vault(file, vault.owner()),
            status,
            cache_control,
            opaque_etag,
            sandbox,
            allows_compression,
            is_signed_url,
            overrides,
        }
    }
}

/// Returns a short hash of headers that is the same on every edge.
fn fingerprint(headers: &HeaderMap) -> u32 {
    let mut hasher = blake3::Hasher::new();
    for (name, value) in headers {
        hasher.update(name.as_ref()).update(b":").update(value.as_bytes()).update(b"\n");
    }
    let [a, b, c, d, ..] = *hasher.finalize().as_bytes();
    u32::from_le_bytes([a, b, c, d])
}

impl HeaderOverrides {
    /// Returns the overrides that the rules set for `path`, if any.
    pub(super) fn for_path<'u>(
        rules: &Rules,
        path: impl Into<RequestUrl<'u>>,
    ) -> Option<Box<Self>> {
        let path = path.into();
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

    fn allow_compression(&self) -> bool {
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
    pub(in crate::edge) fn owner(&self) -> OwnerKey {
        match self.file {
            ServedFile::Vault(_, owner) => owner,
            ServedFile::WalrusSite(..) => OwnerKey::NONE,
        }
    }

    /// Builds the status and headers for a file of a Walrus Site. Its host is its own origin, so it needs no sandbox.
    pub(super) fn for_walrus_file(
        file: Arc<WalrusFile>,
        status: StatusCode,
        cache_control: HeaderValue,
    ) -> Self {
        Self {
            allows_compression: file.allows_compression(),
            file: ServedFile::WalrusSite(file, None),
            status,
            cache_control,
            opaque_etag: None,
            sandbox: None,
            is_signed_url: false,
            overrides: None,
        }
    }

    /// Returns whether the file belongs to a Walrus Site.
    pub(in crate::edge) fn is_walrus_file(&self) -> bool {
        matches!(self.file, ServedFile::WalrusSite(..))
    }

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
        match &self.file {
            ServedFile::Vault(..) => self.opaque_etag.as_deref().unwrap_or(content_etag),
            ServedFile::WalrusSite(file, coding) => file.headers.etag(*coding),
        }
    }

    /// Returns the declared media type, if any.
    pub(in crate::edge) fn media(&self) -> Option<&MediaType> {
        let custom = self.overrides.as_ref().and_then(|custom| custom.media.as_ref());
        match &self.file {
            ServedFile::Vault(file, _) => custom.or(file.media.as_ref()),
            ServedFile::WalrusSite(file, _) => file.media(),
        }
    }

    /// Whether the site's owner gave the file a `Content-Encoding`.
    pub(in crate::edge) fn is_compressed(&self) -> bool {
        if let ServedFile::WalrusSite(file, _) = &self.file {
            return file.headers.is_encoded();
        }
        self.overrides
            .as_ref()
            .is_some_and(|overrides| overrides.headers.contains_key(CONTENT_ENCODING))
    }

    /// Returns whether the edge may compress the file.
    pub(in crate::edge) fn allows_compression(&self) -> bool {
        self.allows_compression
    }

    /// Adjusts the `ETag`, unless it is the content's own, for a compressed variant.
    pub(in crate::edge) fn set_coding(&mut self, coding: Coding) {
        if let ServedFile::WalrusSite(_, variant) = &mut self.file {
            *variant = Some(coding);
        } else if let Some(etag) = &mut self.opaque_etag {
            **etag = etag::variant_etag(etag, coding);
        }
    }

    /// Returns the CSP sandbox directive for content that browsers can execute, if it needs one.
    pub(in crate::edge) fn sandbox(&self) -> Option<&'static str> {
        self.sandbox
    }

    /// Returns the `Referrer-Policy`. A signed URL is a credential, and all vaults share one host, so by default
    /// browsers would send the full URL to other vaults' pages.
    pub(in crate::edge) fn referrer_policy(&self) -> Option<HeaderValue> {
        self.is_signed_url.then(|| HeaderValue::from_static("no-referrer"))
    }

    /// Returns whether to send a header that is stored with the content, such as one from a quilt tag. For a Walrus Site
    /// only the on-chain headers apply, apart from the encoding of the edge's own variant.
    pub(in crate::edge) fn sends_stored_header(&self, name: &HeaderName) -> bool {
        match &self.file {
            ServedFile::Vault(..) => *name != X_QUILT_PATCH_IDENTIFIER,
            ServedFile::WalrusSite(_, coding) => coding.is_some() && *name == CONTENT_ENCODING,
        }
    }

    /// Returns whether no header overrides those of a prebuilt response head.
    pub(in crate::edge) fn has_no_overrides(&self) -> bool {
        match &self.file {
            ServedFile::Vault(..) => {
                self.overrides.as_ref().is_none_or(|overrides| overrides.headers.is_empty())
            }
            ServedFile::WalrusSite(file, _) => !file.headers.replaces_edge_headers(),
        }
    }

    /// Writes the HTTP/1.1 lines that a Walrus Site's owner adds to a prebuilt response head.
    pub(in crate::edge) fn write_additional_headers(&self, to: &mut Vec<u8>) {
        if let ServedFile::WalrusSite(file, _) = &self.file {
            to.extend_from_slice(file.headers.lines());
        }
    }

    /// Applies the header overrides. A site's CSP adds to the edge's, and a site cannot change a signed URL's referrer
    /// policy.
    pub(in crate::edge) fn apply_overrides(&self, headers: &mut HeaderMap) {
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

#[cfg(test)]
mod tests;
