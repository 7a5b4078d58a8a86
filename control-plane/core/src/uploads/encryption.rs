//! Server-side encryption of an upload. The plaintext is checked and hashed in memory, and only the age file is spooled.

use std::{io, mem, pin::pin};

use bytes::Bytes;
use wcdn_crypto::content::{ContentKey, Encryptor, ciphertext_len};
use wcdn_ipfs::{Cid, import};
use wcdn_site::media_type::{EncodingScan, TextEncoding};
use wcdn_store::{
    files::model::{Encryption, NewVersion, ReceivedBlob, WrappedKey},
    publishing::pending::PendingBlob,
};

use super::{
    UploadPipeline, UploadSpec, UploadStream,
    identity::{ContentHasher, ContentHashes, HashTask, UploadProgress},
    media::SNIFF_LEN,
    share::SpoolReservation,
    spool::{Spool, SpoolError, run_blocking},
    spool_writer::next_chunk,
};
use crate::{master_key::MasterKey, refusal::Refusal};

/// Plaintext bytes that are encrypted and written at once.
const BATCH_BYTES: usize = 256 << 10;

/// The properties of the plaintext of a spooled age file.
struct Plaintext {
    size: u64,
    digest: [u8; 32],
    cid: Cid,
    media_type: String,
}

/// Everything that must see the plaintext in order.
struct PlaintextPass {
    encryptor: Encryptor,
    digest: blake3::Hasher,
    cid: import::Hasher,
    encoding: Option<EncodingScan>,
}

impl PlaintextPass {
    fn new(key: &ContentKey, encoding: Option<EncodingScan>) -> Self {
        Self {
            encryptor: Encryptor::new(key),
            digest: blake3::Hasher::new(),
            cid: import::Hasher::default(),
            encoding,
        }
    }

    /// Returns the ciphertext that is complete.
    fn update(&mut self, plaintext: &[u8]) -> Vec<u8> {
        self.digest.update(plaintext);
        self.cid.update(plaintext);
        if let Some(scan) = &mut self.encoding {
            scan.update(plaintext);
        }
        self.encryptor.update(plaintext)
    }
}

/// Encrypts an upload with a new key into the durable entry `name`. The upload was admitted already, so no rule or limit applies.
///
/// # Errors
/// The master key is unusable, or the spool fails. The caller must then remove the entry.
pub(crate) async fn encrypt_pending_blob(
    spool: &Spool,
    hasher: &ContentHasher,
    master_key: &MasterKey,
    plain: &PendingBlob,
    name: &str,
) -> Result<(ReceivedBlob, Encryption), Refusal> {
    let (key, wrapped) = master_key.new_key()?;
    let plain_cid = Box::pin(encrypt_entry(&spool.without_limit(), plain, &key, name)).await?;
    let length = ciphertext_len(plain.length);
    let is_split = plain.is_split() || (plain.backend.is_empty() && hasher.splits(length));
    let ContentHashes { id, digest, cid, chunk_hashes } = if is_split {
        Box::pin(ContentHashes::of_split_entry(spool, name, length, None)).await?
    } else if plain.is_placeholder {
        Box::pin(ContentHashes::of_batched_entry(spool, name, length)).await?
    } else {
        Box::pin(hasher.hash_spooled_file(spool, name, length)).await?
    };
    let ciphertext = ReceivedBlob {
        id,
        length,
        digest,
        cid: Some(cid),
        chunk_hashes,
        spool: name.to_owned(),
        epochs: 0,
    };
    let encryption = Encryption {
        key: wrapped,
        size: plain.length,
        digest: plain.digest,
        cid: Some(plain_cid),
        ciphertext_digest: Some(digest),
    };
    Ok((ciphertext, encryption))
}

/// Writes and syncs the age file of an upload, and returns the CID of its plaintext.
async fn encrypt_entry(
    spool: &Spool,
    plain: &PendingBlob,
    key: &ContentKey,
    name: &str,
) -> Result<Cid, SpoolError> {
    let mut pass = Box::new(PlaintextPass::new(key, None));
    let mut offset = 0;
    let mut written = 0;
    let mut tail = loop {
        let end = plain.length.min(offset + BATCH_BYTES as u64);
        let batch = spool.read_range(&plain.spool, offset..end).await?;
        let ciphertext;
        (ciphertext, pass) = run_blocking(move || Ok((pass.update(&batch), pass))).await?;
        if end == plain.length {
            break ciphertext;
        }
        let count = ciphertext.len() as u64;
        spool.append(name, written, Bytes::from(ciphertext)).await?;
        written += count;
        offset = end;
    };
    let PlaintextPass { encryptor, digest, cid, .. } = *pass;
    // Once damaged bytes are encrypted, every later check would pass.
    if digest.finalize() != plain.digest {
        return Err(io::Error::other("a pending upload does not match its digest").into());
    }
    tail.extend(encryptor.finish());
    spool.append(name, written, tail.into()).await?;
    spool.sync(name).await?;
    Ok(cid.finish())
}

impl UploadPipeline {
    /// Encrypts complete entries, which are kept, into one new entry. Each is given as its name and its plaintext length.
    pub(crate) async fn stage_entries_encrypted(
        &self,
        spec: &UploadSpec,
        entries: Vec<(String, u64)>,
    ) -> Result<NewVersion, Refusal> {
        self.stage_encrypted(spec, Spool::new_entry_name(), None, pin!(self.read_entries(entries)))
            .await
    }

    /// Like [`Self::stage_stream`], with encryption. The version may name another entry than `name`. No entry is left after an error.
    pub(super) async fn stage_encrypted(
        &self,
        spec: &UploadSpec,
        mut name: String,
        share: Option<&mut SpoolReservation>,
        bytes: UploadStream<'_>,
    ) -> Result<NewVersion, Refusal> {
        let staged = Box::pin(self.encrypt_and_check(spec, &mut name, share, bytes)).await;
        if staged.is_err() {
            self.remove_spooled(&name).await;
        }
        staged
    }

    /// Returns whether an empty file is stored without a key. Edges then serve it at no cost.
    async fn omits_empty_ciphertext(&self, spec: &UploadSpec) -> Result<bool, Refusal> {
        // Tusky would see the file's name.
        if !self.0.config.serve_pending || !spec.vault.settings.backend.is_empty() {
            return Ok(false);
        }
        // S3 also sets the flag in `spec` for one object in a plain vault, where only a key marks it as encrypted.
        let store = &self.0.store;
        let vault = store.in_time(store.vault(spec.vault.id.as_str())).await?;
        Ok(vault.is_some_and(|vault| vault.settings.server_side_encryption))
    }

    /// Checks that a plaintext may be encrypted. Returns the key with which the vault has encrypted it before, which yields the
    /// same blob, so that it is not bought again.
    pub(super) async fn admit_plaintext(
        &self,
        spec: &UploadSpec,
        cid: &Cid,
        digest: &[u8; 32],
    ) -> Result<Option<(ContentKey, WrappedKey)>, Refusal> {
        let store = &self.0.store;
        let history = store.in_time(store.plaintext_history(&spec.vault.id, cid, digest)).await?;
        self.0.master_key.verify_against(store, &history.master_key_ids).await?;
        if history.is_blocked {
            return Err(Refusal::ContentBlocked);
        }
        Ok(history.key.and_then(|it| Some((self.0.master_key.unwrap_key(&it).ok()?, it))))
    }

    async fn encrypt_and_check(
        &self,
        spec: &UploadSpec,
        name: &mut String,
        share: Option<&mut SpoolReservation>,
        bytes: UploadStream<'_>,
    ) -> Result<NewVersion, Refusal> {
        let (store, master_key) = (&self.0.store, &self.0.master_key);
        master_key.verify(store).await?;
        let (mut key, mut wrapped) = master_key.new_key()?;
        let (Plaintext { size, digest, cid, media_type }, mut hash_task) =
            self.write_age_file(spec, name, &key, share, bytes).await?;
        let earlier = self.admit_plaintext(spec, &cid, &digest).await?;
        if size == 0 && Box::pin(self.omits_empty_ciphertext(spec)).await? {
            drop(hash_task);
            let age_file = mem::replace(name, Spool::new_entry_name());
            self.remove_spooled(&age_file).await;
            self.0.spool.write_entry(name, Bytes::new()).await?;
            let hashes = Box::pin(self.hash_entry(spec, name, 0, None)).await?;
            return Ok(spec.to_version(name, 0, media_type, hashes));
        }
        if let Some((earlier_key, earlier)) = earlier {
            drop(hash_task);
            let first = mem::replace(name, Spool::new_entry_name());
            let plaintext = self.read_age_file(&first, &key, size);
            let written =
                self.write_age_file(spec, name, &earlier_key, None, pin!(plaintext)).await;
            self.remove_spooled(&first).await;
            (key, wrapped, hash_task) = (earlier_key, earlier, written?.1);
        }
        let (name, length) = (name.as_str(), ciphertext_len(size));
        let ((), (), hashes) = tokio::try_join!(
            async { Ok(self.0.spool.sync(name).await?) },
            self.check_content(spec, self.read_age_file(name, &key, size)),
            Box::pin(self.hash_entry(spec, name, length, hash_task)),
        )?;
        let encryption = Encryption {
            key: wrapped,
            size,
            digest,
            cid: Some(cid),
            ciphertext_digest: Some(hashes.digest),
        };
        Ok(NewVersion {
            encryption: Some(encryption.into()),
            ..spec.to_version(name, length, media_type, hashes)
        })
    }

    /// Applies the size and media type rules to a stream, and encrypts it into a new entry. Without `share`, the entry replaces
    /// others and may exceed the spool's limit.
    async fn write_age_file(
        &self,
        spec: &UploadSpec,
        name: &str,
        key: &ContentKey,
        mut share: Option<&mut SpoolReservation>,
        mut bytes: UploadStream<'_>,
    ) -> Result<(Plaintext, Option<HashTask>), Refusal> {
        let spool =
            if share.is_some() { self.0.spool.clone() } else { self.0.spool.without_limit() };
        let _turn = match share.is_none() && spool.free_bytes().await? <= spec.size.unwrap_or(0) {
            true => Some(self.0.oversized_copy.lock().await),
            false => None,
        };
        let mut batch = self.read_batch(&mut bytes, Vec::new()).await?;
        let prefix = batch[..batch.len().min(SNIFF_LEN)].to_vec();
        let detected = self.check_media_type(spec, &prefix)?;
        let scan = detected.needs_text_encoding().then(EncodingScan::default);
        let mut pass = Box::new(PlaintextPass::new(key, scan));
        let max_length = ciphertext_len(self.size_limit(spec.max_file));
        let mut progress =
            UploadProgress { written: 0, length: spec.size.map(ciphertext_len), max_length };
        let (mut size, mut early_hashing) = (0, self.early_hashing_for(spec, progress.length));
        let mut tail = loop {
            size += batch.len() as u64;
            self.check_size_limits(&spec.vault, spec.max_file, size)?;
            if let Some(share) = &mut share {
                self.grow_reservation(share, size, None).await?;
            }
            let ciphertext;
            (ciphertext, pass, batch) =
                run_blocking(move || Ok((pass.update(&batch), pass, batch))).await?;
            if batch.len() < BATCH_BYTES {
                break ciphertext;
            }
            let offset = progress.written;
            progress.written += ciphertext.len() as u64;
            // The write is never abandoned, because it could create the entry after its removal.
            let (written, next) = tokio::join!(
                spool.append(name, offset, Bytes::from(ciphertext)),
                self.read_batch(&mut bytes, batch)
            );
            written?;
            batch = next?;
            early_hashing.on_progress(self, name, progress);
        };
        if spec.size.is_some_and(|declared| declared != size) {
            return Err(Refusal::UploadBroken);
        }
        let PlaintextPass { encryptor, digest, cid, encoding } = *pass;
        tail.extend(encryptor.finish());
        let encoding = encoding.map_or(TextEncoding::Other, |scan| scan.finish());
        let media_type =
            detected.media_type_to_store(&prefix, encoding, spec.name_for_media_type());
        let plaintext =
            Plaintext { size, digest: digest.finalize().into(), cid: cid.finish(), media_type };
        spool.append(name, progress.written, tail.into()).await?;
        Ok((plaintext, early_hashing.take()))
    }

    /// Refills `batch`. It stays below [`BATCH_BYTES`] only at the end of the stream.
    async fn read_batch(
        &self,
        bytes: &mut UploadStream<'_>,
        mut batch: Vec<u8>,
    ) -> Result<Vec<u8>, Refusal> {
        batch.clear();
        while batch.len() < BATCH_BYTES
            && let Some(chunk) = next_chunk(bytes, self.0.stall_timeout).await?
        {
            batch.extend_from_slice(&chunk);
        }
        Ok(batch)
    }
}
