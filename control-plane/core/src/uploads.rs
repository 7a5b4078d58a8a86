//! Ingestion of uploaded files, shared by all upload protocols.
//!
//! ```text
//! forms, gRPC ────────► single request ───┐
//! tus, gRPC + token ──► resumable, parts ─┴─► admission: media type, content, IDs ─► new file version
//! ```
//!
//! Bytes are written to the [`Spool`] in chunks as they arrive, so memory use does not grow with the file. Data is
//! durable before it is acknowledged. Each upload runs in its own task, so its data is recorded or removed even if the
//! client disconnects.

mod admission;
mod batch_keepalive;
mod checksum;
mod early_hashing;
mod encryption;
mod entries;
pub mod health;
mod identity;
mod media;
mod multipart;
pub mod ops;
mod resumable;
mod scanner;
mod share;
pub mod spool;
mod spool_writer;
mod staging;
mod sweep;
mod writers;

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use wcdn_config::Uploads;
use wcdn_daemon::fair::{Capacity, FairPermit, FairSemaphore, OwnerKey};
use wcdn_site::media_type::content_coding;
use wcdn_store::{
    Store,
    audit::author::Author,
    files::model::{File, FileName},
    jobs::fence::FencingToken,
    members::model::is_sealed,
    vaults::model::Vault,
};

pub(crate) use self::{
    admission::{MAX_SMALL_BYTES, review_destination},
    encryption::encrypt_pending_blob,
    identity::encrypting::HashingEncryptor,
    staging::small_file_cid,
};
pub use self::{
    checksum::Checksum,
    identity::ContentHasher,
    resumable::{NewUpload, PartParams, UploadWriter},
    spool_writer::UploadStream,
};
use self::{
    early_hashing::{EarlyHashState, PausedHashers},
    identity::UploadProgress,
    media::{DetectedType, MediaRules},
    scanner::{MAX_SCANNABLE_BYTES, VirusScanner},
    share::{SpoolReservation, SpoolShares},
    spool::{Spool, SpoolError},
    spool_writer::{SpoolWriter, next_chunk},
    writers::ActiveWriters,
};
use crate::{lifecycle::Lifecycle, log::NameAnnouncer, master_key::MasterKey, refusal::Refusal};

/// Handle to the upload pipeline. Clones share the same state.
#[derive(Debug, Clone)]
pub struct UploadPipeline(Arc<UploadPipelineInner>);

/// Callback invoked when new bytes are ready to be published.
pub(crate) type OnIngested = Box<dyn Fn() + Send + Sync>;

/// Dependencies of the upload pipeline.
pub struct UploadPipelineDeps {
    pub store: Store,
    pub spool: Spool,
    pub lifecycle: Lifecycle,
    pub hasher: ContentHasher,
    /// How long a client may go without sending data.
    pub stall_timeout: Duration,
    pub on_ingested: OnIngested,
    pub names: Arc<NameAnnouncer>,
    pub master_key: MasterKey,
    /// Size in bytes of the largest file that is batched.
    pub max_batched_bytes: u64,
}

struct UploadPipelineInner {
    store: Store,
    spool: Spool,
    lifecycle: Lifecycle,
    stall_timeout: Duration,
    names: Arc<NameAnnouncer>,
    max_batched_bytes: u64,
    on_ingested: OnIngested,
    config: Uploads,
    master_key: MasterKey,
    upload_slots: FairSemaphore,
    /// Keeps one owner's files from filling the hasher's queue.
    hashing_slots: FairSemaphore,
    spool_shares: SpoolShares,
    /// Held by the one concatenation that may exceed a share until its parts are deleted.
    unreserved_copy: tokio::sync::Mutex<()>,
    /// Held by the one encryption that may exceed the size of the spool.
    oversized_copy: tokio::sync::Mutex<()>,
    media: MediaRules,
    scanner: Option<VirusScanner>,
    hasher: ContentHasher,
    paused_hashers: PausedHashers,
    writers: Arc<ActiveWriters>,
}

/// The validated description of an upload, known before its bytes arrive.
#[derive(Debug, Clone)]
pub struct UploadSpec {
    pub vault: Vault,
    pub name: FileName,
    pub tags: Vec<String>,
    pub metadata: BTreeMap<String, String>,
    /// Storage term in epochs; 0 for the vault's default.
    pub epochs: u32,
    /// The uploader's maximum file size in bytes; 0 for the configured default.
    pub max_file: u64,
    /// Media type declared by the uploader.
    pub media_type: String,
    /// Whether the declared type is a deliberate choice even if it is generic, as in S3.
    pub is_type_final: bool,
    /// Response headers by lowercase name.
    pub headers: BTreeMap<String, String>,
    /// Number of further files that the client announced, if any.
    pub remaining_files: Option<u32>,
    /// Size in bytes, if known.
    pub size: Option<u64>,
    pub author: Author,
    /// Fencing token, if the upload comes from a job that only one control plane may run.
    pub fence: Option<FencingToken>,
}

impl From<SpoolError> for Refusal {
    fn from(error: SpoolError) -> Self {
        match error {
            SpoolError::Full => Self::SpoolFull,
            SpoolError::DiskFull => Self::DiskFull,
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

impl UploadPipeline {
    pub fn new(config: &Uploads, deps: UploadPipelineDeps) -> Self {
        let UploadPipelineDeps {
            store,
            spool,
            lifecycle,
            hasher,
            stall_timeout,
            on_ingested,
            names,
            max_batched_bytes,
            master_key,
        } = deps;
        Self(Arc::new(UploadPipelineInner {
            store,
            spool,
            lifecycle,
            stall_timeout,
            names,
            max_batched_bytes,
            on_ingested,
            config: config.clone(),
            master_key,
            upload_slots: FairSemaphore::new(Capacity::of_total(config.max_at_once)),
            hashing_slots: FairSemaphore::new(Capacity {
                shared: hasher.thread_count(),
                reserved: 1,
            }),
            spool_shares: SpoolShares::default(),
            unreserved_copy: tokio::sync::Mutex::default(),
            oversized_copy: tokio::sync::Mutex::default(),
            media: MediaRules::new(config),
            scanner: VirusScanner::new(config),
            hasher,
            paused_hashers: PausedHashers::default(),
            writers: Arc::default(),
        }))
    }

    /// Returns the upload settings.
    pub fn config(&self) -> &Uploads {
        &self.0.config
    }

    /// Rejects a request that would store data on Walrus, if `uploads.enabled` is false.
    ///
    /// # Errors
    /// [`Refusal::UploadsDisabled`].
    pub fn check_enabled(&self) -> Result<(), Refusal> {
        if self.0.config.enabled { Ok(()) } else { Err(Refusal::UploadsDisabled) }
    }

    /// Returns the default maximum file size in bytes.
    pub fn max_file_bytes(&self) -> u64 {
        self.size_limit(0)
    }

    /// Returns how long a client may go without sending data.
    pub fn stall_timeout(&self) -> Duration {
        self.0.stall_timeout
    }

    /// Returns the storage for pending uploads.
    pub(crate) fn spool(&self) -> &Spool {
        &self.0.spool
    }

    /// Runs `work` in its own task, so that it completes even if the client disconnects. Only process exit interrupts
    /// it.
    ///
    /// # Errors
    /// The error of `work`, or [`Refusal::Draining`].
    pub async fn run_detached<T, E>(
        &self,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<Refusal> + Send + 'static,
    {
        let joined = self.0.lifecycle.tasks.spawn(work).await;
        joined.unwrap_or_else(|_| Err(Refusal::Draining.into()))
    }

    /// Receives a whole file and adds it to its vault. Nothing is kept of a rejected file.
    ///
    /// # Errors
    /// The reason for the rejection.
    #[wcdn_boxed::boxed]
    pub async fn ingest(
        &self,
        spec: &UploadSpec,
        bytes: UploadStream<'_>,
    ) -> Result<File, Refusal> {
        self.ingest_reserved(spec, Some(&mut self.reserve_capacity(spec).await?), bytes).await
    }

    /// Like [`Self::ingest`]. Without `share`, other spool entries must hold the space for the bytes.
    async fn ingest_reserved(
        &self,
        spec: &UploadSpec,
        share: Option<&mut SpoolReservation>,
        bytes: UploadStream<'_>,
    ) -> Result<File, Refusal> {
        let name = Spool::new_entry_name();
        match Box::pin(self.stage_stream(spec, &name, share, bytes)).await {
            Ok(version) => self.add_staged_version(spec, &version, None).await,
            Err(refusal) => {
                self.remove_spooled(&name).await;
                Err(refusal)
            }
        }
    }

    /// Checks that a file of the declared size is allowed, and reserves spool space for it.
    pub(crate) async fn reserve_capacity(
        &self,
        spec: &UploadSpec,
    ) -> Result<SpoolReservation, Refusal> {
        let size = spec.size.unwrap_or(0);
        self.check_size_limits(&spec.vault, spec.max_file, size)?;

        // The first check saves a query.
        if self.0.spool.free_bytes().await? < size && self.0.spool.available_bytes().await? < size {
            return Err(Refusal::SpoolFull);
        }
        self.reserve_spool(&spec.vault.settings.owner, size, None).await
    }

    /// Writes the stream to the spool, and returns its length once it is durable.
    async fn spool_stream(
        &self,
        spec: &UploadSpec,
        name: &str,
        mut share: Option<&mut SpoolReservation>,
        bytes: &mut UploadStream<'_>,
        early_hashing: &mut EarlyHashState,
    ) -> Result<u64, Refusal> {
        let max_length = self.size_limit(spec.max_file);
        let mut writer = SpoolWriter::new(&self.0.spool, name, None, 0);
        let mut type_checked = false;
        while let Some(chunk) = next_chunk(bytes, self.0.stall_timeout).await? {
            self.check_size_limits(
                &spec.vault,
                spec.max_file,
                writer.total_bytes() + chunk.len() as u64,
            )?;
            writer.append_to_buffer(&chunk);
            if let Some(share) = &mut share {
                self.grow_reservation(share, writer.total_bytes(), None).await?;
            }
            // Check the media type early, so that a rejected file need not be sent in full.
            if !type_checked
                && let Some(prefix) = writer.buffered_file_prefix()
                && prefix.len() >= media::SNIFF_LEN
            {
                self.check_media_type(spec, prefix)?;
                type_checked = true;
            }
            writer.flush_if_full().await?;
            early_hashing.on_progress(
                self,
                name,
                UploadProgress { written: writer.written_bytes(), length: spec.size, max_length },
            );
        }
        writer.flush().await?;
        let length = writer.written_bytes();
        if spec.size.is_some_and(|size| size != length) {
            return Err(Refusal::UploadBroken);
        }
        self.0.spool.sync(name).await?;
        Ok(length)
    }

    /// Takes one of the owner's upload slots.
    pub(crate) fn acquire_upload_permit(&self, owner: &str) -> Result<FairPermit, Refusal> {
        self.0
            .upload_slots
            .try_acquire(OwnerKey::new(owner))
            .ok_or(Refusal::Full { what: "uploads" })
    }

    /// Checks `length` against the file size limit of an uploader whose own limit is `max_file`.
    fn check_file_size(&self, max_file: u64, length: u64) -> Result<(), Refusal> {
        let max_bytes = self.size_limit(max_file);
        if length <= max_bytes {
            Ok(())
        } else if self.0.scanner.is_some() && max_bytes == MAX_SCANNABLE_BYTES {
            Err(Refusal::TooLargeToScan { most: max_bytes })
        } else {
            Err(Refusal::FileTooLarge { most: max_bytes })
        }
    }

    /// Checks `length` against the file size limit and the vault's quota. Existing usage is checked when the version is
    /// added, because duplicate content takes no space.
    pub(crate) fn check_size_limits(
        &self,
        vault: &Vault,
        max_file: u64,
        length: u64,
    ) -> Result<(), Refusal> {
        self.check_file_size(max_file, length)?;
        // Tusky stores a file as one blob, so splitting does not raise its limit.
        if max_file == 0 && !vault.settings.backend.is_empty() {
            self.check_file_size(self.0.config.unsplit_file_limit(), length)?;
        }
        let max_bytes = vault.settings.max_bytes;
        match max_bytes > 0 && length > max_bytes {
            true => Err(Refusal::VaultFull { most: max_bytes }),
            false => Ok(()),
        }
    }

    /// Returns the media type for which an upload that starts with `prefix` would be rejected.
    pub(crate) fn rejected_type(
        &self,
        prefix: &[u8],
        declared: &str,
        name: &str,
    ) -> Option<String> {
        match self.0.media.choose_type(prefix, declared, name) {
            Err(Refusal::MediaRefused { media }) => Some(media),
            _ => None,
        }
    }

    /// Detects the media type from the first bytes, and checks that it is allowed for this vault and name.
    fn check_media_type(&self, spec: &UploadSpec, prefix: &[u8]) -> Result<DetectedType, Refusal> {
        if spec.vault.settings.is_encrypted && !is_sealed(prefix) {
            return Err(Refusal::NotEncrypted { vault: spec.vault.name.clone() });
        }
        match spec.vault.settings.is_encrypted {
            // The name and the declared type describe the plaintext, not these bytes.
            true => self.0.media.choose_type(prefix, "", ""),
            false => {
                let name = spec.name.as_str();
                let detected = self.0.media.choose_type(prefix, &spec.media_type, name)?;
                let is_encoded = spec
                    .headers
                    .get("content-encoding")
                    .is_some_and(|it| content_coding(it).is_some());
                Ok(detected
                    .without_promotion(&spec.media_type, (!spec.is_type_final).then_some(name))
                    .encoded(is_encoded))
            }
        }
    }

    /// Checks that a version with the stored type `media` may be renamed to `name`.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(crate) fn check_media_type_on_rename(
        &self,
        vault: &Vault,
        media: &str,
        old_name: &FileName,
        name: &FileName,
    ) -> Result<(), Refusal> {
        match vault.settings.is_encrypted {
            // Ciphertext is served as is, and its real type is unknown here.
            true => Ok(()),
            false => self.0.media.check_renamed_type(media, old_name.as_str(), name.as_str()),
        }
    }

    /// Returns the effective size limit for an uploader whose own limit is `max_file`; 0 means it has none.
    pub(crate) fn size_limit(&self, max_file: u64) -> u64 {
        let mut configured = if max_file > 0 { max_file } else { self.0.config.file_limit() };
        if self.0.config.is_splitting() {
            configured = configured.min(Uploads::MAX_SPLIT_FILE.bytes());
        }
        if self.0.scanner.is_some() { configured.min(MAX_SCANNABLE_BYTES) } else { configured }
    }

    /// Deletes spooled data that is no longer needed. If that fails, the sweep deletes it later.
    pub(crate) async fn remove_spooled(&self, name: &str) {
        self.0.paused_hashers.forget(name);
        if let Err(error) = self.0.spool.remove(name).await {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot delete upload data from the spool; will retry"
            );
        }
    }
}

impl fmt::Debug for UploadPipelineInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").field("config", &self.config).finish_non_exhaustive()
    }
}
