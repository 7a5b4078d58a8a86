//! Builds cache entries for quilt files, regardless of their source.

use bytes::Bytes;
use http::HeaderValue;
use wcdn_types::{Position, QuiltPatchId};
use wcdn_walrus::quilt::{Patch, QuiltPatch, Tags};

use std::{sync::Arc, time::Duration, time::SystemTime};

use crate::{
    content::{
        OwnerMetadata,
        media_type::{self, MediaType},
        owner_headers::OwnerHeaders,
    },
    entry::{Entry, Level, Record, SLICE, budget::Reservation},
};

/// Verification level and fetch time of a file's bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Provenance {
    pub(super) level: Level,
    /// Event log position when the bytes were requested.
    pub(super) token: Position,
    /// Time at which the bytes arrived.
    pub(super) inserted: SystemTime,
}

/// Builds the cache entry for a file.
pub(super) fn build_file_entry(
    patch: Patch,
    provenance: Provenance,
    etag: HeaderValue,
    reservation: Reservation,
) -> Entry {
    let (media, owner_headers) = derive_metadata(&patch.identifier, &patch.tags, &patch.data);
    let length = patch.data.len() as u64;
    let (record, slices) = body(patch.data, length, media, provenance);
    let entry = Entry::new(record, etag, slices, reservation);
    // The charset of a compressed file describes the decompressed bytes.
    let entry = if owner_headers.is_compressed() { entry } else { entry.with_checked_charset() };
    entry.with(owner_headers)
}

/// Builds the record and slices of an entry for all or part of a body of `total` bytes.
pub(super) fn body(
    mut bytes: Bytes,
    total: u64,
    media: MediaType,
    provenance: Provenance,
) -> (Record, Vec<Bytes>) {
    let Provenance { level, token, inserted } = provenance;
    let (length, digest) = (bytes.len() as u64, blake3::hash(&bytes));
    let mut slices = Vec::with_capacity(bytes.len().div_ceil(SLICE));
    while !bytes.is_empty() {
        slices.push(bytes.split_to(bytes.len().min(SLICE)));
    }
    (Record { length, total, media, level, digest, token, inserted }, slices)
}

/// Derives the metadata of a file that is streamed, from the content in its first column.
pub(super) fn streamed_metadata(
    patch: &QuiltPatch,
    beginning: &[u8],
    etag: HeaderValue,
) -> OwnerMetadata {
    let (media, owner_headers) = derive_metadata(&patch.identifier, &patch.tags, beginning);
    // Only the first column was read, which cannot confirm a charset that nobody declared.
    let is_declared = patch.tags.keys().any(|name| name.eq_ignore_ascii_case("content-type"));
    let media = Some(if is_declared { media } else { media.without_charset() });
    OwnerMetadata { etag, media, owner_headers: Arc::new(owner_headers), age: Duration::ZERO }
}

/// Derives a file's media type and headers from its name, tags and first bytes.
fn derive_metadata(name: &str, tags: &Tags, beginning: &[u8]) -> (MediaType, OwnerHeaders) {
    let tag_pairs = || tags.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let owner_headers = OwnerHeaders::from_attributes(tag_pairs())
        .with_identifier(HeaderValue::from_bytes(name.as_bytes()).ok());
    let declared = tag_pairs().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let declared = declared.map(|(_, value)| value);
    let media = if owner_headers.is_compressed() {
        media_type::of_packed_file(name, declared)
    } else {
        media_type::of_file(name, beginning, declared)
    };
    (media, owner_headers)
}

/// Returns whether a patch occupies the columns that `id` specifies.
pub(super) fn matches_patch_id(patch: &QuiltPatch, id: &QuiltPatchId) -> bool {
    (patch.start, patch.end) == (id.start(), id.end())
}
