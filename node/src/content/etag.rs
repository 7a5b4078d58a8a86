//! Strong `ETag` validators (RFC 9110 §8.8.3).

use std::fmt::{Display, Write as _};

use bytes::BytesMut;
use http::HeaderValue;

/// Returns the strong `ETag` for a content ID: the ID in quotes. This is sufficient because the content of an ID never
/// changes.
pub fn etag(id: &impl Display) -> HeaderValue {
    let mut text = BytesMut::with_capacity(64);
    write!(text, "\"{id}\"").expect("the buffer grows");
    HeaderValue::from_maybe_shared(text.freeze()).expect("ids are visible ASCII")
}

/// Placeholder for a missing `ETag`, used for unverified bytes that verification may replace.
pub const NONE: HeaderValue = HeaderValue::from_static("");

/// Returns the strong `ETag` for unverified bytes of a content ID.
///
/// It must differ from the verified `ETag`. Otherwise a viewer could resume a corrupt download with correct bytes, or
/// revalidate a corrupt copy as current.
pub fn unchecked_etag(id: &impl Display) -> HeaderValue {
    etag(&format_args!("{id}.unchecked"))
}

/// Appends `mark` to an `ETag`, so that viewers revalidate when mutable metadata of the same bytes changes.
pub fn with_metadata_suffix(etag: &HeaderValue, mark: u32) -> HeaderValue {
    if etag.is_empty() {
        return NONE;
    }
    let text = etag.to_str().unwrap_or_default().trim_matches('"');
    self::etag(&format_args!("{text}.{mark:08x}"))
}

#[doc(hidden)]
#[deprecated(note = "renamed to `with_metadata_suffix`")]
pub fn marked(etag: &HeaderValue, mark: u32) -> HeaderValue {
    with_metadata_suffix(etag, mark)
}
