//! Sealed spool entries, which hold the tus uploads and multipart parts that must not rest on disk in plain text.
//!
//! A client can write an offset again with other bytes. In an age file that would reuse a nonce, so each write becomes a frame
//! with a random nonce, bound to its plaintext offset:
//!
//! ```text
//! length (u32, big-endian) │ nonce │ ciphertext │ tag
//! ```

use bytes::{Buf as _, Bytes, BytesMut};
use wcdn_crypto::sealing::Sealer;
use wcdn_store::{Store, StoreError};

use super::{MAX_CHUNK_BYTES, Spool, SpoolError, missing_bytes};
use crate::master_key::MasterKey;

const NAME_SUFFIX: &str = "-sealed";

/// Reads the plaintext of an entry from its start, whether or not it is sealed.
pub(in crate::uploads) struct EntryReader {
    spool: Spool,
    name: String,
    sealer: Option<Sealer>,
    /// Plaintext bytes returned, and bytes read from the entry.
    returned: u64,
    offset: u64,
    buffer: BytesMut,
}

impl Spool {
    /// Like [`Self::new_entry_name`], for an entry that may have to be sealed. Its name then has the ID of the master key.
    pub(crate) fn new_part_name(is_sealed: bool, master_key: &MasterKey) -> String {
        let name = Self::new_entry_name();
        if is_sealed { name + &current_suffix(master_key) } else { name }
    }

    /// Counts the unfinished uploads and parts that were not sealed with the current master key.
    pub(crate) async fn count_sealed_with_other_keys(
        store: &Store,
        master_key: &MasterKey,
    ) -> Result<u64, StoreError> {
        store.count_uploads_by_entry_suffix(NAME_SUFFIX, &current_suffix(master_key)).await
    }

    pub(crate) fn is_sealed(name: &str) -> bool {
        name.ends_with(NAME_SUFFIX)
    }
}

fn current_suffix(master_key: &MasterKey) -> String {
    let id = master_key.ids().first().map_or("", String::as_str);
    format!("-{id}{NAME_SUFFIX}")
}

/// Encrypts the bytes at a plaintext offset.
pub(in crate::uploads) fn seal_frame(sealer: &Sealer, offset: u64, bytes: &[u8]) -> Bytes {
    let sealed = sealer.seal(&offset.to_string(), bytes);
    let length = u32::try_from(sealed.len()).expect("a write has at most 1 MiB");
    [&length.to_be_bytes()[..], &sealed].concat().into()
}

impl EntryReader {
    pub(in crate::uploads) fn new(spool: Spool, name: String, sealer: Option<Sealer>) -> Self {
        Self { spool, name, sealer, returned: 0, offset: 0, buffer: BytesMut::new() }
    }

    /// Returns the next bytes, or `None` if a frame is not authentic. Reading past the end is an error.
    pub(in crate::uploads) async fn read(&mut self) -> Result<Option<Bytes>, SpoolError> {
        let Some(sealer) = self.sealer.clone() else { return self.read_raw().await.map(Some) };
        let length = self.read_exact(4).await?.get_u32() as usize;
        if length > 2 * MAX_CHUNK_BYTES {
            return Ok(None);
        }
        let frame = self.read_exact(length).await?;
        let opened =
            sealer.open(&self.returned.to_string(), &frame).map(|it| Bytes::from(it.bytes));
        Ok(opened.inspect(|bytes| self.returned += bytes.len() as u64))
    }

    async fn read_exact(&mut self, length: usize) -> Result<BytesMut, SpoolError> {
        while self.buffer.len() < length {
            let bytes = self.read_raw().await?;
            self.buffer.extend_from_slice(&bytes);
        }
        Ok(self.buffer.split_to(length))
    }

    async fn read_raw(&mut self) -> Result<Bytes, SpoolError> {
        let bytes = self.spool.read(&self.name, self.offset, MAX_CHUNK_BYTES).await?;
        self.offset += bytes.len() as u64;
        if bytes.is_empty() { Err(missing_bytes()) } else { Ok(bytes) }
    }
}
