//! Counts of the files that expire soon, for warnings.

use std::collections::BTreeMap;

use wcdn_proto::ObjectId;

use super::{DAY_MS, ExpiringFiles, UpcomingExpiry, blob::StoredBlob};

/// Totals over the blobs of one end epoch.
#[derive(Debug)]
pub struct ExpiryTotals {
    pub(super) expiry: UpcomingExpiry,
    /// Files to warn about, by vault ID.
    pub(super) vaults: BTreeMap<String, ExpiringFiles>,
    /// Files in vaults that do not renew.
    pub files_expiring: u64,
    /// The Sui objects of the imports among those files.
    pub objects: Vec<ObjectId>,
}

impl ExpiryTotals {
    pub fn new(expiry: UpcomingExpiry) -> Self {
        Self { expiry, vaults: BTreeMap::new(), files_expiring: 0, objects: Vec::new() }
    }

    /// Counts the files of some blobs.
    pub fn add(&mut self, blobs: &[StoredBlob]) {
        let UpcomingExpiry { at_ms, days, .. } = self.expiry;
        let warning_at_ms = at_ms.saturating_sub(u64::from(days) * DAY_MS);
        // The owner of a file that was stored for less than the warning period expects it to expire.
        let blobs =
            blobs.iter().filter(|blob| blob.is_imported || blob.certified_at_ms < warning_at_ms);
        let is_expiring =
            |blob: &&StoredBlob| blob.holders.iter().any(|it| it.files > 0 && !it.renews);
        let expiring = blobs.clone().filter(is_expiring);
        self.objects.extend(expiring.filter_map(|blob| blob.imported_object));
        for holder in blobs.flat_map(|blob| &blob.holders).filter(|it| it.files > 0) {
            if !holder.renews {
                self.files_expiring += holder.files;
            }
            if !holder.renews || days == 1 {
                let empty = || ExpiringFiles { vault: holder.vault_name.clone(), files: 0 };
                self.vaults.entry(holder.vault.clone()).or_insert_with(empty).files += holder.files;
            }
        }
    }
}
