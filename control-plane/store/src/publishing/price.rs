//! The price of the last purchase, from which every control plane estimates costs.

use crate::{Store, StoreError, number, sql};

/// A price that a publisher paid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObservedPrice {
    /// The cost per storage unit.
    pub frost: u64,
    pub epochs: u64,
}

impl Store {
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
