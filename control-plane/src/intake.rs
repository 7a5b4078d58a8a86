//! How files come in, whichever way they are sent.
//!
//! ```text
//! forms, gRPC ────────────────► take ──────────────┐
//! tus, gRPC under a token ────► Writing, in parts ─┴─► admission: kind, scanner, identity ─► Store::add_version
//! ```
//!
//! Bytes go to the [`Spool`] as they come, in pieces: memory does not grow with the file. What is acknowledged is there
//! for good before it is. Each file is taken in on a task of its own, so that what came is noted, or removed, though its
//! client is gone.

mod admission;
mod ahead;
mod checksum;
mod identity;
mod inlet;
mod media;
mod scanner;
mod share;
mod sweep;
mod writers;
mod writing;

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use self::{
    ahead::{Ahead, Paused},
    identity::Arrived,
    inlet::{Inlet, next},
    media::{Detected, MediaRules},
    scanner::{MAX_SCANNABLE, Scanner},
    writers::Writers,
};
pub(crate) use self::{
    checksum::Checksum,
    identity::Identifier,
    inlet::Bringing,
    writing::{NewUpload, Part, Writing},
};
use crate::{
    config::Uploads,
    jobs::Jobs,
    lifecycle::Lifecycle,
    model::{
        author::Author,
        file::{File, FileName},
        member::is_sealed,
        turn::Fence,
        vault::Vault,
    },
    refusal::Refusal,
    spool::{Spool, SpoolError},
    store::Store,
};

/// Takes files in. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Intake(Arc<Shared>);

/// Hears that there are bytes to be stored.
pub(crate) type OnTaken = Box<dyn Fn() + Send + Sync>;

/// What files are taken in with.
pub(crate) struct Parts {
    pub(crate) store: Store,
    pub(crate) spool: Spool,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) identifier: Identifier,
    /// How long a client may send nothing.
    pub(crate) patience: Duration,
    pub(crate) on_taken: OnTaken,
}

struct Shared {
    store: Store,
    spool: Spool,
    lifecycle: Lifecycle,
    patience: Duration,
    on_taken: OnTaken,
    config: Uploads,
    room: Arc<Semaphore>,
    media: MediaRules,
    scanner: Option<Scanner>,
    identifier: Identifier,
    paused: Paused,
    writers: Arc<Writers>,
}

/// What is said of a file before its bytes.
#[derive(Debug, Clone)]
pub(crate) struct Head {
    pub(crate) vault: Vault,
    pub(crate) name: FileName,
    pub(crate) tags: Vec<String>,
    pub(crate) metadata: BTreeMap<String, String>,
    /// For how many; 0 for what the vault has.
    pub(crate) epochs: u32,
    /// Bytes of the largest file that the uploader may bring; 0 for what all may.
    pub(crate) max_file: u64,
    /// What the uploader takes it for.
    pub(crate) media_type: String,
    /// Of its bytes, if it is known.
    pub(crate) size: Option<u64>,
    pub(crate) by: Author,
    /// Of whoever brings it as a job that only one control plane does.
    pub(crate) fence: Option<Fence>,
}

impl From<SpoolError> for Refusal {
    fn from(error: SpoolError) -> Self {
        match error {
            SpoolError::Full => Self::SpoolFull,
            SpoolError::Superseded => Self::UploadBusy,
            SpoolError::Store(error) => error.into(),
            SpoolError::File(_) => {
                tracing::error!(
                    error = &error as &dyn std::error::Error,
                    "cannot write uploads to the spool"
                );
                Self::StoreFailed
            }
        }
    }
}

impl Intake {
    /// Takes files in from now on, and forgets what was left.
    pub(crate) fn start(config: &Uploads, parts: Parts, jobs: &Jobs) -> Self {
        let Parts { store, spool, lifecycle, identifier, patience, on_taken } = parts;
        let intake = Self(Arc::new(Shared {
            store,
            spool,
            lifecycle,
            patience,
            on_taken,
            config: config.clone(),
            room: Arc::new(Semaphore::new(config.max_at_once.min(Semaphore::MAX_PERMITS))),
            media: MediaRules::new(config),
            scanner: Scanner::new(config),
            identifier,
            paused: Paused::default(),
            writers: Arc::default(),
        }));
        jobs.spawn(intake.clone().sweep());
        intake
    }

    /// Bytes of the largest file.
    pub(crate) fn max_file(&self) -> u64 {
        self.largest(0)
    }

    /// How long a client may send nothing.
    pub(crate) fn patience(&self) -> Duration {
        self.0.patience
    }

    /// Does this to its end, though whoever asked for it is gone: only with the process it ends before.
    ///
    /// # Errors
    /// What it says, or [`Refusal::Draining`].
    pub(crate) async fn to_its_end<T, E>(
        &self,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<Refusal> + Send + 'static,
    {
        let done = self.0.lifecycle.tasks.spawn(work).await;
        done.unwrap_or_else(|_| Err(Refusal::Draining.into()))
    }

    /// Takes a file in, from its first byte to its last. Of one that is refused nothing is kept.
    ///
    /// # Errors
    /// Why it is not taken.
    pub(crate) async fn take(&self, head: &Head, mut bytes: Bringing<'_>) -> Result<File, Refusal> {
        let _room = self.room()?;
        let size = head.size.unwrap_or(0);
        self.fits(&head.vault, head.max_file, size)?;
        self.check_share(&head.vault, size).await?;
        if self.0.spool.free().await? < size {
            return Err(Refusal::SpoolFull);
        }
        let (name, mut ahead) = (Spool::name(), Ahead::Possible);
        let taken = match self.receive(head, &name, &mut bytes, &mut ahead).await {
            Ok(length) => self.admit(head, &name, length, ahead.take(), None).await,
            Err(refusal) => Err(refusal),
        };
        match &taken {
            // It may be taken all the same; what nobody needs is found later.
            Ok(_) | Err(Refusal::StoreFailed) => {}
            Err(_) => self.remove(&name).await,
        }
        taken
    }

    /// Bytes that came, once they would outlast a crash.
    async fn receive(
        &self,
        head: &Head,
        name: &str,
        bytes: &mut Bringing<'_>,
        ahead: &mut Ahead,
    ) -> Result<u64, Refusal> {
        let largest = self.largest(head.max_file);
        let mut inlet = Inlet::new(&self.0.spool, name, None, 0);
        let mut is_known = false;
        while let Some(some) = next(bytes, self.0.patience).await? {
            self.fits(&head.vault, head.max_file, inlet.length() + some.len() as u64)?;
            inlet.take(&some);
            // One that is not taken for what it is need not be sent to its end.
            if !is_known
                && let Some(beginning) = inlet.beginning()
                && beginning.len() >= media::BEGINNING
            {
                self.kind(head, beginning)?;
                is_known = true;
            }
            inlet.write().await?;
            ahead.tell(self, name, Arrived { there: inlet.written(), length: head.size, largest });
        }
        inlet.flush().await?;
        let length = inlet.written();
        if head.size.is_some_and(|size| size != length) {
            return Err(Refusal::UploadBroken);
        }
        self.0.spool.sync(name).await?;
        Ok(length)
    }

    /// Room for one more that comes in.
    fn room(&self) -> Result<OwnedSemaphorePermit, Refusal> {
        let room = Arc::clone(&self.0.room).try_acquire_owned();
        room.map_err(|_| Refusal::Full { what: "uploads" })
    }

    /// Whether so many bytes are not too many for one file of an uploader who may bring `max_file`.
    fn is_small(&self, max_file: u64, length: u64) -> Result<(), Refusal> {
        let most = self.largest(max_file);
        if length <= most {
            Ok(())
        } else if self.0.scanner.is_some() && most == MAX_SCANNABLE {
            Err(Refusal::TooLargeToScan { most })
        } else {
            Err(Refusal::FileTooLarge { most })
        }
    }

    /// The same of a file in a vault. What else is in there counts when it is added: the same bytes once more take no room.
    fn fits(&self, vault: &Vault, max_file: u64, length: u64) -> Result<(), Refusal> {
        self.is_small(max_file, length)?;
        let most = vault.settings.max_bytes;
        match most > 0 && length > most {
            true => Err(Refusal::VaultFull { most }),
            false => Ok(()),
        }
    }

    /// The media type of a file that begins so, if such are taken in its vault, and under its name.
    fn kind(&self, head: &Head, beginning: &[u8]) -> Result<Detected, Refusal> {
        if head.vault.settings.is_encrypted && !is_sealed(beginning) {
            return Err(Refusal::NotEncrypted { vault: head.vault.name.clone() });
        }
        match head.vault.settings.is_encrypted {
            // The name and the declared type describe the plaintext, not these bytes.
            true => self.0.media.admit(beginning, "", ""),
            false => self.0.media.admit(beginning, &head.media_type, head.name.as_str()),
        }
    }

    /// Whether a file in a vault may have this name, which is `media` by its content.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(crate) fn may_be_called(
        &self,
        vault: &Vault,
        media: &str,
        old_name: &FileName,
        name: &FileName,
    ) -> Result<(), Refusal> {
        match vault.settings.is_encrypted {
            // It is served as what it is: nobody here knows what is in it.
            true => Ok(()),
            false => self.0.media.admit_rename(media, old_name.as_str(), name.as_str()),
        }
    }

    /// Bytes of the largest file of an uploader who has such a limit; 0 is none.
    fn largest(&self, max_file: u64) -> u64 {
        let configured = if max_file > 0 { max_file } else { self.0.config.max_file.bytes() };
        if self.0.scanner.is_some() { configured.min(MAX_SCANNABLE) } else { configured }
    }

    /// Removes bytes that nobody needs; what cannot be removed now is found later.
    async fn remove(&self, name: &str) {
        self.0.paused.forget(name);
        if let Err(error) = self.0.spool.remove(name).await {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot delete upload data from the spool; will retry"
            );
        }
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").field("config", &self.config).finish_non_exhaustive()
    }
}
