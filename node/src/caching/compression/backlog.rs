//! The limit on compression work that requests wait for.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use wcdn_daemon::fair::{Capacity, OwnerKey};

/// Maximum length of a body whose requests wait. A longer one would delay the jobs behind it too much.
pub(super) const MAX_AWAITED_LENGTH: u64 = 2 << 20;

/// Maximum bytes in queued and running jobs. One thread compresses them in about the time that a request waits.
const CAPACITY: Capacity = Capacity { shared: 4 << 20, reserved: 2 << 20 };

/// The cost of setting up an encoder, in bytes of input.
const JOB_OVERHEAD: usize = 16 << 10;

/// The bytes of awaited jobs, by owner.
#[derive(Debug, Clone, Default)]
pub(super) struct Backlog(Arc<Mutex<HashMap<OwnerKey, usize>>>);

/// One job's part of the backlog, which is released on drop.
#[derive(Debug)]
pub(super) struct BacklogPermit {
    backlog: Backlog,
    owner: OwnerKey,
    bytes: usize,
}

impl Backlog {
    /// Adds a job for a body of `length` bytes. Returns `None` if the body is too long, or the owner's share is full.
    pub(super) fn try_add(&self, owner: OwnerKey, length: u64) -> Option<BacklogPermit> {
        if length > MAX_AWAITED_LENGTH {
            return None;
        }
        let bytes = usize::try_from(length).ok()? + JOB_OVERHEAD;
        let mut owners = self.0.lock();
        let used: usize = owners.values().sum();
        let held = owners.get(&owner).copied().unwrap_or_default();
        if !CAPACITY.admits(used + bytes, held) {
            return None;
        }
        owners.insert(owner, held + bytes);
        Some(BacklogPermit { backlog: self.clone(), owner, bytes })
    }
}

impl Drop for BacklogPermit {
    fn drop(&mut self) {
        let mut owners = self.backlog.0.lock();
        let held = owners.entry(self.owner).or_default();
        *held -= self.bytes;
        if *held == 0 {
            owners.remove(&self.owner);
        }
    }
}
