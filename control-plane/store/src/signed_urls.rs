//! A vault's signing keys for signed URLs.

pub mod model;

use serde_json::json;

use self::model::{UrlSigningKey, UrlSigningKeys};
use crate::{
    Commit, Rollback, Store, StoreError, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::names,
    now_ms,
    vaults::{load_and_lock, model::VaultId},
};

/// The reason why a vault's URL signing key cannot be rotated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SigningKeyRefused {
    /// The vault no longer exists.
    NoVault,
    /// The vault already has the maximum number of valid keys.
    Full,
}

const CORRUPT_SIGNING_KEY_ERROR: StoreError = StoreError::Damaged { what: "URL signing key" };

impl Store {
    /// Returns a vault's signing keys, newest last, or none if the vault does not exist. Older keys may have expired.
    pub async fn url_signing_keys(
        &self,
        vault: &VaultId,
    ) -> Result<Vec<UrlSigningKey>, StoreError> {
        let stored: Option<String> =
            sqlx::query_scalar("SELECT link_keys FROM vaults WHERE id = $1")
                .bind(vault.as_str())
                .fetch_optional(&self.readers)
                .await?;
        let Some(stored) = stored else { return Ok(Vec::new()) };
        let keys: UrlSigningKeys = stored.parse().map_err(|()| CORRUPT_SIGNING_KEY_ERROR)?;
        Ok(keys.into_vec())
    }

    /// Creates a new signing key and returns its number. URLs signed with older keys expire after the grace period. The
    /// next log write notifies the edges.
    pub async fn rotate_url_signing_key(
        &self,
        vault: &VaultId,
        grace_ms: u64,
        author: &Author,
    ) -> Result<Result<u32, SigningKeyRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(vault) = load_and_lock(&mut tx, vault).await? else {
                return Ok(Rollback(Err(SigningKeyRefused::NoVault)));
            };
            let id = vault.id.as_str();
            let stored: String = sqlx::query_scalar("SELECT link_keys FROM vaults WHERE id = $1")
                .bind(id)
                .fetch_one(&mut *tx)
                .await?;
            let before: UrlSigningKeys = stored.parse().map_err(|()| CORRUPT_SIGNING_KEY_ERROR)?;
            let Some(keys) = before.rotated(now_ms(), grace_ms) else {
                return Ok(Rollback(Err(SigningKeyRefused::Full)));
            };
            sqlx::query("UPDATE vaults SET link_keys = $1 WHERE id = $2")
                .bind(keys.to_string())
                .bind(id)
                .execute(&mut *tx)
                .await?;
            names::enqueue_vault(&mut tx, &[id, &vault.name]).await?;
            let number = keys.into_vec().last().map_or(0, |latest| latest.number);
            let detail = json!({"name": vault.name, "key": number, "graceMs": grace_ms});
            let draft = AuditDraft::new_successful(
                AuditCategory::Operation,
                AuditAction::LINK_ROTATE,
                author.clone(),
            );
            audit::append(&mut tx, &[AuditDraft { target: id.to_owned(), detail, ..draft }])
                .await?;
            Ok(Commit(tx, Ok(number)))
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        fixtures::upload,
        testing::{Backend, on_both},
        uploads::tests::whole,
    };

    on_both!(a_vault_has_a_key_from_its_beginning_and_each_rotation_adds_one);

    async fn a_vault_has_a_key_from_its_beginning_and_each_rotation_adds_one(on: Backend) {
        let (_fresh, store) = on.store().await;
        let vault = whole(&store, &upload("one")).await.vault;
        let by = Author::internal("test");
        let first = UrlSigningKey { number: 1, until_ms: 0 };
        assert_eq!(store.url_signing_keys(&vault).await.unwrap(), [first]);
        let rotate =
            async |grace_ms| store.rotate_url_signing_key(&vault, grace_ms, &by).await.unwrap();
        assert_eq!(rotate(3_600_000).await, Ok(2));
        let keys = store.url_signing_keys(&vault).await.unwrap();
        assert!(keys[0].number == 1 && keys[0].until_ms > now_ms(), "{keys:?}");
        assert_eq!(keys[1], UrlSigningKey { number: 2, until_ms: 0 });
        assert_eq!(rotate(0).await, Ok(3));
        assert_eq!(
            store.url_signing_keys(&vault).await.unwrap(),
            [UrlSigningKey { number: 3, until_ms: 0 }]
        );
        let none = VaultId::new(1);
        assert!(store.url_signing_keys(&none).await.unwrap().is_empty());
        let refused = store.rotate_url_signing_key(&none, 0, &by).await.unwrap();
        assert_eq!(refused, Err(SigningKeyRefused::NoVault));
    }
}
