//! Names of the objects in the disk cache. The numbering is part of the on-disk format.

use wcdn_types::{BlobId, ContentId};

use crate::{content::coding::Coding, entry::item::VariantNumber};

/// A byte sequence on disk: a blob or IPFS body, a file of a quilt, or a compressed or resized variant of either.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Object(wcdn_disk::Key);

/// Bits of the object number that hold the content coding; zero means uncompressed.
const CODING_MASK: u32 = 0xf;

/// Set for a file of a quilt, whose first column follows the coding.
const QUILT_FILE: u32 = 1 << 20;

/// The index of a quilt.
const QUILT_INDEX: u32 = 1 << 21;

/// Set for a variant that a better compression level may replace.
const PROVISIONAL: u32 = 1 << 22;

/// Set for a resized image. This is the highest bit that the store accepts. The lowest byte is then the variant number,
/// and the bits between identify the source: 0 for the blob, or the first column of a quilt file plus one.
const RESIZED: u32 = 1 << 23;

/// Set for a resized image with a height; the other variant numbers are below it. The source then has only
/// [`FRAMED_SOURCE_BITS`], and the variant's index is split between the bits below this one and those above the source.
const FRAMED: u32 = 1 << 7;

/// Enough for the 667 columns of a quilt on 1,000 shards.
const FRAMED_SOURCE_BITS: u32 = 10;

impl Object {
    /// Returns the object of a blob or an IPFS body. Its slices are ranges of this object.
    pub(crate) fn blob(id: BlobId) -> Self {
        Self(wcdn_disk::Key { id, object: 0 })
    }

    /// Returns the object of the file that starts at this column of a quilt.
    pub(crate) fn quilt_file(id: BlobId, start_column: u16) -> Self {
        let object = QUILT_FILE | u32::from(start_column) << CODING_MASK.count_ones();
        Self(wcdn_disk::Key { id, object })
    }

    /// Returns the object of a quilt's index, stored as its JSON listing.
    pub(crate) fn quilt_index(id: BlobId) -> Self {
        Self(wcdn_disk::Key { id, object: QUILT_INDEX })
    }

    /// Returns the object of this variant at a fast compression level.
    pub(super) fn provisional(self) -> Self {
        Self(wcdn_disk::Key { object: self.0.object | PROVISIONAL, ..self.0 })
    }

    /// Returns the object of a compressed variant.
    pub(crate) fn variant(self, coding: Coding) -> Self {
        let object = self.0.object & !CODING_MASK | (coding as u32 + 1);
        Self(wcdn_disk::Key { object, ..self.0 })
    }

    /// Returns the object of a resized image, unless its column is too large to encode.
    pub(crate) fn resized(source: &ContentId, variant: VariantNumber) -> Option<Self> {
        let file = match source {
            ContentId::Blob(_) => 0,
            ContentId::Patch(id) => u32::from(id.start()) + 1,
        };
        let index = u32::from(variant.index());
        let number = match variant.is_framed() {
            false => (file << u8::BITS) | index,
            true if file >= 1 << FRAMED_SOURCE_BITS => return None,
            true => {
                let upper = ((index / FRAMED) << FRAMED_SOURCE_BITS) | file;
                (upper << u8::BITS) | FRAMED | (index % FRAMED)
            }
        };
        let key = wcdn_disk::Key { id: source.blob(), object: RESIZED | number };
        (number < RESIZED).then_some(Self(key))
    }

    pub(super) fn is_variant(self) -> bool {
        self.0.object & (CODING_MASK | RESIZED) != 0
    }

    pub(super) fn key(self) -> wcdn_disk::Key {
        self.0
    }
}
