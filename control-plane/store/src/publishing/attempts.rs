//! Requests to publishers that may have been paid without a reported cost.

use std::sync::Arc;

use wcdn_proto::BlobId;

use super::{
    CORRUPT_BLOB_ERROR,
    blob_key::BlobKey,
    budget::{self, Purchase, RenewalReserves},
};
use crate::{
    Commit, Store, StoreError, Tx, analytics, db::statement::Statement, jobs::FencingToken, now_ms,
    number, sql,
};

/// An attempt to store a blob on Walrus.
#[derive(Debug)]
pub struct PublishAttempt<'a> {
    /// The resulting blob ID: that of the single upload in `uploads`, or of their quilt.
    pub blob: BlobId,
    /// The pending uploads in this attempt; empty if they are already stored.
    pub uploads: &'a [BlobKey],
    /// The ID of the vault that pays.
    pub payer: &'a str,
    /// The attempt number, starting at 1. One attempt may try several publishers.
    pub attempt: u32,
    pub publisher: &'a str,
    /// The time before which no other attempt starts.
    pub deadline_ms: u64,
    /// The maximum cost in FROST. `max_frost_per_day` is the daily budget, where 0 means unlimited.
    pub max_cost_frost: u64,
    pub max_frost_per_day: u64,
    /// The cost to record if the publisher pays without reporting it, in FROST; 0 if no wallet pays.
    pub estimated_cost_frost: u64,
    /// The budget that the attempt must leave unused.
    pub reserves: Arc<RenewalReserves>,
}

pub(super) fn encode_blob_keys(blobs: &[BlobKey]) -> impl Iterator<Item = Vec<u8>> {
    blobs.iter().map(|id| id.to_vec())
}

/// Retention of rows whose blob is never stored, for example because its file was deleted.
const UNCONFIRMED_RETENTION_MS: u64 = 30 * 86_400_000;

/// A purchase of one blob that a publisher may have made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnconfirmedPurchase {
    pub publisher: String,
    /// Requests to the publisher, starting with the first one that may have been paid; 0 after [`FailedAttemptCost::NotRegistered`].
    pub attempts: u32,
    /// The estimated cost; 0 after [`FailedAttemptCost::NotRegistered`], and once it has been added to the cost of a file.
    pub frost: u64,
}

/// The result of trying to start an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BeginAttemptOutcome {
    Started,
    /// The attempt could exceed the daily budget.
    OverBudget,
    /// The attempt would exceed the budget of the paying vault's owner.
    OverOwnerBudget,
    /// The rest of a budget is reserved for renewals that are at risk.
    Reserved,
    /// The blob's files were deleted.
    Deleted,
    /// An upload must be encrypted first, or has left its quilt since that was built.
    Outdated,
}

/// What a failed attempt means for the daily budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailedAttemptCost {
    /// Neither this attempt nor an earlier one at this publisher was paid.
    Unpaid,
    /// This attempt was not paid, but an earlier one may have been.
    RetryRejected,
    /// The publisher returned 500. Counts once for each blob and publisher.
    ServerError,
    /// The publisher returned 500, and storage nodes report that nothing was bought.
    NotRegistered,
    /// The attempt may have been paid. Counts every time.
    Unknown,
}

impl Store {
    /// Lists the unconfirmed purchases of a blob that a vault ordered, the latest first.
    pub async fn unconfirmed_purchases(
        &self,
        blob: &BlobId,
        payer: &str,
    ) -> Result<Vec<UnconfirmedPurchase>, StoreError> {
        let rows: Vec<(String, i64, i64)> = sqlx::query_as(
            "SELECT publisher, attempts, frost FROM unconfirmed_purchases WHERE blob IN ($1, $2) \
             ORDER BY at_ms DESC",
        )
        .bind(ledger_key(blob, payer))
        .bind(ledger_key(blob, ""))
        .fetch_all(&self.readers)
        .await?;
        let purchase = |(publisher, attempts, frost)| UnconfirmedPurchase {
            publisher,
            attempts: u32::try_from(attempts).unwrap_or(u32::MAX),
            frost: number(frost),
        };
        Ok(rows.into_iter().map(purchase).collect())
    }

    /// Replaces the budget reservation of a failed attempt with what it may have cost.
    pub async fn fail_attempt(
        &self,
        fence: FencingToken,
        attempt: &PublishAttempt<'_>,
        outcome: FailedAttemptCost,
    ) -> Result<(), StoreError> {
        let PublishAttempt { blob, payer, publisher, max_cost_frost: frost, .. } = attempt;
        self.transaction(fence, |mut tx| async {
            let now = now_ms();
            let counted = if outcome == FailedAttemptCost::Unknown { *frost } else { 0 };
            let owner = budget::settle_reservation(&mut tx, blob, counted, now).await?;
            let statement = match outcome {
                FailedAttemptCost::RetryRejected | FailedAttemptCost::Unknown => None,
                FailedAttemptCost::ServerError => {
                    budget::place_hold(&mut tx, blob, publisher, &owner, *frost, now).await?;
                    None
                }
                FailedAttemptCost::Unpaid => {
                    Some("DELETE FROM unconfirmed_purchases WHERE blob = $1 AND publisher = $2")
                }
                FailedAttemptCost::NotRegistered => {
                    budget::release_hold(&mut tx, blob, publisher).await?;
                    Some(
                        "UPDATE unconfirmed_purchases SET frost = 0, attempts = 0 \
                         WHERE blob = $1 AND publisher = $2",
                    )
                }
            };
            if let Some(statement) = statement {
                sqlx::query(statement)
                    .bind(ledger_key(blob, payer))
                    .bind(*publisher)
                    .execute(&mut *tx)
                    .await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Adds the unconfirmed purchases of a quilt that will not be stored to the cost of its remaining files.
    pub async fn charge_abandoned_quilt_purchases(
        &self,
        fence: FencingToken,
        quilt: &BlobId,
        payer: &str,
        files: &[BlobKey],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            charge_unconfirmed_purchases(&mut tx, quilt, payer, files).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Returns the value of the `blob` column. It includes the paying vault, so that one vault never inherits another's estimate.
fn ledger_key(blob: &BlobId, payer: &str) -> Vec<u8> {
    [&blob.as_bytes()[..], payer.as_bytes()].concat()
}

/// Reserves budget for an attempt and records it as possibly paid. Returns the budget that is too small, if any.
pub(super) async fn reserve_budget_for_attempt(
    tx: &mut Tx,
    attempt: &PublishAttempt<'_>,
) -> Result<Option<budget::ExceededBudget>, StoreError> {
    let PublishAttempt {
        blob,
        payer,
        publisher,
        max_cost_frost: frost,
        max_frost_per_day,
        estimated_cost_frost: estimate,
        ..
    } = attempt;
    let now = now_ms();
    if attempt.uploads.is_empty() {
        budget::release_renewal_claim(tx, blob).await?;
    }
    let purchase = Purchase {
        blob,
        payer,
        max_frost: *frost,
        estimated_frost: *estimate,
        max_frost_per_day: *max_frost_per_day,
    };
    let held = budget::held_amount(tx, blob, publisher, now).await?;
    let exceeded =
        budget::reserve_purchase_cost(tx, &purchase, held, &attempt.reserves, now).await?;
    if exceeded.is_some() {
        return Ok(exceeded);
    }
    // Older control planes recorded purchases without their payer.
    sqlx::query(
        "UPDATE unconfirmed_purchases SET blob = $1 WHERE blob = $2 \
         AND NOT EXISTS (SELECT 1 FROM unconfirmed_purchases WHERE blob = $1)",
    )
    .bind(ledger_key(blob, payer))
    .bind(ledger_key(blob, ""))
    .execute(&mut **tx)
    .await?;
    if *estimate > 0 {
        sqlx::query(
            "INSERT INTO unconfirmed_purchases (blob, publisher, attempts, frost, at_ms) \
             VALUES ($1, $2, 1, $3, $4) ON CONFLICT (blob, publisher) DO UPDATE SET \
             attempts = CASE WHEN unconfirmed_purchases.frost = 0 THEN 1 \
             ELSE unconfirmed_purchases.attempts + 1 END, \
             frost = excluded.frost, at_ms = excluded.at_ms",
        )
        .bind(ledger_key(blob, payer))
        .bind(*publisher)
        .bind(sql(*estimate))
        .bind(sql(now))
        .execute(&mut **tx)
        .await?;
    }
    Ok(None)
}

/// Deletes the unconfirmed purchases of a blob.
pub(super) async fn clear_unconfirmed_purchases(
    tx: &mut Tx,
    blob: &BlobId,
    payer: &str,
) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM unconfirmed_purchases WHERE blob = $1")
        .bind(ledger_key(blob, payer))
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Adds the unconfirmed purchases of a blob that is given up to the cost of its files.
///
/// The rows stay, without a cost, so that another upload of the same bytes reuses the purchase.
pub(super) async fn charge_unconfirmed_purchases(
    tx: &mut Tx,
    blob: &BlobId,
    payer: &str,
    files: &[BlobKey],
) -> Result<(), StoreError> {
    let costs: Vec<i64> =
        sqlx::query_scalar("SELECT frost FROM unconfirmed_purchases WHERE blob = $1")
            .bind(ledger_key(blob, payer))
            .fetch_all(&mut **tx)
            .await?;
    sqlx::query("UPDATE unconfirmed_purchases SET frost = 0 WHERE blob = $1")
        .bind(ledger_key(blob, payer))
        .execute(&mut **tx)
        .await?;
    let frost = costs.into_iter().map(number).fold(0, u64::saturating_add);
    if frost == 0 || files.is_empty() {
        return Ok(());
    }
    let share = sql(frost / files.len() as u64);
    let mut update = Statement::new(tx, "UPDATE blobs SET cost_frost = cost_frost + ");
    update.bind(share).push(", estimated_cost_frost = estimated_cost_frost + ").bind(share);
    update.push(" WHERE id IN ").list(encode_blob_keys(files));
    update.build().execute(&mut **tx).await?;
    analytics::record_cost(tx, payer, frost, frost).await
}

/// Adds the unconfirmed purchases of all parts of the split upload `whole` to the cost of the row `charged`.
pub(super) async fn charge_unconfirmed_parts(
    tx: &mut Tx,
    whole: BlobKey,
    payer: &str,
    charged: BlobKey,
) -> Result<(), StoreError> {
    // A purchase of a part without attempts belongs to a renewal or to another upload.
    let select = sqlx::query_scalar("SELECT id FROM blobs WHERE split_of = $1 AND attempts > 0");
    let parts: Vec<Vec<u8>> = select.bind(whole.to_vec()).fetch_all(&mut **tx).await?;
    for id in &parts {
        let part = BlobKey::parse(id).ok_or(CORRUPT_BLOB_ERROR)?;
        charge_unconfirmed_purchases(tx, &part.blob(), payer, &[charged]).await?;
    }
    Ok(())
}

/// Deletes the rows that have outlived [`UNCONFIRMED_RETENTION_MS`].
pub(super) async fn prune_unconfirmed_purchases(
    tx: &mut Tx,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM unconfirmed_purchases WHERE at_ms < $1")
        .bind(sql(now_ms.saturating_sub(UNCONFIRMED_RETENTION_MS)))
        .execute(&mut **tx)
        .await?;
    Ok(())
}
