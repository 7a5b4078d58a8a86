//! Notifies running downloads of pending versions when Walrus has certified their bytes.
//!
//! A download can outlive its name's cache entry or its manifest, so versions are found by their file ID. Events announce the
//! certification of every file, including those of sites.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;

use super::version::FileVersion;

type Versions = Vec<Weak<FileVersion>>;

/// The pending versions that have been downloaded and may still be in use, by file ID.
#[derive(Debug, Default)]
pub(super) struct CertificationWatchers(Mutex<HashMap<Box<str>, Versions>>);

impl CertificationWatchers {
    /// Adds a version, if it is pending. Only the first call for a version takes the lock.
    pub(super) fn watch(&self, version: &Arc<FileVersion>) {
        let Some(pending) = &version.pending else { return };
        if pending.watched.set(()).is_err() {
            return;
        }
        let mut files = self.0.lock();
        // Sweeping only a full table keeps it proportional to the live versions, at a constant amortized cost.
        if files.len() == files.capacity() {
            files.retain(|_, versions| versions.iter().any(is_in_use));
            let live = files.len();
            files.reserve(live);
        }
        let versions = files.entry(version.id.clone()).or_default();
        versions.retain(is_in_use);
        versions.push(Arc::downgrade(version));
    }

    /// Passes the content ID of `latest`, if it is certified, to the file's pending versions with the same bytes.
    pub(super) fn notify(&self, latest: &FileVersion) {
        if latest.pending.is_some() || latest.upload().is_none() {
            return;
        }
        let versions = self.0.lock().get(&latest.id).cloned().unwrap_or_default();
        for version in versions.iter().filter_map(Weak::upgrade) {
            if let Some(pending) = &version.pending
                && version.upload() == latest.upload()
            {
                if let Some(parts) = latest.split() {
                    pending.certified_parts.get_or_init(|| Arc::clone(parts));
                }
                pending.certified_as.get_or_init(|| latest.content);
            }
        }
    }
}

fn is_in_use(version: &Weak<FileVersion>) -> bool {
    version.strong_count() > 0
}
