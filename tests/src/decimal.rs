//! The decimal form of a blob ID, which WCDN reads but never writes.

/// Converts a blob ID from base64url to the little-endian number that Sui explorers show.
///
/// # Panics
/// If `id` is not a blob ID.
pub fn decimal_id(id: &str) -> String {
    let id: wcdn_proto::BlobId = id.parse().expect("the text is a blob ID");
    let mut number = *id.as_bytes();
    let mut digits = Vec::new();
    while number != [0; 32] {
        let mut remainder = 0_u32;
        for byte in number.iter_mut().rev() {
            let value = remainder * 256 + u32::from(*byte);
            *byte = (value / 10).to_le_bytes()[0];
            remainder = value % 10;
        }
        digits.push(char::from(b'0' + remainder.to_le_bytes()[0]));
    }
    digits.into_iter().rev().collect()
}
