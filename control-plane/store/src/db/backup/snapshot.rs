//! Verified copies of a SQLite store that may be in use.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::future::BoxFuture;
use sqlx::{Connection as _, SqliteConnection};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{
    pacing::{copy_gradually, shrink_gradually},
    pinned::PinnedSpool,
    scratch_beside,
    sqlite::{self, SCRATCH_FILE, or_empty},
};
use crate::{
    StoreError,
    db::{
        disk::{Scratch, file_error, length_of, run_blocking},
        spool_files::spool_directory,
    },
    number,
};

/// Interval at which new spool entries are linked while the copy starts.
const PIN_INTERVAL: Duration = Duration::from_millis(5);

/// A connection from which one snapshot can be taken.
#[derive(Debug)]
pub struct SnapshotSource {
    store: PathBuf,
    connection: SqliteConnection,
}

/// A copy of the database, and access to the pending bytes that it refers to. It is deleted on drop.
#[derive(Debug)]
pub struct Snapshot {
    /// The log epoch.
    pub epoch: u64,
    /// The copy has the changes of all catalog segments up to this number.
    pub started_segment: u64,
    /// The number of files in all vaults.
    pub files: u64,
    /// The sorted names of the entries of pending and retained files. Unfinished uploads are omitted.
    pub spool_entries: Vec<String>,
    scratch: Scratch,
    spool: PinnedSpool,
}

impl SnapshotSource {
    /// Opens the connection. Its thread, which does all work on the database, inherits the priority of the calling thread.
    pub async fn connect(store: &Path) -> Result<Self, StoreError> {
        store.metadata().map_err(file_error(store))?;
        // The copy inherits `synchronous`. A read-only connection never checkpoints, so the setting cannot affect the store.
        let options = sqlite::options(store).read_only(true).pragma("synchronous", "OFF");
        Ok(Self { store: store.to_owned(), connection: sqlite::connect(options).await? })
    }

    /// Copies the database to a scratch file next to it, and checks the copy's integrity. The file is not durable.
    pub async fn take(self) -> Result<Snapshot, StoreError> {
        let store = self.store.clone();
        let scratch = run_blocking(move || scratch_beside(&store)).await?;
        self.take_into(scratch).await
    }

    pub(super) fn take_into(
        mut self,
        scratch: Scratch,
    ) -> BoxFuture<'static, Result<Snapshot, StoreError>> {
        Box::pin(async move {
            let path = scratch.path().join(SCRATCH_FILE);
            let spool = Box::pin(self.copy(&path)).await?;
            sqlite::attach_copy(&mut self.connection, &path).await?;
            self.check_copy().await?;
            let snapshot = Snapshot {
                epoch: self.read_number("SELECT epoch FROM copy.head").await?,
                started_segment: self
                    .read_number("SELECT started_segment FROM copy.backup_state")
                    .await?,
                files: self.read_number("SELECT COALESCE(SUM(files), 0) FROM copy.vaults").await?,
                spool_entries: self.read_spool_entries().await?,
                scratch,
                spool,
            };
            self.connection.close().await?;
            Ok(snapshot)
        })
    }

    /// Copies the database, and links the spool entries that exist when its read transaction begins.
    async fn copy(&mut self, to: &Path) -> Result<PinnedSpool, StoreError> {
        let configured = self.read_texts("SELECT path FROM spool_directory").await?;
        let mut directories = Vec::from_iter(configured.into_iter().map(PathBuf::from));
        directories.push(spool_directory(&self.store));
        let spool = PinnedSpool::pin(directories).await?;
        let finished = CancellationToken::new();
        let copy = async {
            let copied = copy_gradually(&mut self.connection, to).await;
            finished.cancel();
            copied
        };
        let (copied, spool) = tokio::join!(copy, pin_until_started(spool, to, &finished));
        copied.and(spool)
    }

    async fn check_copy(&mut self) -> Result<(), StoreError> {
        // In KiB. The check reads indexes in random order.
        sqlx::query("PRAGMA copy.cache_size = -4096").execute(&mut self.connection).await?;
        let result = self.read_texts("PRAGMA copy.integrity_check(1)").await?.concat();
        if result == "ok" {
            return Ok(());
        }
        let problem = result.replace('\n', " ");
        let message = format!(
            "its copy is corrupt ({problem}); check the disk, and keep your earlier backups"
        );
        Err(file_error(&self.store)(io::Error::new(io::ErrorKind::InvalidData, message)))
    }

    async fn read_spool_entries(&mut self) -> Result<Vec<String>, StoreError> {
        let mut names = self.read_texts("SELECT spool FROM copy.blobs WHERE spool <> ''").await?;
        names
            .extend(self.read_texts("SELECT retained FROM copy.blobs WHERE retained <> ''").await?);
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    async fn read_number(&mut self, select: &'static str) -> Result<u64, StoreError> {
        let value = sqlx::query_scalar::<_, i64>(select).fetch_optional(&mut self.connection).await;
        Ok(or_empty(value)?.map_or(0, number))
    }

    async fn read_texts(&mut self, select: &'static str) -> Result<Vec<String>, StoreError> {
        Ok(or_empty(sqlx::query_scalar::<_, String>(select).fetch_all(&mut self.connection).await)?)
    }
}

impl Snapshot {
    /// Opens the copy of the database.
    pub fn open(&self) -> Result<File, StoreError> {
        let path = self.path();
        File::open(&path).map_err(file_error(&path))
    }

    /// Opens one of [`Self::spool_entries`], even if it has left the spool since. Returns `None` if it was already lost.
    pub fn open_spool_entry(&self, name: &str) -> Result<Option<File>, StoreError> {
        self.spool.open(name)
    }

    /// Deletes the copy slowly enough not to delay commits. This blocks for several seconds per GiB.
    pub fn delete_gradually(self) {
        // Dropping the snapshot deletes whatever is left, and logs a failure.
        drop(shrink_gradually(&self.path()));
    }

    pub(super) fn path(&self) -> PathBuf {
        self.scratch.path().join(SCRATCH_FILE)
    }
}

/// Links new entries until the copy has its first bytes. It cannot refer to an entry that is created after that.
async fn pin_until_started(
    mut spool: PinnedSpool,
    copy: &Path,
    finished: &CancellationToken,
) -> Result<PinnedSpool, StoreError> {
    loop {
        let is_finished = timeout(PIN_INTERVAL, finished.cancelled()).await.is_ok();
        let has_started = is_finished || length_of(copy) > Some(0);
        spool = spool.pin_new_entries().await?;
        if has_started {
            return Ok(spool);
        }
    }
}
