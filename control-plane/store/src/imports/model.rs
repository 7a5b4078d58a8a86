//! Imports from external accounts: progress and per-file records.

use std::collections::BTreeMap;

use wcdn_proto::{
    BlobId, ContentId,
    pb::admin::v1::{self as admin, ImportOutcome, ImportState},
};

use crate::{
    audit::author::Author,
    files::model::{FileId, FileName},
    vaults::model::id,
};

/// Stored outcome of a file that is in progress. It is reported as remaining.
pub(crate) const OUTCOME_IN_PROGRESS: i64 = 0;

id! {
    /// The id of an import.
    ImportId, "imp"
}

/// A job that imports one account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Import {
    pub id: ImportId,
    /// The publisher whose URL and API key are used to read the account.
    pub publisher: String,
    /// Prefix for the names of imported vaults.
    pub prefix: String,
    /// Whether this is a dry run.
    pub is_dry_run: bool,
    /// Whether the import may buy storage, by copying files or by renewing them.
    pub renews: bool,
    pub state: ImportState,
    /// Human-readable reason why the import failed or is waiting.
    pub problem: String,
    /// Unix time in milliseconds. The end time is 0 while the import runs.
    pub started_at_ms: u64,
    pub ended_at_ms: u64,
    pub author: Author,
    pub counts: ImportCounts,
}

/// File and byte counts of an import, by outcome.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImportCounts(BTreeMap<ImportOutcome, (u64, u64)>);

/// A file in the source account, and its local destination.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImportFile {
    /// The file's ID in the source account.
    pub remote_id: String,
    /// The name of the vault.
    pub vault: String,
    pub name: FileName,
    pub media_type: String,
    pub bytes: u64,
    /// The file's ID on Walrus; `None` if only the account has it.
    pub content: Option<ContentId>,
    pub metadata: BTreeMap<String, String>,
    /// Unix time in milliseconds; 0 if unknown.
    pub created_at_ms: u64,
    pub expires_at_ms: u64,
    /// The epoch at whose start the file expires; 0 if the account does not report it.
    pub end_epoch: u32,
    pub outcome: ImportOutcome,
    /// Human-readable reason why the file is not imported.
    pub problem: String,
}

/// The result of importing one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileImportResult {
    /// The content is already on Walrus, so no bytes were copied.
    Linked(FileId),
    /// The bytes were copied.
    Copied(FileId),
    /// The import failed for this reason.
    Failed(String),
}

/// A reference to content on Walrus whose bytes never passed through WCDN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkedContent {
    pub content: ContentId,
    /// The epoch at whose start the storage expires; 0 if unknown.
    pub end_epoch: u32,
    /// Whether the user has asked to renew the content.
    pub renews: bool,
}

/// Key derivation context for the IDs of quilt patches whose own blob ID was never computed.
const QUILT_PATCH_ID_KDF_CONTEXT: &str = "wcdn 2026 linked file of a quilt";

impl ImportCounts {
    /// Adds files and bytes to an outcome's totals.
    pub fn add(&mut self, outcome: ImportOutcome, files: u64, bytes: u64) {
        let count = self.0.entry(outcome).or_default();
        *count = (count.0 + files, count.1 + bytes);
    }

    /// Returns the totals for one outcome.
    pub fn for_outcome(&self, outcome: ImportOutcome) -> admin::ImportCount {
        let (files, bytes) = self.0.get(&outcome).copied().unwrap_or_default();
        admin::ImportCount { files, bytes }
    }
}

impl Import {
    pub fn to_wire(&self) -> admin::Import {
        let count = |outcome| Some(self.counts.for_outcome(outcome));
        admin::Import {
            id: self.id.to_string(),
            publisher: self.publisher.clone(),
            vault_prefix: self.prefix.clone(),
            dry_run: self.is_dry_run,
            state: self.state.into(),
            problem: self.problem.clone(),
            begun_at_ms: self.started_at_ms,
            ended_at_ms: self.ended_at_ms,
            begun_by: self.author.name.clone(),
            linked: count(ImportOutcome::Linked),
            copied: count(ImportOutcome::Copied),
            known: count(ImportOutcome::Known),
            failed: count(ImportOutcome::Failed),
            left: count(ImportOutcome::Left),
        }
    }
}

impl ImportFile {
    pub fn to_wire(&self) -> admin::ImportFile {
        admin::ImportFile {
            remote_id: self.remote_id.clone(),
            vault: self.vault.clone(),
            name: self.name.to_string(),
            size: self.bytes,
            content_id: self.content.map(|content| content.to_string()).unwrap_or_default(),
            outcome: self.outcome.into(),
            problem: self.problem.clone(),
        }
    }
}

impl LinkedContent {
    /// Returns the local ID of the content. For a quilt patch it is derived from the patch ID: the blob ID that an
    /// account reports cannot be verified, and two files with the same ID would be treated as identical.
    pub fn id(&self) -> BlobId {
        match self.content {
            ContentId::Blob(id) => id,
            ContentId::Patch(patch) => BlobId::from_bytes(blake3::derive_key(
                QUILT_PATCH_ID_KDF_CONTEXT,
                &patch.to_bytes(),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::QuiltPatchId;

    use super::*;

    #[test]
    fn patches_of_one_quilt_get_distinct_ids() {
        let quilt = BlobId::from_bytes([7; 32]);
        let link = |content| LinkedContent { content, end_epoch: 0, renews: false }.id();
        let patch = |start| ContentId::Patch(QuiltPatchId::new(quilt, start, 9).unwrap());
        assert_eq!(link(ContentId::Blob(quilt)), quilt);
        assert_eq!(link(patch(1)), link(patch(1)));
        assert!(link(patch(1)) != link(patch(2)) && link(patch(1)) != quilt);
    }
}
