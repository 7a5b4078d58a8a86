//! Results of evaluating alert rules: alerts that fire or resolve, and their notifications.

use wcdn_proto::pb::admin::v1 as admin;

use super::vault::id;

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
pub(crate) struct RuleSubject {
    pub(crate) rule: String,
    pub(crate) subject: String,
}

/// Changes from one evaluation of all rules. They are written atomically.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct AlertChanges {
    /// Evaluation state of each rule and subject as JSON; `None` if there is no state to keep.
    pub(crate) states: Vec<(RuleSubject, Option<String>)>,
    pub(crate) fired: Vec<admin::Alert>,
    pub(crate) resolved: Vec<ResolvedAlert>,
    /// Alert IDs, each with the channels to notify from now on.
    pub(crate) channels: Vec<(String, Vec<String>)>,
}

/// A resolved alert.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ResolvedAlert {
    pub(crate) id: String,
    pub(crate) rule_subject: RuleSubject,
    /// Human-readable reason.
    pub(crate) reason: &'static str,
}

/// A notification queued for one channel.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Notice {
    /// The alert's state when the notification was loaded.
    pub(crate) alert: admin::Alert,
    /// Whether the notification reports the alert as resolved rather than firing.
    pub(crate) is_resolved: bool,
    /// Unix time in milliseconds.
    pub(crate) queued_at_ms: u64,
}

/// Timestamps for writing alert changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AlertTimes {
    /// Unix time in milliseconds.
    pub(crate) now_ms: u64,
    /// When notifications are due. Until then, further alerts can join the same message.
    pub(crate) notify_at_ms: u64,
}

/// The next step for a notification after a delivery attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NoticeDisposition {
    /// No recipient is left to retry.
    Done,
    /// Retry at this Unix time in milliseconds.
    RetryAt(u64),
}

/// The latest attempt to deliver an alert to one recipient of a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Delivery {
    /// The alert's id.
    pub(crate) alert: String,
    /// A phone number or an e-mail address. Empty for a channel with a single destination.
    pub(crate) recipient: String,
    /// Whether the message reported the alert as resolved.
    pub(crate) is_resolved: bool,
    pub(crate) attempts: u32,
    pub(crate) outcome: Outcome,
}

/// The result of a delivery attempt. Times are Unix time in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Delivered,
    /// Rejected permanently, or out of retries.
    Failed,
    /// To be retried at this time, or earlier together with a new alert.
    RetryAt(u64),
    /// The recipient must not be sent anything before this time.
    ThrottledUntil(u64),
}

impl AlertChanges {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
