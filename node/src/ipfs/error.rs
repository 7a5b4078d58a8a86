//! Why content of IPFS is not to be had.

use std::time::Duration;

use wcdn_ipfs::Cid;
use wcdn_proto::OriginName;

use crate::origin::{Origin, Unready, attempt::AttemptError};

/// Why content of IPFS is not to be had.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum IpfsError {
    /// Gateways agree that nobody has it.
    #[error("the content was not found on any IPFS gateway")]
    NotFound,
    /// Gateways agree that it is withheld.
    #[error("the IPFS gateways block this content")]
    Blocked,
    /// Every gateway that might have given it failed.
    #[error("all IPFS gateways failed")]
    Exhausted(Refusals),
    /// Too much is looked for already.
    #[error("too many IPFS block requests are in progress")]
    Full,
    /// A block is what its CID says, and not what a file or a folder is made of.
    #[error("cannot read {cid}: {why}")]
    Unreadable {
        /// The block.
        cid: Cid,
        /// What is wrong with it.
        why: String,
    },
    /// It takes far more blocks than its bytes are worth.
    #[error("the IPFS file is split into too many small blocks")]
    Scattered,
}

/// Who was asked, and what came of it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Refusals {
    pub(crate) tried: Vec<(OriginName, String)>,
    /// Whether one of them had no room.
    pub(crate) is_busy: bool,
    /// The longest time after which one wishes to be asked again.
    pub(crate) retry_after: Option<Duration>,
    /// Whether one of them was waited for in vain.
    pub(crate) is_late: bool,
}

impl IpfsError {
    pub(super) fn unreadable(cid: &Cid, why: impl ToString) -> Self {
        Self::Unreadable { cid: cid.clone(), why: why.to_string() }
    }
}

impl Refusals {
    /// Adds a gateway that gave something else, or nothing.
    pub(super) fn add(&mut self, origin: &Origin, error: &AttemptError) {
        self.tried.push((origin.name().clone(), error.to_string()));
        self.is_busy |= error.is_busy();
        self.is_late |= error.is_timeout();
        self.retry_after = self.retry_after.max(error.retry_after());
    }

    /// Adds one that is not to be asked at this moment.
    pub(super) fn pass_over(&mut self, origin: &Origin, unready: Unready) {
        origin.passed_over();
        self.tried.push((origin.name().clone(), unready.to_string()));
        self.is_busy = true;
        if let Unready::Told(wait) = unready {
            self.retry_after = self.retry_after.max(Some(wait));
        }
    }
}
