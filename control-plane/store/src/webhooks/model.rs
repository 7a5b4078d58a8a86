//! Outbound webhooks, their events and their deliveries.

pub mod events;

use std::str::FromStr;

use http::{Uri, uri::Scheme};
use serde::Serialize;
use serde_json::{json, value::RawValue};
use wcdn_proto::pb::admin::v1 as admin;

use self::events::EventPattern;
use crate::{
    revision::revision_of,
    vaults::model::{VaultId, id},
};

id! {
    /// The id of a webhook.
    WebhookId, "whk"
}

id! {
    /// The ID of a delivery, which receivers use for deduplication.
    DeliveryId, "msg"
}

/// A stored webhook record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Webhook {
    pub id: WebhookId,
    /// Unique.
    pub name: String,
    pub url: Url,
    /// Event filter; empty matches all events.
    pub events: Vec<EventPattern>,
    /// Vault filter; empty matches all vaults.
    pub vaults: Vec<VaultId>,
    pub enabled: bool,
    /// Why the webhook was disabled automatically; empty otherwise.
    pub disabled_reason: String,
    /// Unix time in milliseconds, like all times here; 0 means unset.
    pub created_at_ms: u64,
    /// Name of the creating API key. The webhook receives only events that this key may see, and none once the key is
    /// invalid.
    pub created_by: String,
    pub last_success_at_ms: u64,
    /// Number of failures since the last success, and the time of the first one.
    pub failures: u32,
    pub failing_since_ms: u64,
    /// Number of pending deliveries, if the query counted them.
    pub pending_deliveries: u64,
    /// Version of the signing secret, starting at 1, and the time until which the previous secret also signs.
    pub secret_version: u32,
    pub previous_secret_until_ms: u64,
}

/// An absolute `http` or `https` URL to post to. The path may contain a secret, so `Debug` shows only the host.
#[derive(Clone, PartialEq, Eq)]
pub struct Url(Uri);

/// The reason why a string is not a valid [`Url`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidUrl(&'static str);

/// An event to deliver to webhooks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Event {
    /// Such as "file.certified".
    pub kind: String,
    /// Ordering key: events for the same file or API key are delivered in order. Empty if order does not matter.
    pub subject: String,
    /// ID and owner of the event's vault; empty if there is none.
    pub vault: String,
    pub owner: String,
    /// ID of the API key that the event concerns, which receives it regardless of scope; empty if there is none.
    pub key: String,
    /// The request body to send.
    pub body: String,
}

/// A file affected by an audit entry whose target is something else.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AffectedFile {
    /// A deleted file.
    Deleted { id: String, vault: String, name: String },
    /// Any file whose content has this ID.
    WithContent(Vec<u8>),
    /// One version of a file.
    Version { id: String, number: i64 },
    /// Any file that uses this row of `blobs`, which had the patch ID `previous_id`.
    Repacked { blob: Vec<u8>, previous_id: String },
}

/// The delivery of one event to one webhook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Delivery {
    pub id: DeliveryId,
    pub webhook: WebhookId,
    pub kind: String,
    /// The event's ordering key.
    pub subject: String,
    pub state: DeliveryState,
    pub attempts: u32,
    pub created_at_ms: u64,
    /// Time of the next attempt; 0 while an earlier delivery with the same subject is pending.
    pub next_attempt_at_ms: u64,
    pub body: String,
    pub last_attempt: AttemptRecord,
}

/// The status of a delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryState {
    Waiting,
    Delivered,
    Failed,
}

/// The result of a delivery attempt.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AttemptRecord {
    pub at_ms: u64,
    pub duration_ms: u32,
    /// HTTP status; 0 if there was no response.
    pub status: u16,
    /// The start of the response body.
    pub response_body: String,
    /// The reason for the failure; empty on success.
    pub problem: String,
}

/// The request body, in the Standard Webhooks format.
#[derive(Serialize)]
struct PayloadEnvelope<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    timestamp: String,
    #[serde(flatten)]
    origin: Option<CustomEventSource<'a>>,
    data: &'a RawValue,
}

/// The vault and sender of a custom event. They are outside `data`, which the sender controls.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CustomEventSource<'a> {
    pub vault: Option<&'a str>,
    pub vault_id: Option<&'a str>,
    /// The name of the API key.
    pub sender: &'a str,
    pub sender_id: &'a str,
}

/// Maximum URL length in bytes.
const MAX_URL_LEN: usize = 2_048;

impl Url {
    /// Returns the URL as a request URI.
    pub fn uri(&self) -> &Uri {
        &self.0
    }

    /// Returns the host, without the brackets of an IPv6 address.
    pub fn host(&self) -> &str {
        self.0.host().unwrap_or_default().trim_start_matches('[').trim_end_matches(']')
    }

    /// Whether the scheme is `https`.
    pub fn is_encrypted(&self) -> bool {
        self.0.scheme() == Some(&Scheme::HTTPS)
    }
}

impl FromStr for Url {
    type Err = InvalidUrl;

    fn from_str(text: &str) -> Result<Self, InvalidUrl> {
        if text.len() > MAX_URL_LEN {
            return Err(InvalidUrl("the URL is longer than 2,048 bytes"));
        }
        let uri: Uri = text
            .parse()
            .map_err(|_| InvalidUrl("expected a URL such as https://example.com/path"))?;
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let host = uri.host().unwrap_or_default();
        if ![Some(&Scheme::HTTP), Some(&Scheme::HTTPS)].contains(&uri.scheme()) {
            Err(InvalidUrl("the URL must start with https:// or http://"))
        } else if host.trim_matches(['[', ']', '.']).is_empty() {
            Err(InvalidUrl("the URL has no host"))
        } else if authority.contains('@') {
            Err(InvalidUrl("the URL must not contain a user name or password"))
        } else if uri.port_u16().is_none() && authority.len() > host.len() {
            Err(InvalidUrl("the port must be a number up to 65535"))
        } else if text.contains('#') {
            // `Uri` would silently drop the fragment.
            Err(InvalidUrl("the URL must not contain a fragment (#)"))
        } else {
            Ok(Self(uri))
        }
    }
}

impl std::fmt::Display for Url {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl std::fmt::Debug for Url {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Url({})", self.host())
    }
}

/// Builds the JSON body of an event that occurred at `at_ms`. `data` is embedded verbatim.
pub fn build_payload(kind: &str, at_ms: u64, data: &RawValue) -> String {
    build_payload_with_source(None, kind, at_ms, data)
}

/// Like [`build_payload`], with the origin of a custom event.
pub fn build_payload_with_source(
    origin: Option<CustomEventSource<'_>>,
    kind: &str,
    at_ms: u64,
    data: &RawValue,
) -> String {
    let at = i64::try_from(at_ms).ok().and_then(|at| jiff::Timestamp::from_millisecond(at).ok());
    let timestamp = format!("{:.3}", at.unwrap_or_default());
    serde_json::to_string(&PayloadEnvelope { kind, timestamp, origin, data })
        .expect("texts are JSON")
}

impl DeliveryState {
    /// Parses the number stored in the database.
    pub fn from_db_number(number: i64) -> Option<Self> {
        [Self::Waiting, Self::Delivered, Self::Failed]
            .into_iter()
            .find(|it| it.to_number() == number)
    }

    /// Returns the number used both in the database and in messages.
    pub fn to_number(self) -> i64 {
        i64::from(i32::from(self.to_wire_state()))
    }

    fn to_wire_state(self) -> admin::DeliveryState {
        match self {
            Self::Waiting => admin::DeliveryState::Waiting,
            Self::Delivered => admin::DeliveryState::Delivered,
            Self::Failed => admin::DeliveryState::Failed,
        }
    }
}

impl Webhook {
    /// Returns a hash of the settings that a caller chose, so disabling the webhook automatically does not change it.
    pub fn revision(&self) -> u64 {
        let is_disabled_manually = !self.enabled && self.disabled_reason.is_empty();
        let settings = json!([
            self.name,
            self.url.to_string(),
            super::join_with_newlines(&self.events),
            super::join_with_newlines(&self.vaults),
            is_disabled_manually,
        ]);
        revision_of(settings.to_string().as_bytes())
    }

    pub fn to_wire(&self) -> admin::Webhook {
        admin::Webhook {
            id: self.id.to_string(),
            name: self.name.clone(),
            url: self.url.to_string(),
            // Requests cannot have an empty list, so a caller could not send one back.
            events: match self.events.is_empty() {
                true => vec![EventPattern::all().to_string()],
                false => self.events.iter().map(ToString::to_string).collect(),
            },
            vaults: self.vaults.iter().map(ToString::to_string).collect(),
            enabled: self.enabled,
            disabled_reason: self.disabled_reason.clone(),
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
            last_success_at_ms: self.last_success_at_ms,
            failures: self.failures,
            waiting: u32::try_from(self.pending_deliveries).unwrap_or(u32::MAX),
            revision: self.revision(),
        }
    }
}

impl Delivery {
    pub fn to_wire(&self) -> admin::Delivery {
        let AttemptRecord { at_ms, duration_ms: took_ms, status, response_body: answer, problem } =
            self.last_attempt.clone();
        admin::Delivery {
            id: self.id.to_string(),
            webhook_id: self.webhook.to_string(),
            event: self.kind.clone(),
            state: self.state.to_wire_state().into(),
            tries: self.attempts,
            created_at_ms: self.created_at_ms,
            next_try_at_ms: self.next_attempt_at_ms,
            tried_at_ms: at_ms,
            took_ms,
            status: status.into(),
            body: self.body.clone(),
            answer,
            problem,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn url_is_validated_and_its_debug_output_shows_only_the_host() {
        let url: Url = "https://hooks.example:8443/T0/B0/secret?a=b".parse().unwrap();
        assert_eq!((url.host(), url.is_encrypted()), ("hooks.example", true));
        assert_eq!(url.to_string(), "https://hooks.example:8443/T0/B0/secret?a=b");
        assert_eq!(format!("{url:?}"), "Url(hooks.example)");
        assert_eq!("http://[::1]:80/".parse::<Url>().unwrap().host(), "::1");
        for wrong in [
            "",
            "/path",
            "example.com",
            "ftp://example.com",
            "https://",
            "https://ann:secret@example.com",
            "https://example.com:99999",
            "https://example.com/#there",
        ] {
            assert!(wrong.parse::<Url>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn event_payload_is_sent_verbatim() {
        let data = RawValue::from_string("{\"b\": 1.10, \"a\": 12345678901234567890}".into());
        let message = build_payload("custom.sold", 1_700_000_000_123, &data.unwrap());
        let expected = "{\"type\":\"custom.sold\",\"timestamp\":\"2023-11-14T22:13:20.123Z\",\
            \"data\":{\"b\": 1.10, \"a\": 12345678901234567890}}";
        assert_eq!(message, expected);
    }

    #[test]
    fn delivery_states_are_stored_as_their_wire_numbers() {
        let numbers = [0, 1, 2, 3, 4].map(DeliveryState::from_db_number);
        let [waiting, delivered, failed] =
            [DeliveryState::Waiting, DeliveryState::Delivered, DeliveryState::Failed].map(Some);
        assert_eq!(numbers, [None, waiting, delivered, failed, None]);
    }

    proptest! {
        #[test]
        fn any_accepted_url_has_a_host_and_round_trips(
            text in "(https?://)?[a-z0-9.:@/?#\\[\\]-]{0,30}|\\PC{0,20}",
        ) {
            if let Ok(url) = text.parse::<Url>() {
                prop_assert!(!url.host().is_empty());
                prop_assert!(url.to_string().parse::<Url>().is_ok());
            }
        }
    }
}
