//! Reasons for rejecting a request to the event log.

use crate::{files::model::FileRefused, fleet::pins::Spared, keys::KeyRefused};

/// Why one request of a transaction was not done; the others were.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogRequestRefused {
    /// The token is of another request.
    TokenReused {
        /// What that became.
        change: String,
    },
    /// More ids would be withheld than may be.
    BlocksFull {
        /// The most.
        most: usize,
    },
    /// More blobs would be pinned than may be.
    PinsFull {
        /// The most.
        most: usize,
    },
    /// What should be purged is pinned.
    Pinned(Spared),
    /// A purge of everything could erase the last copy of expired content that is meant to renew.
    LastCopyAtRisk {
        /// The name of one vault that has such content.
        vault: String,
    },
    /// The key is not as it was thought to be.
    Key(KeyRefused),
    /// A file cannot be deleted.
    File(FileRefused),
    /// The pool that should be replaced is not the present one.
    PoolChanged {
        /// Of the present one.
        revision: u64,
    },
    /// The caller already has the maximum number of bulk jobs.
    TooManyJobs,
    /// Another control plane has taken over what only one may do.
    Superseded,
}
