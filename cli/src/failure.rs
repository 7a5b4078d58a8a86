//! What went wrong, in one line for people and one number for scripts.

mod catalog;
mod encryption;
mod fetch;
mod login;
mod pool;
mod site;
#[cfg(test)]
mod tests;
mod transport;
mod upload;
mod verify;

use std::{error::Error as _, io, path::Path, process::ExitCode, time::Duration};

use tonic::{Code, Status};
use tonic_types::{FieldViolation, StatusExt as _};
use wcdn_proto::ListedUrl;

pub(crate) use self::{
    catalog::CatalogError,
    encryption::EncryptionError,
    fetch::{FetchError, SignedUrlFallbackError},
    login::JobTokenError,
    pool::OriginPoolError,
    site::SiteError,
    upload::UploadError,
    verify::AuditVerifyError,
};
use crate::{
    config::ConfigError,
    ids::InvalidIds,
    list::{InvalidList, find_quoted_line},
    text::plain,
};

/// Why a command did not do what it was asked.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Ids(#[from] InvalidIds),
    #[error(transparent)]
    List(#[from] InvalidList),
    #[error(transparent)]
    Catalog(#[from] CatalogError),
    #[error(transparent)]
    Pool(#[from] OriginPoolError),
    #[error(transparent)]
    Fetch(#[from] FetchError),
    #[error(transparent)]
    Secrecy(#[from] EncryptionError),
    #[error(transparent)]
    Upload(#[from] UploadError),
    #[error(transparent)]
    Site(#[from] SiteError),
    #[error(transparent)]
    JobToken(#[from] JobTokenError),
    #[error(transparent)]
    Verify(#[from] AuditVerifyError),
    #[error("cannot reach {address}")]
    Unreachable {
        address: String,
        #[source]
        cause: tonic::transport::Error,
    },
    #[error("cannot connect to {address} within {waited:?}")]
    Silent { address: String, waited: Duration },
    #[error("{}", said(status, false))]
    Refused { what: &'static str, address: String, status: Box<Status> },
    #[error("timed out after {waited:?} waiting for a response from {address} (request: {what})")]
    Overdue { what: &'static str, address: String, waited: Duration },
    #[error("invalid response from {address}: {wrong} (request: {what})")]
    Nonsense { what: &'static str, address: String, wrong: &'static str },
    #[error("{failure}")]
    Doubtful { failure: Box<Self>, token: String },
    #[error("{failure}")]
    Partly { failure: Box<Self>, sent: usize, of: usize },
    #[error("{told}")]
    Declined { told: String },
    #[error(
        "cannot offboard {leaver}, whose access this command uses; log in as another administrator"
    )]
    OffboardsItself { leaver: String },
    #[error("{failed} of {of} {what}")]
    NotAll { failed: usize, of: usize, what: &'static str },
    #[error("cannot print the new secret ({error}), so it was saved in {}", path.display())]
    SecretNotPrinted { path: std::path::PathBuf, error: io::Error },
    #[error("cannot write the output")]
    Output(#[from] io::Error),
}

/// The name of the call that reads the event log.
pub(crate) const EVENTS: &str = "the event log";

/// The next step after `FILE_TOO_LARGE`.
pub(crate) const FILE_LIMIT_HINT: &str = "the limit is set by uploads.max_file in the control plane's \
    configuration, or by the API key's --max-file";

const USAGE: u8 = 2;
const REFUSED: u8 = 3;
const UNREACHABLE: u8 = 4;
const OVERDUE: u8 = 5;

impl Failure {
    /// As `--help` documents it.
    pub(crate) fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            Self::Doubtful { failure, .. } | Self::Partly { failure, .. } => {
                return failure.exit_code();
            }
            Self::Config(_) | Self::Ids(_) | Self::List(_) | Self::Catalog(_) => USAGE,
            Self::JobToken(JobTokenError::Missing) | Self::OffboardsItself { .. } => USAGE,
            Self::Pool(error) if error.is_usage_error() => USAGE,
            Self::Upload(error) if error.is_usage_error() => USAGE,
            Self::Site(error) if error.is_usage_error() => USAGE,
            Self::Secrecy(error) if error.is_usage_error() => USAGE,
            Self::Output(_) if self.is_closed_pipe() => 0,
            Self::Pool(_)
            | Self::Upload(_)
            | Self::Site(_)
            | Self::JobToken(_)
            | Self::Fetch(_)
            | Self::Secrecy(_)
            | Self::Verify(_)
            | Self::SecretNotPrinted { .. }
            | Self::Nonsense { .. }
            | Self::Declined { .. }
            | Self::NotAll { .. }
            | Self::Output(_) => 1,
            Self::Unreachable { .. } | Self::Silent { .. } => UNREACHABLE,
            Self::Overdue { .. } => OVERDUE,
            Self::Refused { .. } if self.is_lost_connection() => UNREACHABLE,
            Self::Refused { .. } if self.is_refused_for("RISKS_NOT_ACCEPTED") => USAGE,
            Self::Refused { status, .. } => match status.code() {
                Code::Unauthenticated | Code::PermissionDenied => REFUSED,
                Code::InvalidArgument => USAGE,
                Code::DeadlineExceeded => OVERDUE,
                _ => 1,
            },
        })
    }

    /// What, where, why, and what to do about it.
    pub(crate) fn line(&self) -> String {
        self.describe(false)
    }

    /// Returns [`Self::line`] with both the gRPC code and the error code, for results that scripts read.
    pub(crate) fn line_for_scripts(&self) -> String {
        self.describe(true)
    }

    fn describe(&self, has_both_codes: bool) -> String {
        if let Self::Doubtful { failure, token } = self {
            let again = "the change may have been applied; to retry without applying it twice, add";
            let line = failure.describe(has_both_codes);
            return plain(&format!("{line}; {again} --idempotency-token {token}"));
        }
        if let Self::Partly { failure, sent, of } = self {
            let line = failure.describe(has_both_codes);
            return plain(&format!(
                "{line}; {sent} of {of} IDs were sent; run the same command again to resume"
            ));
        }
        let mut line = match self {
            Self::Refused { status, .. } => said(status, has_both_codes),
            _ => self.to_string(),
        };
        let mut cause = self.source();
        while let Some(error) = cause {
            let text = error.to_string();
            // Some libraries repeat their cause in their own text, or say nothing.
            if !line.contains(&text) && text != "transport error" {
                line = format!("{line}: {text}");
            }
            cause = error.source();
        }
        if let Some(address) = self.suspect_endpoint() {
            line = format!("{line}; endpoint: {address}");
        }
        if let Some(remedy) = self.remedy() {
            line = format!("{line}; {remedy}");
        }
        plain(line.trim_end())
    }

    /// Whether the control plane may answer again without anybody's doing.
    pub(crate) fn may_heal(&self) -> bool {
        self.is_lost_connection() || matches!(self, Self::Overdue { .. })
    }

    /// The same, with the token under which a change can be sent again, if it is not known whether it
    /// was made.
    pub(crate) fn in_doubt(self, token: String) -> Self {
        let is_doubtful = match &self {
            Self::Refused { status, .. } => {
                self.is_lost_connection() || status.code() == Code::DeadlineExceeded
            }
            _ => self.may_heal(),
        };
        if is_doubtful { Self::Doubtful { failure: Box::new(self), token } } else { self }
    }

    /// The same, after a part was done that need not be done again.
    pub(crate) fn partly(self, sent: usize, of: usize) -> Self {
        Self::Partly { failure: Box::new(self), sent, of }
    }

    /// The same, with the place where the result was to be.
    pub(crate) fn at(self, path: &Path) -> Self {
        match self {
            Self::Output(cause) => FetchError::Unwritable { path: path.to_owned(), cause }.into(),
            failure => failure,
        }
    }

    /// Restates invalid request fields in the terms of the command line. The exit status and error code are unchanged.
    pub(crate) fn reword_violations(
        mut self,
        reword: impl Fn(&FieldViolation) -> Option<FieldViolation>,
    ) -> Self {
        let Self::Refused { status, .. } = &mut self else { return self };
        let Some(mut invalid) = status.get_details_bad_request() else { return self };
        let sentence = |it: &FieldViolation| format!("{} {}", it.field, it.description);
        let mut message = status.message().to_owned();
        for violation in &mut invalid.field_violations {
            if let Some(reworded) = reword(violation) {
                message = message.replacen(&sentence(violation), &sentence(&reworded), 1);
                *violation = reworded;
            }
        }
        let mut details = status.get_error_details();
        details.set_bad_request(invalid.field_violations);
        **status = Status::with_error_details(status.code(), message, details);
        self
    }

    /// Replaces positions in a request, such as `ids[0]`, with the lines of the list file.
    pub(crate) fn with_list_lines(self, urls: &[ListedUrl]) -> Self {
        self.reword_violations(|it| {
            let line = find_quoted_line(urls, &it.description)?;
            Some(FieldViolation::new(format!("line {line} of the list"), it.description.as_str()))
        })
    }

    /// Whether it is only that nobody reads what was found.
    pub(crate) fn is_closed_pipe(&self) -> bool {
        matches!(self, Self::Output(error) if error.kind() == io::ErrorKind::BrokenPipe)
    }

    /// A status with a source was made on this side, of a connection that broke.
    pub(crate) fn is_lost_connection(&self) -> bool {
        match self {
            Self::Unreachable { .. } => true,
            Self::Refused { status, .. } => {
                // The control plane is reachable when it reports that Sui or its master key is unavailable.
                (status.code() == Code::Unavailable
                    && !self.is_refused_for("SUI_UNAVAILABLE")
                    && !self.is_refused_for("MASTER_KEY_UNAVAILABLE"))
                    || status.source().is_some()
            }
            _ => false,
        }
    }

    /// Whether somebody else made a change meanwhile.
    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self, Self::Refused { status, .. } if status.code() == Code::Aborted)
    }

    /// Whether the key may not do it.
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Self::Refused { status, .. } if status.code() == Code::PermissionDenied)
    }

    /// Returns whether the control plane does not accept the key or session at all.
    pub(crate) fn is_unauthenticated(&self) -> bool {
        matches!(self, Self::Refused { status, .. } if status.code() == Code::Unauthenticated)
    }

    /// Returns whether the control plane is too old to have the call.
    pub(crate) fn is_unimplemented(&self) -> bool {
        let Self::Refused { status, .. } = self else { return false };
        status.code() == Code::Unimplemented && !transport::is_not_grpc(status)
    }

    /// Whether there is no such thing.
    pub(crate) fn is_unknown(&self) -> bool {
        matches!(self, Self::Refused { status, .. } if status.code() == Code::NotFound)
    }

    /// Whether the control plane refuses for this reason.
    pub(crate) fn is_refused_for(&self, reason: &str) -> bool {
        let Self::Refused { status, .. } = self else { return false };
        status.get_details_error_info().is_some_and(|info| info.reason == reason)
    }

    /// Whether the control plane finds this field of the request wrong.
    pub(crate) fn is_about(&self, field: &str) -> bool {
        let Self::Refused { status, .. } = self else { return false };
        let wrong = status.get_details_bad_request();
        wrong.is_some_and(|wrong| wrong.field_violations.iter().any(|it| it.field == field))
    }

    /// After how long the control plane would have it asked again, if it says so.
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        let Self::Refused { status, .. } = self else { return None };
        status.get_details_retry_info()?.retry_delay
    }

    /// Returns the control plane's address if the connection or the server there may be the cause.
    fn suspect_endpoint(&self) -> Option<&str> {
        let Self::Refused { address, status, .. } = self else { return None };
        let is_suspect = self.is_lost_connection()
            || transport::is_not_grpc(status)
            || status.code() == Code::Unimplemented;
        is_suspect.then_some(address)
    }

    fn remedy(&self) -> Option<&'static str> {
        match self {
            Self::Refused { status, .. } if transport::is_not_grpc(status) => Some(
                "the server speaks HTTP but not gRPC, so it may be an edge or a proxy; set --endpoint or \
                 WCDN_ENDPOINT to the control plane's gRPC address (port 4501 by default)",
            ),
            Self::Unreachable { cause, .. } if transport::is_certificate_error(cause) => Some(
                "if a private certificate authority signed the certificate, pass the CA certificate with \
                    --ca-file",
            ),
            Self::Unreachable { .. } | Self::Silent { .. } => Some(
                "check that the control plane is running at this address, or set another with --endpoint or \
                 WCDN_ENDPOINT",
            ),
            Self::Overdue { .. } => Some("try again, or raise --call-timeout"),
            Self::Refused { .. } if self.is_lost_connection() => Some("try again"),
            Self::Refused { status, what, .. } => match status.code() {
                Code::Unauthenticated if self.is_refused_for("SIGN_IN_REJECTED") => None,
                Code::Unauthenticated if self.is_refused_for("SESSION_ENDED") => {
                    Some("run `wcdn login`")
                }
                Code::Unauthenticated => {
                    Some("check WCDN_API_KEY or --api-key-file, or run `wcdn login`")
                }
                // Whoever says the reason has said the remedy, too: not all lack a scope.
                Code::PermissionDenied if status.get_details_error_info().is_none() => {
                    Some("use an API key that has the required scope")
                }
                Code::OutOfRange if self.is_refused_for("FILE_TOO_LARGE") => Some(FILE_LIMIT_HINT),
                Code::OutOfRange if *what == EVENTS || self.is_refused_for("LOG_TRUNCATED") => {
                    Some("`wcdn status --verbose` shows the oldest retained sequence number")
                }
                _ if self.is_refused_for("RISKS_NOT_ACCEPTED") => Some("retry to see the flag"),
                Code::Aborted if !self.is_refused_for("DEPLOY_CONFLICT") => Some(
                    "another client made a change at the same time; fetch the latest version and try again",
                ),
                _ => None,
            },
            _ => None,
        }
    }
}

/// The message, code and details of a status.
fn said(status: &Status, has_both_codes: bool) -> String {
    let details = status.get_error_details();
    let message = if status.message().is_empty() { "the request failed" } else { status.message() };
    let code = match details.error_info() {
        Some(info) if !has_both_codes && !info.reason.is_empty() => info.reason.clone(),
        _ => name(status.code()),
    };
    let mut said = vec![format!("{message} ({code})")];
    if let Some(wrong) = details.bad_request() {
        let is_new = |description: &str| !status.message().contains(description);
        let violations = wrong.field_violations.iter().filter(|at| is_new(&at.description));
        said.extend(violations.map(|at| format!("{}: {}", at.field, at.description)));
    }
    if let Some(info) = details.error_info().filter(|_| has_both_codes) {
        said.push(format!("error code {}", info.reason));
    }
    if let Some(delay) = details.retry_info().and_then(|info| info.retry_delay) {
        said.push(format!("retry in {delay:?}"));
    }
    said.join("; ")
}

/// A code as the gRPC documents spell it: `NOT_FOUND`.
fn name(code: Code) -> String {
    let mut name = String::new();
    for letter in format!("{code:?}").chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}
