//! The `[sites]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::ByteSize;

use super::at_least;

/// Settings for sites that are served on their own host names.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sites {
    /// Maximum memory for routes and deploy manifests, in addition to the content cache.
    pub memory: ByteSize,
}

/// Minimum memory: enough for two manifests of 50,000 files.
const MIN_MEMORY: ByteSize = ByteSize::mib(64);

impl Default for Sites {
    fn default() -> Self {
        Self { memory: ByteSize::mib(128) }
    }
}

impl Sites {
    /// Returns the bytes of `memory` reserved for the routes from host names to deploys.
    pub(crate) fn route_bytes(&self) -> u64 {
        self.memory.bytes() / 8
    }

    /// Returns the bytes of `memory` reserved for manifests.
    pub(crate) fn manifest_bytes(&self) -> u64 {
        self.memory.bytes() - self.route_bytes()
    }

    pub(super) fn check(&self, problems: &mut Problems) {
        at_least(problems, "sites.memory", self.memory, MIN_MEMORY);
    }
}
