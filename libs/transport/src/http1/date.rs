//! The `Date` header, formatted at most once per second.

use std::time::SystemTime;

use jiff::{Timestamp, fmt::rfc2822::DateTimePrinter};

/// The `Date` of a connection's latest response.
#[derive(Debug, Default)]
pub(crate) struct DateCache {
    second: u64,
    text: String,
}

impl DateCache {
    /// Returns the header value for `now` (RFC 9110 §5.6.7).
    #[inline]
    pub(crate) fn at(&mut self, now: SystemTime) -> &[u8] {
        let since = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        if self.text.is_empty() || since.as_secs() != self.second {
            self.second = since.as_secs();
            self.text = text(self.second);
        }
        self.text.as_bytes()
    }
}

fn text(second: u64) -> String {
    let moment = i64::try_from(second).ok().and_then(|second| Timestamp::from_second(second).ok());
    let printer = DateTimePrinter::new();
    moment.and_then(|moment| printer.timestamp_to_rfc9110_string(&moment).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_uses_the_http_format() {
        assert_eq!(text(784_111_777), "Sun, 06 Nov 1994 08:49:37 GMT");
        assert!(DateCache::default().at(SystemTime::now()).ends_with(b" GMT"));
    }
}
