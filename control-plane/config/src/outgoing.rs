//! The `[outgoing]` configuration section.

use serde::{Deserialize, Serialize};

/// Restrictions on the destinations of webhooks and alerts.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Outgoing {
    /// Whether private addresses and plain `http` are allowed.
    pub allow_private: bool,
}
