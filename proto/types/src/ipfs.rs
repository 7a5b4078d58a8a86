//! Derived IDs under which edges cache, purge and block IPFS content like blobs. They never collide with real blob IDs.
//!
//! Both versions of a CID, in any base, give the same IDs. The IDs are stored in caches and logs, so the derivation
//! must never change.

use wcdn_ipfs::{Cid, Codec};

use crate::BlobId;

const CONTENT_ID_CONTEXT: &str = "wcdn 2026-12 content of ipfs";

/// Returns the ID of a CID's file or folder.
pub fn id(cid: &Cid) -> BlobId {
    derive_id(CONTENT_ID_CONTEXT, &cid.to_bytes())
}

/// Returns the IDs whose blocking blocks a CID: its own, and those of the same hash with the raw and dag-pb codecs.
/// Blocking a hash blocks its bytes under any codec (IPIP-383).
pub fn blocking_ids(cid: &Cid) -> [BlobId; 3] {
    let bytes = cid.to_bytes();
    // Layout: one version byte, the codec, the hash. The codec's varint ends at its first byte below 0x80.
    let codec = bytes.split_inclusive(|byte| *byte < 0x80).nth(1).map_or(0, <[u8]>::len);
    let hash = bytes.get(1 + codec..).unwrap_or_default();
    let with_codec = |codec: u8| derive_id(CONTENT_ID_CONTEXT, &[&[1, codec][..], hash].concat());
    [id(cid), with_codec(0x55), with_codec(0x70)]
}

#[doc(hidden)]
#[deprecated(note = "renamed to `blocking_ids`")]
pub fn withheld_by(cid: &Cid) -> [BlobId; 3] {
    blocking_ids(cid)
}

/// Returns the ID of a CID's single block. For the raw codec, this is the file's ID.
pub fn block_id(cid: &Cid) -> BlobId {
    match cid.codec() {
        Codec::Raw => id(cid),
        _ => derive_id("wcdn 2026-12 block of ipfs", &cid.to_bytes()),
    }
}

fn derive_id(context: &str, cid: &[u8]) -> BlobId {
    BlobId::from_bytes(blake3::derive_key(context, cid))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn block_applies_to_a_hash_under_any_codec() {
        let file: Cid =
            "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu".parse().unwrap();
        let hash = &file.to_bytes()[2..];
        let by = |codec: &[u8]| Cid::try_from(&[&[1][..], codec, hash].concat()[..]).unwrap();
        let (raw, other) = (by(&[0x55]), by(&[0x85, 1]));
        assert_eq!((raw.codec(), other.codec()), (Codec::Raw, Codec::Other(0x85)));
        for cid in [&file, &raw, &other] {
            assert_eq!(blocking_ids(cid), [id(cid), id(&raw), id(&file)]);
        }
    }

    /// Edges of earlier versions have entries under these.
    #[test]
    fn a_cid_has_the_ids_that_it_always_had() {
        for (cid, of_file, of_block) in [
            (
                "QmYzfKSE55XCjD1MW128RfciAf2DViABhEiXfgVFMabSjN",
                "Rawh3z1ynAohxnW-pOq1EwQD2buKhr5hU4dsIN1Qcgo",
                "TQ546oMjFGbHbnkjn11PdJVAiJqHaGm12BZf_mfvXS4",
            ),
            (
                "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu",
                "Rawh3z1ynAohxnW-pOq1EwQD2buKhr5hU4dsIN1Qcgo",
                "TQ546oMjFGbHbnkjn11PdJVAiJqHaGm12BZf_mfvXS4",
            ),
            (
                "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq",
                "Ynf1qaNIdHNznNuL7V6JkHCOB-tCbVF0L7HLVJjEUiI",
                "Ynf1qaNIdHNznNuL7V6JkHCOB-tCbVF0L7HLVJjEUiI",
            ),
        ] {
            let read = cid.parse().unwrap();
            let ids = (id(&read).to_string(), block_id(&read).to_string());
            assert_eq!(ids, (of_file.to_owned(), of_block.to_owned()), "{cid}");
        }
    }
}
