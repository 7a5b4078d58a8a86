//! A file version in a vault, and its `Cache-Control`, validators and security headers.

use std::sync::Arc;

use http::{HeaderMap, HeaderValue, StatusCode, header::CACHE_CONTROL};

use super::{
    overrides,
    stored_headers::{private_cache_control, stricter_cache_control},
};
use crate::{
    content::{etag, media_type::MediaType},
    edge::{
        authorize::vault::{FileAccess, ResponseAudience},
        images::{variant::SelectedVariant, warning::ImageWarning},
        named_headers::{DateSource, HeaderOverrides, NamedHeaders, ServedFile},
        response::Facts,
        response_headers::SANDBOX,
    },
    names::{DecryptionKey, FileVersion, NameCache, VaultSettings},
};

/// The file that a name resolves to, and the audience it is served to.
#[derive(Debug)]
pub(in crate::edge) struct VaultFile {
    pub(in crate::edge) vault: Arc<VaultSettings>,
    pub(in crate::edge) file: Arc<FileVersion>,
    /// Present if the file is encrypted.
    pub(in crate::edge) key: Option<Arc<DecryptionKey>>,
    /// The response status, which website rules can change.
    pub(in crate::edge) status: StatusCode,
    pub(in crate::edge) access: FileAccess,
    pub(in crate::edge) is_signed_url: bool,
    pub(in crate::edge) overrides: Option<Arc<HeaderOverrides>>,
    /// False if the path can later select an older file, whose date would then validate this one.
    pub(in crate::edge) has_date: bool,
    /// Present if the response is a resized image.
    pub(in crate::edge) image: Option<SelectedVariant>,
    /// Present if the response is not what the URL's image options request.
    pub(in crate::edge) image_warning: Option<ImageWarning>,
}

/// Key derivation context for `ETag` values that do not reveal the content ID.
const ETAG_KEY_CONTEXT: &str = "wcdn 2026 validators of vaults";

/// CSP sandbox for websites. Pages can run scripts, but each has its own opaque origin, so that one tenant's pages
/// cannot act on another's. A page opened in a new tab follows its own response's policy.
const SITE_SANDBOX_CSP: &str = "sandbox allow-scripts allow-forms allow-modals allow-popups \
     allow-popups-to-escape-sandbox allow-downloads";

impl VaultFile {
    /// Returns the `ETag` to send, given the version's or the unverified content's `ETag`.
    ///
    /// A non-public vault must not reveal the content ID, which would give the holder of a signed URL permanent access.
    /// All edges derive the same value, because they receive the same secret from control planes.
    fn response_etag(&self, names: &NameCache, content_etag: &HeaderValue) -> HeaderValue {
        match self.access.audience() {
            ResponseAudience::Public => match self.site_fingerprint() {
                Some(hash) => etag::with_metadata_suffix(content_etag, hash),
                None => content_etag.clone(),
            },
            _ if content_etag.is_empty() => etag::NONE,
            ResponseAudience::AllowedReferrers | ResponseAudience::PrivateUntil(_) => {
                let Some(pepper) = names.pepper() else { return etag::NONE };
                let mut hasher = blake3::Hasher::new_derive_key(ETAG_KEY_CONTEXT);
                hasher.update(&pepper).update(self.vault.id().as_bytes());
                hasher.update(content_etag.as_bytes());
                if let Some(hash) = self.site_fingerprint() {
                    hasher.update(&hash.to_le_bytes());
                }
                etag::etag(&hasher.finalize().to_hex())
            }
        }
    }

    /// Returns a hash of the headers that a site on its own host sets. It is part of the `ETag`, so that a deploy that changes only
    /// `_headers` reaches browsers that revalidate.
    fn site_fingerprint(&self) -> Option<u32> {
        let overrides = self.overrides.as_deref().filter(|_| self.vault.route().is_some())?;
        let media =
            overrides.media.as_ref().filter(|media| Some(*media) != self.file.media.as_ref());
        (media.is_some() || !overrides.headers.is_empty())
            .then(|| fingerprint(&overrides.headers, media))
    }

    /// Returns the `Cache-Control` header. Only public, verified content can override it. Stored headers, and the
    /// rules of a protected site, can shorten the lifetime of other content.
    fn cache_control(&self, names: &NameCache, is_verified: bool) -> HeaderValue {
        let custom = self.overrides.as_ref().and_then(|custom| custom.cache_control.as_ref());
        match (custom.filter(|_| is_verified), self.access.audience()) {
            (Some(custom), ResponseAudience::Public) => custom.clone(),
            (Some(custom), ResponseAudience::AllowedReferrers) => private_cache_control(custom),
            _ => {
                let default = self.access.audience().cache_control(&self.vault, names, is_verified);
                let is_protected = self.access.audience() != ResponseAudience::Public
                    && self.vault.route().is_some();
                let stored = self.file.headers.as_ref().and_then(|it| it.fields.get(CACHE_CONTROL));
                match custom.filter(|_| is_protected).or(stored) {
                    Some(stored) => stricter_cache_control(default, stored),
                    None => default,
                }
            }
        }
    }

    fn date_source(&self) -> DateSource {
        match self.vault.route() {
            _ if !self.has_date => DateSource::None,
            Some(_) => DateSource::Route(Arc::clone(&self.vault)),
            None => DateSource::File,
        }
    }

    /// Builds the headers of a response with the content that `facts` describe.
    pub(super) fn headers(&self, names: &NameCache, facts: &Facts) -> NamedHeaders {
        let is_verified = facts.result.level().is_verified();
        let content_etag = facts.about.etag();
        // An edge with verification turned off also gives unverified bytes their ID as the `ETag`.
        let is_trusted = is_verified || *content_etag == etag::etag(&self.file.content);
        let base_etag = if is_trusted { self.file.etag() } else { content_etag };
        let has_own_etag = self.access.audience() != ResponseAudience::Public
            || (self.overrides.is_some() && self.vault.route().is_some());
        let opaque_etag = has_own_etag.then(|| Box::new(self.response_etag(names, base_etag)));
        let overrides =
            overrides::checked_against(self.overrides.clone(), &self.file, &facts.about);
        let sandbox = match self.vault.route() {
            // A site on its own host has its own origin.
            Some(_) => None,
            None if self.vault.is_site() => Some(SITE_SANDBOX_CSP),
            None => Some(SANDBOX),
        };
        let mut headers = NamedHeaders {
            file: ServedFile::Vault(Arc::clone(&self.file), self.vault.owner()),
            cache_control: self.cache_control(names, is_verified),
            opaque_etag,
            is_trusted,
            date: self.date_source(),
            // Without a media type, no bytes were read, as for HEAD.
            sends_date: is_trusted || facts.about.media().is_none(),
            sandbox,
            allows_compression: self.vault.compresses()
                && overrides.as_deref().is_none_or(HeaderOverrides::allow_compression),
            is_signed_url: self.is_signed_url,
            overrides,
            is_resized: false,
        };
        if let Some(image) = self.image {
            headers.set_resized(image.variant, content_etag);
            overrides::correct_download_name(&mut headers.overrides, facts.about.media());
        }
        headers
    }
}

/// Returns a short hash of headers that is the same on every edge.
fn fingerprint(headers: &HeaderMap, media: Option<&MediaType>) -> u32 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(media.map(MediaType::as_bytes).unwrap_or_default());
    for (name, value) in headers {
        hasher.update(name.as_ref()).update(b":").update(value.as_bytes()).update(b"\n");
    }
    let [a, b, c, d, ..] = *hasher.finalize().as_bytes();
    u32::from_le_bytes([a, b, c, d])
}

#[cfg(test)]
mod tests;
