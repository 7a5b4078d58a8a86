//! Rebuilding the vaults, files and blocks of an earlier time in a scratch SQLite database.

use std::{fs::Permissions, os::unix::fs::PermissionsExt as _};

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;
use wcdn_config::{Config, StoreUrl};
use wcdn_store::{Location, Store, db::backup::Restoration};

use crate::{
    plan::Chain,
    recover::{context::Recovery, postgres::ensure_stopped, report::time},
};

/// A database that is deleted on drop.
pub(super) struct ScratchDatabase {
    pub(super) store: Store,
    /// The number of the last catalog segment that it has.
    pub(super) last_segment: u64,
    _snapshot: Option<Restoration>,
    _directory: Option<TempDir>,
}

impl ScratchDatabase {
    pub(super) async fn close(self) {
        self.store.close().await;
    }
}

/// Connects to the restored dump, if there is one, and checks that it is not newer than `at_ms`.
pub(super) async fn open_dump(
    config: &Config,
    url: Option<&StoreUrl>,
    at_ms: u64,
) -> Result<Option<Store>> {
    let Some(url) = url else {
        ensure!(
            config.store.url.is_none(),
            "PostgreSQL has no snapshots; restore a dump from before {} into a spare database \
             with pg_restore, and pass its URL with --dump-url",
            time(at_ms)
        );
        return Ok(None);
    };
    let mut settings = config.store.clone();
    settings.url = Some(url.clone());
    let location = Location::of(&settings)?;
    ensure!(
        location.to_string() != Location::of(&config.store)?.to_string(),
        "--dump-url is the live database {location}; restore the dump into a spare database"
    );
    let mut dump = Box::pin(Store::inspect_postgres(&location)).await?.with_context(|| {
        format!("the database {location} is empty; restore a dump into it with pg_restore")
    })?;
    if !dump.has_current_schema().await? {
        // Opening it writes, so a live database under another address must be ruled out.
        ensure_stopped(&dump).await.context("--dump-url is not a spare database")?;
        dump.close().await;
        eprintln!("Migrating the schema of {location}...");
        dump = Box::pin(Store::open(&location)).await?;
    }
    let dumped_ms = dump.last_captured_ms().await?;
    // Like backups, it is compared in whole seconds.
    ensure!(
        dumped_ms / 1_000 <= at_ms / 1_000,
        "--at is {}, but the dump in {location} has changes until {}; restore an earlier dump",
        time(at_ms),
        time(dumped_ms)
    );
    Ok(Some(dump))
}

impl Recovery<'_> {
    /// Applies the selected segments to a copy of the dump, or else of a snapshot.
    pub(super) async fn rebuild(&mut self, dump: Option<Store>) -> Result<ScratchDatabase> {
        if let Some(dump) = dump {
            return Box::pin(self.rebuild_from_dump(dump)).await;
        }
        let (restoration, snapshot) = Box::pin(self.download_snapshot(true)).await?;
        let (store, last_segment) = Box::pin(self.open_snapshot(&restoration, snapshot)).await?;
        Ok(ScratchDatabase { store, last_segment, _snapshot: Some(restoration), _directory: None })
    }

    /// Works on a copy, so that the operator can try several times or vaults with one `pg_restore`.
    async fn rebuild_from_dump(&mut self, dump: Store) -> Result<ScratchDatabase> {
        self.check_catalog_key().await?;
        let directory = tempfile::Builder::new()
            .prefix("wcdn-scratch.")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()
            .context("cannot create a scratch directory; set TMPDIR to a writable one")?;
        let location = Location::File(directory.path().join("vaults.db"));
        let store = Box::pin(Store::open(&location)).await?;

        eprintln!("Reading the dump...");
        let base = self.postgres_state(&dump).await?.started_segment;
        let mut applier = store.apply_catalog().await?;
        Box::pin(dump.copy_catalog(&mut applier)).await?;
        Box::pin(applier.finish()).await?;
        applier.commit(None).await?;
        self.report.complete_until_ms = dump.last_captured_ms().await?;
        dump.close().await;

        let chain = Chain::after(base, &self.listing.segments);
        self.apply_catalog(&store, &chain).await?.commit(None).await?;
        let last_segment = chain.last_number().unwrap_or(base);
        Ok(ScratchDatabase { store, last_segment, _snapshot: None, _directory: Some(directory) })
    }
}
