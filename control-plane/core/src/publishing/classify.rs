//! Classifies publisher failures. Performs no I/O.

use std::time::Duration;

use wcdn_proto::{BlobId, QuiltPatchId};
use wcdn_tusky::TuskyError;
use wcdn_walrus::{Outage, PublisherError};

/// The classification of a failed attempt to store a blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClassifiedFailure {
    /// Label value for metrics.
    pub(super) reason: &'static str,
    /// Human-readable description, phrased to follow the publisher's name.
    pub(super) description: String,
    /// Whether a retry at the same publisher may succeed.
    pub(super) is_retryable: bool,
    /// Whether the failure persists until an operator intervenes.
    pub(super) needs_operator: bool,
    pub(super) payment: PaymentState,
}

/// What a publisher may have paid for during a failed attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PaymentState {
    Unpaid,
    /// A different blob.
    OtherBlob,
    /// This blob, which it may still be storing. Another publisher would pay for it again.
    ThisBlob,
    /// The blob or nothing: an empty wallet and a certify transaction that fails after the payment give the same 500.
    Unknown,
}

/// Failure reason for an internal publisher error, which is also the symptom of an empty wallet.
pub(super) const REASON_INTERNAL: &str = "internal";

/// Failure reason for a Tusky account that is full or unpaid.
pub(super) const REASON_QUOTA: &str = "quota";

/// Failure reason for overload, which does not count against the publisher's health.
pub(super) const REASON_BUSY: &str = "busy";

/// Failure reason for an upload that could not be read completely from the spool.
pub(super) const REASON_SPOOL_READ: &str = "unread";

/// Failure reason for an upload above the publisher's size limit.
pub(super) const REASON_TOO_LARGE: &str = "too_large";

/// Maximum number of characters kept from a publisher's error message.
const MAX_MESSAGE_CHARS: usize = 200;

impl ClassifiedFailure {
    fn retryable(reason: &'static str, description: impl Into<String>) -> Self {
        let description = description.into();
        Self {
            reason,
            description,
            is_retryable: true,
            needs_operator: true,
            payment: PaymentState::Unpaid,
        }
    }

    /// Marks the failure as transient: the publisher is busy, slow or unreachable.
    fn into_transient(self) -> Self {
        Self { needs_operator: false, ..self }
    }

    fn permanent(reason: &'static str, description: impl Into<String>) -> Self {
        Self { is_retryable: false, ..Self::retryable(reason, description) }
    }

    fn retryable_after_payment(reason: &'static str, description: impl Into<String>) -> Self {
        Self { payment: PaymentState::ThisBlob, ..Self::retryable(reason, description) }
    }

    /// Classifies an error from a Walrus publisher.
    pub(super) fn from_publisher_error(error: &PublisherError) -> Self {
        use PublisherError as E;
        match error {
            E::Connect { .. } => match error.outage() {
                Some(Outage::Broken) | None => {
                    Self::retryable_after_payment("broken", "dropped the connection")
                        .into_transient()
                }
                Some(Outage::Private) => Self::retryable(
                    "private",
                    "has a private address; add it to the configuration file, or set health.allow_private",
                ),
                Some(Outage::Name | Outage::Connect | Outage::Tls) => {
                    Self::retryable("unreachable", "is unreachable").into_transient()
                }
            },
            E::Identifier { .. } => Self::permanent("refused", error.to_string()),
            // Walrus reports a quilt above --max-quilt-body-size as a form that it cannot parse.
            E::BadRequest { reason, message }
                if reason == "MALFORMED_REQUEST" && message.contains("parse multipart form") =>
            {
                Self::from_publisher_error(&E::TooLarge)
            }
            E::BadRequest { message, .. } => Self::permanent(
                "refused",
                format!("rejected the upload: {}", sanitize_message(message)),
            ),
            E::Token { reason } => Self::retryable(
                "token",
                format!("rejected the token ({reason}); check storing.tokens"),
            ),
            E::TokenExpired => Self::retryable(
                "token",
                "rejected the token as expired; check that the clocks are in sync",
            ),
            E::TooLarge => Self::permanent(REASON_TOO_LARGE, "rejected the file as too large"),
            E::TooManyRequests => Self::retryable(REASON_BUSY, "is overloaded").into_transient(),
            E::Blocked => Self::permanent("blocked", "rejected the file for legal reasons"),
            E::InsufficientConfirmations => Self::retryable_after_payment(
                "unconfirmed",
                "did not get enough confirmations from storage nodes in time",
            )
            .into_transient(),
            E::Internal { .. } => Self {
                payment: PaymentState::Unknown,
                ..Self::retryable(
                    REASON_INTERNAL,
                    "failed to store the file; its wallet may be empty",
                )
            },
            E::Unexpected { status } => {
                let description =
                    format!("returned {status}; check that the URL points to a publisher");
                // A proxy in front of the publisher may have timed out.
                match status.is_server_error() {
                    true => {
                        Self::retryable_after_payment("unexpected", description).into_transient()
                    }
                    false => Self::retryable("unexpected", description),
                }
            }
            E::MarkedInvalid { .. } => {
                Self::permanent("refused", "reported that the blob is marked invalid")
            }
            E::Failed { phase, message } => {
                let description =
                    format!("failed to {}: {}", sanitize_message(phase), sanitize_message(message));
                Self::retryable_after_payment("failed", description)
            }
            E::Answer { why } => Self::retryable_after_payment(
                "unexpected",
                format!("returned an invalid response: {why}"),
            ),
        }
    }

    /// Classifies an error from Tusky. Data that was already received stays there, and the upload resumes from it.
    pub(super) fn from_tusky_error(error: &TuskyError) -> Self {
        use TuskyError as E;
        match error {
            E::Connect { .. } => match error.outage() {
                Some(Outage::Broken) | None => {
                    Self::retryable("broken", "dropped the connection").into_transient()
                }
                Some(_) => Self::retryable("unreachable", "is unreachable").into_transient(),
            },
            E::BadRequest { message } => Self::permanent(
                "refused",
                format!("rejected the upload: {}", sanitize_message(message)),
            ),
            E::Key { message } | E::Forbidden { message } => {
                let description = format!(
                    "rejected the API key (check storing.tokens): {}",
                    sanitize_message(message)
                );
                Self::retryable("token", description)
            }
            E::Quota { message } => {
                let description = format!(
                    "is out of storage quota or requires payment: {}",
                    sanitize_message(message)
                );
                Self::retryable(REASON_QUOTA, description)
            }
            E::Conflict { .. } | E::TooManyRequests { .. } => {
                Self::retryable(REASON_BUSY, "is overloaded").into_transient()
            }
            E::TooLarge => Self::permanent(REASON_TOO_LARGE, "rejected the file as too large"),
            E::Empty => Self::permanent("empty", "does not accept empty files"),
            E::Failing { status, .. } => {
                Self::retryable("failing", format!("failed with status {status}")).into_transient()
            }
            E::NotFound => {
                Self::retryable("unexpected", "returned 404; check the Tusky URL and dialect")
            }
            E::Unexpected { status } => Self::retryable(
                "unexpected",
                format!("returned {status}; check the Tusky URL and dialect"),
            ),
            // The next attempt resumes after the data that was received.
            E::Silent { waited } => {
                Self { payment: PaymentState::Unpaid, ..Self::timed_out(*waited) }
            }
            E::SessionLost => Self::retryable("lost", "lost the upload session").into_transient(),
            E::Answer { why } => {
                Self::retryable("unexpected", format!("returned an invalid response: {why}"))
            }
        }
    }

    /// Classifies a timeout.
    pub(super) fn timed_out(waited: Duration) -> Self {
        Self::retryable_after_payment(
            "silent",
            format!("did not respond within {} s", waited.as_secs()),
        )
        .into_transient()
    }

    /// Classifies a response that reports an unexpected blob ID.
    pub(super) fn blob_id_mismatch(found: &BlobId, expected: &BlobId) -> Self {
        let description =
            format!("returned blob ID {found}, but the uploaded data has blob ID {expected}");
        Self { payment: PaymentState::OtherBlob, ..Self::retryable("other_blob", description) }
    }

    /// Classifies a quilt patch whose data failed verification.
    pub(super) fn quilt_patch_mismatch(found: &QuiltPatchId, expected: &BlobId) -> Self {
        let description = format!("stored {found}, whose data does not match blob ID {expected}");
        Self { payment: PaymentState::OtherBlob, ..Self::retryable("other_blob", description) }
    }

    /// Classifies a spool read error, which is not the publisher's fault.
    pub(super) fn spool_read_failed() -> Self {
        Self::retryable(
            REASON_SPOOL_READ,
            "received only part of the file because the rest cannot be read from the spool",
        )
    }
}

/// Reduces a remote error message to one line of limited length.
fn sanitize_message(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(MAX_MESSAGE_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use http::StatusCode;

    use super::*;

    fn of(status: u16, body: &str) -> ClassifiedFailure {
        let status = StatusCode::from_u16(status).unwrap();
        ClassifiedFailure::from_publisher_error(&PublisherError::from_parts(status, body))
    }

    #[test]
    fn statuses_map_to_reason_retryability_and_payment_state() {
        use PaymentState::{ThisBlob, Unknown, Unpaid};
        for (status, reason, may_pass, paid) in [
            (400, "refused", false, Unpaid),
            (413, REASON_TOO_LARGE, false, Unpaid),
            (451, "blocked", false, Unpaid),
            (429, REASON_BUSY, true, Unpaid),
            (500, REASON_INTERNAL, true, Unknown),
            (502, "unexpected", true, ThisBlob),
            (504, "unconfirmed", true, ThisBlob),
            (404, "unexpected", true, Unpaid),
        ] {
            let verdict = of(status, "words\nof its own");
            let found = (verdict.reason, verdict.is_retryable, verdict.payment);
            assert_eq!(found, (reason, may_pass, paid), "{status}");
            assert!(!verdict.description.contains('\n'));
        }
    }

    #[test]
    fn operator_is_needed_unless_the_failure_is_transient() {
        for (status, needs_operator) in [
            (400, true),
            (404, true),
            (413, true),
            (429, false),
            (500, true),
            (502, false),
            (503, false),
            (504, false),
        ] {
            assert_eq!(of(status, "words").needs_operator, needs_operator, "{status}");
        }
        assert!(!ClassifiedFailure::timed_out(Duration::from_secs(60)).needs_operator);
        assert!(ClassifiedFailure::spool_read_failed().needs_operator);
        let quota = TuskyError::Quota { message: String::new() };
        assert!(ClassifiedFailure::from_tusky_error(&quota).needs_operator);
        let silent = TuskyError::Silent { waited: Duration::from_secs(60) };
        assert!(!ClassifiedFailure::from_tusky_error(&silent).needs_operator);
    }

    #[test]
    fn blob_id_mismatch_reports_both_ids() {
        let [found, wanted] = [1, 2].map(|n| BlobId::from_bytes([n; 32]));
        let verdict = ClassifiedFailure::blob_id_mismatch(&found, &wanted);
        assert!(verdict.description.contains(&found.to_string()));
        assert!(verdict.description.contains(&wanted.to_string()));
        assert_eq!(verdict.payment, PaymentState::OtherBlob, "another one may do better");
    }
}
