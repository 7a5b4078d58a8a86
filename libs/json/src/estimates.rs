//! Cost estimates.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{InvalidField, sites::parse_file_digest};

/// An upload or a deploy whose cost is estimated.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"files": [{"size": 3000}]}))]
pub struct PlannedUpload {
    /// ID or name of the vault. For a deploy, use the site's `vaultId`, or omit the field if the site does not exist yet.
    vault: Option<String>,
    /// The files, in the order of their upload. Up to 50,000.
    files: Vec<PlannedFile>,
    /// Storage duration in Walrus epochs. Default: the vault's setting.
    epochs: Option<u32>,
}

/// A file whose cost is estimated.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PlannedFile {
    /// File name in the vault. Omit it for a deploy, which reuses the site's content under any name.
    name: Option<String>,
    /// Size of the content, in bytes.
    size: u64,
    /// BLAKE3 hash of the content, as 64 hexadecimal digits. Without it, the file counts as new.
    digest: Option<String>,
}

/// The estimated cost of an upload or a deploy.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostEstimate {
    /// Cost in FROST (10⁻⁹ WAL). Null if the vault uses Tusky.
    cost_frost: Option<u64>,
    /// Number of blobs to buy. A batch is one blob, and so is each part of a split file.
    blobs: u64,
    /// Number of files whose content is not stored yet. Identical files count once.
    files: u64,
    /// Total size of those files, in bytes.
    bytes: u64,
    /// Descriptions of the files that would be accepted, but exceed a whole daily storage budget or the publishers' size limit.
    /// Split files that would take days to store are also described. Omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    warnings: Vec<String>,
    /// Size of the largest file that the API key may upload, in bytes. Older servers omit this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    max_file_bytes: Option<u64>,
    /// Positions in the request's `files`, from 0, of the files that would be rejected with `FILE_TOO_LARGE`. Omitted if there
    /// are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    oversized_files: Vec<u32>,
}

impl PlannedUpload {
    /// Converts the upload to its gRPC form.
    pub fn into_request(self) -> Result<admin::EstimateCostRequest, InvalidField> {
        let convert = |(index, file): (usize, PlannedFile)| {
            let digest = file.digest.map(|text| parse_file_digest(index, &text)).transpose()?;
            Ok(admin::PlannedFile {
                name: file.name.unwrap_or_default(),
                size: file.size,
                digest: digest.unwrap_or_default().into(),
                sample: None,
            })
        };
        Ok(admin::EstimateCostRequest {
            vault: self.vault.unwrap_or_default(),
            files: self.files.into_iter().enumerate().map(convert).collect::<Result<_, _>>()?,
            epochs: self.epochs.unwrap_or(0),
        })
    }
}

impl From<admin::EstimateCostResponse> for CostEstimate {
    fn from(response: admin::EstimateCostResponse) -> Self {
        Self {
            cost_frost: response.cost_frost,
            blobs: response.blobs,
            files: response.files,
            bytes: response.bytes,
            warnings: response.warnings,
            max_file_bytes: Some(response.max_file_bytes).filter(|bytes| *bytes > 0),
            oversized_files: response.oversized_files,
        }
    }
}
