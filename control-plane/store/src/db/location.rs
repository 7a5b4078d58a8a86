//! Where a store is, and how it is connected to.

#[cfg(test)]
mod formats;
mod server;
mod spool_storage;
mod upgrade;

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use sqlx::{
    AnyConnection, AnyPool, Connection as _, Executor as _, SqlSafeStr as _,
    any::{AnyConnectOptions, AnyPoolOptions},
    migrate::{Migration, MigrationType, Migrator},
};
use wcdn_config as config;
use wcdn_daemon::secret::Secret;

pub(crate) use self::server::Server;
use super::{
    lock::{create_folder, own},
    migrations,
};
use crate::{StoreError, StoreLock};

/// What the migrations and statements need of PostgreSQL so that they are the same for both: a type, and
/// the function that SQLite has for the time, by the server's clock.
const PRELUDE: &str = "CREATE DOMAIN blob AS bytea; \
    CREATE FUNCTION unixepoch(TEXT) RETURNS DOUBLE PRECISION VOLATILE LANGUAGE sql \
    AS 'SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) AS DOUBLE PRECISION)'";

/// How long a caller waits for a connection to a file.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a transaction with a file may take; a disk that hangs is not helped by giving up early.
const PATIENCE: Duration = Duration::from_secs(60);

/// Connections that read a file.
const READERS: u32 = 8;

/// Further connections, for edges' lookups.
const EDGE_READERS: u32 = 4;

/// What was acknowledged survives a loss of power; readers do not wait for the writer. Deleted keys are overwritten.
const WRITES: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; \
    PRAGMA temp_store = MEMORY; PRAGMA busy_timeout = 5000";

/// What a large statement sorts, or may have to undo, lies in memory: a container may have no folder to write to but that of
/// the store.
const READS: &str = "PRAGMA temp_store = MEMORY; PRAGMA busy_timeout = 5000";

/// Where a store is.
#[derive(Debug, Clone)]
pub enum Location {
    /// A SQLite file.
    File(PathBuf),
    /// A PostgreSQL database.
    Server(Arc<Server>),
}

/// Connections that write, and connections that read.
#[derive(Debug)]
pub struct Pools {
    pub(crate) writer: AnyPool,
    pub(crate) readers: AnyPool,
    pub(crate) edge_readers: AnyPool,
}

impl Pools {
    /// Closes every connection.
    pub async fn close(&self) {
        self.edge_readers.close().await;
        self.readers.close().await;
        self.writer.close().await;
    }
}

impl Location {
    /// Where the configuration says.
    ///
    /// # Errors
    /// If the file with the password cannot be read.
    pub fn of(config: &config::Store) -> Result<Self, StoreError> {
        let Some(url) = config.url.clone() else { return Ok(Self::File(config.path.clone())) };
        let password = config.password_file.as_deref().map(Secret::read).transpose()?;
        Ok(Self::Server(Arc::new(Server::new(config, url, password))))
    }

    /// The right to serve from it, where only one process may.
    pub async fn lock(&self) -> Result<Option<StoreLock>, StoreError> {
        match self {
            Self::File(path) => StoreLock::take(path).await.map(Some),
            Self::Server(_) => Ok(None),
        }
    }

    /// Whether others may serve from it at the same time.
    pub fn is_shared(&self) -> bool {
        matches!(self, Self::Server(_))
    }

    /// How long a transaction may take, until what became of it is not known.
    pub fn patience(&self) -> Duration {
        match self {
            Self::File(_) => PATIENCE,
            Self::Server(server) => server.patience(),
        }
    }

    /// Its file.
    ///
    /// # Errors
    /// If it has none, since there are other programs for that.
    pub fn file(&self) -> Result<&Path, StoreError> {
        match self {
            Self::File(path) => Ok(path),
            Self::Server(_) => Err(StoreError::NoFile { place: self.to_string() }),
        }
    }

    /// Connects, and brings the tables up to date.
    pub async fn open(&self) -> Result<Pools, StoreError> {
        sqlx::any::install_default_drivers();
        let opened = async {
            match self {
                Self::File(path) => {
                    let pools = open_file(path).await?;
                    Ok((self.migrate(&mut *pools.writer.acquire().await?).await, pools))
                }
                Self::Server(server) => {
                    let mut connection = server.seek().await?;
                    let migrated = self.migrate(&mut connection).await;
                    if migrated.is_ok() {
                        spool_storage::disable_compression(&mut connection).await;
                    }
                    connection.close().await?;
                    Ok((migrated, server.pools()?))
                }
            }
        };
        let (migrated, pools) =
            opened.await.map_err(|cause| StoreError::Open { place: self.to_string(), cause })?;
        migrated.map(|()| pools)
    }

    async fn migrate(&self, connection: &mut AnyConnection) -> Result<(), StoreError> {
        let result = if self.is_shared() {
            upgrade::migrate(connection, self.migrations()).await
        } else {
            let mut all = Migrator::with_migrations(self.migrations());
            // A later version may have added to the tables what this one does not need.
            all.set_ignore_missing(true);
            all.run_direct(None, connection, false).await
        };
        result.map_err(|cause| StoreError::Migrate { place: self.to_string(), cause })
    }

    fn migrations(&self) -> Vec<Migration> {
        let kind = MigrationType::Simple;
        let first = Migration::new(0, "postgres".into(), kind, PRELUDE.into_sql_str(), false);
        self.is_shared().then_some(first).into_iter().chain(migrations::all()).collect()
    }
}

async fn open_file(path: &Path) -> Result<Pools, sqlx::Error> {
    create_folder(path).map_err(|error| sqlx::Error::Configuration(Box::new(error)))?;
    own(path)?;
    let pool = |most, settings: &'static str| {
        let pool = AnyPoolOptions::new().max_connections(most).acquire_timeout(ACQUIRE_TIMEOUT);
        pool.after_connect(move |connection, _| {
            Box::pin(async move { connection.execute(settings).await.map(drop) })
        })
    };
    let writer = pool(1, WRITES).connect_with(file_options(path, "rwc")?).await?;
    let readers = pool(READERS, READS).connect_lazy_with(file_options(path, "ro")?);
    let edge_readers = pool(EDGE_READERS, READS).connect_lazy_with(file_options(path, "ro")?);
    Ok(Pools { writer, readers, edge_readers })
}

/// A path has characters that mean something in URLs, and dots that they would resolve.
fn file_options(path: &Path, mode: &str) -> Result<AnyConnectOptions, sqlx::Error> {
    let encoded = config::url_encode(path.as_os_str().as_encoded_bytes());
    format!("sqlite:{encoded}?mode={mode}").parse()
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(f),
            Self::Server(server) => server.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn sqlite_keeps_temporary_data_in_memory() {
        /// `MEMORY`, as the pragma tells it.
        const IN_MEMORY: i64 = 2;
        let home = tempfile::tempdir().unwrap();
        let pools = Location::File(home.path().join("store.db")).open().await.unwrap();
        for pool in [&pools.writer, &pools.readers] {
            let kept: i64 = sqlx::query_scalar("PRAGMA temp_store").fetch_one(pool).await.unwrap();
            assert_eq!(kept, IN_MEMORY);
        }
    }
}
