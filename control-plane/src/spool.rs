//! Bytes that were uploaded, and that Walrus does not have yet.
//!
//! Where the store is a file, they lie in a folder beside it. Where it is a server they lie in its table `spool`, so that
//! any control plane goes on with what another one received, and stores it.

mod folder;
mod rows;

use std::{fs::File, io, ops::Range, sync::Arc};

use bytes::Bytes;
use tokio::task::spawn_blocking;

pub(crate) use self::folder::directory_of;
use self::{folder::Folder, rows::Rows};
use crate::{
    base32,
    config::Uploads,
    store::{Location, Store, StoreError, now_ms, uploads::Turn},
};

/// Where they are kept. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Spool {
    place: Place,
    store: Store,
}

#[derive(Debug, Clone)]
enum Place {
    Folder(Arc<Folder>),
    Rows(Arc<Rows>),
}

/// Why bytes are not kept, or cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SpoolError {
    /// There is no room for more.
    #[error("the upload spool is full")]
    Full,
    /// They are of an upload to which somebody else writes by now.
    #[error("another request is now writing to this upload")]
    Superseded,
    /// The system says no.
    #[error("cannot read or write the upload spool (the storage for pending uploads)")]
    File(#[source] io::Error),
    /// The store says no.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<io::Error> for SpoolError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::Full,
            _ => Self::File(error),
        }
    }
}

impl Spool {
    /// Opens the one that belongs to a store, before anybody is at it.
    ///
    /// # Errors
    /// If the folder cannot be made, read or written, or the store does not answer.
    pub(crate) async fn open(
        config: &Uploads,
        location: &Location,
        store: &Store,
    ) -> io::Result<Self> {
        let most = config.max_spool.bytes();
        let place = match location.file() {
            Ok(path) => Place::Folder(Arc::new(Folder::open(path, most)?)),
            Err(_) => Place::Rows(Arc::new(Rows::new(store.clone(), most))),
        };
        let spool = Self { place, store: store.clone() };
        // Rows are never alone: other control planes may be at them, and a copy of the database has them.
        if let Place::Folder(folder) = &spool.place {
            spool.compare(folder).await.map_err(io::Error::other)?;
        }
        Ok(spool)
    }

    /// Has store and folder agree: one of them may have been brought back without the other, and whoever was killed may have
    /// left something.
    async fn compare(&self, folder: &Folder) -> Result<(), SpoolError> {
        let kept = folder.files()?.into_iter().collect();
        let gone = self.store.in_time(self.store.miss_spooled(&kept)).await?;
        if gone > 0 {
            tracing::warn!(
                gone,
                "uploads were lost from the spool before they were stored on Walrus; upload the files again"
            );
        }
        for name in self.left(u64::MAX).await? {
            self.remove(&name).await?;
        }
        Ok(())
    }

    /// The name of a new place: nobody guesses it, and nothing of a user is in it. They sort by time.
    pub(crate) fn name() -> String {
        named(now_ms(), rand::random())
    }

    /// Adds bytes behind what is there; `at` is where that ends.
    pub(crate) async fn append(&self, name: &str, at: u64, bytes: Bytes) -> Result<(), SpoolError> {
        self.add(name, at, bytes, None).await
    }

    /// The same for an upload that goes on over several requests, as long as it is the writer's turn.
    ///
    /// # Errors
    /// [`SpoolError::Superseded`], if it is another's.
    pub(crate) async fn append_in_turn(
        &self,
        turn: &Turn,
        name: &str,
        at: u64,
        bytes: Bytes,
    ) -> Result<(), SpoolError> {
        self.add(name, at, bytes, Some(turn)).await
    }

    async fn add(
        &self,
        name: &str,
        at: u64,
        bytes: Bytes,
        turn: Option<&Turn>,
    ) -> Result<(), SpoolError> {
        match &self.place {
            // One process has the folder, and sees to turns by itself.
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.append(&name, at, &bytes)).await
            }
            Place::Rows(rows) => rows.append(name, at, &bytes, turn).await,
        }
    }

    /// Returns when what was added would outlast a crash.
    pub(crate) async fn sync(&self, name: &str) -> Result<(), SpoolError> {
        match &self.place {
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.sync(&name)).await
            }
            // Whatever was committed does.
            Place::Rows(_) => Ok(()),
        }
    }

    /// Bytes from `at` on, at most `most`; none at the end.
    pub(crate) async fn read(&self, name: &str, at: u64, most: usize) -> Result<Bytes, SpoolError> {
        match &self.place {
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.read(&name, at, most)).await
            }
            Place::Rows(rows) => rows.read(name, at, most).await,
        }
    }

    /// Forgets what lies behind `at` of an upload: it was sent, and never acknowledged. Says how many bytes are there then;
    /// fewer than `at`, if some are gone.
    ///
    /// # Errors
    /// [`SpoolError::Superseded`], if it is another writer's turn.
    pub(crate) async fn cut(&self, turn: &Turn, name: &str, at: u64) -> Result<u64, SpoolError> {
        match &self.place {
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.cut(&name, at)).await
            }
            Place::Rows(rows) => rows.cut(name, at, Some(turn)).await,
        }
    }

    /// Forgets all of it. There may be nothing.
    pub(crate) async fn remove(&self, name: &str) -> Result<(), SpoolError> {
        match &self.place {
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.remove(&name)).await
            }
            Place::Rows(rows) => rows.cut(name, 0, None).await.map(drop),
        }
    }

    /// How many bytes more may be kept now.
    pub(crate) async fn free(&self) -> Result<u64, SpoolError> {
        match &self.place {
            Place::Folder(folder) => Ok(folder.free()),
            Place::Rows(rows) => rows.free().await,
        }
    }

    /// All of it as a file, for those who read here and there.
    pub(crate) async fn file(&self, name: &str) -> Result<File, SpoolError> {
        let file = self.growing(name).await?;
        self.fill(name, &file, 0..u64::MAX).await?;
        Ok(file)
    }

    /// The same while more may come: it has as much as it was [filled](Self::fill) with.
    pub(crate) async fn growing(&self, name: &str) -> Result<File, SpoolError> {
        match &self.place {
            Place::Folder(folder) => {
                let (folder, name) = (Arc::clone(folder), name.to_owned());
                blocking(move || folder.file(&name)).await
            }
            Place::Rows(_) => self.unnamed().await,
        }
    }

    /// Sees to it that a file from [`Self::growing`] has these bytes, as far as there are any.
    pub(crate) async fn fill(
        &self,
        name: &str,
        file: &File,
        bytes: Range<u64>,
    ) -> Result<(), SpoolError> {
        match &self.place {
            Place::Folder(_) => Ok(()),
            Place::Rows(rows) => rows.copy(name, bytes, file).await,
        }
    }

    /// A file that has no name, and is gone once it is closed.
    pub(crate) async fn unnamed(&self) -> Result<File, SpoolError> {
        let folder = match &self.place {
            Place::Folder(folder) => folder.path().to_owned(),
            Place::Rows(_) => std::env::temp_dir(),
        };
        blocking(move || Ok(folder::unnamed(&folder)?)).await
    }

    /// Names that were given before then, and to which neither an upload refers nor anything that is to be stored.
    pub(crate) async fn left(&self, before_ms: u64) -> Result<Vec<String>, SpoolError> {
        let before = named(before_ms, [0; 14]);
        let mut names = match &self.place {
            Place::Folder(folder) => {
                let folder = Arc::clone(folder);
                blocking(move || folder.names(&before)).await?
            }
            Place::Rows(rows) => rows.names(&before).await?,
        };
        if !names.is_empty() {
            let needed = self.store.in_time(self.store.needed_in_spool(&names)).await?;
            names.retain(|name| !needed.contains(name));
        }
        Ok(names)
    }
}

fn named(now_ms: u64, random: [u8; 14]) -> String {
    let mut bytes = [0; 20];
    bytes[..6].copy_from_slice(&now_ms.to_be_bytes()[2..]);
    bytes[6..].copy_from_slice(&random);
    base32::encode(&bytes)
}

/// Works with files on a thread that may block.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, SpoolError> + Send + 'static,
) -> Result<T, SpoolError> {
    spawn_blocking(work).await.unwrap_or_else(|error| Err(io::Error::other(error).into()))
}

#[cfg(test)]
mod tests;
