//! Moving purge hooks to another API key, before or after their own key is revoked.

use wcdn_proto::Scope;

use super::MAX_HOOKS;
use crate::{
    StoreError, Tx,
    keys::{
        model::{Key, Settings},
        row::encode_networks,
        succession::{TransferProblem, TransferRefused},
    },
    now_ms, sql,
};

/// How long the hooks of a revoked key can be restored.
const KEPT_MS: i64 = 30 * 86_400_000;

/// Copies the hooks of a key that is being revoked, and prunes expired copies.
pub(crate) async fn keep_for_transfer(tx: &mut Tx, key: &str, now: i64) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM revoked_hooks WHERE kept_until_ms <= $1")
        .bind(now)
        .execute(&mut **tx)
        .await?;
    sqlx::query(
        "INSERT INTO revoked_hooks (id, name, token_hash, everything, force, created_at_ms, \
         created_by, used_at_ms, networks, per_minute, kept_until_ms) \
         SELECT id, name, token_hash, everything, force, created_at_ms, created_by, used_at_ms, \
         networks, per_minute, $1 FROM hooks WHERE created_by = $2 ON CONFLICT DO NOTHING",
    )
    .bind(now + KEPT_MS)
    .bind(key)
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Moves the hooks of a key, and returns their names. The caller must roll back after a refusal.
pub(crate) async fn transfer_hooks(
    tx: &mut Tx,
    from: &Key,
    to: &Key,
) -> Result<Result<Vec<String>, TransferRefused>, StoreError> {
    // Restricting a key also restricts its hooks, and a transfer must not undo that.
    if from.settings.is_bound() || !from.settings.scopes.has(Scope::CachePurge) {
        return Ok(Ok(Vec::new()));
    }
    restore(tx, &from.name).await?;
    // The old key's current limits applied at each call, so they are now stored with the hook.
    let mut moved: Vec<(String, i64)> = sqlx::query_as(
        "UPDATE hooks SET created_by = $1, expires_at_ms = $2, everything = everything * $3, \
         networks = CASE WHEN $4 = '' THEN networks ELSE $4 END, \
         per_minute = CASE WHEN $5 > 0 AND (per_minute = 0 OR per_minute > $5) THEN $5 ELSE per_minute END \
         WHERE created_by = $6 RETURNING name, everything",
    )
    .bind(&to.name)
    .bind(sql(to.settings.expires_at_ms))
    .bind(i64::from(from.settings.scopes.has(Scope::CachePurgeAll)))
    .bind(encode_networks(&from.settings.networks))
    .bind(i64::from(to.settings.per_minute))
    .bind(&from.name)
    .fetch_all(&mut **tx)
    .await?;
    moved.sort();
    let total: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM hooks").fetch_one(&mut **tx).await?;
    let check = |(name, purges_all): (String, i64)| match find_problem(
        &to.settings,
        purges_all != 0,
        total,
    ) {
        Some(problem) => Err(TransferRefused { resource: "purge hook", name, problem }),
        None => Ok(name),
    };
    Ok(moved.into_iter().map(check).collect())
}

/// Returns why a key could not have created a hook itself.
fn find_problem(key: &Settings, purges_all: bool, total: i64) -> Option<TransferProblem> {
    if key.is_bound() {
        return Some(TransferProblem::FewerVaults);
    }
    if total > MAX_HOOKS {
        return Some(TransferProblem::LimitReached { resource: "hooks", limit: MAX_HOOKS });
    }
    let purge = if purges_all { Scope::CachePurgeAll } else { Scope::CachePurge };
    let missing = [Scope::HooksAdmin, purge].into_iter().find(|scope| !key.scopes.has(*scope));
    missing.map(TransferProblem::ScopeMissing)
}

/// Restores the hooks of a revoked key, except those whose names have been reused.
async fn restore(tx: &mut Tx, key: &str) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO hooks (id, name, token_hash, everything, force, created_at_ms, created_by, \
         used_at_ms, networks, per_minute) \
         SELECT id, name, token_hash, everything, force, created_at_ms, created_by, used_at_ms, \
         networks, per_minute FROM revoked_hooks WHERE created_by = $1 AND kept_until_ms > $2 \
         ON CONFLICT DO NOTHING",
    )
    .bind(key)
    .bind(sql(now_ms()))
    .execute(&mut **tx)
    .await?;
    sqlx::query("DELETE FROM revoked_hooks WHERE created_by = $1")
        .bind(key)
        .execute(&mut **tx)
        .await?;
    Ok(())
}
