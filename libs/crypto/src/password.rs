//! Password hashes in the form `$pbkdf2-sha256$ITERATIONS$SALT$HASH`. Hashing is slow on purpose, so run it on a blocking thread.

use std::num::NonZeroU32;

use aws_lc_rs::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};

/// The count is part of the prefix, so a hash that a tenant supplies cannot choose how long an edge computes.
const PREFIX: &str = "$pbkdf2-sha256$100000$";
const ITERATIONS: NonZeroU32 = NonZeroU32::new(100_000).unwrap();

/// Hashes a password with a random salt.
pub fn hash(password: &[u8]) -> String {
    let (salt, mut hash) = (rand::random::<[u8; 16]>(), [0; 32]);
    pbkdf2::derive(PBKDF2_HMAC_SHA256, ITERATIONS, &salt, password, &mut hash);
    format!("{PREFIX}{}${}", STANDARD_NO_PAD.encode(salt), STANDARD_NO_PAD.encode(hash))
}

/// Returns whether the text has the form of a hash.
pub fn is_hash(text: &str) -> bool {
    parse(text).is_some()
}

/// Checks a password in constant time. No password matches a malformed hash.
pub fn verify(hash: &str, password: &[u8]) -> bool {
    parse(hash).is_some_and(|(salt, hash)| {
        pbkdf2::verify(PBKDF2_HMAC_SHA256, ITERATIONS, &salt, password, &hash).is_ok()
    })
}

fn parse(text: &str) -> Option<([u8; 16], [u8; 32])> {
    let (salt, hash) = text.strip_prefix(PREFIX)?.split_once('$')?;
    let decode = |text: &str| STANDARD_NO_PAD.decode(text).ok();
    Some((decode(salt)?.try_into().ok()?, decode(hash)?.try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_password_matches_its_salted_hash() {
        let hashed = hash(b"open sesame");
        assert!(is_hash(&hashed) && verify(&hashed, b"open sesame"));
        assert!(
            !verify(&hashed, b"open") && !verify(&hashed, hashed.as_bytes()) && !verify("", b"")
        );
        assert!(!is_hash(&hashed.replace("100000", "999999999")));
        assert_ne!(hashed, hash(b"open sesame"));
    }
}
