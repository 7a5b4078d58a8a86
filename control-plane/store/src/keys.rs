//! Storage of API keys: their settings, hashes, rotation schedules and usage. Secrets are never stored.

pub mod api_key;
mod by_holder;
pub(crate) mod change;
pub mod holder;
pub mod impact;
pub mod model;
mod rotation;
pub(crate) mod row;
pub mod succession;
pub mod transfer;
pub(crate) mod usage;
mod vaults;

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use serde_json::json;
use wcdn_proto::{KeyId, KeyState, Scopes};

pub use self::change::KeyRefused;
pub(crate) use self::change::change;
use self::{
    api_key::{ApiKey, ApiKeyHash, Pepper},
    holder::Holder,
    model::{Key, KeyHashes, NewKey, Presented, Settings, Use},
    row::{Row, select},
};
use crate::{
    Commit, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::statement::Statement,
    now_ms, number, sql,
    vaults::like_contains_pattern,
};

pub(crate) const PEPPER: &str = "api keys";

/// Maximum number of secrets that [`Store::key_secrets`] returns. It exceeds the number that can be valid at once, and
/// bounds the work that a wrong signature causes.
const MAX_SECRETS: i64 = 16;

/// The keys of these names that have not ended.
pub(crate) async fn good(
    tx: &mut Tx,
    names: impl IntoIterator<Item = String>,
) -> Result<Vec<Key>, StoreError> {
    let mut select = Statement::new(
        tx,
        select!("WHERE k.revoked_at_ms = 0 AND (k.expires_at_ms = 0 OR k.expires_at_ms > "),
    );
    select.bind(sql(now_ms())).push(") AND k.name IN ").list(names);
    let rows: Vec<Row> = select.build_as().fetch_all(&mut **tx).await?;
    rows.into_iter().map(Row::into_key).collect()
}

/// A new store gets what its keys are hashed with.
pub(crate) async fn begin(tx: &mut Tx) -> Result<(), StoreError> {
    sqlx::query("INSERT INTO secrets (name, value) VALUES ($1, $2) ON CONFLICT DO NOTHING")
        .bind(PEPPER)
        .bind(&rand::random::<[u8; 32]>()[..])
        .execute(&mut **tx)
        .await?;
    Ok(())
}

impl Store {
    /// What keys are hashed with.
    pub async fn pepper(&self) -> Result<Pepper, StoreError> {
        let bytes: Vec<u8> = sqlx::query_scalar("SELECT value FROM secrets WHERE name = $1")
            .bind(PEPPER)
            .fetch_one(&self.readers)
            .await?;
        let bytes = bytes.try_into().map_err(|_| StoreError::Damaged { what: "secret" })?;
        Ok(Pepper::new(bytes))
    }

    /// Returns the key whose current secret, previous secret or session token has this hash.
    pub async fn presented(&self, hash: &ApiKeyHash) -> Result<Option<Presented>, StoreError> {
        let found: Option<(String, Vec<u8>, i64)> = sqlx::query_as(
            "SELECT id, hash, -1 FROM api_keys WHERE hash = $1 UNION ALL \
             SELECT key, hash, until_ms FROM api_key_texts WHERE hash = $1 UNION ALL \
             SELECT key, hash, expires_at_ms FROM sessions WHERE hash = $1 LIMIT 1",
        )
        .bind(&hash.as_bytes()[..])
        .fetch_optional(&self.readers)
        .await?;
        let Some((id, hash, until_ms)) = found else { return Ok(None) };
        let row: Option<Row> = sqlx::query_as(select!("WHERE k.id = $1"))
            .bind(&id)
            .fetch_optional(&self.readers)
            .await?;
        let Some(key) = row.map(Row::into_key).transpose()? else { return Ok(None) };
        let until_ms = (until_ms >= 0).then(|| number(until_ms));
        Ok(Some(Presented { key: key.into(), hash: stored(hash)?, until_ms }))
    }

    /// Returns the current secret of a key, followed by its most recent previous ones. Empty if there is no such key.
    pub async fn key_secrets(&self, id: &KeyId) -> Result<Vec<Presented>, StoreError> {
        let secrets: Vec<(Vec<u8>, i64, i64)> = sqlx::query_as(
            "SELECT hash, until_ms, is_current FROM (\
             SELECT hash, CAST(0 AS BIGINT) AS until_ms, CAST(1 AS BIGINT) AS is_current \
             FROM api_keys WHERE id = $1 UNION ALL \
             SELECT hash, until_ms, 0 FROM api_key_texts WHERE key = $1) s \
             ORDER BY is_current DESC, until_ms DESC LIMIT $2",
        )
        .bind(id.as_str())
        .bind(MAX_SECRETS)
        .fetch_all(&self.readers)
        .await?;
        if secrets.is_empty() {
            return Ok(Vec::new());
        }
        let Some(key) = self.key(id.as_str()).await?.map(Arc::new) else { return Ok(Vec::new()) };
        let presented = |(hash, until_ms, is_current): (Vec<u8>, i64, i64)| {
            let until_ms = (is_current == 0).then(|| number(until_ms));
            Ok(Presented { key: Arc::clone(&key), hash: stored(hash)?, until_ms })
        };
        secrets.into_iter().map(presented).collect()
    }

    /// Returns the IDs of at most `limit` keys that are not revoked.
    pub async fn key_ids(&self, limit: usize) -> Result<Vec<KeyId>, StoreError> {
        let ids: Vec<String> =
            sqlx::query_scalar("SELECT id FROM api_keys WHERE revoked_at_ms = 0 LIMIT $1")
                .bind(i64::try_from(limit).unwrap_or(i64::MAX))
                .fetch_all(&self.readers)
                .await?;
        let parse = |id: String| id.parse().map_err(|_| StoreError::Damaged { what: "API key" });
        ids.into_iter().map(parse).collect()
    }

    /// Hashes of texts that are good, or were while their keys had not ended.
    pub async fn key_hashes(&self, most: usize) -> Result<Vec<ApiKeyHash>, StoreError> {
        let hashes: Vec<Vec<u8>> = sqlx::query_scalar(
            "SELECT hash FROM api_keys WHERE revoked_at_ms = 0 UNION ALL \
             SELECT hash FROM api_key_texts LIMIT $1",
        )
        .bind(i64::try_from(most).unwrap_or(i64::MAX))
        .fetch_all(&self.readers)
        .await?;
        hashes.into_iter().map(stored).collect()
    }

    /// The key of this id, or of this name if there is none.
    pub async fn key(&self, id_or_name: &str) -> Result<Option<Key>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!(
            "WHERE k.id = $1 OR k.name = $1 ORDER BY CASE WHEN k.id = $1 THEN 0 ELSE 1 END LIMIT 1"
        ))
        .bind(id_or_name)
        .fetch_optional(&self.readers)
        .await?;
        row.map(Row::into_key).transpose()
    }

    /// Returns the keys with these IDs, except revoked ones.
    pub async fn unrevoked_keys(&self, ids: &[String]) -> Result<Vec<Key>, StoreError> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let mut connection = self.readers.acquire().await?;
        let mut select =
            Statement::new(&connection, select!("WHERE k.revoked_at_ms = 0 AND k.id IN "));
        select.list(ids.iter().cloned());
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *connection).await?;
        rows.into_iter().map(Row::into_key).collect()
    }

    /// Keys in the order of their ids, after this one; also those that have ended before `ended_ms`, which
    /// is 0 for all. The keys of people and trust rules are omitted.
    pub async fn list_keys(
        &self,
        after: &str,
        ended_ms: u64,
        most: u32,
    ) -> Result<Vec<Key>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            "WHERE k.id > $1 AND k.holder_id = '' AND ($2 = 0 OR (k.revoked_at_ms = 0 AND \
             (k.expires_at_ms = 0 OR k.expires_at_ms > $2))) ORDER BY k.id LIMIT $3"
        ))
        .bind(after)
        .bind(sql(ended_ms))
        .bind(i64::from(most))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_key).collect()
    }

    /// Keys that somebody of this name made, also those that have ended: what they made may be good yet.
    pub async fn keys_made_by(&self, name: &str) -> Result<Vec<Key>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!("WHERE k.created_by = $1 ORDER BY k.id"))
            .bind(name)
            .fetch_all(&self.readers)
            .await?;
        rows.into_iter().map(Row::into_key).collect()
    }

    /// Returns the keys that are restricted to a tenant or to one of its vaults, and are not revoked, in name order.
    pub async fn keys_of_tenant(&self, tenant: &str) -> Result<Vec<Key>, StoreError> {
        let vaults = sqlx::query_scalar("SELECT id FROM vaults WHERE owner = $1").bind(tenant);
        let vaults: Vec<String> = vaults.fetch_all(&self.readers).await?;
        let vaults = HashSet::<String>::from_iter(vaults);
        let select = sqlx::query_as(select!(
            "WHERE k.revoked_at_ms = 0 AND (k.owners LIKE $1 ESCAPE '\\' OR k.vaults <> '') \
             ORDER BY k.name"
        ));
        let rows: Vec<Row> =
            select.bind(like_contains_pattern(tenant)).fetch_all(&self.readers).await?;
        let mut keys = rows.into_iter().map(Row::into_key).collect::<Result<Vec<_>, _>>()?;
        keys.retain(|Key { settings, .. }| {
            settings.owners.iter().any(|owner| owner == tenant)
                || settings.vaults.iter().any(|vault| vaults.contains(vault))
        });
        Ok(keys)
    }

    /// Whether there is any key.
    pub async fn has_keys(&self) -> Result<bool, StoreError> {
        let count: i64 =
            sqlx::query_scalar("SELECT COUNT(*) FROM api_keys").fetch_one(&self.readers).await?;
        Ok(count > 0)
    }

    /// Adds a key past the log, unless it or its name is there already. Says
    /// whether it was added.
    pub async fn add_key(
        &self,
        name: &str,
        key: &ApiKey,
        scopes: Scopes,
        by: &Author,
    ) -> Result<bool, StoreError> {
        let text = KeyHashes::new(&self.pepper().await?, key.expose());
        let id = key.id().parse().map_err(|_| StoreError::Damaged { what: "API key" })?;
        let settings = Settings { scopes, ..Settings::unrestricted() };
        let new = NewKey { id, name: name.to_owned(), text, settings, holder: Holder::Secret };
        self.transaction(None, |mut tx| async {
            let is_new = change::insert(&mut tx, &new, by, sql(now_ms())).await?;
            if is_new {
                let draft = AuditDraft::new_successful(
                    AuditCategory::Operation,
                    AuditAction::KEY_CREATE,
                    by.clone(),
                );
                let detail = json!({"name": name, "after": {"scopes": scopes.names()}});
                let draft = AuditDraft { target: new.id.to_string(), detail, ..draft };
                audit::append(&mut tx, &[draft]).await?;
            }
            Ok(Commit(tx, is_new))
        })
        .await
    }

    /// Notes when keys were last used.
    pub async fn note_uses(&self, uses: &HashMap<KeyId, Use>) -> Result<(), StoreError> {
        // In one order everywhere: two that wait for each other's rows would wait for ever.
        let mut uses: Vec<_> = uses.iter().collect();
        uses.sort_by_key(|(id, _)| *id);
        self.transaction(None, |mut tx| async {
            for uses in uses.chunks(super::ROWS) {
                let mut upsert = Statement::new(
                    &tx,
                    "INSERT INTO api_key_uses (key, used_at_ms, address) VALUES ",
                );
                upsert.rows(uses, |row, (id, last)| {
                    let address = last.address.map(|it| it.to_string()).unwrap_or_default();
                    row.bind(id.as_str()).bind(sql(last.at_ms)).bind(address);
                });
                upsert.push(
                    " ON CONFLICT (key) DO UPDATE SET used_at_ms = excluded.used_at_ms, \
                     address = excluded.address \
                     WHERE api_key_uses.used_at_ms < excluded.used_at_ms",
                );
                upsert.build().execute(&mut *tx).await?;
            }
            crate::analytics::record_api_calls(&mut tx, &uses).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// What nodes know of the keys that have not ended.
pub(crate) async fn states(tx: &mut Tx) -> Result<Vec<KeyState>, StoreError> {
    let now = sql(now_ms());
    let keys: Vec<(String, i64, i64)> = sqlx::query_as(
        "SELECT id, per_minute, expires_at_ms FROM api_keys WHERE revoked_at_ms = 0 \
         AND (expires_at_ms = 0 OR expires_at_ms > $1) ORDER BY id",
    )
    .bind(now)
    .fetch_all(&mut **tx)
    .await?;
    let texts: Vec<(String, Vec<u8>, i64)> = sqlx::query_as(
        "SELECT id, edge_hash, -1 FROM api_keys WHERE edge_hash IS NOT NULL UNION ALL \
         SELECT key, edge_hash, until_ms FROM api_key_texts WHERE edge_hash IS NOT NULL",
    )
    .fetch_all(&mut **tx)
    .await?;
    let mut of_key: HashMap<String, Vec<(Vec<u8>, i64)>> = HashMap::new();
    for (key, hash, until) in texts {
        of_key.entry(key).or_default().push((hash, until));
    }
    let state = |(id, per_minute, expires): (String, _, _)| {
        let texts = of_key.remove(&id).unwrap_or_default();
        let id = id.parse().map_err(|_| StoreError::Damaged { what: "API key" })?;
        change::key_state(id, per_minute, expires, texts, now)
    };
    keys.into_iter().map(state).collect()
}

/// Returns the IDs of all revoked keys.
pub(crate) async fn revoked_ids(tx: &mut Tx) -> Result<Vec<KeyId>, StoreError> {
    let select = sqlx::query_scalar("SELECT id FROM api_keys WHERE revoked_at_ms > 0");
    let ids: Vec<String> = select.fetch_all(&mut **tx).await?;
    ids.iter().map(|id| id.parse().map_err(|_| StoreError::Damaged { what: "API key" })).collect()
}

fn stored(hash: Vec<u8>) -> Result<ApiKeyHash, StoreError> {
    Ok(ApiKeyHash::new(bytes(hash)?))
}

fn bytes(hash: Vec<u8>) -> Result<[u8; 32], StoreError> {
    hash.try_into().map_err(|_| StoreError::Damaged { what: "API key" })
}
