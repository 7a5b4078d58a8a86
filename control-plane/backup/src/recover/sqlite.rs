//! Recovery of an SQLite database from a snapshot, its pending uploads and the catalog.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use futures_util::{StreamExt as _, stream};
use wcdn_store::{Store, db::backup::Restoration};

use super::{
    context::{CONCURRENT_DOWNLOADS, Recovery},
    report::time,
};
use crate::{
    plan::Chain,
    repository::{SPOOL, SnapshotId, spool_name},
    transfer::{Unreadable, download},
};

impl Recovery<'_> {
    pub(super) async fn recover_sqlite(&mut self) -> Result<()> {
        let (restoration, snapshot) = self.download_snapshot(self.request.is_dry_run).await?;
        let (store, _last_segment) = self.open_snapshot(&restoration, snapshot).await?;
        self.download_spool(&restoration).await?;
        eprintln!("Comparing with the existing database, if any...");
        self.report.differences = restoration.compare(&store).await?;
        let keys = self.plan_keys(&store).await?;
        Box::pin(self.rebuild_spool_files(&restoration, &keys.master_key())).await?;
        if self.request.is_dry_run {
            store.close().await;
            return Ok(());
        }
        eprintln!("Installing the keys and the database...");
        self.use_keys(&store, &keys).await?;
        keys.write_files(&mut self.report)?;
        self.report.replaced = restoration.commit(store, self.least_epoch).await?;
        Ok(())
    }

    /// Opens the scratch database, and applies the catalog to it. Also returns the number of the last segment that it then has.
    pub(super) async fn open_snapshot(
        &mut self,
        restoration: &Restoration,
        snapshot: SnapshotId,
    ) -> Result<(Store, u64)> {
        eprintln!("Checking the integrity of the snapshot...");
        let store = restoration.open().await?;
        self.report.snapshot_at_ms = Some(snapshot.at_ms);
        self.report.complete_until_ms = snapshot.at_ms;
        let chain = Chain::after_snapshot(snapshot, &self.listing);
        self.apply_catalog(&store, &chain).await?.commit(chain.last_number()).await?;
        Ok((store, chain.last_number().unwrap_or(snapshot.segment)))
    }

    /// Downloads the newest snapshot that is not damaged. A rehearsal does not lock the database, and cannot replace it.
    pub(super) async fn download_snapshot(
        &mut self,
        is_rehearsal: bool,
    ) -> Result<(Restoration, SnapshotId)> {
        let database = &self.config.store.path;
        let spool_dir = self.config.uploads.spool_dir.as_deref();
        while let Some(id) = self.listing.snapshots.pop() {
            let restoration = match is_rehearsal {
                true => Restoration::rehearse(database, spool_dir).await?,
                false => Restoration::begin(database, spool_dir).await?,
            };
            eprintln!("Downloading the snapshot of {}...", time(id.at_ms));
            let path = self.repository.database_path(id);
            let file = restoration.create_file()?;
            match download(
                &self.repository.objects,
                &path,
                file,
                &self.request.recovery_file.identity,
            )
            .await?
            {
                Ok(()) => return Ok((restoration, id)),
                Err(cause @ Unreadable::WrongKey) => bail!(
                    "the snapshot of {} {cause}; use that file or, if it replaced this one, pass an earlier time with --at",
                    time(id.at_ms)
                ),
                Err(cause) => self
                    .report
                    .problems
                    .push(format!("The snapshot of {} {cause}.", time(id.at_ms))),
            }
        }
        if self.report.problems.is_empty() {
            bail!(
                "the backup has no snapshot; if it is from PostgreSQL, run pg_restore first and set store.url"
            );
        }
        bail!("no snapshot can be read. {}", self.report.problems.join(" "))
    }

    /// Downloads the bytes of pending versions. Those that have none stay in the report.
    async fn download_spool(&mut self, restoration: &Restoration) -> Result<()> {
        let Self { request, repository, report, .. } = self;
        let identity = &request.recovery_file.identity;
        let recipient = identity.to_public();
        let stored = repository.names(SPOOL).await?;
        let pending = &mut report.catalog.pending;
        let count = pending.len();
        // A drill tests the backup, so it ignores this host's spool.
        if !request.is_dry_run {
            pending.retain(|version| !restoration.has_spool_entry(&version.spool_entry));
        }
        let mut available =
            BTreeSet::from_iter(pending.iter().map(|version| version.spool_entry.clone()));
        available.retain(|entry| stored.contains(&spool_name(entry, &recipient)));

        eprintln!("Downloading pending uploads ({})...", available.len());
        let load = async |entry: String| {
            let path = repository.path(SPOOL, &spool_name(&entry, &recipient));
            let file = restoration.create_spool_entry(&entry)?;
            anyhow::Ok((download(&repository.objects, &path, file, identity).await?, entry))
        };
        let mut downloads = stream::iter(available.clone())
            .map(|entry| Box::pin(load(entry)))
            .buffer_unordered(CONCURRENT_DOWNLOADS);
        while let Some(result) = downloads.next().await {
            if let (Err(cause), entry) = result? {
                report.problems.push(format!("The pending upload {entry} {cause}."));
                available.remove(&entry);
            }
        }
        pending.retain(|version| !available.contains(&version.spool_entry));
        report.restored_pending = count - pending.len();
        Ok(())
    }
}
