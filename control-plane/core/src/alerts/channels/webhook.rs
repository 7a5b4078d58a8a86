//! Generic webhook notifications, sent as plain JSON.

use http::{HeaderValue, header::AUTHORIZATION};
use jiff::Timestamp;
use serde_json::{Value, json};
use wcdn_store::webhooks::model::Url;

use super::{AlertNotification, ProviderRequest, settings::SettingsReader};
use crate::alerts::message::NotificationItem;

/// The endpoint that receives the notifications.
pub(crate) struct WebhookChannel {
    url: Url,
    /// Value of the `Authorization` header.
    authorization: Option<HeaderValue>,
}

impl WebhookChannel {
    pub(super) fn from_settings(reader: &mut SettingsReader<'_>) -> Option<Self> {
        let url = reader.url("url")?;
        let authorization = reader.optional("authorization").map(str::as_bytes);
        let authorization = match authorization.map(HeaderValue::from_bytes) {
            None => None,
            Some(Ok(mut value)) => {
                value.set_sensitive(true);
                Some(value)
            }
            Some(Err(_)) => {
                reader.record_violation(
                    "authorization",
                    "must be a valid header value, such as \"Bearer …\"",
                );
                None
            }
        };
        Some(Self { url, authorization })
    }

    pub(super) fn build_request(&self, message: &AlertNotification) -> ProviderRequest {
        let alerts: Vec<Value> = message.items.iter().map(alert_json).collect();
        let body = json!({"title": message.title(), "alerts": alerts});
        let mut request = ProviderRequest::json(&self.url, &body);
        if let Some(authorization) = &self.authorization {
            request.headers.insert(AUTHORIZATION, authorization.clone());
        }
        request
    }
}

fn alert_json(item: &NotificationItem) -> Value {
    let time = |unix_ms: u64| {
        let time = Timestamp::from_millisecond(i64::try_from(unix_ms).ok()?).ok()?;
        (unix_ms > 0).then(|| format!("{time:.3}"))
    };
    let alert = &item.alert;
    json!({
        "id": alert.id,
        "rule": alert.rule,
        "subject": alert.subject,
        "severity": item.severity(),
        "summary": alert.summary,
        "note": item.note,
        "value": alert.value,
        "beganAt": time(alert.began_at_ms),
        "endedAt": time(alert.ended_at_ms),
    })
}

impl std::fmt::Debug for WebhookChannel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Receiver({:?})", self.url)
    }
}
