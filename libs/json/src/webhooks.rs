//! JSON types for webhooks and their deliveries.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    InvalidField,
    keys::{given, span},
    some, time, word,
};

/// A webhook: a URL that receives events.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Webhook {
    #[schema(example = "whk_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Unique name of the webhook.
    #[schema(example = "cms")]
    pub name: String,
    #[schema(example = "https://cms.example.com/wcdn")]
    pub url: String,
    /// Event types that the webhook receives, such as "file.certified" or "file.*". "*" means all types.
    pub events: Vec<String>,
    /// IDs of the vaults whose events the webhook receives. Empty for all vaults.
    pub vaults: Vec<String>,
    pub enabled: bool,
    /// Reason why the webhook was disabled automatically, or null if it was not.
    pub disabled_reason: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: String,
    #[schema(format = DateTime)]
    pub last_success_at: Option<String>,
    /// Number of failed attempts since the last successful delivery.
    pub failures: u32,
    /// Number of pending deliveries.
    pub waiting: u32,
    /// An opaque number that changes with the settings, but not with deliveries. The ETag of revision 7 is `"r7"`.
    pub revision: u64,
}

/// Settings for a new webhook.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewWebhook {
    #[schema(example = "cms")]
    name: String,
    /// URL that receives the events. The webhook URL must be a public `https` address, unless the control plane's
    /// `outgoing.allow_private` setting permits other addresses.
    #[schema(example = "https://cms.example.com/wcdn")]
    url: String,
    /// Event types to receive, such as "file.certified" or "file.*". Use "*" for all types. Cannot be empty.
    #[serde(default)]
    #[schema(required = true, example = json!(["file.*"]))]
    events: Vec<String>,
    /// IDs or names of the vaults to receive events for. Required unless `allVaults` is set.
    #[serde(default)]
    vaults: Vec<String>,
    /// Confirms that `vaults` is empty, so the webhook receives the events of every vault. Required in that case.
    #[serde(default)]
    #[schema(example = true)]
    all_vaults: bool,
}

/// A new webhook. Save the webhook's signing secret, because it cannot be retrieved later.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = MadeWebhook)]
pub struct CreatedWebhook {
    pub webhook: Option<Webhook>,
    /// Secret for verifying the signatures of the requests that the webhook receives.
    #[schema(example = "whsec_…")]
    secret: String,
}

/// Updates to a webhook. Omitted fields are unchanged. Set `vaults` to null to receive events for all vaults.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct WebhookPatch {
    #[serde(default)]
    name: Option<String>,
    #[serde(default)]
    url: Option<String>,
    /// Event types to receive. Use "*" for all types. Cannot be null or empty.
    #[serde(default, with = "given")]
    #[schema(nullable = false)]
    events: Option<Option<Vec<String>>>,
    #[serde(default, with = "given")]
    vaults: Option<Option<Vec<String>>>,
    /// Enabling the webhook of a revoked or expired API key transfers it to the caller's key.
    #[serde(default)]
    #[schema(example = true)]
    enabled: Option<bool>,
    /// Confirms that the update removes the vault filter. Required in that case.
    #[serde(default)]
    all_vaults: bool,
}

/// Options for rotating a webhook's signing secret.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SecretRotation {
    /// How long webhook requests are signed with both the old and the new secret, such as "1h". Default: 24 hours.
    #[schema(example = "24h")]
    grace: Option<String>,
}

/// A webhook's new signing secret, which is only returned in this response.
#[derive(Debug, Serialize, ToSchema)]
pub struct WebhookSecret {
    #[schema(example = "whsec_…")]
    secret: String,
}

/// The delivery of one event to a webhook.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Delivery {
    /// Delivery ID, sent in the `webhook-id` header. The delivery ID stays the same across retries.
    #[schema(example = "msg_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    pub webhook_id: String,
    #[schema(example = "file.certified")]
    pub event: String,
    /// Delivery state: "waiting", "delivered" or "failed".
    #[schema(example = "delivered")]
    pub state: String,
    pub tries: u32,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    /// Time of the next delivery attempt. Null if the delivery has finished or is queued behind an earlier one. A
    /// delivery waits for earlier deliveries about the same file or API key, so that events arrive in order.
    #[schema(format = DateTime)]
    pub next_try_at: Option<String>,
    #[schema(format = DateTime)]
    pub tried_at: Option<String>,
    pub took_ms: u32,
    /// HTTP status of the last response. Null if there was no response.
    pub status: Option<u32>,
    /// The request body that was sent.
    #[schema(value_type = Object)]
    pub body: Option<Box<RawValue>>,
    /// The first part of the response body that the webhook returned on the last attempt.
    pub answer: Option<String>,
    /// Reason why the last attempt failed.
    pub problem: Option<String>,
}

fn nothing() -> Box<RawValue> {
    RawValue::from_string("{}".to_owned()).expect("an object is JSON")
}

/// A custom event to send to webhooks.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewEvent {
    /// Event name. Webhooks receive the event with the type "custom." followed by the event name, such as
    /// "custom.sold".
    #[schema(example = "sold")]
    name: String,
    /// Event payload: a JSON object of at most 16 KiB.
    #[serde(default = "nothing")]
    #[schema(value_type = Object, required = false, example = json!({"item": 7}))]
    data: Box<RawValue>,
    /// ID or name of the vault that the event is about.
    #[serde(default)]
    vault: String,
}

/// The number of webhooks that will receive an event.
#[derive(Debug, Serialize, ToSchema)]
pub struct SentEvent {
    pub webhooks: u32,
}

impl From<admin::Webhook> for Webhook {
    fn from(webhook: admin::Webhook) -> Self {
        Self {
            id: webhook.id,
            name: webhook.name,
            url: webhook.url,
            events: webhook.events,
            vaults: webhook.vaults,
            enabled: webhook.enabled,
            disabled_reason: some(webhook.disabled_reason),
            created_at: time(webhook.created_at_ms),
            created_by: webhook.created_by,
            last_success_at: time(webhook.last_success_at_ms),
            failures: webhook.failures,
            waiting: webhook.waiting,
            revision: webhook.revision,
        }
    }
}

impl From<admin::CreateWebhookResponse> for CreatedWebhook {
    fn from(response: admin::CreateWebhookResponse) -> Self {
        Self { webhook: response.webhook.map(Webhook::from), secret: response.secret }
    }
}

impl From<admin::RotateWebhookSecretResponse> for WebhookSecret {
    fn from(rotated: admin::RotateWebhookSecretResponse) -> Self {
        Self { secret: rotated.secret }
    }
}

impl From<admin::Delivery> for Delivery {
    fn from(delivery: admin::Delivery) -> Self {
        Self {
            state: word(delivery.state().as_str_name(), "DELIVERY_STATE_"),
            id: delivery.id,
            webhook_id: delivery.webhook_id,
            event: delivery.event,
            tries: delivery.tries,
            created_at: time(delivery.created_at_ms),
            next_try_at: time(delivery.next_try_at_ms),
            tried_at: time(delivery.tried_at_ms),
            took_ms: delivery.took_ms,
            status: Some(delivery.status).filter(|status| *status > 0),
            body: RawValue::from_string(delivery.body).ok(),
            answer: some(delivery.answer),
            problem: some(delivery.problem),
        }
    }
}

impl From<NewWebhook> for admin::CreateWebhookRequest {
    fn from(webhook: NewWebhook) -> Self {
        let NewWebhook { name, url, events, vaults, all_vaults } = webhook;
        Self { name, url, events, vaults, all_vaults }
    }
}

impl WebhookPatch {
    /// Converts to the gRPC request for `webhook`, conditional on `revisions`.
    pub fn into_request(self, webhook: String, revisions: Vec<u64>) -> admin::UpdateWebhookRequest {
        let list =
            |items: Option<Vec<String>>| admin::WebhookEvents { items: items.unwrap_or_default() };
        admin::UpdateWebhookRequest {
            webhook,
            name: self.name,
            url: self.url,
            events: self.events.map(list),
            vaults: self.vaults.map(list),
            enabled: self.enabled,
            all_vaults: self.all_vaults,
            revisions,
        }
    }
}

impl SecretRotation {
    /// Converts to the gRPC request for `webhook`.
    ///
    /// # Errors
    /// If `grace` is not a valid duration.
    pub fn into_request(
        self,
        webhook: String,
    ) -> Result<admin::RotateWebhookSecretRequest, InvalidField> {
        let grace_ms = self.grace.map(|text| span("grace", &text)).transpose()?;
        Ok(admin::RotateWebhookSecretRequest { webhook, grace_ms })
    }
}

impl From<NewEvent> for admin::SendEventRequest {
    fn from(event: NewEvent) -> Self {
        let NewEvent { name, data, vault } = event;
        Self { name, data: data.get().to_owned(), vault }
    }
}
