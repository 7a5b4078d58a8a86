//! The `[healing]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

/// Self-healing settings. Ejection of origins is controlled separately by `health.eject`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Healing {
    /// Master switch for all the features below.
    pub enabled: bool,
    /// Whether to cordon a node that returns errors while others in its region do not.
    pub cordon: bool,
    /// Whether to warm a new node with its region's most requested content. If other nodes are serving, it receives
    /// traffic only afterwards.
    pub warm: bool,
    /// Whether to publish the desired number of nodes per region.
    pub scale: bool,
    /// Target CPU utilization in percent, from which the desired number of nodes is computed.
    pub target_cpu: u32,
}

impl Default for Healing {
    fn default() -> Self {
        Self { enabled: true, cordon: true, warm: true, scale: true, target_cpu: 60 }
    }
}

impl Healing {
    pub(crate) fn check(&self, problems: &mut Problems) {
        if !(10..=95).contains(&self.target_cpu) {
            let problem = format!("is {}; it must be between 10 and 95", self.target_cpu);
            problems.push("healing.target_cpu", problem);
        }
    }
}
