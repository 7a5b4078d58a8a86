//! The part of a bulk job that is appended to the event log.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wcdn_proto::BlobId;

use crate::audit::model::AuditAction;

/// A file's vault ID and name.
pub(crate) type FilePath = (String, String);

/// One log request of a bulk operation.
#[derive(Debug, Clone, Default)]
pub struct BulkBatch {
    /// Names of deleted files. The log resolves them again, because a new upload may have taken a name.
    pub names: Vec<FilePath>,
    /// Blobs to purge.
    pub blobs: Vec<BlobId>,
    /// Whether the blobs belonged to deleted files, whose pins are then removed.
    pub is_deletion: bool,
    /// The batch is rejected if any of these blobs is pinned.
    pub unless_pinned: Vec<BlobId>,
    /// Present on the last batch.
    pub summary: Option<BulkSummary>,
    /// The job that this batch completes.
    pub completes: Option<BulkJobLease>,
}

/// A bulk operation as the change list and the audit log record it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BulkSummary {
    /// Whether it deletes files. Otherwise it is a purge.
    pub is_deletion: bool,
    /// The digest of the request, compared when an idempotency token is reused.
    pub digest: [u8; 32],
    /// The detail of the audit entry.
    pub detail: Value,
    /// Number of blobs so far. It includes those left in the cache for other tenants, so that it reveals nothing about them.
    pub ids: u64,
    /// Number of blobs that earlier batches left cached, because edges may hold their last copy.
    #[serde(default)]
    pub spared: u64,
}

/// The right to run a job.
#[derive(Debug, Clone, Default)]
pub struct BulkJobLease {
    /// The job's ID.
    pub job: String,
    /// Random, and replaced at every takeover.
    pub holder: String,
}

impl BulkSummary {
    /// Returns the audit action that records the job, which is also the kind of its change.
    pub fn audit_action(&self) -> AuditAction {
        if self.is_deletion { AuditAction::FILE_DELETE } else { AuditAction::PURGE }
    }
}
