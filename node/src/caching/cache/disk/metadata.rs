//! The metadata in each disk record: everything of a cache entry but its body.

use std::{
    ops::Range,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::HeaderValue;
use prost::Message as _;
use wcdn_disk::Chunk;

use crate::{
    content::{
        media_type::MediaType,
        owner_headers::{OwnerHeaders, X_QUILT_PATCH_IDENTIFIER},
    },
    entry::{Entry, Level, Record},
};

/// Description of the entry that a record was written from.
#[derive(Debug, Clone)]
pub(crate) struct Stored {
    /// The part of the object that the entry held. The media type is meaningful only if it starts at 0.
    pub(crate) range: Range<u64>,
    pub(crate) record: Record,
    pub(crate) etag: HeaderValue,
    pub(crate) owner_headers: OwnerHeaders,
}

/// The stored form of [`Stored`].
#[derive(prost::Message)]
struct Metadata {
    #[prost(uint64, tag = "1")]
    offset: u64,
    #[prost(uint64, tag = "2")]
    length: u64,
    #[prost(uint64, tag = "3")]
    total: u64,
    #[prost(string, tag = "4")]
    media_type: String,
    /// Whether a peer verified the bytes instead of this edge.
    #[prost(bool, tag = "5")]
    is_attested: bool,
    #[prost(bytes = "vec", tag = "6")]
    digest: Vec<u8>,
    /// When the bytes left their origin, in milliseconds since 1970.
    #[prost(uint64, tag = "7")]
    fetched_at: u64,
    #[prost(bytes = "vec", tag = "8")]
    etag: Vec<u8>,
    #[prost(message, repeated, tag = "9")]
    headers: Vec<Header>,
}

#[derive(prost::Message)]
struct Header {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// Encodes the metadata of a verified entry that starts at `offset` of its object.
pub(super) fn encode(offset: u64, entry: &Entry) -> Bytes {
    let record = entry.record();
    let fetched_at = record.inserted.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let headers = entry.owner_headers().into_iter().flat_map(|headers| headers.fields());
    let metadata = Metadata {
        offset,
        length: record.length,
        total: record.total,
        media_type: record.media.as_str().to_owned(),
        is_attested: record.level == Level::Attested,
        digest: record.digest.as_bytes().to_vec(),
        fetched_at: u64::try_from(fetched_at.as_millis()).unwrap_or_default(),
        etag: entry.etag().as_bytes().to_vec(),
        headers: headers
            .map(|(name, value)| Header {
                name: name.to_string(),
                value: value.as_bytes().to_vec(),
            })
            .collect(),
    };
    metadata.encode_to_vec().into()
}

impl Stored {
    /// Encodes the metadata of a verified entry for a peer.
    pub(crate) fn encode(entry: &Entry) -> Bytes {
        encode(0, entry)
    }

    /// Decodes the metadata of a record.
    pub(crate) fn decode(chunk: &Chunk) -> Option<Self> {
        let metadata = Metadata::decode(&chunk.metadata[..]).ok()?;
        let record = Record {
            length: metadata.length,
            total: metadata.total,
            media: MediaType::declared(&metadata.media_type)?,
            level: if metadata.is_attested { Level::Attested } else { Level::Full },
            digest: blake3::Hash::from_slice(&metadata.digest).ok()?,
            token: chunk.token,
            inserted: SystemTime::UNIX_EPOCH
                .checked_add(Duration::from_millis(metadata.fetched_at))?,
        };
        let headers = || metadata.headers.iter().map(|it| (it.name.as_str(), &it.value[..]));
        let identifier = headers()
            .find(|(name, _)| X_QUILT_PATCH_IDENTIFIER == *name)
            .and_then(|(_, value)| HeaderValue::from_bytes(value).ok());
        let attributes =
            headers().filter_map(|(name, value)| Some((name, str::from_utf8(value).ok()?)));
        Some(Self {
            range: metadata.offset..metadata.offset.checked_add(metadata.length)?,
            record,
            etag: HeaderValue::from_bytes(&metadata.etag).ok()?,
            owner_headers: OwnerHeaders::from_attributes(attributes).with_identifier(identifier),
        })
    }
}
