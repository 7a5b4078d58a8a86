//! `/cdn/{patch}`, `/cdn/{quilt}/{identifier}` and their aggregator routes.
//!
//! These URLs follow a file that has been repacked into another quilt. The ID index has its former patch IDs. For other URLs, the edge
//! queries a control plane only after Walrus has not found the patch, or if `content.only` rejects it as unpinned.

use std::ops::ControlFlow;

use tokio::time::Instant;
use wcdn_types::{BlobId, ContentId, QuiltPatchId};

use super::resolver::{Failure, Loading, Resolution, Resolver};
use crate::{
    edge::{
        api_key,
        authorize::{self, Addressing, Identity, by_id},
        context::Edge,
        error::{Code, ServeError},
        request::Request,
        resource::{Resource, ResourceKind},
    },
    names::{FormerFile, NameResolution},
    quilt::{IndexRead, QuiltServeError},
};

/// A URL of a file in a quilt.
pub(super) struct QuiltFileUrl<'a> {
    edge: &'a Edge,
    request: &'a Request,
    address: Address<'a>,
    location: Location,
}

/// The way in which the URL names the file.
#[derive(Clone, Copy)]
enum Address<'a> {
    Patch(QuiltPatchId),
    Identifier(BlobId, &'a str),
}

/// What this request has learned about the file's patch ID.
#[derive(Clone, Copy)]
enum Location {
    Unknown,
    InPlace(QuiltPatchId),
    Moved(FormerFile, QuiltPatchId),
}

impl<'a> QuiltFileUrl<'a> {
    pub(super) fn by_patch_id(edge: &'a Edge, request: &'a Request, id: QuiltPatchId) -> Self {
        Self { edge, request, address: Address::Patch(id), location: Location::Unknown }
    }

    pub(super) fn by_identifier(
        edge: &'a Edge,
        request: &'a Request,
        quilt: BlobId,
        identifier: &'a str,
    ) -> Self {
        Self {
            edge,
            request,
            address: Address::Identifier(quilt, identifier),
            location: Location::Unknown,
        }
    }

    /// Returns the ID that the URL contains.
    fn id_in_url(&self) -> ContentId {
        match self.address {
            Address::Patch(id) => ContentId::Patch(id),
            Address::Identifier(quilt, _) => ContentId::Blob(quilt),
        }
    }

    /// Returns the reference by which a control plane can find the file, unless the request has already followed it.
    fn former_file(&self) -> Option<FormerFile> {
        match (self.location, self.address) {
            (Location::Moved(..), _) => None,
            (_, Address::Patch(id)) => Some(FormerFile::Patch(id)),
            (_, Address::Identifier(quilt, identifier)) => {
                Some(FormerFile::Identifier { quilt, identifier: identifier.parse().ok()? })
            }
        }
    }

    /// Returns `Break` after following a move that is in the name cache.
    fn follow_cached_move(&mut self) -> ControlFlow<()> {
        if let Some(former) = self.former_file()
            && let NameResolution::Found(current) = self.edge.names.find_current_patch(&former)
        {
            self.location = Location::Moved(former, current);
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    /// Returns whether a file that failed with `error` may be available under another ID.
    fn may_have_moved(&self, error: &ServeError) -> bool {
        let edge = self.edge;
        let is_gone = match error.code() {
            Code::BlobNotFound => true,
            // The pin moves to the new quilt.
            Code::NotServedHere => authorize::requires_pin(edge),
            _ => false,
        };
        // A control plane knows the current IDs.
        is_gone
            && edge.names.has_control_plane()
            && !api_key::is_internal_read(edge, &self.request.headers)
    }
}

impl Resolver for QuiltFileUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        let Self { edge, request, .. } = *self;
        let (patch, kind) = match (self.location, self.address) {
            (Location::Moved(former, current), _) => {
                authorize::check_not_blocked(&edge.log, &self.id_in_url())?;
                (current, ResourceKind::Repacked(Box::new(former)))
            }
            (Location::InPlace(id), _) | (Location::Unknown, Address::Patch(id)) => {
                (id, ResourceKind::Plain)
            }
            (Location::Unknown, Address::Identifier(quilt, identifier)) => {
                authorize::content(
                    edge,
                    request,
                    &Identity::new(self.id_in_url(), Addressing::Id),
                )?;
                by_id::check_root(edge, request, &quilt)?;
                let Some(known) = edge.quilts.known(quilt, identifier) else {
                    return Ok(Resolution::Incomplete);
                };
                (known?, ResourceKind::Plain)
            }
        };
        Ok(Resolution::Resource(Resource::by_id(ContentId::Patch(patch), kind)))
    }

    fn load(&mut self) -> Loading<'_> {
        Box::pin(async move {
            let Self { edge, request, address, .. } = *self;
            if self.follow_cached_move().is_continue()
                && let Address::Identifier(quilt, identifier) = address
            {
                let started_at = Instant::now();
                let (index, source) =
                    edge.quilts.list_with_source(quilt, request.account(), edge.patience).await?;
                request.index_read.get_or_init(|| IndexRead { started_at, source });
                let id =
                    index.find_patch_id(quilt, identifier).ok_or(QuiltServeError::NoSuchPatch)?;
                self.location = Location::InPlace(id);
            }
            Ok(())
        })
    }

    fn before_read(&mut self) -> ControlFlow<()> {
        self.follow_cached_move()
    }

    fn may_recover(&self, failure: &Failure) -> bool {
        self.may_have_moved(&failure.error)
    }

    fn recover(&mut self, Failure { error, .. }: Failure) -> Loading<'_> {
        Box::pin(async move {
            let Self { edge, request, .. } = *self;
            let Some(former) = self.former_file().filter(|_| self.may_have_moved(&error)) else {
                return Err(error);
            };
            let charge =
                || edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error));
            let current = match edge.names.find_current_patch(&former) {
                NameResolution::Found(current) => Some(current),
                NameResolution::NotFound => None,
                NameResolution::Unknown => {
                    Box::pin(edge.names.lookup_current_patch(former, charge)).await?
                }
            };
            self.location = Location::Moved(former, current.ok_or(error)?);
            Ok(())
        })
    }
}
