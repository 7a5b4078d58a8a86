//! Walrus blob objects, and the list of those that an address owns.

use bytes::Bytes;
use wcdn_types::{BlobId, ObjectId};

use super::{SuiError, layout, objects::owning_address, required, split_type, verify_page_size};
use crate::sui::{ListOwnedObjectsResponse, Object};

pub(super) const BLOB_TYPE: &str = "blob::Blob";

/// The fields of an object that [`BlobObject::parse`] reads.
pub(super) const BLOB_MASK: [&str; 6] =
    ["object_id", "version", "owner", "object_type", "contents", "previous_transaction"];

/// The name of the dynamic field that holds a blob object's attributes.
pub(super) const ATTRIBUTES_FIELD: &str = "metadata";

/// Length of the longest transaction digest: 32 bytes in Base58.
const MAX_DIGEST_CHARS: usize = 44;

/// One page of an address's blob objects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BlobsPage {
    /// The objects. Several can have the same blob ID.
    pub blobs: Vec<BlobObject>,
    /// Token of the next page, or `None` on the last page.
    pub next: Option<Bytes>,
}

/// The current state of a `Blob` object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlobObject {
    /// The object ID.
    pub id: ObjectId,
    /// The version, which rises with every change, including one of its attributes.
    pub version: u64,
    /// The owning address. `None` if the object is shared, immutable or owned by another object.
    pub owner: Option<ObjectId>,
    /// Digest of the transaction that last changed the object. The object itself records no creator and no sender.
    pub last_transaction: String,
    /// The object's contents.
    pub blob: OwnedBlob,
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
        let parse_owned = |object: Object| {
            let reason = "a listed object is not a Walrus blob of the requested owner";
            BlobObject::parse(package, object)?
                .filter(|blob| blob.owner == Some(*owner))
                .ok_or_else(|| SuiError::Malformed(reason.to_owned()))
        };
        Ok(Self {
            blobs: response.objects.into_iter().map(parse_owned).collect::<Result<_, _>>()?,
            next: response.next_page_token.filter(|token| !token.is_empty()),
        })
    }
}

impl BlobObject {
    /// Returns `None` for an object of another type.
    pub(super) fn parse(package: &ObjectId, object: Object) -> Result<Option<Self>, SuiError> {
        if !is_blob_type(package, required(object.object_type.as_deref(), "object_type")?) {
            return Ok(None);
        }
        let owner = owning_address(required(object.owner.as_ref(), "owner")?);
        let blob = object.contents.as_ref().and_then(|contents| layout::blob(contents.value()));
        Ok(Some(Self {
            id: required(object.object_id().parse().ok(), "object_id")?,
            version: required(object.version, "version")?,
            owner,
            last_transaction: required(
                object.previous_transaction.filter(|digest| is_digest(digest)),
                "previous_transaction",
            )?,
            blob: required(blob, "contents")?,
        }))
    }
}

pub(super) fn is_blob_type(package: &ObjectId, move_type: &str) -> bool {
    split_type(move_type) == Some((*package, BLOB_TYPE))
}

fn is_digest(text: &str) -> bool {
    (1..=MAX_DIGEST_CHARS).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}
