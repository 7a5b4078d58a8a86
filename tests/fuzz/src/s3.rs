//! Request bodies of the S3 API.

use bytes::Bytes;
use wcdn_s3::{
    ChunkDecoder, Signer,
    xml::{self, Element},
};

use crate::cut;

/// The root element that [`xml()`] expects.
const ROOT: &str = "Delete";

/// Decodes an aws-chunked body. The input's first line is the declared size, optionally followed by `signed` and `trailer`.
///
/// # Panics
/// If the result depends on how the body is split, has another size than declared, or survives truncation.
pub fn chunks(data: &[u8]) {
    let Some((options, body)) = cut::first_text(data) else { return };
    let Some(Ok(size)) = options.split(' ').next().map(str::parse::<u64>) else { return };
    let has_trailer = options.contains("trailer");
    let decode = |body: &[u8], piece_len: usize| {
        let mut decoder = ChunkDecoder::new(size, has_trailer.then_some("x-amz-checksum-crc32"));
        if options.contains("signed") {
            decoder = decoder.signed(Signer::new("secret", "time", "scope"), "seed", has_trailer);
        }
        let mut decoded = Vec::new();
        for mut piece in body.chunks(piece_len).map(Bytes::copy_from_slice) {
            while let Some(data) = decoder.decode(&mut piece).ok()? {
                decoded.extend_from_slice(&data);
                assert!(decoded.len() as u64 <= size);
            }
            assert!(piece.is_empty());
        }
        Some((decoded, decoder.finish().ok()?))
    };
    let whole = decode(body, usize::MAX);
    assert_eq!(decode(body, 1), whole);
    assert_eq!(decode(body, 7), whole);
    if let Some((decoded, trailer)) = whole {
        assert_eq!((decoded.len() as u64, trailer.is_some()), (size, has_trailer));
        assert_eq!(decode(&body[..body.len() - 1], usize::MAX), None);
    }
}

/// Parses an XML document.
///
/// # Panics
/// If the result is larger than the document, is nested too deeply, or ignores a second root element.
pub fn xml(data: &[u8]) {
    let Ok(root) = xml::parse(data, ROOT) else { return };
    assert_eq!(root.name, ROOT);
    assert!(bytes_in(&root, 1) <= data.len(), "an entity was expanded");
    assert!(xml::parse(&[data, b"<Delete/>"].concat(), ROOT).is_err());
}

fn bytes_in(element: &Element, depth: usize) -> usize {
    assert!(depth <= 8);
    let children: usize = element.children.iter().map(|child| bytes_in(child, depth + 1)).sum();
    element.name.len() + element.text.len() + children
}
