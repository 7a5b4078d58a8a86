//! A file of a Walrus Site, which its on-chain resource describes.

use std::sync::Arc;

use http::{HeaderMap, StatusCode, header::STRICT_TRANSPORT_SECURITY};

use crate::{
    edge::{
        error::{Code, ServeError},
        named_headers::NamedHeaders,
    },
    hosting::WalrusFile,
    names::VaultSettings,
};

/// The file that a path on a Walrus Site resolves to.
pub(in crate::edge) struct WalrusSiteFile {
    pub(in crate::edge) site: Arc<VaultSettings>,
    pub(in crate::edge) file: Arc<WalrusFile>,
    pub(in crate::edge) status: StatusCode,
    pub(in crate::edge) is_custom_domain: bool,
}

impl WalrusSiteFile {
    pub(super) fn headers(&self) -> NamedHeaders {
        let default = self.site.public_cache_control(true);
        let cache_control = self.file.headers.cache_control().unwrap_or(default).clone();
        NamedHeaders::for_walrus_file(Arc::clone(&self.file), cache_control)
    }

    /// Adds the owner's `Strict-Transport-Security`, except on a shared domain, where it could apply to other sites.
    pub(super) fn add_hsts(&self, headers: &mut HeaderMap) {
        if self.is_custom_domain
            && let Some(hsts) = self.file.headers.hsts()
        {
            headers.insert(STRICT_TRANSPORT_SECURITY, hsts.clone());
        }
    }

    /// Returns whether a newer version of the site may be the cause of `error`.
    pub(in crate::edge) fn may_be_outdated(&self, error: &ServeError) -> bool {
        error.code() == Code::BlobNotFound
            && self.status == StatusCode::OK
            && !self.file.is_expired()
    }

    /// Replaces the error for a missing blob. If that is the site's 404 page, the viewer's path is what is missing.
    pub(in crate::edge) fn explain(&self, error: ServeError) -> ServeError {
        match error.code() {
            Code::BlobNotFound if self.status == StatusCode::OK => ServeError::blob_expired(),
            Code::BlobNotFound => ServeError::site_file_not_found(),
            _ => error,
        }
    }
}
