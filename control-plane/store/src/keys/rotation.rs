//! Rotation schedules of API keys, and warnings before a key is due or expires.
//!
//! Keys are never rotated automatically, because the new secret would have to reach its owner over a channel that
//! others might read. Instead, a key is due some days after its creation or last rotation, the audit log and webhooks
//! are notified, and `wcdn keys rotate` prints the new secret. A key that is set to expire unless rotated expires when
//! it is due, and a rotation extends its expiry.

use serde_json::json;
use wcdn_proto::KeyId;

use super::model::Settings;
use crate::{
    Commit, Store, StoreError, Tx, audit,
    audit::model::{AuditAction, AuditDraft},
    jobs::FencingToken,
    number, sql,
};

const DAY_MS: i64 = 86_400_000;

/// Days before the deadline on which a warning is sent. The final warning comes first, so that older ones are skipped
/// after downtime.
const WARNING_DAYS_BEFORE_DEADLINE: [i64; 3] = [0, 1, 14];

/// Updates a key's rotation deadline after its settings were written. A changed interval restarts the period.
pub(super) async fn update_rotation_deadline(
    tx: &mut Tx,
    id: &KeyId,
    settings: &Settings,
    now: i64,
) -> Result<(), StoreError> {
    let rotation = settings.rotation;
    sqlx::query(
        "UPDATE api_keys SET rotate_days = $1, ends_unrotated = $2, rotate_at_ms = CASE \
         WHEN $1 = 0 THEN 0 WHEN $2 = 1 THEN expires_at_ms \
         WHEN rotate_days = $1 AND ends_unrotated = 0 THEN rotate_at_ms ELSE $3 + $1 * $4 END \
         WHERE id = $5",
    )
    .bind(i64::from(rotation.every_days))
    .bind(i64::from(rotation.ends))
    .bind(now)
    .bind(DAY_MS)
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Restarts a key's rotation period after its secret was replaced.
pub(super) async fn restart_rotation_period(
    tx: &mut Tx,
    id: &KeyId,
    now: i64,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE api_keys SET rotate_at_ms = $1 + rotate_days * $2, expires_at_ms = CASE \
         WHEN ends_unrotated = 1 THEN $1 + rotate_days * $2 ELSE expires_at_ms END \
         WHERE id = $3 AND rotate_days > 0",
    )
    .bind(now)
    .bind(DAY_MS)
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

impl Store {
    /// Writes an audit entry for each key that is due or expires now or soon, once per warning threshold.
    pub async fn notify_expiring_keys(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        for days in WARNING_DAYS_BEFORE_DEADLINE {
            self.notify_keys_expiring_in(days, sql(now_ms), fence).await?;
        }
        Ok(())
    }

    async fn notify_keys_expiring_in(
        &self,
        days: i64,
        now: i64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        // Warnings that are more than a day overdue are skipped, so that an old database does not cause a flood of
        // them.
        let found: Vec<(String, String, i64, i64)> = sqlx::query_as(
            "SELECT id, name, end_ms, expires_at_ms FROM (SELECT id, name, expires_at_ms, told_ms, \
             CASE WHEN rotated_at_ms > created_at_ms THEN rotated_at_ms ELSE created_at_ms END \
               AS begun_ms, \
             CASE WHEN rotate_at_ms > 0 AND (expires_at_ms = 0 OR rotate_at_ms < expires_at_ms) \
               THEN rotate_at_ms ELSE expires_at_ms END AS end_ms \
             FROM api_keys WHERE revoked_at_ms = 0) k \
             WHERE end_ms > 0 AND end_ms - $1 <= $2 AND end_ms - $1 > $2 - $3 \
             AND end_ms - $1 > told_ms AND end_ms - $1 > begun_ms ORDER BY id",
        )
        .bind(days * DAY_MS)
        .bind(now)
        .bind(DAY_MS)
        .fetch_all(&self.readers)
        .await?;
        if found.is_empty() {
            return Ok(());
        }
        self.transaction(fence, |mut tx| async {
            let mut drafts = Vec::with_capacity(found.len());
            for (id, name, deadline_ms, expires_at_ms) in found.iter().cloned() {
                sqlx::query("UPDATE api_keys SET told_ms = $1 WHERE id = $2")
                    .bind(deadline_ms - days * DAY_MS)
                    .bind(&id)
                    .execute(&mut *tx)
                    .await?;
                // Whether the key expires at that time, or is only due for rotation.
                let is_expiry = deadline_ms == expires_at_ms;
                let detail = json!({
                    "name": name, "atMs": number(deadline_ms), "days": days, "ends": is_expiry,
                });
                drafts.push(AuditDraft::system(AuditAction::KEY_EXPIRING, id, detail));
            }
            audit::append(&mut tx, &drafts).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::Value;
    use wcdn_proto::audit::AuditEntry;

    use super::*;
    use crate::{
        audit::{Filter, Order, author::Author},
        keys::{
            api_key::ApiKey,
            change,
            model::{KeyHashes, NewKey, Rotation},
        },
        testing::{Backend, on_both},
    };

    on_both!(
        unrotated_key_triggers_three_notifications,
        rotation_extends_the_expiry_of_a_key_that_expires_on_schedule,
    );

    const NOW: i64 = 1_800_000_000_000;

    /// A key that was made now, and is to be rotated after so many days.
    async fn made(store: &Store, name: &str, rotation: Rotation) -> KeyId {
        let key = ApiKey::generate();
        let id: KeyId = key.id().parse().unwrap();
        let text = KeyHashes::new(&store.pepper().await.unwrap(), key.expose());
        let now_ms = number(NOW);
        let settings = Settings { rotation, ..Settings::unrestricted() }.rotated(now_ms);
        let new = NewKey { id, name: name.to_owned(), text, settings, holder: Default::default() };
        let mut tx = store.write().await.unwrap();
        assert!(change::insert(&mut tx, &new, &Author::internal("test"), NOW).await.unwrap());
        tx.commit().await.unwrap();
        new.id
    }

    async fn told(store: &Store) -> Vec<(String, Value)> {
        let filter = Filter { action: Some("key.expiring".to_owned()), ..Filter::default() };
        let entries = store.audit(&filter, Order::OldestAfter(0), 100).await.unwrap();
        let told =
            |entry: AuditEntry| (entry.target, serde_json::from_str(entry.detail.get()).unwrap());
        entries.into_iter().map(told).collect()
    }

    async fn unrotated_key_triggers_three_notifications(on: Backend) {
        let (_fresh, store) = on.store().await;
        let fence = store.take_job("prune", "test", Duration::ZERO).await.unwrap().unwrap();
        let id = made(&store, "ci", Rotation { every_days: 90, ends: false }).await;
        made(&store, "for ever", Rotation::default()).await;
        let end = NOW + 90 * DAY_MS;
        // Every hour, for longer than it is good.
        for hour in 0..(95 * 24) {
            let now = number(NOW + hour * DAY_MS / 24);
            store.notify_expiring_keys(now, fence).await.unwrap();
        }
        let expected = [14, 1, 0].map(|days| {
            let detail = json!({"name": "ci", "atMs": end, "days": days, "ends": false});
            (id.to_string(), detail)
        });
        assert_eq!(told(&store).await, expected);
    }

    async fn rotation_extends_the_expiry_of_a_key_that_expires_on_schedule(on: Backend) {
        let (_fresh, store) = on.store().await;
        let id = made(&store, "ci", Rotation { every_days: 30, ends: true }).await;
        let ends = async || {
            let key = store.key(id.as_str()).await.unwrap().unwrap();
            (key.settings.expires_at_ms, key.rotate_at_ms)
        };
        let month = number(NOW + 30 * DAY_MS);
        assert_eq!(ends().await, (month, month));
        let mut tx = store.write().await.unwrap();
        restart_rotation_period(&mut tx, &id, NOW + 29 * DAY_MS).await.unwrap();
        tx.commit().await.unwrap();
        let later = number(NOW + 59 * DAY_MS);
        assert_eq!(ends().await, (later, later));
    }
}
