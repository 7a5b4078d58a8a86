//! Recovery of pending uploads that were encrypted after the snapshot or the dump saved their plain text.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Seek as _,
};

use anyhow::Result;
use tokio::task::spawn_blocking;
use wcdn_core::master_key::MasterKey;
use wcdn_store::{
    catalog::apply::{CatalogApplier, CiphertextSource},
    db::backup::Restoration,
};

use super::context::Recovery;
use crate::{
    catalog::temporary_file,
    repository::{SPOOL, spool_name},
    transfer::download,
};

impl Recovery<'_> {
    /// Rebuilds missing entries from the plain text at the destination. Those that fail stay in the report.
    pub(super) async fn rebuild_spool_files(
        &mut self,
        restoration: &Restoration,
        master_key: &MasterKey,
    ) -> Result<()> {
        let mut rebuilt = BTreeSet::new();
        for (entry, source) in self.take_needed_sources() {
            let Ok(key) = master_key.unwrap_key(&source.key) else { continue };
            let identity = &self.request.recovery_file.identity;
            let name = spool_name(&source.plain_entry, &identity.to_public());
            let path = self.repository.path(SPOOL, &name);
            let mut plain = temporary_file(self.config)?;
            let objects = &self.repository.objects;
            if download(objects, &path, plain.try_clone()?, identity).await?.is_err() {
                continue;
            }
            plain.rewind()?;
            let file = restoration.create_spool_entry(&entry)?;
            let output = file.try_clone()?;
            if spawn_blocking(move || source.encrypt(&key, plain, output)).await?? {
                rebuilt.insert(entry);
            } else {
                // The control plane treats a short entry as lost.
                file.set_len(0)?;
            }
        }
        self.report_restored(&rebuilt);
        Ok(())
    }

    /// Like [`Self::rebuild_spool_files`], from the spool table of a PostgreSQL dump.
    pub(super) async fn rebuild_spool_rows(
        &mut self,
        applier: &mut CatalogApplier,
        master_key: &MasterKey,
    ) -> Result<()> {
        let mut rebuilt = BTreeSet::new();
        for (entry, source) in self.take_needed_sources() {
            let Ok(key) = master_key.unwrap_key(&source.key) else { continue };
            if applier.rebuild_ciphertext(&entry, &source, &key).await? {
                rebuilt.insert(entry);
            }
        }
        self.report_restored(&rebuilt);
        Ok(())
    }

    fn take_needed_sources(&mut self) -> BTreeMap<String, CiphertextSource> {
        let catalog = &mut self.report.catalog;
        let sources = &mut catalog.ciphertext_sources;
        catalog.pending.iter().filter_map(|it| sources.remove_entry(&it.spool_entry)).collect()
    }

    fn report_restored(&mut self, entries: &BTreeSet<String>) {
        let pending = &mut self.report.catalog.pending;
        let count = pending.len();
        pending.retain(|version| !entries.contains(&version.spool_entry));
        self.report.restored_pending += count - pending.len();
    }
}
