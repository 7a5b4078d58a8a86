//! The parts of a split file.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::word;

/// One blob of a split version. With encryption, the parts are ranges of the ciphertext.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VersionPart {
    /// ID of the part on Walrus.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    pub blob_id: String,
    /// Position of the part's first byte in the stored content.
    pub offset: u64,
    /// Size of the part, in bytes.
    pub size: u64,
    /// Storage status of the part. It has the same values as the status of a version.
    #[schema(example = "certified")]
    pub status: String,
    /// Walrus epoch at whose start the part's storage expires. Null if unknown.
    pub end_epoch: Option<u32>,
}

impl From<admin::VersionPart> for VersionPart {
    fn from(part: admin::VersionPart) -> Self {
        Self {
            status: word(part.state().as_str_name(), "VERSION_STATE_"),
            blob_id: part.blob_id,
            offset: part.offset,
            size: part.size,
            end_epoch: Some(part.end_epoch).filter(|epoch| *epoch > 0),
        }
    }
}
