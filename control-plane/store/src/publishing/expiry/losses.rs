//! The record of files that expired: events for all of them, and a lasting count of those that were meant to renew.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft, detail::NAMED},
    },
    db::{row::from_row, statement::Statement, states::with_states},
    now_ms, number,
    publishing::live_version::{is_deployed_version, is_live_version, vault_renews_row},
    sql,
    webhooks::model::AffectedFile,
};

/// The files of one vault that expired although the vault renews.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpiryLoss {
    /// The vault's name when its files expired.
    pub vault: String,
    pub files: u64,
    pub last_at_ms: u64,
}

from_row! {
    struct ExpiredFile {
        blob: Vec<u8>,
        file: String,
        number: i64,
        vault: String,
        vault_name: String,
        renews: i64,
        deployed: i64,
        imported: i64,
    }
}

from_row! {
    struct LossRow {
        vault_name: String,
        files: i64,
        last_at_ms: i64,
    }
}

impl Store {
    /// Lists the losses that no operator has acknowledged, by vault name.
    pub async fn expiry_losses(&self) -> Result<Vec<ExpiryLoss>, StoreError> {
        let select = sqlx::query_as("SELECT vault_name, files, last_at_ms FROM expiry_losses");
        Ok(sorted_losses(select.fetch_all(&self.readers).await?))
    }

    /// Acknowledges all losses, and returns them by vault name. The audit log records who did, unless there were none.
    pub async fn acknowledge_expiry_losses(
        &self,
        author: &Author,
    ) -> Result<Vec<ExpiryLoss>, StoreError> {
        self.transaction(None, |mut tx| async {
            let rows: Vec<LossRow> =
                sqlx::query_as("DELETE FROM expiry_losses RETURNING vault_name, files, last_at_ms")
                    .fetch_all(&mut *tx)
                    .await?;
            let losses = sorted_losses(rows);
            if losses.is_empty() {
                return Ok(Rollback(losses));
            }
            audit::append(&mut tx, &[acknowledgement_draft(&losses, author)]).await?;
            Ok(Commit(tx, losses))
        })
        .await
    }
}

fn sorted_losses(rows: Vec<LossRow>) -> Vec<ExpiryLoss> {
    let to_loss = |row: LossRow| ExpiryLoss {
        vault: row.vault_name,
        files: number(row.files),
        last_at_ms: number(row.last_at_ms),
    };
    let mut losses = Vec::from_iter(rows.into_iter().map(to_loss));
    losses.sort_by(|a, b| a.vault.cmp(&b.vault));
    losses
}

fn acknowledgement_draft(losses: &[ExpiryLoss], author: &Author) -> AuditDraft {
    let files: u64 = losses.iter().map(|loss| loss.files).sum();
    let vaults = Vec::from_iter(losses.iter().take(NAMED).map(|loss| loss.vault.as_str()));
    let action = AuditAction::ALERT_ACKNOWLEDGE;
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { detail: json!({"files": files, "vaults": vaults}), ..draft }
}

/// Records the expiry of these rows of `blobs`, and marks those that were meant to renew as recoverable.
///
/// An import keeps its name too, because an edge may have it pinned, and anyone can store its blob again. No renewal searches for it, so it
/// is marked as missing, and does not count as a stored copy.
pub(super) async fn record_expiry(tx: &mut Tx, keys: &[Vec<u8>]) -> Result<(), StoreError> {
    let mut versions = live_versions(tx, keys).await?;
    let mut renewing = BTreeSet::new();
    let mut imports = BTreeSet::new();
    for version in &versions {
        if version.renews != 0 {
            renewing.insert(version.blob.clone());
        } else if version.imported != 0 {
            imports.insert(version.blob.clone());
        }
    }
    imports.retain(|key| !renewing.contains(key));
    for (keys, text) in [
        (renewing, "UPDATE blobs SET recoverable = 1 WHERE id IN "),
        (imports, "UPDATE blobs SET recoverable = 1, missing = 1 WHERE id IN "),
    ] {
        for keys in Vec::from_iter(keys).chunks(ROWS) {
            let mut update = Statement::new(tx, text);
            update.list(keys.iter().cloned());
            update.build().execute(&mut **tx).await?;
        }
    }
    // Events and losses count each file once.
    versions.dedup_by(|a, b| a.file == b.file);
    let (lost, ended): (Vec<_>, Vec<_>) = versions.into_iter().partition(|file| file.renews != 0);
    add_losses(tx, &lost).await?;
    let drafts = Vec::from_iter(
        [audit_draft(&lost, true), audit_draft(&ended, false)].into_iter().flatten(),
    );
    if !drafts.is_empty() {
        audit::append(tx, &drafts).await?;
    }
    Ok(())
}

async fn live_versions(tx: &mut Tx, keys: &[Vec<u8>]) -> Result<Vec<ExpiredFile>, StoreError> {
    let mut files = Vec::new();
    for keys in keys.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            "SELECT r.blob, r.file, r.number, v.id AS vault, v.name AS vault_name, \
             (SELECT COUNT(*) FROM blobs b WHERE b.id = r.blob AND LENGTH(b.digest) = 0) AS imported, \
             (SELECT COUNT(*) FROM blobs b WHERE b.id = r.blob AND ",
        );
        select.push(vault_renews_row!());
        select.push(") AS renews, (SELECT COUNT(*) FROM blobs b WHERE b.id = r.blob AND ");
        select.push(is_deployed_version!());
        select.push(
            ") AS deployed FROM versions r CROSS JOIN files f CROSS JOIN vaults v WHERE f.id = r.file \
             AND f.trashed_at_ms = 0 AND v.id = f.vault AND (SELECT ",
        );
        select.push(with_states!(is_live_version!()));
        select.push(" FROM blobs b WHERE b.id = r.blob) AND r.blob IN ");
        select.list(keys.iter().cloned());
        files.extend(select.build_as::<ExpiredFile>().fetch_all(&mut **tx).await?);
    }
    // If several epochs ended at once, a file can match more than once. Its name served the latest version,
    // but a deploy can serve an older one.
    files.sort_by(|a, b| a.file.cmp(&b.file).then(b.number.cmp(&a.number)));
    files.dedup_by(|older, newer| older.file == newer.file && older.deployed == 0);
    Ok(files)
}

async fn add_losses(tx: &mut Tx, lost: &[ExpiredFile]) -> Result<(), StoreError> {
    let mut counts = BTreeMap::<(String, String), i64>::new();
    for file in lost {
        *counts.entry((file.vault.clone(), file.vault_name.clone())).or_default() += 1;
    }
    for ((vault, name), files) in counts {
        sqlx::query(
            "INSERT INTO expiry_losses (vault, vault_name, files, last_at_ms) \
             VALUES ($1, $2, $3, $4) ON CONFLICT (vault) DO UPDATE SET vault_name = \
             excluded.vault_name, files = expiry_losses.files + excluded.files, \
             last_at_ms = excluded.last_at_ms",
        )
        .bind(vault)
        .bind(name)
        .bind(files)
        .bind(sql(now_ms()))
        .execute(&mut **tx)
        .await?;
    }
    Ok(())
}

/// Returns the audit entry from which the `file.expired` events follow, unless there are no files.
fn audit_draft(files: &[ExpiredFile], renews: bool) -> Option<AuditDraft> {
    if files.is_empty() {
        return None;
    }
    let vaults = BTreeSet::from_iter(files.iter().map(|file| file.vault_name.as_str()));
    let vaults = Vec::from_iter(vaults.into_iter().take(NAMED));
    let detail = json!({"files": files.len(), "vaults": vaults, "renews": renews});
    let to_version =
        |file: &ExpiredFile| AffectedFile::Version { id: file.file.clone(), number: file.number };
    Some(AuditDraft {
        count: files.len() as u64,
        files: files.iter().map(to_version).collect(),
        ..AuditDraft::system(AuditAction::FILE_EXPIRE, "", detail)
    })
}
