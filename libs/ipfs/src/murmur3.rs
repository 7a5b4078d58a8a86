//! MurmurHash3, the hash function of sharded folders.

const C1: u64 = 0x87c3_7b91_1142_53d5;
const C2: u64 = 0x4cf5_ad43_2745_937f;

/// Returns the first 64 bits of the x64 variant with seed 0.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    let (mut h1, mut h2) = (0_u64, 0_u64);
    let (blocks, tail) = bytes.as_chunks::<16>();
    for block in blocks {
        let (k1, k2) = split_into_u64_pair(block);
        h1 = (h1 ^ k1).rotate_left(27).wrapping_add(h2);
        h1 = h1.wrapping_mul(5).wrapping_add(0x52dc_e729);
        h2 = (h2 ^ k2).rotate_left(31).wrapping_add(h1);
        h2 = h2.wrapping_mul(5).wrapping_add(0x3849_5ab5);
    }
    let mut last = [0; 16];
    last[..tail.len()].copy_from_slice(tail);
    let (k1, k2) = split_into_u64_pair(&last);
    let length = bytes.len() as u64;
    (h1, h2) = (h1 ^ k1 ^ length, h2 ^ k2 ^ length);
    h1 = h1.wrapping_add(h2);
    h2 = h2.wrapping_add(h1);
    mix(h1).wrapping_add(mix(h2))
}

fn split_into_u64_pair(block: &[u8; 16]) -> (u64, u64) {
    let half = |at: usize| u64::from_le_bytes(std::array::from_fn(|n| block[at + n]));
    let k1 = half(0).wrapping_mul(C1).rotate_left(31).wrapping_mul(C2);
    let k2 = half(8).wrapping_mul(C2).rotate_left(33).wrapping_mul(C1);
    (k1, k2)
}

fn mix(h: u64) -> u64 {
    let h = (h ^ h >> 33).wrapping_mul(0xff51_afd7_ed55_8ccd);
    let h = (h ^ h >> 33).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    h ^ h >> 33
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As `@multiformats/murmur3` of npm computes them, and "470.txt" as the specification of UnixFS has it.
    #[test]
    fn hashes_match_reference_vectors() {
        let hashes = [
            ("", 0),
            ("a", 0x8555_5565_f659_7889),
            ("470.txt", 0x006e_88df_5847_e67c),
            ("sixteen letters.", 0x909e_bbfc_16dd_dc41),
            ("a rather long name of 17 letters or more", 0xd044_989f_11ed_4891),
        ];
        for (name, expected) in hashes {
            assert_eq!(hash(name.as_bytes()), expected, "{name}");
        }
    }
}
