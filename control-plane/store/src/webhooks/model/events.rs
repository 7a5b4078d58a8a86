//! Webhook event types, and how audit log actions map to them.

use std::{fmt, str::FromStr};

use wcdn_proto::Scope;

/// The event types that each audit action can produce. Unlisted actions produce no events.
const EVENTS_BY_ACTION: [(&str, &[&str]); 40] = [
    ("alert.begin", &["system.alert_began"]),
    ("alert.end", &["system.alert_ended"]),
    ("block", &["cache.blocked"]),
    ("certify", &["file.certified"]),
    ("control_plane.start", &["system.control_plane_started"]),
    ("control_plane.stop", &["system.control_plane_stopped"]),
    ("file.delay", &["file.delayed"]),
    ("file.delete", &["file.deleted"]),
    ("file.fail", &["file.failed"]),
    // The same bytes may already be on Walrus.
    ("file.import", &["file.uploaded", "file.certified"]),
    ("file.restore", &["file.updated"]),
    ("file.serve", &["file.served"]),
    ("file.store", &[STORING]),
    ("file.trash", &["file.updated"]),
    ("file.update", &["file.updated"]),
    ("file.upload", &["file.uploaded", "file.certified"]),
    ("file.use", &["file.updated"]),
    ("key.create", &["key.created"]),
    ("key.expiring", &["key.expiring"]),
    ("key.revoke", &["key.revoked"]),
    ("key.rotate", &["key.rotated"]),
    ("key.update", &["key.updated"]),
    ("log.begun_anew", &["system.log_begun_anew"]),
    ("node.cordon", &["system.node_cordoned"]),
    ("node.lost", &["system.node_lost"]),
    ("node.registered", &["system.node_registered"]),
    ("node.uncordon", &["system.node_uncordoned"]),
    ("origins", &["system.origin_ejected", "system.origin_returned", "system.origins_changed"]),
    ("pin", &["cache.pinned"]),
    ("publisher.failing", &["system.publisher_failing"]),
    ("purge", &["cache.purged"]),
    ("region.scale", &["system.region_scaled"]),
    ("report.daily", &["report.daily"]),
    ("unblock", &["cache.unblocked"]),
    ("unpin", &["cache.unpinned"]),
    ("vault.create", &["vault.created"]),
    ("vault.delete", &["vault.deleted"]),
    ("vault.expiring", &["file.expiring"]),
    ("vault.update", &["vault.updated"]),
    ("webhook.disable", &["webhook.disabled"]),
];

/// An event that wildcards do not match: subscribers to all file events rely on `file.certified` directly following an
/// upload.
const STORING: &str = "file.storing";

/// Prefix of the event types that callers send through the API.
const CUSTOM_PREFIX: &str = "custom.";

/// The event type of a test delivery.
pub const TEST: &str = "test";

/// Maximum length of a custom event's name.
const MAX_NAME_LEN: usize = 60;

/// A subscription filter: one event type, one class of events, or all events.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pattern(String);

/// The error for a string that is not a valid [`Pattern`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not an event type; valid types are {}, and custom.NAME", builtin_types().join(", "))]
pub struct InvalidPattern {
    text: String,
}

/// Returns the event types that an audit action can produce.
pub(crate) fn of_action(action: &str) -> &'static [&'static str] {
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
pub fn custom(name: &str) -> Option<String> {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || b"_.".contains(&c);
    let is_name = (1..=MAX_NAME_LEN).contains(&name.len()) && name.bytes().all(is_allowed);
    is_name.then(|| format!("{CUSTOM_PREFIX}{name}"))
}

/// Returns the scope that an API key needs to receive an event type or class.
pub fn required_scope(kind: &str) -> Option<Scope> {
    match kind.split('.').next().unwrap_or_default() {
        "file" | "vault" => Some(Scope::FilesRead),
        "cache" => Some(Scope::CacheRead),
        "key" => Some(Scope::KeysAdmin),
        "report" => Some(Scope::AnalyticsRead),
        "system" => Some(Scope::NodesRead),
        _ => None,
    }
}

impl Pattern {
    /// Returns the `*` wildcard.
    pub fn all() -> Self {
        Self("*".to_owned())
    }

    /// Whether wildcard patterns match this event type.
    pub(crate) fn is_matched_by_wildcard(kind: &str) -> bool {
        kind != STORING
    }

    /// Whether the pattern matches this event type.
    pub fn matches(&self, kind: &str) -> bool {
        match self.0.strip_suffix('*') {
            Some(class) => kind.starts_with(class) && Self::is_matched_by_wildcard(kind),
            None => self.0 == kind,
        }
    }

    /// Replaces a custom event name with `custom.*`, because the set of such names is unbounded.
    pub(crate) fn widened(self) -> Self {
        if self.0.starts_with(CUSTOM_PREFIX) { Self(format!("{CUSTOM_PREFIX}*")) } else { self }
    }

    /// Returns the scope that an API key needs to receive matching events.
    pub fn required_scope(&self) -> Option<Scope> {
        required_scope(&self.0)
    }
}

impl FromStr for Pattern {
    type Err = InvalidPattern;

    fn from_str(text: &str) -> Result<Self, InvalidPattern> {
        let class = text.strip_suffix('*').filter(|class| class.is_empty() || class.ends_with('.'));
        let is_custom = text.strip_prefix(CUSTOM_PREFIX).is_some_and(|name| custom(name).is_some());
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

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::audit::model::ACTIONS;

    #[test]
    fn every_event_is_of_something_that_is_written_down_and_is_in_the_manual() {
        let manual = include_str!("../../../../../docs/reference/events.md");
        for (action, kinds) in EVENTS_BY_ACTION {
            assert!(ACTIONS.contains(&action), "{action}");
            for kind in kinds {
                assert!(
                    manual.contains(&format!("`{kind}`")),
                    "docs/reference/events.md lacks {kind}"
                );
            }
        }
        assert!(of_action("key.used").is_empty());
    }

    #[test]
    fn a_webhook_wants_one_type_a_class_or_all() {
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
            let pattern: Pattern = pattern.parse().unwrap();
            assert_eq!(pattern.matches(kind), matches, "{pattern} {kind}");
            assert!(!matches || pattern.widened().matches(kind));
        }
        for wrong in ["", "file", "file.", "file*", "file.eaten", "files.*", "custom.", "custom.A"]
        {
            assert!(wrong.parse::<Pattern>().is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn whatever_somebody_may_send_somebody_may_want(name in "[a-z0-9_.A*-]{0,70}") {
            match custom(&name) {
                Some(kind) => prop_assert!(kind.parse::<Pattern>().unwrap().matches(&kind)),
                None => {
                    let pattern = format!("custom.{name}").parse::<Pattern>();
                    prop_assert!(pattern.is_err() || name == "*");
                }
            }
        }
    }
}
