//! Detection of entries that the database names, but that are missing or too short.

use std::io;

use wcdn_store::{StoreError, files::model::ReceivedBlob, vaults::model::VaultId};

use super::{Spool, SpoolBackend, SpoolError, identity, run_blocking};

#[wcdn_boxed::boxed]
impl Spool {
    /// Marks the uploads that are missing from `uploads.spool_dir` as lost, unless the publishing job can look for them on Walrus.
    /// Returns the number of failed files.
    ///
    /// Control planes may be running: an entry is written before a row names it, and rows are read first.
    pub async fn fail_lost_uploads(&self) -> Result<usize, SpoolError> {
        let mut lost = Vec::new();
        for (name, length) in self.store.expected_spool_entries().await? {
            if self.is_lost(&name, length).await? {
                lost.push(name);
            }
        }
        Ok(self.store.fail_lost_spool_entries(&lost).await?)
    }

    /// Returns whether an entry is certain to be missing, and not just in a directory that this control plane cannot see.
    pub(crate) async fn is_lost(&self, name: &str, length: u64) -> Result<bool, SpoolError> {
        if self.has_entry(name, length).await? {
            return Ok(false);
        }
        match (&self.backend, identity::recorded(&self.store).await?) {
            (SpoolBackend::Folder(folder), recorded) => {
                let path = folder.path().to_owned();
                let verify = move || match recorded {
                    Some(recorded) => identity::verify(&path, &recorded),
                    None => path.metadata().map(drop),
                };
                run_blocking(move || Ok(verify()?)).await?;
            }
            // Other control planes already use uploads.spool_dir.
            (SpoolBackend::Table(_), Some(_)) => return Ok(false),
            (SpoolBackend::Table(_), None) => {}
        }
        // The volume may have been mounted again since the first check.
        Ok(!self.has_entry(name, length).await?)
    }

    /// Makes the entry of a duplicate upload replace the earlier entry with the same bytes, if that cannot be read. Returns whether
    /// it did. If not, the duplicate's entry can be removed.
    pub(crate) async fn replace_lost_entry(
        &self,
        vault: &VaultId,
        duplicate: &ReceivedBlob,
    ) -> Result<bool, StoreError> {
        let (store, mut is_replaced) = (&self.store, false);
        for name in store.in_time(store.spool_entries_of_blob(vault, duplicate)).await? {
            if name.is_empty() || !self.has_entry(&name, duplicate.length).await.unwrap_or(false) {
                is_replaced |= store.replace_lost_spool_entry(vault, duplicate, &name).await?;
            }
        }
        Ok(is_replaced)
    }

    /// Returns whether an entry has at least `length` bytes.
    async fn has_entry(&self, name: &str, length: u64) -> Result<bool, SpoolError> {
        let Some(last) = length.checked_sub(1) else { return Ok(true) };
        match self.read(name, last, 1).await {
            Err(SpoolError::File(error)) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            read => Ok(!read?.is_empty()),
        }
    }
}
