//! Escaping of data that is written to a terminal.

use std::{
    fmt::Write as _,
    io::{self, Write},
    mem,
};

use wcdn_proto::written::is_invisible;

/// A writer that replaces control, bidirectional and invisible characters with JSON's `\uXXXX`. Line ends and tabs pass.
#[derive(Debug)]
pub(super) struct EscapingWriter<W: Write> {
    inner: W,
    /// The start of a character or line end that the next write may complete.
    pending: Vec<u8>,
}

impl<W: Write> EscapingWriter<W> {
    pub(super) fn new(inner: W) -> Self {
        Self { inner, pending: Vec::new() }
    }

    fn emit(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut escaped = String::with_capacity(bytes.len());
        for c in String::from_utf8_lossy(bytes).replace("\r\n", "\n").chars() {
            if c.is_control() && !matches!(c, '\n' | '\t') || is_invisible(c) {
                for unit in c.encode_utf16(&mut [0; 2]) {
                    write!(escaped, "\\u{unit:04x}").expect("writing to a string succeeds");
                }
            } else {
                escaped.push(c);
            }
        }
        self.inner.write_all(escaped.as_bytes())
    }
}

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut ready = mem::take(&mut self.pending);
        ready.extend_from_slice(bytes);
        let incomplete = match ready.ends_with(b"\r") {
            true => 1,
            false => ready.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len()),
        };
        self.pending = ready.split_off(ready.len() - incomplete);
        self.emit(&ready).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<W: Write> Drop for EscapingWriter<W> {
    fn drop(&mut self) {
        let pending = mem::take(&mut self.pending);
        drop(self.emit(&pending).and_then(|()| self.inner.flush()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controls_are_escaped_wherever_the_writes_split_them() {
        let text = "é\u{1b}[2J\u{9b}\u{202e}\u{e0041}\ta\rb\r\n日本\r";
        for size in 1..=text.len() {
            let mut written = Vec::new();
            let mut escaper = EscapingWriter::new(&mut written);
            for part in text.as_bytes().chunks(size) {
                escaper.write_all(part).unwrap();
            }
            drop(escaper);
            let expected = "é\\u001b[2J\\u009b\\u202e\\udb40\\udc41\ta\\u000db\n日本\\u000d";
            assert_eq!(String::from_utf8(written).unwrap(), expected, "{size}");
        }
    }
}
