//! The parsed files and rules of a Walrus Site at one version.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use wcdn_site::walrus::{RequestPath, Resolution, Router};
use wcdn_types::pb::edge::v1::{CheckWalrusSiteRequest, WalrusSiteFreshness, WalrusSiteManifest};

use super::WalrusFile;
use crate::single_flight::{Flight, SingleFlight};

/// Estimated bytes per map entry in addition to its path, including unused capacity.
const ENTRY_OVERHEAD_BYTES: usize = 64;

/// The manifest of a Walrus Site.
#[derive(Debug)]
pub(crate) struct WalrusManifest {
    /// Files by path, with the leading slash.
    files: HashMap<Box<str>, Arc<WalrusFile>, foldhash::fast::RandomState>,
    router: Router,
    object_id: Bytes,
    version: u64,
    /// The version check that requests are waiting for, if there is one.
    check: SingleFlight<(), WalrusSiteFreshness>,
}

impl WalrusManifest {
    /// Parses a whole manifest. Returns `None` if a file has no valid content ID or SHA-256 digest.
    pub(super) fn parse(wire: &WalrusSiteManifest) -> Option<Self> {
        let mut files = HashMap::with_capacity_and_hasher(wire.resources.len(), Default::default());
        for resource in &wire.resources {
            files.insert(resource.path.as_str().into(), Arc::new(WalrusFile::parse(resource)?));
        }
        // A slice would keep the whole message in memory.
        let object_id = Bytes::copy_from_slice(&wire.object_id);
        Some(Self {
            files,
            router: Router::new(wire),
            object_id,
            version: wire.version,
            check: SingleFlight::new(1),
        })
    }

    pub(super) fn check_request(&self) -> CheckWalrusSiteRequest {
        CheckWalrusSiteRequest { object_id: self.object_id.clone(), version: self.version }
    }

    /// Returns the running version check, or a new one without a leader.
    pub(super) fn version_check(&self) -> Flight<WalrusSiteFreshness> {
        self.check.enter(()).expect("the table has space for its only key")
    }

    /// Selects the file or redirect for a request.
    pub(crate) fn resolve(
        &self,
        path: &RequestPath<'_>,
        query: Option<&str>,
    ) -> Resolution<&Arc<WalrusFile>> {
        self.router.resolve(path, query, |path| self.files.get(path))
    }

    /// Returns the estimated memory usage in bytes.
    pub(super) fn size(&self) -> usize {
        let files = self.files.iter().map(|(path, file)| path.len() + file.size());
        self.router.size() + self.files.len() * ENTRY_OVERHEAD_BYTES + files.sum::<usize>()
    }
}
