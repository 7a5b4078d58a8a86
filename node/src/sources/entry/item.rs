//! Keys of the memory tier, which also holds data that has no [`Key`].
//!
//! URLs, blob requests of peers, the disk and Redis all use [`Key`], so they cannot name pending or decrypted bytes.

use std::{
    hash::{Hash, Hasher},
    mem::discriminant,
};

use wcdn_types::{BlobId, ContentId};

use super::{Key, Part};

/// The key of any entry in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ItemKey {
    /// The blob whose purge or block removes the entry.
    pub(crate) id: BlobId,
    pub(crate) item: Item,
}

/// One of the entries that belong to a blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Item {
    /// Bytes as they are stored on Walrus.
    Stored(Part),
    /// A chunk of an upload that is not on Walrus yet, by its index.
    PendingChunk(u32),
    /// The hashes of those chunks.
    PendingHashes,
    /// The plain text of an encrypted blob.
    DecryptedBlob,
    /// The plain text of an encrypted file in a quilt, by its columns.
    DecryptedPatch { start: u16, end: u16 },
    /// A resized image. Both columns are 0 unless its source is a file in a quilt.
    /// `variant` has the [`VariantNumber`], and the [`ImageSource`] in its top two bits, so that keys do not grow.
    Resized { start: u16, end: u16, variant: u16 },
}

/// Identifies a resized image among those of one source. Variants with only a width come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct VariantNumber(u16);

impl VariantNumber {
    /// The number of variants with a height that the disk cache can name.
    pub(crate) const FRAMED_COUNT: usize = 1 << 12;

    const FIRST_FRAMED: u16 = 1 << u8::BITS;

    /// Returns the number of a variant without a height.
    pub(crate) const fn unframed(index: u8) -> Self {
        Self(index as u16)
    }

    /// Returns the number of a variant with a height, unless `index` is too large.
    pub(crate) fn framed(index: usize) -> Option<Self> {
        let index = u16::try_from(index).ok().filter(|_| index < Self::FRAMED_COUNT)?;
        Some(Self(Self::FIRST_FRAMED + index))
    }

    /// Returns whether the variant has a height.
    pub(crate) fn is_framed(self) -> bool {
        self.0 >= Self::FIRST_FRAMED
    }

    /// Returns the index that the number was created from.
    pub(crate) fn index(self) -> u16 {
        self.0.checked_sub(Self::FIRST_FRAMED).unwrap_or(self.0)
    }
}

impl From<VariantNumber> for u16 {
    fn from(number: VariantNumber) -> Self {
        number.0
    }
}

/// The bytes that a resized image was computed from. A name that only links to the same ID gets no private variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ImageSource {
    /// The bytes that Walrus has under the ID.
    Stored,
    /// A pending or split file, whose ID is not on Walrus.
    Upload,
    Decrypted,
}

impl ItemKey {
    /// Returns the key of a pending upload's chunk, or of its chunk hashes for `None`.
    pub(crate) fn pending(id: BlobId, chunk: Option<u32>) -> Self {
        Self { id, item: chunk.map_or(Item::PendingHashes, Item::PendingChunk) }
    }

    /// Returns the key of the decrypted copy of `ciphertext`.
    pub(crate) fn decrypted(ciphertext: &ContentId) -> Self {
        let item = match ciphertext {
            ContentId::Blob(_) => Item::DecryptedBlob,
            ContentId::Patch(id) => Item::DecryptedPatch { start: id.start(), end: id.end() },
        };
        Self { id: ciphertext.blob(), item }
    }

    /// Returns the key of a resized image of `content`.
    pub(crate) fn resized(content: &ContentId, number: VariantNumber, source: ImageSource) -> Self {
        let variant = number.0 | ((source as u16) << 14);
        let item = match content {
            ContentId::Blob(_) => Item::Resized { start: 0, end: 0, variant },
            ContentId::Patch(id) => Item::Resized { start: id.start(), end: id.end(), variant },
        };
        Self { id: content.blob(), item }
    }

    /// Returns the key that other tiers use, or `None` for pending, decrypted and resized data.
    pub(crate) fn stored(&self) -> Option<Key> {
        let Item::Stored(part) = self.item else { return None };
        Some(Key { id: self.id, part })
    }
}

impl From<Key> for ItemKey {
    fn from(key: Key) -> Self {
        Self { id: key.id, item: Item::Stored(key.part) }
    }
}

/// A derived implementation would hash two discriminants on every memory hit.
impl Hash for Item {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Self::Stored(part) => part.hash(state),
            Self::PendingChunk(index) => index.hash(state),
            Self::DecryptedPatch { start, end } => (start, end).hash(state),
            Self::Resized { start, variant, .. } => (start, variant).hash(state),
            Self::PendingHashes | Self::DecryptedBlob => discriminant(self).hash(state),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher as _, RandomState};

    use super::*;

    #[test]
    fn an_item_key_has_the_size_and_hash_of_its_stored_key() {
        assert_eq!(size_of::<ItemKey>(), size_of::<Key>());
        let hasher = RandomState::new();
        for part in [Part::Whole, Part::Slice(3), Part::Patch { start: 1, end: 2 }] {
            let key = Key { id: BlobId::from_bytes([1; 32]), part };
            assert_eq!(hasher.hash_one(ItemKey::from(key)), hasher.hash_one(key));
            assert_eq!(ItemKey::from(key).stored(), Some(key));
        }
    }
}
