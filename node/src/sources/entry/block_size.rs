//! The memory that mimalloc uses for a body.

use super::SLICE;

/// The largest block with a size class. Larger bodies occupy multiples of this size.
const LARGEST_CLASS: u64 = 64 << 10;

/// Size classes between one power of two and the next.
const CLASSES_PER_DOUBLING: u64 = 4;

/// Returns the size of the block that holds `length` bytes. A body of several slices is not rounded, because its full slices fit exactly.
pub(super) fn block_size(length: u64) -> u64 {
    if length >= SLICE as u64 {
        return length;
    }
    if length > LARGEST_CLASS {
        return length.next_multiple_of(LARGEST_CLASS);
    }
    let power_of_two = 1 << length.checked_ilog2().unwrap_or(0);
    length.next_multiple_of((power_of_two / CLASSES_PER_DOUBLING).max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_rounded_up_to_its_block() {
        for (length, size) in [
            (0, 0),
            (1_000, 1_024),
            (10_240, 10_240),
            (10_241, 12_288),
            (65_536, 65_536),
            (65_537, 131_072),
            (1_048_575, 1_048_576),
            (1_048_577, 1_048_577),
            (u64::MAX, u64::MAX),
        ] {
            assert_eq!(block_size(length), size, "{length}");
        }
    }

    /// A fill reserves memory for an upper bound of the length, and the entry then shrinks that reservation.
    #[test]
    fn a_longer_body_never_needs_a_smaller_block() {
        assert!((0..=SLICE as u64).all(|length| block_size(length) <= block_size(length + 1)));
    }
}
