//! Mergeable HyperLogLog sketches that estimate the number of distinct client networks.
//!
//! A sketch is stored in the dense form that nodes send or, if few registers are set, in a sparse form: three bytes per
//! register, with its index and value. The length identifies the form.

/// Number of registers. It determines the standard error of the estimate, 1.6%.
pub const SKETCH_REGISTERS: usize = 4_096;

/// Size of a dense sketch in bytes, at six bits per register.
const DENSE_SKETCH_BYTES: usize = SKETCH_REGISTERS * 6 / 8;

/// Returns whether the bytes are a valid sketch from a node.
pub fn is_sketch(bytes: &[u8]) -> bool {
    bytes.is_empty() || bytes.len() == DENSE_SKETCH_BYTES
}

/// Returns the union of two sketches.
pub(super) fn merge_sketches(one: &[u8], other: &[u8]) -> Vec<u8> {
    let mut merged = decode_sketch(one);
    for (register, other) in merged.iter_mut().zip(decode_sketch(other)) {
        *register = other.max(*register);
    }
    encode_sketch(&merged)
}

/// Estimates the number of distinct networks in a sketch.
pub(super) fn estimate_distinct(sketch: &[u8]) -> u64 {
    const ALL: f64 = SKETCH_REGISTERS as f64;
    let registers = decode_sketch(sketch);
    let sum: f64 = registers.iter().map(|register| 0.5_f64.powi((*register).into())).sum();
    let zero_registers = registers.iter().filter(|register| **register == 0).count() as f64;
    let raw = 0.7213 / (1.0 + 1.079 / ALL) * ALL * ALL / sum;
    // While many registers are empty, linear counting is more accurate.
    let count = if raw <= 2.5 * ALL && zero_registers > 0.0 {
        ALL * (ALL / zero_registers).ln()
    } else {
        raw
    };
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it is not below zero, and what is too large is the largest"
    )]
    let count = count.round() as u64;
    count
}

fn decode_sketch(sketch: &[u8]) -> [u8; SKETCH_REGISTERS] {
    let mut registers = [0; SKETCH_REGISTERS];
    let triples = sketch.as_chunks::<3>().0.iter().copied();
    if sketch.len() != DENSE_SKETCH_BYTES {
        for [low, high, value] in triples {
            if let Some(register) = registers.get_mut(usize::from(u16::from_le_bytes([low, high])))
            {
                *register = value;
            }
        }
        return registers;
    }
    for (group, [low, middle, high]) in registers.as_chunks_mut::<4>().0.iter_mut().zip(triples) {
        let bits = u32::from_le_bytes([low, middle, high, 0]);
        for (n, register) in group.iter_mut().enumerate() {
            *register = ((bits >> (6 * n)) & 63).to_le_bytes()[0];
        }
    }
    registers
}

pub fn encode_sketch(registers: &[u8; SKETCH_REGISTERS]) -> Vec<u8> {
    let nonzero = registers.iter().enumerate().filter(|(_, register)| **register > 0);
    if nonzero.clone().count() < DENSE_SKETCH_BYTES / 3 {
        let pack = |(n, register): (usize, &u8)| {
            let [low, high, ..] = n.to_le_bytes();
            [low, high, *register]
        };
        return nonzero.flat_map(pack).collect();
    }
    let pack = |group: &[u8; 4]| {
        let bits = group.iter().rev().fold(0_u32, |bits, it| (bits << 6) | u32::from(*it & 63));
        let [low, middle, high, _] = bits.to_le_bytes();
        [low, middle, high]
    };
    registers.as_chunks::<4>().0.iter().flat_map(pack).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::fixtures::sketch as of;

    #[test]
    fn network_seen_twice_counts_once() {
        for count in [0, 1, 100, 3_000, 40_000, 200_000] {
            let joined = merge_sketches(&of(0..count), &of(count / 2..count));
            let told = super::estimate_distinct(&joined);
            assert!(told.abs_diff(count) * 10 <= count, "{count}: {told}");
        }
        assert_eq!(super::estimate_distinct(&[]), 0);
    }

    proptest! {
        #[test]
        fn a_sketch_is_read_as_it_was_written(few in prop::collection::vec((0..SKETCH_REGISTERS, 1..64_u8), 0..2_000)) {
            let mut registers = [0; SKETCH_REGISTERS];
            few.into_iter().for_each(|(n, value)| registers[n] = value);
            let bytes = encode_sketch(&registers);
            prop_assert!(bytes.len() <= DENSE_SKETCH_BYTES);
            prop_assert_eq!(decode_sketch(&bytes), registers);
        }

        #[test]
        fn merging_arbitrary_bytes_as_sketches_never_panics(one: Vec<u8>, other: Vec<u8>) {
            let _some_number = super::estimate_distinct(&merge_sketches(&one, &other));
        }
    }
}
