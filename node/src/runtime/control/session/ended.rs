//! The reasons that a session ends, and their classification for the edge's connection status.

use tonic::Status;
use wcdn_daemon::with_causes;

use crate::control::join_failure::JoinFailure;

/// Why a session ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum Ended {
    #[error("cannot connect")]
    Unreachable(#[from] tonic::transport::Error),
    #[error("the connection failed: {0}")]
    Broken(String, JoinFailure),
    #[error("the control plane returned {:?}: {}", .0.code(), .0.message())]
    Refused(Status),
    #[error("timed out waiting for the control plane to accept the session")]
    Silent,
    #[error("the control plane ended the session")]
    Closed,
    #[error("the control plane's event log is unrelated to the one that this edge follows")]
    UnrelatedLog,
    #[error("this node has stopped")]
    Stopped,
}

impl From<Status> for Ended {
    fn from(status: Status) -> Self {
        // Only a status that the client made from a transport error has a source.
        match std::error::Error::source(&status) {
            Some(cause) => {
                Self::Broken(with_causes(cause), JoinFailure::from_transport_error(cause))
            }
            None => Self::Refused(status),
        }
    }
}

impl Ended {
    pub(super) fn kind(&self) -> JoinFailure {
        match self {
            Self::Unreachable(error) => JoinFailure::from_transport_error(error),
            Self::Broken(_, kind) => *kind,
            Self::Refused(status) if status.code() == tonic::Code::Unauthenticated => {
                JoinFailure::ClusterKey
            }
            Self::UnrelatedLog => JoinFailure::UnrelatedLog,
            Self::Silent => JoinFailure::Unreachable,
            Self::Refused(_) | Self::Closed | Self::Stopped => JoinFailure::Other,
        }
    }
}
