//! BCS formats of the Move types of Walrus Sites and of blob objects.
//!
//! Numbers are little-endian. `[…]` is a length-prefixed list. `…?` is an option: the byte 0, or 1 and the value.
//!
//! ```text
//! Site         = id (32) | name | …
//! ResourcePath = path
//! Resource     = path | [header name | value] | blob ID (32) | SHA-256 (32) | (start u64? | end u64?)?
//! Routes       = [pattern | target]
//! Redirects    = [pattern | location | status u16]
//! Blob         = id (32) | registration epoch u32 | blob ID (32) | size u64 | encoding u8 | certification epoch u32?
//!              | storage id (32) | start epoch u32 | end epoch u32 | …
//! Attributes   = field id (32) | field name | [key | value]
//! ```
//!
//! Each function returns `None` for a malformed value.

#[cfg(test)]
pub(super) mod tests;

use std::collections::BTreeMap;

use data_encoding::HEXLOWER_PERMISSIVE;
use wcdn_types::{
    BlobId, QuiltPatchId,
    pb::edge::v1::{WalrusHeader, WalrusRedirect, WalrusResource, WalrusRoute},
};

use super::{MAX_PATH_BYTES, OwnedBlob};
use crate::bcs::Reader;

/// The header that locates a file in a quilt: the last five bytes of its patch ID in hex, with or without `0x`.
const PATCH_HEADER: &str = "x-wal-quilt-patch-internal-id";

pub(super) fn site_name(site: &[u8]) -> Option<String> {
    let mut reader = Reader::new(site);
    let _id = reader.array::<32>()?;
    reader.string()
}

/// Parses a file. Its path comes from the key, which is unique within a site.
pub(super) fn resource(key: &[u8], value: &[u8]) -> Option<WalrusResource> {
    let path = read_all(key, Reader::string)
        .filter(|path| path.starts_with('/') && path.len() <= MAX_PATH_BYTES)?;
    read_all(value, |reader| {
        let _path = reader.bytes()?;
        let headers = reader.list(|reader| {
            Some(WalrusHeader { name: reader.string()?, value: reader.string()? })
        })?;
        let content = content_id(reader.array()?, &headers)?;
        let sha256 = reader.array::<32>()?.to_vec();
        let range = reader
            .option(|reader| Some((reader.option(Reader::u64)?, reader.option(Reader::u64)?)))?;
        let (range_start, range_end) = range.unwrap_or_default();
        range_start.zip(range_end).is_none_or(|(start, end)| start <= end).then(|| WalrusResource {
            path,
            content: content.into(),
            sha256: sha256.into(),
            headers,
            range_start,
            range_end,
        })
    })
}

pub(super) fn routes(value: &[u8]) -> Option<Vec<WalrusRoute>> {
    let route = |reader: &mut Reader<'_>| {
        Some(WalrusRoute { pattern: reader.string()?, target: reader.string()? })
    };
    read_all(value, |reader| reader.list(route))
}

pub(super) fn redirects(value: &[u8]) -> Option<Vec<WalrusRedirect>> {
    let redirect = |reader: &mut Reader<'_>| {
        let (pattern, location) = (reader.string()?, reader.string()?);
        Some(WalrusRedirect { pattern, location, status: reader.u16()?.into() })
    };
    read_all(value, |reader| reader.list(redirect))
}

pub(super) fn blob(contents: &[u8]) -> Option<OwnedBlob> {
    let mut reader = Reader::new(contents);
    let (_object_id, _registration_epoch) = (reader.array::<32>()?, reader.u32()?);
    let id = BlobId::from_bytes(reader.array()?);
    let (size, _encoding) = (reader.u64()?, reader.u8()?);
    let is_certified = reader.option(Reader::u32)?.is_some();
    let (_storage_id, _start_epoch) = (reader.array::<32>()?, reader.u32()?);
    Some(OwnedBlob { id, size, end_epoch: reader.u32()?, is_certified })
}

/// Parses the dynamic field that holds the attributes of a blob object.
pub(super) fn attributes(field: &[u8]) -> Option<BTreeMap<String, String>> {
    read_all(field, |reader| {
        let _id = reader.array::<32>()?;
        let _name = reader.bytes()?;
        reader.map()
    })
}

/// Returns the bytes of a file's blob ID or patch ID.
///
/// An invalid patch header is an error, because the blob would be the whole quilt and could never match the hash.
fn content_id(blob_id: [u8; 32], headers: &[WalrusHeader]) -> Option<Vec<u8>> {
    let mut id = blob_id.to_vec();
    let patch = headers.iter().find(|header| header.name.eq_ignore_ascii_case(PATCH_HEADER));
    if let Some(patch) = patch {
        let digits = ["0x", "0X"].iter().find_map(|prefix| patch.value.strip_prefix(prefix));
        let digits = digits.unwrap_or(&patch.value);
        id.extend(HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()?);
        QuiltPatchId::try_from(id.as_slice()).ok()?;
    }
    Some(id)
}

/// Reads a value that must fill `bytes` exactly.
fn read_all<'a, T>(bytes: &'a [u8], read: impl FnOnce(&mut Reader<'a>) -> Option<T>) -> Option<T> {
    let mut reader = Reader::new(bytes);
    read(&mut reader).filter(|_| reader.is_at_end())
}
