//! The spending ledger, which enforces the daily budget even if publishers or control planes fail.
//!
//! While the cost of a purchase is unknown, its reservation is a row under the blob ID. Each payment, and each attempt
//! with an unknown outcome, gets an immutable row of its own.
//!
//! A 500 from a publisher creates a hold: one row for each blob and publisher, however many requests fail. A retry at
//! that publisher draws on the hold, so repeated failures of one blob count once.

use wcdn_proto::BlobId;

use crate::{StoreError, Tx, number, sql};

const DAY_MS: u64 = 86_400_000;

/// Reserves what a purchase may cost, unless more than `daily_limit` would be spent within a day; 0 is no limit.
pub(super) async fn reserve_purchase_cost(
    tx: &mut Tx,
    blob: &BlobId,
    frost: u64,
    daily_limit: u64,
    now_ms: u64,
) -> Result<bool, StoreError> {
    let spent: i64 = sqlx::query_scalar(
        "SELECT CAST(COALESCE(SUM(frost), 0) AS BIGINT) FROM spent WHERE at_ms > $1 AND id <> $2",
    )
    .bind(sql(now_ms.saturating_sub(DAY_MS)))
    .bind(blob.to_string())
    .fetch_one(&mut **tx)
    .await?;
    if daily_limit > 0 && number(spent).saturating_add(frost) > daily_limit {
        return Ok(false);
    }
    add_spending(tx, blob.to_string(), frost, now_ms).await?;
    Ok(true)
}

/// Counts a purchase that a publisher may have made before it returned 500.
pub(super) async fn place_hold(
    tx: &mut Tx,
    blob: &BlobId,
    publisher: &str,
    frost: u64,
    now_ms: u64,
) -> Result<(), StoreError> {
    add_spending(tx, hold_id(blob, publisher), frost, now_ms).await
}

/// Returns the amount of a hold that still counts against the budget; 0 if there is none.
pub(super) async fn held_amount(
    tx: &mut Tx,
    blob: &BlobId,
    publisher: &str,
    now_ms: u64,
) -> Result<u64, StoreError> {
    let held: Option<i64> =
        sqlx::query_scalar("SELECT frost FROM spent WHERE id = $1 AND at_ms > $2")
            .bind(hold_id(blob, publisher))
            .bind(sql(now_ms.saturating_sub(DAY_MS)))
            .fetch_optional(&mut **tx)
            .await?;
    Ok(held.map_or(0, number))
}

/// Returns a hold to the budget.
pub(super) async fn release_hold(
    tx: &mut Tx,
    blob: &BlobId,
    publisher: &str,
) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM spent WHERE id = $1")
        .bind(hold_id(blob, publisher))
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Returns the row ID of a hold. It contains a space, so that [`charge_all_reservations`] skips the row.
fn hold_id(blob: &BlobId, publisher: &str) -> String {
    format!("{blob} at {publisher}")
}

/// Counts every purchase that was in progress as if it had been made.
pub(super) async fn charge_all_reservations(tx: &mut Tx, now_ms: u64) -> Result<(), StoreError> {
    sqlx::query("UPDATE spent SET id = id || $1 WHERE id NOT LIKE '% %'")
        .bind(format!(" {now_ms}"))
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Replaces a reservation with the actual cost, which is 0 if nothing was bought. Also deletes rows older than two
/// days.
pub(super) async fn settle_reservation(
    tx: &mut Tx,
    blob: &BlobId,
    frost: u64,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM spent WHERE id = $1 OR at_ms < $2")
        .bind(blob.to_string())
        .bind(sql(now_ms.saturating_sub(2 * DAY_MS)))
        .execute(&mut **tx)
        .await?;
    if frost == 0 {
        return Ok(());
    }
    // Two publishers can fail within one millisecond.
    add_spending(tx, format!("{blob} {now_ms} {}", rand::random::<u32>()), frost, now_ms).await
}

async fn add_spending(tx: &mut Tx, id: String, frost: u64, now_ms: u64) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO spent (id, at_ms, frost) VALUES ($1, $2, $3) \
         ON CONFLICT (id) DO UPDATE SET at_ms = excluded.at_ms, frost = excluded.frost",
    )
    .bind(id)
    .bind(sql(now_ms))
    .bind(sql(frost))
    .execute(&mut **tx)
    .await?;
    Ok(())
}
