//! What mends itself, and by what it is switched off.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

/// What mends itself. Origins are ejected and returned by `health.eject`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Healing {
    /// Whether anything below is done.
    pub enabled: bool,
    /// Whether a node takes no viewers while it errs and others of its region do not.
    pub cordon: bool,
    /// Whether a node that starts is given what its region is asked for most, before it takes viewers if others do.
    pub warm: bool,
    /// Whether it is told how many nodes regions should have.
    pub scale: bool,
    /// How busy processors are to be, in percent: so many nodes are wanted.
    pub target_cpu: u32,
}

impl Default for Healing {
    fn default() -> Self {
        Self { enabled: true, cordon: true, warm: true, scale: true, target_cpu: 60 }
    }
}

impl Healing {
    pub(super) fn check(&self, problems: &mut Problems) {
        if !(10..=95).contains(&self.target_cpu) {
            let problem = format!("is {}; it must be between 10 and 95", self.target_cpu);
            problems.push("healing.target_cpu", problem);
        }
    }
}
