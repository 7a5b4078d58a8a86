//! The expiry of imports that are not renewed. Their owner can extend or delete them, so the recorded end is only the latest reading.

use std::collections::BTreeMap;

use wcdn_proto::{BlobId, ObjectId};

use super::{losses, parts};
use crate::{
    Commit, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::{availability, names},
    jobs::FencingToken,
    publishing::{
        CORRUPT_BLOB_ERROR, content_id_upper_bound,
        live_version::{imported_object, is_unrenewed_import},
    },
    sql,
    vaults::model::VaultId,
};

/// The expiry of an imported blob or quilt that is on Walrus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImportExpiry {
    pub blob: BlobId,
    /// The epoch at whose start the blob expires; 0 if unknown.
    pub end_epoch: u32,
    pub object: Option<ObjectId>,
    /// Whether `end_epoch` was read from `object`. An object that has not been read never replaces another.
    pub is_object_read: bool,
    pub next_check_ms: u64,
}

/// The rows of one imported blob or quilt that have the same recorded expiry, and are due for a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueImport {
    pub blob: BlobId,
    /// 0 if unknown.
    pub end_epoch: u32,
    /// The ID of the Sui object, or empty.
    pub object: String,
    /// False if the rows are renewed, or no file uses them.
    pub needs_check: bool,
    keys: Vec<Vec<u8>>,
}

/// The result of checking a [`DueImport`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckedExpiry {
    /// 0 if unknown.
    pub end_epoch: u32,
    pub keeps_object: bool,
    /// Whether the blob has expired or was deleted.
    pub is_gone: bool,
    pub next_check_ms: u64,
}

from_row! {
    struct DueRow {
        id: Vec<u8>,
        content: Vec<u8>,
        end_epoch: i64,
        object: String,
        needs_check: i64,
    }
}

/// Time that an import has to record the expiry itself.
const FIRST_CHECK_DELAY_MS: u64 = 60_000;

/// Number of rows that one transaction makes due. Other writers wait during it.
const SCHEDULE_BATCH_SIZE: u32 = 1_000;

/// Records an expiry for the files of a vault that are in the blob. Expired ones become available again.
pub(crate) async fn record(
    tx: &mut Tx,
    vault: &VaultId,
    expiry: &ImportExpiry,
) -> Result<(), StoreError> {
    // A blob lasts as long as its longest object, so the later end is kept.
    let update = sqlx::query_as(with_states!(concat!(
        "UPDATE blobs AS b SET expiry_check_ms = $1, object = CASE WHEN $2 <> '' \
         AND (b.object = '' OR b.state = {blob.expired} OR ($4 = 1 AND $3 >= b.end_epoch)) \
         THEN $2 ELSE b.object END, end_epoch = CASE WHEN b.state = {blob.expired} \
         OR b.end_epoch < $3 THEN $3 ELSE b.end_epoch END \
         WHERE b.content >= $5 AND b.content < $6 AND CASE WHEN b.vault = $7 \
         AND b.state IN ({blob.certified}, {blob.expired}) AND b.split_of IS NULL \
         AND (b.publisher = '' OR $2 = '') THEN 1 ELSE 0 END = 1 AND ",
        is_unrenewed_import!(),
        " RETURNING id, CAST(CASE WHEN state = {blob.expired} THEN 1 ELSE 0 END AS BIGINT)"
    )));
    let rows: Vec<(Vec<u8>, i64)> = update
        .bind(sql(expiry.next_check_ms.max(1)))
        .bind(expiry.object.map(|object| object.to_string()).unwrap_or_default())
        .bind(i64::from(expiry.end_epoch))
        .bind(i64::from(expiry.is_object_read))
        .bind(expiry.blob.as_bytes().to_vec())
        .bind(content_id_upper_bound(&expiry.blob))
        .bind(vault.to_string())
        .fetch_all(&mut **tx)
        .await?;
    let expired = Vec::from_iter(rows.into_iter().filter(|row| row.1 != 0).map(|row| row.0));
    if expired.is_empty() {
        return Ok(());
    }
    let unavailable = availability::find_unavailable_files(tx, &expired).await?;
    availability::advance_dates(tx, &unavailable).await?;
    let mut revive = Statement::new(
        tx,
        with_states!(
            "UPDATE blobs SET state = {blob.certified}, recoverable = 0, missing = 0 WHERE id IN "
        ),
    );
    revive.list(expired.iter().cloned());
    revive.build().execute(&mut **tx).await?;
    names::enqueue_for_blobs(tx, &expired).await.map(drop)
}

/// Forgets an object and its end, so that another object of the same blob can be recorded even if it ends earlier.
pub(crate) async fn forget_object(
    tx: &mut Tx,
    vault: &VaultId,
    blob: &BlobId,
    object: &ObjectId,
) -> Result<(), StoreError> {
    let update = sqlx::query(concat!(
        "UPDATE blobs AS b SET object = '', end_epoch = 0 WHERE b.content >= $1 \
         AND b.content < $2 AND CASE WHEN b.vault = $3 THEN ",
        imported_object!(),
        " ELSE '' END = $4"
    ));
    let update = update.bind(blob.as_bytes().to_vec()).bind(content_id_upper_bound(blob));
    update.bind(vault.to_string()).bind(object.to_string()).execute(&mut **tx).await?;
    Ok(())
}

/// Updates the rows, unless an import or a renewal has changed them since they were read. Returns those that it updated.
async fn apply_check(
    tx: &mut Tx,
    import: &DueImport,
    checked: CheckedExpiry,
) -> Result<Vec<Vec<u8>>, StoreError> {
    let mut update = Statement::new(tx, "UPDATE blobs AS b SET expiry_check_ms = ");
    update.bind(sql(checked.next_check_ms)).set("end_epoch", i64::from(checked.end_epoch));
    if !checked.keeps_object && !import.object.is_empty() {
        update.push(", object = ''");
    }
    if checked.is_gone {
        update.push(with_states!(", state = {blob.expired}, recoverable = 0"));
    }
    // The CASE keeps the planner from reading a whole cohort.
    update.push(with_states!(concat!(
        " WHERE CASE WHEN b.state = {blob.certified} AND LENGTH(b.digest) = 0 AND ",
        imported_object!(),
        " = "
    )));
    update.bind(import.object.clone()).push(" AND b.end_epoch = ");
    update.bind(i64::from(import.end_epoch)).push(" THEN 1 ELSE 0 END = 1 AND b.id IN ");
    update.list(import.keys.iter().cloned()).push(" RETURNING id");
    Ok(update.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?)
}

impl Store {
    /// Records the expiry of imported blobs.
    pub async fn record_import_expiry(
        &self,
        vault: &VaultId,
        blobs: &[ImportExpiry],
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            for expiry in blobs {
                record(&mut tx, vault, expiry).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the imports whose check is due, from up to `rows` rows.
    pub async fn due_imports(&self, now_ms: u64, rows: u32) -> Result<Vec<DueImport>, StoreError> {
        let select = sqlx::query_as(with_states!(concat!(
            "SELECT b.id, b.content, b.end_epoch, ",
            imported_object!(),
            " AS object, CAST(CASE WHEN ",
            is_unrenewed_import!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS needs_check FROM blobs b \
             WHERE b.state = {blob.certified} AND LENGTH(b.digest) = 0 AND LENGTH(b.content) > 0 \
             AND b.expiry_check_ms <= $1 AND CASE WHEN b.expiry_check_ms > 0 \
             OR b.certified_at_ms < $2 THEN 1 ELSE 0 END = 1 ORDER BY b.expiry_check_ms LIMIT $3"
        )));
        let due: Vec<DueRow> = select
            .bind(sql(now_ms))
            .bind(sql(now_ms.saturating_sub(FIRST_CHECK_DELAY_MS)))
            .bind(i64::from(rows))
            .fetch_all(&self.readers)
            .await?;
        let mut groups = BTreeMap::<(BlobId, u32, String, bool), Vec<Vec<u8>>>::new();
        for row in due {
            let blob = row.content.first_chunk::<32>().ok_or(CORRUPT_BLOB_ERROR)?;
            let end_epoch = u32::try_from(row.end_epoch).map_err(|_| CORRUPT_BLOB_ERROR)?;
            let group = (BlobId::from_bytes(*blob), end_epoch, row.object, row.needs_check != 0);
            groups.entry(group).or_default().push(row.id);
        }
        let imports = groups.into_iter().map(|((blob, end_epoch, object, needs_check), keys)| {
            DueImport { blob, end_epoch, object, needs_check, keys }
        });
        Ok(imports.collect())
    }

    /// Records the results of checks, and expires the files whose blob is gone.
    pub async fn record_expiry_checks(
        &self,
        fence: FencingToken,
        checks: &[(DueImport, CheckedExpiry)],
    ) -> Result<(), StoreError> {
        self.unbounded_transaction(fence, |mut tx| async {
            let (mut expired, mut changed) = (Vec::new(), Vec::new());
            for (import, checked) in checks {
                let updated = apply_check(&mut tx, import, *checked).await?;
                if checked.is_gone {
                    expired.extend(updated);
                }
                if checked.end_epoch != import.end_epoch {
                    changed.push(import.blob);
                }
            }
            parts::update_files(&mut tx, &changed).await?;
            names::enqueue_for_blobs(&mut tx, &expired).await?;
            losses::record_expiry(&mut tx, &expired).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Makes the imports whose recorded end is `epoch` or earlier due for a check.
    pub(super) async fn schedule_checks_of_ended_imports(
        &self,
        fence: FencingToken,
        epoch: u32,
    ) -> Result<(), StoreError> {
        let update = || {
            let update = sqlx::query(with_states!(
                "UPDATE blobs SET expiry_check_ms = 1 WHERE id IN (SELECT id FROM blobs \
                 WHERE state = {blob.certified} AND end_epoch > 0 AND end_epoch <= $1 \
                 AND expiry_check_ms > 1 LIMIT $2)"
            ));
            update.bind(i64::from(epoch)).bind(i64::from(SCHEDULE_BATCH_SIZE))
        };
        while self.execute(fence, update).await? == u64::from(SCHEDULE_BATCH_SIZE) {}
        Ok(())
    }
}
