//! The vault's file through which a URL with an ID is served, and the headers that it sets.

use std::sync::Arc;

use http::HeaderValue;

use super::{ResourceKind, vault_file::VaultFile};
use crate::{
    content::media_type::MediaType,
    edge::{
        authorize::vault::ResponseAudience,
        named_headers::{DateSource, NamedHeaders, ServedFile},
        response::{self, Facts},
        response_headers::SANDBOX,
    },
};

/// The part that vaults have in a response to a URL with an ID.
#[derive(Debug)]
pub(in crate::edge) enum IdVault {
    /// No vault has the ID, or the URL has none.
    None,
    /// No vault admits the request, but the edge serves the ID anyway. No tenant is billed.
    Declined,
    Serves(Box<IdFile>),
}

/// A vault's file that was requested by ID. The bytes, the `ETag` and the cache lifetime remain those of the ID.
#[derive(Debug)]
pub(in crate::edge) struct IdFile {
    pub(in crate::edge) file: VaultFile,
    pub(in crate::edge) is_first_stored: bool,
}

impl IdFile {
    /// Builds the headers for the content that `facts` describe.
    pub(super) fn headers(&self, facts: &Facts, kind: &ResourceKind) -> NamedHeaders {
        let is_raw_block = matches!(kind, ResourceKind::Ipfs(file) if file.is_raw_block);
        let has_type = match kind {
            ResourceKind::SuiObject(object) => object.said.media.is_some(),
            ResourceKind::Ipfs(file) => is_raw_block || !file.name.is_empty(),
            _ => false,
        };
        let VaultFile { vault, file, access, .. } = &self.file;
        // A wrong type would break someone else's content for all viewers.
        let is_unrecognized =
            |media: &MediaType| media.is_generic() || media.essence() == "text/plain";
        let sets_type =
            !has_type && (self.is_first_stored || facts.about.media().is_none_or(is_unrecognized));
        let cache_control = match (access.audience(), facts.lasts()) {
            (ResponseAudience::Public, lasts) => response::cache_control(lasts),
            (_, true) => HeaderValue::from_static("private, max-age=31536000, immutable"),
            (_, false) => HeaderValue::from_static("private, max-age=60"),
        };
        NamedHeaders {
            file: ServedFile::ById(sets_type.then(|| Arc::clone(file)), vault.owner()),
            cache_control,
            opaque_etag: None,
            is_trusted: false,
            date: DateSource::None,
            sends_date: false,
            sandbox: Some(SANDBOX),
            allows_compression: vault.compresses() && !is_raw_block,
            is_signed_url: false,
            is_resized: false,
            overrides: None,
        }
    }
}
