//! Bytes as text that is easy to select, to dictate and to compare: base 32, lower case.

use std::sync::LazyLock;

use data_encoding::{Encoding, Specification};

/// Crockford's digits: no i, l, o, u. They sort as their values do.
static CROCKFORD: LazyLock<Encoding> = LazyLock::new(|| {
    let symbols = "0123456789abcdefghjkmnpqrstvwxyz".to_owned();
    Specification { symbols, ..Specification::new() }.encoding().expect("the alphabet is valid")
});

/// Five bits a digit, the last one filled up with zeros.
pub fn encode(bytes: &[u8]) -> String {
    CROCKFORD.encode(bytes)
}

/// Reverses [`encode`].
pub(crate) fn decode(text: &str) -> Option<Vec<u8>> {
    CROCKFORD.decode(text.as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn encoding_matches_reference_values() {
        assert_eq!(encode(b"foobar"), "csqpyrk1e8");
        assert_eq!(encode(b"f"), "cr");
        assert_eq!(encode(b""), "");
    }

    proptest! {
        #[test]
        fn text_sorts_as_its_bytes_do(a: [u8; 15], b: [u8; 15]) {
            prop_assert_eq!(encode(&a).cmp(&encode(&b)), a.cmp(&b));
        }
    }
}
