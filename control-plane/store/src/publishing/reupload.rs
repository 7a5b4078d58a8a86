//! Batched files that are uploaded again after their quilt has expired. They join a new quilt, and their old patch IDs follow them.

use wcdn_proto::{BlobId, QuiltPatchId};

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey, content_id_upper_bound, pending::PendingBlob};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::{etag, log_change::PatchMove, names},
    jobs::FencingToken,
    now_ms, sql,
};

from_row! {
    struct MoveRow {
        id: Vec<u8>,
        vault: String,
        patch: Vec<u8>,
        content: Vec<u8>,
    }
}

impl Store {
    /// Detaches an upload from its quilt if that has expired by the confirmed `epoch`, so that the upload is stored from the spool.
    /// Returns whether it did.
    pub async fn leave_expired_quilt(
        &self,
        fence: FencingToken,
        upload: &PendingBlob,
        epoch: u32,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let patch: Option<Vec<u8>> = sqlx::query_scalar(with_states!(
                "UPDATE blobs SET state = {blob.received}, served = '', problem = '', \
                 attempts = 0, cost_frost = 0, estimated_cost_frost = 0, received_at_ms = $4, \
                 next_at_ms = $4 WHERE id = $1 AND spool = $2 AND state = {blob.certified} \
                 AND LENGTH(content) > 32 AND end_epoch BETWEEN 1 AND $3 RETURNING content"
            ))
            .bind(upload.id.to_vec())
            .bind(&upload.spool)
            .bind(i64::from(epoch))
            .bind(sql(now_ms()))
            .fetch_optional(&mut *tx)
            .await?;
            let Some(patch) = patch else { return Ok(Rollback(false)) };
            let record = sqlx::query(
                "INSERT INTO former_patches (patch, blob) VALUES ($1, $2) ON CONFLICT DO NOTHING",
            );
            record.bind(patch).bind(upload.id.to_vec()).execute(&mut *tx).await?;
            etag::keep_patch_ids(&mut tx, &[upload.id.to_vec()]).await?;
            let clear = sqlx::query("UPDATE blobs SET content = $1 WHERE id = $2");
            clear.bind(Vec::<u8>::new()).bind(upload.id.to_vec()).execute(&mut *tx).await?;
            names::enqueue_for_blobs(&mut tx, &[upload.id.to_vec()]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

/// Records the patch ID of a failed or recoverable row, before an upload clears it.
pub(super) async fn record_former_patch(tx: &mut Tx, key: BlobKey) -> Result<(), StoreError> {
    let insert = sqlx::query(with_states!(
        "INSERT INTO former_patches (patch, blob) SELECT content, id FROM blobs WHERE id = $1 \
         AND (state = {blob.failed} OR (state = {blob.expired} AND recoverable = 1)) \
         AND LENGTH(content) > 32 ON CONFLICT DO NOTHING"
    ));
    let inserted = insert.bind(key.to_vec()).execute(&mut **tx).await?;
    if inserted.rows_affected() > 0 {
        etag::keep_patch_ids(tx, &[key.to_vec()]).await?;
    }
    Ok(())
}

/// Returns the moves from the former patch IDs of these newly certified rows. Deletes a former ID that is current again, which
/// happens if the same files form the same quilt.
pub(crate) async fn settle_moves(
    tx: &mut Tx,
    keys: &[Vec<u8>],
) -> Result<Vec<PatchMove>, StoreError> {
    let parse = |id: &[u8]| QuiltPatchId::try_from(id).map_err(|_| CORRUPT_BLOB_ERROR);
    let mut moves = Vec::new();
    for keys in keys.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            "SELECT b.id, b.vault, m.patch, b.content FROM former_patches m CROSS JOIN blobs b \
             WHERE b.id = m.blob AND LENGTH(b.content) > 32 AND m.blob IN ",
        );
        select.list(keys.iter().cloned());
        let rows: Vec<MoveRow> = select.build_as().fetch_all(&mut **tx).await?;
        for MoveRow { id, vault, patch, content } in rows {
            if patch == content {
                let delete =
                    sqlx::query("DELETE FROM former_patches WHERE patch = $1 AND blob = $2");
                delete.bind(patch).bind(id).execute(&mut **tx).await?;
            } else {
                let key = BlobKey::parse(&id).ok_or(CORRUPT_BLOB_ERROR)?;
                moves.push(PatchMove { key, vault, from: parse(&patch)?, to: parse(&content)? });
            }
        }
    }
    Ok(moves)
}

/// Omits the quilts with a former file that still waits for its new quilt, and will need the old one's pin.
pub(crate) async fn omit_awaited(
    tx: &mut Tx,
    quilts: &[BlobId],
) -> Result<Vec<BlobId>, StoreError> {
    let mut settled = Vec::new();
    for quilt in quilts {
        let select = sqlx::query(with_states!(
            "SELECT b.id FROM former_patches m CROSS JOIN blobs b WHERE m.patch > $1 AND m.patch < $2 \
             AND b.id = m.blob AND b.state < {blob.certified} LIMIT 1"
        ));
        let select = select.bind(quilt.as_bytes().to_vec()).bind(content_id_upper_bound(quilt));
        if select.fetch_optional(&mut **tx).await?.is_none() {
            settled.push(*quilt);
        }
    }
    Ok(settled)
}
