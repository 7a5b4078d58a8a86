//! Bulk jobs: purges and deletions that reach the log in small batches.
//!
//! Only the last batch is recorded as a change, under the job's ID. Edges apply the log without gaps, so its receipt covers every
//! earlier batch.

use serde::{Deserialize, Serialize};
use wcdn_proto::BlobId;

pub(crate) use super::batch::FilePath;
pub use super::batch::{BulkBatch, BulkJobLease, BulkSummary};
use crate::{
    audit::{
        author::{Author, DeployAccess},
        model::{detail, detail::Before},
    },
    files::{
        log_change::{FileDeletion, Selector},
        model::FileId,
    },
    log::model::{Action, new_id},
    vaults::model::VaultId,
};

/// Maximum number of blob IDs in a batch: ten frames.
pub const MAX_BLOBS_PER_BATCH: usize = 240;

/// Maximum number of files in a batch: ten frames of names and two of blob IDs.
pub(crate) const MAX_FILES_PER_BATCH: usize = 48;

/// What a job still has to read or delete.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum RemainingWork {
    /// Purges the content of the files that match.
    Purge { selector: Selector, cursor: FileScanCursor },
    /// Deletes files.
    Delete {
        deletion: FileDeletion,
        /// Files created after this time are kept: they were uploaded after the request. Unix time in milliseconds.
        #[serde(rename = "changed_until_ms")]
        created_until_ms: Option<u64>,
        /// The name at which the scan of a vault continues.
        from: Vec<u8>,
        /// If set, files are kept unless they are in this vault's trash. It is not a kind of [`FileDeletion`], because older control
        /// planes must be able to read the job.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        trashed_in: Option<VaultId>,
    },
    /// Only pending events are left.
    Flush,
}

/// A position in the scan of the files that a selector may match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileScanCursor {
    #[default]
    Start,
    /// In the tag index, after this subject.
    Tagged {
        after: String,
    },
    /// Between vaults. With `only_tagged`, vaults without the tag are skipped.
    NextVault {
        after: String,
        only_tagged: bool,
    },
    /// In a vault, at this name.
    InVault {
        id: String,
        from: Vec<u8>,
        only_tagged: bool,
    },
    End,
}

/// A job and its progress. It is stored as JSON, so new fields need defaults.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BulkJob {
    #[serde(skip)]
    pub lease: BulkJobLease,
    #[serde(with = "StoredAuthor")]
    pub by: Author,
    pub token: Option<String>,
    pub summary: BulkSummary,
    pub task: RemainingWork,
    /// Whether pinned blobs are purged too.
    pub force: bool,
    /// The vault to delete after its files.
    pub removes: Option<VaultId>,
    /// Number of files deleted so far.
    #[serde(default)]
    pub deleted: u64,
    /// Names that are not in the log yet.
    pub names: Vec<FilePath>,
    /// Blobs that are not in the log yet.
    #[serde(skip)]
    pub blobs: Vec<BlobId>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Author")]
struct StoredAuthor {
    key_id: String,
    name: String,
    address: String,
    request_id: String,
    /// Checked when the job is submitted.
    #[serde(skip)]
    deploy_access: DeployAccess,
}

impl BulkSummary {
    /// Describes an action that is carried out in batches.
    pub fn from_action(action: &Action) -> Self {
        let is_deletion = matches!(action, Action::DeleteFiles(_));
        let detail = detail::of_action(action, &Before::default());
        Self { is_deletion, digest: action.digest(), detail, ids: 0, spared: 0 }
    }
}

impl RemainingWork {
    /// Whether the task is going to delete this file, which is not in the trash.
    pub(crate) fn will_delete_file(&self, file: &FileId, vault: &str, created_at_ms: u64) -> bool {
        match self {
            Self::Delete { deletion: FileDeletion::Files(ids), trashed_in: None, .. } => {
                ids.contains(file)
            }
            Self::Delete { deletion: FileDeletion::OfVault(id), created_until_ms, .. } => {
                id.as_str() == vault && created_until_ms.is_none_or(|until| created_at_ms <= until)
            }
            _ => false,
        }
    }
}

impl BulkJobLease {
    /// Creates a lease on `job` with a new holder.
    pub fn new(job: String) -> Self {
        Self { job, holder: format!("{:032x}", rand::random::<u128>()) }
    }
}

impl BulkJob {
    /// Creates a job that has no pending events.
    pub fn new(by: Author, summary: BulkSummary, task: RemainingWork, now_ms: u64) -> Self {
        let (lease, names, blobs) = (BulkJobLease::new(new_id(now_ms)), Vec::new(), Vec::new());
        Self {
            lease,
            by,
            token: None,
            summary,
            task,
            force: true,
            removes: None,
            deleted: 0,
            names,
            blobs,
        }
    }

    /// Creates a job that deletes files.
    pub fn for_deletion(by: Author, deletion: FileDeletion, now_ms: u64) -> Self {
        let summary = BulkSummary::from_action(&Action::DeleteFiles(deletion.clone()));
        let created_until_ms = matches!(deletion, FileDeletion::OfVault(_)).then_some(now_ms);
        Self::new(
            by,
            summary,
            RemainingWork::Delete {
                deletion,
                created_until_ms,
                from: Vec::new(),
                trashed_in: None,
            },
            now_ms,
        )
    }

    /// Creates a job that deletes those of `files` that are still in the trash of `vault`.
    pub fn for_trash(by: Author, vault: VaultId, files: Vec<FileId>, now_ms: u64) -> Self {
        let mut job = Self::for_deletion(by, FileDeletion::Files(files), now_ms);
        if let RemainingWork::Delete { trashed_in, .. } = &mut job.task {
            *trashed_in = Some(vault);
        }
        job
    }

    /// Returns the key under which a repeated request finds this job.
    pub fn deduplication_key(&self) -> String {
        match (&self.token, &self.task) {
            (Some(token), _) => format!("token {token}"),
            (_, RemainingWork::Delete { deletion: FileDeletion::OfVault(vault), .. }) => {
                vault.to_string()
            }
            (_, RemainingWork::Delete { deletion: FileDeletion::LongTrashed(_), .. }) => {
                "trash".to_owned()
            }
            _ => self.lease.job.clone(),
        }
    }

    /// Whether all pending events fit in one batch.
    pub fn fits_one_batch(&self) -> bool {
        self.names.len() <= MAX_FILES_PER_BATCH && self.blobs.len() <= MAX_BLOBS_PER_BATCH
    }

    /// Removes one batch from the pending events. Names come first, so that no name points to a purged blob.
    pub fn take_batch(&mut self) -> BulkBatch {
        let names = self.names.split_off(self.names.len().saturating_sub(MAX_FILES_PER_BATCH));
        let max_blobs = if self.names.is_empty() { MAX_BLOBS_PER_BATCH } else { 0 };
        let blobs = self.blobs.split_off(self.blobs.len().saturating_sub(max_blobs));
        BulkBatch { names, blobs, is_deletion: self.summary.is_deletion, ..BulkBatch::default() }
    }
}
