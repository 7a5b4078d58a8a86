//! Classification of failed calls.

use tonic::{Code, Status};

use super::printable;

/// A failed call to a full node. No variant means that an object or a name does not exist.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SuiError {
    /// The node or its proxy limits the request rate. Back off, or use another node.
    #[error("the Sui full node's rate limit was exceeded")]
    RateLimited,
    /// The node lacks the method or the index behind it. Another node may have it.
    #[error("the Sui full node does not implement the method")]
    Unimplemented,
    /// The request is invalid, so a retry would fail too.
    #[error("the Sui full node rejected the request: {0}")]
    InvalidRequest(String),
    /// The node is unreachable, timed out, rejected the credentials or failed.
    #[error("the Sui full node is unavailable: {0}")]
    Unavailable(String),
    /// The response is incomplete, or does not match the request.
    #[error("the Sui full node returned a malformed response: {0}")]
    Malformed(String),
}

impl From<Status> for SuiError {
    fn from(status: Status) -> Self {
        let message = printable(status.message());
        match status.code() {
            Code::ResourceExhausted => Self::RateLimited,
            Code::Unimplemented => Self::Unimplemented,
            Code::InvalidArgument => Self::InvalidRequest(message),
            Code::Unavailable if !message.is_empty() => Self::Unavailable(message),
            code => Self::Unavailable(format!("{message} ({code:?})").trim_start().to_owned()),
        }
    }
}
