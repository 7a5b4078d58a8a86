//! The fault injection settings of a Tusky account.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The faults of one account. All faults that are set apply together.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Close every connection without a response.
    pub refuse: bool,
    /// Delay before the response headers, in milliseconds.
    pub latency_ms: u64,
    /// Return this status for every request.
    pub status: Option<u16>,
    /// Reject uploads with 402, as if the quota were exhausted.
    pub full: bool,
    /// Accept files and report their blob IDs, but never store them on Walrus.
    pub uncertified: bool,
    /// Duration of each step in storing a file on Walrus, in milliseconds. Defaults to 300.
    pub step_ms: Option<u64>,
}

impl Faults {
    /// Returns the duration of each step in storing a file on Walrus.
    pub(super) fn storage_step_delay(&self) -> Duration {
        Duration::from_millis(self.step_ms.unwrap_or(300))
    }
}
