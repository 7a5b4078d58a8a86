//! A Walrus blob id: 32 bytes that commit to a blob's content, length and encoding.

use std::{fmt, ops::RangeInclusive, str::FromStr};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::{text::serde_as_text, u256};

/// The name of a blob, computed from its bytes: whoever holds the bytes can check the name.
///
/// Its canonical text form is base64url without padding, 43 characters. `FromStr` and serde accept no other, and reject
/// non-canonical trailing bits, so equal IDs have equal text. Parse users' input with [`BlobId::parse_any`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct BlobId([u8; 32]);

/// Why a text or byte string is not a [`BlobId`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBlobId {
    /// The text has the wrong number of characters.
    #[error("a blob ID must be {} characters long, not {length}", BlobId::TEXT_LEN)]
    Length {
        /// Characters given.
        length: usize,
    },
    /// The text is not canonical base64url.
    #[error("a blob ID must be canonical, unpadded base64url (A-Z a-z 0-9 - _)")]
    Text,
    /// The text is a valid ID in decimal, but only the canonical form is accepted.
    #[error("this is a decimal blob ID; use its base64url form, {id}")]
    Decimal {
        /// The ID that the number stands for.
        id: BlobId,
    },
    /// The text is a long number, but not a decimal ID.
    #[error(
        "a decimal blob ID must be a number below 2^256 with {} to {} digits and no leading \
         zero; this number has {digits} digits",
        DECIMAL_DIGITS.start(),
        DECIMAL_DIGITS.end()
    )]
    Number {
        /// Digits given.
        digits: usize,
    },
    /// The text is a decimal ID that was stored as a floating-point number.
    #[error(
        "this decimal blob ID was rounded, probably by a spreadsheet; copy it again from its \
         source, as text"
    )]
    Rounded,
    /// The byte string is not 32 bytes long.
    #[error("a blob ID must be 32 bytes long, not {length}")]
    Bytes {
        /// Bytes given.
        length: usize,
    },
}

/// Lengths of a decimal ID. The minimum exceeds the length of a patch ID and of a hexadecimal hash, either of which can consist
/// of digits alone. One blob in 10^13 has a shorter number, and needs its base64url form.
const DECIMAL_DIGITS: RangeInclusive<usize> = 65..=78;

impl BlobId {
    /// Characters in the text form.
    pub const TEXT_LEN: usize = 43;

    /// The id with these bytes, as computed by the encoder. Every 32-byte string is an id.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The 32 bytes, in the order they are hashed and stored.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Parses an ID in base64url, or in decimal as Sui explorers show it: the 32 bytes as a little-endian `u256`.
    ///
    /// A decimal ID has 65 to 78 digits and no leading zero, so a row number, a size or a year is never an ID. Text of 43
    /// characters is always base64url, even if it has only digits.
    ///
    /// # Errors
    /// [`InvalidBlobId`], but never [`InvalidBlobId::Decimal`].
    #[inline]
    pub fn parse_any(text: &str) -> Result<Self, InvalidBlobId> {
        match text.parse() {
            Err(InvalidBlobId::Decimal { id }) => Ok(id),
            parsed => parsed,
        }
    }
}

impl FromStr for BlobId {
    type Err = InvalidBlobId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.len() != Self::TEXT_LEN {
            return Err(diagnose_length(text));
        }
        decode(text.as_bytes()).map(Self).ok_or(InvalidBlobId::Text)
    }
}

/// Returns the error for text that does not have the 43 bytes of the canonical form.
#[cold]
fn diagnose_length(text: &str) -> InvalidBlobId {
    let length = text.chars().count();
    if length > BlobId::TEXT_LEN && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return match decode_decimal(text) {
            Some(id) if is_rounded(text, &id) => InvalidBlobId::Rounded,
            Some(id) => InvalidBlobId::Decimal { id },
            None => InvalidBlobId::Number { digits: length },
        };
    }
    // A letter of another script may look like a base64url character, and has more bytes.
    if length == BlobId::TEXT_LEN { InvalidBlobId::Text } else { InvalidBlobId::Length { length } }
}

fn decode_decimal(digits: &str) -> Option<BlobId> {
    if !DECIMAL_DIGITS.contains(&digits.len()) || digits.starts_with('0') {
        return None;
    }
    let mut bytes = u256::parse(digits, 10)?;
    bytes.reverse();
    Some(BlobId(bytes))
}

/// Returns whether the low digits or the low bits are all zero. A block of such an ID would succeed, and miss the blob.
fn is_rounded(digits: &str, id: &BlobId) -> bool {
    digits.ends_with("00000000000000000000") || id.0.starts_with(&[0; 16])
}

/// What each byte of base64url stands for, and [`NOTHING`] for all others.
const VALUES: [u8; 256] = {
    let mut values = [NOTHING; 256];
    let alphabet = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut value = 0;
    while value < 64 {
        values[alphabet[value as usize] as usize] = value;
        value += 1;
    }
    values
};

const NOTHING: u8 = 0x80;

/// The bytes of 43 characters. Every request has some: a decoder for any length takes four times as long.
fn decode(text: &[u8]) -> Option<[u8; 32]> {
    let (mut bytes, mut seen) = ([0; 32], 0);
    let mut number = |characters: &[u8]| {
        characters.iter().fold(0_u32, |number, character| {
            let value = VALUES[usize::from(*character)];
            seen |= value;
            number << 6 | u32::from(value)
        })
    };
    let ((fours, last), (threes, two)) = (text.as_chunks::<4>(), bytes.as_chunks_mut::<3>());
    for (four, three) in fours.iter().zip(threes) {
        three.copy_from_slice(&number(four).to_be_bytes()[1..]);
    }
    // Three characters hold two bytes, and two bits that must be zero.
    let last = number(last);
    two.copy_from_slice(&(last >> 2).to_be_bytes()[2..]);
    (seen & NOTHING == 0 && last & 3 == 0).then_some(bytes)
}

impl TryFrom<&[u8]> for BlobId {
    type Error = InvalidBlobId;

    fn try_from(bytes: &[u8]) -> Result<Self, Self::Error> {
        match bytes.try_into() {
            Ok(bytes) => Ok(Self(bytes)),
            Err(_) => Err(InvalidBlobId::Bytes { length: bytes.len() }),
        }
    }
}

impl fmt::Display for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0; Self::TEXT_LEN];
        let written =
            URL_SAFE_NO_PAD.encode_slice(self.0, &mut text).expect("43 characters hold 32 bytes");
        f.pad(std::str::from_utf8(&text[..written]).expect("base64 is ASCII"))
    }
}

serde_as_text!(BlobId);

impl fmt::Debug for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlobId({self})")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn texts_of_this_length_are_read_as_any_decoder_reads_them(text in "[A-Za-z0-9_+/=-]{42}.") {
            let decoded = URL_SAFE_NO_PAD.decode(&text).ok();
            prop_assert_eq!(text.parse::<BlobId>().ok().map(|id| id.as_bytes().to_vec()), decoded);
        }

        #[test]
        fn print_then_parse_gives_the_same_id(bytes: [u8; 32]) {
            let id = BlobId::from_bytes(bytes);
            prop_assert_eq!(id.to_string().parse::<BlobId>(), Ok(id));
        }

        #[test]
        fn parse_and_display_round_trip(text in "[A-Za-z0-9_-]{43}") {
            if let Ok(id) = text.parse::<BlobId>() {
                prop_assert_eq!(id.to_string(), text);
            }
        }

        #[test]
        fn no_text_makes_the_parser_panic(text in "\\PC{0,60}") {
            let _parsed = text.parse::<BlobId>().is_ok();
        }

        #[test]
        fn a_number_is_a_decimal_id_only_if_it_is_long_enough(text in "[1-9][0-9]{0,76}") {
            let parsed = BlobId::parse_any(&text);
            if text.len() < 65 {
                prop_assert_eq!(parsed, text.parse::<BlobId>());
            } else {
                let id = parsed.unwrap();
                prop_assert_eq!(text.parse::<BlobId>(), Err(InvalidBlobId::Decimal { id }));
                let low = text.bytes().fold(0_u128, |low, digit| {
                    low.wrapping_mul(10).wrapping_add(u128::from(digit - b'0'))
                });
                prop_assert!(id.as_bytes().starts_with(&low.to_le_bytes()));
            }
        }
    }

    #[test]
    fn decimal_ids_are_bounded() {
        let max = "115792089237316195423570985008687907853269984665640564039457584007913129639935";
        assert_eq!(BlobId::parse_any(max), Ok(BlobId::from_bytes([0xff; 32])));
        for (text, error) in [
            ("5".to_owned(), InvalidBlobId::Length { length: 1 }),
            ("2027".to_owned(), InvalidBlobId::Length { length: 4 }),
            ("1".repeat(43), InvalidBlobId::Text),
            ("1".repeat(64), InvalidBlobId::Number { digits: 64 }),
            (format!("0{}", "1".repeat(70)), InvalidBlobId::Number { digits: 71 }),
            (format!("+{}", "1".repeat(70)), InvalidBlobId::Length { length: 71 }),
            (max.replace("639935", "639936"), InvalidBlobId::Number { digits: 78 }),
            ("1".repeat(79), InvalidBlobId::Number { digits: 79 }),
            (format!("115266429928251{}", "0".repeat(63)), InvalidBlobId::Rounded),
            (format!("{:.0}", 1.152e77_f64), InvalidBlobId::Rounded),
        ] {
            assert_eq!(BlobId::parse_any(&text), Err(error), "{text}");
        }
        let digits = "4".repeat(43);
        assert_eq!(BlobId::parse_any(&digits).unwrap().to_string(), digits);
    }

    #[test]
    fn serde_rejects_a_decimal_id_and_gives_its_canonical_form() {
        let text = "115266429928251495341554418733506437537355316002977678939293217155078572499932";
        let error = serde_json::from_value::<BlobId>(text.into()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "this is a decimal blob ID; use its base64url form, \
             3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4"
        );
    }

    #[test]
    fn a_non_canonical_last_character_is_refused() {
        let id = "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk";
        assert!(id.parse::<BlobId>().is_ok());
        let twin = "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUl";
        assert_eq!(twin.parse::<BlobId>(), Err(InvalidBlobId::Text));
    }

    #[test]
    fn padding_the_standard_alphabet_and_wrong_lengths_are_refused() {
        assert_eq!("".parse::<BlobId>(), Err(InvalidBlobId::Length { length: 0 }));
        let padded = "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk=";
        assert_eq!(padded.parse::<BlobId>(), Err(InvalidBlobId::Length { length: 44 }));
        let standard = "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK+W7/4BUk";
        assert_eq!(standard.parse::<BlobId>(), Err(InvalidBlobId::Text));
    }
}
