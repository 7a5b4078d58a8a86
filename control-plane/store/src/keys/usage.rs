//! Storage usage per API key: the total size of the existing versions that it uploaded.
//!
//! Usage is counted by key name, because versions refer to keys by name, as the audit log does. Each key has two rows:
//! added bytes, which uploads write, and deleted bytes (negative), which deletions and S3 overwrites write. A transaction
//! that only adds never waits for one that only deletes, and no upload has to sum all versions.

use crate::{StoreError, Tx, number, sql};

/// Adds an upload to a key's usage. Returns the quota if it is now exceeded; the transaction must then be rolled back.
pub(crate) async fn add_upload_usage(
    tx: &mut Tx,
    key: &str,
    bytes: u64,
) -> Result<Option<u64>, StoreError> {
    adjust_usage(tx, key, false, sql(bytes)).await?;
    let exceeded: Option<i64> = sqlx::query_scalar(
        "SELECT k.max_bytes FROM api_keys k WHERE k.name = $1 AND k.max_bytes > 0 \
         AND k.max_bytes < (SELECT SUM(b.bytes) FROM api_key_bytes b WHERE b.name = k.name)",
    )
    .bind(key)
    .fetch_optional(&mut **tx)
    .await?;
    Ok(exceeded.map(number))
}

/// Subtracts deleted versions from a key's usage.
pub(crate) async fn subtract_usage(tx: &mut Tx, key: &str, bytes: i64) -> Result<(), StoreError> {
    adjust_usage(tx, key, true, -bytes).await
}

/// Updates a usage row. Its lock serializes the uploads of one key, so that they cannot exceed the quota together.
async fn adjust_usage(
    tx: &mut Tx,
    key: &str,
    is_deletion: bool,
    bytes: i64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO api_key_bytes (name, is_gone, bytes) VALUES ($1, $2, $3) \
         ON CONFLICT (name, is_gone) DO UPDATE SET bytes = api_key_bytes.bytes + excluded.bytes",
    )
    .bind(key)
    .bind(i64::from(is_deletion))
    .bind(bytes)
    .execute(&mut **tx)
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use wcdn_proto::Scopes;

    use super::*;
    use crate::{
        audit::author::Author,
        keys::api_key::ApiKey,
        testing::{Backend, StoreExt as _, on_both},
    };

    on_both!(a_key_has_room_again_once_its_versions_are_deleted);

    async fn a_key_has_room_again_once_its_versions_are_deleted(on: Backend) {
        let (_fresh, store) = on.store().await;
        let by = Author::internal("test");
        for name in ["web", "other"] {
            store.add_key(name, &ApiKey::generate(), Scopes::ALL, &by).await.unwrap();
        }
        store.run("UPDATE api_keys SET max_bytes = 15 WHERE name = 'web'").await;
        let mut tx = store.write().await.unwrap();
        assert_eq!(add_upload_usage(&mut tx, "web", 10).await.unwrap(), None);
        assert_eq!(add_upload_usage(&mut tx, "other", 100).await.unwrap(), None);
        assert_eq!(add_upload_usage(&mut tx, "web", 6).await.unwrap(), Some(15));
        subtract_usage(&mut tx, "web", 10).await.unwrap();
        assert_eq!(add_upload_usage(&mut tx, "web", 9).await.unwrap(), None);
        tx.commit().await.unwrap();
        assert_eq!(store.key("web").await.unwrap().unwrap().uploaded_bytes, 15);
    }
}
