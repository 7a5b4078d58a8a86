//! Builds cache entries for quilt files, regardless of their source.

use http::HeaderValue;
use wcdn_types::{Position, QuiltPatchId};
use wcdn_walrus::quilt::{Patch, QuiltPatch, Tags};

use std::time::SystemTime;

use crate::{
    content::{
        etag,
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
    let Provenance { level, token, inserted } = provenance;
    let digest = blake3::hash(&patch.data);
    let record = Record { length, total: length, media, level, digest, token, inserted };
    let mut rest = patch.data;
    let mut slices = Vec::with_capacity(rest.len().div_ceil(SLICE));
    while !rest.is_empty() {
        slices.push(rest.split_to(rest.len().min(SLICE)));
    }
    let entry = Entry::new(record, etag, slices, reservation);
    // The charset of a compressed file describes the decompressed bytes.
    let entry = if owner_headers.is_compressed() { entry } else { entry.with_checked_charset() };
    entry.with(owner_headers)
}

/// Derives a file's media type and headers from its name, tags and first bytes.
pub(super) fn derive_metadata(
    name: &str,
    tags: &Tags,
    beginning: &[u8],
) -> (MediaType, OwnerHeaders) {
    let tag_pairs = || tags.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let owner_headers = OwnerHeaders::from_attributes(tag_pairs())
        .with_identifier(HeaderValue::from_str(name).ok());
    let declared = tag_pairs().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let declared = declared.map(|(_, value)| value);
    let media = if owner_headers.is_compressed() {
        media_type::of_packed_file(name, declared)
    } else {
        media_type::of_file(name, beginning, declared)
    };
    (media, owner_headers)
}

/// Returns a file's `ETag`. `is_checked` is true if the bytes are verified or verification is disabled.
pub(super) fn etag(id: &QuiltPatchId, is_checked: bool) -> HeaderValue {
    if is_checked { etag::etag(id) } else { etag::unchecked_etag(id) }
}

/// Returns whether a patch occupies the columns that `id` specifies.
pub(super) fn matches_patch_id(patch: &QuiltPatch, id: &QuiltPatchId) -> bool {
    (patch.start, patch.end) == (id.start(), id.end())
}
