//! Who first stored a blob. Only content that this deployment first stored can be withdrawn from edges.
//!
//! The verdict is reached when a blob is first seen, so importing, renewing or uploading someone else's blob never makes it ours.

use std::collections::BTreeSet;

use sqlx::AnyConnection;
use wcdn_proto::BlobId;

use super::changes;
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    jobs::fence::FencingToken,
    publishing::{content_id_upper_bound, epoch::saved_clock},
};

/// Closes a subquery over the rows `b` that have the blob `a.id`, or a patch of it.
const OF_BLOB: &str = " FROM blobs b WHERE b.content >= a.id AND b.content < a.upper_id)";

impl Store {
    /// Records whether Walrus may have had a blob just before a request to store it.
    pub async fn record_prior_storage(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        was_stored: bool,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async move {
            let epoch = saved_clock(&mut tx).await?.map_or(0, |clock| clock.epoch);
            // The copy on Walrus may be the one that another vault's upload is buying.
            sqlx::query(with_states!(
                "INSERT INTO blob_provenance (id, provenance, end_epoch) VALUES ($1, \
                 CASE WHEN $2 = 1 THEN {provenance.foreign} ELSE {provenance.claimed} END, $3) \
                 ON CONFLICT (id) DO UPDATE SET provenance = excluded.provenance, \
                 end_epoch = excluded.end_epoch \
                 WHERE blob_provenance.provenance <> {provenance.first} AND NOT EXISTS \
                 (SELECT 1 FROM unconfirmed_purchases u WHERE u.blob >= $1 AND u.blob < $4)"
            ))
            .bind(blob.as_bytes().to_vec())
            .bind(i64::from(was_stored))
            .bind(i64::from(epoch) + 1)
            .bind(content_id_upper_bound(blob))
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns whether this deployment was the first to store a blob or quilt.
    pub async fn is_first_stored(&self, blob: &BlobId) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(
            "SELECT id FROM blob_provenance WHERE id = $1 AND provenance = {provenance.first}"
        ));
        Ok(select.bind(blob.as_bytes().to_vec()).fetch_optional(&self.readers).await?.is_some())
    }

    /// Returns those of `blobs` that this deployment first stored or is storing, and those that it uploaded or renewed for `tenant`.
    ///
    /// Another tenant's upload of someone else's blob does not count, because it must not restrict that blob.
    pub async fn blobs_stored_here(
        &self,
        blobs: &[BlobId],
        tenant: &str,
    ) -> Result<BTreeSet<BlobId>, StoreError> {
        let mut stored = BTreeSet::new();
        for blobs in blobs.chunks(ROWS) {
            let mut connection = self.readers.acquire().await?;
            let mut select = with_blobs(&connection, blobs);
            // A purchase or an upload that has no verdict yet counts as ours.
            select.push(with_states!(
                " SELECT a.id FROM a WHERE COALESCE(\
                 (SELECT p.provenance FROM blob_provenance p WHERE p.id = a.id), \
                 (SELECT {provenance.claimed} FROM unconfirmed_purchases u \
                 WHERE u.blob >= a.id AND u.blob < a.upper_id LIMIT 1), \
                 (SELECT {provenance.claimed} FROM blobs b WHERE b.content >= a.id \
                 AND b.content < a.upper_id AND LENGTH(b.digest) > 0 LIMIT 1), \
                 {provenance.foreign}) <> {provenance.foreign} \
                 OR (SELECT 1 FROM blobs b WHERE b.content >= a.id AND b.content < a.upper_id \
                 AND (LENGTH(b.digest) > 0 OR b.publisher <> '') \
                 AND COALESCE((SELECT v.owner FROM vaults v WHERE v.id = b.vault), b.owner) = "
            ));
            select.bind(tenant).push(" LIMIT 1) IS NOT NULL");
            let ids: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *connection).await?;
            stored.extend(ids.iter().filter_map(|id| BlobId::try_from(&id[..]).ok()));
        }
        Ok(stored)
    }
}

/// Records that this deployment has stored or renewed a blob. Call it before the blob's files are indexed.
pub(crate) async fn record_certification(
    tx: &mut Tx,
    blob: &BlobId,
    end_epoch: u32,
) -> Result<(), StoreError> {
    let id = blob.as_bytes().to_vec();
    let extend =
        sqlx::query("UPDATE blob_provenance SET end_epoch = $1 WHERE id = $2 AND end_epoch < $1");
    extend.bind(i64::from(end_epoch)).bind(id.clone()).execute(&mut **tx).await?;
    let confirm = sqlx::query(with_states!(
        "UPDATE blob_provenance SET provenance = {provenance.first} \
         WHERE id = $1 AND provenance = {provenance.claimed}"
    ));
    if confirm.bind(id.clone()).execute(&mut **tx).await?.rows_affected() > 0 {
        changes::enqueue(tx, BTreeSet::from([(id, String::new())])).await?;
    }
    Ok(())
}

/// Decides for those of these stored blobs that have no verdict: imports, uploads by an older control plane, and the results of repacking or
/// encrypting. Such a blob is ours if a publisher created a Sui object for an upload, or if we paid for it as a quilt. Tusky's quilts cost
/// nothing, and can hold other people's files.
pub(super) async fn infer(tx: &mut Tx, blobs: BTreeSet<BlobId>) -> Result<(), StoreError> {
    for blobs in Vec::from_iter(blobs).chunks(ROWS) {
        let mut insert = with_blobs(tx, blobs);
        insert.push(with_states!(
            " INSERT INTO blob_provenance (id, provenance, end_epoch) SELECT a.id, \
             COALESCE((SELECT {provenance.first} FROM blobs b WHERE b.content >= a.id \
             AND b.content < a.upper_id AND b.state IN ({blob.certified}, {blob.expired}) \
             AND LENGTH(b.digest) > 0 \
             AND (b.object <> '' OR (LENGTH(b.content) > 32 AND b.cost_frost > 0)) LIMIT 1), \
             {provenance.foreign}), COALESCE((SELECT MAX(b.end_epoch)"
        ));
        insert.push(OF_BLOB).push(with_states!(
            ", 0) FROM a WHERE (SELECT p.provenance FROM blob_provenance p WHERE p.id = a.id \
             AND p.provenance <> {provenance.claimed}) IS NULL ON CONFLICT (id) DO UPDATE \
             SET provenance = excluded.provenance, end_epoch = excluded.end_epoch \
             RETURNING id, CAST(CASE WHEN provenance = {provenance.first} THEN 1 ELSE 0 END AS BIGINT)"
        ));
        let decided: Vec<(Vec<u8>, i64)> = insert.build_as().fetch_all(&mut **tx).await?;
        let mut changed = BTreeSet::new();
        for (id, is_first) in decided {
            changed.extend((is_first == 1).then_some((id, String::new())));
        }
        changes::enqueue(tx, changed).await?;
    }
    Ok(())
}

/// Examines up to `limit` blobs that ended before `epoch`, and forgets those that no file has.
pub(super) async fn prune(tx: &mut Tx, epoch: u32, limit: u16) -> Result<(), StoreError> {
    let postpone = sqlx::query_scalar(
        "UPDATE blob_provenance SET end_epoch = $1 WHERE id IN (SELECT id FROM blob_provenance \
         WHERE end_epoch < $1 ORDER BY end_epoch LIMIT $2) RETURNING id",
    );
    let ended: Vec<Vec<u8>> =
        postpone.bind(i64::from(epoch)).bind(i64::from(limit)).fetch_all(&mut **tx).await?;
    let ended = Vec::from_iter(ended.iter().filter_map(|id| BlobId::try_from(&id[..]).ok()));
    if ended.is_empty() {
        return Ok(());
    }
    let mut select = with_blobs(tx, &ended);
    select.push(" SELECT a.id FROM a WHERE (SELECT MIN(b.state)");
    select.push(OF_BLOB).push(" IS NULL");
    let unused: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut **tx).await?;
    let mut changed = BTreeSet::new();
    for id in unused {
        let Ok(blob) = BlobId::try_from(&id[..]) else { continue };
        // These rows belong to pruned versions, and to files that were deleted from the trash.
        let delete = sqlx::query_as(
            "DELETE FROM file_ids WHERE content >= $1 AND content < $2 RETURNING id, vault",
        );
        let delete = delete.bind(id.clone()).bind(content_id_upper_bound(&blob));
        let keys: Vec<changes::EntryKey> = delete.fetch_all(&mut **tx).await?;
        changed.extend(keys);
        let delete = sqlx::query("DELETE FROM blob_provenance WHERE id = $1");
        delete.bind(id.clone()).execute(&mut **tx).await?;
        changed.insert((id, String::new()));
    }
    changes::enqueue(tx, changed).await
}

/// Starts a statement with the table `a`: for each blob, the range of its content IDs.
fn with_blobs(connection: &AnyConnection, blobs: &[BlobId]) -> Statement {
    let mut statement = Statement::new(connection, "WITH a (id, upper_id) AS (VALUES ");
    statement.rows(blobs, |row, blob| {
        row.bind(blob.as_bytes().to_vec()).bind(content_id_upper_bound(blob));
    });
    statement.push(")");
    statement
}
