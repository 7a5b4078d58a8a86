//! Classifies publisher failures. Performs no I/O.

use std::time::Duration;

use wcdn_proto::{BlobId, QuiltPatchId};
use wcdn_tusky::TuskyError;
use wcdn_walrus::{Outage, PublisherError};

/// The classification of a failed attempt to store a blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Verdict {
    /// Label value for metrics.
    pub(super) reason: &'static str,
    /// Human-readable description, phrased to follow the publisher's name.
    pub(super) told: String,
    /// Whether a retry at the same publisher may succeed.
    pub(super) may_pass: bool,
    /// Whether the failure persists until an operator intervenes.
    pub(super) needs_operator: bool,
    pub(super) paid: Paid,
}

/// What a publisher may have paid for during a failed attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Paid {
    Nothing,
    /// A different blob.
    InVain,
    /// This blob, which it may still be storing. Another publisher would pay for it again.
    ForIt,
    /// The blob or nothing: an empty wallet and a certify transaction that fails after the payment give the same 500.
    Perhaps,
}

/// Failure reason for an internal publisher error, which is also the symptom of an empty wallet.
pub(super) const NO_MONEY: &str = "internal";

/// Failure reason for a Tusky account that is full or unpaid.
pub(super) const QUOTA: &str = "quota";

/// Failure reason for overload, which does not count against the publisher's health.
pub(super) const BUSY: &str = "busy";

/// Failure reason for an upload that could not be read completely from the spool.
pub(super) const UNREAD: &str = "unread";

/// Failure reason for an upload above the publisher's size limit.
pub(super) const TOO_LARGE: &str = "too_large";

/// Maximum number of characters kept from a publisher's error message.
const WORDS: usize = 200;

impl Verdict {
    fn later(reason: &'static str, told: impl Into<String>) -> Self {
        let told = told.into();
        Self { reason, told, may_pass: true, needs_operator: true, paid: Paid::Nothing }
    }

    /// Marks the failure as transient: the publisher is busy, slow or unreachable.
    fn passing(self) -> Self {
        Self { needs_operator: false, ..self }
    }

    fn never(reason: &'static str, told: impl Into<String>) -> Self {
        Self { may_pass: false, ..Self::later(reason, told) }
    }

    fn paid(reason: &'static str, told: impl Into<String>) -> Self {
        Self { paid: Paid::ForIt, ..Self::later(reason, told) }
    }

    /// Classifies an error from a Walrus publisher.
    pub(super) fn of(error: &PublisherError) -> Self {
        use PublisherError as E;
        match error {
            E::Connect { .. } => match error.outage() {
                Some(Outage::Broken) | None => {
                    Self::paid("broken", "dropped the connection").passing()
                }
                Some(Outage::Private) => Self::later(
                    "private",
                    "has a private address; add it to the configuration file, or set health.allow_private",
                ),
                Some(Outage::Name | Outage::Connect | Outage::Tls) => {
                    Self::later("unreachable", "is unreachable").passing()
                }
            },
            E::Identifier { .. } => Self::never("refused", error.to_string()),
            // Walrus reports a quilt above --max-quilt-body-size as a form that it cannot parse.
            E::BadRequest { reason, message }
                if reason == "MALFORMED_REQUEST" && message.contains("parse multipart form") =>
            {
                Self::of(&E::TooLarge)
            }
            E::BadRequest { message, .. } => {
                Self::never("refused", format!("rejected the upload: {}", words(message)))
            }
            E::Token { reason } => {
                Self::later("token", format!("rejected the token ({reason}); check storing.tokens"))
            }
            E::TokenExpired => Self::later(
                "token",
                "rejected the token as expired; check that the clocks are in sync",
            ),
            E::TooLarge => Self::never(TOO_LARGE, "rejected the file as too large"),
            E::TooManyRequests => Self::later(BUSY, "is overloaded").passing(),
            E::Blocked => Self::never("blocked", "rejected the file for legal reasons"),
            E::InsufficientConfirmations => Self::paid(
                "unconfirmed",
                "did not get enough confirmations from storage nodes in time",
            )
            .passing(),
            E::Internal { .. } => Self {
                paid: Paid::Perhaps,
                ..Self::later(NO_MONEY, "failed to store the file; its wallet may be empty")
            },
            E::Unexpected { status } => {
                let told = format!("returned {status}; check that the URL points to a publisher");
                // A proxy in front of the publisher may have timed out.
                match status.is_server_error() {
                    true => Self::paid("unexpected", told).passing(),
                    false => Self::later("unexpected", told),
                }
            }
            E::MarkedInvalid { .. } => {
                Self::never("refused", "reported that the blob is marked invalid")
            }
            E::Failed { phase, message } => {
                let told = format!("failed to {}: {}", words(phase), words(message));
                Self::paid("failed", told)
            }
            E::Answer { why } => {
                Self::paid("unexpected", format!("returned an invalid response: {why}"))
            }
        }
    }

    /// Classifies an error from Tusky. Data that was already received stays there, and the upload resumes from it.
    pub(super) fn of_tusky(error: &TuskyError) -> Self {
        use TuskyError as E;
        match error {
            E::Connect { .. } => match error.outage() {
                Some(Outage::Broken) | None => {
                    Self::later("broken", "dropped the connection").passing()
                }
                Some(_) => Self::later("unreachable", "is unreachable").passing(),
            },
            E::BadRequest { message } => {
                Self::never("refused", format!("rejected the upload: {}", words(message)))
            }
            E::Key { message } | E::Forbidden { message } => {
                let told =
                    format!("rejected the API key (check storing.tokens): {}", words(message));
                Self::later("token", told)
            }
            E::Quota { message } => {
                let told =
                    format!("is out of storage quota or requires payment: {}", words(message));
                Self::later(QUOTA, told)
            }
            E::Conflict { .. } | E::TooManyRequests { .. } => {
                Self::later(BUSY, "is overloaded").passing()
            }
            E::TooLarge => Self::never(TOO_LARGE, "rejected the file as too large"),
            E::Empty => Self::never("empty", "does not accept empty files"),
            E::Failing { status, .. } => {
                Self::later("failing", format!("failed with status {status}")).passing()
            }
            E::NotFound => {
                Self::later("unexpected", "returned 404; check the Tusky URL and dialect")
            }
            E::Unexpected { status } => Self::later(
                "unexpected",
                format!("returned {status}; check the Tusky URL and dialect"),
            ),
            // The next attempt resumes after the data that was received.
            E::Silent { waited } => Self { paid: Paid::Nothing, ..Self::silent(*waited) },
            E::SessionLost => Self::later("lost", "lost the upload session").passing(),
            E::Answer { why } => {
                Self::later("unexpected", format!("returned an invalid response: {why}"))
            }
        }
    }

    /// Classifies a timeout.
    pub(super) fn silent(waited: Duration) -> Self {
        Self::paid("silent", format!("did not respond within {} s", waited.as_secs())).passing()
    }

    /// Classifies a response that reports an unexpected blob ID.
    pub(super) fn other_blob(found: &BlobId, wanted: &BlobId) -> Self {
        let told = format!("returned blob ID {found}, but the uploaded data has blob ID {wanted}");
        Self { paid: Paid::InVain, ..Self::later("other_blob", told) }
    }

    /// Classifies a quilt patch whose data failed verification.
    pub(super) fn other_file(found: &QuiltPatchId, wanted: &BlobId) -> Self {
        let told = format!("stored {found}, whose data does not match blob ID {wanted}");
        Self { paid: Paid::InVain, ..Self::later("other_blob", told) }
    }

    /// Classifies a spool read error, which is not the publisher's fault.
    pub(super) fn unread() -> Self {
        Self::later(
            UNREAD,
            "received only part of the file because the rest cannot be read from the spool",
        )
    }
}

/// Reduces a remote error message to one line of limited length.
fn words(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(WORDS).collect()
}

#[cfg(test)]
mod tests {
    use http::StatusCode;

    use super::*;

    fn of(status: u16, body: &str) -> Verdict {
        let status = StatusCode::from_u16(status).unwrap();
        Verdict::of(&PublisherError::from_parts(status, body))
    }

    #[test]
    fn what_another_publisher_might_do_and_this_one_never_is_told_from_what_passes() {
        use Paid::{ForIt, Nothing, Perhaps};
        for (status, reason, may_pass, paid) in [
            (400, "refused", false, Nothing),
            (413, TOO_LARGE, false, Nothing),
            (451, "blocked", false, Nothing),
            (429, BUSY, true, Nothing),
            (500, NO_MONEY, true, Perhaps),
            (502, "unexpected", true, ForIt),
            (504, "unconfirmed", true, ForIt),
            (404, "unexpected", true, Nothing),
        ] {
            let verdict = of(status, "words\nof its own");
            let found = (verdict.reason, verdict.may_pass, verdict.paid);
            assert_eq!(found, (reason, may_pass, paid), "{status}");
            assert!(!verdict.told.contains('\n'));
        }
    }

    #[test]
    fn somebody_is_needed_unless_the_publisher_is_busy_slow_or_away() {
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
        assert!(!Verdict::silent(Duration::from_secs(60)).needs_operator);
        assert!(Verdict::unread().needs_operator);
        let quota = TuskyError::Quota { message: String::new() };
        assert!(Verdict::of_tusky(&quota).needs_operator);
        let silent = TuskyError::Silent { waited: Duration::from_secs(60) };
        assert!(!Verdict::of_tusky(&silent).needs_operator);
    }

    #[test]
    fn another_blob_is_shown_with_both_ids() {
        let [found, wanted] = [1, 2].map(|n| BlobId::from_bytes([n; 32]));
        let verdict = Verdict::other_blob(&found, &wanted);
        assert!(verdict.told.contains(&found.to_string()));
        assert!(verdict.told.contains(&wanted.to_string()));
        assert_eq!(verdict.paid, Paid::InVain, "another one may do better");
    }
}
