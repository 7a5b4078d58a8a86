//! The on-chain status of a blob, as one storage node reports it.

use http::StatusCode;
use serde::Deserialize;
use wcdn_types::BlobId;

use super::{StorageNode, StorageNodeError, read_limited_body};

/// Whether a blob is stored on Walrus, and until when.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlobStatus {
    /// The blob was never registered, has expired, or was deleted.
    Nonexistent,
    /// The blob was proven to be wrongly encoded, and storage nodes no longer serve it.
    Invalid,
    /// The blob cannot be deleted before it expires.
    Permanent {
        /// The epoch at whose start the blob expires.
        end_epoch: u32,
        /// False if storage was bought but the upload has not been certified.
        is_certified: bool,
    },
    /// The blob's owners can delete it at any time. Storage nodes report no end epoch for it.
    Deletable {
        /// False if storage was bought but the upload has not been certified.
        is_certified: bool,
    },
}

/// Size limit of a response body. Real responses have about 300 bytes.
const MAX_BODY_BYTES: usize = 16 << 10;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum StatusEnvelope {
    Success { data: WireStatus },
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
enum WireStatus {
    Nonexistent,
    Invalid {},
    Permanent { end_epoch: u32, is_certified: bool },
    Deletable { initial_certified_epoch: Option<u32> },
}

impl StorageNode {
    /// Requests the status of a blob. The response carries no proof, so query several nodes before acting on it.
    ///
    /// # Errors
    /// [`StorageNodeError`]. A malformed body or an unknown status is [`StorageNodeError::Refused`] with status 200.
    pub async fn status(&self, id: &BlobId) -> Result<BlobStatus, StorageNodeError> {
        let body = self.get_body(&format!("/v1/blobs/{id}/status")).await?;
        let status =
            read_limited_body(body, MAX_BODY_BYTES).await.as_deref().and_then(parse_blob_status);
        status.ok_or(StorageNodeError::Refused { status: StatusCode::OK })
    }
}

fn parse_blob_status(body: &[u8]) -> Option<BlobStatus> {
    let StatusEnvelope::Success { data } = serde_json::from_slice(body).ok()?;
    Some(match data {
        WireStatus::Nonexistent => BlobStatus::Nonexistent,
        WireStatus::Invalid {} => BlobStatus::Invalid,
        WireStatus::Permanent { end_epoch, is_certified } => {
            BlobStatus::Permanent { end_epoch, is_certified }
        }
        WireStatus::Deletable { initial_certified_epoch } => {
            BlobStatus::Deletable { is_certified: initial_certified_epoch.is_some() }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(data: &str) -> Option<BlobStatus> {
        parse_blob_status(format!(r#"{{"success":{{"code":200,"data":{data}}}}}"#).as_bytes())
    }

    #[test]
    fn a_registered_blob_is_not_reported_as_certified() {
        let permanent = r#"{"permanent":{"endEpoch":40,"isCertified":false,"newField":1}}"#;
        let expected = BlobStatus::Permanent { end_epoch: 40, is_certified: false };
        assert_eq!(status(permanent), Some(expected));
        let deletable = r#"{"deletable":{"initialCertifiedEpoch":null}}"#;
        assert_eq!(status(deletable), Some(BlobStatus::Deletable { is_certified: false }));
    }

    #[test]
    fn unknown_and_malformed_statuses_are_rejected() {
        for data in [r#""stored""#, r#"{"other":{}}"#, r#"{"permanent":{"isCertified":true}}"#] {
            assert_eq!(status(data), None, "{data}");
        }
        assert_eq!(parse_blob_status(b"<!doctype html>"), None);
    }
}
