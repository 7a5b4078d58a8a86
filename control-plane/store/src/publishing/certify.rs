//! Recording that Walrus has certified an upload, in the transaction that notifies the edges.

use std::collections::BTreeSet;

use wcdn_proto::{ContentId, pb::admin::v1::VersionState};

use super::{
    attempts, blob_key::BlobKey, budget, expiry::parts, remote_upload, split::progress, state_code,
    term::PurchasedTerm,
};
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

/// One row's share of a purchase, in FROST.
#[derive(Debug, Clone, Copy, Default)]
struct CostShare {
    total: i64,
    /// The part of `total` that is an estimate.
    estimated: i64,
}

impl CostShare {
    /// Divides a purchase evenly among at least one row, rounding down.
    fn of(certification: &Certification, rows: usize) -> Self {
        Self {
            total: sql(certification.cost_frost / rows as u64),
            estimated: sql(certification.estimated_cost_frost / rows as u64),
        }
    }
}

/// The result of certifying one row.
#[derive(Debug)]
enum RowOutcome {
    /// The row was deleted, or its key now belongs to another upload.
    Skipped,
    /// The row holds a complete file.
    File,
    /// The row holds a part of the split file whose row has the key `whole`.
    Part { whole: Vec<u8> },
}

/// Marks blobs as certified under their content IDs. A row that was deleted in the meantime is not recreated, and one
/// whose requested term has grown stays pending. Returns the number of names whose target changes, and the keys of the
/// newly certified rows. For a split file, that is the whole row, with its last part.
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
        let cost = if is_billed {
            CostShare::of(certification, billed.len())
        } else {
            CostShare::default()
        };
        match certify_row(tx, certification, blob, cost, now).await? {
            RowOutcome::Skipped => {}
            RowOutcome::File => {
                // A blob whose term was only extended keeps its content ID.
                if !certified_before.contains(&(blob.id.to_vec(), blob.content.to_vec())) {
                    newly_certified.push(blob.id.to_vec());
                }
            }
            RowOutcome::Part { whole } => {
                progress::add_cost(tx, &whole, cost.total, cost.estimated).await?;
                wholes.insert(whole);
            }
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

/// Records the certification and its cost in one row.
///
/// The conditions are part of the update, because a concurrent upload can lengthen the row's term.
async fn certify_row(
    tx: &mut Tx,
    certification: &Certification,
    blob: &CertificationEntry,
    cost: CostShare,
    now: i64,
) -> Result<RowOutcome, StoreError> {
    let mut update = Statement::new(
        tx,
        "UPDATE blobs SET attempts = 0, remote = '', recoverable = 0, renewal_problem = '', \
         renewal_failed_ms = 0, renewal_retry_ms = 0, missing = 0, planned_quilt = ''",
    );
    update.set("state", state_code(VersionState::Certified));
    update.set("content", blob.content.to_vec());
    update.set("publisher", certification.publisher.clone());
    update.set("end_epoch", i64::from(certification.end_epoch));
    update.set("walrus_length", sql(certification.announced.length));
    update.set("certified_at_ms", now);
    update.set("next_at_ms", now);
    // A blob that was already on Walrus has no new Sui object.
    if !certification.object.is_empty() {
        update.set("object", certification.object.clone());
    }
    update.push(", cost_frost = cost_frost + ").bind(cost.total);
    update.push(", estimated_cost_frost = estimated_cost_frost + ").bind(cost.estimated);
    let term = PurchasedTerm {
        epochs: certification.epochs,
        default_epochs: certification.configured_epochs,
    };
    push_term_assignments(&mut update, term);
    update.push(" WHERE id = ").bind(blob.id.to_vec());
    if !certification.payer.is_empty() {
        update.push(" AND ");
        push_belongs_to_upload(&mut update, certification, blob.content);
    }
    update.push(" RETURNING split_of");
    let updated = update.build_scalar::<Option<Vec<u8>>>().fetch_optional(&mut **tx).await?;
    Ok(match updated {
        None => RowOutcome::Skipped,
        Some(None) => RowOutcome::File,
        Some(Some(whole)) => RowOutcome::Part { whole },
    })
}

/// Appends the assignments that depend on the term. A row that requests a longer one keeps its bytes for another purchase.
fn push_term_assignments(update: &mut Statement, term: PurchasedTerm) {
    update.push(", split_epochs = CASE WHEN split_of IS NULL THEN 0 ELSE ");
    update.bind(i64::from(term.epochs)).push(" END");

    update.push(", extend_epochs = CASE WHEN extend_epochs > ").bind(i64::from(term.epochs));
    update.push(" THEN extend_epochs ELSE 0 END");

    update.push(", spool = CASE WHEN ");
    term.push_is_too_short(update);
    update.push(" THEN spool ELSE '' END");

    update.push(", retained = CASE WHEN ");
    term.push_is_too_short(update);
    update.push(" THEN retained ELSE '' END");

    update.push(", problem = CASE WHEN retained <> '' AND ");
    term.push_is_too_short(update);
    update.push(" THEN problem ELSE '' END");
}

/// Appends the condition that a row belongs to the certified upload.
///
/// The key of a deleted row may since belong to another tenant. A row outside the paying vault is therefore certified only if it was
/// part of this upload, and then moved or shared: it already has the patch ID, or was itself sent to a publisher or to Tusky.
fn push_belongs_to_upload(
    update: &mut Statement,
    certification: &Certification,
    content: ContentId,
) {
    update.push("(vault IN ('', ").bind(certification.payer.clone()).push(") OR ");
    match content {
        ContentId::Patch(_) => {
            update.push("content = ").bind(content.to_vec());
        }
        // Any upload of the same bytes has this blob ID, so the ID alone is not enough.
        ContentId::Blob(_) => {
            update.push("attempts > 0 OR (content = ").bind(content.to_vec());
            update.push(with_states!(" AND state >= {blob.certified})"));
        }
    }
    update.push(" OR ");
    remote_upload::push_is_at_endpoint(update, &certification.publisher);
    update.push(")");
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
