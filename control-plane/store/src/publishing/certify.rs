//! Recording that Walrus has certified an upload, in the transaction that notifies the edges.

use std::collections::BTreeSet;

use wcdn_proto::pb::admin::v1::VersionState;

use super::{attempts, blob_key::BlobKey, budget, expiry::parts, split::progress, state_code};
use crate::{
    ROWS, StoreError, Tx, analytics,
    db::{statement::Statement, states::with_states},
    files::{
        availability,
        log_change::{Certification, CertificationEntry},
        names,
    },
    number, sql,
};

/// Marks blobs as certified under their content IDs. A row that was deleted in the meantime is not recreated, and one
/// whose requested term has grown stays pending. Returns the number of names whose target changes, and the keys of the
/// newly certified rows. For a split file, that is the whole row, with its last part.
///
/// The key of a deleted row may since belong to another tenant. A row outside the paying vault is therefore certified only if it was
/// part of this upload, and then moved or shared: it already has the patch ID, or was itself sent to a publisher or to Tusky.
pub(crate) async fn mark_certified(
    tx: &mut Tx,
    certification: &Certification,
    now: i64,
) -> Result<(u64, Vec<Vec<u8>>), StoreError> {
    certification.fence.hold(tx).await?;
    let certified_before = find_already_certified(tx, &certification.blobs).await?;
    // The budget has counted the estimated part already, when its attempts failed.
    let reported = certification.cost_frost.saturating_sub(certification.estimated_cost_frost);
    let id = &certification.announced.id;
    budget::settle_reservation(tx, id, reported, number(now)).await?;
    if reported > 0 && certification.estimated_cost_frost == 0 {
        // The publisher had no earlier purchase to reuse.
        budget::release_hold(tx, id, &certification.publisher).await?;
    }
    attempts::clear_unconfirmed_purchases(tx, id, &certification.payer).await?;
    let billed = paying_vault_blob_keys(tx, certification).await?;
    let keys = Vec::from_iter(certification.blobs.iter().map(|blob| blob.id.to_vec()));
    let unavailable = availability::find_unavailable_files(tx, &keys).await?;
    let mut newly_certified = Vec::new();
    let mut wholes = BTreeSet::new();
    for blob in &certification.blobs {
        let is_billed = billed.contains(&blob.id.to_vec());
        let share = |frost: u64| if is_billed { sql(frost / billed.len() as u64) } else { 0 };
        let updated: Option<Option<Vec<u8>>> = sqlx::query_scalar(with_states!(
            "UPDATE blobs SET state = $1, content = $2, publisher = $3, \
             object = CASE WHEN $4 = '' THEN object ELSE $4 END, end_epoch = $5, \
             cost_frost = cost_frost + $6, estimated_cost_frost = estimated_cost_frost + $11, \
             problem = CASE WHEN retained <> '' AND (ABS(epochs) > $9 OR (epochs <= 0 AND $10 > $9)) \
             THEN problem ELSE '' END, \
             retained = CASE WHEN ABS(epochs) > $9 OR (epochs <= 0 AND $10 > $9) THEN retained \
             ELSE '' END, certified_at_ms = $7, next_at_ms = $7, attempts = 0, remote = '', \
             walrus_length = $13, recoverable = 0, renewal_problem = '', renewal_failed_ms = 0, \
             renewal_retry_ms = 0, missing = 0, planned_quilt = '', \
             split_epochs = CASE WHEN split_of IS NULL THEN 0 ELSE $9 END, \
             spool = CASE WHEN ABS(epochs) > $9 OR (epochs <= 0 AND $10 > $9) THEN spool \
             ELSE '' END WHERE id = $8 AND ($12 = '' OR vault IN ('', $12) \
             OR (content = $2 AND (state >= {blob.certified} OR LENGTH(content) > 32)) \
             OR (attempts > 0 AND LENGTH($2) = 32) \
             OR SUBSTR(remote, 1, LENGTH($3) + 1) = $3 || ' ') RETURNING split_of"
        ))
        .bind(state_code(VersionState::Certified))
        .bind(blob.content.to_vec())
        .bind(&certification.publisher)
        .bind(&certification.object)
        .bind(i64::from(certification.end_epoch))
        .bind(share(certification.cost_frost))
        .bind(now)
        .bind(blob.id.to_vec())
        .bind(i64::from(certification.epochs))
        .bind(i64::from(certification.configured_epochs))
        .bind(share(certification.estimated_cost_frost))
        .bind(&certification.payer)
        .bind(sql(certification.announced.length))
        .fetch_optional(&mut **tx)
        .await?;
        let Some(whole) = updated else { continue };
        if let Some(whole) = whole {
            let estimated = share(certification.estimated_cost_frost);
            progress::add_cost(tx, &whole, share(certification.cost_frost), estimated).await?;
            wholes.insert(whole);
            continue;
        }
        // A blob whose term was only extended keeps its content ID.
        let id_and_content = (blob.id.to_vec(), blob.content.to_vec());
        if !certified_before.contains(&id_and_content) {
            newly_certified.push(id_and_content.0);
        }
    }
    for whole in &wholes {
        if progress::certify_if_complete(tx, whole, &certification.publisher, now).await? {
            newly_certified.push(whole.clone());
        }
    }
    if !wholes.is_empty() {
        parts::update_files(tx, &[*id]).await?;
    }
    availability::advance_dates(tx, &unavailable).await?;
    analytics::record_purchase(tx, certification).await?;
    Ok((names::enqueue_for_blobs(tx, &newly_certified).await?, newly_certified))
}

/// Returns the keys of the rows that the paying vault uses.
async fn paying_vault_blob_keys(
    tx: &mut Tx,
    certification: &Certification,
) -> Result<BTreeSet<Vec<u8>>, StoreError> {
    let mut billed = BTreeSet::new();
    for blobs in certification.blobs.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT b.id FROM blobs b WHERE b.id IN ");
        select.list(blobs.iter().map(|blob| blob.id.to_vec()));
        select.push(" AND (b.vault = ").bind(certification.payer.clone());
        select.push(
            " OR (b.vault = '' AND EXISTS (SELECT 1 FROM versions r JOIN files f ON f.id = r.file \
             WHERE r.blob = b.id AND f.vault = ",
        );
        select.bind(certification.payer.clone()).push(")))");
        billed.extend(select.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?);
    }
    Ok(billed)
}

/// Returns the key and content ID of the rows that were already certified. Only the holder of the fence changes that.
async fn find_already_certified(
    tx: &mut Tx,
    blobs: &[CertificationEntry],
) -> Result<BTreeSet<(Vec<u8>, Vec<u8>)>, StoreError> {
    let mut certified_before = BTreeSet::new();
    for blobs in blobs.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            with_states!("SELECT id, content FROM blobs WHERE state = {blob.certified} AND id IN "),
        );
        select.list(blobs.iter().map(|blob| blob.id.to_vec()));
        let found: Vec<(Vec<u8>, Vec<u8>)> = select.build_as().fetch_all(&mut **tx).await?;
        certified_before.extend(found);
    }
    Ok(certified_before)
}

/// Returns whether a blob has failed or expired. Locks its row until the transaction ends.
pub(crate) async fn is_blob_failed_or_expired(
    tx: &mut Tx,
    key: BlobKey,
) -> Result<bool, StoreError> {
    let state: Option<i64> =
        sqlx::query_scalar("UPDATE blobs SET state = state WHERE id = $1 RETURNING state")
            .bind(key.to_vec())
            .fetch_optional(&mut **tx)
            .await?;
    Ok(state.is_some_and(|state| state >= state_code(VersionState::Failed)))
}
