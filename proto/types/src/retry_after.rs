//! The `Retry-After` response header (RFC 9110 §10.2.3).

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use http::{HeaderMap, header::RETRY_AFTER};
use jiff::fmt::rfc2822::DateTimeParser;

/// Returns the delay that `Retry-After` requests, or `None` if the header is missing or invalid.
///
/// The value is a number of seconds or a date. The delay until a date is rounded up to whole seconds, and is zero for a
/// date before `now`. The server chooses the value, so cap it before you add it to a time.
pub fn parse_retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = DateTimeParser::new().parse_timestamp(text).ok()?;
    let date_s = u64::try_from(date.as_second()).unwrap_or(0);
    let now_s = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    Some(Duration::from_secs(date_s.saturating_sub(now_s)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Parses a header value at 08:49:30.5 on 6 November 1994.
    fn parse(text: &str) -> Option<Duration> {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, text.parse().unwrap())]);
        parse_retry_after(&headers, UNIX_EPOCH + Duration::from_millis(784_111_770_500))
    }

    #[test]
    fn the_value_is_a_number_of_seconds_or_a_date() {
        for (text, seconds) in [
            ("120", 120),
            (" 0 ", 0),
            ("18446744073709551615", u64::MAX),
            ("Sun, 06 Nov 1994 08:49:37 GMT", 7),
            ("Sun, 06 Nov 1994 08:49:00 GMT", 0),
            ("Wed, 31 Dec 1969 00:00:00 GMT", 0),
        ] {
            assert_eq!(parse(text), Some(Duration::from_secs(seconds)), "{text}");
        }
    }

    #[test]
    fn a_missing_or_invalid_value_is_ignored() {
        assert_eq!(parse_retry_after(&HeaderMap::new(), UNIX_EPOCH), None);
        for text in ["", "-1", "1.5", "soon", "99999999999999999999999"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn no_value_causes_a_panic(
            text in "[ -~]{0,40}|[0-9]{1,30}|[0-9]{2} Dec [0-9]{4} 23:59:[0-9]{2} (GMT|[+-][0-9]{4})",
        ) {
            parse(&text);
        }
    }
}
