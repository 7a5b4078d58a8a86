//! Past prices: that of the last purchase, and those at which the daily budgets were set.

use crate::{Store, StoreError, jobs::FencingToken, number, sql};

/// A price that a publisher paid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObservedPrice {
    /// The cost per storage unit.
    pub frost: u64,
    pub epochs: u64,
}

/// A daily budget, and the price of storage when it got its value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BudgetPrice {
    /// Empty for the deployment's budget.
    pub owner: String,
    pub max_frost: u64,
    /// The cost of one storage unit for a fixed term.
    pub unit_frost: u64,
    pub since_ms: u64,
}

impl Store {
    /// Lists the recorded budgets, including those that have been changed or removed since.
    pub async fn budget_prices(&self) -> Result<Vec<BudgetPrice>, StoreError> {
        let select =
            "SELECT owner, max_frost, unit_frost, since_ms FROM budget_prices ORDER BY owner";
        let rows = sqlx::query_as(select).fetch_all(&self.readers).await?;
        let from_row = |(owner, max_frost, unit_frost, since_ms)| BudgetPrice {
            owner,
            max_frost: number(max_frost),
            unit_frost: number(unit_frost),
            since_ms: number(since_ms),
        };
        Ok(rows.into_iter().map(from_row).collect())
    }

    pub async fn save_budget_price(
        &self,
        fence: FencingToken,
        budget: &BudgetPrice,
    ) -> Result<(), StoreError> {
        let upsert = || {
            sqlx::query(
                "INSERT INTO budget_prices (owner, max_frost, unit_frost, since_ms) \
                 VALUES ($1, $2, $3, $4) \
                 ON CONFLICT (owner) DO UPDATE SET max_frost = $2, unit_frost = $3, since_ms = $4",
            )
            .bind(budget.owner.clone())
            .bind(sql(budget.max_frost))
            .bind(sql(budget.unit_frost))
            .bind(sql(budget.since_ms))
        };
        self.execute(fence, upsert).await.map(drop)
    }

    pub async fn delete_budget_price(
        &self,
        fence: FencingToken,
        owner: &str,
    ) -> Result<(), StoreError> {
        let delete =
            || sqlx::query("DELETE FROM budget_prices WHERE owner = $1").bind(owner.to_owned());
        self.execute(fence, delete).await.map(drop)
    }

    /// Returns the last price, if anything has been bought.
    pub async fn observed_price(&self) -> Result<Option<ObservedPrice>, StoreError> {
        let row = sqlx::query_as("SELECT frost, epochs FROM observed_price")
            .fetch_optional(&self.readers)
            .await?;
        Ok(row
            .map(|(frost, epochs)| ObservedPrice { frost: number(frost), epochs: number(epochs) }))
    }

    /// Saves a price. A failure is only logged, because the purchase must still be recorded.
    pub async fn save_observed_price(&self, price: ObservedPrice) {
        let upsert = || {
            sqlx::query(
                "INSERT INTO observed_price (id, frost, epochs) VALUES (1, $1, $2) \
                 ON CONFLICT (id) DO UPDATE SET frost = $1, epochs = $2",
            )
            .bind(sql(price.frost))
            .bind(sql(price.epochs))
        };
        if let Err(error) = self.execute(None, upsert).await {
            tracing::warn!(%error, "cannot save the storage price; estimates use the previous one");
        }
    }
}
