//! JSON types for purge hooks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::time;

/// A purge hook: a URL that lets another system purge content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Hook {
    pub id: String,
    #[schema(example = "deploy")]
    pub name: String,
    /// Whether the hook can purge all cached content.
    pub all: bool,
    /// Whether the hook can purge pinned content.
    pub force: bool,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: String,
    #[schema(format = DateTime)]
    pub used_at: Option<String>,
    /// IP ranges that are allowed to call the hook, copied from the API key that created the hook. Empty for any
    /// address.
    pub networks: Vec<String>,
    /// Rate limit in requests per minute, inherited from the API key that created the hook. Null for the default.
    pub per_minute: Option<u32>,
    /// Time when the hook expires, which is when the API key that created the hook expires. Null for no expiry.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

/// Settings for a new purge hook.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewHook {
    #[schema(example = "deploy")]
    pub name: String,
    /// Whether the hook can purge all cached content.
    #[serde(default)]
    pub all: bool,
    /// Whether the hook can purge pinned content.
    #[serde(default)]
    pub force: bool,
}

/// A new purge hook. Save the hook's URL path and signing secret, because they cannot be retrieved later.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MadeHook {
    pub hook: Option<Hook>,
    /// URL path of the hook, which accepts purge requests by POST.
    pub path: String,
    /// Secret for signing purge requests.
    #[schema(example = "whsec_…")]
    pub secret: String,
}

impl From<admin::Hook> for Hook {
    fn from(hook: admin::Hook) -> Self {
        Self {
            id: hook.id,
            name: hook.name,
            all: hook.all,
            force: hook.force,
            created_at: time(hook.created_at_ms),
            created_by: hook.created_by,
            used_at: time(hook.used_at_ms),
            networks: hook.networks,
            per_minute: Some(hook.per_minute).filter(|count| *count > 0),
            expires_at: time(hook.expires_at_ms),
        }
    }
}
