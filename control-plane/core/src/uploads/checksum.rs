//! Verification of the checksums that clients send with upload parts.

use aws_lc_rs::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA256};
use md5::{Digest as _, Md5};

/// The expected checksum of a part, and the running hash of its bytes.
pub struct Checksum {
    expected: Vec<u8>,
    running: RunningHash,
}

enum RunningHash {
    Sha(Context),
    Md5(Md5),
}

impl Checksum {
    /// Names of the supported algorithms, separated by commas.
    pub const ALGORITHMS: &str = "sha1,sha256,md5";

    /// Starts a checksum. Returns `None` if the algorithm is not supported.
    pub fn new(algorithm: &str, expected: Vec<u8>) -> Option<Self> {
        let running = match algorithm {
            "sha1" => RunningHash::Sha(Context::new(&SHA1_FOR_LEGACY_USE_ONLY)),
            "sha256" => RunningHash::Sha(Context::new(&SHA256)),
            "md5" => RunningHash::Md5(Md5::new()),
            _ => return None,
        };
        Some(Self { expected, running })
    }

    /// Adds received bytes to the hash.
    pub fn update(&mut self, bytes: &[u8]) {
        match &mut self.running {
            RunningHash::Sha(context) => context.update(bytes),
            RunningHash::Md5(hasher) => hasher.update(bytes),
        }
    }

    /// Returns whether the received bytes match the expected checksum.
    pub fn matches(self) -> bool {
        match self.running {
            RunningHash::Sha(context) => context.finish().as_ref() == self.expected,
            RunningHash::Md5(hasher) => hasher.finalize()[..] == self.expected[..],
        }
    }
}

#[cfg(test)]
mod tests {
    use base64::{Engine as _, engine::general_purpose::STANDARD};

    use super::*;

    #[test]
    fn each_algorithm_matches_its_reference_digest() {
        let of_hello = [
            ("sha1", "Kq5sNclPz7QV2+lfQIuc6R7oRu0="),
            ("sha256", "uU0nuZNNPgilLlLX2n2r+sSE7+N6U4DukIj3rOLvzek="),
            ("md5", "XrY7u+Ae7tCTyyK7j1rNww=="),
        ];
        for (algorithm, digest) in of_hello {
            let expected = STANDARD.decode(digest).unwrap();
            let fits = |text: &str| {
                let mut checksum = Checksum::new(algorithm, expected.clone()).unwrap();
                text.split_inclusive(' ').for_each(|part| checksum.update(part.as_bytes()));
                checksum.matches()
            };
            assert!(fits("hello world") && !fits("hello worlds"), "{algorithm}");
        }
        assert!(Checksum::new("crc32", Vec::new()).is_none());
    }
}
