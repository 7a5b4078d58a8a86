//! Removal of the versions that an overwrite or a deletion had to keep while an upload was in progress.

use super::{
    details::CORRUPT_OBJECT_ERROR,
    removal::Removal,
    versions::{in_sent_quilt, load_files_by_id},
};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, audit,
    audit::{author::Author, model::AuditAction},
    db::{statement::Statement, states::with_states},
    publishing::blob_key::BlobKey,
    vaults,
};

/// Selects the files with a version of certain blobs that may have something to remove: those that S3 has overwritten, and those that it
/// deleted while they were in a sent quilt that has since been abandoned.
const SELECT_CANDIDATES: &str = with_states!(concat!(
    "SELECT DISTINCT f.vault, f.id, f.trashed_at_ms FROM versions r CROSS JOIN files f \
     CROSS JOIN blobs b WHERE f.id = r.file AND b.id = r.blob AND CASE WHEN f.trashed_at_ms > 0 \
     THEN r.from_s3 = {s3.deleted} AND b.state <> {blob.certified} AND ",
    in_sent_quilt!(),
    " = 0 ELSE f.s3_version = f.current AND EXISTS (SELECT 1 FROM versions s \
     WHERE s.file = f.id AND s.number <> f.current AND s.from_s3 <> {s3.none}) END AND r.blob IN "
));

impl Store {
    /// Removes the S3 versions that are no longer needed after an attempt to store these blobs. Returns the released spool entries.
    pub async fn prune_s3_versions(
        &self,
        blobs: &[BlobKey],
        author: &Author,
    ) -> Result<Vec<String>, StoreError> {
        let mut released = Vec::new();
        for blobs in blobs.chunks(ROWS) {
            let mut readers = self.readers.acquire().await?;
            let mut vaults: Vec<String> =
                candidates(&mut readers, blobs).await?.into_iter().map(|it| it.0).collect();
            drop(readers);
            vaults.sort_unstable();
            vaults.dedup();
            for vault in &vaults {
                released.extend(self.prune_vault(vault, blobs, author).await?);
            }
        }
        Ok(released)
    }

    async fn prune_vault(
        &self,
        vault: &str,
        blobs: &[BlobKey],
        author: &Author,
    ) -> Result<Vec<String>, StoreError> {
        let id = vault.parse().map_err(|()| CORRUPT_OBJECT_ERROR)?;
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, &id).await? else {
                return Ok(Rollback(Vec::new()));
            };
            // Files may have changed before the lock.
            let mut found = candidates(&mut tx, blobs).await?;
            found.retain(|it| it.0 == id.as_str());
            let (mut removal, mut drafts) = (Removal::default(), Vec::new());
            for found in found.chunks(ROWS) {
                let ids: Vec<String> = found.iter().map(|it| it.1.clone()).collect();
                for file in load_files_by_id(&mut tx, &ids).await? {
                    if found
                        .iter()
                        .any(|(_, id, trashed_at_ms)| id == file.id.as_str() && *trashed_at_ms > 0)
                    {
                        drafts.push(removal.add(&vault, &file, author));
                    } else if file.current.is_from_s3 {
                        let superseded = file.superseded_versions(file.current.number, &vault);
                        removal.versions.add(&file.id, &superseded);
                    }
                }
            }
            let released = removal.apply(&mut tx, &id).await?;
            // The move to the trash was audited when it happened.
            drafts.retain(|draft| draft.action == AuditAction::FILE_DELETE);
            if !drafts.is_empty() {
                audit::append(&mut tx, &drafts).await?;
            }
            Ok(Commit(tx, released))
        })
        .await
    }
}

/// Returns the vault, ID and trash time of each candidate file.
async fn candidates(
    connection: &mut sqlx::AnyConnection,
    blobs: &[BlobKey],
) -> Result<Vec<(String, String, i64)>, StoreError> {
    let mut select = Statement::new(connection, SELECT_CANDIDATES);
    select.list(blobs.iter().map(|key| key.to_vec()));
    Ok(select.build_as().fetch_all(connection).await?)
}
