//! Cached quilt indexes, both parsed and as a JSON listing.

use std::sync::Arc;

use bytes::Bytes;
use wcdn_types::{BlobId, Position, QuiltPatchId};
use wcdn_walrus::{
    SliverHashes,
    quilt::{QuiltIndex, Shape},
};

use crate::entry::budget::Reservation;

/// A cached quilt index, with its JSON listing and memory reservation.
#[derive(Debug)]
pub struct CachedQuiltIndex {
    pub(crate) index: QuiltIndex,
    listing: Bytes,
    /// Event log position at which the index was fetched.
    token: Position,
    /// Layout for fetching single files, if the quilt is not fetched whole.
    pub(crate) layout: Option<QuiltLayout>,
    reservation: Reservation,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `CachedQuiltIndex`")]
pub type Indexed = CachedQuiltIndex;

/// Layout of a quilt that is fetched by column rather than whole.
#[derive(Debug, Clone)]
pub(crate) struct QuiltLayout {
    pub(crate) id: BlobId,
    /// Length of the quilt in bytes.
    pub(crate) length: u64,
    pub(crate) shape: Shape,
    /// Hashes that verify the columns. Unless verification is off, no origin is read without them.
    pub(crate) hashes: Option<Arc<SliverHashes>>,
}

/// A quilt index for which no memory is reserved yet.
pub(crate) struct IndexWithoutReservation {
    pub(crate) index: QuiltIndex,
    listing: Bytes,
}

impl IndexWithoutReservation {
    /// Renders the JSON listing for the index of `quilt`, which is slow for a large index.
    pub(crate) fn new(index: QuiltIndex, quilt: BlobId) -> Self {
        let listing = build_listing(&index, quilt).to_string().into();
        Self { index, listing }
    }

    /// Returns the approximate memory use in bytes.
    pub(crate) fn weight(&self) -> u64 {
        estimate_index_bytes(&self.index) + self.listing.len() as u64
    }

    /// Attaches a memory reservation, producing a cacheable index.
    pub(crate) fn with_reservation(
        self,
        token: Position,
        layout: Option<QuiltLayout>,
        reservation: Reservation,
    ) -> CachedQuiltIndex {
        let Self { index, listing } = self;
        CachedQuiltIndex { index, listing, token, layout, reservation }
    }
}

impl CachedQuiltIndex {
    /// Returns the list of files as JSON.
    pub fn listing(&self) -> Bytes {
        self.listing.clone()
    }

    /// Returns the event log position at which the index was fetched.
    pub(crate) fn fetch_log_position(&self) -> Position {
        self.token
    }

    /// Returns the reserved memory in bytes.
    pub(crate) fn weight(&self) -> u64 {
        self.reservation.bytes()
    }

    /// Returns the patch ID of the file with this name.
    pub(crate) fn find_patch_id(&self, quilt: BlobId, identifier: &str) -> Option<QuiltPatchId> {
        self.index.find(identifier).map(|patch| patch.id(quilt))
    }
}

fn build_listing(index: &QuiltIndex, quilt: BlobId) -> serde_json::Value {
    let files = index.patches().iter().map(|patch| {
        serde_json::json!({
            "identifier": patch.identifier,
            "patch_id": patch.id(quilt).to_string(),
            "tags": patch.tags,
        })
    });
    files.collect()
}

/// Estimates the memory use of a parsed index in bytes.
fn estimate_index_bytes(index: &QuiltIndex) -> u64 {
    let text = |text: &String| text.len() as u64 + 64;
    let patches = index.patches().iter().map(|patch| {
        let tags: u64 = patch.tags.iter().map(|(key, value)| text(key) + text(value)).sum();
        text(&patch.identifier) + tags + 64
    });
    patches.sum()
}
