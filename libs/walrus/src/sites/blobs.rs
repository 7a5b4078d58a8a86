//! The Walrus blob objects that an address owns.

use bytes::Bytes;
use wcdn_types::{BlobId, ObjectId};

use super::{SuiError, layout, required, split_type, verify_id, verify_page_size};
use crate::sui::{ListOwnedObjectsResponse, Object};

pub(super) const BLOB_TYPE: &str = "blob::Blob";

/// One page of an address's blob objects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BlobsPage {
    /// The objects. Several can have the same blob ID.
    pub blobs: Vec<OwnedBlob>,
    /// Token of the next page, or `None` on the last page.
    pub next: Option<Bytes>,
}

/// A blob's registration on Sui.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OwnedBlob {
    /// The blob ID.
    pub id: BlobId,
    /// Size before encoding, in bytes.
    pub size: u64,
    /// The first epoch in which the blob is no longer stored.
    pub end_epoch: u32,
    /// Whether the storage nodes have confirmed that they store the blob.
    pub is_certified: bool,
}

impl BlobsPage {
    pub(super) fn parse(
        package: &ObjectId,
        owner: &ObjectId,
        response: ListOwnedObjectsResponse,
    ) -> Result<Self, SuiError> {
        verify_page_size(response.objects.len())?;
        let blobs = response.objects.into_iter().map(|object| parse_blob(package, owner, object));
        Ok(Self {
            blobs: blobs.collect::<Result<_, _>>()?,
            next: response.next_page_token.filter(|token| !token.is_empty()),
        })
    }
}

fn parse_blob(package: &ObjectId, owner: &ObjectId, object: Object) -> Result<OwnedBlob, SuiError> {
    verify_id(required(object.owner.as_ref(), "owner")?.address(), owner, "owner")?;
    let is_blob = split_type(object.object_type()) == Some((*package, BLOB_TYPE));
    layout::blob(required(object.contents, "contents")?.value())
        .filter(|_| is_blob)
        .ok_or_else(|| SuiError::Malformed("a listed object is not a Walrus blob".to_owned()))
}
