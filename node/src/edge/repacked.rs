//! Requests by patch ID, which follow a file that has been repacked into another quilt.
//!
//! The edge queries a control plane only after Walrus has not found the patch, or if `content.only` rejects it as unpinned.

use std::{sync::Arc, time::Duration};

use wcdn_types::{ContentId, QuiltPatchId};

use super::{
    Edge, api_key,
    blocked::may_ask,
    error::{Code, ServeError},
    lookup,
    respond::Found,
    response::About,
    serve::Asked,
};
use crate::{
    content::{OwnerMetadata, etag},
    names::NameResolution,
};

/// Returns whether the file of a patch that failed with `error` may be available under another ID.
pub(super) fn may_have_moved(
    edge: &Edge,
    request: &Asked,
    id: &QuiltPatchId,
    error: &ServeError,
) -> bool {
    let is_gone = match error.code() {
        Code::BlobNotFound => true,
        // The pin moves to the new quilt.
        Code::NotServedHere => edge.own_content.serves_only_pinned(),
        _ => false,
    };
    is_gone
        && edge.names.has_control_plane()
        // A control plane knows the current IDs.
        && !api_key::is_internal_read(edge, &request.headers)
        && edge.names.find_current_patch(id) != NameResolution::NotFound
}

/// Finds a patch, in its own quilt or in the one that its file has moved to. `error` is its failure so far, if there was one.
pub(super) async fn find(
    edge: &Edge,
    request: &Asked,
    id: QuiltPatchId,
    error: Option<ServeError>,
) -> Result<Found, ServeError> {
    if let NameResolution::Found(current) = edge.names.find_current_patch(&id) {
        return Box::pin(find_moved(edge, request, id, current)).await;
    }
    let error = match error {
        Some(error) => error,
        None => match lookup::patch(edge, request, id).await {
            Err(error) if may_have_moved(edge, request, &id, &error) => error,
            result => return result,
        },
    };
    let pay = || edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error));
    let current = Box::pin(edge.names.lookup_current_patch(id, pay)).await?.ok_or(error)?;
    Box::pin(find_moved(edge, request, id, current)).await
}

/// Finds a file under its current ID. The response must not show that ID, which opens a quilt with other files.
async fn find_moved(
    edge: &Edge,
    request: &Asked,
    former: QuiltPatchId,
    current: QuiltPatchId,
) -> Result<Found, ServeError> {
    edge.own_content.may_ask(&edge.log, &current.quilt())?;
    may_ask(&edge.log, &ContentId::Patch(former))?;
    may_ask(&edge.log, &ContentId::Patch(current))?;
    let found = lookup::patch(edge, request, current).await;
    let mut found = found.map_err(ServeError::without_origin_details)?;
    let about = &found.facts.about;
    let is_checked = *about.etag() == etag::etag(&current);
    let owner_headers = match about {
        About::Entry(entry) => entry.owner_headers().cloned().unwrap_or_default(),
        About::Described(described) => Arc::clone(&described.owner_headers),
        About::Arriving { .. } => Arc::default(),
    };
    let metadata = OwnerMetadata {
        etag: if is_checked { etag::etag(&former) } else { etag::unchecked_etag(&former) },
        media: about.media().cloned(),
        owner_headers,
        age: Duration::from_secs(about.age()),
    };
    found.facts.about = About::Described(Box::new(metadata));
    Ok(found)
}
