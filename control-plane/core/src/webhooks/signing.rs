//! Webhook request signatures, as specified by <https://www.standardwebhooks.com>.

use http::{HeaderMap, HeaderName, HeaderValue, header::CONTENT_TYPE};
use wcdn_store::{
    purge::hooks::model::{Root, Secret},
    webhooks::model::{Delivery, Webhook, WebhookId},
};

const ID_HEADER: HeaderName = HeaderName::from_static("webhook-id");
const TIMESTAMP_HEADER: HeaderName = HeaderName::from_static("webhook-timestamp");
const SIGNATURE_HEADER: HeaderName = HeaderName::from_static("webhook-signature");

/// Derives version `number` of a webhook's signing secret.
pub(super) fn derive_secret(root: &Root, webhook: &WebhookId, number: u32) -> Secret {
    root.named(&format!("{webhook} {number}"))
}

/// Builds the headers of a delivery sent at `now_ms`. During a secret rotation there are two signatures.
pub(super) fn signed_headers(
    root: &Root,
    webhook: &Webhook,
    delivery: &Delivery,
    now_ms: u64,
) -> HeaderMap {
    let (id, timestamp) = (delivery.id.as_str(), (now_ms / 1_000).to_string());
    let has_previous_secret =
        webhook.secret_version > 1 && webhook.previous_secret_until_ms > now_ms;
    let versions =
        [Some(webhook.secret_version), has_previous_secret.then(|| webhook.secret_version - 1)];
    let sign = |number| {
        derive_secret(root, &webhook.id, number).sign(id, &timestamp, delivery.body.as_bytes())
    };
    let signatures: Vec<String> = versions.into_iter().flatten().map(sign).collect();
    let value = |text: &str| HeaderValue::from_str(text).expect("ids and base64 are visible ASCII");
    HeaderMap::from_iter([
        (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        (ID_HEADER, value(id)),
        (TIMESTAMP_HEADER, value(&timestamp)),
        (SIGNATURE_HEADER, value(&signatures.join(" "))),
    ])
}
