//! File updates that leave the content unchanged.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    FileRefused, bump_revision,
    deployed::{self, SiteFile},
    etag,
    expired::{has_version_expired, is_recoverable, may_version_have_expired},
    last_copy::{self, Change},
    last_modified, load_existing_file,
    model::{File, FileId, FileName},
    names, tags,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{states::with_states, transaction::lock_vaults_of_files},
    imports::link,
    now_ms, number,
    publishing::scope,
    purge::bulk,
    s3::private,
    sql, vaults,
    vaults::model::VaultId,
};

const UNVERIFIED_FILE_IN_SITE: &str = "an encrypted file that was imported from a catalog cannot move into a \
    site's vault; download the file and deploy it";

/// Fields to update on a file. `None` leaves a field unchanged.
#[derive(Debug, Clone, Default)]
pub struct FileChange {
    pub name: Option<FileName>,
    pub vault: Option<VaultId>,
    pub tags: Option<Vec<String>>,
    pub metadata: Option<BTreeMap<String, String>>,
    /// Whether to renew the file's imported versions.
    pub renews: Option<bool>,
}

impl FileChange {
    /// Returns whether viewers and S3 clients see no difference, so that the file keeps its modification time.
    fn is_only_renewal(&self) -> bool {
        matches!(
            self,
            Self { name: None, vault: None, tags: None, metadata: None, renews: Some(_) }
        )
    }
}

impl Store {
    /// Updates a file if its revision is `revision`; 0 matches any.
    pub async fn update_file(
        &self,
        id: &FileId,
        revision: u64,
        change: FileChange,
        author: &Author,
    ) -> Result<Result<File, FileRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(before) = lock_and_load(&mut tx, id, change.vault.as_ref()).await? else {
                return Ok(Rollback(Err(FileRefused::NotFound)));
            };
            if revision != 0 && revision != before.revision {
                let revision = before.revision;
                return Ok(Rollback(Err(FileRefused::RevisionMismatch { revision })));
            }
            if change.renews == Some(false)
                && !author.is_forced()
                && let Some(other) = link::find_file_with_same_renewal(&mut tx, id).await?
            {
                return Ok(Rollback(Err(FileRefused::RenewalShared(other))));
            }
            if let Some(renews) = change.renews
                && link::set_renewal(&mut tx, &[id.as_str()], renews).await?
            {
                let detail = json!({"name": before.name.as_str(), "renew": renews});
                let draft = audit_draft(AuditAction::FILE_UPDATE, id, None, detail, author);
                audit::append(&mut tx, &[draft]).await?;
            }
            if change.is_only_renewal() {
                let after = load_existing_file(&mut tx, id).await?;
                return Ok(Commit(tx, Ok(after)));
            }
            let change = change.clone();
            let name = change.name.unwrap_or_else(|| before.name.clone());
            let vault = change.vault.unwrap_or_else(|| before.vault.clone());
            let site_file = deployed::find_one(&mut tx, &before).await?;
            let is_moved = (&vault, &name) != (&before.vault, &before.name);
            let warning = match deployed::check(site_file.as_ref().filter(|_| is_moved), author) {
                Ok(warning) => warning,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            if vault != before.vault
                && let Err(refused) = prepare_move(&mut tx, &before, &vault, author).await?
            {
                return Ok(Rollback(Err(refused)));
            }
            let tags = change.tags.unwrap_or_else(|| before.tags.clone());
            let metadata = change.metadata.unwrap_or_else(|| before.metadata.clone());
            if is_name_taken(&mut tx, id, &vault, &name).await? {
                return Ok(Rollback(Err(FileRefused::NameTaken(name.to_string()))));
            }
            if is_moved {
                last_modified::release_files(&mut tx, &[id.as_str()]).await?;
            }
            sqlx::query(
                "UPDATE files SET vault = $1, name = $2, folded = $3, tags = $4, metadata = $5 \
                 WHERE id = $6",
            )
            .bind(vault.as_str())
            .bind(name.as_str().as_bytes())
            .bind(name.to_search_form())
            .bind(tags::encode(&tags))
            .bind(json!(metadata).to_string())
            .bind(id.as_str())
            .execute(&mut *tx)
            .await?;
            if vault != before.vault
                && !scope::transfer_rows_after_move(&mut tx, id, &before.vault, &vault).await?
            {
                return Ok(Rollback(Err(FileRefused::QuiltShared)));
            }
            // A job that is emptying the destination keeps only files that were created after its request.
            if vault != before.vault && bulk::is_being_deleted(&mut tx, id).await? {
                let renew = sqlx::query("UPDATE files SET created_at_ms = $1 WHERE id = $2");
                renew.bind(sql(now_ms())).bind(id.as_str()).execute(&mut *tx).await?;
            }
            tags::replace_tags(&mut tx, id.as_str(), &tags).await?;
            bump_revision(&mut tx, id, now_ms()).await?;
            let after = load_existing_file(&mut tx, id).await?;
            if is_moved {
                update_validators(&mut tx, &after).await?;
                queue_name_change(&mut tx, &before).await?;
                queue_name_change(&mut tx, &after).await?;
            }
            let detail = json!({
                "before": file_snapshot_for_audit(&before),
                "after": file_snapshot_for_audit(&after),
            });
            audit::append(
                &mut tx,
                &[audit_draft(AuditAction::FILE_UPDATE, id, site_file, detail, author)],
            )
            .await?;
            Ok(Commit(tx, Ok(File { warning, ..after })))
        })
        .await
    }

    /// Sets a file's current version, unless that version has expired.
    pub async fn set_current_version(
        &self,
        id: &FileId,
        number: u32,
        author: &Author,
    ) -> Result<Result<File, FileRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(before) = lock_and_load(&mut tx, id, None).await? else {
                return Ok(Rollback(Err(FileRefused::NotFound)));
            };
            let existing: Option<i64> =
                sqlx::query_scalar("SELECT number FROM versions WHERE file = $1 AND number = $2")
                    .bind(id.as_str())
                    .bind(i64::from(number))
                    .fetch_optional(&mut *tx)
                    .await?;
            if existing.is_none() {
                return Ok(Rollback(Err(FileRefused::NoVersion { number })));
            }
            if may_version_have_expired(&mut tx, id, number).await? {
                return Ok(Rollback(Err(FileRefused::Expired { number })));
            }
            let rollback = Change::RollBackTo(number);
            if let Err(refused) = last_copy::check(&mut tx, &before, rollback, author).await? {
                return Ok(Rollback(Err(refused)));
            }
            sqlx::query("UPDATE files SET current = $1 WHERE id = $2")
                .bind(i64::from(number))
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            protect_current_version(&mut tx, id).await?;
            bump_revision(&mut tx, id, now_ms()).await?;
            let after = load_existing_file(&mut tx, id).await?;
            let site_file = deployed::find_one(&mut tx, &before).await?;
            // Returning to the deployed bytes is a repair.
            let digest = after.current.digest.unwrap_or_default();
            let warning = match deployed::check(
                site_file.as_ref().filter(|it| it.digest != digest),
                author,
            ) {
                Ok(warning) => warning,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            if before.current.number != number {
                etag::mark_changed_headers(&mut tx, &[id.as_str()]).await?;
                queue_name_change(&mut tx, &after).await?;
            }
            let (name, before) = (after.name.as_str(), before.current.number);
            let detail = json!({"name": name, "before": before, "after": number});
            audit::append(
                &mut tx,
                &[audit_draft(AuditAction::FILE_USE, id, site_file, detail, author)],
            )
            .await?;
            Ok(Commit(tx, Ok(File { warning, ..after })))
        })
        .await
    }

    /// Moves a file to the trash, or restores it unless its current version has expired and is not recoverable.
    pub async fn set_trashed(
        &self,
        id: &FileId,
        is_trashed: bool,
        author: &Author,
    ) -> Result<Result<(), FileRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let result = Box::pin(move_to_or_from_trash(&mut tx, id, is_trashed, author)).await?;
            Ok(if result.is_ok() { Commit(tx, result) } else { Rollback(result) })
        })
        .await
    }

    /// Counts the files that were trashed before `before_ms`.
    pub async fn count_trashed_before(&self, before_ms: u64) -> Result<u64, StoreError> {
        let count: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM files WHERE trashed_at_ms > 0 AND trashed_at_ms < $1",
        )
        .bind(sql(before_ms))
        .fetch_one(&self.readers)
        .await?;
        Ok(number(count))
    }
}

/// Implements [`Store::set_trashed`] inside a transaction. A rejected change writes nothing.
pub(crate) async fn move_to_or_from_trash(
    tx: &mut Tx,
    id: &FileId,
    is_trashed: bool,
    author: &Author,
) -> Result<Result<(), FileRefused>, StoreError> {
    let Some(file) = lock_and_load(tx, id, None).await? else {
        return Ok(Err(FileRefused::NotFound));
    };
    if is_trashed == (file.trashed_at_ms > 0) {
        // Already in the requested state.
        return Ok(Ok(()));
    }
    let number = file.current.number;
    if !is_trashed && has_version_expired(tx, id, number).await? && !is_recoverable(tx, id).await? {
        return Ok(Err(FileRefused::Expired { number }));
    }
    if !is_trashed && is_name_taken(tx, id, &file.vault, &file.name).await? {
        return Ok(Err(FileRefused::NameTaken(file.name.to_string())));
    }
    if !is_trashed && let Err(refused) = private::check_destination(tx, id, &file.vault).await? {
        return Ok(Err(refused));
    }
    let site_file = deployed::find_one(tx, &file).await?;
    if let Err(refused) = deployed::check(site_file.as_ref(), author) {
        return Ok(Err(refused));
    }
    if is_trashed {
        last_modified::release_files(tx, &[id.as_str()]).await?;
    }
    let now = now_ms();
    sqlx::query("UPDATE files SET trashed_at_ms = $1 WHERE id = $2")
        .bind(if is_trashed { sql(now) } else { 0 })
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    if !is_trashed {
        crate::publishing::trashed::resume_uploads(tx, Some(id)).await?;
        // Versions that S3 had deleted are wanted again.
        let keep = sqlx::query(with_states!(
            "UPDATE versions SET from_s3 = {s3.created} \
             WHERE file = $1 AND from_s3 = {s3.deleted}"
        ));
        keep.bind(id.as_str()).execute(&mut **tx).await?;
    }
    bump_revision(tx, id, now).await?;
    if !is_trashed {
        update_validators(tx, &file).await?;
    }
    names::enqueue_file(tx, file.vault.as_str(), file.name.as_str().as_bytes()).await?;
    let action = if is_trashed { AuditAction::FILE_TRASH } else { AuditAction::FILE_RESTORE };
    let detail = json!({"vault": file.vault_name, "name": file.name.as_str()});
    audit::append(tx, &[audit_draft(action, id, site_file, detail, author)]).await?;
    Ok(Ok(()))
}

/// Makes the validators of a moved or restored file differ from those of the name's previous file.
async fn update_validators(tx: &mut Tx, file: &File) -> Result<(), StoreError> {
    last_modified::claim_name(tx, file).await?;
    etag::mark_changed_headers(tx, &[file.id.as_str()]).await
}

/// Reads a file after locking its vault, and the vault that it moves to. Every change of a file takes that lock first.
async fn lock_and_load(
    tx: &mut Tx,
    id: &FileId,
    destination: Option<&VaultId>,
) -> Result<Option<File>, StoreError> {
    lock_vaults_of_files(tx, &[id.to_string()], destination).await?;
    super::find_file_by_id(&mut *tx, id.as_str()).await
}

/// Queues a name change for the edges, unless the file is in the trash, where its name does not resolve.
async fn queue_name_change(tx: &mut Tx, file: &File) -> Result<(), StoreError> {
    match file.trashed_at_ms {
        0 => names::enqueue_file(tx, file.vault.as_str(), file.name.as_str().as_bytes()).await,
        _ => Ok(()),
    }
}

async fn is_name_taken(
    tx: &mut Tx,
    id: &FileId,
    vault: &VaultId,
    name: &FileName,
) -> Result<bool, StoreError> {
    let other: Option<String> = sqlx::query_scalar(
        "SELECT id FROM files WHERE vault = $1 AND name = $2 AND trashed_at_ms = 0 AND id <> $3",
    )
    .bind(vault.as_str())
    .bind(name.as_str().as_bytes())
    .bind(id.as_str())
    .fetch_optional(&mut **tx)
    .await?;
    Ok(other.is_some())
}

/// Checks that a file may move to another vault, and transfers its usage.
async fn prepare_move(
    tx: &mut Tx,
    file: &File,
    to: &VaultId,
    author: &Author,
) -> Result<Result<(), FileRefused>, StoreError> {
    if brings_unverified_digest_to_site(tx, &file.id, to).await? {
        return Ok(Err(FileRefused::Deployed(UNVERIFIED_FILE_IN_SITE.to_owned())));
    }
    if let Err(refused) = private::check_destination(tx, &file.id, to).await? {
        return Ok(Err(refused));
    }
    if let Err(refused) = last_copy::check(tx, file, Change::MoveTo(to), author).await? {
        return Ok(Err(refused));
    }
    transfer_usage_to_vault(tx, &file.id, &file.vault, to).await
}

/// Checks whether a move would let a deploy, which finds its files by digest, use a digest that an importer only claimed.
async fn brings_unverified_digest_to_site(
    tx: &mut Tx,
    id: &FileId,
    to: &VaultId,
) -> Result<bool, StoreError> {
    let select = sqlx::query(
        "SELECT number FROM versions WHERE file = $1 AND plain_digest IS NOT NULL AND plain_cid IS NULL \
         AND EXISTS (SELECT 1 FROM sites WHERE vault = $2) LIMIT 1",
    );
    Ok(select.bind(id.as_str()).bind(to.as_str()).fetch_optional(&mut **tx).await?.is_some())
}

/// Transfers a file's usage to another vault, if that vault's quota allows it.
async fn transfer_usage_to_vault(
    tx: &mut Tx,
    id: &FileId,
    from: &VaultId,
    to: &VaultId,
) -> Result<Result<(), FileRefused>, StoreError> {
    let Some(vault) = vaults::load_and_lock(tx, to).await? else {
        return Ok(Err(FileRefused::NoVault));
    };
    let bytes: i64 = sqlx::query_scalar(
        "SELECT CAST(COALESCE(SUM(COALESCE(r.plain_size, b.length)), 0) AS BIGINT) FROM versions r \
         JOIN blobs b ON b.id = r.blob WHERE r.file = $1",
    )
    .bind(id.as_str())
    .fetch_one(&mut **tx)
    .await?;
    let max_bytes = vault.settings.max_bytes;
    if max_bytes > 0 && sql(vault.bytes).saturating_add(bytes) > sql(max_bytes) {
        return Ok(Err(FileRefused::VaultQuotaExceeded { max_bytes }));
    }
    vaults::adjust_file_and_byte_counts(tx, from.as_str(), -1, -bytes).await?;
    vaults::adjust_file_and_byte_counts(tx, to.as_str(), 1, bytes).await?;
    Ok(Ok(()))
}

fn file_snapshot_for_audit(file: &File) -> Value {
    json!({
        "vault": file.vault_name,
        "name": file.name.as_str(),
        "tags": file.tags,
        "metadata": file.metadata,
    })
}

fn audit_draft(
    action: AuditAction,
    id: &FileId,
    site_file: Option<SiteFile>,
    mut detail: Value,
    author: &Author,
) -> AuditDraft {
    if let Some(site_file) = site_file {
        site_file.annotate(&mut detail);
    }
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { target: id.to_string(), detail, ..draft }
}

/// Stops S3 from pruning or dropping the current version, which another API has selected.
async fn protect_current_version(tx: &mut Tx, file: &FileId) -> Result<(), StoreError> {
    let update = sqlx::query(with_states!(
        "UPDATE versions SET from_s3 = {s3.none} WHERE file = $1 AND from_s3 <> {s3.none} \
         AND number = (SELECT f.current FROM files f WHERE f.id = $1)"
    ));
    update.bind(file.as_str()).execute(&mut **tx).await?;
    Ok(())
}
