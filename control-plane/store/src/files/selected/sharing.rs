//! Who may evict a blob. Edges cache a blob once, however many tenants have files with its content.
//!
//! A tenant has a claim on a blob that it uploaded, but not on one that it imported by ID, which anyone can do. Even with a claim, it
//! cannot evict a blob that another tenant also uploaded, or that was imported by another tenant or pinned before the upload.
//!
//! The statements use scalar subqueries throughout. Neither database reorders those into joins, so each blob costs a few index
//! lookups whatever the table statistics say.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, ContentId};

use super::{
    blob_rows::{
        BLOB_ROWS_CLOSE_SQL, BLOB_ROWS_OPEN_SQL, BLOBS_PER_STATEMENT, HAS_FILE_CLOSE_SQL,
        HAS_FILE_OPEN_SQL, disable_jit,
    },
    exclude_linked_content, push_file_conditions,
};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::statement::{Statement, is_postgres},
    files::{log_change::Selector, parse_blob_id},
    publishing::content_id_upper_bound,
    vaults::{model::VaultScope, restrict_to_scope},
};

/// The first advisory lock key for deleted content: "cont" in ASCII, in the upper half.
const FIRST_CONTENT_LOCK_KEY: i64 = 0x636f_6e74_0000_0000;

/// Number of those keys. Blobs share them, so that a file with many versions cannot fill PostgreSQL's lock table.
const CONTENT_LOCK_COUNT: u16 = 1_024;

/// Blobs of a caller's files, each with the time of its upload in Unix milliseconds. It is -1 for a pending upload that only an
/// operator may evict.
pub(crate) type OwnedBlobUploadTimes = BTreeMap<BlobId, i64>;

/// Content whose last file in a vault was deleted.
#[derive(Debug)]
pub(crate) struct UnreferencedVaultContent {
    pub(crate) content: ContentId,
    /// The owner of the file's vault.
    pub(crate) owner: String,
    /// `None` if it was imported by ID.
    pub(crate) uploaded_at_ms: Option<i64>,
}

/// Selects the blobs `a` that were not pinned before `a.since`, and opens the subquery for rows that protect them.
const SELECT_UNPROTECTED_BLOBS: &str = ") SELECT a.place FROM a WHERE \
    (SELECT 1 FROM pins p WHERE p.content = a.place AND p.pinned_at_ms < a.since) IS NULL \
    AND (SELECT 1";

/// Row `b` is an upload, or an import from before `a.since`. A later import does not stop the uploader from evicting.
const PREVENTS_EVICTION_SQL: &str = " AND (LENGTH(b.digest) > 0 OR b.received_at_ms <= a.since)";

impl Store {
    /// Returns those of `ids` that are the content of a file that `selector` matches.
    pub async fn blobs_matching_selector(
        &self,
        selector: &Selector,
        ids: &[BlobId],
    ) -> Result<OwnedBlobUploadTimes, StoreError> {
        let mut claims = OwnedBlobUploadTimes::new();
        for ids in ids.chunks(BLOBS_PER_STATEMENT) {
            let rows: Vec<(Vec<u8>, Option<i64>)> =
                self.run_on_reader(|tx| matching_blobs_statement(tx, selector, ids)).await?;
            for (id, since) in rows {
                let id = parse_blob_id(&id)?;
                claims.extend(since.map(|since| (id, since)));
            }
        }
        Ok(claims)
    }

    /// Returns the claimed blobs that a caller with this scope may evict.
    pub async fn evictable_blobs(
        &self,
        scope: &VaultScope,
        claims: &OwnedBlobUploadTimes,
    ) -> Result<Vec<BlobId>, StoreError> {
        if *scope == VaultScope::All {
            return Ok(claims.keys().copied().collect());
        }
        let mut evictable = Vec::new();
        for claims in Vec::from_iter(claims.iter().filter(|(_, since)| **since >= 0))
            .chunks(BLOBS_PER_STATEMENT)
        {
            let rows: Vec<(Vec<u8>,)> =
                self.run_on_reader(|tx| evictable_statement(tx, scope, claims)).await?;
            for (id,) in rows {
                evictable.push(parse_blob_id(&id)?);
            }
        }
        Ok(evictable)
    }

    /// Runs one statement on a reader.
    async fn run_on_reader<T>(
        &self,
        statement: impl FnOnce(&Tx) -> Statement + Send,
    ) -> Result<Vec<T>, StoreError>
    where
        T: for<'r> sqlx::FromRow<'r, sqlx::any::AnyRow> + Send + Unpin,
    {
        self.in_time(async {
            let mut tx = self.begin_index_scan_snapshot().await?;
            Ok(statement(&tx).build_as().fetch_all(&mut *tx).await?)
        })
        .await
    }
}

pub(super) fn matching_blobs_statement(tx: &Tx, selector: &Selector, ids: &[BlobId]) -> Statement {
    let mut select = Statement::new(tx, "WITH a (place, behind) AS (VALUES ");
    select.rows(ids, |row, id| {
        row.bind(id.as_bytes().to_vec()).bind(content_id_upper_bound(id));
    });
    select.push(") SELECT a.place, (SELECT b.received_at_ms").push(BLOB_ROWS_OPEN_SQL);
    exclude_linked_content(&mut select, &selector.reach);
    select.push(HAS_FILE_OPEN_SQL);
    push_file_conditions(&mut select, selector);
    select.push(HAS_FILE_CLOSE_SQL).push(BLOB_ROWS_CLOSE_SQL).push(" FROM a");
    select
}

pub(super) fn evictable_statement(
    tx: &Tx,
    scope: &VaultScope,
    claims: &[(&BlobId, &i64)],
) -> Statement {
    let mut select = Statement::new(tx, "WITH a (place, behind, since) AS (VALUES ");
    select.rows(claims, |row, (id, since)| {
        row.bind(id.as_bytes().to_vec()).bind(content_id_upper_bound(id)).bind(**since);
    });
    select
        .push(SELECT_UNPROTECTED_BLOBS)
        .push(BLOB_ROWS_OPEN_SQL)
        .push(PREVENTS_EVICTION_SQL)
        .push(HAS_FILE_OPEN_SQL);
    select.push(" AND NOT (1 = 1");
    restrict_to_scope(&mut select, scope);
    select.push(")").push(HAS_FILE_CLOSE_SQL).push(BLOB_ROWS_CLOSE_SQL).push(" IS NULL");
    select
}

/// Returns the blobs to purge after a deletion. Content that another file still has stays cached, and so does a quilt that holds
/// another owner's files.
pub(crate) async fn find_unused_blobs(
    tx: &mut Tx,
    released: &[UnreferencedVaultContent],
) -> Result<Vec<BlobId>, StoreError> {
    lock_released_blobs(tx, released).await?;
    let mut candidates = BTreeMap::new();
    for released in released.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT content FROM blobs WHERE content IN ");
        select.list(released.iter().map(|it| it.content.to_vec()));
        let still_used: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut **tx).await?;
        for it in released.iter().filter(|it| !still_used.contains(&it.content.to_vec())) {
            // An import has no claim: every pin and every other row takes precedence.
            let (owner, since) = it.uploaded_at_ms.map_or(("", i64::MAX), |at| (&it.owner, at));
            candidates.entry((it.content.blob(), owner)).or_insert(since);
        }
    }
    let mut unused = BTreeSet::new();
    for candidates in Vec::from_iter(candidates).chunks(BLOBS_PER_STATEMENT) {
        disable_jit(tx).await?;
        let select = unused_blobs_statement(tx, candidates).build_scalar::<Vec<u8>>();
        for id in select.fetch_all(&mut **tx).await? {
            unused.insert(parse_blob_id(&id)?);
        }
    }
    Ok(unused.into_iter().collect())
}

/// Waits for other transactions that released the same blobs. Otherwise each would see the other's row, and neither would purge.
async fn lock_released_blobs(
    tx: &mut Tx,
    released: &[UnreferencedVaultContent],
) -> Result<(), StoreError> {
    if released.is_empty() || !is_postgres(tx) {
        return Ok(());
    }
    let key = |it: &UnreferencedVaultContent| {
        let [high, low, ..] = *it.content.blob().as_bytes();
        FIRST_CONTENT_LOCK_KEY + i64::from(u16::from_be_bytes([high, low]) % CONTENT_LOCK_COUNT)
    };
    let mut lock = Statement::new(tx, "SELECT COUNT(pg_advisory_xact_lock(a.k)) FROM (VALUES ");
    lock.rows(released.iter().map(key).collect::<BTreeSet<_>>(), |row, key| {
        row.bind(key);
    });
    lock.push(") a (k)");
    lock.build().execute(&mut **tx).await?;
    Ok(())
}

pub(super) fn unused_blobs_statement(tx: &Tx, candidates: &[((BlobId, &str), i64)]) -> Statement {
    let mut select = Statement::new(tx, "WITH a (place, behind, owner, since) AS (VALUES ");
    select.rows(candidates, |row, ((id, owner), since)| {
        row.bind(id.as_bytes().to_vec())
            .bind(content_id_upper_bound(id))
            .bind((*owner).to_owned())
            .bind(*since);
    });
    // `b.owner` only spares the lookups for the owner's own rows. It is out of date after a vault changes hands.
    select
        .push(SELECT_UNPROTECTED_BLOBS)
        .push(BLOB_ROWS_OPEN_SQL)
        .push(" AND b.owner <> a.owner")
        .push(PREVENTS_EVICTION_SQL);
    select
        .push(HAS_FILE_OPEN_SQL)
        .push(" AND v.owner <> a.owner")
        .push(HAS_FILE_CLOSE_SQL)
        .push(BLOB_ROWS_CLOSE_SQL);
    select.push(" IS NULL");
    select
}
