//! Assigns rows of `blobs` to vaults, so that deduplication never crosses a vault's boundary.
//!
//! Callers hold the lock of the vault, which serializes these functions for it.

use wcdn_proto::BlobId;

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey};
use crate::{
    StoreError, Tx,
    db::states::with_states,
    files::{
        model::{FileId, NewVersion},
        served::is_served_by_id,
    },
    now_ms, sql, vaults,
    vaults::model::{Vault, VaultAccessPolicy, VaultId},
};

/// Returns the vault's row for the bytes of a new version, creating it if necessary.
///
/// `current` is the row of the file's current version, if that has the same bytes. A new row is expired until
/// the caller updates it, unless the same owner has the bytes on Walrus as a blob of their own.
pub(crate) async fn ensure_blob_row(
    tx: &mut Tx,
    vault: &Vault,
    new: &NewVersion,
    current: Option<BlobKey>,
) -> Result<BlobKey, StoreError> {
    if let Some(key) = current {
        return assign_blob_row_to_vault(tx, key, vault).await;
    }
    let (start, end) = BlobKey::key_range(&new.blob.id);
    // An older row of another owner is not reused: its content may be a patch of that owner's quilt.
    let existing: Option<Vec<u8>> = sqlx::query_scalar(with_states!(
        "SELECT b.id FROM blobs b WHERE b.id >= $1 AND b.id < $2 AND b.split_of IS NULL \
         AND (b.vault = $3 OR (b.vault = '' AND b.owner = $4 AND EXISTS (SELECT 1 FROM versions r \
         JOIN files f ON f.id = r.file WHERE r.blob = b.id AND f.vault = $3))) \
         ORDER BY CASE WHEN b.state = {blob.certified} THEN 0 ELSE b.state END LIMIT 1"
    ))
    .bind(start)
    .bind(end)
    .bind(vault.id.as_str())
    .bind(&vault.settings.owner)
    .fetch_optional(&mut **tx)
    .await?;
    match existing {
        Some(key) => {
            assign_blob_row_to_vault(tx, BlobKey::parse(&key).ok_or(CORRUPT_BLOB_ERROR)?, vault)
                .await
        }
        None => create_blob_row(tx, vault, new).await,
    }
}

async fn create_blob_row(
    tx: &mut Tx,
    vault: &Vault,
    new: &NewVersion,
) -> Result<BlobKey, StoreError> {
    let plain = BlobKey::from(new.blob.id);
    let (start, end) = BlobKey::key_range(&new.blob.id);
    let others: Option<i64> =
        sqlx::query_scalar("SELECT state FROM blobs WHERE id >= $1 AND id < $2 LIMIT 1")
            .bind(start)
            .bind(end)
            .fetch_optional(&mut **tx)
            .await?;
    // The plain ID is preferred because older control planes can read it.
    if others.is_none() && insert_expired_row(tx, plain, vault, new).await? {
        return Ok(plain);
    }
    let key = BlobKey::random(new.blob.id);
    if !insert_expired_row(tx, key, vault, new).await? {
        return Err(CORRUPT_BLOB_ERROR);
    }
    certify_if_owner_already_paid(tx, key, vault).await?;
    Ok(key)
}

/// Inserts an expired row. Returns false if the key is taken.
async fn insert_expired_row(
    tx: &mut Tx,
    key: BlobKey,
    vault: &Vault,
    new: &NewVersion,
) -> Result<bool, StoreError> {
    let epochs = if new.blob.epochs == 0 { vault.settings.epochs } else { new.blob.epochs };
    let inserted = sqlx::query(with_states!(
        "INSERT INTO blobs (id, length, digest, owner, vault, media_type, state, spool, epochs, \
         batches, received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, \
         object, end_epoch, cost_frost, certified_at_ms, served, extend_epochs, own_epochs) \
         VALUES ($1, $2, $3, $4, $5, $6, \
         {blob.expired}, '', $7, 0, $8, $8, 0, '', '', $3, '', '', 0, 0, 0, '', $9, $9) \
         ON CONFLICT (id) DO NOTHING"
    ))
    .bind(key.to_vec())
    .bind(sql(new.blob.length))
    .bind(Vec::<u8>::new())
    .bind(&vault.settings.owner)
    .bind(vault.id.as_str())
    .bind(&new.media_type)
    .bind(i64::from(epochs))
    .bind(sql(now_ms()))
    .bind(i64::from(new.blob.epochs))
    .execute(&mut **tx)
    .await?;
    Ok(inserted.rows_affected() > 0)
}

/// Marks a new row as certified if its owner has paid for the same blob in another vault.
async fn certify_if_owner_already_paid(
    tx: &mut Tx,
    key: BlobKey,
    vault: &Vault,
) -> Result<(), StoreError> {
    let blob = key.blob();
    let paid: Option<(Vec<u8>, String, i64, i64)> = sqlx::query_as(with_states!(
        "SELECT b.digest, b.cid, b.end_epoch, b.certified_at_ms FROM blobs b \
         LEFT JOIN vaults v ON v.id = b.vault WHERE b.content = $1 AND b.state = {blob.certified} \
         AND LENGTH(b.digest) > 0 AND COALESCE(v.owner, b.owner) = $2 \
         ORDER BY b.end_epoch DESC LIMIT 1"
    ))
    .bind(&blob.as_bytes()[..])
    .bind(&vault.settings.owner)
    .fetch_optional(&mut **tx)
    .await?;
    let Some((digest, cid, end_epoch, certified_at_ms)) = paid else { return Ok(()) };
    sqlx::query(with_states!(
        "UPDATE blobs SET state = {blob.certified}, content = $1, digest = $2, cid = $3, \
         end_epoch = $4, certified_at_ms = $5 WHERE id = $6"
    ))
    .bind(&blob.as_bytes()[..])
    .bind(digest)
    .bind(cid)
    .bind(end_epoch)
    .bind(certified_at_ms)
    .bind(key.to_vec())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Gives a vault its own row for the versions that refer to `key`, copying the row if other vaults use it too.
async fn assign_blob_row_to_vault(
    tx: &mut Tx,
    key: BlobKey,
    vault: &Vault,
) -> Result<BlobKey, StoreError> {
    let row_vault: String =
        sqlx::query_scalar("UPDATE blobs SET state = state WHERE id = $1 RETURNING vault")
            .bind(key.to_vec())
            .fetch_one(&mut **tx)
            .await?;
    if row_vault == vault.id.as_str() {
        return Ok(key);
    }
    let claimed = sqlx::query(
        "UPDATE blobs SET vault = $1, owner = $2 WHERE id = $3 AND NOT EXISTS (SELECT 1 FROM \
         versions r JOIN files f ON f.id = r.file WHERE r.blob = $3 AND f.vault <> $1)",
    )
    .bind(vault.id.as_str())
    .bind(&vault.settings.owner)
    .bind(key.to_vec())
    .execute(&mut **tx)
    .await?;
    if claimed.rows_affected() > 0 {
        sqlx::query("UPDATE blobs SET vault = $1, owner = $2 WHERE split_of = $3")
            .bind(vault.id.as_str())
            .bind(&vault.settings.owner)
            .bind(key.to_vec())
            .execute(&mut **tx)
            .await?;
        return Ok(key);
    }
    let copy = BlobKey::random(key.blob());
    copy_row(tx, key, copy, None, vault).await?;
    let select = sqlx::query_scalar("SELECT id FROM blobs WHERE split_of = $1");
    let parts: Vec<Vec<u8>> = select.bind(key.to_vec()).fetch_all(&mut **tx).await?;
    for part in parts {
        let part = BlobKey::parse(&part).ok_or(CORRUPT_BLOB_ERROR)?;
        copy_row(tx, part, BlobKey::random(part.blob()), Some(copy), vault).await?;
    }
    // A client may also know the planned patch ID that the copy has left.
    sqlx::query(
        "INSERT INTO former_patches (patch, blob) SELECT patch, $1 FROM former_patches \
         WHERE blob = $2 UNION SELECT b.content, $1 FROM blobs b CROSS JOIN blobs c \
         WHERE b.id = $2 AND c.id = $1 AND b.content <> c.content",
    )
    .bind(copy.to_vec())
    .bind(key.to_vec())
    .execute(&mut **tx)
    .await?;
    sqlx::query(
        "UPDATE versions SET blob = $1 WHERE blob = $2 \
         AND EXISTS (SELECT 1 FROM files f WHERE f.id = versions.file AND f.vault = $3)",
    )
    .bind(copy.to_vec())
    .bind(key.to_vec())
    .bind(vault.id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(copy)
}

/// Copies the row `key` into a vault. The copy of a part belongs to the row `split_of`.
async fn copy_row(
    tx: &mut Tx,
    key: BlobKey,
    copy: BlobKey,
    split_of: Option<BlobKey>,
    vault: &Vault,
) -> Result<(), StoreError> {
    // Both rows may name the same spool entry, which stays until neither needs it. The copy leaves a quilt that is
    // not stored yet.
    sqlx::query(with_states!(concat!(
        "INSERT INTO blobs (id, vault, owner, length, digest, cid, media_type, state, spool, \
         retained, epochs, batches, received_at_ms, next_at_ms, attempts, asked, problem, content, \
         publisher, object, end_epoch, cost_frost, estimated_cost_frost, certified_at_ms, served, \
         preload_skipped, chunk_hashes, walrus_length, recoverable, is_split, split_offset, \
         split_epochs, extend_epochs, own_epochs, skips_renewal, split_of) \
         SELECT $1, $2, $3, length, digest, cid, media_type, state, spool, retained, \
         CASE WHEN vault = '' THEN $6 ELSE epochs END, batches, received_at_ms, next_at_ms, 0, '', \
         problem, CASE WHEN NOT ",
        is_served_by_id!(),
        " AND LENGTH(content) > 32 THEN $4 \
         ELSE content END, publisher, object, end_epoch, CASE WHEN owner = $3 THEN cost_frost \
         ELSE 0 END, CASE WHEN owner = $3 THEN estimated_cost_frost ELSE 0 END, certified_at_ms, \
         served, preload_skipped, chunk_hashes, walrus_length, recoverable, is_split, \
         split_offset, split_epochs, extend_epochs, own_epochs, skips_renewal, $7 \
         FROM blobs b WHERE id = $5"
    )))
    .bind(copy.to_vec())
    .bind(vault.id.as_str())
    .bind(&vault.settings.owner)
    .bind(Vec::<u8>::new())
    .bind(key.to_vec())
    // An older row has the longest term that any of its vaults asked for.
    .bind(i64::from(vault.settings.epochs))
    .bind(split_of.map(BlobKey::to_vec))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Transfers the rows of a file that has just been moved into the vault `to`.
///
/// Returns false if the move would expose other private files, because a patch ID opens its whole quilt. The caller
/// must then roll back.
pub(crate) async fn transfer_rows_after_move(
    tx: &mut Tx,
    file: &FileId,
    from: &VaultId,
    to: &VaultId,
) -> Result<bool, StoreError> {
    let from = vaults::load_and_lock(tx, from).await?.ok_or(CORRUPT_BLOB_ERROR)?;
    let to = vaults::load_and_lock(tx, to).await?.ok_or(CORRUPT_BLOB_ERROR)?;
    let widens_access = from.settings.access != VaultAccessPolicy::Public
        && (to.settings.access == VaultAccessPolicy::Public
            || to.settings.owner != from.settings.owner
            || vault_has_additional_readers(tx, &to, &from).await?);
    let keys: Vec<Vec<u8>> =
        sqlx::query_scalar("SELECT DISTINCT blob FROM versions WHERE file = $1 ORDER BY blob")
            .bind(file.as_str())
            .fetch_all(&mut **tx)
            .await?;
    for key in keys {
        let key =
            assign_blob_row_to_vault(tx, BlobKey::parse(&key).ok_or(CORRUPT_BLOB_ERROR)?, &to)
                .await?;
        if widens_access && shares_quilt_with_private_files(tx, key, &from).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Checks whether `vault` has a member or a bound key that `other` does not have.
async fn vault_has_additional_readers(
    tx: &mut Tx,
    vault: &Vault,
    other: &Vault,
) -> Result<bool, StoreError> {
    let reader: Option<String> = sqlx::query_scalar(
        "SELECT member FROM members WHERE vault = $1 \
         AND member NOT IN (SELECT member FROM members WHERE vault = $2) \
         UNION ALL SELECT id FROM api_keys WHERE REPLACE(vaults, $1, '') <> vaults \
         AND REPLACE(vaults, $2, '') = vaults LIMIT 1",
    )
    .bind(vault.id.as_str())
    .bind(other.id.as_str())
    .fetch_optional(&mut **tx)
    .await?;
    Ok(reader.is_some())
}

/// Checks whether the owner of `from` has other plain text of a non-public vault in the quilt of a row.
async fn shares_quilt_with_private_files(
    tx: &mut Tx,
    key: BlobKey,
    from: &Vault,
) -> Result<bool, StoreError> {
    let content: Vec<u8> = sqlx::query_scalar("SELECT content FROM blobs WHERE id = $1")
        .bind(key.to_vec())
        .fetch_one(&mut **tx)
        .await?;
    let Some((quilt, [_, ..])) = content.split_first_chunk::<32>() else { return Ok(false) };
    let vault: Option<String> = sqlx::query_scalar(with_states!(
        "SELECT v.id FROM blobs b JOIN versions r ON r.blob = b.id JOIN files f ON f.id = \
         r.file JOIN vaults v ON v.id = f.vault \
         WHERE b.content > $1 AND b.content < $2 AND b.content <> $3 AND r.key_id IS NULL \
         AND v.access > {access.public} AND v.owner = $4 LIMIT 1"
    ))
    .bind(&quilt[..])
    .bind(super::content_id_upper_bound(&BlobId::from_bytes(*quilt)))
    .bind(&content)
    .bind(&from.settings.owner)
    .fetch_optional(&mut **tx)
    .await?;
    Ok(vault.is_some())
}
