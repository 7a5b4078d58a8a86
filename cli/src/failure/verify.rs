//! Errors from verifying an exported audit log.

use std::io;

use wcdn_proto::{Span, audit::BrokenChain};

/// The reason that an audit log export failed verification.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AuditVerifyError {
    #[error("cannot read {file}")]
    Read {
        file: String,
        #[source]
        cause: io::Error,
    },
    #[error("line {line} of {file} is not a valid audit log entry")]
    InvalidLine {
        file: String,
        line: u64,
        #[source]
        cause: Option<serde_json::Error>,
    },
    #[error("{file} failed verification at line {line}: {broken}")]
    BrokenChain { file: String, line: u64, broken: BrokenChain },
    #[error("line {line} of {file} follows the signature, which must be the last line")]
    AfterSignature { file: String, line: u64 },
    #[error(
        "the audit log export {file} has no signature line and may be incomplete; export the log again \
         without a filter, because filtered exports are not signed"
    )]
    MissingSignature { file: String },
    #[error("{file} was signed at {at}, more than {most} ago; export the log again")]
    TooOld { file: String, at: String, most: Span },
    #[error("{file} was not signed by {key}")]
    Signature { file: String, key: String },
    #[error("invalid public key {key:?}: expected 64 hexadecimal digits")]
    InvalidKey { key: String },
}
