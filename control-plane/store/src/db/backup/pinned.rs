//! Hard links that keep spool entries readable for a snapshot after the control plane has removed them.

use std::{
    collections::HashSet,
    fs::{self, File},
    io,
    path::PathBuf,
};

use crate::{
    StoreError,
    db::{
        disk::{Scratch, file_error, run_blocking},
        spool_files::{SET_ASIDE_DIRECTORY, entry_path, list_entries},
    },
};

/// The spool directories of a store, with links to their entries. The links are deleted on drop.
#[derive(Debug)]
pub(super) struct PinnedSpool(Vec<PinnedDirectory>);

#[derive(Debug)]
struct PinnedDirectory {
    path: PathBuf,
    /// `None` if the directory is missing, full or read-only.
    links: Option<Scratch>,
    linked: HashSet<String>,
}

impl PinnedSpool {
    /// Links the current entries of these directories.
    pub(super) async fn pin(directories: Vec<PathBuf>) -> Result<Self, StoreError> {
        let open = |path: PathBuf| PinnedDirectory {
            links: Scratch::create(&path).ok(),
            linked: HashSet::new(),
            path,
        };
        let pinned = run_blocking(move || Ok(Self(directories.into_iter().map(open).collect())));
        pinned.await?.pin_new_entries().await
    }

    /// Links the entries that were created since the last call.
    pub(super) async fn pin_new_entries(mut self) -> Result<Self, StoreError> {
        run_blocking(move || {
            self.0.iter_mut().try_for_each(PinnedDirectory::pin_new_entries)?;
            Ok(self)
        })
        .await
    }

    /// Opens an entry through its link, or else in the spool itself.
    pub(super) fn open(&self, name: &str) -> Result<Option<File>, StoreError> {
        for directory in &self.0 {
            let aside = directory.path.join(SET_ASIDE_DIRECTORY);
            let links = directory.links.as_ref().map(Scratch::path);
            for folder in links.into_iter().chain([directory.path.as_path(), aside.as_path()]) {
                let Ok(path) = entry_path(folder, name) else { return Ok(None) };
                match File::open(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    opened => return opened.map(Some).map_err(file_error(&path)),
                }
            }
        }
        Ok(None)
    }
}

impl PinnedDirectory {
    fn pin_new_entries(&mut self) -> Result<(), StoreError> {
        let Some(links) = &self.links else { return Ok(()) };
        for name in list_entries(&self.path)? {
            if !self.linked.contains(&name) {
                // The entry may be gone already, or the file system may have no hard links.
                drop(fs::hard_link(self.path.join(&name), links.path().join(&name)));
                self.linked.insert(name);
            }
        }
        Ok(())
    }
}
