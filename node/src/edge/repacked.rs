//! Requests by patch ID or by quilt and identifier, which follow a file that has been repacked into another quilt.
//!
//! The edge queries a control plane only after Walrus has not found the patch, or if `content.only` rejects it as unpinned.

use std::{sync::Arc, time::Duration};

use wcdn_types::{BlobId, ContentId, QuiltPatchId};

use super::{
    api_key,
    blocked::may_ask,
    context::Edge,
    error::{Code, ServeError},
    path::Target,
    read::{
        quilt_file,
        source::{Content, ReadRequest},
    },
    request::Request,
    response::About,
    selection::ByteSelection,
};
use crate::{
    content::{OwnerMetadata, etag},
    names::{FormerFile, NameResolution},
};

/// Returns whether the file of a target that failed with `error` may be available under another ID.
pub(super) fn may_have_moved(
    edge: &Edge,
    request: &Request,
    target: &Target,
    error: &ServeError,
) -> bool {
    let is_gone = match error.code() {
        Code::BlobNotFound => true,
        // The pin moves to the new quilt.
        Code::NotServedHere => edge.own_content.serves_only_pinned(),
        _ => false,
    };
    let may_be_known =
        |file: FormerFile| edge.names.find_current_patch(&file) != NameResolution::NotFound;
    is_gone
        && edge.names.has_control_plane()
        // A control plane knows the current IDs.
        && !api_key::is_internal_read(edge, &request.headers)
        && former_file(target).is_some_and(may_be_known)
}

/// Finds a file in its own quilt with `find_in_place`, or in the one that it has moved to. `error` is its failure so far, if there was one.
pub(super) async fn find(
    edge: &Edge,
    request: &Request,
    target: &Target,
    error: Option<ServeError>,
    find_in_place: impl Future<Output = Result<Content, ServeError>>,
) -> Result<Content, ServeError> {
    let former = former_file(target);
    if let Some(former) = former
        && let NameResolution::Found(current) = edge.names.find_current_patch(&former)
    {
        return Box::pin(find_moved(edge, request, former, current)).await;
    }
    let error = match error {
        Some(error) => error,
        None => match find_in_place.await {
            Err(error) if may_have_moved(edge, request, target, &error) => error,
            result => return result,
        },
    };
    let Some(former) = former else { return Err(error) };
    let pay = || edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error));
    let current = Box::pin(edge.names.lookup_current_patch(former, pay)).await?.ok_or(error)?;
    Box::pin(find_moved(edge, request, former, current)).await
}

/// Finds a file by its identifier, only in `quilt`.
pub(super) async fn find_by_identifier(
    edge: &Edge,
    request: &Request,
    quilt: BlobId,
    identifier: &str,
) -> Result<Content, ServeError> {
    let id = edge.quilts.resolve(quilt, identifier, request.account(), edge.patience).await?;
    may_ask(&edge.log, &ContentId::Patch(id))?;
    quilt_file::open(&ReadRequest::new(edge, request, ByteSelection::of(request, || true)), id)
        .await
}

/// Returns the reference by which a control plane can find the file of a target.
fn former_file(target: &Target) -> Option<FormerFile> {
    match target {
        Target::Patch(id) => Some(FormerFile::Patch(*id)),
        Target::QuiltFile { quilt, identifier } => {
            Some(FormerFile::Identifier { quilt: *quilt, identifier: identifier.parse().ok()? })
        }
        _ => None,
    }
}

/// Finds a file under its current ID. The response must not show that ID, which opens a quilt with other files.
async fn find_moved(
    edge: &Edge,
    request: &Request,
    former: FormerFile,
    current: QuiltPatchId,
) -> Result<Content, ServeError> {
    edge.own_content.may_ask(&edge.log, &current.quilt())?;
    let former_id = match former {
        FormerFile::Patch(patch) => ContentId::Patch(patch),
        FormerFile::Identifier { quilt, .. } => ContentId::Blob(quilt),
    };
    may_ask(&edge.log, &former_id)?;
    may_ask(&edge.log, &ContentId::Patch(current))?;
    let found = quilt_file::open(
        &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
        current,
    )
    .await;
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
