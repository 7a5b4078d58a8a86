//! `/cdn/{blob}` and `/v1/blobs/{blob}`.

use wcdn_types::{BlobId, ContentId};

use super::resolver::{Resolution, Resolver};
use crate::edge::{
    error::ServeError,
    resource::{Resource, ResourceKind},
};

/// A URL that contains a blob ID.
pub(super) struct BlobUrl<'a>(pub(super) &'a BlobId);

impl Resolver for BlobUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        Ok(Resolution::Resource(Resource::by_id(ContentId::Blob(*self.0), ResourceKind::Plain)))
    }
}
