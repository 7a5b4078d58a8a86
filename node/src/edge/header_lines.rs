//! Header names and HTTP/1.1 lines that prebuilt and individual headers share.

use http::HeaderName;

pub(super) const SERVER_TIMING: HeaderName = HeaderName::from_static("server-timing");
pub(super) const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The `Vary` value of a response that depends on nothing else.
pub(super) const ACCEPT_ENCODING: &str = "accept-encoding";

/// Writes a line of a head of HTTP/1.1. Inlining copies a literal name without a call to `memcpy`.
#[inline(always)]
pub(super) fn line(to: &mut Vec<u8>, name: &(impl AsRef<[u8]> + ?Sized), value: &[u8]) {
    to.extend_from_slice(name.as_ref());
    to.extend_from_slice(b": ");
    to.extend_from_slice(value);
    to.extend_from_slice(b"\r\n");
}

/// The same with a number.
#[inline(always)]
pub(super) fn number_line(to: &mut Vec<u8>, name: &str, mut value: u64) {
    let (mut digits, mut at) = ([0; 20], 20);
    loop {
        at -= 1;
        digits[at] = b'0' + u8::try_from(value % 10).expect("one digit");
        value /= 10;
        if value == 0 {
            return line(to, name, &digits[at..]);
        }
    }
}
