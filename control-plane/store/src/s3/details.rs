//! The stored form of an object's details, and the details of files that other APIs uploaded.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use serde::Deserialize;
use serde_json::json;
use wcdn_proto::stored_headers::STORED_HEADERS;

use super::model::{ObjectAttributes, ObjectChecksum, ObjectDetails, ObjectPart};
use crate::{StoreError, files::media_type::for_name, number};

pub(super) const CORRUPT_OBJECT_ERROR: StoreError = StoreError::Damaged { what: "S3 object" };

/// The JSON in the `s3_details` columns.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct StoredDetails {
    /// The version's stored media type at the time of the write. It differs if another API has changed the type since.
    pub(super) media_type: String,
    attributes: ObjectAttributes,
    checksum: Option<ObjectChecksum>,
    parts: Vec<ObjectPart>,
}

impl StoredDetails {
    pub(super) fn encode(details: &ObjectDetails, media_type: &str) -> String {
        let ObjectDetails { etag: _, attributes, checksum, parts } = details;
        json!({
            "media_type": media_type,
            "attributes": attributes,
            "checksum": checksum,
            "parts": parts,
        })
        .to_string()
    }

    pub(super) fn decode(json: &str) -> Result<Self, StoreError> {
        serde_json::from_str(if json.is_empty() { "{}" } else { json })
            .map_err(|_| CORRUPT_OBJECT_ERROR)
    }

    /// Replaces the response headers in `json`, unless `headers` is empty.
    pub(super) fn replace_headers(json: &str, headers: &BTreeMap<String, String>) -> String {
        if headers.is_empty() {
            return json.to_owned();
        }
        Self::edit(json, |attributes| {
            attributes.headers.retain(|name, _| !STORED_HEADERS.contains(&name.as_str()));
            attributes.headers.extend(headers.clone());
        })
    }

    /// Returns the details for a vault export. They omit the list of parts, which can have 10,000 entries, and a checksum that needs it.
    pub(crate) fn for_export(
        json: &str,
        media_type: &str,
        name: &str,
    ) -> Result<String, StoreError> {
        if json.is_empty() {
            return Ok(String::new());
        }
        let mut stored = Self::decode(json)?;
        if stored.media_type != media_type {
            stored.attributes.headers.insert("content-type".to_owned(), for_name(media_type, name));
        }
        stored.parts.clear();
        stored.checksum.take_if(|checksum| checksum.value.contains('-'));
        Ok(Self::encode(&stored.with_etag(String::new()), media_type))
    }

    /// Returns the tags that were last set through S3.
    pub(super) fn tags(json: &str) -> Vec<String> {
        Self::decode(json).unwrap_or_default().attributes.tags
    }

    /// Replaces those tags in `json`.
    pub(super) fn replace_tags(json: &str, tags: &[String]) -> String {
        Self::edit(json, |attributes| attributes.tags = tags.to_vec())
    }

    /// Sets or removes the ACL `private` in `json`.
    pub(super) fn replace_private(json: &str, is_private: bool) -> String {
        Self::edit(json, |attributes| attributes.is_private = is_private)
    }

    fn edit(json: &str, change: impl FnOnce(&mut ObjectAttributes)) -> String {
        let mut stored = Self::decode(json).unwrap_or_default();
        change(&mut stored.attributes);
        let media_type = std::mem::take(&mut stored.media_type);
        Self::encode(&stored.with_etag(String::new()), &media_type)
    }

    /// Returns the headers in `json` that edges send, with one `name: value` per line.
    pub(crate) fn response_headers(json: &str) -> String {
        let headers = Self::decode(json).unwrap_or_default().attributes.headers;
        STORED_HEADERS
            .iter()
            .filter_map(|name| Some(format!("{name}: {}\n", headers.get(*name)?)))
            .collect()
    }

    /// Presents a file's metadata as that of an object. The content type is left to the caller.
    pub(super) fn with_file_metadata(mut self, metadata: BTreeMap<String, String>) -> Self {
        let metadata = metadata.into_iter().map(|(name, value)| (name.to_lowercase(), value));
        self.attributes.metadata = metadata.collect();
        self
    }

    pub(super) fn with_etag(self, etag: String) -> ObjectDetails {
        let Self { media_type: _, attributes, checksum, parts } = self;
        ObjectDetails { etag, attributes, checksum, parts }
    }
}

/// Returns a version's ETag. If S3 recorded none, it is derived from the key of the version's row, or of its plain row if
/// a renewal has encrypted it. It changes only if an unsent version is encrypted. The suffix marks it as multipart, so that clients do not compare it with an MD5 hash.
pub(super) fn etag_of_version(recorded: String, blob_key: &[u8]) -> String {
    match blob_key.first_chunk::<16>() {
        Some(id) if recorded.is_empty() => format!("{}-1", HEXLOWER.encode(id)),
        _ => recorded,
    }
}

/// Converts a row's `changed_at_ms` to `Last-Modified`, which has whole seconds.
///
/// The file's time is used instead of the version's, so that synchronizing clients also notice a rollback or a rename.
pub(super) fn last_modified_ms(changed_at_ms: i64) -> u64 {
    number(changed_at_ms) / 1_000 * 1_000
}

/// Decodes a stored key.
pub(super) fn parse_key(bytes: Vec<u8>) -> Result<String, StoreError> {
    String::from_utf8(bytes).map_err(|_| CORRUPT_OBJECT_ERROR)
}
