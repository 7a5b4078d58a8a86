//! The checksum algorithms of S3. A value is the base64 encoding of a big-endian digest.

use aws_lc_rs::digest;
use base64::{Engine as _, prelude::BASE64_STANDARD};
use crc_fast::CrcAlgorithm;
use wcdn_store::s3::model::{ChecksumAlgorithm, ObjectChecksum};

/// An incremental hasher for one checksum algorithm.
pub struct ChecksumHasher {
    algorithm: ChecksumAlgorithm,
    state: State,
}

enum State {
    Crc(Box<crc_fast::Digest>),
    Sha(digest::Context),
}

impl ChecksumHasher {
    pub fn new(algorithm: ChecksumAlgorithm) -> Self {
        let state = match crc_algorithm(algorithm) {
            Some(crc) => State::Crc(Box::new(crc_fast::Digest::new(crc))),
            None if algorithm == ChecksumAlgorithm::Sha1 => {
                State::Sha(digest::Context::new(&digest::SHA1_FOR_LEGACY_USE_ONLY))
            }
            None => State::Sha(digest::Context::new(&digest::SHA256)),
        };
        Self { algorithm, state }
    }

    pub fn update(&mut self, bytes: &[u8]) {
        match &mut self.state {
            State::Crc(crc) => crc.update(bytes),
            State::Sha(sha) => sha.update(bytes),
        }
    }

    pub fn finish(self) -> ObjectChecksum {
        match self.state {
            State::Crc(crc) => encode_crc(self.algorithm, crc.finalize()),
            State::Sha(sha) => ObjectChecksum {
                algorithm: self.algorithm,
                value: BASE64_STANDARD.encode(sha.finish()),
            },
        }
    }
}

/// Decodes a checksum value. Returns `None` unless it is a digest of the algorithm's length.
pub fn decode(algorithm: ChecksumAlgorithm, value: &str) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(value).ok().filter(|digest| digest.len() == digest_len(algorithm))
}

/// Returns the composite checksum of a multipart object: the checksum of its parts' digests, followed by "-" and their
/// number. Returns `None` if a value is not a digest of `algorithm`.
pub fn composite<'a>(
    algorithm: ChecksumAlgorithm,
    parts: impl IntoIterator<Item = &'a str>,
) -> Option<ObjectChecksum> {
    let (mut hasher, mut count) = (ChecksumHasher::new(algorithm), 0_usize);
    for value in parts {
        hasher.update(&decode(algorithm, value)?);
        count += 1;
    }
    Some(ObjectChecksum { algorithm, value: format!("{}-{count}", hasher.finish().value) })
}

/// Returns the CRC of a whole object from the CRC and size of each part. Returns `None` if `algorithm` is not a CRC, or
/// if a value is not one of its digests.
pub fn combine_crcs<'a>(
    algorithm: ChecksumAlgorithm,
    parts: impl IntoIterator<Item = (&'a str, u64)>,
) -> Option<ObjectChecksum> {
    let crc = crc_algorithm(algorithm)?;
    // With all three algorithms, the CRC of no bytes is 0.
    let mut combined = 0;
    for (value, size) in parts {
        let digest = decode(algorithm, value)?;
        let part = digest.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        combined = crc_fast::checksum_combine(crc, combined, part, size);
    }
    Some(encode_crc(algorithm, combined))
}

fn crc_algorithm(algorithm: ChecksumAlgorithm) -> Option<CrcAlgorithm> {
    match algorithm {
        ChecksumAlgorithm::Crc32 => Some(CrcAlgorithm::Crc32IsoHdlc),
        ChecksumAlgorithm::Crc32c => Some(CrcAlgorithm::Crc32Iscsi),
        ChecksumAlgorithm::Crc64Nvme => Some(CrcAlgorithm::Crc64Nvme),
        ChecksumAlgorithm::Sha1 | ChecksumAlgorithm::Sha256 => None,
    }
}

fn digest_len(algorithm: ChecksumAlgorithm) -> usize {
    match algorithm {
        ChecksumAlgorithm::Crc32 | ChecksumAlgorithm::Crc32c => 4,
        ChecksumAlgorithm::Crc64Nvme => 8,
        ChecksumAlgorithm::Sha1 => 20,
        ChecksumAlgorithm::Sha256 => 32,
    }
}

fn encode_crc(algorithm: ChecksumAlgorithm, crc: u64) -> ObjectChecksum {
    let bytes = crc.to_be_bytes();
    let value = BASE64_STANDARD.encode(&bytes[bytes.len() - digest_len(algorithm)..]);
    ObjectChecksum { algorithm, value }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    fn checksum(algorithm: ChecksumAlgorithm, bytes: &[u8]) -> ObjectChecksum {
        let mut hasher = ChecksumHasher::new(algorithm);
        hasher.update(bytes);
        hasher.finish()
    }

    #[test]
    fn each_algorithm_returns_its_standard_check_value() {
        let expected = [
            "cbf43926",
            "e3069283",
            "ae8b14860a799888",
            "f7c3bc1d808e04732adf679965ccc34ca7ae3441",
            "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225",
        ];
        for (algorithm, expected) in ChecksumAlgorithm::ALL.into_iter().zip(expected) {
            let digest = decode(algorithm, &checksum(algorithm, b"123456789").value).unwrap();
            assert_eq!(HEXLOWER.encode(&digest), expected, "{algorithm:?}");
        }
    }

    #[test]
    fn part_checksums_combine_into_the_checksum_of_the_object() {
        let parts: [&[u8]; 3] = [b"1234", b"56789", b""];
        for algorithm in ChecksumAlgorithm::ALL {
            let values = parts.map(|part| checksum(algorithm, part).value);
            let sized = values.iter().zip(parts).map(|(it, part)| (&**it, part.len() as u64));
            let whole = crc_algorithm(algorithm).map(|_| checksum(algorithm, b"123456789"));
            assert_eq!(combine_crcs(algorithm, sized), whole);

            let digests = values.each_ref().map(|it| decode(algorithm, it).unwrap()).concat();
            let expected = format!("{}-3", checksum(algorithm, &digests).value);
            let values = values.iter().map(String::as_str);
            assert_eq!(composite(algorithm, values).unwrap().value, expected);
            assert_eq!(composite(algorithm, ["AAAA"]), None);
        }
    }
}
