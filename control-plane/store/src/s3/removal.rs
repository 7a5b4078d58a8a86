//! The removal of the files of deleted objects.
//!
//! Versions that S3 created and that are not on Walrus are dropped, so that they are never paid for. The file moves to the trash with
//! its other versions, or is deleted if it has none. Members of a quilt that was already sent stay until that quilt is settled.

use serde_json::json;
use wcdn_proto::pb::admin::v1::VersionState;

use super::versions::{DroppedVersions, LiveFile, StoredVersion};
use crate::{
    ROWS, StoreError, Tx,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{statement::Statement, states::with_states},
    files::{last_modified, model::FileId, names},
    now_ms, sql, vaults,
    vaults::model::{Vault, VaultId},
    webhooks::model::AffectedFile,
};

/// The changes that a deletion is going to make to files.
#[derive(Debug, Default)]
pub(super) struct Removal {
    pub(super) versions: DroppedVersions,
    /// The versions that would be dropped if their quilt had not been sent.
    deferred: Vec<(FileId, i64)>,
    trashed: Vec<FileId>,
    deleted: Vec<FileId>,
    /// The names that edges may be serving.
    served_names: Vec<String>,
}

impl Removal {
    /// Adds a file, and returns its audit entry.
    pub(super) fn add(&mut self, vault: &Vault, file: &LiveFile, author: &Author) -> AuditDraft {
        let name = file.name.as_str();
        let is_unwanted =
            |it: &&StoredVersion| it.is_from_s3 && it.state != VersionState::Certified;
        let (deferred, dropped): (Vec<&StoredVersion>, Vec<&StoredVersion>) =
            file.versions.iter().filter(is_unwanted).partition(|it| it.is_in_sent_quilt);
        self.deferred.extend(deferred.iter().map(|it| (file.id.clone(), it.number)));
        self.versions.add(&file.id, &dropped);
        self.served_names.push(name.to_owned());
        let id = file.id.to_string();
        let (action, files) = if dropped.len() == file.versions.len() {
            self.deleted.push(file.id.clone());
            let (vault, name) = (vault.id.to_string(), name.to_owned());
            (AuditAction::FILE_DELETE, vec![AffectedFile::Deleted { id: id.clone(), vault, name }])
        } else {
            self.trashed.push(file.id.clone());
            (AuditAction::FILE_TRASH, Vec::new())
        };
        let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
        let detail = json!({"vault": vault.name, "name": name});
        AuditDraft { target: id, detail, files, ..draft }
    }

    /// Makes the changes, and returns the spool entries that are no longer needed.
    pub(super) async fn apply(
        &self,
        tx: &mut Tx,
        vault: &VaultId,
    ) -> Result<Vec<String>, StoreError> {
        let removed = Vec::from_iter(self.trashed.iter().chain(&self.deleted).map(FileId::as_str));
        last_modified::release_files(tx, &removed).await?;
        let released_spool = self.versions.delete(tx).await?;
        for (file, number) in &self.deferred {
            let defer = sqlx::query(with_states!(
                "UPDATE versions SET from_s3 = {s3.deleted} WHERE file = $1 AND number = $2"
            ));
            defer.bind(file.as_str()).bind(*number).execute(&mut **tx).await?;
        }
        let now = sql(now_ms());
        for files in self.trashed.chunks(ROWS) {
            // If the current version was dropped, the latest remaining one takes its place.
            let mut trash = Statement::new(
                tx,
                "UPDATE files SET revision = revision + 1, current = COALESCE( \
                 (SELECT r.number FROM versions r WHERE r.file = files.id AND r.number = files.current), \
                 (SELECT MAX(r.number) FROM versions r WHERE r.file = files.id)), trashed_at_ms = ",
            );
            trash.bind(now).push(", changed_at_ms = ").bind(now);
            trash.push(" WHERE id IN ").list(files.iter().map(FileId::as_str));
            trash.build().execute(&mut **tx).await?;
        }
        for files in self.deleted.chunks(ROWS) {
            for text in ["DELETE FROM tagged WHERE subject IN ", "DELETE FROM files WHERE id IN "] {
                let mut delete = Statement::new(tx, text);
                delete.list(files.iter().map(FileId::as_str));
                delete.build().execute(&mut **tx).await?;
            }
        }
        for name in &self.served_names {
            names::enqueue_file(tx, vault.as_str(), name.as_bytes()).await?;
        }
        let (files, bytes) = (sql(self.deleted.len() as u64), sql(self.versions.bytes()));
        vaults::adjust_file_and_byte_counts(tx, vault.as_str(), -files, -bytes).await?;
        Ok(released_spool)
    }
}
