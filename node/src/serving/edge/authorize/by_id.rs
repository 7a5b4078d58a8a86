//! Authorization for requests by ID, which follow the vaults that have the ID.
//!
//! A vault that refuses a request only declines to serve it. The request fails if no vault admits it, and the edge would not serve the ID
//! without one.

use wcdn_types::{
    BlobId, ContentId,
    pb::{edge::v1::Access, event::v1::IdKind},
};

use super::{
    referrer,
    vault::{AccessDenied, FileAccess, ResponseAudience},
};
use crate::{
    config::Only,
    edge::{api_key, context::Edge, error::ServeError, request::Request},
    names::{IdHolder, NameCacheView, VaultSettings},
};

/// Authorizes a request through one vault. Returns `None` if the vault's file is not public.
///
/// # Errors
/// If the vault is suspended or capped, or does not allow the referrer.
pub(in crate::edge) fn through_vault(
    edge: &Edge,
    request: &Request,
    view: &NameCacheView<'_>,
    vault: &VaultSettings,
    holder: &IdHolder,
) -> Result<Option<FileAccess>, ServeError> {
    if let Some(error) = ServeError::restricted(vault.restriction()) {
        return Err(error);
    }
    let is_public = match holder.kind {
        IdKind::File | IdKind::Part => vault.access_mode() == Access::Public,
        IdKind::Ciphertext => true,
        IdKind::Unspecified => false,
    };
    if !is_public {
        return Ok(None);
    }
    if vault.allowed_referrers().is_empty() {
        return Ok(Some(FileAccess(ResponseAudience::Public)));
    }
    match referrer::is_allowed(edge, request, view, vault) {
        true => Ok(Some(FileAccess(ResponseAudience::AllowedReferrers))),
        false => Err(AccessDenied::Referrer.into()),
    }
}

/// Returns whether the edge serves a blob, or a patch of it, only through a vault.
pub(in crate::edge) fn needs_vault(edge: &Edge, blob: &BlobId, is_first_stored: bool) -> bool {
    is_first_stored || (edge.content_only == Some(Only::Own) && !edge.log.pins.contains(blob))
}

/// Counts a request for an ID that needs a vault and is public in none, and returns its error.
///
/// The error is the same for a deleted and a private file, and under `content.only = "own"` also for someone else's blob.
pub(in crate::edge) fn refuse(edge: &Edge) -> ServeError {
    if !edge.names.ids.is_complete() {
        edge.log.metrics.fenced.inc();
        return ServeError::ids_not_loaded();
    }
    edge.log.metrics.not_ours.inc();
    match edge.content_only {
        Some(Only::Own) => ServeError::not_own(),
        _ => ServeError::withdrawn(),
    }
}

/// Checks that a URL which starts with `blob` can lead to content that the edge serves, before anything is fetched to resolve it.
pub(in crate::edge) fn check_root(
    edge: &Edge,
    request: &Request,
    blob: &BlobId,
) -> Result<(), ServeError> {
    let ids = &edge.names.ids;
    let indexed = ids.find(&ContentId::Blob(*blob));
    let may_resolve = indexed.is_partial
        || ids.has_file_in(blob)
        || !needs_vault(edge, blob, indexed.is_first_stored)
        || api_key::is_internal_read(edge, &request.headers);
    if may_resolve { Ok(()) } else { Err(refuse(edge)) }
}
