//! Storage of the encrypted ACME account, and of the orders that count against its rate limit.

use wcdn_daemon::fair::Capacity;

use super::model::Domain;
use crate::{Commit, Store, StoreError, jobs::FencingToken, sql};

/// The window of Let's Encrypt's limit on an account's orders.
const ORDER_WINDOW_MS: u64 = 3 * 3_600_000;

impl Store {
    /// Counts a certificate order. Returns false, and counts nothing, if the owner has used its share of `limit`.
    pub async fn count_certificate_order(
        &self,
        domain: &Domain,
        limit: Option<Capacity>,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let expire = sqlx::query("DELETE FROM certificate_orders WHERE at_ms <= $1");
            expire.bind(sql(now_ms.saturating_sub(ORDER_WINDOW_MS))).execute(&mut *tx).await?;
            let owners: Vec<String> = sqlx::query_scalar("SELECT owner FROM certificate_orders")
                .fetch_all(&mut *tx)
                .await?;
            let held = owners.iter().filter(|owner| **owner == domain.owner).count();
            if limit.is_some_and(|limit| !limit.admits(owners.len(), held)) {
                return Ok(Commit(tx, false));
            }
            sqlx::query(
                "INSERT INTO certificate_orders (host, at_ms, owner) VALUES ($1, $2, $3) \
                 ON CONFLICT DO NOTHING",
            )
            .bind(&domain.host)
            .bind(sql(now_ms))
            .bind(&domain.owner)
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Returns the encrypted account for an ACME directory.
    pub async fn acme_account(&self, directory: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let select = sqlx::query_scalar("SELECT sealed FROM acme_accounts WHERE directory = $1");
        Ok(select.bind(directory).fetch_optional(&self.readers).await?)
    }

    /// Saves the encrypted account for an ACME directory, or deletes it if `sealed` is `None`.
    pub async fn save_acme_account(
        &self,
        directory: &str,
        sealed: Option<&[u8]>,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let delete = sqlx::query("DELETE FROM acme_accounts WHERE directory = $1");
            delete.bind(directory).execute(&mut *tx).await?;
            if let Some(sealed) = sealed {
                let insert =
                    sqlx::query("INSERT INTO acme_accounts (directory, sealed) VALUES ($1, $2)");
                insert.bind(directory).bind(sealed).execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}
