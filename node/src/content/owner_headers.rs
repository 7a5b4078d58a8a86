//! What whoever stored content says of it beyond its type, as far as viewers hear it.
//!
//! Tags of a quilt's file and attributes of a Sui object become headers. They are others' text: only what
//! is known to do no harm passes, once each, and written anew where it can be.

use http::{
    HeaderName, HeaderValue,
    header::{CONTENT_DISPOSITION, CONTENT_ENCODING, CONTENT_LANGUAGE},
};

use super::media_type::content_coding;

/// Headers that go with content.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OwnerHeaders {
    /// The name of a file within its quilt.
    identifier: Option<HeaderValue>,
    /// How the bytes are packed. They are never unpacked here.
    encoding: Option<HeaderValue>,
    disposition: Option<HeaderValue>,
    language: Option<HeaderValue>,
}

/// The name of a file within its quilt, as aggregators send it.
pub(crate) const X_QUILT_PATCH_IDENTIFIER: HeaderName =
    HeaderName::from_static("x-quilt-patch-identifier");

/// Bytes of the longest disposition: a file name of 80 letters, each percent-encoded as three bytes.
const MAX_DISPOSITION: usize = 800;

/// Bytes of the longest list of languages.
const MAX_LANGUAGE: usize = 100;

impl OwnerHeaders {
    /// What tags or attributes say. Of several with one name, in whatever letter case, the first counts that
    /// makes sense.
    pub fn by<'a>(said: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let mut owner_headers = Self::default();
        for (name, value) in said {
            let is = |header: &HeaderName| name.eq_ignore_ascii_case(header.as_str());
            let (place, value) = if is(&CONTENT_ENCODING) {
                (&mut owner_headers.encoding, content_coding(value))
            } else if is(&CONTENT_DISPOSITION) {
                (&mut owner_headers.disposition, disposition(value))
            } else if is(&CONTENT_LANGUAGE) {
                (&mut owner_headers.language, languages(value))
            } else {
                continue;
            };
            if place.is_none() {
                *place = value;
            }
        }
        owner_headers
    }

    /// The same of a file of this name within its quilt.
    pub fn named(self, identifier: Option<HeaderValue>) -> Self {
        Self { identifier, ..self }
    }

    /// Whether the bytes are packed.
    pub fn is_packed(&self) -> bool {
        self.encoding.is_some()
    }

    /// The headers.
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

/// The headers that say how a body is to be read, which a 304 does not repeat.
pub(crate) const OF_BODY: [HeaderName; 3] =
    [CONTENT_ENCODING, CONTENT_DISPOSITION, CONTENT_LANGUAGE];

/// `inline` or `attachment`, with whatever parameters (RFC 6266).
fn disposition(text: &str) -> Option<HeaderValue> {
    let kind = text.split(';').next()?.trim();
    let is_known = ["inline", "attachment"].iter().any(|known| kind.eq_ignore_ascii_case(known));
    visible(text, MAX_DISPOSITION).filter(|_| is_known)
}

fn languages(text: &str) -> Option<HeaderValue> {
    let is_one = |c: char| c.is_ascii_alphanumeric() || "-, ".contains(c);
    visible(text, MAX_LANGUAGE).filter(|_| text.chars().all(is_one))
}

/// A value of so many visible characters at most.
fn visible(text: &str, most: usize) -> Option<HeaderValue> {
    let text = text.trim();
    let fits = !text.is_empty() && text.len() <= most;
    let is_visible = text.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    HeaderValue::from_str(text).ok().filter(|_| fits && is_visible)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn owner_headers(said: &[(&str, &str)]) -> Vec<String> {
        let owner_headers = OwnerHeaders::by(said.iter().copied());
        let line = |(name, value): (HeaderName, &HeaderValue)| {
            format!("{name}: {}", value.to_str().unwrap())
        };
        owner_headers.fields().map(line).collect()
    }

    #[test]
    fn what_makes_sense_is_told_once_whatever_its_letter_case() {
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
        let long = format!("attachment; filename={}", "x".repeat(MAX_DISPOSITION));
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
        fn no_text_makes_a_line_of_its_own(value in any::<String>()) {
            for name in ["content-encoding", "content-disposition", "content-language"] {
                for (_, value) in OwnerHeaders::by([(name, value.as_str())].into_iter()).fields() {
                    prop_assert!(value.as_bytes().iter().all(|byte| (32..127).contains(byte)));
                }
            }
        }
    }
}
