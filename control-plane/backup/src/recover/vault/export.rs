//! Exporting a vault from the scratch database, in the format of `wcdn vaults export --catalog`.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow};
use wcdn_config::Config;
use wcdn_core::{
    imports::catalog_network_name,
    master_key::MasterKey,
    vaults::ops::export::{ExportKey, Page},
};
use wcdn_store::{
    Store,
    vaults::{
        export::ExportedFile,
        model::{Vault, VaultAccessPolicy},
    },
};

use super::{output::CatalogOutput, report::VaultReport};

pub(super) struct Exporter<'a> {
    store: &'a Store,
    network: &'static str,
    master_key: MasterKey,
    export_key: ExportKey,
    output: CatalogOutput,
    report: &'a mut VaultReport,
}

impl<'a> Exporter<'a> {
    pub(super) fn new(
        config: &Config,
        store: &'a Store,
        master_key: MasterKey,
        output: CatalogOutput,
        report: &'a mut VaultReport,
    ) -> Self {
        let network = catalog_network_name(config.walrus.network);
        Self { store, network, master_key, export_key: ExportKey::random(), output, report }
    }

    pub(super) async fn export(mut self, mut vault: Vault) -> Result<()> {
        // The import then rejects a vault that is not private. The access mode alone does not show a site's password.
        vault.settings.access = VaultAccessPolicy::Private;
        // An import into a vault that renews can buy storage at once.
        vault.settings.renews = false;
        let first = Page::first(self.store, &vault, self.network, &self.export_key).await;
        self.write(first.map_err(|refusal| anyhow!(refusal.message()))?)?;

        let mut blocked = Box::pin(self.store.blocked_versions(&vault.id)).await?;
        let mut after = Vec::new();
        while let Some(file) = Box::pin(self.store.next_file_to_export(&vault.id, &after)).await? {
            let name = file.record.entry.name.0.clone();
            let page = self.to_page(file, &blocked.remove(&name).unwrap_or_default());
            self.write(page)?;
            after = name.into_bytes();
        }
        self.output.finish()
    }

    /// Returns the line and the warnings of one file. A file that cannot be restored does not affect the others.
    fn to_page(&self, mut file: ExportedFile, blocked: &BTreeSet<i64>) -> Page {
        let name = file.record.entry.name.0.clone();
        let omitted = |reason: &str| Page {
            incomplete_files: 1,
            warnings: vec![format!("{name}: {reason}; the catalog does not have this file")],
            ..Page::default()
        };
        if blocked.contains(&file.record.entry.current) {
            return omitted("its content is blocked");
        }
        let mut page = Page::default();
        for number in blocked {
            page.warnings.push(format!("{name}: omitted version {number} (blocked)"));
        }
        file.record.versions.retain(|record| !blocked.contains(&record.version.number));
        match page.add_file(file, &self.master_key, &self.export_key) {
            Ok(()) => page,
            Err(_) => omitted("the recovery file lacks the master key that wraps its key"),
        }
    }

    fn write(&mut self, page: Page) -> Result<()> {
        self.report.files += u64::from(page.files);
        self.report.incomplete_files += u64::from(page.incomplete_files);
        self.report.omissions.extend(page.warnings);
        self.output.write(&page.lines)
    }
}
