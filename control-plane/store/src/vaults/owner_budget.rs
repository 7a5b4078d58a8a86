//! The daily storage budget that applies to an owner's vaults.

use crate::{Store, StoreError, number};

impl Store {
    /// Returns the whole daily budget of an owner in FROST; 0 if it has none.
    pub async fn whole_budget_of_owner(&self, owner: &str) -> Result<u64, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT max_frost_per_day FROM tenant_limits WHERE vault = '' AND owner = $1",
        );
        let budget: Option<i64> = select.bind(owner).fetch_optional(&self.readers).await?;
        Ok(budget.map_or(0, number))
    }
}
