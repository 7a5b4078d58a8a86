//! A response that is ready, written as each protocol wants it.

use std::time::{Duration, SystemTime};

use http::{HeaderValue, Response, header::CONTENT_LENGTH};
use wcdn_transport::http1::head::{write_header, write_number_header, write_status_line};

use super::{
    body::Body,
    header_lines::{SERVER_TIMING, X_REQUEST_ID},
    request_id::RequestId,
    response_headers::{Hit, ResponseHeaders},
};
use crate::content::ServedFrom;

/// A response but for what its connection adds.
#[derive(Debug)]
pub(super) struct Outgoing {
    /// What it says beyond what a hit does, or all.
    pub(super) response: Response<Body>,
    pub(super) hit: Option<Hit>,
    /// Bytes of the body, which a HEAD is told and not sent; `None` where the status has none.
    pub(super) length: Option<u64>,
    /// From the request until now.
    pub(super) elapsed: Duration,
    pub(super) source: ServedFrom,
    pub(super) id: RequestId,
}

impl Outgoing {
    /// Field by field.
    pub(super) fn into_response(self, response_headers: &ResponseHeaders) -> Response<Body> {
        let Self { mut response, hit, length, elapsed, source, id } = self;
        if let Some(hit) = hit {
            let beyond =
                std::mem::replace(response.headers_mut(), response_headers.fields_of(&hit));
            if !beyond.is_empty() {
                response.headers_mut().extend(beyond);
            }
        }
        let headers = response.headers_mut();
        let mut text = [0; 40];
        let timing = HeaderValue::from_bytes(timing(elapsed, source, &mut text));
        let timing = timing.expect("digits are visible ASCII");
        headers.insert(SERVER_TIMING, of_one_response(timing));
        headers.insert(X_REQUEST_ID, of_one_response(id.into()));
        // The headers of a hit have a placeholder, so that the map need not grow.
        match length {
            Some(length) => headers.insert(CONTENT_LENGTH, HeaderValue::from(length)),
            None => headers.remove(CONTENT_LENGTH),
        };
        response
    }

    /// As lines of HTTP/1.1, without the empty one.
    pub(super) fn write(
        &self,
        response_headers: &ResponseHeaders,
        now: SystemTime,
        to: &mut Vec<u8>,
    ) {
        write_status_line(to, self.response.status());
        if let Some(hit) = &self.hit {
            response_headers.write(hit, now, to);
        }
        for (name, value) in self.response.headers() {
            write_header(to, name, value.as_bytes());
        }
        write_header(to, "server-timing", timing(self.elapsed, self.source, &mut [0; 40]));
        write_header(to, "x-request-id", self.id.as_bytes());
        if let Some(length) = self.length {
            write_number_header(to, "content-length", length);
        }
    }
}

/// A value that no other response has. HTTP/2 remembers fields that were sent, to send their number when
/// they come again; such a value would only push out those that do. Of those that are called sensitive it
/// remembers none (RFC 7541 §7.1.3).
fn of_one_response(mut value: HeaderValue) -> HeaderValue {
    value.set_sensitive(true);
    value
}

/// How long the edge took to have the head ready, and where the bytes came from: `edge;dur=`,
/// milliseconds to three places, and the source, without going through a formatter.
pub(super) fn timing(elapsed: Duration, source: ServedFrom, text: &mut [u8; 40]) -> &[u8] {
    const PREFIX: &[u8] = b"edge;dur=";
    let mut micros = u32::try_from(elapsed.as_micros()).unwrap_or(u32::MAX);
    let mut at = text.len();
    for word in [source.as_str().as_bytes(), b";desc="] {
        at -= word.len();
        text[at..at + word.len()].copy_from_slice(word);
    }
    for place in 0.. {
        if place == 3 {
            at -= 1;
            text[at] = b'.';
        }
        if place > 3 && micros == 0 {
            break;
        }
        at -= 1;
        text[at] = b'0' + u8::try_from(micros % 10).expect("one digit");
        micros /= 10;
    }
    at -= PREFIX.len();
    text[at..at + PREFIX.len()].copy_from_slice(PREFIX);
    &text[at..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timing_is_milliseconds_to_the_microsecond_and_says_where_from() {
        let text = |elapsed, source| {
            String::from_utf8(timing(elapsed, source, &mut [0; 40]).to_vec()).unwrap()
        };
        for (micros, expected) in
            [(0, "0.000"), (7, "0.007"), (1_234, "1.234"), (1_000_000, "1000.000")]
        {
            let text = text(Duration::from_micros(micros), ServedFrom::Redis);
            assert_eq!(text, format!("edge;dur={expected};desc=redis"));
        }
        for source in ServedFrom::ALL {
            let longest = text(Duration::MAX, source);
            assert_eq!(longest, format!("edge;dur=4294967.295;desc={}", source.as_str()));
        }
    }
}
