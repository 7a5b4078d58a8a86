//! Decoding of text from editors, spreadsheets and shells: UTF-8 or UTF-16, with any line endings and stray quotes.
//!
//! All inputs use it: lists, configuration, key files and request bodies.

use std::{borrow::Cow, fmt::Write as _, mem};

/// Error for bytes that are not valid UTF-8 or UTF-16.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not valid UTF-8 or UTF-16; save the file as UTF-8")]
pub struct NotText {
    /// Line number, starting at 1.
    pub line: usize,
}

/// A text encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TextEncoding {
    Utf8,
    Utf16Le,
    Utf16Be,
}

/// Length of the longest byte order mark: the bytes needed to detect the encoding.
const MAX_BOM_LEN: usize = 3;

/// Decodes a text, removing the byte order mark and normalizing line endings to `\n`.
///
/// # Errors
/// [`NotText`] for other encodings such as Windows-1252, which cannot be detected reliably.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let line = |before: &[u8]| 1 + before.iter().filter(|byte| **byte == b'\n').count();
    let (encoding, bom_len) = TextEncoding::detect(bytes);
    let body = bytes.get(bom_len..).unwrap_or_default();
    let text = match encoding {
        TextEncoding::Utf8 => std::str::from_utf8(body).map(Cow::Borrowed),
        TextEncoding::Utf16Le | TextEncoding::Utf16Be => {
            let mut decoder = Utf8Transcoder { encoding: Some(encoding), buffer: body.to_vec() };
            let mut text = decoder.decode_utf16(encoding);
            text.extend(decoder.flush_remaining());
            let validity = std::str::from_utf8(&text).map_err(|error| error.valid_up_to());
            match validity {
                Ok(_) => Ok(Cow::Owned(String::from_utf8(text).expect("it was just looked at"))),
                Err(at) => return Err(NotText { line: line(text.get(..at).unwrap_or_default()) }),
            }
        }
    };
    let to_error = |error: std::str::Utf8Error| NotText {
        line: line(body.get(..error.valid_up_to()).unwrap_or_default()),
    };
    let text = text.map_err(to_error)?;
    let is_plain = !text.contains('\r');
    Ok(if is_plain { text } else { text.replace("\r\n", "\n").replace('\r', "\n").into() })
}

/// Trims the whitespace, quotes and invisible characters that copying and pasting adds.
///
/// Use it only for values that cannot start or end with those, such as IDs and URLs.
pub fn trim_pasted_text(text: &str) -> &str {
    let is_trimmed = |c: char| {
        c.is_whitespace()
            || is_invisible(c)
            || matches!(c, '"' | '\'' | '`' | '<' | '>' | '“' | '”' | '„' | '‘' | '’' | '«' | '»')
    };
    text.trim_matches(is_trimmed)
}

#[doc(hidden)]
#[deprecated(note = "renamed to `trim_pasted_text`")]
pub fn bare(text: &str) -> &str {
    trim_pasted_text(text)
}

/// Prefixes a quote to each part that a spreadsheet would run as a formula. Parts start at every possible cell
/// boundary, because some locales split at semicolons whatever the file's format. [`unescape_spreadsheet_formulas`] reverses this.
pub fn escape_spreadsheet_formulas(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for part in split_cells(text) {
        if is_formula(part) {
            safe.push('\'');
        }
        safe.push_str(part);
    }
    safe
}

#[doc(hidden)]
#[deprecated(note = "renamed to `escape_spreadsheet_formulas`")]
pub fn without_formulas(text: &str) -> String {
    escape_spreadsheet_formulas(text)
}

/// Reverses [`escape_spreadsheet_formulas`].
pub fn unescape_spreadsheet_formulas(safe: &str) -> String {
    let original = |part| match str::strip_prefix(part, '\'') {
        Some(original) if is_formula(original) => original,
        _ => part,
    };
    split_cells(safe).map(original).collect()
}

#[doc(hidden)]
#[deprecated(note = "renamed to `unescape_spreadsheet_formulas`")]
pub fn with_formulas(safe: &str) -> String {
    unescape_spreadsheet_formulas(safe)
}

/// Splits a text wherever a spreadsheet might start a cell.
fn split_cells(text: &str) -> impl Iterator<Item = &str> {
    text.split_inclusive([';', '\t', '\r', '\n'])
}

/// Returns whether a spreadsheet could treat `part` as a formula, ignoring leading quotes.
fn is_formula(part: &str) -> bool {
    const FORMULAS: [char; 10] =
        ['=', '+', '-', '@', '\t', '\r', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}'];
    part.trim_start_matches([' ', '"', '\'', '\u{a0}']).starts_with(FORMULAS)
}

/// Escapes the characters in JSON that control a terminal, change text direction or are invisible.
pub fn visible_json(json: String) -> String {
    if json.bytes().all(|byte| byte < 0x7f) {
        return json;
    }
    let mut visible = String::with_capacity(json.len() + 16);
    for c in json.chars() {
        if c.is_control() || is_invisible(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                write!(visible, "\\u{unit:04x}").expect("writing to a string succeeds");
            }
        } else {
            visible.push(c);
        }
    }
    visible
}

/// Returns whether `c` is a zero-width or bidirectional control character (UAX #9).
pub fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\u{ad}'
            | '\u{34f}'
            | '\u{61c}'
            | '\u{115f}'..='\u{1160}'
            | '\u{17b4}'..='\u{17b5}'
            | '\u{180b}'..='\u{180f}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{feff}'
            | '\u{ffa0}'
            | '\u{fff9}'..='\u{fffb}'
            | '\u{e0000}'..='\u{e0fff}'
    )
}

impl TextEncoding {
    /// Detects the encoding, and returns it with the length of the byte order mark. Without a mark, UTF-16 is
    /// recognized by the zero byte in a Latin character.
    fn detect(bytes: &[u8]) -> (Self, usize) {
        match bytes {
            [0xef, 0xbb, 0xbf, ..] => (Self::Utf8, 3),
            [0xff, 0xfe, ..] => (Self::Utf16Le, 2),
            [0xfe, 0xff, ..] => (Self::Utf16Be, 2),
            [first, 0, ..] if *first != 0 => (Self::Utf16Le, 0),
            [0, second, ..] if *second != 0 => (Self::Utf16Be, 0),
            _ => (Self::Utf8, 0),
        }
    }
}

/// A streaming decoder that converts text to UTF-8.
#[derive(Debug, Default)]
pub(crate) struct Utf8Transcoder {
    /// The encoding, once the first bytes have arrived.
    encoding: Option<TextEncoding>,
    /// Buffered input: the first bytes, or an incomplete UTF-16 character.
    buffer: Vec<u8>,
}

impl Utf8Transcoder {
    /// Decodes as much of the input as possible. Invalid input stays invalid: it becomes a byte that is illegal in
    /// UTF-8.
    pub(crate) fn push<'a>(&mut self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        match self.encoding {
            Some(TextEncoding::Utf8) => Cow::Borrowed(bytes),
            Some(encoding) => {
                self.buffer.extend_from_slice(bytes);
                self.decode_utf16(encoding).into()
            }
            None => {
                self.buffer.extend_from_slice(bytes);
                if self.buffer.len() < MAX_BOM_LEN {
                    Cow::default()
                } else {
                    self.detect_encoding_and_decode().into()
                }
            }
        }
    }

    /// Flushes the remaining input.
    pub(crate) fn flush_remaining(&mut self) -> Vec<u8> {
        let mut rest =
            if self.encoding.is_none() { self.detect_encoding_and_decode() } else { Vec::new() };
        // An incomplete character.
        rest.extend(self.buffer.drain(..).take(1).map(|_| 0xff));
        rest
    }

    fn detect_encoding_and_decode(&mut self) -> Vec<u8> {
        let (encoding, bom_len) = TextEncoding::detect(&self.buffer);
        self.encoding = Some(encoding);
        self.buffer.drain(..bom_len);
        if encoding == TextEncoding::Utf8 {
            mem::take(&mut self.buffer)
        } else {
            self.decode_utf16(encoding)
        }
    }

    fn decode_utf16(&mut self, encoding: TextEncoding) -> Vec<u8> {
        let (pairs, odd) = self.buffer.as_chunks::<2>();
        let unit = |pair: &[u8; 2]| match encoding {
            TextEncoding::Utf16Be => u16::from_be_bytes(*pair),
            _ => u16::from_le_bytes(*pair),
        };
        // Keep a trailing high surrogate, whose pair may still arrive.
        let has_lone_surrogate =
            pairs.last().is_some_and(|pair| (0xd800..0xdc00).contains(&unit(pair)));
        let whole = pairs.get(..pairs.len() - usize::from(has_lone_surrogate)).unwrap_or_default();
        let mut text = Vec::with_capacity(whole.len());
        for read in char::decode_utf16(whole.iter().map(unit)) {
            match read {
                Ok(c) => text.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
                Err(_unpaired) => text.push(0xff),
            }
        }
        let remaining = odd.len() + 2 * usize::from(has_lone_surrogate);
        self.buffer.drain(..self.buffer.len() - remaining);
        text
    }
}

/// Appends a CSV field, quoted as RFC 4180 requires and with spreadsheet formulas neutralized.
pub fn push_csv_field(lines: &mut String, text: &str) {
    let safe = escape_spreadsheet_formulas(text);
    if safe == text && !text.contains(['"', ',', ';', '\t', '\r', '\n']) {
        lines.push_str(text);
        return;
    }
    lines.push('"');
    lines.push_str(&safe.replace('"', "\"\""));
    lines.push('"');
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    proptest! {
        #[test]
        fn a_text_is_the_same_however_it_was_saved(text in "[a-z]{2}[^\r\u{feff}\0]{0,20}") {
            let marked = format!("\u{feff}{text}");
            let windows = text.replace('\n', "\r\n");
            let old = text.replace('\n', "\r");
            let saved = [
                text.clone().into_bytes(),
                marked.clone().into_bytes(),
                windows.clone().into_bytes(),
                old.into_bytes(),
                utf16(&marked, u16::to_le_bytes),
                utf16(&marked, u16::to_be_bytes),
                utf16(&windows, u16::to_le_bytes),
                utf16(&windows, u16::to_be_bytes),
            ];
            for bytes in saved {
                let read = super::text(&bytes);
                prop_assert_eq!(read.as_deref(), Ok(text.as_str()), "{:x?}", bytes);
            }
        }

        #[test]
        fn spreadsheet_formula_escaping_round_trips(text in "([=+@a;\t\n '\"-]|\\PC){0,12}") {
            let safe = escape_spreadsheet_formulas(&text);
            let is_formula = |cell: &str| cell.starts_with(['=', '+', '-', '@']);
            prop_assert!(!safe.split(';').any(is_formula), "{}", safe);
            prop_assert_eq!(unescape_spreadsheet_formulas(&safe), text);
        }

        #[test]
        fn chunked_transcoding_matches_whole_input(bytes: Vec<u8>, cut: prop::sample::Index) {
            let mut whole = Utf8Transcoder::default();
            let mut expected = whole.push(&bytes).into_owned();
            expected.extend(whole.flush_remaining());
            let (one, other) = bytes.split_at(cut.index(bytes.len() + 1));
            let mut parts = Utf8Transcoder::default();
            let mut read = parts.push(one).into_owned();
            read.extend_from_slice(&parts.push(other));
            read.extend(parts.flush_remaining());
            prop_assert_eq!(read, expected);
        }
    }

    #[test]
    fn invalid_text_is_reported_with_its_line() {
        assert_eq!(text(b"one\ntwo\nGrund: Verf\xfcgung"), Err(NotText { line: 3 }));
        assert_eq!(text(b"\xff\xfea\0\n\0\x00\xd8"), Err(NotText { line: 2 }), "half a character");
        assert_eq!(text(b"").as_deref(), Ok(""));
    }

    #[test]
    fn json_escapes_terminal_controls_and_round_trips() {
        let text = "a\u{9b}31m\u{202e}b\u{e0001}é日本";
        let json = visible_json(serde_json::to_string(text).unwrap());
        assert_eq!(json, r#""a\u009b31m\u202eb\udb40\udc01é日本""#);
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }

    #[test]
    fn surrounding_quotes_and_whitespace_are_trimmed() {
        for written in ["a-b", " a-b\u{a0}", "\"a-b\"", "'a-b", "„a-b“", "\u{feff}<a-b>\u{200b}\t"]
        {
            assert_eq!(trim_pasted_text(written), "a-b", "{written:?}");
        }
    }
}
