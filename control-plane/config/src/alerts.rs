//! The `[alerts]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::Span;

use crate::takes_time;

/// Alert evaluation and notification settings. Rules and channels are managed through the API.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Alerts {
    /// Interval between evaluations of all rules.
    pub interval: Span,
    /// Delay before a notification is sent. Alerts that fire meanwhile are grouped with it.
    pub gather: Span,
    /// Retention of resolved alerts.
    pub retention: Span,
    /// Whether email may be sent through an SMTP server with a private address.
    pub private_relay: bool,
}

impl Default for Alerts {
    fn default() -> Self {
        Self {
            interval: Span::secs(5),
            gather: Span::secs(10),
            retention: Span::secs(90 * 86_400),
            private_relay: false,
        }
    }
}

impl Alerts {
    pub(crate) fn check(&self, problems: &mut Problems) {
        takes_time(
            problems,
            [("alerts.interval", self.interval), ("alerts.retention", self.retention)],
        );
    }
}
