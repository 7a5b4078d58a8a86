//! The spending ledger, which enforces the daily budget even if publishers or control planes fail.
//!
//! While the cost of a purchase is unknown, its reservation is a row under the blob ID. Each payment, and each attempt
//! with an unknown outcome, gets an immutable row of its own.
//!
//! A 500 from a publisher creates a hold: one row for each blob and publisher, however many requests fail. A retry at
//! that publisher draws on the hold, so repeated failures of one blob count once.
//!
//! A renewal claims its cost before it downloads the blob. Nothing has been bought at that point, so a crash frees the claim.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, pb::admin::v1::Budget};

use super::spending_id::{IS_RENEWAL_CLAIM, IS_RESERVATION, SpendingId, hold_prefix};
use crate::{Store, StoreError, Tx, db::statement::Statement, number, sql};

const DAY_MS: u64 = 86_400_000;

/// The problem of an upload that waits for its owner's budget.
pub const OWNER_BUDGET_PROBLEM: &str = "storing the file would exceed its owner's daily storage budget; `wcdn usage` shows what is left";

/// The budget that a purchase does not fit into.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExceededBudget {
    Deployment,
    Owner,
    /// Enough is left, but renewals that are at risk need it.
    Reserved,
}

/// A purchase that is checked against the budgets. Amounts are in FROST.
#[derive(Debug, Clone, Copy)]
pub struct Purchase<'a> {
    pub blob: &'a BlobId,
    /// The ID of the vault that pays.
    pub payer: &'a str,
    pub max_frost: u64,
    pub estimated_frost: u64,
    /// The deployment's daily budget; 0 for no limit.
    pub max_frost_per_day: u64,
}

/// The parts of the daily budgets that uploads must leave to renewals, in FROST.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RenewalReserves {
    pub deployment: u64,
    pub owners: BTreeMap<String, u64>,
}

impl Store {
    /// Returns the daily budget in FROST of each owner that has one.
    pub async fn owner_budgets(&self) -> Result<BTreeMap<String, u64>, StoreError> {
        let rows: Vec<(String, i64)> = sqlx::query_as(
            "SELECT owner, max_frost_per_day FROM tenant_limits \
             WHERE vault = '' AND max_frost_per_day > 0",
        )
        .fetch_all(&self.readers)
        .await?;
        Ok(rows.into_iter().map(|(owner, frost)| (owner, number(frost))).collect())
    }

    /// Returns the daily budget in FROST of the owner of a vault; 0 for no limit.
    pub async fn payer_budget(&self, vault: &str) -> Result<u64, StoreError> {
        Ok(owner_and_budget(&mut *self.readers.acquire().await?, vault).await?.1)
    }
}

async fn owner_and_budget(
    connection: &mut AnyConnection,
    vault: &str,
) -> Result<(String, u64), StoreError> {
    let found: Option<(String, i64)> = sqlx::query_as(
        "SELECT v.owner, COALESCE(l.max_frost_per_day, 0) FROM vaults v \
         LEFT JOIN tenant_limits l ON l.vault = '' AND l.owner = v.owner WHERE v.id = $1",
    )
    .bind(vault)
    .fetch_optional(connection)
    .await?;
    let (owner, budget) = found.unwrap_or_default();
    Ok((owner, number(budget)))
}

/// Reserves what a purchase may cost beyond the `held` amount, unless that exceeds a budget.
pub(super) async fn reserve_purchase_cost(
    tx: &mut Tx,
    purchase: &Purchase<'_>,
    held: u64,
    reserves: &RenewalReserves,
    now_ms: u64,
) -> Result<Option<ExceededBudget>, StoreError> {
    reserve_as(tx, SpendingId::Reservation(purchase.blob), purchase, held, reserves, now_ms).await
}

/// Claims the cost of a renewal, unless that exceeds a budget.
pub(super) async fn claim_for_renewal(
    tx: &mut Tx,
    purchase: &Purchase<'_>,
    now_ms: u64,
) -> Result<Option<ExceededBudget>, StoreError> {
    // The retry goes to the publisher that has a hold, and draws on it.
    let held: i64 = sqlx::query_scalar(
        "SELECT COALESCE(MAX(frost), 0) FROM spent \
         WHERE at_ms > $1 AND SUBSTR(id, 1, LENGTH($2)) = $2",
    )
    .bind(sql(now_ms.saturating_sub(DAY_MS)))
    .bind(hold_prefix(purchase.blob))
    .fetch_one(&mut **tx)
    .await?;
    let id = SpendingId::RenewalClaim(purchase.blob);
    reserve_as(tx, id, purchase, number(held), &RenewalReserves::default(), now_ms).await
}

/// Returns the claim of a renewal to the budget.
pub(super) async fn release_renewal_claim(tx: &mut Tx, blob: &BlobId) -> Result<(), StoreError> {
    let delete = sqlx::query("DELETE FROM spent WHERE id = $1");
    delete.bind(SpendingId::RenewalClaim(blob).to_db_value()).execute(&mut **tx).await?;
    Ok(())
}

/// Moves the claim of a renewal, if there is one, to the blob that is stored in its place.
pub(super) async fn transfer_renewal_claim(
    tx: &mut Tx,
    from: &BlobId,
    to: &BlobId,
) -> Result<(), StoreError> {
    if from != to {
        release_renewal_claim(tx, to).await?;
        sqlx::query("UPDATE spent SET id = $1 WHERE id = $2")
            .bind(SpendingId::RenewalClaim(to).to_db_value())
            .bind(SpendingId::RenewalClaim(from).to_db_value())
            .execute(&mut **tx)
            .await?;
    }
    Ok(())
}

async fn reserve_as(
    tx: &mut Tx,
    id: SpendingId<'_>,
    purchase: &Purchase<'_>,
    held: u64,
    reserves: &RenewalReserves,
    now_ms: u64,
) -> Result<Option<ExceededBudget>, StoreError> {
    let (owner, owner_limit) = owner_and_budget(tx, purchase.payer).await?;
    let frost = purchase.max_frost.saturating_sub(held);
    // An attempt that costs nothing, such as one at Tusky, needs no owner's budget.
    let owner_limit = if frost == 0 { 0 } else { owner_limit };
    let owner_reserve = reserves.owners.get(&owner).copied().unwrap_or(0);
    let mut limits = vec![
        (ExceededBudget::Owner, Some(owner.as_str()), owner_limit, owner_reserve),
        (ExceededBudget::Deployment, None, purchase.max_frost_per_day, reserves.deployment),
    ];
    limits.retain(|(_, _, limit, _)| *limit > 0);
    for (budget, owner, limit, reserve) in limits {
        // The safety margin alone must not block a purchase forever. It then needs a whole day's budget.
        let needed = if purchase.estimated_frost <= limit { frost.min(limit) } else { frost };
        let spent = spent_in_last_day(tx, owner, &id.to_db_value(), now_ms).await?;
        let total = spent.saturating_add(needed);
        if total > limit {
            return Ok(Some(budget));
        }
        if needed > 0 && total.saturating_add(reserve) > limit {
            return Ok(Some(ExceededBudget::Reserved));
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
    add_spending(tx, SpendingId::Hold { blob, publisher }, owner, frost, now_ms).await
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
            .bind(SpendingId::Hold { blob, publisher }.to_db_value())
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
        .bind(SpendingId::Hold { blob, publisher }.to_db_value())
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Counts every purchase that was in progress as if it had been made, and frees the claims of renewals.
pub(super) async fn charge_all_reservations(tx: &mut Tx, now_ms: u64) -> Result<(), StoreError> {
    let mut delete = Statement::new(tx, "DELETE FROM spent WHERE ");
    delete.push(IS_RENEWAL_CLAIM);
    delete.build().execute(&mut **tx).await?;
    // With a time in its ID, a row is a payment, which no later attempt replaces.
    let mut update = Statement::new(tx, "UPDATE spent SET id = id || ");
    update.bind(format!(" {now_ms}")).push(" WHERE ").push(IS_RESERVATION);
    update.build().execute(&mut **tx).await?;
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
    let reservation = SpendingId::Reservation(blob).to_db_value();
    let owner = sqlx::query_scalar("SELECT owner FROM spent WHERE id = $1").bind(&reservation);
    let owner: String = owner.fetch_optional(&mut **tx).await?.unwrap_or_default();
    sqlx::query("DELETE FROM spent WHERE id = $1 OR at_ms < $2")
        .bind(&reservation)
        .bind(sql(now_ms.saturating_sub(2 * DAY_MS)))
        .execute(&mut **tx)
        .await?;
    if frost == 0 {
        return Ok(owner);
    }
    let payment = SpendingId::Payment { blob, at_ms: now_ms, nonce: rand::random() };
    add_spending(tx, payment, &owner, frost, now_ms).await?;
    Ok(owner)
}

async fn add_spending(
    tx: &mut Tx,
    id: SpendingId<'_>,
    owner: &str,
    frost: u64,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO spent (id, at_ms, frost, owner) VALUES ($1, $2, $3, $4) \
         ON CONFLICT (id) DO UPDATE SET at_ms = excluded.at_ms, frost = excluded.frost, \
         owner = excluded.owner",
    )
    .bind(id.to_db_value())
    .bind(sql(now_ms))
    .bind(sql(frost))
    .bind(owner)
    .execute(&mut **tx)
    .await?;
    Ok(())
}
