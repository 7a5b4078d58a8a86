//! Serializes the lines of an HTTP/1.1 response head.

use http::StatusCode;

/// Appends the status line.
#[inline]
pub fn write_status_line(head: &mut Vec<u8>, status: StatusCode) {
    if status == StatusCode::OK {
        return head.extend_from_slice(b"HTTP/1.1 200 OK\r\n");
    }
    head.extend_from_slice(b"HTTP/1.1 ");
    head.extend_from_slice(status.as_str().as_bytes());
    head.push(b' ');
    head.extend_from_slice(status.canonical_reason().unwrap_or_default().as_bytes());
    head.extend_from_slice(b"\r\n");
}

/// Appends a header line. Inlining copies a literal name without a call to `memcpy`.
#[inline(always)]
pub fn write_header(head: &mut Vec<u8>, name: &(impl AsRef<[u8]> + ?Sized), value: &[u8]) {
    head.extend_from_slice(name.as_ref());
    head.extend_from_slice(b": ");
    head.extend_from_slice(value);
    head.extend_from_slice(b"\r\n");
}

/// Appends a header line with a decimal value.
#[inline(always)]
pub fn write_number_header(head: &mut Vec<u8>, name: &str, mut value: u64) {
    let mut digits = [0; 20];
    let mut at = 20;
    loop {
        at -= 1;
        digits[at] = b'0' + u8::try_from(value % 10).expect("one digit");
        value /= 10;
        if value == 0 {
            return write_header(head, name, &digits[at..]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_written_in_decimal() {
        for number in [0, 7, 10, 1_234_567_890, u64::MAX] {
            let mut text = Vec::new();
            write_number_header(&mut text, "content-length", number);
            assert_eq!(text, format!("content-length: {number}\r\n").into_bytes());
        }
    }
}
