//! Responses to named requests that need no I/O.

use http::{
    StatusCode,
    header::{CACHE_CONTROL, VARY},
};

use super::ResolvedFile;
use crate::{
    cache::Lookup,
    content::etag,
    edge::{
        Edge,
        error::ServeError,
        lookup,
        respond::{Found, Reply, respond},
        serve::Asked,
    },
};

/// Responds if the file is in memory or the viewer's copy is current.
pub(super) fn respond_from_memory(
    edge: &Edge,
    request: &Asked,
    resolved: ResolvedFile,
) -> Option<Result<Reply, ServeError>> {
    let content = resolved.file.content;
    let found = edge.cache.lookup(&lookup::key(&content));
    let validator = || resolved.response_etag(&edge.names, &etag::etag(&content));
    if resolved.status == StatusCode::OK
        && request.has_conditions
        && let varies_by_encoding = resolved.allows_compression()
        && let Some(etag) = lookup::revalidated_etag(request, &found, varies_by_encoding, validator)
    {
        let is_verified = lookup::is_checked(&found);
        let mut response = lookup::unchanged(is_verified, etag);
        let cache_control = resolved.cache_control(&edge.names, is_verified);
        response.headers_mut().insert(CACHE_CONTROL, cache_control);
        // A 304's `Vary` replaces the cached one, so it must repeat the site's own values.
        if let Some(overrides) = resolved.overrides.as_ref().filter(|_| varies_by_encoding) {
            for value in overrides.headers.get_all(VARY) {
                response.headers_mut().append(VARY, value.clone());
            }
        }
        let reply = Reply::about(edge, content, response);
        return Some(reply.map(|reply| Reply { varies_by_encoding, ..reply }));
    }
    match found {
        Lookup::Hit(entry) => {
            let found = Found::hit(content, entry).led_by(edge, resolved);
            Some(respond(edge, request, found))
        }
        Lookup::Refused(absence) => Some(Err(absence.into())),
        Lookup::Miss => None,
    }
}
