//! Uploaded bytes, recorded once for each vault, and their state on Walrus.
//!
//! A row is pending as long as it names a spool entry: `spool` is cleared once nothing remains to be done with the
//! bytes.

pub mod aliases;
pub mod attempts;
pub mod batch_hints;
pub mod blob_key;
pub mod budget;
pub(crate) mod certify;
pub mod due;
pub mod epoch;
pub mod expiry;
pub(crate) mod former_patches;
pub(crate) mod live_version;
pub mod lost;
pub mod mixed;
pub mod pending;
mod plain_text;
pub mod price;
mod remote;
mod renewal;
pub mod repack;
mod retained;
pub(crate) mod reupload;
pub(crate) mod scope;
mod served;
pub mod split;
pub(crate) mod trashed;
mod unsent;

use wcdn_proto::pb::admin::v1::VersionState;

use self::blob_key::{BlobKey, is_placeholder, is_split};
pub(crate) use self::served::content_id_upper_bound;
use crate::{
    StoreError, Tx, db::states::BATCHING_REQUIRED, files::model::NewVersion, now_ms, sql,
    vaults::model::Vault,
};

const CORRUPT_BLOB_ERROR: StoreError = StoreError::Damaged { what: "uploaded blob" };

/// The storage term in epochs that all uploaders of a blob requested. A value below 1 means that one of them uses the
/// configured default, and its magnitude is the minimum term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestedEpochs(pub(crate) i64);

impl RequestedEpochs {
    /// Creates an explicitly requested term.
    pub fn exactly(count: u32) -> Self {
        Self(i64::from(count))
    }

    /// Returns the longest requested term, using `configured` for uploaders that did not specify one.
    pub fn longest_with_default(self, configured: u32) -> u32 {
        let requested = u32::try_from(self.0.unsigned_abs()).unwrap_or(u32::MAX);
        if self.0 > 0 { requested } else { requested.max(configured) }
    }
}

/// Encodes a state for the `state` column.
fn state_code(state: VersionState) -> i64 {
    i64::from(state as i32)
}

/// Queues uploaded bytes for storage. Returns whether their spool entry is needed, which it is not if the same bytes
/// are already pending. Bytes that are already on Walrus are queued too, because their term may be too short.
pub(crate) async fn enqueue_received_blob(
    tx: &mut Tx,
    key: BlobKey,
    vault: &Vault,
    new: &NewVersion,
) -> Result<bool, StoreError> {
    let blob = &new.blob;
    let epochs = if blob.epochs == 0 { vault.settings.epochs } else { blob.epochs };
    // The content ID is known now, unless the file may join a quilt. It is then set when the quilt is planned.
    let is_placeholder = is_placeholder(&key.blob(), &blob.digest);
    let batches =
        if is_placeholder { BATCHING_REQUIRED } else { i64::from(vault.settings.batches) };
    let has_content_id = batches == 0 && vault.settings.backend.is_empty();
    let now = sql(now_ms());
    reupload::record_former_patch(tx, key).await?;
    // The cost of an expired blob paid for storage that is gone. That of a failed one may still be reused.
    let spool: String = sqlx::query_scalar(
        "UPDATE blobs SET length = $2, digest = $3, cid = $12, chunk_hashes = $13, retained = '', \
           epochs = CASE WHEN ABS(epochs) < $6 THEN $6 ELSE ABS(epochs) END \
             * CASE WHEN epochs > 0 AND $6 > 0 THEN 1 ELSE -1 END, \
           spool = CASE WHEN spool = '' THEN $5 ELSE spool END, \
           received_at_ms = CASE WHEN spool = '' THEN $8 ELSE received_at_ms END, \
           next_at_ms = CASE WHEN spool = '' THEN $8 ELSE next_at_ms END, \
           attempts = CASE WHEN spool = '' THEN 0 ELSE attempts END, \
           problem = CASE WHEN spool = '' THEN '' ELSE problem END, \
           media_type = CASE WHEN state >= $10 THEN $11 ELSE media_type END, \
           batches = CASE WHEN state >= $10 THEN $7 ELSE batches END, \
           content = CASE WHEN state >= $10 THEN $9 ELSE content END, \
           served = CASE WHEN state >= $10 THEN '' ELSE served END, \
           cost_frost = CASE WHEN state = $14 THEN 0 ELSE cost_frost END, \
           estimated_cost_frost = CASE WHEN state = $14 THEN 0 ELSE estimated_cost_frost END, \
           state = CASE WHEN state >= $10 THEN $4 ELSE state END \
         WHERE id = $1 RETURNING spool",
    )
    .bind(key.to_vec())
    .bind(sql(blob.length))
    .bind(&blob.digest[..])
    .bind(state_code(VersionState::Received))
    .bind(&blob.spool)
    .bind(i64::from(epochs))
    .bind(batches)
    .bind(now)
    .bind(if has_content_id { blob.id.as_bytes().to_vec() } else { Vec::new() })
    // A failed or expired blob is stored again.
    .bind(state_code(VersionState::Failed))
    .bind(&new.media_type)
    .bind(blob.cid.as_ref().map(ToString::to_string).unwrap_or_default())
    .bind(&blob.chunk_hashes[..])
    .bind(state_code(VersionState::Expired))
    .fetch_one(&mut **tx)
    .await?;
    let needs_entry = spool == blob.spool;
    if is_split(&key.blob(), &blob.digest) {
        split::mark_whole(tx, key).await?;
        split::request_term(tx, key, needs_entry).await?;
    }
    Ok(needs_entry)
}

#[cfg(test)]
mod tests;
