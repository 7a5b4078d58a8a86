//! Estimate of unique viewers: a mergeable HyperLogLog sketch of client networks that identifies none of them.

use std::{
    array,
    net::IpAddr,
    sync::atomic::{AtomicU8, Ordering::Relaxed},
};

use bytes::Bytes;
use wcdn_daemon::proxy::Customer;

/// Number of registers. Gives a standard error of 1.6%.
const HYPERLOGLOG_REGISTERS: usize = 4_096;

/// Encoded size of a sketch in bytes, at six bits per register.
const PACKED_SKETCH_BYTES: usize = HYPERLOGLOG_REGISTERS * 6 / 8;

/// Key derivation context for the hash keys.
const HASH_KEY_CONTEXT: &str = "wcdn 2026-12 sketch of client networks";

/// A concurrent sketch of client networks.
#[derive(Debug)]
pub(super) struct UniqueViewerCounter {
    /// Hash keys. Without the cluster key, it is impossible to test whether an address is in a sketch.
    keys: [u64; 2],
    registers: [AtomicU8; HYPERLOGLOG_REGISTERS],
}

/// A snapshot with one byte per register; empty if there were no viewers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct HyperLogLogSketch(Vec<u8>);

impl UniqueViewerCounter {
    pub(super) fn new(cluster_key: &[u8; 32]) -> Self {
        let derived = blake3::derive_key(HASH_KEY_CONTEXT, cluster_key);
        let key = |n: usize| <[u8; 8]>::try_from(&derived[8 * n..8 * n + 8]);
        Self {
            keys: array::from_fn(|n| u64::from_le_bytes(key(n).expect("it has eight bytes"))),
            registers: array::from_fn(|_| AtomicU8::new(0)),
        }
    }

    /// Adds a client. The top 12 bits of its hash select a register, which keeps the longest run of zeros after them,
    /// plus one.
    pub(super) fn observe(&self, client: IpAddr) {
        let hash = self.hash_client_network(client.into());
        let [high, low, ..] = hash.to_be_bytes();
        let register = &self.registers[usize::from(u16::from_be_bytes([high, low]) >> 4)];
        let [rank, ..] = ((hash << 12).leading_zeros().min(52) + 1).to_le_bytes();
        // The register is usually already as high, so avoid writing to a shared cache line.
        if register.load(Relaxed) < rank {
            register.fetch_max(rank, Relaxed);
        }
    }

    /// Hashes a network with only a few multiplications, because it runs for every request.
    fn hash_client_network(&self, network: Customer) -> u64 {
        let network = match network {
            Customer::V4(address) => u64::from(u32::from(address)),
            Customer::V6(network) => u64::from_be_bytes(network),
        };
        self.keys.iter().fold(network, |hash, key| splitmix64_finalize(hash ^ key))
    }

    /// Takes and resets the sketch.
    pub(super) fn take_sketch(&self) -> HyperLogLogSketch {
        let take = |register: &AtomicU8| match register.load(Relaxed) {
            0 => 0,
            _ => register.swap(0, Relaxed),
        };
        let registers: Vec<u8> = self.registers.iter().map(take).collect();
        if registers.iter().all(|register| *register == 0) {
            return HyperLogLogSketch::default();
        }
        HyperLogLogSketch(registers)
    }
}

/// Applies the SplitMix64 finalizer, so that each output bit depends on all input bits.
fn splitmix64_finalize(hash: u64) -> u64 {
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

impl HyperLogLogSketch {
    /// Merges another sketch into this one.
    pub(super) fn merge(&mut self, other: Self) {
        if self.0.is_empty() {
            *self = other;
            return;
        }
        for (register, other) in self.0.iter_mut().zip(other.0) {
            *register = other.max(*register);
        }
    }

    /// Encodes four registers in every three bytes, with the first in the lowest bits.
    pub(super) fn pack(&self) -> Bytes {
        let three = |four: &[u8; 4]| {
            let bits = four.iter().rev().fold(0_u32, |bits, it| (bits << 6) | u32::from(*it & 63));
            let [low, middle, high, _] = bits.to_le_bytes();
            [low, middle, high]
        };
        self.0.as_chunks::<4>().0.iter().flat_map(three).collect()
    }

    /// Decodes a sketch. Invalid input gives an empty one.
    pub(super) fn unpack(packed: &[u8]) -> Self {
        if packed.len() != PACKED_SKETCH_BYTES {
            return Self::default();
        }
        let four = |three: &[u8; 3]| {
            let bits = three.iter().rev().fold(0_u32, |bits, it| (bits << 8) | u32::from(*it));
            [0, 6, 12, 18].map(|at| ((bits >> at) & 63).to_le_bytes()[0])
        };
        Self(packed.as_chunks::<3>().0.iter().flat_map(four).collect())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The estimate that control planes make.
    fn count(sketch: &HyperLogLogSketch) -> f64 {
        let all = HYPERLOGLOG_REGISTERS as f64;
        let sum: f64 = sketch.0.iter().map(|it| 0.5_f64.powi((*it).into())).sum();
        let silent = sketch.0.iter().filter(|it| **it == 0).count() as f64;
        let raw = 0.7213 / (1.0 + 1.079 / all) * all * all / sum;
        if raw <= 2.5 * all && silent > 0.0 { all * (all / silent).ln() } else { raw }
    }

    #[test]
    fn adjacent_viewers_are_distinct_and_repeat_viewers_count_once() {
        let nodes = [&[7; 32], &[7; 32]].map(UniqueViewerCounter::new);
        for networks in [100_u32, 5_000, 100_000] {
            for (n, address) in (0..2 * networks).enumerate() {
                nodes[n % 2]
                    .observe(IpAddr::from((0x0a00_0000 + address % networks).to_be_bytes()));
                nodes[0].observe(IpAddr::from((0x0a00_0000 + address % networks).to_be_bytes()));
            }
            let mut all = nodes[0].take_sketch();
            all.merge(nodes[1].take_sketch());
            let (told, truth) = (count(&all), f64::from(networks));
            assert!((told - truth).abs() < truth * 0.08, "{truth}: {told}");
        }
        assert_eq!(nodes[0].take_sketch(), HyperLogLogSketch::default());
    }

    #[test]
    fn another_cluster_sees_other_hashes() {
        let [one, other] = [&[7; 32], &[8; 32]].map(|key| {
            let viewers = UniqueViewerCounter::new(key);
            (0..50).for_each(|n| viewers.observe(IpAddr::from([10, 0, 0, n])));
            viewers.take_sketch()
        });
        assert_ne!(one, other);
    }

    proptest! {
        #[test]
        fn a_sketch_is_read_as_it_was_packed(registers in prop::collection::vec(0_u8..64, HYPERLOGLOG_REGISTERS)) {
            let sketch = HyperLogLogSketch(registers);
            prop_assert_eq!(sketch.pack().len(), PACKED_SKETCH_BYTES);
            prop_assert_eq!(HyperLogLogSketch::unpack(&sketch.pack()), sketch);
        }

        #[test]
        fn arbitrary_bytes_unpack_to_a_valid_sketch(bytes: Vec<u8>) {
            prop_assert_eq!(HyperLogLogSketch::unpack(&bytes).0.len() % HYPERLOGLOG_REGISTERS, 0);
        }
    }
}
