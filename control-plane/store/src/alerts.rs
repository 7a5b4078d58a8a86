//! Storage of alert rules, firing and resolved alerts, and silences.

mod channels;
mod deliveries;
pub mod master_keys;
mod metrics;
pub mod model;
mod notices;
mod precondition;
pub mod uploads;

use prost::Message as _;
use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1 as admin;

use self::precondition::lock_settings;
pub use self::{
    channels::{RemoveChannelRefused, StoredAlertChannel},
    metrics::BlockedUploads,
    precondition::{AlertRefused, check_precondition},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    now_ms, number,
    revision::{DEFAULT_REVISION, revision_of},
    sql,
};

/// Maximum numbers of rules and silences. All of them are loaded every few seconds.
const MAX_RULES: i64 = 500;
const MAX_SILENCES: i64 = 1_000;

/// The error for exceeding a row limit. It contains the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowLimitReached(pub i64);

/// The reason that a rule was not saved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SetRuleRefused {
    Write(AlertRefused),
    /// The rule names channels that do not exist, at these indexes.
    UnknownChannels(Vec<usize>),
}

from_row! {
    struct AlertRow {
        alert: Vec<u8>,
        ended_at_ms: i64,
        told: String,
    }
}

impl AlertRow {
    fn into_alert(self) -> Result<admin::Alert, StoreError> {
        let damaged = |_| StoreError::Damaged { what: "alert" };
        Ok(admin::Alert {
            ended_at_ms: number(self.ended_at_ms),
            told: self.told.lines().map(str::to_owned).collect(),
            ..admin::Alert::decode(&self.alert[..]).map_err(damaged)?
        })
    }
}

from_row! {
    struct SilenceRow {
        id: String,
        rule: String,
        subject: String,
        until_ms: i64,
        reason: String,
        created_by: String,
    }
}

impl From<SilenceRow> for admin::Silence {
    fn from(row: SilenceRow) -> Self {
        let SilenceRow { id, rule, subject, until_ms, reason, created_by } = row;
        Self { id, rule, subject, until_ms: number(until_ms), reason, created_by }
    }
}

impl Store {
    /// Returns the user-defined rules and modified built-in rules.
    ///
    /// Channels that no longer exist are omitted, so a rule that named only such channels notifies all. Earlier versions left them
    /// behind when they deleted a channel.
    pub async fn alert_rules(&self) -> Result<Vec<admin::AlertRule>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        // Rules are read first, so that a channel which is created in between is not taken for a deleted one.
        let mut rules = load_rules(&mut connection).await?;
        let channels = channel_names(&mut connection).await?;
        for rule in &mut rules {
            rule.channels.retain(|name| channels.contains(name));
        }
        Ok(rules)
    }

    /// Creates or replaces a rule, and returns its revision. `is_built_in` says that the rule exists even without a row.
    pub async fn set_alert_rule(
        &self,
        rule: &admin::AlertRule,
        is_built_in: bool,
        precondition: &admin::AlertPrecondition,
        author: &Author,
    ) -> Result<Result<u64, SetRuleRefused>, StoreError> {
        let encoded = rule.encode_to_vec();
        self.transaction(None, |mut tx| async {
            lock_settings(&mut tx).await?;
            let select = sqlx::query_scalar("SELECT rule FROM alert_rules WHERE name = $1");
            let stored: Option<Vec<u8>> = select.bind(&rule.name).fetch_optional(&mut *tx).await?;
            let current =
                stored.as_deref().map(revision_of).or(is_built_in.then_some(DEFAULT_REVISION));
            if let Err(refused) = check_precondition(precondition, current) {
                return Ok(Rollback(Err(SetRuleRefused::Write(refused))));
            }
            let channels = channel_names(&mut tx).await?;
            let is_unknown = |index: &usize| !channels.contains(&rule.channels[*index]);
            let unknown: Vec<usize> = (0..rule.channels.len()).filter(is_unknown).collect();
            if !unknown.is_empty() {
                return Ok(Rollback(Err(SetRuleRefused::UnknownChannels(unknown))));
            }
            sqlx::query(
                "INSERT INTO alert_rules (name, rule) VALUES ($1, $2) \
                 ON CONFLICT (name) DO UPDATE SET rule = excluded.rule",
            )
            .bind(&rule.name)
            .bind(&encoded[..])
            .execute(&mut *tx)
            .await?;
            let count: i64 =
                sqlx::query_scalar("SELECT COUNT(*) FROM alert_rules").fetch_one(&mut *tx).await?;
            if count > MAX_RULES {
                let refused = AlertRefused::LimitReached(MAX_RULES);
                return Ok(Rollback(Err(SetRuleRefused::Write(refused))));
            }
            let detail = json!({
                "kind": rule.kind().as_str_name(), "figure": rule.figure, "by": rule.by,
                "below": rule.below, "bound": rule.bound, "forMs": rule.for_ms,
                "enabled": rule.enabled,
            });
            append_audit(&mut tx, AuditAction::ALERT_RULE_SET, &rule.name, detail, author).await?;
            Ok(Commit(tx, Ok(revision_of(&encoded))))
        })
        .await
    }

    /// Deletes a stored rule. Returns false if there is none.
    pub async fn remove_alert_rule(&self, name: &str, author: &Author) -> Result<bool, StoreError> {
        self.delete_with_audit(
            "DELETE FROM alert_rules WHERE name = $1",
            AuditAction::ALERT_RULE_DELETE,
            name,
            author,
        )
        .await
    }

    /// Lists alerts with IDs below `before`, newest first. Includes resolved alerts only if `include_resolved` is set.
    pub async fn query_alerts(
        &self,
        include_resolved: bool,
        before: &str,
        limit: u32,
    ) -> Result<Vec<admin::Alert>, StoreError> {
        let rows: Vec<AlertRow> = sqlx::query_as(
            "SELECT alert, ended_at_ms, told FROM alerts \
             WHERE (id < $1 OR $1 = '') AND (ended_at_ms = 0 OR $2 = 1) ORDER BY id DESC LIMIT $3",
        )
        .bind(before)
        .bind(i64::from(include_resolved))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(AlertRow::into_alert).collect()
    }

    /// Lists active silences in order of expiry.
    pub async fn list_active_silences(&self) -> Result<Vec<admin::Silence>, StoreError> {
        let rows: Vec<SilenceRow> = sqlx::query_as(
            "SELECT id, rule, subject, until_ms, reason, created_by FROM alert_silences \
             WHERE until_ms > $1 ORDER BY until_ms, id",
        )
        .bind(sql(now_ms()))
        .fetch_all(&self.readers)
        .await?;
        Ok(rows.into_iter().map(admin::Silence::from).collect())
    }

    /// Adds a silence, and deletes expired ones.
    pub async fn add_silence(
        &self,
        silence: &admin::Silence,
        author: &Author,
    ) -> Result<Result<(), RowLimitReached>, StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query("DELETE FROM alert_silences WHERE until_ms <= $1")
                .bind(sql(now_ms()))
                .execute(&mut *tx)
                .await?;
            let count: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM alert_silences")
                .fetch_one(&mut *tx)
                .await?;
            if count >= MAX_SILENCES {
                return Ok(Rollback(Err(RowLimitReached(MAX_SILENCES))));
            }
            sqlx::query(
                "INSERT INTO alert_silences (id, rule, subject, until_ms, reason, created_by) \
                 VALUES ($1, $2, $3, $4, $5, $6)",
            )
            .bind(&silence.id)
            .bind(&silence.rule)
            .bind(&silence.subject)
            .bind(sql(silence.until_ms))
            .bind(&silence.reason)
            .bind(&silence.created_by)
            .execute(&mut *tx)
            .await?;
            let detail = json!({
                "rule": silence.rule, "subject": silence.subject, "untilMs": silence.until_ms,
                "reason": silence.reason,
            });
            append_audit(&mut tx, AuditAction::SILENCE_CREATE, &silence.id, detail, author).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Deletes a silence. Returns false if the ID is unknown.
    pub async fn remove_silence(&self, id: &str, author: &Author) -> Result<bool, StoreError> {
        self.delete_with_audit(
            "DELETE FROM alert_silences WHERE id = $1",
            AuditAction::SILENCE_DELETE,
            id,
            author,
        )
        .await
    }

    async fn delete_with_audit(
        &self,
        statement: &'static str,
        action: AuditAction,
        name: &str,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            lock_settings(&mut tx).await?;
            let removed = sqlx::query(statement).bind(name).execute(&mut *tx).await?;
            if removed.rows_affected() == 0 {
                return Ok(Rollback(false));
            }
            append_audit(&mut tx, action, name, json!({}), author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

/// Reads the stored rules with their revisions, sorted by name.
async fn load_rules(connection: &mut AnyConnection) -> Result<Vec<admin::AlertRule>, StoreError> {
    let select = sqlx::query_scalar("SELECT rule FROM alert_rules ORDER BY name");
    let rows: Vec<Vec<u8>> = select.fetch_all(connection).await?;
    let decode = |row: Vec<u8>| match admin::AlertRule::decode(&row[..]) {
        Ok(rule) => Ok(admin::AlertRule { revision: revision_of(&row), ..rule }),
        Err(_) => Err(StoreError::Damaged { what: "alert rule" }),
    };
    rows.into_iter().map(decode).collect()
}

async fn channel_names(connection: &mut AnyConnection) -> Result<Vec<String>, StoreError> {
    Ok(sqlx::query_scalar("SELECT name FROM alert_channels").fetch_all(connection).await?)
}

async fn append_audit(
    tx: &mut Tx,
    action: AuditAction,
    target: &str,
    detail: serde_json::Value,
    author: &Author,
) -> Result<(), StoreError> {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    audit::append(tx, &[AuditDraft { target: target.to_owned(), detail, ..draft }]).await
}

#[cfg(test)]
mod tests;
