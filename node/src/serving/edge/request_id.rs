//! A name for each request, the same in the response, the logs, and what a viewer reports.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use http::{HeaderMap, HeaderValue};

use super::header_lines::X_REQUEST_ID;

/// The requests of one connection: a random word and a count, so that naming one costs no more
/// than writing it down.
#[derive(Debug)]
pub(super) struct RequestIds {
    /// Sixteen digits, and place for eight more.
    connection: [u8; 24],
    count: AtomicU32,
}

/// The name of one request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RequestId {
    /// Ours.
    Made([u8; 24]),
    /// The viewer's own.
    Given(HeaderValue),
}

/// Characters of a viewer's own id that are taken over.
const MAX_LEN: usize = 64;

impl RequestIds {
    pub(super) fn new() -> Self {
        let mut connection = [0; 24];
        write(rand::random(), &mut connection[..16]);
        Self { connection, count: AtomicU32::new(0) }
    }

    /// The id the viewer gave, if it is harmless, or a new one.
    pub(super) fn of(&self, headers: &HeaderMap) -> RequestId {
        match headers.get(X_REQUEST_ID) {
            Some(given) if is_harmless(given.as_bytes()) => RequestId::Given(given.clone()),
            _ => self.next(),
        }
    }

    fn next(&self) -> RequestId {
        let mut text = self.connection;
        write(self.count.fetch_add(1, Relaxed).into(), &mut text[16..]);
        RequestId::Made(text)
    }
}

impl RequestId {
    pub(super) fn as_bytes(&self) -> &[u8] {
        match self {
            Self::Made(text) => text,
            Self::Given(value) => value.as_bytes(),
        }
    }

    pub(super) fn as_str(&self) -> &str {
        std::str::from_utf8(self.as_bytes()).expect("letters, digits and marks of ASCII")
    }
}

impl From<RequestId> for HeaderValue {
    fn from(id: RequestId) -> Self {
        match id {
            RequestId::Made(text) => Self::from_bytes(&text).expect("digits are visible ASCII"),
            RequestId::Given(value) => value,
        }
    }
}

/// Writes the lower digits of a number, as many as there is place for.
fn write(mut value: u64, to: &mut [u8]) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    for place in to.iter_mut().rev() {
        *place = DIGITS[(value & 15) as usize];
        value >>= 4;
    }
}

fn is_harmless(id: &[u8]) -> bool {
    (1..=MAX_LEN).contains(&id.len())
        && id.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_differ_within_and_between_connections() {
        let (one, other) = (RequestIds::new(), RequestIds::new());
        let headers = HeaderMap::new();
        let ids = [one.of(&headers), one.of(&headers), other.of(&headers)];
        assert!(ids[0] != ids[1] && ids[1] != ids[2] && ids[0] != ids[2]);
        assert!(ids.iter().all(|id| id.as_str().len() == 24));
    }

    #[test]
    fn a_viewers_own_id_is_kept_if_it_is_harmless() {
        let ids = RequestIds::new();
        let of = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(X_REQUEST_ID, HeaderValue::from_bytes(text.as_bytes()).unwrap());
            HeaderValue::from(ids.of(&headers))
        };
        assert_eq!(of("a1.b-2_c"), "a1.b-2_c");
        for text in ["", "a b", "a\"b", "ä", &"x".repeat(65)] {
            assert_ne!(of(text), text);
        }
    }
}
