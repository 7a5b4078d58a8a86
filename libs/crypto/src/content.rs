//! Server-side encryption of stored content: an age file whose only recipient is a random identity.

use std::{fmt, mem, ops::Range, sync::Arc};

use aws_lc_rs::agreement::{PrivateKey, X25519};
use bech32::{Bech32, Hrp};

use crate::{
    age::{self, CHUNK_LEN, PayloadKey, Recipient, TAG_LEN},
    sealing::Sealer,
};

/// Offset of the first chunk.
pub const HEADER_LEN: u64 = 184;

const CHUNK: u64 = CHUNK_LEN as u64;
const SEALED_CHUNK: u64 = (CHUNK_LEN + TAG_LEN) as u64;

/// All random values of one age file. A key must never encrypt two different contents.
#[derive(Clone)]
pub struct ContentKey {
    identity: [u8; 32],
    ephemeral_key: [u8; 32],
    /// The file key, followed by the nonce.
    payload_secret: [u8; 32],
}

/// Seals payload keys between control planes and edges.
#[derive(Debug, Clone)]
pub struct KeyTransport(Sealer);

/// Encrypts one content from its first byte to its last.
#[expect(missing_debug_implementations, reason = "it holds plaintext")]
pub struct Encryptor {
    key: PayloadKey,
    index: u64,
    /// Ciphertext up to `chunk_start`, followed by the plaintext of the current chunk.
    buffer: Vec<u8>,
    chunk_start: usize,
}

/// Decrypts one range of a content. It returns no byte before its chunk is authenticated.
#[derive(Debug)]
pub struct Decryptor {
    key: Arc<PayloadKey>,
    size: u64,
    /// The plaintext that has not been returned.
    range: Range<u64>,
    /// The ciphertext that has not been decrypted.
    input: Range<u64>,
    /// The start of an incomplete chunk.
    partial: Vec<u8>,
}

/// The error for ciphertext that was changed, or that belongs to another key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the encrypted content failed authentication")]
pub struct DecryptError;

/// Returns the size of the age file for a plaintext of `size` bytes.
pub fn ciphertext_len(size: u64) -> u64 {
    HEADER_LEN.saturating_add(age::payload_len(size))
}

/// Returns the sealer that wraps the content keys in a vault export.
pub fn export_sealer(export_key: &[u8; 32]) -> Sealer {
    Sealer::with_context("wcdn 2026 exported content keys", [export_key])
}

fn derive_payload_key(secret: &[u8; 32]) -> PayloadKey {
    PayloadKey::derive(&secret[..16], &secret[16..])
}

impl ContentKey {
    /// Generates a key.
    pub fn random() -> Self {
        Self {
            identity: rand::random(),
            ephemeral_key: rand::random(),
            payload_secret: rand::random(),
        }
    }

    /// Encrypts the key, and binds it to its ID.
    pub fn wrap(&self, sealer: &Sealer, id: &str) -> Vec<u8> {
        sealer.seal(id, [self.identity, self.ephemeral_key, self.payload_secret].as_flattened())
    }

    /// Reverses [`Self::wrap`]. Returns `None` if the sealer or the ID differs.
    pub fn from_wrapped(sealer: &Sealer, id: &str, wrapped: &[u8]) -> Option<Self> {
        match sealer.open(id, wrapped)?.bytes.as_chunks() {
            (&[identity, ephemeral_key, payload_secret], []) => {
                Some(Self { identity, ephemeral_key, payload_secret })
            }
            _ => None,
        }
    }

    /// Returns the identity in the text form that `age --identity` reads.
    pub fn expose_identity(&self) -> String {
        bech32::encode_upper::<Bech32>(Hrp::parse_unchecked("age-secret-key-"), &self.identity)
            .expect("32 bytes are within the length limit")
    }

    /// Returns the key that decrypts the chunks.
    pub fn payload_key(&self) -> Arc<PayloadKey> {
        Arc::new(derive_payload_key(&self.payload_secret))
    }

    /// Checks that the first [`HEADER_LEN`] bytes of an age file were made with this key. They depend on all of its parts.
    pub fn matches_header(&self, header: &[u8]) -> bool {
        self.header().is_some_and(|own| own == header)
    }

    fn header(&self) -> Option<Vec<u8>> {
        let identity = PrivateKey::from_private_key(&X25519, &self.identity).ok()?;
        let public_key = identity.compute_public_key().ok()?.as_ref().try_into().ok()?;
        let (file_key, nonce) = self.payload_secret.split_at(16);
        age::header(&[Recipient { public_key, ephemeral_key: self.ephemeral_key }], file_key, nonce)
    }
}

impl fmt::Debug for ContentKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ContentKey(…)")
    }
}

impl KeyTransport {
    /// Derives the transport keys from the cluster keys. The first one seals, and any of them opens.
    pub fn new<'a>(cluster_keys: impl IntoIterator<Item = &'a [u8; 32]>) -> Self {
        Self(Sealer::with_context("wcdn 2026 content keys in transit", cluster_keys))
    }

    /// Seals the part of a key that an edge needs.
    pub fn seal(&self, id: &str, key: &ContentKey) -> Vec<u8> {
        self.0.seal(id, &key.payload_secret)
    }

    /// Opens a sealed key. Returns `None` if the cluster key or the ID differs.
    pub fn open(&self, id: &str, sealed: &[u8]) -> Option<Arc<PayloadKey>> {
        Some(Arc::new(derive_payload_key(&self.0.open(id, sealed)?.bytes.try_into().ok()?)))
    }
}

impl Encryptor {
    /// Starts an age file.
    pub fn new(key: &ContentKey) -> Self {
        let buffer = key.header().expect("any 32 bytes are a valid X25519 private key");
        Self {
            key: derive_payload_key(&key.payload_secret),
            index: 0,
            chunk_start: buffer.len(),
            buffer,
        }
    }

    /// Adds plaintext, and returns the ciphertext that is complete.
    pub fn update(&mut self, mut plaintext: &[u8]) -> Vec<u8> {
        self.buffer.reserve(plaintext.len() + (plaintext.len() / CHUNK_LEN + 2) * TAG_LEN);
        loop {
            let free = CHUNK_LEN - (self.buffer.len() - self.chunk_start);
            let (head, rest) = plaintext.split_at(free.min(plaintext.len()));
            self.buffer.extend_from_slice(head);
            // A full chunk waits for the next byte, because the last chunk is marked.
            if rest.is_empty() {
                break;
            }
            self.key.seal_chunk(self.index, false, &mut self.buffer, self.chunk_start);
            (self.index, self.chunk_start, plaintext) = (self.index + 1, self.buffer.len(), rest);
        }
        if self.chunk_start == 0 {
            return Vec::new();
        }
        let current = self.buffer.split_off(mem::take(&mut self.chunk_start));
        mem::replace(&mut self.buffer, current)
    }

    /// Returns the rest of the ciphertext.
    pub fn finish(mut self) -> Vec<u8> {
        self.key.seal_chunk(self.index, true, &mut self.buffer, self.chunk_start);
        self.buffer
    }
}

impl Decryptor {
    /// Prepares to decrypt `range` of a plaintext of `size` bytes. The range is clamped to the size.
    pub fn new(key: Arc<PayloadKey>, size: u64, range: Range<u64>) -> Self {
        let end = range.end.min(size);
        let range = range.start.min(end)..end;
        let first = range.start.min(size.saturating_sub(1)) / CHUNK;
        let offset = |index: u64| index.saturating_mul(SEALED_CHUNK).saturating_add(HEADER_LEN);
        let input =
            offset(first)..offset(end.div_ceil(CHUNK).max(first + 1)).min(ciphertext_len(size));
        Self { key, size, range, input, partial: Vec::new() }
    }

    /// Returns the range of the age file that [`Self::update`] still needs. At first, it has at least one chunk.
    pub fn needed(&self) -> Range<u64> {
        self.input.start + self.partial.len() as u64..self.input.end
    }

    /// Adds the next bytes of [`Self::needed`], and returns the plaintext that is complete. Bytes after that range are ignored.
    ///
    /// # Errors
    /// [`DecryptError`] if a chunk is not authentic.
    pub fn update(&mut self, mut ciphertext: &[u8]) -> Result<Vec<u8>, DecryptError> {
        let small = |length: u64| usize::try_from(length).unwrap_or(usize::MAX);
        let mut plaintext = Vec::new();
        while !self.input.is_empty() {
            let remaining = self.input.end - self.input.start;
            let length = remaining.min(SEALED_CHUNK);
            let Some((head, rest)) =
                ciphertext.split_at_checked(small(length) - self.partial.len())
            else {
                self.partial.extend_from_slice(ciphertext);
                break;
            };
            plaintext.reserve_exact((self.partial.len() + ciphertext.len()).min(small(remaining)));
            let (start, index) = (plaintext.len(), (self.input.start - HEADER_LEN) / SEALED_CHUNK);
            plaintext.append(&mut self.partial);
            plaintext.extend_from_slice(head);
            let offset = index * CHUNK;
            self.key
                .open_chunk(index, self.size - offset <= CHUNK, &mut plaintext, start)
                .ok_or(DecryptError)?;
            plaintext.truncate(start.saturating_add(small(self.range.end - offset)));
            plaintext.drain(start..start + small(self.range.start - offset));
            (self.range.start, ciphertext) = (offset + CHUNK, rest);
            self.input.start += length;
        }
        Ok(plaintext)
    }
}

#[cfg(test)]
mod tests;
