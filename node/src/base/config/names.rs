//! The `[names]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::ByteSize;

use super::at_least;

/// Settings for the cache of file names in vaults.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Names {
    /// Memory for resolved names and website rules, in addition to the content cache. Evicted entries are fetched
    /// again.
    pub memory: ByteSize,
    /// Maximum memory for the settings of all vaults and the permissions of all API keys, which the edge uses while no
    /// control plane responds.
    pub vault_memory: ByteSize,
    /// Maximum memory for the index of the IDs that belong to vaults.
    pub id_memory: ByteSize,
}

/// Minimum memory: enough for a few thousand names.
const MIN_MEMORY: ByteSize = ByteSize::mib(4);

impl Default for Names {
    fn default() -> Self {
        Self {
            memory: ByteSize::mib(64),
            vault_memory: ByteSize::mib(32),
            id_memory: ByteSize::mib(128),
        }
    }
}

impl Names {
    /// Returns the bytes of `memory` reserved for website rules.
    pub(crate) fn site_rules_bytes(&self) -> u64 {
        self.memory.bytes() / 8
    }

    pub(super) fn check(&self, problems: &mut Problems) {
        at_least(problems, "names.memory", self.memory, MIN_MEMORY);
    }
}
