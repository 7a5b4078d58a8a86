//! Storage of alert channels. Callers encrypt the settings before storing them.

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::{AlertPrecondition, ChannelKind, Severity};

use super::{
    append_audit,
    deliveries::OUTCOME_DELIVERED,
    load_rules,
    precondition::{AlertRefused, check_precondition, lock_settings},
};
use crate::{
    Commit, Rollback, Store, StoreError,
    audit::{author::Author, model::AuditAction},
    db::row::from_row,
    number,
    revision::revision_of,
    sql,
};

/// Maximum number of channels. Each can be slow to deliver to.
const MAX_CHANNELS: i64 = 50;

/// A stored alert channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredAlertChannel {
    /// Unique.
    pub name: String,
    pub kind: ChannelKind,
    /// Encrypted settings.
    pub settings: Vec<u8>,
    /// Minimum severity of the alerts that the channel receives.
    pub min_severity: Severity,
    pub enabled: bool,
    /// Start of the current delivery failures, as Unix time in milliseconds; 0 if healthy.
    pub failing_since_ms: u64,
    /// Human-readable reason for the failures.
    pub problem: String,
    /// Name of the API key that set the destination; empty if unknown.
    pub created_by: String,
}

impl StoredAlertChannel {
    /// Returns a number that changes with the channel's settings, but not with its health.
    pub fn revision(&self) -> u64 {
        let options = [self.kind as u8, self.min_severity as u8, u8::from(self.enabled)];
        revision_of(&[&options[..], &self.settings].concat())
    }
}

/// The reason that a channel was not deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoveChannelRefused {
    NotFound,
    /// These rules name the channel.
    InUse(Vec<String>),
}

from_row! {
    struct Row {
        name: String,
        kind: i64,
        settings: Vec<u8>,
        least: i64,
        enabled: i64,
        failing_since_ms: i64,
        problem: String,
        created_by: String,
    }
}

impl Row {
    fn into_channel(self) -> Result<StoredAlertChannel, StoreError> {
        let damaged = || StoreError::Damaged { what: "channel" };
        let (kind, min_severity) = (i32::try_from(self.kind).ok(), i32::try_from(self.least).ok());
        Ok(StoredAlertChannel {
            name: self.name,
            kind: kind.and_then(|kind| kind.try_into().ok()).ok_or_else(damaged)?,
            settings: self.settings,
            min_severity: min_severity
                .and_then(|min_severity| min_severity.try_into().ok())
                .ok_or_else(damaged)?,
            enabled: self.enabled != 0,
            failing_since_ms: number(self.failing_since_ms),
            problem: self.problem,
            created_by: self.created_by,
        })
    }
}

impl Store {
    /// Lists all channels, sorted by name.
    pub async fn list_alert_channels(&self) -> Result<Vec<StoredAlertChannel>, StoreError> {
        load_channels(&mut *self.readers.acquire().await?).await
    }

    /// Creates a channel, or replaces the one with the same name and resets its health.
    pub async fn set_channel(
        &self,
        channel: &StoredAlertChannel,
        precondition: &AlertPrecondition,
        author: &Author,
    ) -> Result<Result<(), AlertRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            lock_settings(&mut tx).await?;
            let channels = load_channels(&mut tx).await?;
            let current = channels.iter().find(|it| it.name == channel.name);
            if let Err(refused) =
                check_precondition(precondition, current.map(StoredAlertChannel::revision))
            {
                return Ok(Rollback(Err(refused)));
            }
            sqlx::query(
                "INSERT INTO alert_channels (name, kind, settings, least, enabled, created_by, \
                 failing_since_ms, problem) VALUES ($1, $2, $3, $4, $5, $6, 0, '') \
                 ON CONFLICT (name) DO UPDATE SET kind = excluded.kind, \
                 settings = excluded.settings, least = excluded.least, enabled = excluded.enabled, \
                 created_by = excluded.created_by, failing_since_ms = 0, problem = ''",
            )
            .bind(&channel.name)
            .bind(i64::from(i32::from(channel.kind)))
            .bind(&channel.settings[..])
            .bind(i64::from(i32::from(channel.min_severity)))
            .bind(i64::from(channel.enabled))
            .bind(&channel.created_by)
            .execute(&mut *tx)
            .await?;
            let count: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM alert_channels")
                .fetch_one(&mut *tx)
                .await?;
            if count > MAX_CHANNELS {
                return Ok(Rollback(Err(AlertRefused::LimitReached(MAX_CHANNELS))));
            }
            // Rejections and throttling applied to the old settings.
            sqlx::query("DELETE FROM alert_deliveries WHERE channel = $1 AND outcome <> $2")
                .bind(&channel.name)
                .bind(OUTCOME_DELIVERED)
                .execute(&mut *tx)
                .await?;
            let detail = json!({
                "kind": channel.kind.as_str_name(), "least": channel.min_severity.as_str_name(),
                "enabled": channel.enabled,
            });
            append_audit(&mut tx, AuditAction::ALERT_CHANNEL_SET, &channel.name, detail, author)
                .await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Stores re-encrypted settings, unless the channel's settings have changed since `before` was read.
    pub async fn reseal_channel(
        &self,
        before: &StoredAlertChannel,
        settings: &[u8],
    ) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query("UPDATE alert_channels SET settings = $1 WHERE name = $2 AND settings = $3")
                .bind(settings)
                .bind(&before.name)
                .bind(&before.settings[..])
        })
        .await
        .map(drop)
    }

    /// Deletes a channel and its queued notifications. Refuses while a rule names it, because that rule could go silent.
    pub async fn remove_channel(
        &self,
        name: &str,
        author: &Author,
    ) -> Result<Result<(), RemoveChannelRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            lock_settings(&mut tx).await?;
            let removed = sqlx::query("DELETE FROM alert_channels WHERE name = $1")
                .bind(name)
                .execute(&mut *tx)
                .await?;
            if removed.rows_affected() == 0 {
                return Ok(Rollback(Err(RemoveChannelRefused::NotFound)));
            }
            let mut rules = load_rules(&mut tx).await?;
            rules.retain(|rule| rule.channels.iter().any(|channel| channel == name));
            if !rules.is_empty() {
                let names = rules.into_iter().map(|rule| rule.name).collect();
                return Ok(Rollback(Err(RemoveChannelRefused::InUse(names))));
            }
            sqlx::query("DELETE FROM alert_notices WHERE channel = $1")
                .bind(name)
                .execute(&mut *tx)
                .await?;
            append_audit(&mut tx, AuditAction::ALERT_CHANNEL_DELETE, name, json!({}), author)
                .await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Records since when and why a channel is failing. A time of 0 marks it healthy.
    pub async fn set_channel_health(
        &self,
        name: &str,
        failing_since_ms: u64,
        problem: &str,
    ) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(
                "UPDATE alert_channels SET failing_since_ms = $1, problem = $2 WHERE name = $3",
            )
            .bind(sql(failing_since_ms))
            .bind(problem)
            .bind(name)
        })
        .await
        .map(drop)
    }
}

async fn load_channels(
    connection: &mut AnyConnection,
) -> Result<Vec<StoredAlertChannel>, StoreError> {
    let rows: Vec<Row> = sqlx::query_as(
        "SELECT name, kind, settings, least, enabled, failing_since_ms, problem, created_by \
         FROM alert_channels ORDER BY name",
    )
    .fetch_all(connection)
    .await?;
    rows.into_iter().map(Row::into_channel).collect()
}
