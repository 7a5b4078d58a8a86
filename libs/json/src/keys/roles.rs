//! Presets of scopes for API keys. A key stores only the scopes, so changing a preset does not affect existing keys.

use serde::Serialize;
use utoipa::ToSchema;

/// A named set of scopes for an API key.
#[derive(Debug, Clone, Copy, Serialize, ToSchema)]
pub struct KeyRole {
    #[schema(value_type = String, example = "ci")]
    pub name: &'static str,
    /// Summary of what the scopes allow.
    #[schema(value_type = String)]
    pub description: &'static str,
    #[schema(value_type = Vec<String>, example = json!(["sites:deploy"]))]
    pub scopes: &'static [&'static str],
}

/// The presets that the CLI and the dashboard offer.
pub const KEY_ROLES: [KeyRole; 4] = [
    KeyRole {
        name: "viewer",
        description: "Read files, sites, traffic and network status",
        scopes: &[
            "analytics:read",
            "blocks:read",
            "cache:read",
            "files:read",
            "nodes:read",
            "origins:read",
            "pins:read",
        ],
    },
    KeyRole {
        name: "developer",
        description: "Manage files, sites and webhooks, purge, and read traffic",
        scopes: &[
            "analytics:read",
            "cache:preload",
            "cache:purge",
            "cache:read",
            "files:write",
            "hooks:admin",
        ],
    },
    KeyRole {
        name: "ci",
        description: "Deploy and roll back existing sites",
        scopes: &["sites:deploy"],
    },
    KeyRole {
        name: "operator",
        description: "Do everything except manage API keys",
        scopes: &[
            "analytics:read",
            "audit:read",
            "blocks:write",
            "cache:preload",
            "cache:purge_all",
            "cache:read",
            "events:read",
            "files:write",
            "hooks:admin",
            "nodes:admin",
            "origins:write",
            "pins:write",
        ],
    },
];

#[cfg(test)]
mod tests {
    use wcdn_proto::{Scope, Scopes};

    use super::*;

    #[test]
    fn roles_have_the_scopes_that_they_describe() {
        let [viewer, developer, ci, operator] =
            KEY_ROLES.map(|role| role.scopes.join(" ").parse::<Scopes>().unwrap());
        assert!(viewer.names().iter().all(|name| name.ends_with(":read")));
        assert_eq!(developer.lacks(ci), None);
        assert_eq!(operator.lacks(developer), None);
        for scope in Scope::ALL {
            assert_eq!(operator.has(scope), scope != Scope::KeysAdmin, "{scope}");
        }
    }
}
