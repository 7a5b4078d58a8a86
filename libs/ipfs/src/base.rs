//! The multibase encodings used for CIDs.
//!
//! Each value has exactly one encoding in each base. Non-canonical input is rejected.

use std::sync::LazyLock;

use data_encoding::{
    BASE32_NOPAD, BASE32HEX_NOPAD, BASE64_NOPAD, BASE64URL_NOPAD, Encoding, HEXLOWER, HEXUPPER,
    Specification,
};

static BASE32_LOWER: LazyLock<Encoding> = LazyLock::new(|| lowercase_encoding(&BASE32_NOPAD));
static BASE32HEX_LOWER: LazyLock<Encoding> = LazyLock::new(|| lowercase_encoding(&BASE32HEX_NOPAD));

const BASE58_ALPHABET: &[u8] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
const BASE36_LOWER: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyz";
const BASE36_UPPER: &[u8] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// Decodes `digits` in the base that `prefix` selects. Takes time quadratic in the length.
pub(crate) fn decode_multibase(prefix: u8, digits: &[u8]) -> Option<Vec<u8>> {
    match prefix {
        b'b' => BASE32_LOWER.decode(digits).ok(),
        b'B' => BASE32_NOPAD.decode(digits).ok(),
        b'v' => BASE32HEX_LOWER.decode(digits).ok(),
        b'V' => BASE32HEX_NOPAD.decode(digits).ok(),
        b'f' => HEXLOWER.decode(digits).ok(),
        b'F' => HEXUPPER.decode(digits).ok(),
        b'u' => BASE64URL_NOPAD.decode(digits).ok(),
        b'm' => BASE64_NOPAD.decode(digits).ok(),
        b'z' => decode_radix(BASE58_ALPHABET, digits),
        b'k' => decode_radix(BASE36_LOWER, digits),
        b'K' => decode_radix(BASE36_UPPER, digits),
        _ => None,
    }
}

/// Encodes bytes as base32, without the multibase prefix.
pub(crate) fn encode_base32(bytes: &[u8]) -> String {
    BASE32_LOWER.encode(bytes)
}

/// Returns the unpadded encoding that uses and accepts only the lowercase form of an alphabet.
fn lowercase_encoding(upper: &Encoding) -> Encoding {
    let symbols = upper.specification().symbols.to_ascii_lowercase();
    Specification { symbols, ..Specification::new() }.encoding().expect("the alphabet is valid")
}

/// Decodes digits as one large number. Rejects leading zeros: they would encode zero bytes, and no CID starts with one.
fn decode_radix(alphabet: &[u8], digits: &[u8]) -> Option<Vec<u8>> {
    let mut bytes: Vec<u8> = Vec::with_capacity(digits.len());
    for digit in digits {
        let mut carry = alphabet.iter().position(|symbol| symbol == digit)?;
        for byte in &mut bytes {
            carry += usize::from(*byte) * alphabet.len();
            *byte = carry.to_le_bytes()[0];
            carry >>= 8;
        }
        if carry > 0 {
            bytes.push(carry.to_le_bytes()[0]);
        }
        if bytes.is_empty() {
            return None;
        }
    }
    bytes.reverse();
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The digits of a number in a base, highest first.
    fn digits(mut number: u128, alphabet: &str) -> String {
        let alphabet: Vec<char> = alphabet.chars().collect();
        let radix = alphabet.len() as u128;
        let mut text = Vec::new();
        while number > 0 {
            text.push(alphabet[usize::try_from(number % radix).unwrap()]);
            number /= radix;
        }
        text.iter().rev().collect()
    }

    #[test]
    fn non_canonical_encodings_are_rejected() {
        let cases = [("b", "a"), ("b", "ab"), ("f", "012"), ("z", "12"), ("k", "01"), ("u", "AAA")];
        let bytes =
            |(prefix, text): (&str, &str)| decode_multibase(prefix.as_bytes()[0], text.as_bytes());
        assert_eq!(cases.map(bytes), [None, None, None, None, None, Some(vec![0, 0])]);
        assert_eq!(decode_multibase(b'u', b"AAB"), None, "the last two bits are of no byte");
        assert_eq!(decode_multibase(b'Z', b"A"), None, "no CID is written so");
    }

    #[test]
    fn each_base_accepts_only_its_own_case_and_no_padding() {
        let bytes = Some(vec![0xfb, 0xff]);
        for (prefix, valid, invalid) in [
            (b'b', "7p7q", "7P7Q"),
            (b'B', "7P7Q", "7P7Q===="),
            (b'v', "vfvg", "VFVG"),
            (b'V', "VFVG", "vfvg"),
            (b'f', "fbff", "FBFF"),
            (b'F', "FBFF", "fbff"),
            (b'u', "-_8", "+/8"),
            (b'm', "+/8", "+/8="),
        ] {
            assert_eq!(decode_multibase(prefix, valid.as_bytes()), bytes, "{valid}");
            assert_eq!(decode_multibase(prefix, invalid.as_bytes()), None, "{invalid}");
        }
    }

    proptest! {
        #[test]
        fn large_numbers_are_read_in_either_radix(number in 1_u128..) {
            let expected: Vec<u8> =
                number.to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
            let base36 = "0123456789abcdefghijklmnopqrstuvwxyz";
            let base58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
            for (prefix, alphabet) in [(b'k', base36), (b'z', base58)] {
                let text = digits(number, alphabet);
                prop_assert_eq!(decode_multibase(prefix, text.as_bytes()), Some(expected.clone()));
            }
        }

        #[test]
        fn base32_is_read_as_it_was_written(bytes: Vec<u8>) {
            prop_assert_eq!(decode_multibase(b'b', encode_base32(&bytes).as_bytes()), Some(bytes));
        }

        #[test]
        fn accepted_base32_is_canonical(text in "[a-d2-7]{0,24}") {
            if let Some(bytes) = decode_multibase(b'b', text.as_bytes()) {
                prop_assert_eq!(encode_base32(&bytes), text);
            }
        }
    }
}
