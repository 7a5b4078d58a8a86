//! Copying the checkpoints of names and routes to a new edge.

use wcdn_types::{Position, lineage::log_lineage};

use super::{NAMES_MAGIC, ROUTES_MAGIC, take_array, take_position};
use crate::names::{NameCache, VaultSource};

/// Limit on the exported file names. The new edge looks the others up at its peers.
const MAX_NAMES_BYTES: usize = 32 << 20;

/// A peer's checkpoints, with their headers decoded.
pub(crate) struct CopiedNames<'a> {
    clock_offset_ms: i64,
    pepper: [u8; 32],
    names: &'a [u8],
    routes: &'a [u8],
}

impl<'a> CopiedNames<'a> {
    pub(crate) fn parse(names: &'a [u8], routes: &'a [u8]) -> Option<Self> {
        let mut names = names.strip_prefix(NAMES_MAGIC)?;
        let clock_offset_ms = i64::from_le_bytes(take_array(&mut names)?);
        let pepper = take_array(&mut names)?;
        let mut routes = routes.strip_prefix(ROUTES_MAGIC)?;
        let _loaded_at = take_position(&mut routes)?;
        Some(Self { clock_offset_ms, pepper, names, routes })
    }

    pub(crate) fn lineage(&self) -> String {
        log_lineage(&self.pepper)
    }
}

impl NameCache {
    pub(crate) fn export_routes(&self) -> Vec<u8> {
        self.encode_routes().bytes
    }

    /// Returns `None` if the edge has no signed URL secret yet.
    pub(crate) fn export_names(&self) -> Option<Vec<u8>> {
        self.encode_names(MAX_NAMES_BYTES).map(|file| file.bytes)
    }

    /// Replaces the entries from before `at`. Positions are capped at `signed`, so that every later event replaces an
    /// entry. Returns `None` if a record is malformed.
    pub(crate) fn import_names(
        &self,
        copied: &CopiedNames<'_>,
        at: Position,
        signed: Position,
    ) -> Option<()> {
        self.clock.restore_offset(copied.clock_offset_ms);
        self.log.keys.begin(copied.pepper);
        self.mark_stale_before(at);
        self.restore_records(copied.routes, VaultSource::Replication, Some(signed))?;
        self.restore_records(copied.names, VaultSource::Request, Some(signed))?;
        self.request_save();
        Some(())
    }
}
