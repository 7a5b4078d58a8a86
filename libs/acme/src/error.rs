//! Why an order brought no certificate, in words for whoever must act.

use std::{io, path::PathBuf, time::Duration};

use wcdn_daemon::tls::TlsError;

/// Why there is no new certificate. All of it is tried again, later.
#[derive(Debug, thiserror::Error)]
pub enum AcmeError {
    /// The authority said no.
    #[error("the certificate authority rejected the request for {what}: {reason}")]
    Refused {
        /// What it was asked for.
        what: &'static str,
        /// What it said.
        reason: String,
    },
    /// The authority forgot us, as one does that keeps its state in memory.
    #[error(
        "the certificate authority does not recognize this edge's ACME account; the edge will create a new \
         account on its next attempt"
    )]
    NoAccount,
    /// The authority asked for the token, and did not get it.
    #[error(
        "the certificate authority cannot validate the domains; port 80 of each domain must reach this edge: \
         {reason}"
    )]
    Unproved {
        /// What it said, by name.
        reason: String,
    },
    /// It could not be asked, or its answer makes no sense.
    #[error("the request to the certificate authority for {what} failed: {reason}")]
    Failed {
        /// What it was asked for.
        what: &'static str,
        /// What went wrong.
        reason: String,
    },
    /// The order hangs.
    #[error("the certificate order did not complete within {0:?}")]
    Slow(Duration),
    /// A certificate came that does not do.
    #[error("the issued certificate {0}")]
    Useless(&'static str),
    /// A certificate came that is none.
    #[error("the issued certificate is unusable")]
    Unusable(#[source] TlsError),
    /// Without its state a node would order at each start.
    #[error("cannot write {}, which is required to order certificates", path.display())]
    Disk {
        /// The file.
        path: PathBuf,
        /// What the system said.
        #[source]
        cause: io::Error,
    },
}

/// The type of the problem that [`AcmeError::NoAccount`] is (RFC 8555 §6.7).
const NO_ACCOUNT: &str = "urn:ietf:params:acme:error:accountDoesNotExist";

/// Characters of what an authority says that are passed on.
const MAX_TOLD: usize = 500;

impl AcmeError {
    /// What the authority answered when it was asked for `what`.
    pub fn answered(what: &'static str) -> impl FnOnce(instant_acme::Error) -> Self {
        move |error| {
            let reason = reason(&error);
            match error {
                instant_acme::Error::Api(problem)
                    if problem.r#type.as_deref() == Some(NO_ACCOUNT) =>
                {
                    Self::NoAccount
                }
                instant_acme::Error::Api(_) => Self::Refused { what, reason },
                _ => Self::Failed { what, reason },
            }
        }
    }
}

/// An error with its causes, on one line of bounded length: an authority may say anything.
pub fn reason(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    let mut words: Vec<String> = causes.map(ToString::to_string).collect();
    // Some libraries repeat their cause in their own text.
    words.dedup_by(|cause, before| before.ends_with(cause.as_str()));
    let visible = |c: char| if c.is_control() { ' ' } else { c };
    words.join(": ").chars().take(MAX_TOLD).map(visible).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn problem(json: &str) -> AcmeError {
        let problem: instant_acme::Problem = serde_json::from_str(json).unwrap();
        AcmeError::answered("a new order")(problem.into())
    }

    #[test]
    fn rejection_names_the_request_and_quotes_the_ca() {
        let refused = problem(r#"{"type": "urn:x:rateLimited", "detail": "too many\nof these"}"#);
        assert_eq!(
            refused.to_string(),
            "the certificate authority rejected the request for a new order: API error: too many of these (urn:x:rateLimited)"
        );
        let forgotten = problem(&format!(r#"{{"type": "{NO_ACCOUNT}"}}"#));
        assert!(matches!(forgotten, AcmeError::NoAccount));
    }

    proptest! {
        #[test]
        fn ca_errors_are_formatted_on_one_line(text in ".{0,1000}") {
            let said = reason(&io::Error::other(text));
            prop_assert!(said.chars().count() <= MAX_TOLD);
            prop_assert!(!said.chars().any(char::is_control));
        }
    }
}
