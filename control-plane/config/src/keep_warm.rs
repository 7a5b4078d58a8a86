//! The `[keep_warm]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_proto::ByteSize;

/// Limits for the vaults and sites that edges keep on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct KeepWarm {
    /// The bytes that an owner may keep warm, unless an operator sets another allowance.
    pub default_allowance: ByteSize,
}

impl Default for KeepWarm {
    fn default() -> Self {
        Self { default_allowance: ByteSize::mib(1 << 10) }
    }
}
