//! The identity file of a spool directory. Its content is recorded in the database, so a control plane notices a directory that
//! is not mounted, is not the one that other control planes use, or belongs to another database.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use wcdn_store::{
    Store,
    db::spool_files::{IDENTITY_FILE, new_identity},
    uploads::SpoolDirectory,
};

use super::folder::{create_directory, spool_error};

/// Checks that `path` is the recorded directory. If none is recorded, it becomes the database's directory; it must then be empty,
/// unless `is_default` says that it is the spool already.
pub(super) async fn claim(
    store: &Store,
    path: &Path,
    is_default: bool,
) -> io::Result<SpoolDirectory> {
    let id = match recorded(store).await? {
        Some(recorded) => verify(path, &recorded).map(|()| recorded.id)?,
        None => {
            let prefix = store.in_time(store.lineage_id()).await;
            read_or_create(path, &prefix.map_err(io::Error::other)?, is_default)?
        }
    };
    let directory = SpoolDirectory { id, path: std::path::absolute(path)?.display().to_string() };
    if !store.record_spool_directory(&directory).await.map_err(io::Error::other)? {
        // Another control plane has just recorded its own directory.
        let other = recorded(store).await?.unwrap_or_else(|| directory.clone());
        return Err(mismatch(path, &other));
    }
    Ok(directory)
}

/// Returns the directory that the database has recorded.
pub(super) async fn recorded(store: &Store) -> io::Result<Option<SpoolDirectory>> {
    store.in_time(store.spool_directory()).await.map_err(io::Error::other)
}

/// Checks that the identity file in `path` is that of the recorded directory.
pub(super) fn verify(path: &Path, recorded: &SpoolDirectory) -> io::Result<()> {
    let file = path.join(IDENTITY_FILE);
    match fs::read_to_string(&file) {
        Ok(id) if id.trim() == recorded.id => Ok(()),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(spool_error(&file, &error)),
        Ok(_) | Err(_) => Err(mismatch(path, recorded)),
    }
}

/// Returns the error for a control plane on PostgreSQL that lacks the setting which the others have.
pub(super) fn not_configured(SpoolDirectory { path, .. }: &SpoolDirectory) -> io::Error {
    io::Error::other(format!(
        "uploads.spool_dir is not set, but this database keeps its pending uploads in the directory {path}; set \
         uploads.spool_dir to that directory. To stop using it, stop all control planes, check that it contains \
         only files named wcdn-spool-*, and run `DELETE FROM spool_directory` in the database"
    ))
}

fn mismatch(path: &Path, SpoolDirectory { id, path: last_path }: &SpoolDirectory) -> io::Error {
    let file = path.join(IDENTITY_FILE);
    io::Error::other(format!(
        "{} is not the directory that holds this database's pending uploads, which was last seen at {last_path}: its \
         file {IDENTITY_FILE} is missing or has another ID. Mount that directory on every control plane and set \
         uploads.spool_dir to it, or copy all of its files here. If it is lost for good, continue without its \
         uploads by running `echo {id} > {}` in an empty directory",
        path.display(),
        file.display(),
    ))
}

/// Returns the ID of a directory that the database has no record of, and assigns one if it has none.
fn read_or_create(path: &Path, prefix: &str, is_default: bool) -> io::Result<String> {
    let identity = path.join(IDENTITY_FILE);
    let failed = |error| spool_error(path, &error);
    create_directory(path).map_err(failed)?;
    // The root of a volume has a subdirectory, lost+found.
    let has_files = fs::read_dir(path).map_err(failed)?.flatten().any(|it| it.path().is_file());
    if has_files && !is_default && !identity.exists() {
        return Err(io::Error::other(format!(
            "uploads.spool_dir is {}, which contains other files; use an empty directory, because unknown files in the \
             spool are deleted",
            path.display()
        )));
    }
    let create = || {
        let mut options = OpenOptions::new();
        let mut file = options.read(true).append(true).create(true).mode(0o600).open(&identity)?;
        // Control planes may start together. This also fails early on a file system without locks.
        file.lock()?;
        let mut id = String::new();
        if file.read_to_string(&mut id)? == 0 {
            id = format!("{}\n", new_identity(prefix));
            file.write_all(id.as_bytes())?;
            file.sync_all()?;
            File::open(path)?.sync_all()?;
        }
        Ok(id.trim().to_owned())
    };
    let id = create().map_err(failed)?;
    // With the right prefix, the database was restored from a backup that is older than the directory.
    if !id.starts_with(prefix) {
        return Err(io::Error::other(format!(
            "uploads.spool_dir is {}, which belongs to another database; restore that database, use an empty directory, or \
             delete all files in this one if that database is no longer used",
            path.display()
        )));
    }
    Ok(id)
}
