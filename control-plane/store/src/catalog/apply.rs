//! Applying catalog segments to a restored database, in one transaction.

mod ciphertext;
mod files;
mod later;
mod vaults;

use std::collections::{BTreeMap, BTreeSet};

use sqlx::Executor as _;
use wcdn_crypto::content::ContentKey;

pub use self::ciphertext::CiphertextSource;
use self::{files::FileBatch, vaults::RestoredVault};
use super::{
    column::replace,
    record::{Notice, NoticeKind, Record},
    rows::{BlockRow, PinRow},
};
use crate::{
    Store, StoreError, Tx,
    db::states::with_states,
    files::{model::WrappedKey, version_numbers},
    number, sql,
};

/// An open transaction that applies records. Dropping it changes nothing.
pub struct CatalogApplier {
    tx: Tx,
    files: FileBatch,
    /// The spool entries that the database named before the first record.
    earlier_entries: ciphertext::Entries,
    vaults: BTreeMap<String, RestoredVault>,
    deleted_deploys: BTreeSet<String>,
    unrestored: BTreeSet<(NoticeKind, String)>,
    /// Whether further records describe changes that the recovery undoes.
    is_undoing: bool,
}

/// The state of a database after its catalog was applied.
#[derive(Debug, Default)]
pub struct AppliedCatalog {
    pub vaults: u64,
    pub files: u64,
    /// The names of the vaults that are more restricted than the catalog last recorded.
    pub restricted_vaults: Vec<String>,
    /// The names of the sites that keep a password which was removed or narrowed later.
    pub restricted_sites: Vec<String>,
    /// The names of the sites that were created after the database was copied. They have no deploys.
    pub recreated_sites: Vec<String>,
    /// The names of the sites that serve nothing, because their live deploy was deleted later.
    pub offline_sites: Vec<String>,
    /// Changes that the catalog names, but cannot restore.
    pub unrestored: BTreeSet<(NoticeKind, String)>,
    /// Versions that were not on Walrus yet.
    pub pending: Vec<PendingVersion>,
    /// The encrypted spool entries that can be rebuilt, by name.
    pub ciphertext_sources: BTreeMap<String, CiphertextSource>,
    /// One file key for each master key that is in use.
    pub sample_keys: Vec<WrappedKey>,
}

/// A version whose bytes are expected in the spool.
#[derive(Debug)]
pub struct PendingVersion {
    /// The names of the vault and the file, joined by a slash.
    pub path: String,
    pub spool_entry: String,
}

impl Store {
    /// Begins applying a catalog. No control plane may be running.
    pub async fn apply_catalog(&self) -> Result<CatalogApplier, StoreError> {
        let mut tx = self.write().await?;
        if self.is_shared() {
            // Segments are downloaded while the transaction is open.
            tx.execute("SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 0").await?;
        }
        let earlier_entries = ciphertext::list_entries(&mut tx).await?;
        Ok(CatalogApplier {
            tx,
            earlier_entries,
            files: FileBatch::default(),
            vaults: BTreeMap::new(),
            deleted_deploys: BTreeSet::new(),
            unrestored: BTreeSet::new(),
            is_undoing: false,
        })
    }
}

impl CatalogApplier {
    /// Applies the next record.
    pub async fn apply(&mut self, record: Record) -> Result<(), StoreError> {
        let tx = &mut self.tx;
        if self.is_undoing {
            let Record::File(file) = record else { return Ok(()) };
            return version_numbers::reserve(tx, &file.entry.id, file.entry.latest).await;
        }
        if self.files.is_full() || !matches!(record, Record::File(_) | Record::DeletedFile(_)) {
            Box::pin(self.files.flush(tx)).await?;
        }
        match record {
            Record::Catalog(_) => {}
            Record::File(file) => self.files.add(file.entry.id.clone(), Some(*file)),
            Record::DeletedFile(id) => self.files.add(id, None),
            Record::Vault(vault) => {
                let id = vault.settings.id.clone();
                let restored = Box::pin(vaults::save(tx, *vault, self.vaults.remove(&id))).await?;
                self.vaults.insert(id, restored);
            }
            Record::DeletedVault(id) => {
                self.vaults.remove(&id);
                Box::pin(vaults::delete(tx, &id)).await?;
            }
            Record::Block(row) => replace(tx, "content", &[row.content.0.to_vec()], &[row]).await?,
            Record::DeletedBlock(id) => replace::<BlockRow, _>(tx, "content", &[id.0], &[]).await?,
            Record::Pin(row) => replace(tx, "content", &[row.content.0.to_vec()], &[row]).await?,
            Record::DeletedPin(id) => replace::<PinRow, _>(tx, "content", &[id.0], &[]).await?,
            Record::FinishedJob(id) => {
                sqlx::query("DELETE FROM bulk_jobs WHERE id = $1")
                    .bind(id)
                    .execute(&mut **tx)
                    .await?;
            }
            Record::Notice(Notice { kind: NoticeKind::DeployDeleted, subject, .. }) => {
                self.deleted_deploys.insert(subject);
            }
            Record::Notice(notice) => {
                if !has_change(tx, &notice).await? {
                    self.unrestored.insert((notice.kind, notice.subject));
                }
            }
        }
        Ok(())
    }

    /// Marks the point in time to recover to. Later records only reserve the numbers of their versions.
    pub async fn undo_later_records(&mut self) -> Result<(), StoreError> {
        self.is_undoing = true;
        Box::pin(self.files.flush(&mut self.tx)).await
    }

    /// Completes the changes after the last record, and describes the result.
    pub async fn finish(&mut self) -> Result<AppliedCatalog, StoreError> {
        let tx = &mut self.tx;
        Box::pin(self.files.flush(tx)).await?;
        let mut offline_sites = Vec::new();
        for id in &self.deleted_deploys {
            offline_sites.extend(delete_deploy(tx, id).await?);
        }
        // The deploy that replaced it is lost, even if its notice was in a missing segment.
        self.unrestored
            .extend(offline_sites.iter().map(|site| (NoticeKind::Deployed, site.clone())));
        let count =
            sqlx::query_as("SELECT COUNT(*), CAST(COALESCE(SUM(files), 0) AS BIGINT) FROM vaults");
        let (vaults, files): (i64, i64) = count.fetch_one(&mut **tx).await?;
        let mut applied = AppliedCatalog {
            vaults: number(vaults),
            files: number(files),
            offline_sites,
            unrestored: std::mem::take(&mut self.unrestored),
            pending: pending_versions(tx).await?,
            ciphertext_sources: ciphertext::find_sources(tx, &self.earlier_entries).await?,
            sample_keys: sample_keys(tx).await?,
            ..AppliedCatalog::default()
        };
        for vault in self.vaults.values() {
            applied.restricted_vaults.extend(vault.name_if_restricted());
            applied.restricted_sites.extend(vault.restricted_site.clone());
            applied.recreated_sites.extend(vault.recreated_site.clone());
        }
        Ok(applied)
    }

    /// Rebuilds an entry that is missing from the spool table. Returns false if its plain text is missing or damaged.
    pub async fn rebuild_ciphertext(
        &mut self,
        entry: &str,
        source: &CiphertextSource,
        key: &ContentKey,
    ) -> Result<bool, StoreError> {
        source.encrypt_rows(&mut self.tx, key, entry).await
    }

    /// Commits after [`Self::finish`]. The next segment follows `last_segment`, if any was applied.
    pub async fn commit(mut self, last_segment: Option<u64>) -> Result<(), StoreError> {
        if let Some(last) = last_segment {
            sqlx::query(
                "INSERT INTO backup_state (one, started_segment, saved_segment) VALUES (1, $1, $1) \
                 ON CONFLICT (one) DO UPDATE SET started_segment = $1, saved_segment = $1",
            )
            .bind(sql(last))
            .execute(&mut *self.tx)
            .await?;
        }
        Ok(self.tx.commit().await?)
    }
}

/// Returns whether the database was copied after this change, but before a segment saved it.
async fn has_change(tx: &mut Tx, notice: &Notice) -> Result<bool, StoreError> {
    let kind = serde_json::json!(notice.kind);
    let select = sqlx::query(
        "SELECT kind FROM catalog_changes WHERE kind = $1 AND subject = $2 AND at_ms >= $3",
    )
    .bind(kind.as_str().unwrap_or_default())
    .bind(&notice.subject)
    .bind(sql(notice.at_ms));
    Ok(select.fetch_optional(&mut **tx).await?.is_some())
}

/// Deletes a deploy. If it is live, takes its site offline and returns the site's name.
///
/// The catalog lacks the deploy that replaced a live one, and only the site's owner may choose an older one.
async fn delete_deploy(tx: &mut Tx, id: &str) -> Result<Option<String>, StoreError> {
    let delete =
        sqlx::query("UPDATE deploys SET remove_at_ms = 1, fallback_until_ms = 0 WHERE id = $1");
    delete.bind(id).execute(&mut **tx).await?;
    let unpublish = sqlx::query_scalar(
        "UPDATE sites SET live = '' \
         WHERE vault = (SELECT vault FROM deploys WHERE id = $1) AND live = $1 RETURNING name",
    );
    Ok(unpublish.bind(id).fetch_optional(&mut **tx).await?)
}

async fn pending_versions(tx: &mut Tx) -> Result<Vec<PendingVersion>, StoreError> {
    let select = sqlx::query_as(with_states!(
        "SELECT v.name, f.name, b.entry FROM (SELECT id, state, spool AS entry FROM blobs WHERE spool <> '' \
         UNION ALL SELECT id, state, retained FROM blobs WHERE retained <> '') b \
         CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
         WHERE b.state <> {blob.certified} AND r.blob = b.id AND f.id = r.file AND v.id = f.vault \
         AND NOT EXISTS (SELECT 1 FROM spool s WHERE s.name = b.entry)"
    ));
    let rows: Vec<(String, Vec<u8>, String)> = select.fetch_all(&mut **tx).await?;
    let pending = rows.into_iter().map(|(vault, name, spool_entry)| PendingVersion {
        path: format!("{vault}/{}", String::from_utf8_lossy(&name)),
        spool_entry,
    });
    Ok(pending.collect())
}

async fn sample_keys(tx: &mut Tx) -> Result<Vec<WrappedKey>, StoreError> {
    let mut keys: Vec<WrappedKey> = Vec::new();
    loop {
        let after = keys.last().map(|key| key.master_key_id.clone()).unwrap_or_default();
        let select = sqlx::query_as(
            "SELECT key_id, master_key_id, wrapped_key FROM versions WHERE master_key_id > $1 ORDER BY master_key_id LIMIT 1",
        );
        let row: Option<(String, String, Vec<u8>)> =
            select.bind(after).fetch_optional(&mut **tx).await?;
        let Some((id, master_key_id, bytes)) = row else { return Ok(keys) };
        keys.push(WrappedKey { id, master_key_id, bytes });
    }
}
