//! `ETag` validators (RFC 9110 §8.8.3).

use std::fmt::{Display, Write as _};

use bytes::{Bytes, BytesMut};
use http::HeaderValue;

use super::coding::Coding;

/// Returns the strong `ETag` for a content ID: the ID in quotes. This is sufficient because the content of an ID never
/// changes.
pub fn etag(id: &impl Display) -> HeaderValue {
    let mut text = BytesMut::with_capacity(64);
    write!(text, "\"{id}\"").expect("the buffer grows");
    HeaderValue::from_maybe_shared(text.freeze()).expect("ids are visible ASCII")
}

/// Placeholder for a missing `ETag`, used where a later response could differ.
pub const NONE: HeaderValue = HeaderValue::from_static("");

/// Appends `mark` to an `ETag`, so that viewers revalidate when mutable metadata of the same bytes changes.
///
/// The result stays within base64url. Some clients, such as `huggingface_hub`, use it as a file name and reject other characters.
pub fn with_metadata_suffix(etag: &HeaderValue, mark: u32) -> HeaderValue {
    with_suffix(etag, '_', mark)
}

/// Like [`with_metadata_suffix`], for a Sui object. An edge that uses this one as its aggregator reads the blob ID up to the dot.
pub(crate) fn with_attributes_suffix(etag: &HeaderValue, mark: u32) -> HeaderValue {
    with_suffix(etag, '.', mark)
}

fn with_suffix(etag: &HeaderValue, separator: char, mark: u32) -> HeaderValue {
    if etag.is_empty() {
        return NONE;
    }
    let text = etag.to_str().unwrap_or_default().trim_matches('"');
    self::etag(&format_args!("{text}{separator}{mark:08x}"))
}

/// Returns the `ETag` of a compressed variant, such as `W/"id.br"`, given that of the uncompressed body.
///
/// It is weak because compression levels and encoder versions produce different bytes.
pub(crate) fn variant_etag(etag: &HeaderValue, coding: Coding) -> HeaderValue {
    let Some(unclosed) = etag.as_bytes().strip_suffix(b"\"") else { return NONE };
    let text = [b"W/", unclosed, b".", coding.as_str().as_bytes(), b"\""].concat();
    HeaderValue::from_maybe_shared(Bytes::from(text)).expect("the suffix is visible ASCII")
}

#[doc(hidden)]
#[deprecated(note = "renamed to `with_metadata_suffix`")]
pub fn marked(etag: &HeaderValue, mark: u32) -> HeaderValue {
    with_metadata_suffix(etag, mark)
}
