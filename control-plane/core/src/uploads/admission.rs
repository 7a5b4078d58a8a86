//! Checks on a completely received file, and its addition to a vault.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use tokio::time::sleep;
use tokio_util::sync::DropGuard;
use wcdn_proto::pb::edge::v1::PendingLease;
use wcdn_site::{
    HEADERS, MAX_FILE,
    media_type::{EncodingScan, TextEncoding},
    review::upload::{Destination, check_headers},
};
use wcdn_store::{
    StoreError,
    files::{
        AddedVersion,
        media_type::for_name,
        model::{File, NewVersion, ReceivedBlob},
    },
    uploads::UploadLease,
    vaults::model::{Vault, VaultAccessPolicy, VaultId},
};

use super::{
    UploadPipeline, UploadSpec,
    early_hashing::EarlyHashState,
    identity::{ContentHashes, HashTask},
    media,
    spool::{RELEASE_GRACE_MS, Spool},
};
use crate::refusal::Refusal;

/// Largest file that gets a placeholder instead of a blob ID.
pub(crate) const MAX_SMALL_BYTES: u64 = 16 << 20;

/// Bytes read at once to check the encoding of a text file.
const ENCODING_SCAN_CHUNK_SIZE: usize = 1 << 20;

impl UploadPipeline {
    /// Checks the spooled file `name` and adds it to its vault. The spooled data is kept only if it is still needed. A
    /// resumable upload is completed in the same step, or nothing is added.
    ///
    /// # Errors
    /// The reason for the rejection. The caller must then remove the data, except after a database failure, when the
    /// version may still have been added.
    pub(super) async fn admit_spooled_file(
        &self,
        spec: &UploadSpec,
        name: &str,
        length: u64,
        hash_task: Option<HashTask>,
        lease: Option<&UploadLease>,
    ) -> Result<File, Refusal> {
        if spec.needs_encryption() || Spool::is_sealed(name) {
            drop(hash_task);
            let spec = &UploadSpec { size: Some(length), ..spec.clone() };
            let version =
                self.stage_entries_encrypted(spec, vec![(name.to_owned(), length)]).await?;
            let file = self.add_staged_version(spec, &version, lease).await?;
            self.remove_spooled(name).await;
            return Ok(file);
        }
        let version = self.inspect_spooled_file(spec, name, length, hash_task).await?;
        self.add_version(spec, &version, lease).await
    }

    /// Like [`Self::add_version`], and removes the entry of a rejected version.
    pub(super) async fn add_staged_version(
        &self,
        spec: &UploadSpec,
        version: &NewVersion,
        lease: Option<&UploadLease>,
    ) -> Result<File, Refusal> {
        let result = Box::pin(self.add_version(spec, version, lease)).await;
        // After a database failure the version may still have been committed. Orphaned data is swept later.
        if !matches!(result, Ok(_) | Err(Refusal::StoreFailed)) {
            self.remove_spooled(&version.blob.spool).await;
        }
        result
    }

    /// Commits a checked version, and has it announced and published.
    async fn add_version(
        &self,
        spec: &UploadSpec,
        version: &NewVersion,
        lease: Option<&UploadLease>,
    ) -> Result<File, Refusal> {
        let is_page = self.wait_for_assets_if_page(version).await;
        let store = &self.0.store;
        let added = match (lease, spec.fence) {
            (Some(lease), _) => store.add_version_from_upload(version, lease).await?,
            (None, Some(fence)) => store.add_version_fenced(version, fence).await?,
            (None, None) => store.add_version(version).await?,
        };
        let AddedVersion { file, needs_spool: is_kept, name_change } = added?;
        self.publish_or_remove(&version.vault, &version.blob, is_kept).await?;
        self.0.names.announce(name_change, is_page).await;
        Ok(file)
    }

    /// Keeps a page from going live before the files that were uploaded before it. Returns whether the version is a page.
    pub(crate) async fn wait_for_assets_if_page(&self, version: &NewVersion) -> bool {
        let is_page = for_name(&version.media_type, version.name.as_str()).starts_with("text/html");
        if is_page {
            self.0.names.wait_for_assets().await;
        }
        is_page
    }

    /// Keeps a spool entry readable for a download from this control plane, until the guard is dropped.
    pub(crate) fn lease_entry(&self, name: &str, size: u64) -> DropGuard {
        let lease = PendingLease { entry: name.to_owned(), size, owner_key: 0 };
        let renew = self.0.spool.clone().hold_lease(lease);
        let stop = self.0.lifecycle.shutdown.child_token();
        self.0.lifecycle.tasks.spawn(stop.clone().run_until_cancelled_owned(renew));
        stop.drop_guard()
    }

    /// Releases the spool entries of overwritten versions, once edges have had time to read or lease them.
    pub(crate) fn remove_overwritten(&self, names: Vec<String>) {
        if names.is_empty() {
            return;
        }
        let pipeline = self.clone();
        self.0.lifecycle.tasks.spawn(async move {
            if pipeline.0.config.serve_pending {
                let grace = sleep(Duration::from_millis(RELEASE_GRACE_MS));
                pipeline.0.lifecycle.shutdown.run_until_cancelled(grace).await;
            }
            if let Err(error) = pipeline.0.spool.release(&names).await {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot delete overwritten uploads from the spool; will retry"
                );
            }
        });
    }

    /// Wakes the publishing job if a version that was just added needs its spool entry. Otherwise the entry is a duplicate, and is
    /// removed unless the earlier entry with the same bytes is lost.
    pub(crate) async fn publish_or_remove(
        &self,
        vault: &VaultId,
        blob: &ReceivedBlob,
        is_needed: bool,
    ) -> Result<(), StoreError> {
        if is_needed || Box::pin(self.0.spool.replace_lost_entry(vault, blob)).await? {
            (self.0.on_ingested)();
        } else {
            self.remove_spooled(&blob.spool).await;
        }
        Ok(())
    }

    /// Checks and hashes the spooled file `name`, and returns the version to add.
    pub(crate) async fn inspect_entry(
        &self,
        spec: &UploadSpec,
        name: &str,
        length: u64,
    ) -> Result<NewVersion, Refusal> {
        self.inspect_spooled_file(spec, name, length, None).await
    }

    /// Like [`Self::inspect_entry`], continuing from the progress of `hash_task`.
    pub(super) async fn inspect_spooled_file(
        &self,
        spec: &UploadSpec,
        name: &str,
        length: u64,
        hash_task: Option<HashTask>,
    ) -> Result<NewVersion, Refusal> {
        self.check_size_limits(&spec.vault, spec.max_file, length)?;

        let media_type = Box::pin(self.resolve_media_type(spec, name, length)).await?;
        let scan = self.check_content(spec, self.read_entries(vec![(name.to_owned(), length)]));
        let ((), hashes) =
            tokio::try_join!(scan, Box::pin(self.hash_entry(spec, name, length, hash_task)))?;
        Ok(spec.to_version(name, length, media_type, hashes))
    }

    /// Computes the IDs of the bytes that will be stored.
    pub(super) async fn hash_entry(
        &self,
        spec: &UploadSpec,
        name: &str,
        length: u64,
        hash_task: Option<HashTask>,
    ) -> Result<ContentHashes, Refusal> {
        if spec.vault.settings.backend.is_empty() && self.0.config.splits(length) {
            let _turn = self.0.hashing_slots.acquire(spec.vault.owner_key()).await;
            return ContentHashes::of_split_entry(&self.0.spool, name, length, hash_task).await;
        }
        if !self.needs_blob_id(spec, length) {
            drop(hash_task);
            return ContentHashes::of_batched_entry(&self.0.spool, name, length).await;
        }
        let _turn = self.0.hashing_slots.acquire(spec.vault.owner_key()).await;
        self.0.hasher.resume_hashing(&self.0.spool, name, length, hash_task).await
    }

    /// Returns whether to compute the blob ID while an entry of this length is written.
    pub(super) fn early_hashing_for(
        &self,
        spec: &UploadSpec,
        length: Option<u64>,
    ) -> EarlyHashState {
        match length.is_none_or(|length| self.needs_blob_id(spec, length)) {
            true => EarlyHashState::Possible,
            false => EarlyHashState::Impossible,
        }
    }

    /// Returns whether a file may be stored as a blob of its own. Its ID takes about 150 ms of CPU time, however small it is.
    pub(super) fn needs_blob_id(&self, spec: &UploadSpec, length: u64) -> bool {
        let settings = &spec.vault.settings;
        length > self.0.max_batched_bytes.min(MAX_SMALL_BYTES)
            || !settings.batches
            || !settings.backend.is_empty()
    }

    /// Checks the plaintext of a complete file. Every upload passes this before it becomes a version.
    pub(super) async fn check_content(
        &self,
        spec: &UploadSpec,
        mut bytes: BoxStream<'_, Result<Bytes, Refusal>>,
    ) -> Result<(), Refusal> {
        if spec.name.as_str() == HEADERS && review_destination(&spec.vault).is_website {
            let mut content = BytesMut::new();
            while content.len() <= MAX_FILE
                && let Some(chunk) = bytes.try_next().await?
            {
                content.extend_from_slice(&chunk);
            }
            check_headers(&content)?;
            bytes = stream::iter([Ok(content.freeze())]).boxed();
        }
        self.scan_for_viruses(bytes).await
    }

    pub(crate) async fn scan_for_viruses(
        &self,
        bytes: BoxStream<'_, Result<Bytes, Refusal>>,
    ) -> Result<(), Refusal> {
        match &self.0.scanner {
            Some(scanner) => scanner.check_file(bytes).await,
            None => Ok(()),
        }
    }

    /// Checks the type of the spooled file, and returns the value to store.
    async fn resolve_media_type(
        &self,
        spec: &UploadSpec,
        name: &str,
        length: u64,
    ) -> Result<String, Refusal> {
        let prefix = self.read_prefix(name).await?;
        let detected = self.check_media_type(spec, &prefix)?;
        let encoding = match detected.needs_text_encoding() {
            true => self.detect_text_encoding(name, &prefix, length).await?,
            false => TextEncoding::Other,
        };
        Ok(detected.media_type_to_store(&prefix, encoding, spec.name_for_media_type()))
    }

    /// Reads the spooled file after `prefix`, up to its first byte that is not UTF-8.
    async fn detect_text_encoding(
        &self,
        name: &str,
        prefix: &[u8],
        length: u64,
    ) -> Result<TextEncoding, Refusal> {
        let (mut scan, mut offset) = (EncodingScan::default(), prefix.len() as u64);
        scan.update(prefix);
        while offset < length && !scan.is_settled() {
            let max_len = usize::try_from(length - offset)
                .unwrap_or(usize::MAX)
                .min(ENCODING_SCAN_CHUNK_SIZE);
            let chunk = self.0.spool.read(name, offset, max_len).await?;
            if chunk.is_empty() {
                break;
            }
            scan.update(&chunk);
            offset += chunk.len() as u64;
        }
        Ok(scan.finish())
    }

    /// Reads enough of the spooled file to detect its media type.
    async fn read_prefix(&self, name: &str) -> Result<BytesMut, Refusal> {
        let mut prefix = BytesMut::new();
        while prefix.len() < media::SNIFF_LEN {
            let max_len = media::SNIFF_LEN - prefix.len();
            let chunk = self.0.spool.read(name, prefix.len() as u64, max_len).await?;
            if chunk.is_empty() {
                break;
            }
            prefix.extend_from_slice(&chunk);
        }
        Ok(prefix)
    }
}

/// Returns the settings of a vault that decide the risks of an upload. Edges cannot read end-to-end encrypted files.
pub(crate) fn review_destination(vault: &Vault) -> Destination {
    let settings = &vault.settings;
    Destination {
        is_public: settings.access == VaultAccessPolicy::Public && !settings.is_encrypted,
        is_encrypted: settings.server_side_encryption || settings.is_encrypted,
        is_website: settings.is_site && !settings.is_encrypted,
    }
}

impl UploadSpec {
    /// Returns whether the control plane encrypts the file.
    pub(crate) fn needs_encryption(&self) -> bool {
        self.vault.settings.server_side_encryption
    }

    /// Returns the name that the media type may depend on. The name of an encrypted file says nothing about its bytes.
    pub(super) fn name_for_media_type(&self) -> &str {
        if self.vault.settings.is_encrypted { "" } else { self.name.as_str() }
    }

    /// Describes the version that the spooled file `name` becomes.
    pub(super) fn to_version(
        &self,
        name: &str,
        length: u64,
        media_type: String,
        ContentHashes { id, digest, cid, chunk_hashes }: ContentHashes,
    ) -> NewVersion {
        NewVersion {
            vault: self.vault.id.clone(),
            name: self.name.clone(),
            tags: self.tags.clone(),
            metadata: self.metadata.clone(),
            headers: self.headers.clone(),
            remaining_files: self.remaining_files,
            encryption: None,
            media_type,
            blob: ReceivedBlob {
                id,
                length,
                digest,
                cid: Some(cid),
                chunk_hashes,
                spool: name.to_owned(),
                epochs: self.epochs,
            },
            author: self.author.clone(),
        }
    }
}
