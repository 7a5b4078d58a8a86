//! The control plane's data model and SQL, with one module per feature. The database is a SQLite file, or a PostgreSQL database that
//! several control planes share.
//!
//! One set of statements serves both, and so do the tests: `$1` placeholders (`db::statement` writes bare ones
//! for SQLite); BIGINT, TEXT and BLOB (a name for `bytea` that is given on PostgreSQL before the
//! migrations run) and no other types; upserts by `ON CONFLICT`; columns by name and never `*`, which a
//! later version may widen. Of SQLite one connection writes, in transactions that begin as writers (a
//! reader that becomes one fails at once if another wrote meanwhile); a few others read. Of PostgreSQL
//! several write, and whoever writes the log locks its head first, so that positions are in the order of
//! commits.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

pub mod alerts;
pub mod analytics;
pub mod audit;
pub mod backups;
pub mod base32;
pub mod catalog;
pub mod db;
pub mod domains;
mod explain;
pub mod files;
pub mod fleet;
pub mod follows;
pub mod id_index;
pub mod imports;
pub mod jobs;
pub mod keep_warm;
pub mod keys;
pub mod log;
pub mod members;
pub mod origins;
pub mod publishing;
pub mod purge;
pub mod revision;
pub mod s3;
pub use wcdn_crypto::sealing;
mod settings;
pub mod sign_in;
pub mod signed_urls;
pub mod sites;
pub mod tenants;
pub mod uploads;
pub mod validate;
pub mod vaults;
pub mod walrus_sites;
pub mod webhooks;

use std::{
    io,
    path::PathBuf,
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use futures_util::future::BoxFuture;
use sqlx::{Any, AnyConnection, AnyPool, Transaction};
use tokio::{sync::Mutex, time::timeout};
use wcdn_daemon::{fair::FairSemaphore, secret::SecretError};
use wcdn_proto::Position;

pub use self::db::{
    location::Location,
    lock::{StoreLock, create_folder},
};
use self::{
    db::{
        lineage::LogHeadQueries,
        location::Pools,
        to_postgres,
        transaction::Outcome::{Commit, Rollback},
    },
    purge::hooks,
};

/// A transaction on either database.
pub(crate) type Tx = Transaction<'static, Any>;

/// Rows of one statement; SQLite takes 32,766 values, PostgreSQL 65,535.
const ROWS: usize = 1_000;

/// An open store. Clones share it.
#[derive(Debug, Clone)]
pub struct Store {
    location: Location,
    /// By which others know whose commit it was.
    teller: u64,
    pub writer: AnyPool,
    pub readers: AnyPool,
    edge_readers: AnyPool,
    read_slots: FairSemaphore,
    traffic: Arc<analytics::TrafficWriteQueue>,
    head_queries: LogHeadQueries,
    /// Held while this process moves queued audit entries into the chain.
    chaining: Arc<Mutex<()>>,
    puts: Arc<s3::put::PutQueue>,
}

/// The end of the log, and what is known of it at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct End {
    head: Position,
    /// By the database's clock: Unix time in milliseconds.
    now_ms: u64,
    /// The history of the database that the log belongs to; empty if it was never noted.
    lineage: String,
    /// The one that this is.
    present: String,
}

/// Why a store cannot be opened, read or written.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The database says no.
    #[error("database error")]
    Database(#[from] sqlx::Error),
    /// It cannot be connected to.
    #[error("cannot open {place}; check that it exists and that this user can write to it")]
    Open {
        /// The file, or the URL without its password.
        place: String,
        /// What the database said.
        #[source]
        cause: sqlx::Error,
    },
    /// The password cannot be read.
    #[error("cannot read the database password")]
    Password(#[from] SecretError),
    /// It is of a later version, or damaged.
    #[error(
        "cannot use the database {place}; it is corrupt, was created by a newer version, or was \
         restored over a newer database instead of into an empty one"
    )]
    Migrate {
        /// The file, or the URL without its password.
        place: String,
        /// What is wrong.
        #[source]
        cause: sqlx::migrate::MigrateError,
    },
    /// Copies are made of files.
    #[error(
        "{place} is not an SQLite file; back it up with pg_dump (see docs/operations/backup.md)"
    )]
    NoFile {
        /// The URL without its password.
        place: String,
    },
    /// The system says no.
    #[error("cannot use {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// What the system said.
        #[source]
        cause: io::Error,
    },
    /// Another process serves from it.
    #[error(
        "another process is using {}; stop that process first, or use PostgreSQL (store.url) to run several \
         control planes",
        path.display()
    )]
    Claimed {
        /// The store.
        path: PathBuf,
    },
    /// What is stored makes no sense.
    #[error("the database contains corrupt data: {what}")]
    Damaged {
        /// What is damaged.
        what: &'static str,
    },
    /// The database was brought back, or another server was promoted: it may lack what was acknowledged.
    #[error(
        "the database was restored or failed over and may have lost recent changes, so the control plane must \
         start a new event log"
    )]
    Replaced,
    /// Another control plane has taken over what only one may do.
    #[error("another control plane has taken over the {job} job")]
    Superseded {
        /// What.
        job: &'static str,
    },
    /// It took too long.
    #[error("the database request timed out")]
    Overdue,
}

impl StoreError {
    /// Whether the server is not there yet, or not ready: then it may come.
    #[doc(hidden)]
    pub fn is_absence(&self) -> bool {
        /// What PostgreSQL says while it starts or stops.
        const STARTING: &str = "57P03";
        let Self::Open { cause, .. } = self else { return false };
        match cause {
            sqlx::Error::Io(_) | sqlx::Error::PoolTimedOut => true,
            sqlx::Error::Database(error) => error.code().is_some_and(|code| code == STARTING),
            _ => false,
        }
    }
}

impl Store {
    /// Connects to a store, or creates it, and brings its tables up to date.
    pub async fn open(location: &Location) -> Result<Self, StoreError> {
        let pools = location.open().await?;
        let store = Self::with_pools(location, pools).await?;
        store.begin_log().await?;
        Ok(store)
    }

    /// Builds a store without writing to the database.
    async fn with_pools(location: &Location, pools: Pools) -> Result<Self, StoreError> {
        let Pools { writer, readers, edge_readers } = pools;
        let (teller, traffic) = (rand::random(), Arc::default());
        to_postgres::reject_incomplete_migration(location, &writer).await?;
        let head_queries = LogHeadQueries::probe(location, &writer).await?;
        Ok(Self {
            location: location.clone(),
            teller,
            writer,
            read_slots: db::read_shares::read_slots(&readers),
            readers,
            edge_readers,
            traffic,
            head_queries,
            chaining: Arc::default(),
            puts: Arc::default(),
        })
    }

    /// Gives a new store its epoch and its secrets, and one that was brought back a new epoch.
    async fn begin_log(&self) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        sqlx::query(
            "INSERT INTO head (one, epoch, seq) \
             VALUES (1, CAST(unixepoch('subsec') * 1000 AS BIGINT), 0) ON CONFLICT DO NOTHING",
        )
        .execute(&mut *tx)
        .await?;
        sqlx::query(
            "INSERT INTO checkpoint (one, seq, floor_seq) VALUES (1, 0, 0) ON CONFLICT DO NOTHING",
        )
        .execute(&mut *tx)
        .await?;
        sqlx::query(
            "INSERT INTO origin_notes (one, revision) VALUES (1, 0) ON CONFLICT DO NOTHING",
        )
        .execute(&mut *tx)
        .await?;
        keys::begin(&mut tx).await?;
        audit::begin(&mut tx).await?;
        hooks::begin(&mut tx).await?;
        tx.commit().await?;
        self.accept_failover(Position::ORIGIN).await?;
        match self.write_log().await {
            Err(StoreError::Replaced) => {
                let head = self.raise_if_replaced(Position::ORIGIN).await?;
                tracing::warn!(
                    epoch = head.epoch,
                    "the database was restored; starting a new log epoch"
                );
                Ok(())
            }
            Err(error) => Err(error),
            Ok((mut tx, end)) => {
                sqlx::query("UPDATE head SET lineage = $1")
                    .bind(end.present)
                    .execute(&mut *tx)
                    .await?;
                Ok(tx.commit().await?)
            }
        }
    }

    /// Begins a write transaction that has no timeout, fencing or retry. Store methods use `Store::transaction`, which adds them.
    pub fn write(&self) -> BoxFuture<'_, Result<Tx, sqlx::Error>> {
        Box::pin(self.writer.begin_with(match self.location {
            Location::File(_) => "BEGIN IMMEDIATE",
            // Whatever the server's default is: transactions wait for each other, and go on.
            Location::Server(_) => "BEGIN ISOLATION LEVEL READ COMMITTED",
        }))
    }

    /// Begins a transaction that writes the log; until it ends nobody else does. Says where the log
    /// ends.
    ///
    /// # Errors
    /// [`StoreError::Replaced`], if the log belongs to another history of the database.
    async fn write_log(&self) -> Result<(Tx, End), StoreError> {
        let (tx, end) = self.lock_log().await?;
        end.check()?;
        Ok((tx, end))
    }

    /// The same, whichever history this is.
    pub async fn lock_log(&self) -> Result<(Tx, End), StoreError> {
        let mut tx = self.write().await?;
        let end = sqlx::query_as(self.head_queries.locking_query()).fetch_one(&mut *tx).await?;
        Ok((tx, End::of(end)))
    }

    /// Where the log ends.
    async fn look_at_end(&self, connection: &mut AnyConnection) -> Result<End, StoreError> {
        let end = End::of(
            sqlx::query_as(self.head_queries.non_locking_query()).fetch_one(connection).await?,
        );
        end.check()?;
        Ok(end)
    }

    /// Begins a transaction whose reads all see the store as it is at one moment.
    fn read_at_once(&self) -> BoxFuture<'_, Result<Tx, sqlx::Error>> {
        Box::pin(self.readers.begin_with(match self.location {
            Location::File(_) => "BEGIN",
            Location::Server(_) => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
        }))
    }

    /// Whether others may write it at the same time.
    pub fn is_shared(&self) -> bool {
        self.location.is_shared()
    }

    /// Does this, unless it takes longer than a transaction may.
    ///
    /// In a box, as all that nearly every call awaits: the compiler proves of each future, many times over, that all those within
    /// it are `Send`, and stops at boxes.
    pub fn in_time<'a, T>(
        &self,
        work: impl Future<Output = Result<T, StoreError>> + Send + 'a,
    ) -> BoxFuture<'a, Result<T, StoreError>> {
        let patience = self.location.patience();
        Box::pin(async move { timeout(patience, work).await.unwrap_or(Err(StoreError::Overdue)) })
    }

    /// Looks for the primary, if it may be one of several servers.
    pub async fn look_for_primary(&self) {
        let Location::Server(server) = &self.location else { return };
        if let Err(error) = server.look([&self.writer, &self.readers, &self.edge_readers]).await {
            tracing::warn!(store = %self.location, %error, "no writable database server is available");
        }
    }

    /// Ends every connection; what was committed is there.
    pub async fn close(&self) {
        self.edge_readers.close().await;
        self.readers.close().await;
        self.writer.close().await;
    }
}

impl End {
    fn of((epoch, seq, now_ms, lineage, present): (i64, i64, i64, String, String)) -> Self {
        let head = Position { epoch: number(epoch), seq: number(seq) };
        Self { head, now_ms: number(now_ms), lineage, present }
    }

    fn check(&self) -> Result<(), StoreError> {
        let is_same = self.lineage.is_empty() || self.lineage == self.present;
        if is_same { Ok(()) } else { Err(StoreError::Replaced) }
    }
}

/// A number as SQL has it; what is out of range is more than anything stored.
fn sql(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A number that was stored by [`sql`].
fn number(stored: i64) -> u64 {
    u64::try_from(stored).unwrap_or(0)
}

/// Unix time in milliseconds.
pub fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX)
}

// The core crate compiles `fixtures` and `testing` too, so they refer to this crate by name.
#[cfg(test)]
extern crate self as wcdn_store;
#[cfg(test)]
mod fixtures;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
