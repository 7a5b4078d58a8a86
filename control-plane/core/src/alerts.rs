//! Alert rules, silences and channels: their API operations, rule evaluation and notifications.
//!
//! One control plane at a time evaluates all rules every few seconds. It stores the results before it notifies any
//! channel, so that another control plane can take over.

mod baseline;
mod channels;
mod defaults;
mod evaluator;
mod history;
mod job;
mod message;
mod metrics;
mod notify;
pub mod ops;
mod outbox;
mod readings;
mod recovery;
mod renewals;
mod rule;
mod sources;
mod state;
mod statement;
mod summary;
mod trend;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde_json::json;
use wcdn_config as config;
use wcdn_proto::{
    Span,
    pb::admin::v1::{Alert, ChannelKind, Severity},
};
use wcdn_store::{
    StoreError,
    alerts::{StoredAlertChannel, model::AlertWriteTimestamps},
    audit::model::{AuditAction, AuditDraft},
    now_ms,
    revision::DEFAULT_REVISION,
    sealing::Sealer,
};

pub use self::sources::MetricSources;
use self::{
    channels::{ChannelSettings, Notifier, SmtpResolver},
    message::{AlertNotification, NotificationItem},
    rule::Rule,
};
use crate::{records::Records, refusal::Violation, webhooks::OutboundClient};

/// A handle to the alerting service, used by its job and by API calls. Clones share state.
#[derive(Debug, Clone)]
pub struct Alerting(Arc<AlertingInner>);

#[derive(Debug)]
struct AlertingInner {
    records: Records,
    sealer: Sealer,
    client: OutboundClient,
    relay: SmtpResolver,
    /// Interval between rule evaluations.
    interval: Duration,
    /// Delay before notifying, so that alerts can be grouped.
    group_wait: Duration,
    /// Time for which resolved alerts are kept.
    retention: Duration,
}

/// The dependencies of the alerting service.
#[derive(Debug)]
pub struct AlertingDeps {
    pub records: Records,
    pub sealer: Sealer,
    pub client: OutboundClient,
}

/// The result of a channel test: the provider's response, or a description of the failure.
pub(crate) type ChannelTestResult = Result<String, String>;

impl Alerting {
    pub fn new(config: &config::Alerts, deps: AlertingDeps) -> Self {
        let AlertingDeps { records, sealer, client } = deps;
        let relay = SmtpResolver::new(config.private_relay);
        let [interval, group_wait, retention] =
            [config.interval, config.gather, config.retention].map(Span::duration);
        let shared =
            AlertingInner { records, sealer, client, relay, interval, group_wait, retention };
        Self(Arc::new(shared))
    }

    /// Returns all rules by name, each with its revision.
    pub(crate) async fn load_rules(&self) -> Result<BTreeMap<String, (Rule, u64)>, StoreError> {
        let store = &self.0.records.store;
        let built_in = defaults::built_in_rules()
            .into_iter()
            .map(|rule| (rule.name.clone(), (rule, DEFAULT_REVISION)));
        let mut rules: BTreeMap<String, (Rule, u64)> = built_in.collect();
        for stored in store.in_time(store.alert_rules()).await? {
            let name = stored.name.clone();
            let revision = stored.revision;
            match Rule::parse(stored) {
                Ok(rule) => drop(rules.insert(name, (rule, revision))),
                // The rule was written by a newer version, or refers to something that no longer exists.
                Err(_) => tracing::warn!(
                    rule = name,
                    "ignoring an alert rule that this version cannot parse"
                ),
            }
        }
        Ok(rules)
    }

    /// Returns whether a built-in rule has this name.
    pub(crate) fn is_built_in_rule(name: &str) -> bool {
        defaults::built_in_rules().iter().any(|rule| rule.name == name)
    }

    /// Decrypts a channel's settings; `None` if their encryption key is no longer available.
    pub fn decrypt_settings(&self, channel: &StoredAlertChannel) -> Option<ChannelSettings> {
        let opened = self.0.sealer.open(&channel.name, &channel.settings)?;
        ChannelSettings::from_bytes(&opened.bytes)
    }

    /// Validates and encrypts the settings of the channel `name`.
    ///
    /// # Errors
    /// All validation failures.
    pub(crate) fn seal_settings(
        &self,
        name: &str,
        kind: ChannelKind,
        settings: &ChannelSettings,
    ) -> Result<Vec<u8>, Vec<Violation>> {
        Notifier::parse(kind, settings)?;
        Ok(self.0.sealer.seal(name, &settings.to_bytes()))
    }

    /// Sends a test notification now, and records the channel's status. Returns the provider's response or the failure.
    pub async fn send_test_notification(
        &self,
        channel: &StoredAlertChannel,
        sender: &str,
    ) -> Result<ChannelTestResult, StoreError> {
        let now = now_ms();
        let alert = |ended_at_ms| Alert {
            id: format!("test-{now}"),
            rule: "test".to_owned(),
            severity: Severity::Notice.into(),
            summary: format!("This is a test notification from {sender}. No action is needed."),
            began_at_ms: now,
            ended_at_ms,
            ..Alert::default()
        };
        // Resolve the incident that the test opens.
        let alerts = match channel.kind {
            ChannelKind::Pagerduty => vec![alert(0), alert(now)],
            _ => vec![alert(0)],
        };
        let item = |alert| NotificationItem { alert, note: String::new() };
        let message = AlertNotification { items: alerts.into_iter().map(item).collect() };
        let result = match self.build_notifier(channel) {
            Ok(notifier) => notifier.send(&message, &self.0.client, &self.0.relay).await,
            Err(problem) => Err(problem),
        };
        let failing_since_ms = match (&result, channel.failing_since_ms) {
            (Ok(_), _) => 0,
            (Err(_), 0) => now,
            (Err(_), since) => since,
        };
        let problem = result.as_ref().err().map_or("", String::as_str);
        let store = &self.0.records.store;
        store.set_channel_health(&channel.name, failing_since_ms, problem).await?;
        Ok(result)
    }

    /// Decrypts and parses a channel's settings.
    fn build_notifier(&self, channel: &StoredAlertChannel) -> Result<Notifier, String> {
        const LOST: &str = "the channel's settings cannot be decrypted because the cluster key changed; enter the settings again";
        let settings = self.decrypt_settings(channel).ok_or_else(|| LOST.to_owned())?;
        let notifier = Notifier::parse(channel.kind, &settings);
        notifier.map_err(|_| {
            "the channel's stored settings are invalid; enter the settings again".to_owned()
        })
    }

    fn alert_write_timestamps(&self) -> AlertWriteTimestamps {
        let (now_ms, group_wait) = (now_ms(), u64::try_from(self.0.group_wait.as_millis()));
        AlertWriteTimestamps {
            now_ms,
            notify_at_ms: now_ms.saturating_add(group_wait.unwrap_or(u64::MAX)),
        }
    }

    /// Records a channel's permanent failure in the audit log.
    fn audit_channel_failure(&self, channel: &str, problem: &str) {
        let detail = json!({"problem": problem});
        self.0.records.audit.note(AuditDraft::system(
            AuditAction::ALERT_CHANNEL_FAIL,
            channel,
            detail,
        ));
    }
}
