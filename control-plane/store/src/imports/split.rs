//! Linking a split file whose parts are already on Walrus.
//!
//! Like other linked content, its rows have no digest and no CID: a claimed hash could be the ID of another tenant's file.

use wcdn_proto::BlobId;

use crate::{
    StoreError, Tx,
    catalog::{
        column::{Binary, replace},
        rows::BlobRow,
    },
    db::states::with_states,
    files::{availability, model::NewVersion, names},
    now_ms,
    publishing::{blob_key::BlobKey, certify::is_blob_failed_or_expired, scope::ensure_blob_row},
    sql,
    vaults::model::Vault,
};

/// One blob of a linked split file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkedPart {
    pub blob: BlobId,
    pub length: u64,
    /// The epoch at whose start the storage expires; 0 if unknown.
    pub end_epoch: u32,
}

/// Returns the ID of the linked file that consists of these blobs. Walrus does not know it.
pub fn linked_split_id(parts: impl IntoIterator<Item = BlobId>) -> BlobId {
    let mut hasher = blake3::Hasher::new_derive_key("wcdn linked split file");
    for part in parts {
        hasher.update(part.as_bytes());
    }
    BlobId::from_bytes(hasher.finalize().into())
}

/// Gives a locked vault certified rows for `new` and its parts, unless it has them. The caller then adds the version.
pub(crate) async fn link_parts(
    tx: &mut Tx,
    vault: &Vault,
    new: &NewVersion,
    parts: &[LinkedPart],
) -> Result<(), StoreError> {
    let key = ensure_blob_row(tx, vault, new, None).await?;
    if !is_blob_failed_or_expired(tx, key).await? {
        return Ok(());
    }
    let keys = [key.to_vec()];
    let unavailable = availability::find_unavailable_files(tx, &keys).await?;
    availability::advance_dates(tx, &unavailable).await?;
    let now = sql(now_ms());
    let end_epoch = parts.iter().map(|part| part.end_epoch).filter(|end| *end > 0).min();
    let update = sqlx::query_as(with_states!(
        "UPDATE blobs SET is_split = 1, state = {blob.certified}, end_epoch = $1, recoverable = 0, \
         missing = 0, renewal_problem = '', renewal_failed_ms = 0, certified_at_ms = $2 \
         WHERE id = $3 RETURNING state, epochs"
    ));
    let update = update.bind(end_epoch.map_or(0, i64::from)).bind(now).bind(key.to_vec());
    let (state, epochs): (i64, i64) = update.fetch_one(&mut **tx).await?;
    let mut rows = Vec::with_capacity(parts.len());
    let mut offset = 0;
    for part in parts {
        rows.push(BlobRow {
            id: Binary(BlobKey::random(part.blob).to_vec()),
            content: Binary(part.blob.as_bytes().to_vec()),
            length: sql(part.length),
            end_epoch: part.end_epoch.into(),
            split_of: Some(Binary(key.to_vec())),
            split_offset: sql(offset),
            vault: vault.id.to_string(),
            owner: vault.settings.owner.clone(),
            state,
            epochs,
            received_at_ms: now,
            certified_at_ms: now,
            ..BlobRow::default()
        });
        offset += part.length;
    }
    replace(tx, "split_of", &keys, &rows).await?;
    // Other files may have used the row before it expired.
    names::enqueue_for_blobs(tx, &keys).await.map(drop)
}
