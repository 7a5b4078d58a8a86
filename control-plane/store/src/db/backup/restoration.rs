//! A restore in progress. The database and the spool's entries change only when it is committed.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use futures_util::FutureExt as _;
use sqlx::Connection as _;

use super::{
    compare, install, scratch_beside,
    sqlite::{self, SCRATCH_FILE},
    staged::StagedSpool,
    undone, validate,
};
use crate::{
    Location, Store, StoreError, StoreLock,
    db::{
        disk::{
            Scratch, beside, create_private, file_error, folder_of, remove_if_present, run_blocking,
        },
        spool_files::{entry_path, unpack_embedded_entries},
    },
    number,
};

/// A scratch database and staged spool entries, which are deleted on drop.
#[derive(Debug)]
pub struct Restoration {
    store: PathBuf,
    spool: StagedSpool,
    scratch: Scratch,
    /// `None` for a dry run.
    lock: Option<StoreLock>,
}

impl Restoration {
    /// Begins a restore, and locks the store. `spool_dir` is `uploads.spool_dir`.
    pub async fn begin(store: &Path, spool_dir: Option<&Path>) -> Result<Self, StoreError> {
        let lock = StoreLock::take(store).await?;
        let scratch = scratch_beside(store)?;
        let spool = StagedSpool::create(store, spool_dir, None)?;
        Ok(Self { store: store.to_owned(), spool, scratch, lock: Some(lock) })
    }

    /// Begins a dry run, which cannot be committed. A control plane may be running.
    pub async fn rehearse(store: &Path, spool_dir: Option<&Path>) -> Result<Self, StoreError> {
        let folder = folder_of(store);
        let parent = if folder.is_dir() { folder.to_owned() } else { std::env::temp_dir() };
        let scratch = run_blocking(move || Scratch::create(&parent)).await?;
        let spool = StagedSpool::create(store, spool_dir, Some(scratch.path()))?;
        Ok(Self { store: store.to_owned(), spool, scratch, lock: None })
    }

    /// Creates the scratch database as an empty file, for the caller to fill and close. Calling it again discards the content.
    pub fn create_file(&self) -> Result<File, StoreError> {
        for suffix in ["", "-wal", "-shm", "-journal"] {
            remove_if_present(&beside(&self.path(), suffix))?;
        }
        create_private(&self.path())
    }

    /// Checks the integrity of the scratch database, migrates it, and stages the pending bytes that it contains.
    pub async fn open(&self) -> Result<Store, StoreError> {
        let path = self.path();
        validate::check_header(&path)?;
        validate::check_content(&path).boxed().await?;
        let restored = Store::open(&Location::File(path)).boxed().await?;
        unpack_embedded_entries(&restored, self.spool.staging_directory()).boxed().await?;
        Ok(restored)
    }

    /// Returns whether an entry is in the spool, or was set aside and will return to it.
    pub fn has_spool_entry(&self, name: &str) -> bool {
        self.spool.has_entry(name)
    }

    /// Creates a staged spool entry for the caller to fill.
    pub fn create_spool_entry(&self, name: &str) -> Result<File, StoreError> {
        create_private(&entry_path(self.spool.staging_directory(), name)?)
    }

    /// Describes the changes that the existing database has, but the committed state of `restored` lacks.
    ///
    /// The result is empty if the existing database is missing, unreadable or of another lineage.
    pub async fn compare(&self, restored: &Store) -> Result<Vec<String>, StoreError> {
        let restored = restored.location.file()?;
        Ok(compare::describe_losses(&self.store, restored).boxed().await.unwrap_or_default())
    }

    /// Closes `restored`, and installs it with its spool entries. Returns the new path of the previous database.
    ///
    /// The new epoch exceeds those of both databases, and is at least `least_epoch`.
    pub async fn commit(
        self,
        restored: Store,
        least_epoch: u64,
    ) -> Result<Option<PathBuf>, StoreError> {
        if self.lock.is_none() {
            return Err(file_error(&self.store)(io::Error::other("a dry run cannot replace it")));
        }
        undone::reserve_version_numbers(&self.store, &restored).boxed().await?;
        let least_epoch = least_epoch.max(next_epoch(&self.store).boxed().await);
        restored.raise_epoch(least_epoch).boxed().await?;
        let identity = self.spool.adopt(&restored).boxed().await?;
        let needed = restored.expected_spool_entries().await?;
        let needed = Vec::from_iter(needed.into_iter().map(|(name, _)| name));
        restored.close().await;
        install::checkpoint_both(&self.path(), &self.store).boxed().await?;
        // The task owns the lock and the scratch files, so cancellation cannot interrupt it.
        run_blocking(move || {
            self.spool.install(identity.as_deref(), &needed)?;
            install::replace(&self.path(), &self.store)
        })
        .await
    }

    pub(super) fn path(&self) -> PathBuf {
        self.scratch.path().join(SCRATCH_FILE)
    }
}

/// Returns an epoch above that of the existing database, or 0 if it is missing or unreadable.
async fn next_epoch(store: &Path) -> u64 {
    match read_epoch(store).await {
        Ok(epoch) => epoch.saturating_add(1),
        Err(_) if !store.exists() => 0,
        Err(error) => {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot read the log epoch of the database being replaced; the new epoch is based on the \
                 system clock, so make sure that the clock is correct"
            );
            0
        }
    }
}

async fn read_epoch(store: &Path) -> Result<u64, StoreError> {
    let mut connection = sqlite::inspect(store).await?;
    let epoch =
        sqlx::query_scalar::<_, i64>("SELECT epoch FROM head").fetch_one(&mut connection).await;
    connection.close().await?;
    Ok(number(epoch?))
}
