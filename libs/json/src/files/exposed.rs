//! The JSON type for a private file whose plain text is on Walrus.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time, word};

/// A version in a vault that is not public, whose plain text anyone can read from Walrus.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExposedFile {
    /// ID of the file.
    #[schema(example = "fil_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Name of the vault that contains the file.
    pub vault: String,
    pub name: String,
    pub version: u32,
    /// Blob ID or quilt patch ID of the plain text. Null for a split file.
    pub blob_id: Option<String>,
    /// What happens to the plain text:
    ///
    /// - `scheduled`: the next renewal stores the version as ciphertext, and the plain text then expires.
    /// - `encrypted`: the version has been stored again as ciphertext, and its plain text is left to expire.
    /// - `expiring`: WCDN does not renew the version.
    /// - `renewing`: the plain text is renewed, so the exposure has no end. For example, the file was imported, or the
    ///   encryption keys are not backed up.
    pub state: String,
    /// Walrus epoch at whose start the plain text's current storage expires. Null if unknown.
    pub end_epoch: Option<u32>,
    /// Estimated time of that expiry. Null if unknown.
    #[schema(format = DateTime)]
    pub ends_at: Option<String>,
}

impl From<admin::ExposedFile> for ExposedFile {
    fn from(file: admin::ExposedFile) -> Self {
        Self {
            state: word(file.state().as_str_name(), "EXPOSURE_STATE_"),
            id: file.id,
            vault: file.vault,
            name: file.name,
            version: file.version,
            blob_id: some(file.content_id),
            end_epoch: Some(file.end_epoch).filter(|epoch| *epoch > 0),
            ends_at: time(file.ends_at_ms),
        }
    }
}
