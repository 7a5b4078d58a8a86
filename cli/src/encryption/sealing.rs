//! Deterministic age encryption for uploads. The ciphertext can be regenerated from any offset, so an interrupted
//! upload resumes without state on disk.
//!
//! ```text
//! age-encryption.org/v1           the file key, wrapped for the vault's key
//! -> X25519 SHARE
//! SEALED KEY
//! -> X25519 SHARE                 and for the recovery key, which works without a control plane
//! SEALED KEY
//! --- MAC                         282 bytes with the nonce
//! NONCE │ 64 KiB + tag │ 64 KiB + tag │ … │ the rest + tag
//! ```
//!
//! The `age` library generates the header randomly and does not expose its secrets, so it could not reproduce a file.
//! Here the header is derived from a [`EncryptionSeed`]. Decryption uses the library.

use std::{
    fmt,
    io::{self, Read},
    mem,
    sync::Arc,
};

use wcdn_crypto::age::{CHUNK_LEN, PayloadKey, Recipient, TAG_LEN, header, payload_len};

use super::PublicKey;

/// Length of the header and nonce that precede the first chunk.
const HEADER_LEN: u64 = 282;

/// The public keys that a vault's files are encrypted to: the vault's key and its recovery key.
#[derive(Debug, Clone)]
pub(crate) struct Recipients {
    pub(crate) vault: PublicKey,
    pub(crate) recovery: PublicKey,
}

/// The secret from which all of a file's encryption randomness is derived.
///
/// Encrypting two different contents with one seed would leak both, so a seed is either random or derived from the
/// content.
#[derive(Clone, Copy)]
pub(crate) struct EncryptionSeed([u8; 32]);

/// The age header and payload key for encrypting one file.
pub(crate) struct FileEncryptor {
    header: Vec<u8>,
    key: PayloadKey,
}

/// A reader that encrypts its source on the fly.
pub(crate) struct EncryptingReader<R> {
    encryptor: Arc<FileEncryptor>,
    source: R,
    /// Index of the next chunk.
    chunk_index: u64,
    /// Plaintext already read for the next chunk.
    plaintext: Vec<u8>,
    /// Ciphertext to return next, starting at `position`.
    ciphertext: Vec<u8>,
    position: usize,
    /// Bytes to skip at the start of the next chunk.
    skip: usize,
    is_finished: bool,
}

impl EncryptionSeed {
    /// Returns a random seed, for input that can be read only once.
    pub(crate) fn random() -> Self {
        Self(rand::random())
    }

    /// Derives a file's seed. The same content, name and keys give the same seed for this identity only, so a repeated
    /// upload yields the same blob and is paid for once.
    pub(crate) fn from_content(
        root: &[u8; 32],
        recipients: &Recipients,
        name: &str,
        content: &blake3::Hash,
    ) -> Self {
        let mut hash = blake3::Hasher::new_keyed(root);
        hash.update(&recipients.vault.raw_key_bytes()).update(&recipients.recovery.raw_key_bytes());
        hash.update(content.as_bytes()).update(name.as_bytes());
        Self(*hash.finalize().as_bytes())
    }

    /// Returns an identifier that is safe to disclose: it reveals nothing about the seed.
    pub(crate) fn public_id(self) -> [u8; 32] {
        self.derive_subkey("wcdn 2026 encrypted upload: name")
    }

    fn derive_subkey(self, context: &'static str) -> [u8; 32] {
        blake3::derive_key(context, &self.0)
    }
}

impl FileEncryptor {
    /// Builds the header and payload key. Returns `None` if a recipient key is a low-order point, which would expose
    /// the file key.
    pub(crate) fn new(recipients: &Recipients, seed: EncryptionSeed) -> Option<Self> {
        let file_key = seed.derive_subkey("wcdn 2026 encrypted upload: file key");
        let nonce = seed.derive_subkey("wcdn 2026 encrypted upload: nonce");
        let (file_key, nonce) = (&file_key[..16], &nonce[..16]);
        let recipients = [
            (&recipients.vault, "wcdn 2026 encrypted upload: share"),
            (&recipients.recovery, "wcdn 2026 encrypted upload: recovery share"),
        ]
        .map(|(key, context)| Recipient {
            public_key: key.raw_key_bytes(),
            ephemeral_key: seed.derive_subkey(context),
        });
        Some(Self {
            header: header(&recipients, file_key, nonce)?,
            key: PayloadKey::derive(file_key, nonce),
        })
    }

    /// Returns the ciphertext length for a plaintext length.
    pub(crate) fn ciphertext_len(plaintext_len: u64) -> u64 {
        HEADER_LEN + payload_len(plaintext_len)
    }

    /// Returns a reader of the ciphertext from offset `from`. `open` opens the plaintext at a given offset.
    pub(crate) fn ciphertext_reader<R: Read, E>(
        self: Arc<Self>,
        from: u64,
        open: impl FnOnce(u64) -> Result<R, E>,
    ) -> Result<EncryptingReader<R>, E> {
        let sealed_chunk = (CHUNK_LEN + TAG_LEN) as u64;
        let (ciphertext, payload_offset) = match from.checked_sub(HEADER_LEN) {
            Some(payload_offset) => (Vec::new(), payload_offset),
            None => (self.header.iter().skip(to_usize(from)).copied().collect(), 0),
        };
        let (chunk_index, skip) =
            (payload_offset / sealed_chunk, to_usize(payload_offset % sealed_chunk));
        let source = open(chunk_index * CHUNK_LEN as u64)?;
        let (plaintext, position, is_finished) = (Vec::new(), 0, false);
        Ok(EncryptingReader {
            encryptor: self,
            source,
            chunk_index,
            plaintext,
            ciphertext,
            position,
            skip,
            is_finished,
        })
    }
}

impl<R: Read> EncryptingReader<R> {
    /// Encrypts the next chunk. Reads one byte ahead, because the last chunk must be marked as final.
    fn encrypt_next_chunk(&mut self) -> io::Result<()> {
        let max_bytes = (CHUNK_LEN + 1).saturating_sub(self.plaintext.len()) as u64;
        self.source.by_ref().take(max_bytes).read_to_end(&mut self.plaintext)?;
        let rest = self.plaintext.split_off(self.plaintext.len().min(CHUNK_LEN));
        self.is_finished = rest.is_empty();
        self.ciphertext = mem::replace(&mut self.plaintext, rest);
        self.encryptor.key.seal_chunk(self.chunk_index, self.is_finished, &mut self.ciphertext, 0);
        self.chunk_index += 1;
        self.position = mem::take(&mut self.skip).min(self.ciphertext.len());
        Ok(())
    }
}

impl<R: Read> Read for EncryptingReader<R> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        while self.position == self.ciphertext.len() {
            if self.is_finished {
                return Ok(0);
            }
            self.encrypt_next_chunk()?;
        }
        let read = (&self.ciphertext[self.position..]).read(buf)?;
        self.position += read;
        Ok(read)
    }
}

impl fmt::Debug for EncryptionSeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Seed(…)")
    }
}

impl fmt::Debug for FileEncryptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sealer(…)")
    }
}

impl<R> fmt::Debug for EncryptingReader<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sealed").field("number", &self.chunk_index).finish_non_exhaustive()
    }
}

fn to_usize(offset: u64) -> usize {
    usize::try_from(offset).expect("a chunk fits into memory")
}

#[cfg(test)]
mod tests {
    use std::iter;

    use proptest::prelude::*;

    use super::*;
    use crate::encryption::PrivateKey as Key;

    const SEED: EncryptionSeed = EncryptionSeed([7; 32]);

    /// Files that the `age` program (1.1.1) opens with either of these keys, by their plain lengths and what they hash to.
    const KEYS: [&str; 2] = [
        "AGE-SECRET-KEY-1GQ9778VQXMMJVE8SK7J6VT8UJ4HDQAJUVSFCWCM02D8GEWQ72PVQ2Y5J33",
        "AGE-SECRET-KEY-1AUWY7CWYCQFYV5GQCF5Y77SNHXU35KHHQ340J4FR7A2UKG5Y624QV87K5J",
    ];
    const OPENED: [(usize, &str); 5] = [
        (0, "ae2438369262b2d3409ee6b129f2e3a0873419838fac35c8dc3c4cf6b79c62a6"),
        (1, "67eb9c43fd14ecd1793f3e5d572545611e17ffc9fba62b19f008ebb4b21d5a45"),
        (CHUNK_LEN, "40c1fcc1b196f318d7fdf2e122cf4e58fb2d619fe25157d95e20a016492ce8bb"),
        (CHUNK_LEN + 1, "f92c271efd998752cc87528bce54de0785b308d6d5f4a252e1e3318397818001"),
        (3 * CHUNK_LEN + 5, "47859a97bb8cfdde5eaea331bade03f7e50bc563149392ee95657ff784d275ca"),
    ];

    /// The key of a vault, and that of its recovery code.
    type Keys = [Key; 2];

    fn keys() -> Keys {
        [(); 2].map(|()| Key::generate())
    }

    fn public([vault, recovery]: &Keys) -> Recipients {
        Recipients { vault: vault.to_public_key(), recovery: recovery.to_public_key() }
    }

    fn plain(length: usize) -> Vec<u8> {
        (0..=250).cycle().take(length).collect()
    }

    fn sealed(to: &Keys, plain: &[u8], from: u64) -> Vec<u8> {
        let sealer = Arc::new(FileEncryptor::new(&public(to), SEED).unwrap());
        let open = |at| Ok::<_, io::Error>(&plain[to_usize(at)..]);
        let mut sealed = Vec::new();
        sealer.ciphertext_reader(from, open).unwrap().read_to_end(&mut sealed).unwrap();
        sealed
    }

    #[test]
    fn encrypted_files_match_vectors_verified_with_age() {
        let keys: Keys = KEYS.map(|key| key.parse().unwrap());
        for (length, hash) in OPENED {
            let sealed = sealed(&keys, &plain(length), 0);
            assert_eq!(blake3::hash(&sealed).to_hex().as_str(), hash, "{length}");
        }
    }

    #[test]
    fn the_library_opens_what_is_sealed_here_whatever_its_length() {
        let keys = keys();
        for length in
            [0, 1, CHUNK_LEN - 1, CHUNK_LEN, CHUNK_LEN + 1, 2 * CHUNK_LEN, 3 * CHUNK_LEN + 5]
        {
            let plain = plain(length);
            let sealed = sealed(&keys, &plain, 0);
            assert_eq!(
                sealed.len() as u64,
                FileEncryptor::ciphertext_len(length as u64),
                "{length}"
            );
            for key in &keys {
                let file = age::Decryptor::new_buffered(&sealed[..]).unwrap();
                let mut opened = Vec::new();
                let mut reader = file.decrypt(iter::once(key.as_age_identity())).unwrap();
                reader.read_to_end(&mut opened).unwrap();
                assert!(opened == plain, "{length}");
            }
        }
    }

    #[test]
    fn seed_depends_on_the_recipients_name_and_content() {
        let (one, other) = (public(&keys()), public(&keys()));
        let seed = |to: &Recipients, name, content: &[u8]| {
            EncryptionSeed::from_content(&[1; 32], to, name, &blake3::hash(content)).public_id()
        };
        let first = seed(&one, "a", b"x");
        assert_eq!(first, seed(&one, "a", b"x"));
        let others = [seed(&other, "a", b"x"), seed(&one, "b", b"x"), seed(&one, "a", b"y")];
        assert!(!others.contains(&first));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn encryption_can_resume_at_any_offset(
            length in 0..3 * CHUNK_LEN, at: prop::sample::Index,
        ) {
            let (keys, plain) = (keys(), plain(length));
            let whole = sealed(&keys, &plain, 0);
            let at = at.index(whole.len());
            prop_assert!(sealed(&keys, &plain, at as u64) == whole[at..]);
        }
    }
}
