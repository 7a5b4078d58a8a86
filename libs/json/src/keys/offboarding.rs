//! JSON types for the impact of revoking an API key, and for transfers between keys.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// The consequences of revoking an API key.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyImpact {
    /// Resources that stop working when the key is revoked.
    pub stops: Vec<KeyImpactItem>,
    /// Access that stays valid after the key is revoked.
    pub remains: Vec<KeyImpactItem>,
    /// Whether items were omitted, because there are more than 500 of one kind.
    pub truncated: bool,
    /// Time of the oldest audit entry, if the key is older. Signed URLs, secrets, domains and site passwords are found in
    /// the audit log, so those from before that time are missing.
    #[schema(format = DateTime)]
    pub history_starts_at: Option<String>,
}

/// A resource or secret that depends on an API key, or outlives it.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyImpactItem {
    /// In `stops`: "webhook", "hook", "invitation", "membership", "session", "upload_urls", "follow" or "signed_urls". In `remains`:
    /// "child_key", "trust_rule", "alert_channel", "signed_urls", "signing_secret", "key_secret", "webhook_secret",
    /// "hook_secret", "member", "vault_keys", "file_keys", "domain", "certificate" or "site_password".
    /// Later versions may add kinds.
    #[schema(example = "signing_secret")]
    pub kind: String,
    /// Name of the resource, or of its vault if it has none.
    #[schema(example = "photos")]
    pub name: String,
    /// Description for users.
    pub description: String,
    /// CLI command that revokes the access, quoted for a POSIX shell. Null if there is none.
    #[schema(example = "wcdn links rotate photos")]
    pub command: Option<String>,
    /// Time when the access expires by itself. Null if it never does, or the time is unknown.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

/// Options for transferring the webhooks and purge hooks of an API key.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewKeyTransfer {
    /// ID or name of the API key that takes over. Its permissions must not exceed the caller's.
    #[schema(example = "integrations")]
    pub to: String,
    /// Validate the transfer and return its result, but change nothing.
    #[serde(default)]
    pub dry_run: bool,
}

/// The resources that moved to another API key.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyTransfer {
    /// Names of the transferred webhooks.
    pub webhooks: Vec<String>,
    /// The names in `webhooks` that are disabled. A transfer does not enable them.
    pub disabled_webhooks: Vec<String>,
    /// Names of the transferred purge hooks. They keep their URLs and secrets.
    pub hooks: Vec<String>,
}

impl From<admin::GetKeyImpactResponse> for KeyImpact {
    fn from(response: admin::GetKeyImpactResponse) -> Self {
        Self {
            stops: response.stops.into_iter().map(Into::into).collect(),
            remains: response.remains.into_iter().map(Into::into).collect(),
            truncated: response.truncated,
            history_starts_at: time(response.history_starts_at_ms),
        }
    }
}

impl From<admin::KeyImpactItem> for KeyImpactItem {
    fn from(item: admin::KeyImpactItem) -> Self {
        Self {
            kind: item.kind,
            name: item.name,
            description: item.description,
            command: some(item.command),
            expires_at: time(item.expires_at_ms),
        }
    }
}

impl From<admin::TransferKeyResponse> for KeyTransfer {
    fn from(response: admin::TransferKeyResponse) -> Self {
        let admin::TransferKeyResponse { webhooks, disabled_webhooks, hooks } = response;
        Self { webhooks, disabled_webhooks, hooks }
    }
}
