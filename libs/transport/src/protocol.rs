//! Protocol detection from the first bytes of a connection.

/// The HTTP version of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP/1.0 or HTTP/1.1. Unrecognized input also goes to this parser, which rejects it.
    Http1,
    /// HTTP/2, negotiated with ALPN or used with prior knowledge.
    Http2,
}

/// The HTTP/2 connection preface (RFC 9113 §3.4). No valid HTTP/1.1 request starts with it.
pub(crate) const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Returns the protocol of a connection that starts with `bytes`, or `None` if more bytes are needed.
pub(crate) fn detect(bytes: &[u8]) -> Option<Protocol> {
    if bytes.starts_with(PREFACE) {
        Some(Protocol::Http2)
    } else if PREFACE.starts_with(bytes) {
        None
    } else {
        Some(Protocol::Http1)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_first_byte_that_differs_decides(
            same in 0usize..24,
            rest in prop::collection::vec(any::<u8>(), 1..50),
        ) {
            let bytes = [&PREFACE[..same], &rest].concat();
            let expected = match bytes.iter().zip(PREFACE).all(|(a, b)| a == b) {
                true if bytes.len() < PREFACE.len() => None,
                true => Some(Protocol::Http2),
                false => Some(Protocol::Http1),
            };
            prop_assert_eq!(detect(&bytes), expected);
        }
    }

    #[test]
    fn detection_waits_for_the_whole_preface() {
        assert!((0..24).all(|cut| detect(&PREFACE[..cut]).is_none()));
        assert_eq!(detect(PREFACE), Some(Protocol::Http2));
        assert_eq!(detect(b"POST / HTTP/1.1\r\n"), Some(Protocol::Http1));
    }
}
