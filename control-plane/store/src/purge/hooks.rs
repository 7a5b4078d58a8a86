//! Hooks.

pub mod model;
pub(crate) mod transfer;

use serde_json::json;

use self::model::{Bounds, Hook, Root};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    keys::{api_key::ApiKeyHash, row::encode_networks},
    now_ms, number, sql,
};

const ROOT: &str = "hooks";

/// Hooks there may be: each lets somebody in.
const MAX_HOOKS: i64 = 1_000;

/// Why a hook is not made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HookRefused {
    /// There is one of this name.
    NameTaken,
    /// There are as many as may be.
    Full { most: i64 },
}

from_row! {
    struct Row {
        id: String,
        name: String,
        everything: i64,
        force: i64,
        created_at_ms: i64,
        created_by: String,
        used_at_ms: i64,
        networks: String,
        per_minute: i64,
        expires_at_ms: i64,
    }
}

impl Row {
    fn hook(self) -> Result<Hook, StoreError> {
        let damaged = || StoreError::Damaged { what: "hook" };
        let networks: Result<_, _> = self.networks.split_whitespace().map(str::parse).collect();
        Ok(Hook {
            id: self.id.parse().map_err(|_| damaged())?,
            name: self.name,
            all: self.everything != 0,
            force: self.force != 0,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            used_at_ms: number(self.used_at_ms),
            bounds: Bounds {
                networks: networks.map_err(|_| damaged())?,
                per_minute: u32::try_from(self.per_minute).map_err(|_| damaged())?,
                expires_at_ms: number(self.expires_at_ms),
            },
        })
    }
}

/// A new store gets what secrets of hooks follow from.
pub(crate) async fn begin(tx: &mut Tx) -> Result<(), StoreError> {
    sqlx::query("INSERT INTO secrets (name, value) VALUES ($1, $2) ON CONFLICT DO NOTHING")
        .bind(ROOT)
        .bind(&rand::random::<[u8; 32]>()[..])
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Ends the hooks that a key made.
pub(crate) async fn end_of(tx: &mut Tx, key: &str, by: &Author) -> Result<(), StoreError> {
    let ended: Vec<(String, String)> =
        sqlx::query_as("DELETE FROM hooks WHERE created_by = $1 RETURNING id, name")
            .bind(key)
            .fetch_all(&mut **tx)
            .await?;
    let told = |(id, name): &(String, String)| {
        draft(AuditAction::HOOK_DELETE, id, json!({"name": name, "with": key}), by)
    };
    audit::append(tx, &ended.iter().map(told).collect::<Vec<_>>()).await
}

impl Store {
    /// What secrets of hooks follow from.
    pub async fn hook_root(&self) -> Result<Root, StoreError> {
        let bytes: Vec<u8> = sqlx::query_scalar("SELECT value FROM secrets WHERE name = $1")
            .bind(ROOT)
            .fetch_one(&self.readers)
            .await?;
        let bytes = bytes.try_into().map_err(|_| StoreError::Damaged { what: "secret" })?;
        Ok(Root::new(bytes))
    }

    /// Every hook, by id.
    pub async fn hooks(&self) -> Result<Vec<Hook>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT id, name, everything, force, created_at_ms, created_by, used_at_ms, \
             networks, per_minute, expires_at_ms FROM hooks \
             ORDER BY id",
        )
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::hook).collect()
    }

    /// The hook whose token has this hash.
    pub async fn hook(&self, token: ApiKeyHash) -> Result<Option<Hook>, StoreError> {
        let row: Option<Row> = sqlx::query_as(
            "SELECT id, name, everything, force, created_at_ms, created_by, used_at_ms, \
             networks, per_minute, expires_at_ms FROM hooks \
             WHERE token_hash = $1",
        )
        .bind(&token.as_bytes()[..])
        .fetch_optional(&self.readers)
        .await?;
        row.map(Row::hook).transpose()
    }

    /// Adds a hook, unless its name is taken.
    pub async fn add_hook(
        &self,
        hook: &Hook,
        token: ApiKeyHash,
        by: &Author,
    ) -> Result<Result<(), HookRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let count: i64 =
                sqlx::query_scalar("SELECT COUNT(*) FROM hooks").fetch_one(&mut *tx).await?;
            if count >= MAX_HOOKS {
                return Ok(Rollback(Err(HookRefused::Full { most: MAX_HOOKS })));
            }
            let done = sqlx::query(
                "INSERT INTO hooks (id, name, token_hash, everything, force, created_at_ms, \
                 created_by, used_at_ms, networks, per_minute, expires_at_ms) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, 0, $8, $9, $10) ON CONFLICT DO NOTHING",
            )
            .bind(hook.id.as_str())
            .bind(&hook.name)
            .bind(&token.as_bytes()[..])
            .bind(i64::from(hook.all))
            .bind(i64::from(hook.force))
            .bind(sql(hook.created_at_ms))
            .bind(&hook.created_by)
            .bind(encode_networks(&hook.bounds.networks))
            .bind(i64::from(hook.bounds.per_minute))
            .bind(sql(hook.bounds.expires_at_ms))
            .execute(&mut *tx)
            .await?;
            if done.rows_affected() == 0 {
                return Ok(Rollback(Err(HookRefused::NameTaken)));
            }
            let detail = json!({"name": hook.name, "all": hook.all, "force": hook.force});
            let entry = draft(AuditAction::HOOK_CREATE, hook.id.as_str(), detail, by);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Removes the hook of this id, or of this name if there is none. False if there is neither.
    pub async fn remove_hook(&self, id_or_name: &str, by: &Author) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let removed: Option<(String, String)> = sqlx::query_as(
                "DELETE FROM hooks WHERE id = (SELECT id FROM hooks WHERE id = $1 OR name = $1 \
                 ORDER BY CASE WHEN id = $1 THEN 0 ELSE 1 END LIMIT 1) RETURNING id, name",
            )
            .bind(id_or_name)
            .fetch_optional(&mut *tx)
            .await?;
            let Some((id, name)) = removed else { return Ok(Rollback(false)) };
            let entry = draft(AuditAction::HOOK_DELETE, &id, json!({"name": name}), by);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Notes that a hook did something.
    pub async fn hook_used(&self, hook: &Hook) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query("UPDATE hooks SET used_at_ms = $1 WHERE id = $2")
                .bind(sql(now_ms()))
                .bind(hook.id.as_str())
        })
        .await
        .map(drop)
    }
}

fn draft(action: AuditAction, id: &str, detail: serde_json::Value, by: &Author) -> AuditDraft {
    let done = AuditDraft::new_successful(AuditCategory::Operation, action, by.clone());
    AuditDraft { target: id.to_owned(), detail, ..done }
}
