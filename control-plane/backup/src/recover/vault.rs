//! Restoring one vault to a point in time, as a catalog that `wcdn vaults import catalog` adds to a new vault.
//!
//! The database of that time is rebuilt in a scratch directory. The live database is never opened, and the backups are only read.

mod export;
mod output;
mod rebuild;
mod report;

use std::path::PathBuf;

use age::x25519::Recipient;
use anyhow::{Context as _, Result, anyhow, ensure};
use wcdn_config::{Config, StoreUrl};
use wcdn_store::{Store, now_ms, vaults::model::Vault};

pub use self::report::VaultReport;
use self::{export::Exporter, output::CatalogOutput};
use super::{
    context::{Recovery, Request},
    key_plan::KeyPlan,
    report::time,
    segments::SegmentUse,
};
use crate::plan::Chain;

pub struct VaultRequest {
    /// The vault's ID, or its name at the requested time.
    pub vault: String,
    /// The catalog to create, or `None` for standard output.
    pub output: Option<PathBuf>,
    /// The public age keys that can decrypt the catalog. If there are none, the recovery file can.
    pub recipients: Vec<String>,
    /// With PostgreSQL, a spare database that holds a dump from before the requested time.
    pub dump_url: Option<StoreUrl>,
}

/// Writes the catalog of a vault at `request.until_ms`. Prints each phase to standard error.
///
/// # Errors
/// Among others, if the output exists, or the backups do not have the time or the vault. Files that cannot be restored are not errors;
/// the report lists them.
#[wcdn_boxed::boxed]
pub async fn restore(
    config: &Config,
    request: &Request,
    target: &VaultRequest,
) -> Result<VaultReport> {
    let now_ms = now_ms();
    let at_ms = request.until_ms.unwrap_or(now_ms);
    ensure!(
        at_ms <= now_ms,
        "--at is {}, which is in the future; the time is now {}",
        time(at_ms),
        time(now_ms)
    );
    let output =
        CatalogOutput::create(config, target.output.as_deref(), &recipients(request, target)?)?;
    let dump = Box::pin(rebuild::open_dump(config, target.dump_url.as_ref(), at_ms)).await?;
    let mut recovery = Box::pin(Recovery::begin(config, request, dump.as_ref())).await?;
    // The live database keeps its later changes.
    recovery.undone_segments.clear();
    let scratch = Box::pin(recovery.rebuild(dump)).await?;
    let store = &scratch.store;
    let backup_at_ms = recovery.report.complete_until_ms;
    let vault = store.vault(&target.vault).await?.with_context(|| {
        format!(
            "there is no vault {:?} in the backup of {}, the last one before --at; pass the \
             vault's ID or the name that it had then, and a time after it was created and before \
             it was deleted",
            target.vault,
            time(backup_at_ms)
        )
    })?;
    Box::pin(recovery.apply_later_segments(store, &vault, scratch.last_segment)).await?;

    eprintln!("Writing the catalog...");
    let samples = &recovery.report.catalog.sample_keys;
    let keys = KeyPlan::new(config, &request.recovery_file, Vec::new(), samples);
    let mut report = VaultReport::new(&vault, backup_at_ms, recovery.report.problems);
    report.is_site = store.is_site_vault(&vault.id).await?;
    let exporter = Exporter::new(config, store, keys.master_key(), output, &mut report);
    Box::pin(exporter.export(vault)).await?;
    scratch.close().await;
    Ok(report)
}

fn recipients(request: &Request, target: &VaultRequest) -> Result<Vec<Recipient>> {
    if target.recipients.is_empty() {
        return Ok(vec![request.recovery_file.identity.to_public()]);
    }
    // The error omits the value, which may be a private key.
    let invalid =
        |_| anyhow!("--recipient is not a public age key; `wcdn vaults identity` prints one");
    target.recipients.iter().map(|text| text.trim().parse().map_err(invalid)).collect()
}

impl Recovery<'_> {
    /// Brings the vault's locations on Walrus, and all blocks, up to the latest backup.
    async fn apply_later_segments(
        &mut self,
        store: &Store,
        vault: &Vault,
        after: u64,
    ) -> Result<()> {
        let chain = Chain::after(after, &self.all_segments);
        let mut applier = store.apply_catalog().await?;
        self.read_chain(&chain, SegmentUse::ApplyLater(&mut applier, &vault.id)).await?;
        Ok(applier.commit(None).await?)
    }
}
