//! PagerDuty notifications: a trigger and a resolve event for each alert (developer.pagerduty.com: Events API v2).

use std::time::Duration;

use serde_json::{Value, json};
use wcdn_proto::pb::admin::v1::Severity;
use wcdn_store::webhooks::model::Url;

use super::{ProviderRequest, settings::SettingsReader};
use crate::alerts::message::NotificationItem;

/// A PagerDuty service integration.
pub(crate) struct PagerDutyChannel {
    routing_key: String,
    url: Url,
}

/// Default events endpoint. A service in another region overrides it.
const DEFAULT_EVENTS_URL: &str = "https://events.pagerduty.com/v2/enqueue";

/// Delay between events: 100 per minute, below the limit of about 120 per routing key.
pub(super) const EVENT_INTERVAL: Duration = Duration::from_millis(600);

/// Length of a routing key.
const ROUTING_KEY_LEN: usize = 32;

/// Maximum characters in a summary.
const MAX_SUMMARY_CHARS: usize = 1_024;

impl PagerDutyChannel {
    pub(super) fn from_settings(reader: &mut SettingsReader<'_>) -> Option<Self> {
        let key = reader.required("routing_key")?;
        if key.len() != ROUTING_KEY_LEN || !key.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            reader.record_violation(
                "routing_key",
                "must be the 32-character integration key of a PagerDuty Events API v2 integration",
            );
        }
        let url = match reader.optional("url") {
            Some(_) => reader.url("url")?,
            None => DEFAULT_EVENTS_URL.parse().expect("it is a URL"),
        };
        Some(Self { routing_key: key.to_owned(), url })
    }

    pub(super) fn build_request(&self, item: &NotificationItem) -> ProviderRequest {
        ProviderRequest::json(&self.url, &self.build_event(item))
    }

    /// Builds the event for an alert. The alert ID is the deduplication key, so resending is harmless.
    fn build_event(&self, item: &NotificationItem) -> Value {
        let alert = &item.alert;
        if item.is_resolved() {
            return json!({
                "routing_key": self.routing_key, "event_action": "resolve", "dedup_key": alert.id,
            });
        }
        let source = if alert.subject.is_empty() { "wcdn" } else { &alert.subject };
        let severity = match alert.severity() {
            Severity::Critical => "critical",
            Severity::Notice => "info",
            Severity::Warning | Severity::Unspecified => "warning",
        };
        let summary: String = alert.summary.chars().take(MAX_SUMMARY_CHARS).collect();
        json!({
            "routing_key": self.routing_key,
            "event_action": "trigger",
            "dedup_key": alert.id,
            "client": "WCDN",
            "payload": {
                "summary": summary,
                "source": source,
                "severity": severity,
                "class": alert.rule,
                "custom_details": {"value": alert.value, "what to do": item.note},
            },
        })
    }
}

impl std::fmt::Debug for PagerDutyChannel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Service({:?})", self.url)
    }
}
