//! The state that users have created, and expect to find.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::deployment::File;

/// The password of every protected site.
pub(super) const PASSWORD: &str = "sesame";

#[derive(Default)]
pub(super) struct Expected {
    /// The content of each file outside the sites, by `VAULT/NAME`.
    pub(super) files: BTreeMap<String, Bytes>,
    pub(super) deleted_files: BTreeSet<String>,
    /// The files that were written or deleted in this step. Their events reach the edge in the background.
    pub(super) changed_files: BTreeSet<String>,
    /// The files whose upload a recovery has reported as lost, unless Walrus has it.
    pub(super) reported_files: BTreeSet<String>,
    pub(super) private_vaults: BTreeSet<String>,
    pub(super) sites: BTreeMap<String, Site>,
    /// Daily budgets in FROST, by owner.
    pub(super) budgets: BTreeMap<&'static str, u64>,
    /// Contents that must never reach Walrus in plain text, with a description.
    pub(super) secrets: Vec<(String, Bytes)>,
}

#[derive(Default)]
pub(super) struct Site {
    pub(super) is_protected: bool,
    /// The ID of the live deploy.
    pub(super) live: Option<String>,
    /// Oldest first.
    pub(super) deploys: Vec<Deploy>,
    /// The IDs of the deploys that were deleted, or lost in a recovery.
    pub(super) removed: Vec<String>,
}

pub(super) struct Deploy {
    pub(super) id: String,
    pub(super) files: [(&'static str, Bytes); 2],
}

impl Expected {
    /// Returns whether a file is in a private vault or a protected site.
    pub(super) fn is_private(&self, file: &File) -> bool {
        file.site().is_some_and(|site| self.sites[site].is_protected)
            || self.private_vaults.contains(&file.vault)
    }

    pub(super) fn write_file(&mut self, path: String, content: Bytes) {
        self.reported_files.remove(&path);
        self.changed_files.insert(path.clone());
        self.files.insert(path, content);
    }

    pub(super) fn delete_file(&mut self, path: String) {
        self.reported_files.remove(&path);
        if self.files.remove(&path).is_some() {
            self.changed_files.insert(path.clone());
            self.deleted_files.insert(path);
        }
    }
}

impl Site {
    pub(super) fn remove_deploy(&mut self, id: &str) {
        self.deploys.retain(|deploy| deploy.id != id);
        self.removed.push(id.to_owned());
    }
}
