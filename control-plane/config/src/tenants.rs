//! The `[tenants]` configuration section.

use serde::{Deserialize, Serialize};

/// How requests that name a tenant are checked.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Tenants {
    /// Whether a request that names an unknown tenant is rejected, instead of creating it.
    pub reject_unknown: bool,
}
