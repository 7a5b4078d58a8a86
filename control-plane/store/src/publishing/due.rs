//! Queries that find the uploads to publish next. They read one vault at a time, so that a backlog delays no other vault.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_daemon::fair::OwnerKey;

use super::{
    batch_hints::BatchHints,
    pending::{BackendKind, PendingBlob, Row, backend, select},
    plain_text::needs_encryption,
    trashed::is_trashed,
};
use crate::{
    Store, StoreError,
    db::{statement::Statement, states::with_states},
    number, sql,
};

/// A vault that has due uploads. The value changes when a newer upload becomes due, or the vault's batching changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueVault {
    /// Empty for uploads from before rows belonged to vaults.
    pub id: String,
    pub owner: OwnerKey,
    /// The latest time at which one of the uploads became due, as Unix time in milliseconds.
    pub last_due_at_ms: u64,
    /// The vault's batch delay in seconds; 0 for the configured default.
    pub batch_delay_s: u64,
    /// Whether uploads of the vault may go to Tusky.
    pub may_use_tusky: bool,
    pub hints: BatchHints,
}

/// Selects the vaults with pending uploads, with two index lookups for each. `DISTINCT` would read every pending row.
pub(super) fn select_due_vaults(connection: &AnyConnection, now_ms: u64) -> Statement {
    let mut select = Statement::new(
        connection,
        "WITH RECURSIVE p (vault) AS ( \
           SELECT (SELECT vault FROM blobs WHERE spool <> '' AND vault >= '' ORDER BY vault LIMIT 1) \
           UNION ALL SELECT (SELECT b.vault FROM blobs b WHERE b.spool <> '' AND b.vault > p.vault \
             ORDER BY b.vault LIMIT 1) FROM p WHERE p.vault IS NOT NULL) \
         SELECT p.vault, COALESCE((SELECT b.next_at_ms FROM blobs b WHERE b.spool <> '' \
           AND (b.vault, b.next_at_ms) <= (p.vault, ",
    );
    // The row comparison keeps PostgreSQL from choosing the index of all vaults' uploads.
    select.bind(sql(now_ms)).push(
        ") AND b.vault >= p.vault ORDER BY b.vault DESC, b.next_at_ms DESC LIMIT 1), -1), \
         COALESCE((SELECT v.batch_delay_s FROM vaults v WHERE v.id = p.vault), 0), \
         COALESCE((SELECT v.backend FROM vaults v WHERE v.id = p.vault), 'unknown'), \
         COALESCE((SELECT v.owner FROM vaults v WHERE v.id = p.vault), ''), \
         COALESCE((SELECT v.batch_more_ms FROM vaults v WHERE v.id = p.vault), 0), \
         COALESCE((SELECT v.batch_last_ms FROM vaults v WHERE v.id = p.vault), 0), \
         COALESCE((SELECT v.batch_wait_ms FROM vaults v WHERE v.id = p.vault), 0) \
         FROM p WHERE p.vault IS NOT NULL",
    );
    select
}

/// Selects a vault's due uploads for one kind of backend.
pub(super) fn select_due_blobs(
    connection: &AnyConnection,
    kind: BackendKind,
    vault: &str,
    now_ms: u64,
    limit: usize,
) -> Statement {
    let mut select = Statement::new(connection, select!("b.vault >= "));
    select.bind(vault.to_owned()).push(" AND (b.vault, b.next_at_ms) <= (");
    select.bind(vault.to_owned()).push(", ").bind(sql(now_ms));
    select.push(with_states!(concat!(") AND ", backend!()))).push(match kind {
        BackendKind::Publishers => " = ''",
        BackendKind::Tusky => " <> ''",
    });
    select.push(" ORDER BY b.vault, b.next_at_ms, b.id LIMIT ").bind(sql(limit as u64));
    select
}

impl Store {
    /// Returns the vaults that may have due uploads for one kind of backend.
    pub async fn due_vaults(
        &self,
        kind: BackendKind,
        now_ms: u64,
    ) -> Result<Vec<DueVault>, StoreError> {
        let mut readers = self.begin_index_scan_snapshot().await?;
        let select = select_due_vaults(&readers, now_ms);
        type Row = (String, i64, i64, String, String, i64, i64, i64);
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *readers).await?;
        let vaults = rows.into_iter().filter_map(|row| {
            let (id, last_due_at_ms, delay, backend, owner, more, last, wait) = row;
            Some(DueVault {
                id,
                owner: OwnerKey::new(&owner),
                last_due_at_ms: u64::try_from(last_due_at_ms).ok()?,
                batch_delay_s: number(delay),
                may_use_tusky: !backend.is_empty(),
                hints: BatchHints {
                    more_ms: number(more),
                    last_ms: number(last),
                    wait_ms: number(wait),
                },
            })
        });
        Ok(vaults.filter(|vault| kind == BackendKind::Publishers || vault.may_use_tusky).collect())
    }

    /// Returns a vault's uploads that are due for one kind of backend, longest overdue first.
    pub async fn due_blobs_in_vault(
        &self,
        kind: BackendKind,
        vault: &str,
        now_ms: u64,
        limit: usize,
    ) -> Result<Vec<PendingBlob>, StoreError> {
        let mut readers = self.begin_index_scan_snapshot().await?;
        let select = select_due_blobs(&readers, kind, vault, now_ms, limit);
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *readers).await?;
        rows.into_iter().map(Row::into_pending_blob).collect()
    }

    /// Returns those of these uploads that are unchanged: still pending in the same vault and spool entry, and not only in the trash.
    pub async fn filter_wanted_blobs(
        &self,
        blobs: &[PendingBlob],
    ) -> Result<Vec<PendingBlob>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = Statement::new(
            &readers,
            with_states!(concat!(
                "SELECT b.id, b.vault, b.spool FROM blobs b WHERE NOT ",
                is_trashed!(),
                " AND b.id IN "
            )),
        );
        select.list(blobs.iter().map(|blob| blob.id.to_vec()));
        let rows: Vec<(Vec<u8>, String, String)> =
            select.build_as().fetch_all(&mut *readers).await?;
        let rows: BTreeMap<_, _> =
            rows.into_iter().map(|(id, vault, spool)| (id, (vault, spool))).collect();
        let is_wanted = |blob: &&PendingBlob| {
            rows.get(&blob.id.to_vec()).is_some_and(|(vault, spool)| {
                *spool == blob.spool && (vault.is_empty() || *vault == blob.vault)
            })
        };
        Ok(blobs.iter().filter(is_wanted).cloned().collect())
    }

    /// Omits the uploads that were deleted, and whose key now belongs to a newer upload of the same bytes, possibly another tenant's.
    pub async fn omit_replaced_blobs<'a>(
        &self,
        blobs: &[&'a PendingBlob],
    ) -> Result<Vec<&'a PendingBlob>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = Statement::new(&readers, "SELECT id, spool FROM blobs WHERE id IN ");
        select.list(blobs.iter().map(|blob| blob.id.to_vec()));
        let rows: Vec<(Vec<u8>, String)> = select.build_as().fetch_all(&mut *readers).await?;
        let spools = BTreeMap::from_iter(rows);
        let is_same = |blob: &&PendingBlob| {
            spools.get(&blob.id.to_vec()).is_none_or(|it| it.is_empty() || *it == blob.spool)
        };
        Ok(blobs.iter().copied().filter(is_same).collect())
    }

    /// Returns up to `limit` due uploads of each vault.
    #[cfg(test)]
    pub(crate) async fn due_blobs(
        &self,
        kind: BackendKind,
        now_ms: u64,
        limit: usize,
    ) -> Result<Vec<PendingBlob>, StoreError> {
        let mut due = Vec::new();
        for vault in self.due_vaults(kind, now_ms).await? {
            due.extend(self.due_blobs_in_vault(kind, &vault.id, now_ms, limit).await?);
        }
        Ok(due)
    }
}
