//! The cache keys of content IDs.

use wcdn_types::{BlobId, ContentId};

use crate::{
    entry::{Key, Part},
    quilt,
};

/// Returns the key of a whole blob.
pub(super) fn blob_key(id: BlobId) -> Key {
    Key { id, part: Part::Whole }
}

/// Returns the key of a whole blob or of a file in a quilt.
pub(super) fn content_cache_key(content: &ContentId) -> Key {
    match content {
        ContentId::Blob(id) => blob_key(*id),
        ContentId::Patch(id) => quilt::key(*id),
    }
}
