//! A strict parser for HTTP/1.1 request heads. It does no I/O.
//!
//! To prevent request smuggling, it rejects anything that a proxy could frame differently: bare line feeds, a non-
//! numeric `Content-Length`, and a length together with `Transfer-Encoding` (RFC 9112 §2.2, §6.1, §6.3).

use std::mem::MaybeUninit;

use bytes::{Buf, Bytes, BytesMut};
use http::{
    HeaderName, HeaderValue, Method, Uri, Version,
    header::{CONNECTION, CONTENT_LENGTH, TRANSFER_ENCODING},
    request::Parts,
};
use memchr::memchr_iter;

use crate::{handler::ParseError, limits::MAX_HEADERS};

/// A parsed request head.
#[derive(Debug)]
pub struct Request {
    /// The method, URI, version and headers.
    pub head: Parts,
    /// Whether a body follows. Bodies are not parsed, so no further request can be read after one.
    pub has_body: bool,
    /// Whether the client wants to reuse the connection.
    pub keep_alive: KeepAlive,
}

/// Whether a connection stays open after a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeepAlive {
    /// The connection closes.
    Close,
    /// The connection stays open, which is the default in HTTP/1.1.
    Implicit,
    /// The connection stays open, and the response must say so, as HTTP/1.0 requires.
    Explicit,
}

/// An incremental parser for the request heads of one connection.
#[derive(Debug)]
pub struct RequestParser {
    max_bytes: usize,
    max_headers: usize,
    /// Bytes already searched for the end of the head, so that a fragmented head is scanned once.
    scanned: usize,
}

impl RequestParser {
    /// Creates a parser with limits on the size and header count of each head.
    pub fn new(max_bytes: usize, max_headers: usize) -> Self {
        Self { max_bytes, max_headers: max_headers.min(MAX_HEADERS), scanned: 0 }
    }

    /// Removes the next head from the start of `bytes`. Returns `None` if it is incomplete.
    ///
    /// # Errors
    /// [`ParseError`]. The caller must not parse any more input from the connection.
    #[inline]
    pub fn parse(&mut self, bytes: &mut BytesMut) -> Result<Option<Request>, ParseError> {
        // Some clients send an empty line after a request (RFC 9112 §2.2).
        while bytes.starts_with(b"\r\n") {
            bytes.advance(2);
            self.scanned = 0;
        }
        // Stop at the limit, so that the error for a long head does not depend on packet boundaries.
        match self.find_end(&bytes[..bytes.len().min(self.max_bytes)])? {
            Some(end) => {
                self.scanned = 0;
                parse_head(&bytes.split_to(end).freeze(), self.max_headers).map(Some)
            }
            None if bytes.len() < self.max_bytes => Ok(None),
            None => Err(ParseError::TooLarge),
        }
    }

    /// Returns the offset after the empty line that ends the head.
    #[inline]
    fn find_end(&mut self, bytes: &[u8]) -> Result<Option<usize>, ParseError> {
        for at in memchr_iter(b'\n', &bytes[self.scanned..]).map(|at| self.scanned + at) {
            match bytes[..at] {
                [.., b'\r', b'\n', b'\r'] => return Ok(Some(at + 1)),
                [.., b'\r'] => {}
                _ => return Err(ParseError::Malformed),
            }
        }
        self.scanned = bytes.len();
        Ok(None)
    }
}

fn parse_head(head: &Bytes, max_headers: usize) -> Result<Request, ParseError> {
    let mut slots = [const { MaybeUninit::uninit() }; MAX_HEADERS];
    let mut parsed = httparse::Request::new(&mut []);
    let slots = slots.get_mut(..max_headers).unwrap_or_default();
    match parsed.parse_with_uninit_headers(head, slots) {
        Ok(httparse::Status::Complete(end)) if end == head.len() => {}
        Err(httparse::Error::TooManyHeaders) => return Err(ParseError::TooLarge),
        Ok(_) | Err(_) => return Err(ParseError::Malformed),
    }
    let (Some(method), Some(path), Some(version)) = (parsed.method, parsed.path, parsed.version)
    else {
        return Err(ParseError::Malformed);
    };
    let mut request = http::Request::new(());
    *request.method_mut() =
        Method::from_bytes(method.as_bytes()).map_err(|_| ParseError::Malformed)?;
    *request.uri_mut() = Uri::from_maybe_shared(head.slice_ref(path.as_bytes()))
        .map_err(|_| ParseError::Malformed)?;
    *request.version_mut() = if version == 0 { Version::HTTP_10 } else { Version::HTTP_11 };
    let mut framing = Framing { is_http10: version == 0, ..Framing::default() };
    request.headers_mut().reserve(parsed.headers.len());
    for field in &*parsed.headers {
        let name =
            HeaderName::from_bytes(field.name.as_bytes()).map_err(|_| ParseError::Malformed)?;
        framing.add_header(&name, field.value)?;
        let value = HeaderValue::from_maybe_shared(head.slice_ref(field.value))
            .map_err(|_| ParseError::Malformed)?;
        request.headers_mut().append(name, value);
    }
    let (has_body, keep_alive) = framing.finish()?;
    Ok(Request { head: request.into_parts().0, has_body, keep_alive })
}

/// The headers that determine the request's length and connection reuse.
#[derive(Debug, Default)]
struct Framing {
    is_http10: bool,
    length: Option<u64>,
    /// Whether the last transfer coding is `chunked`, if there is one.
    is_chunked: Option<bool>,
    has_keep_alive: bool,
    has_close: bool,
}

impl Framing {
    fn add_header(&mut self, name: &HeaderName, value: &[u8]) -> Result<(), ParseError> {
        if *name == CONTENT_LENGTH {
            let length = parse_length(value).ok_or(ParseError::Malformed)?;
            if self.length.replace(length).is_some_and(|before| before != length) {
                return Err(ParseError::Malformed);
            }
        } else if *name == TRANSFER_ENCODING {
            let is_chunked =
                tokens(value).last().is_some_and(|it| it.eq_ignore_ascii_case(b"chunked"));
            self.is_chunked = Some(is_chunked);
        } else if *name == CONNECTION {
            self.has_close |= tokens(value).any(|token| token.eq_ignore_ascii_case(b"close"));
            self.has_keep_alive |=
                tokens(value).any(|token| token.eq_ignore_ascii_case(b"keep-alive"));
        }
        Ok(())
    }

    /// Returns whether the request has a body, and its keep-alive mode.
    fn finish(self) -> Result<(bool, KeepAlive), ParseError> {
        let has_body = match (self.is_chunked, self.length) {
            (None, length) => length.is_some_and(|length| length > 0),
            (Some(true), None) if !self.is_http10 => true,
            _ => return Err(ParseError::Malformed),
        };
        let keep_alive = match self.is_http10 {
            _ if self.has_close => KeepAlive::Close,
            false => KeepAlive::Implicit,
            true if self.has_keep_alive => KeepAlive::Explicit,
            true => KeepAlive::Close,
        };
        Ok((has_body, keep_alive))
    }
}

fn tokens(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    value.split(|byte| *byte == b',').map(<[u8]>::trim_ascii)
}

/// Parses a `Content-Length`: only digits, and at most `i64::MAX`.
fn parse_length(value: &[u8]) -> Option<u64> {
    let digits = std::str::from_utf8(value).ok()?;
    let is_numeric = digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|length| is_numeric && *length <= i64::MAX.unsigned_abs())
}

#[cfg(test)]
mod tests;
