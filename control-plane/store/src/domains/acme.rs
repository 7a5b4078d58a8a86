//! Storage of the encrypted ACME account.

use crate::{Commit, Store, StoreError, jobs::FencingToken};

impl Store {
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
