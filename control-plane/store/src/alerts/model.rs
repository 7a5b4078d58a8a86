//! Results of evaluating alert rules: alerts that fire or resolve, and their notifications.

use wcdn_proto::pb::admin::v1 as admin;

use crate::vaults::model::id;

id! {
    /// The id of an alert.
    AlertId, "alr"
}

id! {
    /// The id of a silence.
    SilenceId, "sil"
}

/// A rule and the subject that it is evaluated for. The subject is empty for an aggregate rule.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RuleAndSubject {
    pub rule: String,
    pub subject: String,
}

/// Changes from one evaluation of all rules. They are written atomically.
#[derive(Debug, Default, PartialEq)]
pub struct AlertChanges {
    /// Evaluation state of each rule and subject as JSON; `None` if there is no state to keep.
    pub states: Vec<(RuleAndSubject, Option<String>)>,
    pub fired: Vec<admin::Alert>,
    pub resolved: Vec<ResolvedAlert>,
    /// IDs of firing alerts, each with its new summary.
    pub restated: Vec<(String, String)>,
    /// Alert IDs, each with the channels to notify from now on.
    pub channels: Vec<(String, Vec<String>)>,
}

/// A resolved alert.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedAlert {
    pub id: String,
    pub rule_subject: RuleAndSubject,
    /// Human-readable reason.
    pub reason: &'static str,
}

/// A notification queued for one channel.
#[derive(Debug, Clone, PartialEq)]
pub struct QueuedNotification {
    /// The alert's state when the notification was loaded.
    pub alert: admin::Alert,
    /// Whether the notification reports the alert as resolved rather than firing.
    pub is_resolved: bool,
    /// Unix time in milliseconds.
    pub queued_at_ms: u64,
}

/// Timestamps for writing alert changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AlertWriteTimestamps {
    /// Unix time in milliseconds.
    pub now_ms: u64,
    /// When notifications are due. Until then, further alerts can join the same message.
    pub notify_at_ms: u64,
}

/// The next step for a notification after a delivery attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotificationNextStep {
    /// No recipient is left to retry.
    Done,
    /// Retry at this Unix time in milliseconds.
    RetryAt(u64),
}

/// The latest attempt to deliver an alert to one recipient of a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlertDeliveryAttempt {
    /// The alert's id.
    pub alert: String,
    /// A phone number or an e-mail address. Empty for a channel with a single destination.
    pub recipient: String,
    /// Whether the message reported the alert as resolved.
    pub is_resolved: bool,
    pub attempts: u32,
    pub outcome: AlertDeliveryOutcome,
}

/// The result of a delivery attempt. Times are Unix time in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AlertDeliveryOutcome {
    Delivered,
    /// Rejected permanently, or out of retries.
    Failed,
    /// To be retried at this time, or earlier together with a new alert.
    RetryAt(u64),
    /// The recipient must not be sent anything before this time.
    ThrottledUntil(u64),
}

impl AlertChanges {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
