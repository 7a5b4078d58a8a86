//! Protection of the entries that a restored database does not know.
//!
//! An unreferenced entry is normally the leftover of a deleted file, and must be erased. After a restore, it may be the only copy of a
//! newer upload. To tell these cases apart, every start and sweep advances the database's spool generation, and then records it in a
//! marker file with the log epoch. A database with another epoch, or an earlier generation, has been restored.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use wcdn_config::Uploads;
use wcdn_store::{
    Location,
    db::{
        backup::{inherit_owner, remove_abandoned_scratch},
        spool_files::{self, IDENTITY_FILE, SET_ASIDE_DIRECTORY, list_entries, spool_directory},
    },
};

use super::{Spool, SpoolBackend, SpoolError, run_blocking};

/// The marker's name in `uploads.spool_dir`. Older control planes ignore a name with a dot.
const MARKER_FILE: &str = "wcdn-spool-marker.txt";

/// The state of the database that last used a spool.
#[derive(Debug, Clone, Copy)]
struct Marker {
    epoch: u64,
    generation: i64,
}

/// Fails if opening the store would create a SQLite database next to a spool that has entries.
///
/// With PostgreSQL, [`Spool::open`] rejects the directory of another database.
pub fn reject_new_database(config: &Uploads, location: &Location) -> io::Result<()> {
    let Ok(store) = location.file() else { return Ok(()) };
    match fs::metadata(store) {
        Ok(metadata) if metadata.len() == 0 => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        // Opening the store reports other errors.
        Ok(_) | Err(_) => return Ok(()),
    }
    let configured = config.spool_dir.clone().filter(|path| path.join(IDENTITY_FILE).exists());
    for spool in configured.into_iter().chain([spool_directory(store)]) {
        if !list_entries(&spool).map_err(io::Error::other)?.is_empty() {
            return Err(io::Error::other(format!(
                "the database {} is missing or empty, but its spool {} has pending uploads; check store.path, or bring the \
                 database back with `wcdn-control-plane recover` or `wcdn-control-plane restore`. To start with a new \
                 database, move the spool's files elsewhere first",
                store.display(),
                spool.display(),
            )));
        }
    }
    Ok(())
}

/// Returns the path of a spool's marker. That of the default spool is next to it, so that it holds nothing but entries.
pub(super) fn marker_path(spool: &Path) -> PathBuf {
    match spool.join(IDENTITY_FILE).exists() {
        true => spool.join(MARKER_FILE),
        false => spool.with_extension("spool-marker"),
    }
}

impl Spool {
    /// Removes the unreferenced entries that were created before `before_ms`. After a restore, they are set aside first.
    pub(crate) async fn remove_orphans(&self, before_ms: u64) -> Result<(), SpoolError> {
        // In this order, the check notices a restore that happens during the listing.
        let orphans = self.list_orphans(before_ms).await?;
        Box::pin(self.check_for_restore()).await?;
        self.release(&orphans).await
    }

    /// Moves the entries that were set aside, and that the database refers to, back into the spool.
    pub(crate) async fn bring_back_needed_entries(&self) -> Result<(), SpoolError> {
        let SpoolBackend::Folder(folder) = &self.backend else { return Ok(()) };
        let aside = folder.path().join(SET_ASIDE_DIRECTORY);
        let names = run_blocking(move || Ok(list_entries(&aside)?)).await?;
        let needed = self.store.in_time(self.store.filter_needed_spool_names(&names)).await?;
        if needed.is_empty() {
            return Ok(());
        }
        let needed = Vec::from_iter(needed);
        let path = folder.path().to_owned();
        let bytes =
            run_blocking(move || Ok(spool_files::bring_entries_back(&path, &needed)?)).await?;
        folder.adjust_used_bytes(i64::try_from(bytes).unwrap_or(i64::MAX));
        Ok(())
    }

    /// Sets the unknown entries aside if the database was restored since the last check.
    pub(super) async fn check_for_restore(&self) -> Result<(), SpoolError> {
        let SpoolBackend::Folder(folder) = &self.backend else { return Ok(()) };
        let path = folder.path().to_owned();
        let last = run_blocking(move || {
            // The links of a killed backup would keep deleted files on the disk.
            remove_abandoned_scratch(&path);
            Ok(Marker::read(&path))
        })
        .await?;
        let epoch = self.store.in_time(self.store.head()).await?.epoch;
        let generation = self.store.in_time(self.store.spool_generation()).await?;
        let unknown_before_ms = match last {
            Some(last)
                if last.epoch == epoch && generation.is_none_or(|it| it >= last.generation) =>
            {
                None
            }
            // Older versions wrote no marker. An epoch is the time of the last restore.
            None if generation.unwrap_or(0) == 0 => Some(epoch),
            Some(_) | None => Some(u64::MAX),
        };
        if let Some(before_ms) = unknown_before_ms {
            self.set_orphans_aside(folder.path(), before_ms).await?;
        } else if generation.is_none() {
            return Ok(());
        }
        let generation =
            generation.unwrap_or(0).max(last.map_or(0, |it| it.generation)).saturating_add(1);
        // A full disk must not prevent the cleanup that frees it.
        if let Err(error) = self.record_marker(folder.path(), Marker { epoch, generation }).await {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot update the spool's marker file; will retry"
            );
        }
        Ok(())
    }

    async fn set_orphans_aside(&self, spool: &Path, before_ms: u64) -> Result<(), SpoolError> {
        let names = self.list_orphans(before_ms).await?;
        if names.is_empty() {
            return Ok(());
        }
        tracing::warn!(
            entries = names.len(),
            directory = %spool.join(SET_ASIDE_DIRECTORY).display(),
            "the restored database does not know some spool entries, so they are set aside; delete the directory once you \
             no longer need the previous database"
        );
        let spool = spool.to_owned();
        run_blocking(move || Ok(spool_files::set_entries_aside(&spool, &names)?)).await
    }

    async fn record_marker(&self, spool: &Path, marker: Marker) -> Result<(), SpoolError> {
        self.store.in_time(self.store.set_spool_generation(marker.generation)).await?;
        let spool = spool.to_owned();
        run_blocking(move || marker.write(&spool)).await
    }
}

impl Marker {
    fn read(spool: &Path) -> Option<Self> {
        let text = fs::read_to_string(marker_path(spool)).ok()?;
        let (epoch, generation) = text.lines().next()?.split_once(' ')?;
        Some(Self { epoch: epoch.parse().ok()?, generation: generation.parse().ok()? })
    }

    /// Overwrites the file in place, with one write of a fixed length.
    fn write(self, spool: &Path) -> Result<(), SpoolError> {
        let path = marker_path(spool);
        let is_new = !path.exists();
        let mut file =
            File::options().write(true).create(true).truncate(false).mode(0o600).open(&path)?;
        if is_new {
            inherit_owner(&path, &spool.join(IDENTITY_FILE))?;
        }
        let line = format!("{:020} {:020}\n", self.epoch, self.generation);
        file.write_all(line.as_bytes())?;
        Ok(file.sync_data()?)
    }
}

#[cfg(test)]
mod tests;
