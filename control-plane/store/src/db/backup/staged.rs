//! The spool's part of a restore: staged entries, and the identity file.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use crate::{
    Store, StoreError,
    db::{
        disk::{self, Scratch, file_error},
        spool_files::{
            IDENTITY_FILE, SET_ASIDE_DIRECTORY, entry_path, link_if_longer, list_entries,
            new_identity, spool_directory,
        },
    },
};

/// A spool directory, and the entries that a restore will add to it.
#[derive(Debug)]
pub(super) struct StagedSpool {
    store: PathBuf,
    directory: PathBuf,
    /// Whether `directory` is `uploads.spool_dir`.
    is_configured: bool,
    staging: Scratch,
}

/// Makes `uploads.spool_dir` the spool of a restored PostgreSQL database. On a new host, the directory is empty.
pub async fn adopt_shared_spool(restored: &Store, directory: &Path) -> Result<(), StoreError> {
    // There is no database file, so new files get the owner of the directory.
    let spool = StagedSpool::create(&directory.join(IDENTITY_FILE), Some(directory), None)?;
    let identity = spool.adopt(restored).await?;
    spool.install(identity.as_deref(), &[])
}

impl StagedSpool {
    /// Stages entries on the spool's own file system or, for a dry run, in `elsewhere`.
    pub(super) fn create(
        store: &Path,
        spool_dir: Option<&Path>,
        elsewhere: Option<&Path>,
    ) -> Result<Self, StoreError> {
        let default = spool_directory(store);
        let directory = spool_dir.unwrap_or(&default).to_owned();
        let is_spool = directory.join(IDENTITY_FILE).exists()
            || directory.canonicalize().ok() == default.canonicalize().ok();
        if !is_spool && !list_entries(&directory)?.is_empty() {
            let problem = "it contains other files; set uploads.spool_dir to the spool, or to an empty directory";
            return Err(file_error(&directory)(io::Error::other(problem)));
        }
        if elsewhere.is_none() {
            disk::create_directory(&directory, store)?;
        }
        let staging = Scratch::create(elsewhere.unwrap_or(&directory))?;
        Ok(Self { store: store.to_owned(), directory, is_configured: spool_dir.is_some(), staging })
    }

    pub(super) fn staging_directory(&self) -> &Path {
        self.staging.path()
    }

    /// Returns whether this host has an entry already.
    pub(super) fn has_entry(&self, name: &str) -> bool {
        let has = |folder: &PathBuf| entry_path(folder, name).is_ok_and(|path| path.is_file());
        has(&self.directory) || self.other_sources().iter().any(has)
    }

    /// Makes the restored database expect this directory. Returns the ID that its identity file must have, if it needs one.
    pub(super) async fn adopt(&self, restored: &Store) -> Result<Option<String>, StoreError> {
        let recorded = restored.spool_directory().await?;
        // If the recorded directory still exists, the setting was probably omitted, and the control plane will say so.
        let is_gone = recorded
            .as_ref()
            .is_some_and(|it| read_identity(Path::new(&it.path)).as_ref() != Some(&it.id));
        if !self.is_configured && !is_gone {
            return Ok(None);
        }
        let lineage = restored.lineage_id().await?;
        let id = read_identity(&self.directory)
            .filter(|id| id.starts_with(&lineage))
            .or(recorded.map(|directory| directory.id))
            .unwrap_or_else(|| new_identity(&lineage));
        let path = std::path::absolute(&self.directory).map_err(file_error(&self.directory))?;
        sqlx::query(
            "INSERT INTO spool_directory (one, id, path, bytes) VALUES (1, $1, $2, 0) \
             ON CONFLICT (one) DO UPDATE SET id = $1, path = $2, bytes = 0",
        )
        .bind(id.clone())
        .bind(path.display().to_string())
        .execute(&restored.writer)
        .await?;
        Ok(Some(id))
    }

    /// Writes the identity file, and adds the staged entries and the `needed` ones that were set aside.
    ///
    /// The latter also stay set aside until a control plane starts: if the restore is interrupted, the old database does not know them.
    pub(super) fn install(
        &self,
        identity: Option<&str>,
        needed: &[String],
    ) -> Result<(), StoreError> {
        if let Some(id) = identity {
            self.write_identity(id)?;
        }
        for name in list_entries(self.staging.path())? {
            let staged = self.staging.path().join(&name);
            disk::inherit_owner(&staged, &self.store)?;
            disk::sync(&staged)?;
            link_if_longer(&staged, &self.directory.join(&name))?;
        }
        for source in self.other_sources() {
            for name in needed {
                let Ok(path) = entry_path(&source, name) else { continue };
                link_if_longer(&path, &self.directory.join(name))?;
            }
        }
        disk::sync(&self.directory)
    }

    fn write_identity(&self, id: &str) -> Result<(), StoreError> {
        let path = self.directory.join(IDENTITY_FILE);
        if read_identity(&self.directory).as_deref() == Some(id) {
            return Ok(());
        }
        if path.exists() {
            disk::set_aside(&path)?;
        }
        let staged = self.staging.path().join(IDENTITY_FILE);
        writeln!(disk::create_private(&staged)?, "{id}").map_err(file_error(&path))?;
        disk::inherit_owner(&staged, &self.store)?;
        disk::sync(&staged)?;
        fs::rename(&staged, &path).map_err(file_error(&path))?;
        disk::sync(&self.directory)
    }

    /// Returns the directories that may have entries which the spool lacks.
    fn other_sources(&self) -> [PathBuf; 3] {
        let default = spool_directory(&self.store);
        [self.directory.join(SET_ASIDE_DIRECTORY), default.join(SET_ASIDE_DIRECTORY), default]
    }
}

fn read_identity(directory: &Path) -> Option<String> {
    fs::read_to_string(directory.join(IDENTITY_FILE)).ok().map(|id| id.trim().to_owned())
}
