//! The tags, metadata, type and headers that a file has after a write.

use std::collections::BTreeMap;

use serde_json::json;

use super::Put;
use crate::{
    files::{
        FileRefused,
        model::{MAX_FIELDS, MAX_TAGS},
        tags,
    },
    s3::{details::StoredDetails, versions::LiveFile},
};

/// The new values. The metadata and the details are in their stored form.
pub(super) struct Fields {
    pub(super) tags: Vec<String>,
    pub(super) metadata: String,
    pub(super) media_type: String,
    pub(super) details: String,
    /// Whether an existing version gets other response headers.
    pub(super) has_new_headers: bool,
}

impl Fields {
    /// Merges a write into a file. An S3 write with tags replaces those of the form `key=value`, and one without removes those that
    /// were set through S3. Other APIs only add tags and metadata.
    ///
    /// A file that is already above a limit can be uploaded again as long as nothing is added.
    pub(super) fn new(
        put: &Put,
        existing: Option<&LiveFile>,
        reuses_version: bool,
    ) -> Result<Self, FileRefused> {
        let Put { new, write, .. } = put;
        let mut tags = existing.map(|file| tags::decode(&file.tags)).unwrap_or_default();
        let mut metadata: BTreeMap<String, String> =
            existing.and_then(|file| serde_json::from_str(&file.metadata).ok()).unwrap_or_default();
        let (tags_before, fields_before) = (tags.len(), metadata.len());
        if let Some((write, file)) = write.as_ref().zip(existing).filter(|_| !tags.is_empty()) {
            let (from_s3, has_tags) =
                (StoredDetails::tags(&file.details), !write.details.attributes.tags.is_empty());
            tags.retain(|tag| !(tag.contains('=') && (has_tags || from_s3.contains(tag))));
        }
        for tag in write.as_ref().map_or(&new.tags, |write| &write.details.attributes.tags) {
            if !tags.contains(tag) {
                tags.push(tag.clone());
            }
        }
        metadata.extend(new.metadata.clone());
        for (field, before, after, limit) in [
            ("tags", tags_before, tags.len(), MAX_TAGS),
            ("metadata", fields_before, metadata.len(), MAX_FIELDS),
        ] {
            if existing.is_some() && after > before.max(limit) {
                return Err(FileRefused::TooMany { field, limit });
            }
        }
        let reused = existing.filter(|_| reuses_version);
        let media_type = reused
            .filter(|_| new.media_type.is_empty())
            .map_or(&new.media_type, |file| &file.current.media_type)
            .clone();
        let details = match write {
            Some(write) => StoredDetails::encode(&write.details, &media_type),
            None => StoredDetails::replace_headers(
                reused.map_or("", |file| &file.details),
                &new.headers,
            ),
        };
        let has_new_headers = reused.is_some_and(|file| {
            StoredDetails::response_headers(&file.details)
                != StoredDetails::response_headers(&details)
        });
        Ok(Self {
            tags,
            metadata: json!(metadata).to_string(),
            media_type,
            details,
            has_new_headers,
        })
    }
}
