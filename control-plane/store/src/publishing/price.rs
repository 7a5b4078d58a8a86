//! Past prices: the latest known ones, and those at which the daily budgets were set.

use crate::{Store, StoreError, jobs::FencingToken, number, sql};

/// The latest known price.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ObservedPrice {
    /// The cost of one storage unit for `epochs`. It follows from `chain`, unless a later purchase had another price.
    pub frost: u64,
    pub epochs: u64,
    /// The prices that were last read from the chain.
    pub chain: Option<ChainPrices>,
}

/// The prices of one storage unit, in FROST.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChainPrices {
    /// The price for each epoch.
    pub storage: u64,
    /// The one-time fee.
    pub write: u64,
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

    /// Returns the latest price, if one has been saved.
    pub async fn observed_price(&self) -> Result<Option<ObservedPrice>, StoreError> {
        let select = "SELECT frost, epochs, storage_frost, write_frost FROM observed_price";
        let row: Option<(i64, i64, Option<i64>, Option<i64>)> =
            sqlx::query_as(select).fetch_optional(&self.readers).await?;
        let to_chain =
            |(storage, write)| ChainPrices { storage: number(storage), write: number(write) };
        Ok(row.map(|(frost, epochs, storage, write)| ObservedPrice {
            frost: number(frost),
            epochs: number(epochs),
            chain: storage.zip(write).map(to_chain),
        }))
    }

    /// Replaces the latest price.
    pub async fn save_observed_price(&self, price: ObservedPrice) -> Result<(), StoreError> {
        let upsert = || {
            sqlx::query(
                "INSERT INTO observed_price (id, frost, epochs, storage_frost, write_frost) \
                 VALUES (1, $1, $2, $3, $4) ON CONFLICT (id) \
                 DO UPDATE SET frost = $1, epochs = $2, storage_frost = $3, write_frost = $4",
            )
            .bind(sql(price.frost))
            .bind(sql(price.epochs))
            .bind(price.chain.map(|chain| sql(chain.storage)))
            .bind(price.chain.map(|chain| sql(chain.write)))
        };
        self.execute(None, upsert).await.map(drop)
    }
}
