//! Encryption of a file that is already on Walrus, with the hashes that the rows of its ciphertext need.

use wcdn_crypto::content::{ContentKey, Encryptor};
use wcdn_store::{
    files::model::{Encryption, ReceivedBlob, WrappedKey},
    publishing::reencryption::PlainRow,
};

use super::sequential::SequentialHasher;

/// An encryptor that hashes its input and its output. Its methods block.
pub(crate) struct HashingEncryptor {
    encryptor: Encryptor,
    plain: SequentialHasher,
    ciphertext: SequentialHasher,
}

impl HashingEncryptor {
    pub(crate) fn new(key: &ContentKey) -> Box<Self> {
        Box::new(Self {
            encryptor: Encryptor::new(key),
            plain: SequentialHasher::default(),
            ciphertext: SequentialHasher::default(),
        })
    }

    /// Adds plain text, and returns the ciphertext that is complete.
    pub(crate) fn update(&mut self, plain: &[u8]) -> Vec<u8> {
        self.plain.update(plain);
        let ciphertext = self.encryptor.update(plain);
        self.ciphertext.update(&ciphertext);
        ciphertext
    }

    /// Returns the rest of the ciphertext, and its description. The ID in it is the placeholder of a batched file.
    ///
    /// # Errors
    /// The plain text was not that of `row`. Once damaged bytes are encrypted, every later check would pass.
    pub(crate) fn finish(
        self,
        row: &PlainRow,
        key: WrappedKey,
    ) -> Result<(Vec<u8>, ReceivedBlob, Encryption), String> {
        let Self { encryptor, plain, mut ciphertext } = self;
        let plain = plain.finish_with_placeholder();
        if plain.digest != row.digest {
            return Err("the downloaded file does not match its digest".to_owned());
        }
        let tail = encryptor.finish();
        ciphertext.update(&tail);
        let length = ciphertext.offset();
        let hashes = ciphertext.finish_with_placeholder();
        let encryption = Encryption {
            key,
            size: row.length,
            digest: plain.digest,
            cid: Some(plain.cid),
            ciphertext_digest: Some(hashes.digest),
        };
        let blob = ReceivedBlob {
            id: hashes.id,
            length,
            digest: hashes.digest,
            cid: Some(hashes.cid),
            chunk_hashes: hashes.chunk_hashes,
            spool: String::new(),
            epochs: 0,
        };
        Ok((tail, blob, encryption))
    }
}
