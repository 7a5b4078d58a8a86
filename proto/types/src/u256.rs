//! Parsing of the 256-bit numbers in which IDs are sometimes written.

/// Parses digits in `radix` into 32 bytes, most significant first. Returns `None` for any other character, or on overflow.
pub(crate) fn parse(digits: &str, radix: u32) -> Option<[u8; 32]> {
    let mut number = [0_u8; 32];
    for digit in digits.chars() {
        let mut carry = digit.to_digit(radix)?;
        for byte in number.iter_mut().rev() {
            let value = u32::from(*byte) * radix + carry;
            *byte = value.to_le_bytes()[0];
            carry = value >> 8;
        }
        if carry != 0 {
            return None;
        }
    }
    Some(number)
}
