//! What is done with a store besides serving it.

use std::{
    fs::OpenOptions,
    io::{Read, Write},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use wcdn_config as config;
use wcdn_core::uploads::spool;
use wcdn_proto::{Position, Scopes};
pub use wcdn_store::db::to_postgres::{MigrationError, MigrationReport};
use wcdn_store::{
    Location, Store, StoreError,
    audit::author::Author,
    create_folder,
    db::{backup, to_postgres},
    keys::{
        api_key::ApiKey,
        model::{is_legible, unfit_name},
    },
};

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The store cannot be used.
    #[error("the command failed")]
    Store(#[from] StoreError),
    /// There is none, and no other was named.
    #[error(
        "no database found at {}; pass the control plane's configuration with --config, or run the command in \
         the control plane's working directory",
        path.display()
    )]
    NoStore {
        /// Where it was looked for.
        path: PathBuf,
    },
    /// There is a key of this name.
    #[error("an API key named {name:?} already exists; choose another name")]
    NameTaken {
        /// The name.
        name: String,
    },
    /// It is no name.
    #[error(
        "invalid API key name {name:?}; use 1 to 100 visible characters, and do not mix alphabets (such as \
         Latin and Cyrillic) within a word"
    )]
    Name {
        /// The name.
        name: String,
    },
    /// It would be taken for something else.
    #[error("{name:?} {problem}")]
    Unfit {
        /// The name.
        name: String,
        /// In words that follow it.
        problem: &'static str,
    },
}

/// Makes an API key; a control plane that runs on the same store takes it at once.
///
/// # Errors
/// [`CommandError`].
#[wcdn_boxed::boxed]
pub async fn create_key(
    store: &config::Store,
    name: &str,
    scopes: Scopes,
) -> Result<ApiKey, CommandError> {
    if !is_legible(name) {
        return Err(CommandError::Name { name: name.chars().take(100).collect() });
    }
    if let Some(problem) = unfit_name(name) {
        return Err(CommandError::Unfit { name: name.to_owned(), problem });
    }
    // Whoever names no store, and is in no folder that has one, would get a key that no control plane knows.
    if *store == config::Store::default() && !store.path.exists() {
        return Err(CommandError::NoStore { path: store.path.clone() });
    }
    let store = Store::open(&Location::of(store)?).await?;
    let key = ApiKey::generate();
    let added = store.add_key(name, &key, scopes, &Author::internal("command line")).await;
    store.close().await;
    match added? {
        true => Ok(key),
        false => Err(CommandError::NameTaken { name: name.to_owned() }),
    }
}

/// Writes the first API key beside the store, for its owner alone. Returns where it is.
///
/// # Errors
/// If it cannot be written.
pub fn keep_first_key(store: &config::Store, key: &ApiKey) -> std::io::Result<PathBuf> {
    let path = store.path.with_file_name("first.key");
    create_folder(&path).map_err(std::io::Error::other)?;
    let mut options = OpenOptions::new();
    let mut file = options.write(true).create(true).truncate(true).mode(0o600).open(&path)?;
    writeln!(file, "{}", key.expose())?;
    file.sync_all()?;
    Ok(path)
}

/// Copies a store that is a file to another, also while a control plane runs on it.
///
/// # Errors
/// [`CommandError`].
#[wcdn_boxed::boxed]
pub async fn backup(store: &config::Store, to: &Path) -> Result<(), CommandError> {
    Ok(backup::backup(Location::of(store)?.file()?, to).await?)
}

/// Replaces a store that is a file and not in use by a copy, under a new epoch. Returns where the replaced one is.
///
/// # Errors
/// [`CommandError`].
pub async fn restore(from: &Path, store: &config::Store) -> Result<Option<PathBuf>, CommandError> {
    Ok(backup::restore(from, Location::of(store)?.file()?, None).await?.replaced)
}

/// Writes a copy of an SQLite store, which may be in use, to a stream.
///
/// # Errors
/// [`CommandError`]. The output may then be incomplete.
pub async fn backup_to(
    store: &config::Store,
    output: impl Write + Send + 'static,
) -> Result<(), CommandError> {
    Ok(backup::backup_to(Location::of(store)?.file()?, output).await?)
}

/// Restores like [`restore`], from a stream.
///
/// # Errors
/// [`CommandError`]. A truncated or invalid stream leaves the store unchanged.
pub async fn restore_from(
    input: impl Read + Send + 'static,
    store: &config::Store,
) -> Result<Option<PathBuf>, CommandError> {
    Ok(backup::restore_from(input, Location::of(store)?.file()?, None).await?.replaced)
}

/// Copies the SQLite store at `store.path`, with its spool, to an empty PostgreSQL database. Safe to cancel and to repeat.
///
/// # Errors
/// [`MigrationError`]. The SQLite store remains usable.
#[wcdn_boxed::boxed]
pub async fn migrate(
    store: &config::Store,
    to: &config::StoreUrl,
    password_file: Option<&Path>,
) -> Result<MigrationReport, MigrationError> {
    // An operator may have put the target into the configuration already.
    if let Some(other) = store.url.as_ref().filter(|url| url.to_string() != to.to_string()) {
        return Err(MigrationError::NotSqlite(other.to_string()));
    }
    if to.has_password() && password_file.is_some() {
        return Err(MigrationError::TwoPasswords);
    }
    let url = store.url.as_ref().filter(|_| !to.has_password() && password_file.is_none());
    let target = Location::of(&config::Store {
        url: Some(url.unwrap_or(to).clone()),
        password_file: password_file.or(store.password_file.as_deref()).map(Path::to_owned),
        ..store.clone()
    })?;
    Box::pin(to_postgres::to_postgres(&store.path, &spool::spool_directory(&store.path), &target))
        .await
}

/// Begins a new log in a store that is an older one, since it was copied back by other means than
/// [`restore`]. Returns where it begins.
///
/// # Errors
/// [`CommandError`].
#[wcdn_boxed::boxed]
pub async fn raise_epoch(store: &config::Store, least: u64) -> Result<Position, CommandError> {
    let location = Location::of(store)?;
    let _claim = location.lock().await?;
    let store = Store::open(&location).await?;
    let raised = store.raise_epoch_after_rollback(least).await;
    store.close().await;
    Ok(raised?)
}

/// Marks the uploads that are missing from a shared spool directory as failed, and returns their number. With SQLite, the control
/// plane does this when it starts.
///
/// # Errors
/// If the database or the directory cannot be used.
#[wcdn_boxed::boxed]
pub async fn fail_lost_uploads(config: &config::Config) -> std::io::Result<usize> {
    let location = Location::of(&config.store).map_err(std::io::Error::other)?;
    if !location.is_shared() {
        return Ok(0);
    }
    let store = Store::open(&location).await.map_err(std::io::Error::other)?;
    let reconcile = async {
        // Opening the spool would otherwise record this host's directory, or read the whole table in vain.
        if store.spool_directory().await.map_err(std::io::Error::other)?.is_none() {
            return Ok(0);
        }
        let spool = spool::Spool::open(&config.uploads, &location, &store).await?;
        spool.fail_lost_uploads().await.map_err(std::io::Error::other)
    };
    let failed = Box::pin(reconcile).await;
    store.close().await;
    failed
}
