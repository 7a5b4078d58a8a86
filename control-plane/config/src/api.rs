//! The `[api]` configuration section.

use serde::{Deserialize, Serialize};

/// Validation of REST and gRPC requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Api {
    /// Whether a request is rejected if a missing or empty field would make it apply to everything.
    pub require_explicit_targets: bool,
}
