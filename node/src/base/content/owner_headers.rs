//! Response headers, other than the media type, that the content's owner can set.
//!
//! Quilt file tags and Sui object attributes become headers. They are untrusted input: only allowlisted headers pass,
//! once each, and values are normalized where possible.

use http::{
    HeaderName, HeaderValue,
    header::{CONTENT_DISPOSITION, CONTENT_ENCODING, CONTENT_LANGUAGE},
};

use super::{coding::Coding, media_type::content_coding};

/// Headers that are stored with content.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OwnerHeaders {
    /// The name of a file within its quilt.
    identifier: Option<HeaderValue>,
    /// The content encoding. The edge never decompresses the bytes.
    encoding: Option<HeaderValue>,
    disposition: Option<HeaderValue>,
    language: Option<HeaderValue>,
}

/// The name of a file within its quilt, as aggregators send it.
pub(crate) const X_QUILT_PATCH_IDENTIFIER: HeaderName =
    HeaderName::from_static("x-quilt-patch-identifier");

/// Maximum length of `Content-Disposition` in bytes: enough for a file name of 80 three-byte characters,
/// percent-encoded.
const MAX_DISPOSITION_LEN: usize = 800;

/// Maximum length of `Content-Language` in bytes.
const MAX_LANGUAGE_LEN: usize = 100;

impl OwnerHeaders {
    /// Builds the headers from tags or attributes. Names are case-insensitive, and the first valid value of each name
    /// is used.
    pub fn from_attributes<'a>(attributes: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let mut owner_headers = Self::default();
        for (name, value) in attributes {
            let is = |header: &HeaderName| name.eq_ignore_ascii_case(header.as_str());
            let (slot, value) = if is(&CONTENT_ENCODING) {
                (&mut owner_headers.encoding, content_coding(value))
            } else if is(&CONTENT_DISPOSITION) {
                (&mut owner_headers.disposition, parse_disposition(value))
            } else if is(&CONTENT_LANGUAGE) {
                (&mut owner_headers.language, parse_languages(value))
            } else {
                continue;
            };
            if slot.is_none() {
                *slot = value;
            }
        }
        owner_headers
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `from_attributes`")]
    pub fn by<'a>(attributes: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        Self::from_attributes(attributes)
    }

    /// Builds the headers from a `Content-Disposition` that the edge has formatted itself.
    pub(crate) fn of_disposition(disposition: Option<HeaderValue>) -> Self {
        Self { disposition, ..Self::default() }
    }

    /// Sets the file's name within its quilt.
    pub fn with_identifier(self, identifier: Option<HeaderValue>) -> Self {
        Self { identifier, ..self }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `with_identifier`")]
    pub fn named(self, identifier: Option<HeaderValue>) -> Self {
        self.with_identifier(identifier)
    }

    /// Sets the content encoding, for a variant that the edge compressed.
    pub(crate) fn with_coding(self, coding: Coding) -> Self {
        Self { encoding: Some(HeaderValue::from_static(coding.as_str())), ..self }
    }

    /// Returns whether the bytes are compressed.
    pub fn is_compressed(&self) -> bool {
        self.encoding.is_some()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_compressed`")]
    pub fn is_packed(&self) -> bool {
        self.is_compressed()
    }

    /// Iterates over the headers that are set.
    pub fn fields(&self) -> impl Iterator<Item = (HeaderName, &HeaderValue)> {
        let fields = [
            (X_QUILT_PATCH_IDENTIFIER, &self.identifier),
            (CONTENT_ENCODING, &self.encoding),
            (CONTENT_DISPOSITION, &self.disposition),
            (CONTENT_LANGUAGE, &self.language),
        ];
        fields.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)))
    }
}

/// Representation headers, which a 304 response omits.
pub(crate) const REPRESENTATION_HEADERS: [HeaderName; 3] =
    [CONTENT_ENCODING, CONTENT_DISPOSITION, CONTENT_LANGUAGE];

/// Validates a disposition: `inline` or `attachment`, with any parameters (RFC 6266).
fn parse_disposition(text: &str) -> Option<HeaderValue> {
    let kind = text.split(';').next()?.trim();
    let is_known =
        ["inline", "attachment"].iter().any(|allowed| kind.eq_ignore_ascii_case(allowed));
    printable_value(text, MAX_DISPOSITION_LEN).filter(|_| is_known)
}

fn parse_languages(text: &str) -> Option<HeaderValue> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-, ".contains(c);
    printable_value(text, MAX_LANGUAGE_LEN).filter(|_| text.chars().all(is_allowed))
}

/// Converts `text` to a header value if it has 1 to `max_len` printable ASCII characters.
fn printable_value(text: &str, max_len: usize) -> Option<HeaderValue> {
    let text = text.trim();
    let fits = !text.is_empty() && text.len() <= max_len;
    let is_visible = text.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    HeaderValue::from_str(text).ok().filter(|_| fits && is_visible)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn owner_headers(said: &[(&str, &str)]) -> Vec<String> {
        let owner_headers = OwnerHeaders::from_attributes(said.iter().copied());
        let line = |(name, value): (HeaderName, &HeaderValue)| {
            format!("{name}: {}", value.to_str().unwrap())
        };
        owner_headers.fields().map(line).collect()
    }

    #[test]
    fn valid_headers_are_sent_once_regardless_of_case() {
        let said = [
            ("Content-Encoding", " GZIP "),
            ("content-encoding", "br"),
            ("CONTENT-DISPOSITION", "attachment; filename=\"a b.pdf\""),
            ("content-language", "de-CH, en"),
            ("content-type", "text/html"),
            ("set-cookie", "a=b"),
        ];
        let expected = [
            "content-encoding: gzip",
            "content-disposition: attachment; filename=\"a b.pdf\"",
            "content-language: de-CH, en",
        ];
        assert_eq!(owner_headers(&said), expected);
    }

    #[test]
    fn nothing_passes_that_could_harm_a_response() {
        let long = format!("attachment; filename={}", "x".repeat(MAX_DISPOSITION_LEN));
        for (name, value) in [
            ("content-encoding", "gzip, br"),
            ("content-encoding", "identity"),
            ("content-encoding", "chunked"),
            ("content-disposition", "attachment\r\nset-cookie: a=b"),
            ("content-disposition", "attachment; filename=gr\u{fc}n"),
            ("content-disposition", "form-data; name=a"),
            ("content-disposition", &long),
            ("content-disposition", ""),
            ("content-language", "en\u{7f}"),
            ("content-language", "<en>"),
        ] {
            assert_eq!(owner_headers(&[(name, value)]), [""; 0], "{value:?}");
        }
        let second = [("content-language", "<>"), ("Content-Language", "en")];
        assert_eq!(owner_headers(&second), ["content-language: en"], "the first that makes sense");
    }

    proptest! {
        #[test]
        fn attribute_values_cannot_inject_header_lines(value in any::<String>()) {
            for name in ["content-encoding", "content-disposition", "content-language"] {
                for (_, value) in OwnerHeaders::from_attributes([(name, value.as_str())].into_iter()).fields() {
                    prop_assert!(value.as_bytes().iter().all(|byte| (32..127).contains(byte)));
                }
            }
        }
    }
}
