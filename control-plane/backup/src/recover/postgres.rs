//! Recovery of a PostgreSQL database that the operator has restored from a dump.

use anyhow::{Context as _, Result, bail};
use wcdn_store::{
    Location, Store, backups::BackupState, catalog::apply::CatalogApplier,
    db::backup::adopt_shared_spool,
};

use super::{context::Recovery, key_plan::KeyPlan, report::time, segments::SegmentUse};
use crate::{catalog, plan::Chain, transfer::Unreadable};

pub(super) async fn ensure_stopped(store: &Store) -> Result<()> {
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
    /// Applies the catalog in a transaction that is rolled back. If that would need a migration or lock a live database, only
    /// verifies the segments.
    pub(super) async fn rehearse_postgres(&mut self, store: Option<Store>) -> Result<()> {
        self.check_catalog_key().await?;
        let Some(store) = store else { return self.verify_only("is empty").await };
        if !store.has_current_schema().await? {
            // A schema from before automatic backups has no fingerprints. The report then states that no key was compared.
            if store.backup_state().await.is_ok() {
                self.plan_keys(&store).await?;
            }
            return self.verify_only("has the schema of an earlier version").await;
        }
        let state = self.postgres_state(&store).await?;
        let chain = Chain::after(state.started_segment, &self.listing.segments);
        if !chain.segments.is_empty() && store.find_running_control_plane().await?.is_some() {
            self.plan_keys(&store).await?;
            return self.verify_only("is in use").await;
        }
        self.report.complete_until_ms = state.started_segment;
        drop(self.apply_to_postgres(&store, &chain).await?);
        self.verify_earlier_segments(&state).await
    }

    pub(super) async fn recover_postgres(&mut self, location: &Location) -> Result<()> {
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
        store.raise_epoch(self.least_epoch).await?;
        store.close().await;
        Ok(())
    }

    /// Fails if the recovery file does not open the newest segment.
    pub(super) async fn check_catalog_key(&self) -> Result<()> {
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
    pub(super) async fn postgres_state(&self, store: &Store) -> Result<BackupState> {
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
        self.read_chain(&chain, SegmentUse::Verify).await
    }

    /// Checks the segments that this database already has. A drill runs against the live database, but a dump needs them.
    async fn verify_earlier_segments(&mut self, state: &BackupState) -> Result<()> {
        let mut segments = self.listing.segments.clone();
        segments.retain(|id| (state.enabled_at_ms..=state.started_segment).contains(&id.number));
        let chain = Chain::after(segments.first().map_or(0, |oldest| oldest.previous), &segments);
        self.read_chain(&chain, SegmentUse::Verify).await
    }
}
