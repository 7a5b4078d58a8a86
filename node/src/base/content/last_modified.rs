//! `Last-Modified` validators and HTTP dates (RFC 9110 §8.8.2 and §5.6.7).

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use http::HeaderValue;

/// The last second that an HTTP date can express, at the end of the year 9999.
const MAX_HTTP_DATE_S: u64 = 253_402_300_799;

/// A modification date with its formatted header. The date can be in the future.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastModified {
    seconds: u64,
    header: HeaderValue,
}

impl LastModified {
    /// Formats a date that is given in Unix seconds.
    pub(crate) fn new(seconds: u64) -> Self {
        let time = UNIX_EPOCH + Duration::from_secs(seconds.min(MAX_HTTP_DATE_S));
        let text = httpdate::fmt_http_date(time);
        let header = HeaderValue::from_str(&text).expect("a date is visible ASCII");
        Self { seconds, header }
    }

    /// Converts a protobuf field, in which 0 means that there is no date.
    pub(crate) fn from_wire(seconds: u64) -> Option<Self> {
        (seconds > 0).then(|| Self::new(seconds))
    }

    /// Moves the date and `etag` into one buffer, which halves their allocations and the reference counts that a response touches.
    pub(crate) fn share_buffer_with(&mut self, etag: &mut HeaderValue) {
        let mut buffer = Bytes::from([etag.as_bytes(), self.header.as_bytes()].concat());
        for header in [etag, &mut self.header] {
            let text = buffer.split_to(header.len());
            *header = HeaderValue::from_maybe_shared(text).expect("the text is from a header");
        }
    }

    /// Returns the date in Unix seconds.
    pub(crate) fn seconds(&self) -> u64 {
        self.seconds
    }

    /// Returns the value of the `Last-Modified` header.
    pub(crate) fn header(&self) -> &HeaderValue {
        &self.header
    }
}

/// Parses a date in any of the three HTTP formats, and returns it in Unix seconds.
pub(crate) fn parse_http_date(value: &[u8]) -> Option<u64> {
    let text = std::str::from_utf8(value).ok()?;
    let time = httpdate::parse_http_date(text).ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn all_three_date_formats_are_parsed() {
        for text in [
            "Sun, 06 Nov 1994 08:49:37 GMT",
            "Sunday, 06-Nov-94 08:49:37 GMT",
            "Sun Nov  6 08:49:37 1994",
        ] {
            assert_eq!(parse_http_date(text.as_bytes()), Some(784_111_777), "{text}");
        }
        assert_eq!(parse_http_date(b"yesterday"), None);
    }

    proptest! {
        #[test]
        fn formatted_dates_are_parsed_back(seconds in 0..2 * MAX_HTTP_DATE_S) {
            let parsed = parse_http_date(LastModified::new(seconds).header().as_bytes());
            prop_assert_eq!(parsed, Some(seconds.min(MAX_HTTP_DATE_S)));
        }

        #[test]
        fn damaged_dates_do_not_panic(index in 0..29_usize, byte in any::<u8>()) {
            let mut text = *b"Sun, 06 Nov 1994 08:49:37 GMT";
            text[index] = byte;
            prop_assert!(parse_http_date(&text).is_none_or(|it| it <= MAX_HTTP_DATE_S));
        }
    }
}
