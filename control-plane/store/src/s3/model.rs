//! Files as S3 objects: their keys, attributes, checksums and write conditions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wcdn_site::file_name_of_key;

use crate::{
    audit::author::Author,
    files::model::{FileId, FileName, FileRefused, InvalidFileName, NameChange, Version},
    vaults::model::VaultId,
};

/// A key that a vault can hold: a file name, optionally followed by "/".
///
/// A key that ends in "/" is stored as a folder marker if it is empty, and otherwise as a file inside the folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectKey {
    name: FileName,
    /// The normalized key without its final "/", if it has one.
    folder: Option<FileName>,
    spelling: String,
}

impl ObjectKey {
    /// Parses a key. Keys that differ only in Unicode normalization name the same object.
    ///
    /// # Errors
    /// The key is not a valid file name.
    pub fn parse(key: &str) -> Result<Self, InvalidFileName> {
        let folder = key.strip_suffix('/').filter(|folder| !folder.is_empty());
        let folder = folder.map(FileName::parse).transpose()?;
        let name = match &folder {
            Some(folder) => {
                FileName::parse(&file_name_of_key(key)).unwrap_or_else(|_| folder.clone())
            }
            None => FileName::parse(key)?,
        };
        Ok(Self { name, folder, spelling: key.to_owned() })
    }

    /// Returns the normalized name of the object's file, or `None` if the key is so long that it can only be a folder marker.
    pub fn file_name(&self) -> Option<&FileName> {
        (self.folder.as_ref() != Some(&self.name)).then_some(&self.name)
    }

    /// Returns the name of the row of a folder marker with this key.
    pub(super) fn marker_name(&self) -> &FileName {
        self.folder.as_ref().unwrap_or(&self.name)
    }

    /// Like [`Self::file_name`], for an object that is known to be a file.
    pub fn name(&self) -> &FileName {
        &self.name
    }

    /// Returns whether the key ends in "/".
    pub fn is_folder(&self) -> bool {
        self.folder.is_some()
    }

    /// Returns the key as the client sent it.
    pub fn as_str(&self) -> &str {
        &self.spelling
    }
}

/// The headers and tags that a client stores with an object. Each write replaces all of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ObjectAttributes {
    /// `content-type`, `content-encoding`, `content-disposition`, `content-language`, `cache-control` and `expires`, by lowercase name.
    pub headers: BTreeMap<String, String>,
    /// User metadata, by lowercase name without `x-amz-meta-`.
    pub metadata: BTreeMap<String, String>,
    /// File tags. Those of the form `key=value` are the object's S3 tags.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// Whether a write asks for server-side encryption, or an object has it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub server_side_encryption: bool,
    /// Whether the client set the ACL `private`. Such an object is never in a public vault.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_private: bool,
}

/// A checksum algorithm of S3.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChecksumAlgorithm {
    Crc32,
    Crc32c,
    Crc64Nvme,
    Sha1,
    Sha256,
}

impl ChecksumAlgorithm {
    pub const ALL: [Self; 5] =
        [Self::Crc32, Self::Crc32c, Self::Crc64Nvme, Self::Sha1, Self::Sha256];

    /// Parses a name, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|algorithm| algorithm.name().eq_ignore_ascii_case(name))
    }

    /// Returns the name in `x-amz-checksum-algorithm`, which also follows `Checksum` in XML element names.
    pub fn name(self) -> &'static str {
        match self {
            Self::Crc32 => "CRC32",
            Self::Crc32c => "CRC32C",
            Self::Crc64Nvme => "CRC64NVME",
            Self::Sha1 => "SHA1",
            Self::Sha256 => "SHA256",
        }
    }

    /// Returns the name of the header that carries the value.
    pub fn header(self) -> &'static str {
        match self {
            Self::Crc32 => "x-amz-checksum-crc32",
            Self::Crc32c => "x-amz-checksum-crc32c",
            Self::Crc64Nvme => "x-amz-checksum-crc64nvme",
            Self::Sha1 => "x-amz-checksum-sha1",
            Self::Sha256 => "x-amz-checksum-sha256",
        }
    }
}

/// The verified checksum of an object or a part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectChecksum {
    pub algorithm: ChecksumAlgorithm,
    /// Base64. A composite checksum ends in "-" and the number of parts.
    pub value: String,
}

impl ObjectChecksum {
    /// Returns the value of `x-amz-checksum-type`.
    pub fn checksum_type(&self) -> &'static str {
        if self.value.contains('-') { "COMPOSITE" } else { "FULL_OBJECT" }
    }
}

/// The S3 metadata of a version: its ETag, headers, checksum and parts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ObjectDetails {
    /// Without quotes.
    pub etag: String,
    pub attributes: ObjectAttributes,
    pub checksum: Option<ObjectChecksum>,
    /// The parts of a multipart upload, in order; empty for other objects.
    pub parts: Vec<ObjectPart>,
}

/// One part of a completed multipart upload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectPart {
    pub size: u64,
    pub checksum: Option<ObjectChecksum>,
}

/// An object: a folder marker, or the current version of a file, whichever API wrote it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object {
    /// In the spelling of the last write.
    pub key: String,
    pub size: u64,
    /// Unix time in milliseconds, rounded down to a whole second.
    pub modified_at_ms: u64,
    /// For a file from another API, these are derived from its blob ID, media type and metadata.
    pub details: ObjectDetails,
    /// `None` for a folder marker.
    pub content: Option<ObjectContent>,
    /// The bytes of a folder marker; empty for a file.
    pub marker_body: Vec<u8>,
}

/// The location of an object's bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectContent {
    pub file: FileId,
    pub version: Version,
    /// The spool entry that holds the bytes while they are pending or retained after a failure.
    pub spool: Option<String>,
}

/// The conditions of a write or a deletion, which are evaluated in its transaction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WriteConditions {
    /// `If-Match`: ETags without quotes, or "*". Empty if the header is absent.
    pub if_match: Vec<String>,
    /// `If-None-Match`, in the same form.
    pub if_none_match: Vec<String>,
    /// The size that the object must have.
    pub if_size: Option<u64>,
    /// The `modified_at_ms` that the object must have.
    pub if_modified_at_ms: Option<u64>,
}

/// A request for one page of a listing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListQuery {
    pub prefix: String,
    /// Any string; empty for a flat listing.
    pub delimiter: String,
    /// Only keys and common prefixes that sort after this are listed.
    pub after: String,
    /// Maximum number of objects and common prefixes together.
    pub limit: u32,
}

/// The objects that a listing includes. See [`Object::is_absent`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObjectFilter {
    All,
    Present,
    Absent,
}

/// One page of a listing, in the byte order of UTF-8.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ObjectPage {
    pub objects: Vec<ListedObject>,
    pub common_prefixes: Vec<String>,
    /// The `after` of the next page; `None` on the last one.
    pub next: Option<String>,
}

/// An object in a listing. Its fields are those of [`Object`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedObject {
    pub key: String,
    pub size: u64,
    pub modified_at_ms: u64,
    pub etag: String,
}

/// One rule of a bucket's CORS configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CorsRule {
    pub id: Option<String>,
    pub allowed_origins: Vec<String>,
    pub allowed_methods: Vec<String>,
    pub allowed_headers: Vec<String>,
    pub expose_headers: Vec<String>,
    pub max_age_s: Option<u32>,
}

/// The key, details and conditions of an object write.
#[derive(Debug, Clone)]
pub struct ObjectWrite {
    pub key: ObjectKey,
    pub details: ObjectDetails,
    pub conditions: WriteConditions,
}

/// The destination of a copy.
#[derive(Debug, Clone)]
pub struct CopyTarget {
    pub vault: VaultId,
    /// The media type to store for edges; `None` keeps that of the source.
    pub media_type: Option<String>,
    pub author: Author,
}

/// The result of a write.
#[derive(Debug)]
pub struct WrittenObject {
    pub object: Object,
    /// Whether the upload's own spool entry is still needed. It is not if the same bytes were already pending.
    pub needs_spool: bool,
    pub name_change: NameChange,
    /// Spool entries of pruned versions, which the caller should remove.
    pub released_spool: Vec<String>,
}

/// The result of deleting objects.
#[derive(Debug)]
pub struct DeletedObjects {
    /// One result for each key, in order. Deleting a missing key succeeds, whatever its conditions.
    pub results: Vec<Result<(), ObjectRefused>>,
    /// Spool entries of dropped versions, which the caller should remove.
    pub released_spool: Vec<String>,
}

/// The reason why a write or a deletion changed nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ObjectRefused {
    /// The vault does not exist, or a quota would be exceeded.
    File(FileRefused),
    /// `If-Match` was given, and the object does not exist.
    NoSuchKey,
    PreconditionFailed,
    /// The source of a copy was overwritten, moved or deleted after it was looked up.
    SourceChanged,
    /// The destination cannot share the source's blob, so the caller must upload the bytes.
    NeedsBytes,
}
