//! The state of each warm vault on this edge, as of the last sweep.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use tokio::sync::watch;
use wcdn_types::pb::edge::v1::WarmReport;

use super::copies::CopyState;
use crate::storage_health::StorageHealth;

/// The result of the last sweep. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct WarmReports(pub(super) watch::Sender<Census>);

/// The result of one sweep.
#[derive(Debug, Default)]
pub(super) struct Census {
    pub(super) has_disk: bool,
    /// The feed cursor that the counts cover.
    pub(super) cursor: Bytes,
    pub(super) vaults: HashMap<Arc<str>, VaultCensus>,
}

#[derive(Debug)]
pub(super) struct VaultCensus {
    pub(super) owner_key: u64,
    pub(super) bytes: ByteCounts,
}

/// The listed sizes of blobs, by [`CopyState`].
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ByteCounts {
    pub(super) held: u64,
    pub(super) missing: u64,
    pub(super) failed: u64,
    pub(super) disk_full: u64,
    pub(super) blocked: u64,
    pub(super) leaving: u64,
}

impl WarmReports {
    /// Returns the report for a vault. An unknown vault has no bytes.
    pub(crate) fn report(&self, vault: &str, storage: &StorageHealth) -> WarmReport {
        let census = self.0.borrow();
        let bytes = census.vaults.get(vault).map(|vault| vault.bytes).unwrap_or_default();
        WarmReport {
            has_disk: census.has_disk,
            cursor: census.cursor.clone(),
            held_bytes: bytes.held,
            fetching_bytes: bytes.missing,
            failed_bytes: bytes.failed,
            disk_full_bytes: bytes.disk_full,
            blocked_bytes: bytes.blocked,
            has_storage_problem: !storage.problems().is_empty(),
        }
    }
}

impl ByteCounts {
    pub(super) fn add(&mut self, state: CopyState, size: u64) {
        let count = match state {
            CopyState::Unassigned => return,
            CopyState::Leaving => &mut self.leaving,
            CopyState::Held => &mut self.held,
            CopyState::Missing => &mut self.missing,
            CopyState::Failed => &mut self.failed,
            CopyState::DiskFull => &mut self.disk_full,
            CopyState::Blocked => &mut self.blocked,
        };
        // The counts also indicate work, so a blob of unknown size must appear in them.
        *count = count.saturating_add(size.max(1));
    }

    /// Returns the counts with their metric labels.
    pub(super) fn labeled(&self) -> [(&'static str, u64); 6] {
        [
            ("held", self.held),
            ("fetching", self.missing),
            ("failed", self.failed),
            ("disk_full", self.disk_full),
            ("blocked", self.blocked),
            ("leaving", self.leaving),
        ]
    }
}
