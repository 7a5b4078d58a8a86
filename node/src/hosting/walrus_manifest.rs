//! The parsed files and rules of a Walrus Site at one version.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use wcdn_site::walrus::{RequestPath, Resolution, Router};
use wcdn_types::pb::edge::v1::{CheckWalrusSiteRequest, WalrusSiteFreshness, WalrusSiteManifest};

use super::WalrusFile;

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
    /// The result of the version check that requests are waiting for, if there is one.
    check: Mutex<Weak<OnceCell<WalrusSiteFreshness>>>,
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
            check: Mutex::default(),
        })
    }

    pub(super) fn check_request(&self) -> CheckWalrusSiteRequest {
        CheckWalrusSiteRequest { object_id: self.object_id.clone(), version: self.version }
    }

    /// Returns the cell of the running version check, or an empty one if none is running.
    pub(super) fn running_check(&self) -> Arc<OnceCell<WalrusSiteFreshness>> {
        let mut check = self.check.lock();
        let running = check.upgrade().filter(|cell| !cell.initialized()).unwrap_or_default();
        *check = Arc::downgrade(&running);
        running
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
