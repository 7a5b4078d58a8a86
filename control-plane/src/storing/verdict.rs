//! What it means that a publisher did not store something: pure.

use std::time::Duration;

use wcdn_proto::{BlobId, QuiltPatchId};
use wcdn_tusky::TuskyError;
use wcdn_walrus::{Outage, PublisherError};

/// What a failure means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Verdict {
    /// One word for metrics.
    pub(super) reason: &'static str,
    /// What happened, for people, in words that follow the publisher's name.
    pub(super) told: String,
    /// Whether the same publisher may store the same bytes later.
    pub(super) may_pass: bool,
    /// Whether it goes on failing until somebody has changed something.
    pub(super) needs_operator: bool,
    pub(super) paid: Paid,
}

/// What a publisher may have paid for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Paid {
    Nothing,
    /// Something else.
    InVain,
    /// The blob, which it may still be storing: another one would pay for it again.
    ForIt,
    /// The blob or nothing: an empty wallet and a certify transaction that fails after the payment give the same 500.
    Perhaps,
}

/// The reason of a failure that is how an empty wallet shows itself, among other things.
pub(super) const NO_MONEY: &str = "internal";

/// The reason of one where an account at Tusky has no room left, or is not paid for.
pub(super) const QUOTA: &str = "quota";

/// The reason of one that says nothing against the publisher.
pub(super) const BUSY: &str = "busy";

/// The reason of one that never had all of the bytes.
pub(super) const UNREAD: &str = "unread";

/// The reason of one that takes nothing as large.
pub(super) const TOO_LARGE: &str = "too_large";

/// Characters of what a publisher says that are passed on.
const WORDS: usize = 200;

impl Verdict {
    fn later(reason: &'static str, told: impl Into<String>) -> Self {
        let told = told.into();
        Self { reason, told, may_pass: true, needs_operator: true, paid: Paid::Nothing }
    }

    /// It is busy, slow or away, which passes by itself.
    fn passing(self) -> Self {
        Self { needs_operator: false, ..self }
    }

    fn never(reason: &'static str, told: impl Into<String>) -> Self {
        Self { may_pass: false, ..Self::later(reason, told) }
    }

    fn paid(reason: &'static str, told: impl Into<String>) -> Self {
        Self { paid: Paid::ForIt, ..Self::later(reason, told) }
    }

    /// Of what it said, or did not say.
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
                // A proxy before it may have given up too early.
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

    /// Of what Tusky said, or did not say. Whatever came of an upload is still there, and is gone on with.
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
            // What came of it is there, and the next try goes on behind that.
            E::Silent { waited } => Self { paid: Paid::Nothing, ..Self::silent(*waited) },
            E::SessionLost => Self::later("lost", "lost the upload session").passing(),
            E::Answer { why } => {
                Self::later("unexpected", format!("returned an invalid response: {why}"))
            }
        }
    }

    /// Of one that said nothing for so long.
    pub(super) fn silent(waited: Duration) -> Self {
        Self::paid("silent", format!("did not respond within {} s", waited.as_secs())).passing()
    }

    /// Of one that stored another blob, by its own word.
    pub(super) fn other_blob(found: &BlobId, wanted: &BlobId) -> Self {
        let told = format!("returned blob ID {found}, but the uploaded data has blob ID {wanted}");
        Self { paid: Paid::InVain, ..Self::later("other_blob", told) }
    }

    /// Of one that stored other bytes in a quilt, by those themselves.
    pub(super) fn other_file(found: &QuiltPatchId, wanted: &BlobId) -> Self {
        let told = format!("stored {found}, whose data does not match blob ID {wanted}");
        Self { paid: Paid::InVain, ..Self::later("other_blob", told) }
    }

    /// The bytes could not be read where they are kept: the publisher has nothing to do with it.
    pub(super) fn unread() -> Self {
        Self::later(
            UNREAD,
            "received only part of the file because the rest cannot be read from the spool",
        )
    }
}

/// Words of others, in one line and not too many.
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
