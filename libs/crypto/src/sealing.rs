//! Authenticated encryption of small secrets, with a random nonce. During a rotation, both keys can decrypt.

use std::{fmt, sync::Arc};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

const KEY_DERIVATION_CONTEXT: &str = "wcdn 2026 secrets in the store";

/// Encrypts and decrypts stored secrets. Clones share the keys.
#[derive(Clone)]
pub struct Sealer(Arc<[LessSafeKey]>);

/// A decrypted secret.
#[derive(PartialEq, Eq)]
pub struct UnsealedSecret {
    /// The plaintext.
    pub bytes: Vec<u8>,
    /// Whether an older key decrypted the secret, so that it should be re-encrypted.
    pub needs_reseal: bool,
}

impl Sealer {
    /// Derives the keys for third-party secrets from the cluster keys. The first one encrypts, and any of them can decrypt.
    pub fn new<'a>(keys: impl IntoIterator<Item = &'a [u8; 32]>) -> Self {
        Self::with_context(KEY_DERIVATION_CONTEXT, keys)
    }

    /// Like [`Self::new`], with keys that are independent of those for any other `context`.
    pub fn with_context<'a>(
        context: &'static str,
        keys: impl IntoIterator<Item = &'a [u8; 32]>,
    ) -> Self {
        let key = |key: &[u8; 32]| {
            let derived = blake3::derive_key(context, key);
            let unbound = UnboundKey::new(&AES_256_GCM, &derived);
            LessSafeKey::new(unbound.expect("a key of this cipher has 32 bytes"))
        };
        Self(keys.into_iter().map(key).collect())
    }

    /// Encrypts a secret and binds it to `name`, which is required to decrypt it.
    ///
    /// # Panics
    /// If there is no key. A running control plane always has one.
    pub fn seal(&self, name: &str, secret: &[u8]) -> Vec<u8> {
        let key = self.0.first().expect("a control plane that runs has the cluster's key");
        let nonce = rand::random::<[u8; NONCE_LEN]>();
        let mut sealed = secret.to_vec();
        let aad = Aad::from(name.as_bytes());
        key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut sealed)
            .expect("a secret is within the cipher's limits");
        [&nonce[..], &sealed].concat()
    }

    /// Decrypts a secret bound to `name`. Returns `None` if no key matches or the data is corrupt.
    pub fn open(&self, name: &str, sealed: &[u8]) -> Option<UnsealedSecret> {
        let (nonce, sealed) = sealed.split_first_chunk::<NONCE_LEN>()?;
        self.0.iter().enumerate().find_map(|(n, key)| {
            let (mut bytes, aad) = (sealed.to_vec(), Aad::from(name.as_bytes()));
            let nonce = Nonce::assume_unique_for_key(*nonce);
            let length = key.open_in_place(nonce, aad, &mut bytes).ok()?.len();
            bytes.truncate(length);
            Some(UnsealedSecret { bytes, needs_reseal: n > 0 })
        })
    }
}

impl fmt::Debug for Sealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sealer(…)")
    }
}

impl fmt::Debug for UnsealedSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Unsealed(…)")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn sealed_value_opens_only_under_its_own_name(secret: Vec<u8>, name in "[a-z]{1,9}") {
            let sealer = Sealer::new([&[7; 32]]);
            let sealed = sealer.seal(&name, &secret);
            let opened = sealer.open(&name, &sealed);
            prop_assert_eq!(opened, Some(UnsealedSecret { bytes: secret, needs_reseal: false }));
            prop_assert!(sealer.open("A", &sealed).is_none());
        }

        #[test]
        fn arbitrary_bytes_never_decrypt(bytes: Vec<u8>) {
            prop_assert!(Sealer::new([&[7; 32]]).open("a", &bytes).is_none());
        }
    }

    #[test]
    fn previous_key_still_decrypts_and_flags_the_value_for_resealing() {
        let (old, new) = ([1; 32], [2; 32]);
        let sealed = Sealer::new([&old]).seal("a", b"secret");
        let opened = Sealer::new([&new, &old]).open("a", &sealed).unwrap();
        assert!(opened.needs_reseal && opened.bytes == b"secret");
        assert!(Sealer::new([&new]).open("a", &sealed).is_none());
    }
}
