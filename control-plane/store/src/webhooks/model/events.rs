//! Webhook event types, and how audit log actions map to them.

use std::{fmt, str::FromStr};

use wcdn_proto::Scope;

use crate::audit::model::action::AuditAction;

/// The event types that each audit action can produce. Unlisted actions produce no events.
const EVENTS_BY_ACTION: &[(AuditAction, &[&str])] = &[
    (AuditAction::ALERT_BEGIN, &["system.alert_began"]),
    (AuditAction::ALERT_END, &["system.alert_ended"]),
    (AuditAction::BLOCK, &["cache.blocked"]),
    (AuditAction::CERTIFY, &["file.certified"]),
    (AuditAction::CONTROL_PLANE_START, &["system.control_plane_started"]),
    (AuditAction::CONTROL_PLANE_STOP, &["system.control_plane_stopped"]),
    (AuditAction::DOMAIN_CERTIFICATE, &["domain.certificate_issued"]),
    (AuditAction::DOMAIN_FAIL, &["domain.failing"]),
    (AuditAction::DOMAIN_RECOVER, &["domain.recovered"]),
    (AuditAction::DOMAIN_REMOVE, &["domain.removed"]),
    (AuditAction::DOMAIN_VERIFY, &["domain.verified"]),
    (AuditAction::FILE_DELAY, &["file.delayed"]),
    (AuditAction::FILE_DELETE, &["file.deleted"]),
    (AuditAction::FILE_DELETE_VERSION, &["file.updated"]),
    (AuditAction::FILE_EXPIRE, &["file.expired"]),
    (AuditAction::FILE_FAIL, &["file.failed"]),
    // The same bytes may already be on Walrus.
    (AuditAction::FILE_IMPORT, &["file.uploaded", "file.certified"]),
    (AuditAction::FILE_REPACK, &["file.repacked"]),
    (AuditAction::FILE_RESTORE, &["file.updated"]),
    (AuditAction::FILE_SERVE, &["file.served"]),
    (AuditAction::FILE_STORE, &[FILE_STORING_EVENT]),
    (AuditAction::FILE_TRASH, &["file.updated"]),
    (AuditAction::FILE_UPDATE, &["file.updated"]),
    (AuditAction::FILE_UPLOAD, &["file.uploaded", "file.certified"]),
    (AuditAction::FILE_USE, &["file.updated"]),
    (AuditAction::KEY_CREATE, &["key.created"]),
    (AuditAction::KEY_EXPIRING, &["key.expiring"]),
    (AuditAction::KEY_REVOKE, &["key.revoked"]),
    (AuditAction::KEY_ROTATE, &["key.rotated"]),
    (AuditAction::KEY_UPDATE, &["key.updated"]),
    (AuditAction::LOG_BEGUN_ANEW, &["system.log_begun_anew"]),
    (AuditAction::NODE_CORDON, &["system.node_cordoned"]),
    (AuditAction::NODE_LOST, &["system.node_lost"]),
    (AuditAction::NODE_REGISTERED, &["system.node_registered"]),
    (AuditAction::NODE_UNCORDON, &["system.node_uncordoned"]),
    (
        AuditAction::ORIGINS,
        &["system.origin_ejected", "system.origin_returned", "system.origins_changed"],
    ),
    (AuditAction::PIN, &["cache.pinned"]),
    (AuditAction::PUBLISHER_FAILING, &["system.publisher_failing"]),
    (AuditAction::PURGE, &["cache.purged"]),
    (AuditAction::REGION_SCALE, &["system.region_scaled"]),
    (AuditAction::REPORT_DAILY, &["report.daily"]),
    (AuditAction::SITE_CREATE, &["site.created"]),
    (AuditAction::SITE_DELETE, &["site.deleted"]),
    (AuditAction::SITE_DEPLOY, &["site.deployed"]),
    (AuditAction::SITE_PREVIEW, &["site.previewed"]),
    (AuditAction::SITE_ROLLBACK, &["site.rolled_back"]),
    (AuditAction::TENANT_CAP_REACHED, &["tenant.cap_reached"]),
    (AuditAction::TENANT_CAP_WARNING, &["tenant.cap_warning"]),
    (AuditAction::TENANT_RESUME, &["tenant.resumed"]),
    (AuditAction::TENANT_SUSPEND, &["tenant.suspended"]),
    (AuditAction::UNBLOCK, &["cache.unblocked"]),
    (AuditAction::UNPIN, &["cache.unpinned"]),
    (AuditAction::VAULT_CREATE, &["vault.created"]),
    (AuditAction::VAULT_DELETE, &["vault.deleted"]),
    (AuditAction::VAULT_EXPIRING, &["file.expiring"]),
    (AuditAction::VAULT_UPDATE, &["vault.updated"]),
    (AuditAction::WEBHOOK_DISABLE, &["webhook.disabled"]),
];

/// An event that wildcards do not match: subscribers to all file events rely on `file.certified` directly following an
/// upload.
const FILE_STORING_EVENT: &str = "file.storing";

/// Prefix of the event types that callers send through the API.
const CUSTOM_PREFIX: &str = "custom.";

/// The event type of a test delivery.
pub const TEST_EVENT: &str = "test";

/// Maximum length of a custom event's name.
const MAX_CUSTOM_EVENT_NAME_LEN: usize = 60;

/// A subscription filter: one event type, one class of events, or all events.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventPattern(String);

/// The error for a string that is not a valid [`EventPattern`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not an event type; valid types are {}, and custom.NAME", builtin_types().join(", "))]
pub struct InvalidPattern {
    text: String,
}

/// Returns the event types that an audit action can produce.
pub(crate) fn event_types_for_audit_action(action: AuditAction) -> &'static [&'static str] {
    EVENTS_BY_ACTION.iter().find(|(name, _)| *name == action).map_or(&[], |(_, kinds)| *kinds)
}

/// Returns all built-in event types, sorted and deduplicated.
pub fn builtin_types() -> Vec<&'static str> {
    let mut types: Vec<&str> =
        EVENTS_BY_ACTION.iter().flat_map(|(_, kinds)| *kinds).copied().collect();
    types.sort_unstable();
    types.dedup();
    types
}

/// Returns the event type for a custom event name, or `None` if the name is invalid.
pub fn custom_event_type(name: &str) -> Option<String> {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || b"_.".contains(&c);
    let is_name =
        (1..=MAX_CUSTOM_EVENT_NAME_LEN).contains(&name.len()) && name.bytes().all(is_allowed);
    is_name.then(|| format!("{CUSTOM_PREFIX}{name}"))
}

/// Returns the scope that an API key needs to receive an event type or class.
pub fn required_scope(kind: &str) -> Option<Scope> {
    match kind.split('.').next().unwrap_or_default() {
        "file" | "vault" | "site" | "domain" | "tenant" => Some(Scope::FilesRead),
        "cache" => Some(Scope::CacheRead),
        "key" => Some(Scope::KeysAdmin),
        "report" => Some(Scope::AnalyticsRead),
        "system" => Some(Scope::NodesRead),
        _ => None,
    }
}

impl EventPattern {
    /// Returns the `*` wildcard.
    pub fn all() -> Self {
        Self("*".to_owned())
    }

    /// Whether wildcard patterns match this event type.
    pub(crate) fn is_matched_by_wildcard(kind: &str) -> bool {
        kind != FILE_STORING_EVENT
    }

    /// Whether the pattern matches this event type.
    pub fn matches(&self, kind: &str) -> bool {
        match self.0.strip_suffix('*') {
            Some(class) => kind.starts_with(class) && Self::is_matched_by_wildcard(kind),
            None => self.0 == kind,
        }
    }

    /// Replaces a custom event name with `custom.*`, because the set of such names is unbounded.
    pub(crate) fn collapse_custom_to_wildcard(self) -> Self {
        if self.0.starts_with(CUSTOM_PREFIX) { Self(format!("{CUSTOM_PREFIX}*")) } else { self }
    }

    /// Returns the scope that an API key needs to receive matching events.
    pub fn required_scope(&self) -> Option<Scope> {
        required_scope(&self.0)
    }
}

impl FromStr for EventPattern {
    type Err = InvalidPattern;

    fn from_str(text: &str) -> Result<Self, InvalidPattern> {
        let class = text.strip_suffix('*').filter(|class| class.is_empty() || class.ends_with('.'));
        let is_custom =
            text.strip_prefix(CUSTOM_PREFIX).is_some_and(|name| custom_event_type(name).is_some());
        let is_known = match class {
            Some(class) => {
                class == CUSTOM_PREFIX || builtin_types().iter().any(|kind| kind.starts_with(class))
            }
            None => is_custom || builtin_types().contains(&text),
        };
        match is_known {
            true => Ok(Self(text.to_owned())),
            false => Err(InvalidPattern { text: text.chars().take(60).collect() }),
        }
    }
}

impl fmt::Display for EventPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_event_type_is_documented() {
        let manual = include_str!("../../../../../docs/reference/events.md");
        for (_, kinds) in EVENTS_BY_ACTION {
            for kind in *kinds {
                assert!(
                    manual.contains(&format!("`{kind}`")),
                    "docs/reference/events.md lacks {kind}"
                );
            }
        }
        assert!(event_types_for_audit_action(AuditAction::KEY_USED).is_empty());
    }

    #[test]
    fn event_pattern_matches_one_type_a_category_or_all() {
        for (pattern, kind, matches) in [
            ("file.certified", "file.certified", true),
            ("file.certified", "file.deleted", false),
            ("file.*", "file.deleted", true),
            ("file.*", "vault.deleted", false),
            ("file.storing", "file.storing", true),
            ("file.*", "file.storing", false),
            ("*", "file.storing", false),
            ("*", "custom.sold", true),
            ("custom.sold", "custom.sold", true),
            ("custom.*", "custom.sold", true),
        ] {
            let pattern: EventPattern = pattern.parse().unwrap();
            assert_eq!(pattern.matches(kind), matches, "{pattern} {kind}");
            assert!(!matches || pattern.collapse_custom_to_wildcard().matches(kind));
        }
        for wrong in ["", "file", "file.", "file*", "file.eaten", "files.*", "custom.", "custom.A"]
        {
            assert!(wrong.parse::<EventPattern>().is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn every_valid_custom_event_type_can_be_subscribed_to(name in "[a-z0-9_.A*-]{0,70}") {
            match custom_event_type(&name) {
                Some(kind) => prop_assert!(kind.parse::<EventPattern>().unwrap().matches(&kind)),
                None => {
                    let pattern = format!("custom.{name}").parse::<EventPattern>();
                    prop_assert!(pattern.is_err() || name == "*");
                }
            }
        }
    }
}
