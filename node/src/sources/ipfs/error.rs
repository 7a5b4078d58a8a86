//! Errors from fetching IPFS content.

use std::time::Duration;

use wcdn_ipfs::Cid;
use wcdn_types::OriginName;

use crate::origin::{Origin, Unready, attempt::AttemptError};

/// Error from fetching IPFS content.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum IpfsError {
    /// The gateways agree that the content does not exist.
    #[error("the content was not found on any IPFS gateway")]
    NotFound,
    /// The gateways agree that the content is blocked.
    #[error("the IPFS gateways block this content")]
    Blocked,
    /// Every usable gateway failed.
    #[error("all IPFS gateways failed")]
    Exhausted(GatewayFailures),
    /// Too many lookups are in progress.
    #[error("too many IPFS block requests are in progress")]
    TooManyLookups,
    /// A block matches its CID, but is not a valid file or folder node.
    #[error("cannot read {cid}: {reason}")]
    Unreadable {
        /// The block's CID.
        cid: Cid,
        /// The cause.
        reason: String,
    },
    /// The file has far more blocks than its size justifies.
    #[error("the IPFS file is split into too many small blocks")]
    TooManyBlocks,
}

/// The gateways that were tried, and how each failed.
#[derive(Debug, Clone, Default)]
pub(crate) struct GatewayFailures {
    pub(crate) tried: Vec<(OriginName, String)>,
    /// Whether any gateway was at capacity.
    pub(crate) is_busy: bool,
    /// The longest `Retry-After` among the gateways.
    pub(crate) retry_after: Option<Duration>,
    /// Whether any gateway timed out.
    pub(crate) has_timeout: bool,
}

impl IpfsError {
    pub(super) fn unreadable(cid: &Cid, reason: impl ToString) -> Self {
        Self::Unreadable { cid: cid.clone(), reason: reason.to_string() }
    }
}

impl GatewayFailures {
    /// Records a failed or invalid response.
    pub(super) fn add_failure(&mut self, origin: &Origin, error: &AttemptError) {
        self.tried.push((origin.name().clone(), error.to_string()));
        self.is_busy |= error.is_busy();
        self.has_timeout |= error.is_timeout();
        self.retry_after = self.retry_after.max(error.retry_after());
    }

    /// Records a gateway that was skipped because it is currently unavailable.
    pub(super) fn add_skipped(&mut self, origin: &Origin, reason: Unready) {
        origin.passed_over();
        self.tried.push((origin.name().clone(), reason.to_string()));
        self.is_busy = true;
        if let Unready::Told(wait) = reason {
            self.retry_after = self.retry_after.max(Some(wait));
        }
    }
}
