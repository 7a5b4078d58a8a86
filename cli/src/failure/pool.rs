//! Errors of the commands that edit the origin pool.

use std::{io, path::PathBuf};

use wcdn_proto::OriginName;

/// An error that leaves the origin pool unchanged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OriginPoolError {
    #[error("cannot read origins from {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("{} is not in the format that `wcdn origins export --json` prints", path.display())]
    InvalidFormat {
        path: PathBuf,
        #[source]
        cause: serde_json::Error,
    },
    #[error("invalid origin URL {url:?}: expected http://host or https://host")]
    InvalidUrl { url: String },
    #[error("origin {name} already exists with URL {url}; remove the existing origin first")]
    AlreadyExists { name: OriginName, url: String },
    #[error("origin {name} not found; run `wcdn origins list` to list origins")]
    Missing { name: OriginName },
    #[error("cannot remove {name}, because it is the only origin; add another origin first")]
    LastOrigin { name: OriginName },
}

impl OriginPoolError {
    /// Returns whether the arguments or the input file are invalid, regardless of the current origins.
    pub(crate) fn is_usage_error(&self) -> bool {
        matches!(
            self,
            Self::Unreadable { .. } | Self::InvalidFormat { .. } | Self::InvalidUrl { .. }
        )
    }
}
