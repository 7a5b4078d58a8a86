//! The header and chunks of the [age](https://age-encryption.org/v1) format, for X25519 recipients.
//!
//! The `age` library pads its headers randomly and does not expose the payload key. With it, a reader could not compute a chunk's
//! offset or decrypt a range without first fetching the header.

use std::fmt;

use aws_lc_rs::{
    aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey},
    agreement::{PrivateKey, UnparsedPublicKey, X25519, agree},
    hkdf::{HKDF_SHA256, Salt},
    hmac,
};
use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};

/// Plaintext bytes per chunk.
pub const CHUNK_LEN: usize = 64 << 10;

/// Size of each chunk's authentication tag.
pub const TAG_LEN: usize = 16;

/// A recipient's public key, and the single-use private key that wraps the file key for it.
#[expect(missing_debug_implementations, reason = "it holds a secret")]
pub struct Recipient {
    /// The X25519 public key.
    pub public_key: [u8; 32],
    /// The X25519 ephemeral secret.
    pub ephemeral_key: [u8; 32],
}

/// The key of one file's chunks.
pub struct PayloadKey(LessSafeKey);

/// Builds everything that precedes the first chunk. Returns `None` if a recipient is a low-order point, which would expose the file
/// key.
pub fn header(recipients: &[Recipient], file_key: &[u8], nonce: &[u8]) -> Option<Vec<u8>> {
    let stanzas: Option<String> = recipients.iter().map(|it| stanza(it, file_key)).collect();
    let text = format!("age-encryption.org/v1\n{}---", stanzas?);
    let mac = hmac::Key::new(hmac::HMAC_SHA256, &hkdf_sha256(&[], b"header", file_key));
    let mac = STANDARD_NO_PAD.encode(hmac::sign(&mac, text.as_bytes()).as_ref());
    Some([format!("{text} {mac}\n").as_bytes(), nonce].concat())
}

/// Returns the total size of the chunks for a plaintext of `size` bytes.
pub fn payload_len(size: u64) -> u64 {
    size.saturating_add(size.div_ceil(CHUNK_LEN as u64).max(1) * TAG_LEN as u64)
}

impl PayloadKey {
    /// Derives the key from the file key and the nonce in the header.
    pub fn derive(file_key: &[u8], nonce: &[u8]) -> Self {
        Self(aead_key(&hkdf_sha256(nonce, b"payload", file_key)))
    }

    /// Encrypts `buffer[start..]` as the chunk `index`, and appends its tag.
    pub fn seal_chunk(&self, index: u64, is_last: bool, buffer: &mut Vec<u8>, start: usize) {
        seal(&self.0, chunk_nonce(index, is_last), buffer, start);
    }

    /// Decrypts the chunk in `buffer[start..]`, and removes its tag. Returns `None` if it is not authentic.
    pub(crate) fn open_chunk(
        &self,
        index: u64,
        is_last: bool,
        buffer: &mut Vec<u8>,
        start: usize,
    ) -> Option<()> {
        let nonce = chunk_nonce(index, is_last);
        let length = self.0.open_in_place(nonce, Aad::empty(), &mut buffer[start..]).ok()?.len();
        buffer.truncate(start + length);
        Some(())
    }
}

impl fmt::Debug for PayloadKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PayloadKey(…)")
    }
}

fn chunk_nonce(index: u64, is_last: bool) -> Nonce {
    let mut nonce = [0; 12];
    nonce[3..11].copy_from_slice(&index.to_be_bytes());
    nonce[11] = is_last.into();
    Nonce::assume_unique_for_key(nonce)
}

/// Wraps the file key for one recipient.
fn stanza(recipient: &Recipient, file_key: &[u8]) -> Option<String> {
    let ephemeral_key = PrivateKey::from_private_key(&X25519, &recipient.ephemeral_key).ok()?;
    let share = ephemeral_key.compute_public_key().ok()?;
    let salt = [share.as_ref(), &recipient.public_key[..]].concat();
    let peer = UnparsedPublicKey::new(&X25519, &recipient.public_key);
    let wrapping = agree(&ephemeral_key, peer, (), |shared| {
        Ok(hkdf_sha256(&salt, b"age-encryption.org/v1/X25519", shared))
    });
    let mut sealed = file_key.to_vec();
    seal(&aead_key(&wrapping.ok()?), Nonce::assume_unique_for_key([0; 12]), &mut sealed, 0);
    let (share, sealed) = (STANDARD_NO_PAD.encode(share.as_ref()), STANDARD_NO_PAD.encode(&sealed));
    Some(format!("-> X25519 {share}\n{sealed}\n"))
}

fn hkdf_sha256(salt: &[u8], info: &[u8], secret: &[u8]) -> [u8; 32] {
    let mut key = [0; 32];
    let (prk, info) = (Salt::new(HKDF_SHA256, salt).extract(secret), [info]);
    let filled = prk.expand(&info, HKDF_SHA256).and_then(|okm| okm.fill(&mut key));
    filled.expect("a SHA-256 key has 32 bytes");
    key
}

fn aead_key(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("the key has 32 bytes"))
}

fn seal(key: &LessSafeKey, nonce: Nonce, buffer: &mut Vec<u8>, start: usize) {
    let tag = key.seal_in_place_separate_tag(nonce, Aad::empty(), &mut buffer[start..]);
    buffer.extend_from_slice(tag.expect("a chunk is within the cipher's limits").as_ref());
}
