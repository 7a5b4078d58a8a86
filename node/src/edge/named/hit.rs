//! Responses to named requests that need no I/O.

use std::sync::Arc;

use http::{
    StatusCode,
    header::{CACHE_CONTROL, STRICT_TRANSPORT_SECURITY, VARY},
};

use super::headers::ResolvedFile;
use crate::{
    cache::Lookup,
    content::etag,
    decryption::copy_key,
    edge::{
        cache_key::content_cache_key,
        context::Edge,
        error::ServeError,
        lookup,
        read::{
            pending,
            source::{Content, ReadRequest},
        },
        request::Request,
        respond::{Reply, respond},
        selection::ByteSelection,
    },
    hosting::is_cors_header,
};

/// Responds if the file is in memory or the viewer's copy is current. Otherwise returns `resolved`.
pub(super) fn respond_from_memory(
    edge: &Edge,
    request: &Request,
    mut resolved: ResolvedFile,
) -> Result<Result<Reply, ServeError>, ResolvedFile> {
    let content = resolved.file.content;
    let is_encrypted = resolved.file.encryption.is_some();
    let key = if is_encrypted { copy_key(&content) } else { content_cache_key(&content) };
    let mut found = edge.cache.lookup(&key);
    // The ciphertext may be cached although the decrypted copy is not.
    if is_encrypted
        && matches!(found, Lookup::Refused(_))
        && edge.cache.refusal_for(&content_cache_key(&content)).is_none()
    {
        found = Lookup::Miss;
    }
    // Aggregators do not know a pending blob yet.
    if resolved.file.pending.is_some() && !lookup::is_checked(&found) {
        found = Lookup::Miss;
    }
    let chunks = (matches!(found, Lookup::Miss) && !is_encrypted)
        .then(|| {
            pending::find_cached(
                &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                &resolved.file,
                resolved.vault.owner(),
            )
        })
        .flatten();
    let validator = || resolved.response_etag(&edge.names, &etag::etag(&content));
    if resolved.status == StatusCode::OK
        && request.has_conditions
        && let varies_by_encoding = resolved.allows_compression()
        && let Some(etag) = lookup::revalidated_etag(request, &found, varies_by_encoding, validator)
    {
        let is_verified = lookup::is_checked(&found) || chunks.is_some() || is_encrypted;
        let mut response = lookup::unchanged(is_verified, etag);
        let cache_control = resolved.cache_control(&edge.names, is_verified);
        response.headers_mut().insert(CACHE_CONTROL, cache_control);
        // A 304's headers replace the cached ones, so it must repeat the site's values for those that the edge adds.
        for (name, value) in resolved.overrides.iter().flat_map(|overrides| &overrides.headers) {
            if name == VARY || name == STRICT_TRANSPORT_SECURITY || is_cors_header(name) {
                response.headers_mut().append(name, value.clone());
            }
        }
        let reply = Reply::about(edge, content, response);
        let file = (resolved.vault, resolved.file);
        return Ok(
            reply.and_then(|reply| Reply { varies_by_encoding, ..reply }.by_name_of(edge, file))
        );
    }
    match (found, chunks) {
        (Lookup::Hit(entry), _) => {
            Ok(respond_with(edge, request, Content::hit(content, entry), resolved))
        }
        (Lookup::Refused(absence), _) => Ok(Err(absence.into())),
        (Lookup::Miss, Some(found)) => {
            resolved.etag_id.get_or_insert(content);
            Ok(respond_with(edge, request, found, resolved))
        }
        (Lookup::Miss, None) => Err(resolved),
    }
}

/// Responds with a file's body.
pub(super) fn respond_with(
    edge: &Edge,
    request: &Request,
    found: Content,
    resolved: ResolvedFile,
) -> Result<Reply, ServeError> {
    let file = (Arc::clone(&resolved.vault), Arc::clone(&resolved.file));
    respond(edge, request, found.led_by(edge, resolved))?.by_name_of(edge, file)
}
