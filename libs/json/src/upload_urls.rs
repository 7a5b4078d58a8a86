//! JSON types for upload URLs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{InvalidField, keys::span, some, time};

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
}

/// An upload URL. It contains a secret, and cannot be retrieved again.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UploadUrl {
    /// Path of the upload URL on the control plane.
    pub path: String,
    /// Full upload URL. Null if `uploads.public_url` is not set.
    pub url: Option<String>,
    /// Time by which the upload must be complete.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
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
            expires_in_ms: self.expires_in.map(|text| span("expiresIn", &text)).transpose()?,
        })
    }
}

impl From<admin::CreateUploadUrlResponse> for UploadUrl {
    fn from(created: admin::CreateUploadUrlResponse) -> Self {
        Self { path: created.path, url: some(created.url), expires_at: time(created.expires_at_ms) }
    }
}
