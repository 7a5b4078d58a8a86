//! The spending ledger, which enforces the daily budget even if publishers or control planes fail.
//!
//! While the cost of a purchase is unknown, its reservation is a row under the blob ID. Each payment, and each attempt
//! with an unknown outcome, gets an immutable row of its own.
//!
//! A 500 from a publisher creates a hold: one row for each blob and publisher, however many requests fail. A retry at
//! that publisher draws on the hold, so repeated failures of one blob count once.

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, pb::admin::v1::Budget};

use crate::{StoreError, Tx, number, sql};

const DAY_MS: u64 = 86_400_000;

/// The problem of an upload that waits for its owner's budget.
pub const OWNER_BUDGET_PROBLEM: &str = "storing the file would exceed its owner's daily storage budget; `wcdn usage` shows what is left";

/// The budget that a purchase does not fit into.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ExceededBudget {
    Deployment,
    Owner,
}

/// Reserves what a purchase for the vault `payer` may cost, unless that exceeds its owner's budget or `daily_limit`; 0 is no limit.
pub(super) async fn reserve_purchase_cost(
    tx: &mut Tx,
    blob: &BlobId,
    payer: &str,
    frost: u64,
    daily_limit: u64,
    now_ms: u64,
) -> Result<Option<ExceededBudget>, StoreError> {
    let found: Option<(String, i64)> = sqlx::query_as(
        "SELECT v.owner, COALESCE(l.max_frost_per_day, 0) FROM vaults v \
         LEFT JOIN tenant_limits l ON l.vault = '' AND l.owner = v.owner WHERE v.id = $1",
    )
    .bind(payer)
    .fetch_optional(&mut **tx)
    .await?;
    let ((owner, owner_limit), id) = (found.unwrap_or_default(), blob.to_string());
    // An attempt that costs nothing, such as one at Tusky, needs no owner's budget.
    let owner_limit = if frost == 0 { 0 } else { number(owner_limit) };
    for (budget, owner, limit) in [
        (ExceededBudget::Owner, Some(owner.as_str()), owner_limit),
        (ExceededBudget::Deployment, None, daily_limit),
    ] {
        if limit > 0
            && spent_in_last_day(tx, owner, &id, now_ms).await?.saturating_add(frost) > limit
        {
            return Ok(Some(budget));
        }
    }
    add_spending(tx, id, &owner, frost, now_ms).await?;
    Ok(None)
}

/// Returns what is left of an owner's or the deployment's budget, unless the budget is 0.
pub(crate) async fn remaining(
    connection: &mut AnyConnection,
    owner: Option<&str>,
    max_frost_per_day: u64,
    now_ms: u64,
) -> Result<Option<Budget>, StoreError> {
    if max_frost_per_day == 0 {
        return Ok(None);
    }
    let spent = spent_in_last_day(connection, owner, "", now_ms).await?;
    Ok(Some(Budget { max_frost_per_day, remaining_frost: max_frost_per_day.saturating_sub(spent) }))
}

async fn spent_in_last_day(
    connection: &mut AnyConnection,
    owner: Option<&str>,
    except_id: &str,
    now_ms: u64,
) -> Result<u64, StoreError> {
    let select = sqlx::query_scalar(
        "SELECT CAST(COALESCE(SUM(frost), 0) AS BIGINT) FROM spent \
         WHERE at_ms > $1 AND id <> $2 AND $3 IN ('', owner)",
    )
    .bind(sql(now_ms.saturating_sub(DAY_MS)))
    .bind(except_id)
    .bind(owner.unwrap_or_default());
    Ok(number(select.fetch_one(connection).await?))
}

/// Makes the uploads that wait for an owner's budget due, because the budget has changed.
pub(crate) async fn retry_uploads_of_owner(
    tx: &mut Tx,
    owner: &str,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE blobs SET next_at_ms = $1 WHERE spool <> '' AND problem <> '' AND problem = $2 \
         AND vault IN (SELECT id FROM vaults WHERE owner = $3)",
    )
    .bind(sql(now_ms))
    .bind(OWNER_BUDGET_PROBLEM)
    .bind(owner)
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Counts a purchase that a publisher may have made before it returned 500.
pub(super) async fn place_hold(
    tx: &mut Tx,
    blob: &BlobId,
    publisher: &str,
    owner: &str,
    frost: u64,
    now_ms: u64,
) -> Result<(), StoreError> {
    add_spending(tx, hold_id(blob, publisher), owner, frost, now_ms).await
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
/// days. Returns the reservation's owner, whose vault may be gone.
pub(super) async fn settle_reservation(
    tx: &mut Tx,
    blob: &BlobId,
    frost: u64,
    now_ms: u64,
) -> Result<String, StoreError> {
    let owner = sqlx::query_scalar("SELECT owner FROM spent WHERE id = $1").bind(blob.to_string());
    let owner: String = owner.fetch_optional(&mut **tx).await?.unwrap_or_default();
    sqlx::query("DELETE FROM spent WHERE id = $1 OR at_ms < $2")
        .bind(blob.to_string())
        .bind(sql(now_ms.saturating_sub(2 * DAY_MS)))
        .execute(&mut **tx)
        .await?;
    if frost == 0 {
        return Ok(owner);
    }
    // Two publishers can fail within one millisecond.
    add_spending(tx, format!("{blob} {now_ms} {}", rand::random::<u32>()), &owner, frost, now_ms)
        .await?;
    Ok(owner)
}

async fn add_spending(
    tx: &mut Tx,
    id: String,
    owner: &str,
    frost: u64,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO spent (id, at_ms, frost, owner) VALUES ($1, $2, $3, $4) \
         ON CONFLICT (id) DO UPDATE SET at_ms = excluded.at_ms, frost = excluded.frost, owner = excluded.owner",
    )
    .bind(id)
    .bind(sql(now_ms))
    .bind(sql(frost))
    .bind(owner)
    .execute(&mut **tx)
    .await?;
    Ok(())
}
