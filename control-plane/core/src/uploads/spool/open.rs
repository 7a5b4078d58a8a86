//! Opening the spool: the choice of its backend, and the checks at startup.

use std::{fs, io, path::Path, sync::Arc};

use wcdn_config::Uploads;
use wcdn_store::{
    Location, Store,
    db::spool_files::{spool_directory, unpack_embedded_entries},
};

use super::{
    Spool, SpoolBackend, SpoolError,
    folder::{DirectorySpool, create_directory, spool_error},
    identity,
    reserve::Reserve,
    restored::marker_path,
    rows::TableSpool,
    shared::SharedDirectory,
};

#[wcdn_boxed::boxed]
impl Spool {
    /// Opens the spool of a store. Must be called before any upload starts.
    ///
    /// # Errors
    /// If the directory cannot be created, read or written, is not the one that the database has recorded, or the database does
    /// not respond.
    pub async fn open(config: &Uploads, location: &Location, store: &Store) -> io::Result<Self> {
        let (directory, max_bytes) = (config.spool_dir.as_deref(), config.max_spool.bytes());
        match location.file() {
            Ok(file) => {
                Self::open_exclusive(&spool_directory(file), directory, max_bytes, store).await
            }
            Err(_) => Self::open_shared(directory, max_bytes, store).await,
        }
    }

    fn new(
        backend: SpoolBackend,
        shared: Option<(Arc<SharedDirectory>, SpoolBackend)>,
        max_bytes: u64,
        store: &Store,
    ) -> Self {
        Self {
            backend,
            shared,
            store: store.clone(),
            reserve: Arc::new(Reserve::new(max_bytes)),
            ignores_limit: false,
            released: Arc::default(),
        }
    }

    /// Opens the spool of a SQLite store, which only this process uses.
    async fn open_exclusive(
        default: &Path,
        directory: Option<&Path>,
        max_bytes: u64,
        store: &Store,
    ) -> io::Result<Self> {
        let path = directory.unwrap_or(default);
        let is_default = path == default
            || fs::canonicalize(path).is_ok_and(|it| fs::canonicalize(default).ok() == Some(it));
        let previous_marker = marker_path(default);
        // Reconciliation with the wrong directory would mark every pending upload as lost.
        if directory.is_some() || identity::recorded(store).await?.is_some() {
            identity::claim(store, path, is_default).await?;
            // The entries that move here keep their marker. Without one, leftovers are set aside instead of erased.
            if !marker_path(path).exists() {
                drop(fs::copy(&previous_marker, marker_path(path)));
            }
        }
        create_directory(path).map_err(|it| spool_error(path, &it))?;
        // A backup that was copied into place by hand still contains its pending bytes.
        Box::pin(unpack_embedded_entries(store, path)).await.map_err(io::Error::other)?;
        let folder = DirectorySpool::open(path, max_bytes).map_err(|it| spool_error(path, &it))?;
        if !is_default && default.is_dir() {
            folder.move_entries_from(default).map_err(|it| spool_error(default, &it))?;
        }
        let folder = Arc::new(folder);
        let backend = SpoolBackend::Folder(Arc::clone(&folder));
        let spool = Self::new(backend, None, max_bytes, store);
        spool.reconcile(&folder).await.map_err(io::Error::other)?;
        Ok(spool)
    }

    /// Opens the spool of a database server. Other control planes may be writing to it, so no entry is deleted, and lost
    /// entries are left to the publishing worker and to [`Self::fail_lost_uploads`].
    async fn open_shared(
        directory: Option<&Path>,
        max_bytes: u64,
        store: &Store,
    ) -> io::Result<Self> {
        let table = SpoolBackend::Table(Arc::new(TableSpool::new(store.clone(), max_bytes)));
        let Some(path) = directory else {
            return match identity::recorded(store).await? {
                Some(recorded) => Err(identity::not_configured(&recorded)),
                None => Ok(Self::new(table, None, max_bytes, store)),
            };
        };
        let identity = identity::claim(store, path, false).await?;
        let folder = DirectorySpool::open(path, max_bytes).map_err(|it| spool_error(path, &it))?;
        let (files, folder) = (folder.list_files()?, Arc::new(folder));
        let shared = SharedDirectory::new(store.clone(), Arc::clone(&folder), identity);
        shared.recount_usage(&files).await.map_err(io::Error::other)?;
        let (backend, shared) = (SpoolBackend::Folder(folder), Some((Arc::new(shared), table)));
        let spool = Self::new(backend, shared, max_bytes, store);
        spool.bring_back_needed_entries().await.map_err(io::Error::other)?;
        Box::pin(spool.check_for_restore()).await.map_err(io::Error::other)?;
        Ok(spool)
    }

    /// Reconciles the database with the directory. One may have been restored without the other, and a killed process
    /// may have left files behind.
    async fn reconcile(&self, folder: &DirectorySpool) -> Result<(), SpoolError> {
        self.bring_back_needed_entries().await?;
        let on_disk = folder.list_files()?.into_iter().collect();
        let gone = self.store.in_time(self.store.reconcile_spool(&on_disk)).await?;
        if gone > 0 {
            tracing::warn!(
                gone,
                "uploads were lost from the spool before they were stored on Walrus; upload the files again"
            );
        }
        self.remove_orphans(u64::MAX).await
    }
}
