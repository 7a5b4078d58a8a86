//! Spooling and checking of a file that arrives in one request. A small file that will be batched is checked, hashed and encrypted in memory.

use std::pin::pin;

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use wcdn_crypto::content::{Encryptor, ciphertext_len};
use wcdn_ipfs::Cid;
use wcdn_site::media_type::{EncodingScan, TextEncoding};
use wcdn_store::files::model::{Encryption, NewVersion};

use super::{
    UploadPipeline, UploadSpec, UploadStream, identity::ContentHashes, media::SNIFF_LEN,
    share::SpoolReservation, spool::run_blocking, spool_writer::next_chunk,
};
use crate::refusal::Refusal;

/// Largest file that is checked in memory.
const MAX_IN_MEMORY_BYTES: u64 = 1 << 20;

/// Largest object that is hashed without a blocking thread.
const MAX_INLINE_HASH_BYTES: usize = 64 << 10;

impl UploadPipeline {
    /// Lowers a size limit in bytes to what the scanner and an empty spool accept.
    pub(crate) fn max_object_bytes(&self, limit: u64) -> u64 {
        self.size_limit(limit).min(self.0.config.max_spool.bytes())
    }

    /// Receives a file into the new spool entry `name`, checks it, and returns the version to add.
    ///
    /// # Errors
    /// The reason for the rejection. The caller must then remove the entry.
    pub(crate) async fn stage_stream(
        &self,
        spec: &UploadSpec,
        name: &str,
        share: Option<&mut SpoolReservation>,
        mut bytes: UploadStream<'_>,
    ) -> Result<NewVersion, Refusal> {
        let _permit = self.acquire_upload_permit(&spec.vault.settings.owner)?;
        let _keepalive = self.keep_batch_open(
            spec.vault.id.as_str(),
            &spec.vault.settings.owner,
            spec.remaining_files.is_some(),
            0,
        );
        let mut buffer = BytesMut::new();
        let is_small = |size: u64| {
            let length = if spec.needs_encryption() { ciphertext_len(size) } else { size };
            length <= MAX_IN_MEMORY_BYTES && !self.needs_blob_id(spec, length)
        };
        while is_small(spec.size.unwrap_or(0).max(buffer.len() as u64)) {
            match next_chunk(&mut bytes, self.0.stall_timeout).await? {
                Some(chunk) => buffer.extend_from_slice(&chunk),
                // `stage_encrypted` decides whether an empty file needs a key.
                None if buffer.is_empty() && spec.needs_encryption() => {
                    let empty = pin!(stream::empty::<Result<Bytes, Refusal>>());
                    return self.stage_encrypted(spec, name.to_owned(), share, empty).await;
                }
                None => {
                    if let Some(share) = share {
                        self.grow_reservation(share, buffer.len() as u64, None).await?;
                    }
                    return self.stage_small_file(spec, name, buffer.freeze()).await;
                }
            }
        }
        let mut bytes: UploadStream<'_> = pin!(stream::iter([Ok(buffer.freeze())]).chain(bytes));
        if spec.needs_encryption() {
            return self.stage_encrypted(spec, name.to_owned(), share, bytes).await;
        }
        let mut early_hashing = self.early_hashing_for(spec, spec.size);
        let length = self.spool_stream(spec, name, share, &mut bytes, &mut early_hashing).await?;
        self.inspect_spooled_file(spec, name, length, early_hashing.take()).await
    }

    async fn stage_small_file(
        &self,
        spec: &UploadSpec,
        name: &str,
        bytes: Bytes,
    ) -> Result<NewVersion, Refusal> {
        let (media_type, hashes) = self.inspect_small_file(spec, bytes.clone()).await?;
        let (version, stored) = if spec.needs_encryption() {
            Box::pin(self.encrypt_small_file(spec, name, &bytes, media_type, hashes)).await?
        } else {
            (spec.to_version(name, bytes.len() as u64, media_type, hashes), bytes.clone())
        };
        self.0.spool.write_entry(name, stored).await?;
        self.check_content(spec, stream::iter([Ok(bytes)]).boxed()).await?;
        Ok(version)
    }

    /// Returns the version of an inspected file, and its age file. `plain` has the hashes of `bytes`.
    async fn encrypt_small_file(
        &self,
        spec: &UploadSpec,
        name: &str,
        bytes: &Bytes,
        media_type: String,
        plain: ContentHashes,
    ) -> Result<(NewVersion, Bytes), Refusal> {
        let (key, wrapped) = match self.admit_plaintext(spec, &plain.cid, &plain.digest).await? {
            Some(earlier) => earlier,
            None => self.0.master_key.new_key()?,
        };
        let plaintext = bytes.clone();
        let (age_file, hashes) = compute(bytes.len(), move || {
            let mut encryptor = Encryptor::new(&key);
            let mut age_file = encryptor.update(&plaintext);
            age_file.extend(encryptor.finish());
            let hashes = ContentHashes::with_placeholder_id(&age_file);
            (age_file, hashes)
        })
        .await?;
        let encryption = Encryption {
            key: wrapped,
            size: bytes.len() as u64,
            digest: plain.digest,
            cid: Some(plain.cid),
            ciphertext_digest: Some(hashes.digest),
        };
        let version = NewVersion {
            encryption: Some(encryption.into()),
            ..spec.to_version(name, age_file.len() as u64, media_type, hashes)
        };
        Ok((version, age_file.into()))
    }

    /// Applies the size and media type rules to a file in memory. Returns its media type and its hashes.
    async fn inspect_small_file(
        &self,
        spec: &UploadSpec,
        bytes: Bytes,
    ) -> Result<(String, ContentHashes), Refusal> {
        let length = bytes.len() as u64;
        if spec.size.is_some_and(|size| size != length) {
            return Err(Refusal::UploadBroken);
        }
        self.check_size_limits(&spec.vault, spec.max_file, length)?;
        let prefix = &bytes[..bytes.len().min(SNIFF_LEN)];
        let detected = self.check_media_type(spec, prefix)?;
        let encoding = if detected.needs_text_encoding() {
            let mut scan = EncodingScan::default();
            scan.update(&bytes);
            scan.finish()
        } else {
            TextEncoding::Other
        };
        let media_type = detected.media_type_to_store(prefix, encoding, spec.name_for_media_type());
        let hashes =
            compute(bytes.len(), move || ContentHashes::with_placeholder_id(&bytes)).await?;
        Ok((media_type, hashes))
    }
}

/// Runs a computation over `length` bytes, on a blocking thread unless that would cost more than the computation.
async fn compute<T: Send + 'static>(
    length: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refusal> {
    if length <= MAX_INLINE_HASH_BYTES {
        return Ok(work());
    }
    Ok(run_blocking(move || Ok(work())).await?)
}

/// Returns the CID that a small object with these bytes gets.
pub(crate) fn small_file_cid(bytes: &[u8]) -> Cid {
    ContentHashes::with_placeholder_id(bytes).cid
}
