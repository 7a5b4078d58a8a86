//! Varints as used by CIDs, protobuf and CAR: seven bits per byte, least significant first.

/// Maximum encoded length in bytes.
pub(crate) const MAX_BYTES: usize = 10;

/// Consumes a varint from the front of `bytes`. Returns `None` if it is truncated, exceeds 64 bits or is not minimal,
/// because equal CIDs must have equal bytes.
pub(crate) fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let (all, mut number) = (*bytes, 0);
    for (at, byte) in all.iter().take(MAX_BYTES).enumerate() {
        let (bits, shift) = (u64::from(byte & 0x7f), 7 * at);
        if bits << shift >> shift != bits {
            return None;
        }
        number |= bits << shift;
        if *byte < 0x80 {
            *bytes = &all[at + 1..];
            return (*byte != 0 || at == 0).then_some(number);
        }
    }
    None
}

/// Appends a varint.
pub(crate) fn write_varint(out: &mut Vec<u8>, number: u64) {
    let mut rest = number;
    while rest >= 0x80 {
        out.push(u8::try_from(rest & 0x7f).expect("seven bits") | 0x80);
        rest >>= 7;
    }
    out.push(u8::try_from(rest).expect("seven bits"));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn numbers_that_do_not_end_overflow_or_are_too_long_are_refused() {
        let longest = [0xff_u8; MAX_BYTES];
        let above = [&longest[1..], &[2]].concat();
        let cases: [&[u8]; 6] = [&[], &[0x80], &longest, &above, &[0x80, 0], &[0xd5, 0x80, 0]];
        for mut bytes in cases {
            assert_eq!(read_varint(&mut bytes), None, "{bytes:?}");
        }
        let mut largest = &[&longest[1..], &[1]].concat()[..];
        assert_eq!(read_varint(&mut largest), Some(u64::MAX));
    }

    proptest! {
        #[test]
        fn varint_round_trips_and_leaves_trailing_bytes(
            number: u64, shift in 0..64, behind: Vec<u8>,
        ) {
            let number = number >> shift;
            let mut written = Vec::new();
            write_varint(&mut written, number);
            written.extend_from_slice(&behind);
            let mut rest = &written[..];
            prop_assert_eq!(read_varint(&mut rest), Some(number));
            prop_assert_eq!(rest, behind);
        }
    }
}
