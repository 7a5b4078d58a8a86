//! JSON types for upload URLs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{InvalidField, keys::span, some, time, word};

/// Settings for a new upload URL.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewUploadUrl {
    /// Vault ID or name.
    #[schema(example = "example")]
    vault: String,
    /// Name of the file. If the file exists, the upload adds a version.
    #[schema(example = "avatars/ann.jpg")]
    name: String,
    /// Maximum file size in bytes.
    #[schema(example = 1048576, minimum = 1)]
    max_bytes: u64,
    /// Up to 20 allowed media types, such as "image/png". An asterisk as the subtype matches any subtype. The type is
    /// detected from the file's content. Default: any type. HTML, SVG, XML and JavaScript are allowed only if their exact
    /// type is listed.
    #[serde(default)]
    #[schema(example = json!(["image/jpeg", "image/png"]))]
    types: Vec<String>,
    /// Lifetime of the URL, such as "30m". Default: one hour. The maximum is seven days.
    #[serde(default)]
    #[schema(example = "1h")]
    expires_in: Option<String>,
    /// Metadata to add to the file, which webhook events also carry. The uploader can neither read nor change it. At most 50
    /// fields and 2 KiB, with names of 1 to 100 characters and values of at most 1,000 characters.
    #[serde(default)]
    #[schema(example = json!({"user": "ann"}))]
    metadata: BTreeMap<String, String>,
    /// Has no effect. Empty `types` need no confirmation, because they exclude the types that can run scripts.
    #[serde(default)]
    any_type: bool,
}

/// An upload URL. It contains a secret, and cannot be retrieved again.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UploadUrl {
    /// ID with which to get or revoke the URL. It is not a secret.
    pub id: String,
    /// Path of the upload URL on the control plane.
    pub path: String,
    /// Full upload URL. Null if `uploads.public_url` is not set.
    pub url: Option<String>,
    /// Time by which the upload must be complete.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

/// The settings and the result of an upload URL, without its secret.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UploadUrlStatus {
    pub id: String,
    /// Name of the file.
    pub name: String,
    /// State of the URL: "unused", "used", "expired", or "invalid" if its API key was revoked or rotated, has expired or lost
    /// the `files:upload` scope.
    #[schema(example = "unused")]
    pub state: String,
    /// Maximum file size in bytes.
    pub max_bytes: u64,
    /// Allowed media types. Empty for any type.
    pub types: Vec<String>,
    /// Metadata that the upload adds to the file.
    pub metadata: BTreeMap<String, String>,
    /// Time by which the upload must be complete. Null if a database restore expired the URL.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// ID of the API key that created the URL.
    pub key_id: String,
    /// The uploaded file. Null until the upload is complete.
    pub file: Option<UploadUrlFile>,
}

/// The file version that an upload URL created, as it was at that time.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UploadUrlFile {
    pub id: String,
    pub name: String,
    pub version: u32,
    /// Size in bytes.
    pub size: u64,
    /// Detected media type.
    pub content_type: String,
}

impl NewUploadUrl {
    /// Converts to the gRPC request.
    ///
    /// # Errors
    /// If `expiresIn` is not a valid duration.
    pub fn into_request(self) -> Result<admin::CreateUploadUrlRequest, InvalidField> {
        Ok(admin::CreateUploadUrlRequest {
            vault: self.vault,
            name: self.name,
            max_bytes: self.max_bytes,
            types: self.types,
            any_type: self.any_type,
            metadata: self.metadata.into_iter().collect(),
            expires_in_ms: self.expires_in.map(|text| span("expiresIn", &text)).transpose()?,
        })
    }
}

impl From<admin::CreateUploadUrlResponse> for UploadUrl {
    fn from(created: admin::CreateUploadUrlResponse) -> Self {
        Self {
            id: created.id,
            path: created.path,
            url: some(created.url),
            expires_at: time(created.expires_at_ms),
        }
    }
}

impl From<admin::UploadUrlStatus> for UploadUrlStatus {
    fn from(url: admin::UploadUrlStatus) -> Self {
        Self {
            state: word(url.state().as_str_name(), "UPLOAD_URL_STATE_"),
            id: url.id,
            name: url.name,
            max_bytes: url.max_bytes,
            types: url.types,
            metadata: url.metadata.into_iter().collect(),
            expires_at: time(url.expires_at_ms),
            key_id: url.key_id,
            file: url.file.map(UploadUrlFile::from),
        }
    }
}

impl From<admin::UploadUrlFile> for UploadUrlFile {
    fn from(file: admin::UploadUrlFile) -> Self {
        let admin::UploadUrlFile { id, name, version, size, media_type } = file;
        Self { id, name, version, size, content_type: media_type }
    }
}
