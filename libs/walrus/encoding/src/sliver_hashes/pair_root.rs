//! The Merkle root over a blob's sliver hash pairs, with vector instructions. Every verified miss computes it.

use crate::{
    lanes::{
        Kernel, Lanes, MOST,
        blake2b::{Inputs, SLACK},
    },
    merkle::{Digest, EMPTY, INNER, LEAF},
};

/// Leaves and inner nodes have the same layout: a prefix byte and two digests.
const INPUT_BYTES: usize = 1 + 2 * size_of::<Digest>();
const STRIDE: usize = INPUT_BYTES.next_multiple_of(8);

/// Computes the root over a non-empty list of pairs.
pub(super) fn root<L: Lanes>(lanes: L, pairs: &[[Digest; 2]]) -> Digest {
    let mut level = lanes.call(HashPairs { prefix: LEAF, pairs });
    while level.len() > 1 {
        level.resize(level.len().next_multiple_of(2), EMPTY);
        level = lanes.call(HashPairs { prefix: INNER, pairs: level.as_chunks().0 });
    }
    level[0]
}

struct HashPairs<'a> {
    prefix: u8,
    pairs: &'a [[Digest; 2]],
}

impl<L: Lanes> Kernel<L> for HashPairs<'_> {
    type Output = Vec<Digest>;

    #[inline(always)]
    fn run(self, lanes: L) -> Vec<Digest> {
        let count = self.pairs.len();
        let mut bytes = vec![0; count.next_multiple_of(MOST) * STRIDE + SLACK];
        for (input, pair) in bytes.as_chunks_mut::<STRIDE>().0.iter_mut().zip(self.pairs) {
            input[0] = self.prefix;
            input[1..INPUT_BYTES].copy_from_slice(pair.as_flattened());
        }
        let mut digests = vec![EMPTY; count.next_multiple_of(L::N)];
        for (index, group) in digests.chunks_exact_mut(L::N).enumerate() {
            let bytes = &bytes[index * L::N * STRIDE..];
            let words = Inputs { bytes, stride: STRIDE, length: INPUT_BYTES }.hash(lanes);
            for (position, word) in words.into_iter().enumerate() {
                for (digest, value) in group.iter_mut().zip(lanes.store(word)) {
                    digest.as_chunks_mut().0[position] = value.to_le_bytes();
                }
            }
        }
        digests.truncate(count);
        digests
    }
}
