//! Sites that go offline when their storage expires.

use crate::{Store, StoreError};

impl Store {
    /// Returns up to `limit` sites whose vault does not renew, each as its name and its vault's name. A Tusky backend decides
    /// retention itself, so its vaults are omitted.
    pub async fn list_sites_without_renewal(
        &self,
        limit: u16,
    ) -> Result<Vec<(String, String)>, StoreError> {
        let select = sqlx::query_as(
            "SELECT s.name, v.name FROM sites s CROSS JOIN vaults v WHERE v.id = s.vault \
             AND v.renews = 0 AND v.backend = '' ORDER BY s.name LIMIT $1",
        );
        Ok(select.bind(i64::from(limit)).fetch_all(&self.readers).await?)
    }
}
