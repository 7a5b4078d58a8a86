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
pub(crate) mod plain_text;
pub mod price;
pub mod reencryption;
mod remote;
pub mod remote_upload;
mod renewal;
pub mod repack;
mod retained;
pub(crate) mod reupload;
pub(crate) mod scope;
mod served;
mod spending_id;
pub mod split;
mod term;
mod transitions;
pub(crate) mod trashed;
pub mod unpaid;
mod unsent;

use wcdn_proto::pb::admin::v1::VersionState;

use self::blob_key::{BlobKey, is_placeholder, is_split};
pub use self::term::RequestedEpochs;
pub(crate) use self::{served::content_id_upper_bound, term::renewal_term};
use crate::{
    StoreError, Tx,
    db::{
        statement::Statement,
        states::{BATCHING_REQUIRED, with_states},
    },
    files::model::NewVersion,
    now_ms, sql,
    vaults::model::Vault,
};

const CORRUPT_BLOB_ERROR: StoreError = StoreError::Damaged { what: "uploaded blob" };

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
    // The content ID is known now, unless the file may join a quilt. It is then set when the quilt is planned.
    let is_placeholder = is_placeholder(&key.blob(), &blob.digest);
    let batches =
        if is_placeholder { BATCHING_REQUIRED } else { i64::from(vault.settings.batches) };
    let has_content_id = batches == 0 && vault.settings.backend.is_empty();
    let now = sql(now_ms());
    reupload::record_former_patch(tx, key).await?;
    let cid = blob.cid.as_ref().map(ToString::to_string).unwrap_or_default();
    let content = if has_content_id { blob.id.as_bytes().to_vec() } else { Vec::new() };

    let mut update =
        Statement::new(tx, "UPDATE blobs SET retained = '', skips_renewal = 0, epochs = ");
    term::push_term_after_upload(&mut update, blob.epochs, vault.settings.epochs);
    update.push(", own_epochs = ");
    RequestedEpochs::exactly(blob.epochs).push_merged(&mut update, "own_epochs");
    let own_epochs = i64::from(blob.epochs);
    update.push(", extend_epochs = CASE WHEN ABS(epochs) < ").bind(own_epochs);
    update.push(" THEN ").bind(own_epochs).push(" ELSE extend_epochs END");
    // The owner of an imported object can delete it, so its term does not count for an upload.
    let has_imported_object = "LENGTH(digest) = 0 AND publisher = '' AND object <> ''";
    update.set_if(has_imported_object, "end_epoch", 0_i64);
    update.set_if(has_imported_object, "object", String::new());
    update.set("length", sql(blob.length));
    update.set("digest", blob.digest.to_vec());
    update.set("cid", cid);
    update.set("chunk_hashes", blob.chunk_hashes.clone());
    // A pending row keeps its spool entry and its place in the queue.
    let is_idle = "spool = ''";
    update.set_if(is_idle, "spool", blob.spool.clone());
    update.set_if(is_idle, "received_at_ms", now);
    update.set_if(is_idle, "next_at_ms", now);
    update.set_if(is_idle, "attempts", 0_i64);
    update.set_if(is_idle, "problem", String::new());
    // A failed or expired blob is stored again.
    let starts_over = with_states!("state >= {blob.failed}");
    update.set_if(starts_over, "media_type", new.media_type.clone());
    update.set_if(starts_over, "batches", batches);
    update.set_if(starts_over, "content", content);
    update.set_if(starts_over, "served", String::new());
    update.set_if(starts_over, "state", state_code(VersionState::Received));
    // The cost of an expired blob paid for storage that is gone. That of a failed one may still be reused.
    let is_expired = with_states!("state = {blob.expired}");
    update.set_if(is_expired, "cost_frost", 0_i64);
    update.set_if(is_expired, "estimated_cost_frost", 0_i64);
    update.push(" WHERE id = ").bind(key.to_vec()).push(" RETURNING spool");
    let spool = update.build_scalar::<String>().fetch_one(&mut **tx).await?;

    let needs_entry = spool == blob.spool;
    if is_split(&key.blob(), &blob.digest) {
        split::mark_whole(tx, key).await?;
        split::request_term(tx, key, needs_entry).await?;
    }
    Ok(needs_entry)
}

#[cfg(test)]
mod tests;
