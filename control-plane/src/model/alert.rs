//! What a look at all rules changes: alerts that begin and end, and who hears of it.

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

/// A rule, and a thing that it is on: empty for all together.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Watched {
    pub(crate) rule: String,
    pub(crate) subject: String,
}

/// What a look changes: all of it is written at once, or none.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct AlertChanges {
    /// How rules stand, as JSON; none where there is nothing to remember.
    pub(crate) standings: Vec<(Watched, Option<String>)>,
    pub(crate) begun: Vec<admin::Alert>,
    pub(crate) ended: Vec<EndedAlert>,
    /// Of which alert which channels are to hear, from now on.
    pub(crate) told: Vec<(String, Vec<String>)>,
}

/// An alert that is over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EndedAlert {
    pub(crate) id: String,
    pub(crate) watched: Watched,
    /// For people.
    pub(crate) why: &'static str,
}

/// What one channel is to hear.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Notice {
    /// As it was when this was read.
    pub(crate) alert: admin::Alert,
    /// Whether it is told that it ended; else that it began.
    pub(crate) is_end: bool,
    /// Unix time in milliseconds.
    pub(crate) queued_at_ms: u64,
}

/// When something is written down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Moment {
    /// Unix time in milliseconds.
    pub(crate) now_ms: u64,
    /// When whoever is to hear of it is told: until then, more may join it.
    pub(crate) tell_ms: u64,
}

/// What became of a notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    /// No recipient is left to retry.
    Done,
    /// It is tried again then: Unix time in milliseconds.
    Later(u64),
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
