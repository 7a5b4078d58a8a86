//! Resumable uploads, which a client can continue from the last acknowledged offset on any control plane.

mod retry;

use std::{pin::pin, time::Duration};

use tokio::time::{Instant, sleep};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    files::model::File,
    now_ms,
    uploads::{
        CreateUploadOutcome, SpoolCapacity, Upload, UploadConcatRole, UploadLease, UploadedVersion,
    },
};

use super::{
    Checksum, UploadPipeline, UploadSpec, UploadStream,
    early_hashing::EarlyHashState,
    identity::UploadProgress,
    spool::{Spool, syncer::EntrySyncer},
    spool_writer::{SpoolWriter, next_chunk},
    writers::WriterGuard,
};
use crate::refusal::Refusal;

/// Parameters of a new resumable upload.
#[derive(Debug)]
pub struct NewUpload {
    /// A unique upload ID.
    pub id: String,
    /// ID of the API key that creates the upload.
    pub key: String,
    /// The owner whose share of the spool it uses.
    pub owner: String,
    pub head: admin::UploadHead,
    /// The metadata as it appeared in the request header.
    pub metadata: String,
    pub length: Option<u64>,
    /// [`UploadConcatRole::Whole`] or [`UploadConcatRole::Part`].
    pub kind: UploadConcatRole,
    /// See [`UploadSpec::max_file`].
    pub max_file: u64,
    /// Whether the bytes must not rest in plain text.
    pub is_sealed: bool,
}

/// Parameters of one request that appends to an upload.
#[derive(Default)]
pub struct PartParams {
    /// Offset of the first byte.
    pub offset: u64,
    /// Total length of the upload, if this request declares it.
    pub length: Option<u64>,
    /// Whether this part ends the upload.
    pub is_last: bool,
    /// Expected checksum. On a mismatch the whole part is discarded.
    pub checksum: Option<Checksum>,
}

/// Exclusive write access to an upload. Released by [`UploadWriter::release`], or expires after a few seconds.
#[derive(Debug)]
pub struct UploadWriter {
    intake: UploadPipeline,
    upload: Upload,
    lease: UploadLease,
    guard: WriterGuard,
    early_hashing: EarlyHashState,
    /// See [`UploadSpec::max_file`].
    max_file: u64,
}

/// Interval between progress checkpoints. Each one also renews the write lease.
const LEASE_RENEW_INTERVAL: Duration = Duration::from_secs(2);

#[wcdn_boxed::boxed]
impl UploadPipeline {
    /// Creates an upload. Returns `None` if the ID already exists.
    ///
    /// # Errors
    /// If the upload is too large, or the spool has no space for it.
    pub async fn create_resumable(
        &self,
        new_upload: NewUpload,
    ) -> Result<Option<UploadWriter>, Refusal> {
        let NewUpload { id, key, owner, head, metadata, length, kind, max_file, is_sealed } =
            new_upload;
        if is_sealed {
            self.0.master_key.verify(&self.0.store).await?;
        }
        self.check_file_size(max_file, length.unwrap_or(0))?;
        let size = length.unwrap_or(self.assumed_length(max_file));
        let _share = self.reserve_spool(&owner, size, None).await?;
        let upload = Upload {
            id,
            key,
            owner,
            head,
            metadata,
            length,
            received: 0,
            kind,
            spool: Spool::new_part_name(is_sealed, &self.0.master_key),
            sealed_bytes: 0,
            expires_at_ms: self.next_expiry_ms(),
            version: None,
        };
        let space = SpoolCapacity {
            free_bytes: self.0.spool.available_bytes().await?,
            max_bytes_per_key: self.0.config.max_spool.bytes() / 2,
            max_upload_bytes: self.assumed_length(max_file),
            idle_cutoff_ms: self.idle_cutoff_ms(),
        };
        match self.0.store.add_upload(&upload, Some(space)).await? {
            CreateUploadOutcome::Created(lease) => {
                self.open_writer(lease, upload, max_file).await.map(Some)
            }
            CreateUploadOutcome::AlreadyExists => Ok(None),
            CreateUploadOutcome::NoSpace => Err(Refusal::SpoolFull),
        }
    }

    /// Acquires the write lease. The upload resumes at the acknowledged offset, or earlier if spooled bytes were lost.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`] if another live writer holds the lease, and [`Refusal::UploadsDisabled`].
    pub async fn resume_upload(&self, id: &str, max_file: u64) -> Result<UploadWriter, Refusal> {
        self.check_enabled()?;
        let lapsed = self.0.store.lapsed_reservation(
            id,
            self.idle_cutoff_ms(),
            self.assumed_length(max_file),
        );
        let _share = match self.0.store.in_time(lapsed).await? {
            Some((owner, bytes)) => Some(self.reserve_spool(&owner, bytes, Some(id)).await?),
            None => None,
        };
        let (lease, upload) = Box::pin(self.acquire_lease(id)).await?;
        let mut writer = self.open_writer(lease, upload, max_file).await?;
        if writer.upload.version.is_none() {
            writer.discard_unacknowledged().await?;
            writer.early_hashing =
                self.0.paused_hashers.resume_at(&writer.upload.spool, writer.upload.received);
        }
        Ok(writer)
    }

    async fn open_writer(
        &self,
        lease: UploadLease,
        upload: Upload,
        max_file: u64,
    ) -> Result<UploadWriter, Refusal> {
        let guard = self.0.writers.take_over(&upload.id).await.ok_or(Refusal::UploadBusy)?;
        Ok(UploadWriter {
            intake: self.clone(),
            upload,
            lease,
            guard,
            early_hashing: EarlyHashState::Possible,
            max_file,
        })
    }

    /// Returns an upload that `key` created.
    ///
    /// # Errors
    /// [`Refusal::NoUpload`], [`Refusal::UploadExpired`].
    pub async fn find_upload(&self, id: &str, key: &str) -> Result<Upload, Refusal> {
        let found = self.0.store.in_time(self.0.store.find_upload(id, key)).await?;
        let upload = found.ok_or(Refusal::NoUpload)?;
        if upload.expires_at_ms > now_ms() {
            return Ok(upload);
        }
        self.delete_upload(id).await?;
        Err(Refusal::UploadExpired)
    }

    /// Records an upload that was concatenated from partial uploads and is already a file.
    pub(crate) async fn record_concatenated(&self, upload: Upload) -> Result<Upload, Refusal> {
        let upload = Upload { expires_at_ms: self.next_expiry_ms(), ..upload };
        self.0.store.add_upload(&upload, None).await?;
        Ok(upload)
    }

    /// Deletes an upload and its spooled bytes. A file created from it is kept.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`] if the upload is being turned into a file.
    pub async fn delete_upload(&self, id: &str) -> Result<(), Refusal> {
        // Preempt the current writer, whose upload is about to disappear.
        let _guard = self.0.writers.take_over(id).await.ok_or(Refusal::UploadBusy)?;
        self.delete_upload_with_lease(id, None).await
    }

    /// Deletes an upload, unless another writer holds a lease other than `lease`.
    async fn delete_upload_with_lease(
        &self,
        id: &str,
        lease: Option<&UploadLease>,
    ) -> Result<(), Refusal> {
        if let Some(name) = self.0.store.remove_upload(id, lease).await? {
            self.remove_spooled(&name).await;
        }
        Ok(())
    }

    /// Returns the expiry time of an upload that is written to now, as Unix time in milliseconds.
    pub(crate) fn next_expiry_ms(&self) -> u64 {
        let after = self.0.config.expire_after.duration().as_millis();
        now_ms().saturating_add(u64::try_from(after).unwrap_or(u64::MAX))
    }
}

#[wcdn_boxed::boxed]
impl UploadWriter {
    /// Returns the upload's current state.
    pub fn upload_state(&self) -> &Upload {
        &self.upload
    }

    /// Whether all bytes have been received.
    pub fn is_complete(&self) -> bool {
        self.upload.length == Some(self.upload.received)
    }

    /// Appends a part. If the body is interrupted, the received bytes are kept unless the part has a checksum. The
    /// final offset is saved when the lease is released.
    ///
    /// # Errors
    /// If the part is rejected or incomplete.
    pub async fn receive_part(
        &mut self,
        part: PartParams,
        mut bytes: UploadStream<'_>,
    ) -> Result<(), Refusal> {
        let _permit = self.intake.acquire_upload_permit(&self.upload.owner)?;
        let PartParams { offset, length, is_last, mut checksum } = part;
        if offset != self.upload.received {
            return Err(Refusal::UploadOffset { offset: self.upload.received });
        }
        if let Some(length) = length {
            self.reserve_growth(offset, length).await?;
        }
        self.set_declared_length(length)?;
        let Upload { head, owner, .. } = &self.upload;
        let _keepalive =
            self.intake.keep_batch_open(&head.vault, owner, head.remaining_files.is_some(), offset);
        let (spool, name) = (self.intake.0.spool.clone(), self.upload.spool.clone());
        let (lease, stall_timeout) = (self.lease.clone(), self.intake.0.stall_timeout);
        let mut writer = SpoolWriter::new(&spool, &name, Some(&lease), offset)
            .sealed(self.intake.sealer_of(&name)?, self.upload.sealed_bytes);
        let mut syncer = EntrySyncer::new(&spool, &name, offset);
        let mut last_checkpoint = Instant::now();
        let outcome = loop {
            let next = tokio::select! {
                biased;
                () = self.guard.preempted() => Err(Refusal::UploadBusy),
                next = next_chunk(&mut bytes, stall_timeout) => next,
            };
            let chunk = match next {
                Ok(Some(chunk)) => chunk,
                Ok(None) => break Ok(()),
                Err(refusal) => break Err(refusal),
            };
            if let Some(checksum) = &mut checksum {
                checksum.update(&chunk);
            }
            let before = writer.total_bytes();
            let after = before + chunk.len() as u64;
            if let Err(refusal) = self.check_length(after) {
                break Err(refusal);
            }
            if let Err(refusal) = self.reserve_growth(before, after).await {
                break Err(refusal);
            }
            writer.append_to_buffer(&chunk);
            if let Err(error) = writer.flush_if_full().await {
                break Err(error.into());
            }
            self.notify_hasher(writer.written_bytes());
            // Bytes that may still fail the checksum are not worth writing to disk yet.
            if checksum.is_none() {
                syncer.on_progress(writer.written_bytes()).await?;
            }
            if last_checkpoint.elapsed() >= LEASE_RENEW_INTERVAL {
                // Do not checkpoint bytes that may still fail the checksum.
                if checksum.is_none() {
                    syncer.wait().await?;
                    writer.flush().await?;
                    syncer.sync(writer.written_bytes()).await?;
                    writer.checkpoint(&mut self.upload);
                }
                self.save_progress(true).await?;
                last_checkpoint = Instant::now();
            }
        };
        let written = writer.flush().await.map_err(Refusal::from);
        let outcome = outcome.and(written);
        if let Some(checksum) = checksum {
            let is_valid = checksum.matches();
            if outcome.is_err() || !is_valid {
                // The background hasher may have read the discarded bytes.
                self.early_hashing = EarlyHashState::Impossible;
                self.discard_unacknowledged().await?;
                return outcome.and(Err(Refusal::ChecksumDiffers));
            }
        }
        self.notify_hasher(writer.written_bytes());
        syncer.sync(writer.written_bytes()).await?;
        writer.checkpoint(&mut self.upload);
        if is_last && outcome.is_ok() && self.upload.length.is_none() {
            self.upload.length = Some(self.upload.received);
        }
        outcome
    }

    /// Turns the complete upload into a file. After a permanent failure the upload is deleted; after a retryable one it
    /// is kept.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub async fn finish(mut self, spec: &UploadSpec) -> Result<(Upload, File), Refusal> {
        let hash_task = self.early_hashing.take();
        let Upload { spool, received, .. } = &self.upload;
        let admission =
            self.intake.admit_spooled_file(spec, spool, *received, hash_task, Some(&self.lease));
        let admitted = self.with_lease(Box::pin(admission)).await;
        match admitted {
            Ok(file) => {
                let (spool, became) = (String::new(), Some(UploadedVersion::from_file(&file)));
                Ok((Upload { spool, version: became, ..self.upload }, file))
            }
            Err(refusal)
                if refusal.retry_after().is_some()
                    || matches!(
                        refusal,
                        Refusal::SpoolFull
                            | Refusal::DiskFull
                            | Refusal::MasterKeyUnavailable { .. }
                    ) =>
            {
                self.release().await?;
                Err(refusal)
            }
            Err(refusal) => {
                self.intake.delete_upload_with_lease(&self.upload.id, Some(&self.lease)).await?;
                Err(refusal)
            }
        }
    }

    /// Releases the write lease and returns the upload's state.
    pub async fn release(mut self) -> Result<Upload, Refusal> {
        self.save_progress(false).await?;
        // The next writer waits for this one's slot, so it will find the paused hasher.
        if let Some(hash_task) = self.early_hashing.take() {
            self.intake.0.paused_hashers.pause(&self.upload.spool, hash_task, self.upload.received);
        }
        Ok(self.upload)
    }

    /// Truncates the entry to the acknowledged offset, and moves that offset back if bytes were lost.
    async fn discard_unacknowledged(&mut self) -> Result<(), Refusal> {
        let (spool, lease) = (&self.intake.0.spool, &self.lease);
        let Upload { spool: name, received, sealed_bytes, .. } = &mut self.upload;
        if !Spool::is_sealed(name) {
            *received = spool.truncate(lease, name, *received).await?;
        } else if spool.truncate(lease, name, *sealed_bytes).await? < *sealed_bytes {
            // The entry may end inside a frame.
            spool.truncate(lease, name, 0).await?;
            (*received, *sealed_bytes) = (0, 0);
        }
        Ok(())
    }

    /// Notifies the background hasher of newly spooled bytes. Partial uploads are skipped: only their concatenation
    /// needs an ID.
    fn notify_hasher(&mut self, written: u64) {
        let Upload { kind, spool, length, .. } = &self.upload;
        if *kind == UploadConcatRole::Whole && !Spool::is_sealed(spool) {
            let max_length = self.intake.size_limit(self.max_file);
            self.early_hashing.on_progress(
                &self.intake,
                spool,
                UploadProgress { written, length: *length, max_length },
            );
        }
    }

    /// Runs `work` while renewing the lease. `work` is polled during a renewal, because both may need the single write
    /// connection.
    pub(super) async fn with_lease<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                output = work.as_mut() => return output,
                () = self.wait_and_renew_lease() => {}
            }
        }
    }

    /// Waits one interval, then renews the lease.
    async fn wait_and_renew_lease(&self) {
        sleep(LEASE_RENEW_INTERVAL).await;
        let store = &self.intake.0.store;
        let upload = Upload { expires_at_ms: self.intake.next_expiry_ms(), ..self.upload.clone() };
        // Errors are ignored: a writer that has taken over reaches the same result.
        drop(store.save_upload_progress(&self.lease, &upload, true).await);
    }

    /// Validates and records the total length, if the request declares one.
    fn set_declared_length(&mut self, declared: Option<u64>) -> Result<(), Refusal> {
        let Some(declared) = declared else { return Ok(()) };
        let received = self.upload.received;
        match self.upload.length {
            Some(previous) if previous == declared => Ok(()),
            Some(previous) => Err(length_mismatch(format!(
                "is {declared}, but an earlier request declared {previous}"
            ))),
            None if declared >= received => {
                self.intake.check_file_size(self.max_file, declared)?;
                self.upload.length = Some(declared);
                Ok(())
            }
            None => Err(length_mismatch(format!(
                "is {declared}, but {received} bytes were already received"
            ))),
        }
    }

    /// Checks the owner's share when an upload of unknown length outgrows the space that it reserved.
    async fn reserve_growth(&self, before: u64, after: u64) -> Result<(), Refusal> {
        let Upload { id, owner, length, .. } = &self.upload;
        let reserved = self.intake.assumed_length(self.max_file).max(before);
        if length.is_some() || after <= reserved {
            return Ok(());
        }
        self.intake.check_file_size(self.max_file, after)?;
        Box::pin(self.intake.reserve_spool(owner, after - reserved, Some(id))).await.map(drop)
    }

    /// Checks that the upload may grow to `length` bytes.
    fn check_length(&self, length: u64) -> Result<(), Refusal> {
        self.intake.check_file_size(self.max_file, length)?;
        match self.upload.length {
            Some(declared) if length > declared => {
                Err(length_mismatch(format!("is {declared}, but more bytes than that were sent")))
            }
            _ => Ok(()),
        }
    }

    /// Saves the upload's progress. Releases the lease unless `keep_lease` is set.
    async fn save_progress(&mut self, keep_lease: bool) -> Result<(), Refusal> {
        let store = &self.intake.0.store;
        self.upload.expires_at_ms = self.intake.next_expiry_ms();
        let save = store.save_upload_progress(&self.lease, &self.upload, keep_lease);
        if save.await? { Ok(()) } else { Err(Refusal::UploadBusy) }
    }
}

/// Builds the error for a conflict with the declared length. Bytes received earlier are kept.
fn length_mismatch(problem: String) -> Refusal {
    Refusal::invalid("Upload-Length", problem)
}

#[cfg(test)]
mod tests;
