//! Recovery from a backup destination and a recovery file.
//!
//! Everything is prepared in a scratch database or an open transaction. Only the last steps change anything, and they can be repeated.

mod ciphertext;
mod key_plan;
mod report;
mod select;

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, bail, ensure};
use futures_util::{StreamExt as _, stream};
use wcdn_config::{BackupDestination, Config};
use wcdn_store::{
    Location, Store,
    backups::{BackupState, KeyFingerprint},
    catalog::apply::CatalogApplier,
    db::backup::{Restoration, adopt_shared_spool},
};

pub use self::report::Report;
use self::{key_plan::KeyPlan, report::time};
use crate::{
    catalog,
    destination::{self, Access},
    plan::Chain,
    recovery_file::RecoveryFile,
    repository::{Listing, Repository, SPOOL, SnapshotId, spool_name},
    transfer::{Unreadable, download},
};

/// Number of objects that are downloaded at once.
const CONCURRENT_DOWNLOADS: usize = 8;

pub struct Request {
    pub destination: BackupDestination,
    pub recovery_file: RecoveryFile,
    pub lineage: Option<String>,
    /// Backups that started after this Unix time in milliseconds are ignored.
    pub until_ms: Option<u64>,
    pub is_dry_run: bool,
}

struct Recovery<'a> {
    config: &'a Config,
    request: &'a Request,
    repository: Repository,
    listing: Listing,
    report: Report,
    /// The keys that were saved in a recovery file, but that neither this file nor this host has.
    lost_keys: Vec<KeyFingerprint>,
}

/// Restores the database and the key files, or only checks that it could. Prints each phase to standard error.
///
/// # Errors
/// Among others, if a key in the recovery file is damaged or missing. The database is then still restored, and the report is
/// printed, because the operator may have no other copy of the file.
#[wcdn_boxed::boxed]
pub async fn run(config: &Config, request: &Request) -> Result<Report> {
    let location = Location::of(&config.store)?;
    let credentials = config.backup.credentials_file.as_deref();
    let objects = destination::connect(&request.destination, credentials, Access::Read).await?;
    let postgres = Box::pin(Store::inspect_postgres(&location)).await?;
    let is_empty = location.is_shared() && postgres.is_none();
    ensure!(
        !is_empty || request.is_dry_run || request.lineage.is_some(),
        "the PostgreSQL database {location} is empty; run pg_restore first"
    );
    let own_lineage = match &postgres {
        Some(store) => Some(store.lineage_id().await?),
        None => None,
    };
    eprintln!("Listing the backups in {}...", request.destination);
    let (repository, listing) = select::lineage(
        &objects,
        request.lineage.as_deref(),
        own_lineage.as_deref(),
        config,
        &request.recovery_file.identity,
    )
    .await
    .with_context(|| format!("cannot recover from {}", request.destination))?;
    // Edges ignore a log whose epoch is lower than one that they have seen.
    let epochs = listing
        .segments
        .iter()
        .map(|id| id.epoch)
        .chain(listing.snapshots.iter().map(|id| id.epoch));
    let least_epoch = epochs.max().unwrap_or(0).saturating_add(1);
    let listing = select::until(listing, request.until_ms.unwrap_or(u64::MAX))?;
    let report = Report {
        is_dry_run: request.is_dry_run,
        lineage: repository.lineage.clone(),
        ..Report::default()
    };

    let mut recovery =
        Recovery { config, request, repository, listing, report, lost_keys: Vec::new() };
    if !location.is_shared() {
        Box::pin(recovery.recover_sqlite(least_epoch)).await?;
    } else if request.is_dry_run {
        Box::pin(recovery.rehearse_postgres(postgres)).await?;
    } else {
        if let Some(store) = postgres {
            ensure_stopped(&store).await?;
            store.close().await;
        }
        Box::pin(recovery.recover_postgres(&location, least_epoch)).await?;
    }
    if !request.is_dry_run && !recovery.lost_keys.is_empty() {
        println!("{}", recovery.report);
        let keys = recovery.lost_keys.iter().map(|key| format!("{} (ID {})", key.name, key.id));
        bail!(
            "the database was recovered, but these keys are damaged or missing in the recovery \
             file: {}; before you start the control plane, run this again with an intact, \
             current copy of the file, or put the key files in place",
            Vec::from_iter(keys).join(", ")
        );
    }
    Ok(recovery.report)
}

async fn ensure_stopped(store: &Store) -> Result<()> {
    eprintln!("Checking that no control plane is running...");
    if let Some(node) = store.find_running_control_plane().await? {
        bail!(
            "the control plane {node:?} is using this database; stop every control plane (with Helm, set \
             controlPlane.maintenance=true) and run this again, or pass --dry-run to test the backup"
        );
    }
    Ok(())
}

impl Recovery<'_> {
    async fn recover_sqlite(&mut self, least_epoch: u64) -> Result<()> {
        let (restoration, snapshot) = self.download_snapshot().await?;
        eprintln!("Checking the integrity of the snapshot...");
        let store = restoration.open().await?;
        self.report.snapshot_at_ms = Some(snapshot.at_ms);
        self.report.complete_until_ms = snapshot.at_ms;
        let chain = Chain::after_snapshot(snapshot, &self.listing);
        // This changes only the scratch database.
        self.apply_catalog(&store, &chain).await?.commit(chain.last_number()).await?;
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
        self.report.replaced = restoration.commit(store, least_epoch).await?;
        Ok(())
    }

    /// Applies the catalog in a transaction that is rolled back. If that would need a migration or lock a live database, only
    /// verifies the segments.
    async fn rehearse_postgres(&mut self, store: Option<Store>) -> Result<()> {
        self.check_catalog_key().await?;
        let Some(store) = store else { return self.verify_only("is empty").await };
        if !store.has_current_schema().await? {
            return self.verify_only("has the schema of an earlier version").await;
        }
        let state = self.postgres_state(&store).await?;
        let chain = Chain::after(state.started_segment, &self.listing.segments);
        if !chain.segments.is_empty() && store.find_running_control_plane().await?.is_some() {
            return self.verify_only("is in use").await;
        }
        self.report.complete_until_ms = state.started_segment;
        drop(self.apply_to_postgres(&store, &chain).await?);
        self.verify_earlier_segments(&state).await
    }

    async fn recover_postgres(&mut self, location: &Location, least_epoch: u64) -> Result<()> {
        self.check_catalog_key().await?;
        let store = Store::open(location).await?;
        let state = self.postgres_state(&store).await?;
        self.report.complete_until_ms = state.started_segment;
        let chain = Chain::after(state.started_segment, &self.listing.segments);
        let (applier, keys) = self.apply_to_postgres(&store, &chain).await?;
        if chain.segments.is_empty()
            && let Some(at_ms) = Chain::after(0, &self.listing.segments).other_history_ms
        {
            self.report.problems.push(format!(
                "A control plane ran on a restored database that lacked the changes until {0}. To get them, run pg_restore \
                 again, and then this command with --at {0}.",
                time(at_ms)
            ));
        }
        eprintln!("Installing the keys and committing the changes...");
        // These steps can fail. After the commit, a second run would have no segments to report on.
        keys.write_files(&mut self.report)?;
        if let Some(folder) = self.config.uploads.spool_dir.as_deref() {
            adopt_shared_spool(&store, folder).await?;
        }
        applier.commit(chain.last_number()).await?;
        self.use_keys(&store, &keys).await?;
        store.raise_epoch(least_epoch).await?;
        store.close().await;
        Ok(())
    }

    /// Fails if the recovery file does not open the newest segment.
    async fn check_catalog_key(&self) -> Result<()> {
        let newest = *self.listing.segments.last().context("the backup has no catalog")?;
        let identity = &self.request.recovery_file.identity;
        if let Err(cause @ Unreadable::WrongKey) =
            catalog::load(self.config, newest, &self.repository, identity).await?
        {
            bail!("the catalog of {} {cause}", time(newest.number));
        }
        Ok(())
    }

    /// Returns the database's progress in the selected lineage.
    async fn postgres_state(&self, store: &Store) -> Result<BackupState> {
        let is_own = store.lineage_id().await? == self.repository.lineage;
        Ok(if is_own { store.backup_state().await? } else { BackupState::default() })
    }

    async fn apply_to_postgres(
        &mut self,
        store: &Store,
        chain: &Chain,
    ) -> Result<(CatalogApplier, KeyPlan)> {
        let mut applier = self.apply_catalog(store, chain).await?;
        let keys = self.plan_keys(store).await?;
        if let Some(folder) = &self.config.uploads.spool_dir {
            let pending = &mut self.report.catalog.pending;
            pending.retain(|version| !folder.join(&version.spool_entry).exists());
        } else {
            Box::pin(self.rebuild_spool_rows(&mut applier, &keys.master_key())).await?;
        }
        Ok((applier, keys))
    }

    /// Checks every retained segment without using the database.
    async fn verify_only(&mut self, reason: &'static str) -> Result<()> {
        self.report.not_applied_reason = Some(reason);
        let segments = &self.listing.segments;
        let chain = Chain::after(segments.first().map_or(0, |oldest| oldest.previous), segments);
        self.read_chain(&chain, None).await
    }

    /// Checks the segments that this database already has. A drill runs against the live database, but a dump needs them.
    async fn verify_earlier_segments(&mut self, state: &BackupState) -> Result<()> {
        let mut segments = self.listing.segments.clone();
        segments.retain(|id| (state.enabled_at_ms..=state.started_segment).contains(&id.number));
        let chain = Chain::after(segments.first().map_or(0, |oldest| oldest.previous), &segments);
        self.read_chain(&chain, None).await
    }

    /// Downloads the newest snapshot that is not damaged.
    async fn download_snapshot(&mut self) -> Result<(Restoration, SnapshotId)> {
        let database = &self.config.store.path;
        let spool_dir = self.config.uploads.spool_dir.as_deref();
        while let Some(id) = self.listing.snapshots.pop() {
            let restoration = match self.request.is_dry_run {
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

    /// Applies the segments, and returns the open transaction.
    async fn apply_catalog(&mut self, store: &Store, chain: &Chain) -> Result<CatalogApplier> {
        let mut applier = store.apply_catalog().await?;
        self.read_chain(chain, Some(&mut applier)).await?;
        self.report.other_history_ms = chain.other_history_ms;
        self.report.catalog = applier.finish().await?;
        Ok(applier)
    }

    /// Downloads the segments in order, and reports those that are missing or damaged.
    async fn read_chain(
        &mut self,
        chain: &Chain,
        mut applier: Option<&mut CatalogApplier>,
    ) -> Result<()> {
        let Self { config, request, repository, report, .. } = self;
        let verb = if applier.is_some() { "Applying" } else { "Verifying" };
        eprintln!("{verb} catalog segments ({})...", chain.segments.len());
        for gap in &chain.gaps {
            let since =
                if gap.start == 0 { String::new() } else { format!(" from {}", time(gap.start)) };
            report
                .problems
                .push(format!("The catalog lacks the changes{since} until {}.", time(gap.end)));
        }
        let load = async |id| {
            (id, catalog::load(config, id, repository, &request.recovery_file.identity).await)
        };
        let mut segments = stream::iter(chain.segments.clone())
            .map(|id| Box::pin(load(id)))
            .buffered(CONCURRENT_DOWNLOADS);
        while let Some((id, loaded)) = segments.next().await {
            match loaded? {
                Ok(segment) => {
                    if let Some(applier) = &mut applier {
                        catalog::apply(segment, applier).await?;
                    }
                    report.segments += 1;
                    report.complete_until_ms = report.complete_until_ms.max(id.number);
                }
                Err(cause) => report.problems.push(format!(
                    "The catalog segment with the changes from {} until {} {cause}.",
                    time(id.previous),
                    time(id.number)
                )),
            }
        }
        Ok(())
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

    async fn plan_keys(&mut self, store: &Store) -> Result<KeyPlan> {
        let unsaved = store.keys_missing_from_recovery_file().await?;
        let mut expected = self.find_mismatched_keys(store).await?;
        expected.retain(|key| !unsaved.contains(key));
        let samples = &self.report.catalog.sample_keys;
        let needed = [unsaved.as_slice(), &expected].concat();
        let plan = KeyPlan::new(self.config, &self.request.recovery_file, needed, samples);
        expected.retain(|key| !plan.has(key));
        self.lost_keys = expected;
        plan.check(&mut self.report);
        Ok(plan)
    }

    /// Returns the keys that the backup needs, and whose fingerprint matches no key in the recovery file.
    async fn find_mismatched_keys(&self, store: &Store) -> Result<Vec<KeyFingerprint>> {
        // The comparison writes to the database. Only SQLite has a scratch copy.
        if store.is_shared() {
            return Ok(Vec::new());
        }
        self.request.recovery_file.register(store).await?;
        Ok(store.keys_missing_from_recovery_file().await?)
    }

    /// Moves the database to the current master key, and its future backups to this recovery file.
    async fn use_keys(&self, store: &Store, keys: &KeyPlan) -> Result<()> {
        keys.master_key().rewrap_all(store).await?;
        self.request.recovery_file.register(store).await
    }
}
