//! Classifies delivery failures as permanent or retryable.

use std::time::Duration;

use http::StatusCode;

use crate::webhooks::{OutboundResponse, SendError};

/// Why a recipient did not get a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeliveryFailure {
    /// Description for the operator. It contains no secrets.
    pub(crate) problem: String,
    pub(crate) retry: RetryDecision,
}

/// Whether and when a failed request is retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetryDecision {
    Never,
    Backoff,
    /// The provider throttled the request, with this `Retry-After` if it sent one.
    Throttled(Option<Duration>),
}

/// Number of failures that a summary spells out.
const MAX_LISTED_FAILURES: usize = 3;

impl DeliveryFailure {
    /// Returns the problem, preceded by the recipient if it has a name.
    pub(crate) fn describe(&self, recipient: &str) -> String {
        match recipient {
            "" => self.problem.clone(),
            _ => format!("{recipient}: {}", self.problem),
        }
    }
}

impl RetryDecision {
    /// Classifies an unsuccessful HTTP response.
    pub(super) fn from_response(response: &OutboundResponse) -> Self {
        match (response.status, response.retry_after) {
            (StatusCode::TOO_MANY_REQUESTS, delay) => Self::Throttled(delay),
            (status, _) if !status.is_server_error() => Self::Never,
            (_, Some(delay)) => Self::Throttled(Some(delay)),
            (_, None) => Self::Backoff,
        }
    }
}

impl From<SendError> for DeliveryFailure {
    fn from(error: SendError) -> Self {
        let retry = match error {
            SendError::InsecureUrl | SendError::PrivateAddress { .. } => RetryDecision::Never,
            SendError::Timeout { .. } | SendError::Transport { .. } => RetryDecision::Backoff,
        };
        Self { problem: error.to_string(), retry }
    }
}

/// Joins failure descriptions into one line of bounded length. Returns `None` if there are none.
pub(crate) fn summarize_failures(mut problems: Vec<String>) -> Option<String> {
    problems.dedup();
    if let Some(more @ 1..) = problems.len().checked_sub(MAX_LISTED_FAILURES) {
        problems.truncate(MAX_LISTED_FAILURES);
        problems.push(format!("and {more} more"));
    }
    (!problems.is_empty()).then(|| problems.join("; "))
}
