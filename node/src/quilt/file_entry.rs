//! A file of a quilt as an entry, wherever its bytes were taken from.

use http::HeaderValue;
use wcdn_proto::{Position, QuiltPatchId};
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

/// What is known of bytes beside what they say themselves.
#[derive(Debug, Clone, Copy)]
pub(super) struct Origin {
    pub(super) level: Level,
    /// The position that was known when they were asked for.
    pub(super) token: Position,
    /// When they came.
    pub(super) inserted: SystemTime,
}

/// The entry of a file.
pub(super) fn entry(patch: Patch, of: Origin, etag: HeaderValue, held: Reservation) -> Entry {
    let (media, owner_headers) = described(&patch.identifier, &patch.tags, &patch.data);
    let length = patch.data.len() as u64;
    let Origin { level, token, inserted } = of;
    let digest = blake3::hash(&patch.data);
    let record = Record { length, total: length, media, level, digest, token, inserted };
    let mut rest = patch.data;
    let mut slices = Vec::with_capacity(rest.len().div_ceil(SLICE));
    while !rest.is_empty() {
        slices.push(rest.split_to(rest.len().min(SLICE)));
    }
    let entry = Entry::new(record, etag, slices, held);
    // The charset of a compressed file describes the decompressed bytes.
    let entry = if owner_headers.is_packed() { entry } else { entry.with_checked_charset() };
    entry.with(owner_headers)
}

/// What its name, its tags and its beginning say of a file.
pub(super) fn described(name: &str, tags: &Tags, beginning: &[u8]) -> (MediaType, OwnerHeaders) {
    let said = || tags.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let owner_headers = OwnerHeaders::by(said()).named(HeaderValue::from_str(name).ok());
    let declared = said().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let declared = declared.map(|(_, value)| value);
    let media = if owner_headers.is_packed() {
        media_type::of_packed_file(name, declared)
    } else {
        media_type::of_file(name, beginning, declared)
    };
    (media, owner_headers)
}

/// The validator of a file, whose bytes were checked or will never be.
pub(super) fn etag(id: &QuiltPatchId, is_checked: bool) -> HeaderValue {
    if is_checked { etag::etag(id) } else { etag::unchecked_etag(id) }
}

/// Whether a file is where an id says.
pub(super) fn is_at(patch: &QuiltPatch, id: &QuiltPatchId) -> bool {
    (patch.start, patch.end) == (id.start(), id.end())
}
