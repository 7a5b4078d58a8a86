//! Uploads that were received in plain text, and whose vault got server-side encryption before they were sent.
//!
//! [`Store::begin_attempt`] rejects them. The publishing job encrypts each into a new spool entry, and moves its versions there.

use sqlx::AnyConnection;
use wcdn_proto::RemovalTarget;

use super::{
    attempts,
    blob_key::{BlobKey, is_split},
    pending::PendingBlob,
    split,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    db::states::with_states,
    files::{
        delete::delete_unreferenced_blob_rows,
        model::{Encryption, ReceivedBlob},
        names,
    },
    jobs::FencingToken,
    now_ms, sql,
    uploads::release,
};

impl Store {
    /// Returns whether a block covers an upload. It would not cover the IDs of a new ciphertext.
    pub async fn is_upload_blocked(&self, key: BlobKey) -> Result<bool, StoreError> {
        is_blocked(&mut *self.readers.acquire().await?, key).await
    }

    /// Moves the plain versions that one encrypted vault has of an upload to its ciphertext, whose spool entry must be durable.
    ///
    /// Does nothing if the upload has been stored, deleted, blocked or moved to a plain vault. It is safe to repeat.
    pub async fn replace_with_ciphertext(
        &self,
        fence: FencingToken,
        plain: &PendingBlob,
        ciphertext: &ReceivedBlob,
        encryption: &Encryption,
    ) -> Result<(), StoreError> {
        // With the log locked, a concurrent block is either seen here, or sees the ciphertext as an alias.
        self.log_transaction(fence, |mut tx, _| async {
            let Some(vault) = lock_encrypted_vault(&mut tx, plain.id).await? else {
                return Ok(Rollback(()));
            };
            let key = BlobKey::from(ciphertext.id);
            if is_blocked(&mut tx, plain.id).await?
                || !insert_ciphertext_row(&mut tx, &vault, plain, ciphertext).await?
                || !move_versions(&mut tx, &vault, plain.id, key, encryption).await?
            {
                return Ok(Rollback(()));
            }
            if is_split(&ciphertext.id, &ciphertext.digest) {
                split::mark_whole(&mut tx, key).await?;
            }
            let abandoned = plain.quilt.unwrap_or(plain.id.blob());
            attempts::charge_unconfirmed_purchases(&mut tx, &abandoned, &vault, &[key]).await?;
            attempts::charge_unconfirmed_parts(&mut tx, plain.id, &vault, key).await?;
            delete_unreferenced_blob_rows(&mut tx, &[&plain.id.to_vec()]).await?;
            release::enqueue(&mut tx, &[&plain.spool]).await?;
            enqueue_names(&mut tx, &vault, key).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Locks an encrypted vault that has a plain version of a row, and returns its ID. Only older rows have several vaults.
async fn lock_encrypted_vault(tx: &mut Tx, key: BlobKey) -> Result<Option<String>, StoreError> {
    let lock = sqlx::query_scalar(
        "UPDATE vaults SET files = files WHERE id = (SELECT v.id FROM versions r \
         CROSS JOIN files f CROSS JOIN vaults v WHERE r.blob = $1 AND r.key_id IS NULL \
         AND f.id = r.file AND v.id = f.vault AND v.server_side_encryption = 1 LIMIT 1) RETURNING id",
    );
    Ok(lock.bind(key.to_vec()).fetch_optional(&mut **tx).await?)
}

async fn is_blocked(connection: &mut AnyConnection, key: BlobKey) -> Result<bool, StoreError> {
    let select = sqlx::query_as("SELECT content, cid FROM blobs WHERE id = $1").bind(key.to_vec());
    let row: Option<(Vec<u8>, String)> = select.fetch_optional(&mut *connection).await?;
    let Some((content, cid)) = row else { return Ok(false) };
    let ipfs_id = cid.parse().map(|cid| RemovalTarget::Ipfs(cid).id().to_vec());
    let select = sqlx::query(
        "SELECT cid FROM blocks WHERE content IN ($1, $2, $3) \
         UNION ALL SELECT cid FROM blocks WHERE matching_cid <> '' AND matching_cid = $4",
    )
    .bind(key.blob().as_bytes().to_vec())
    .bind(content)
    .bind(ipfs_id.unwrap_or_default())
    .bind(cid);
    Ok(select.fetch_optional(connection).await?.is_some())
}

/// Queues the ciphertext with the term, batch deadline and costs of the plain row. Returns false if that row has changed.
async fn insert_ciphertext_row(
    tx: &mut Tx,
    vault: &str,
    plain: &PendingBlob,
    ciphertext: &ReceivedBlob,
) -> Result<bool, StoreError> {
    let insert = sqlx::query(with_states!(
        "INSERT INTO blobs (id, length, digest, cid, chunk_hashes, spool, next_at_ms, vault, owner, \
         media_type, state, content, epochs, batches, received_at_ms, cost_frost, estimated_cost_frost, \
         attempts, asked, problem, publisher, object, end_epoch, certified_at_ms, served, \
         extend_epochs, own_epochs) \
         SELECT $1, $2, $3, $4, $5, $6, $7, v.id, v.owner, 'application/octet-stream', {blob.received}, \
         CASE WHEN LENGTH(b.content) = 32 AND b.batches = 0 THEN $1 ELSE $8 END, b.epochs, b.batches, \
         b.received_at_ms, b.cost_frost, b.estimated_cost_frost, 0, '', '', '', '', 0, 0, '', \
         b.extend_epochs, b.own_epochs \
         FROM blobs b CROSS JOIN vaults v WHERE b.id = $9 AND b.spool = $10 \
         AND b.state <> {blob.certified} AND v.id = $11 ON CONFLICT (id) DO NOTHING"
    ))
    .bind(ciphertext.id.as_bytes().to_vec())
    .bind(sql(ciphertext.length))
    .bind(&ciphertext.digest[..])
    .bind(ciphertext.cid.as_ref().map(ToString::to_string).unwrap_or_default())
    .bind(&ciphertext.chunk_hashes[..])
    .bind(&ciphertext.spool)
    .bind(sql(now_ms()))
    .bind(Vec::<u8>::new())
    .bind(plain.id.to_vec())
    .bind(&plain.spool)
    .bind(vault);
    Ok(insert.execute(&mut **tx).await?.rows_affected() > 0)
}

/// Gives a vault's plain versions of the row `from` the row `to` and its key. Returns whether there were any.
async fn move_versions(
    tx: &mut Tx,
    vault: &str,
    from: BlobKey,
    to: BlobKey,
    encryption: &Encryption,
) -> Result<bool, StoreError> {
    let update = sqlx::query(
        "UPDATE versions SET blob = $1, key_id = $2, master_key_id = $3, wrapped_key = $4, \
         plain_size = $5, plain_digest = $6, plain_cid = $7 WHERE blob = $8 AND key_id IS NULL \
         AND (SELECT f.vault FROM files f WHERE f.id = versions.file) = $9",
    )
    .bind(to.to_vec())
    .bind(&encryption.key.id)
    .bind(&encryption.key.master_key_id)
    .bind(&encryption.key.bytes[..])
    .bind(sql(encryption.size))
    .bind(&encryption.digest[..])
    .bind(encryption.cid.as_ref().map(ToString::to_string))
    .bind(from.to_vec())
    .bind(vault);
    Ok(update.execute(&mut **tx).await?.rows_affected() > 0)
}

/// Queues the names of a row's files like those of an overwrite, because edges still read the plain entry.
async fn enqueue_names(tx: &mut Tx, vault: &str, key: BlobKey) -> Result<(), StoreError> {
    let select = sqlx::query_scalar(
        "SELECT f.name FROM versions r CROSS JOIN files f \
         WHERE r.blob = $1 AND f.id = r.file AND f.trashed_at_ms = 0",
    );
    let found: Vec<Vec<u8>> = select.bind(key.to_vec()).fetch_all(&mut **tx).await?;
    let found = Vec::from_iter(found.iter().map(Vec::as_slice));
    names::enqueue_files(tx, vault, &found).await
}
