//! JSON types for exporting the key of a file with server-side encryption.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::some;

/// The file version whose key is exported.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FileKeyRequest {
    /// Version number. Defaults to the current version.
    #[serde(default)]
    #[schema(example = 1)]
    pub version: Option<u32>,
}

/// The key of a file version with server-side encryption.
// No `Debug`, so that the key cannot reach a log.
#[derive(Serialize, ToSchema)]
pub struct FileKey {
    /// The secret key. Save it in a file, and pass that file to `age --decrypt --identity`.
    #[schema(example = "AGE-SECRET-KEY-1…")]
    pub identity: String,
    /// Number of the version that the key decrypts.
    pub version: u32,
    /// Blob ID or quilt patch ID of the ciphertext on Walrus. Null until the version has one, and for a split version.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    pub content: Option<String>,
}

impl From<admin::ExportFileKeyResponse> for FileKey {
    fn from(key: admin::ExportFileKeyResponse) -> Self {
        Self { identity: key.identity, version: key.version, content: some(key.content_id) }
    }
}
