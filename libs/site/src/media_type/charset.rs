//! Which `charset` parameter the bytes of a file allow.

/// The narrowest encoding in which all bytes of a file are valid.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TextEncoding {
    /// Only ASCII bytes.
    #[default]
    Ascii,
    /// Valid UTF-8 with some characters outside ASCII.
    Utf8,
    /// Another encoding, or binary data.
    Other,
}

/// Finds the [`TextEncoding`] of bytes that arrive in chunks.
#[derive(Debug, Default)]
pub struct EncodingScan {
    encoding: TextEncoding,
    /// The start of a character that the last chunk cut off.
    partial: Vec<u8>,
}

impl TextEncoding {
    /// Scans a whole file. Stops at the first chunk that is not UTF-8.
    pub fn of<'a>(chunks: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut scan = EncodingScan::default();
        chunks.into_iter().for_each(|chunk| scan.update(chunk));
        scan.finish()
    }

    /// Scans the beginning of a file, which may end inside a character.
    pub(super) fn detect_from_prefix(beginning: &[u8]) -> Self {
        let mut scan = EncodingScan::default();
        scan.update(beginning);
        scan.encoding
    }
}

impl EncodingScan {
    /// Adds the next chunk.
    pub fn update(&mut self, mut chunk: &[u8]) {
        while !self.partial.is_empty()
            && let Some((byte, rest)) = chunk.split_first()
        {
            let mut character = std::mem::take(&mut self.partial);
            character.push(*byte);
            self.scan_bytes(&character);
            chunk = rest;
        }
        self.scan_bytes(chunk);
    }

    /// Whether further bytes can no longer change the result.
    pub fn is_settled(&self) -> bool {
        self.encoding == TextEncoding::Other
    }

    /// Returns the result for all chunks.
    pub fn finish(self) -> TextEncoding {
        if self.partial.is_empty() { self.encoding } else { TextEncoding::Other }
    }

    fn scan_bytes(&mut self, bytes: &[u8]) {
        if self.is_settled() || bytes.is_ascii() {
            return;
        }
        self.encoding = TextEncoding::Utf8;
        if let Err(error) = std::str::from_utf8(bytes) {
            match error.error_len() {
                None => self.partial = bytes[error.valid_up_to()..].to_vec(),
                Some(_) => self.encoding = TextEncoding::Other,
            }
        }
    }
}

/// Chooses the charset of a text: by its byte order mark, else the declared one unless the bytes contradict it, else
/// UTF-8 if the bytes are that and the document names no other encoding.
pub(super) fn choose_charset<'a>(
    essence: &str,
    declared: Option<&'a str>,
    beginning: &[u8],
    encoding: TextEncoding,
) -> Option<&'a str> {
    let label = declared.unwrap_or_default().to_ascii_lowercase();
    let is_utf8 = encoding != TextEncoding::Other && !beginning.contains(&0);
    let declared_or =
        |same: &str, otherwise| if label == same { declared } else { Some(otherwise) };
    match beginning {
        [0xFF, 0xFE, 0, 0, ..] => return declared_or("utf-32le", "utf-32"),
        [0, 0, 0xFE, 0xFF, ..] => return declared_or("utf-32be", "utf-32"),
        [0xFF, 0xFE, ..] => return declared_or("utf-16le", "utf-16"),
        [0xFE, 0xFF, ..] => return declared_or("utf-16be", "utf-16"),
        [0xEF, 0xBB, 0xBF, ..] => return is_utf8.then_some("utf-8"),
        _ => {}
    }
    match label.as_str() {
        "" => {}
        "utf-8" | "utf8" => return is_utf8.then_some("utf-8"),
        "us-ascii" | "ascii" if encoding != TextEncoding::Ascii => {}
        wide if is_utf8 && (wide.starts_with("utf-16") || wide.starts_with("utf-32")) => {}
        _ => return declared,
    }
    (is_utf8 && !declares_non_utf8_charset(essence, beginning)).then_some("utf-8")
}

/// Whether an HTML, XML or CSS document declares an encoding other than UTF-8. A header would override that.
fn declares_non_utf8_charset(essence: &str, beginning: &[u8]) -> bool {
    if !["text/html", "text/xml", "text/css"].contains(&essence) {
        return false;
    }
    let text = String::from_utf8_lossy(beginning).to_ascii_lowercase();
    let in_xml = text.strip_prefix("<?xml").and_then(|tag| attribute_value(tag, "encoding"));
    let label = match essence {
        "text/css" => text.strip_prefix("@charset \"").and_then(|rest| rest.split('"').next()),
        "text/html" => {
            text.split("<meta").skip(1).find_map(|tag| attribute_value(tag, "charset")).or(in_xml)
        }
        _ => in_xml,
    };
    // A document that is readable as ASCII is not UTF-16, whatever it declares.
    label.is_some_and(|label| !label.starts_with("utf"))
}

/// Returns the value of `name=` within the tag that `tag` continues.
fn attribute_value<'t>(tag: &'t str, name: &str) -> Option<&'t str> {
    let (_, rest) = tag.split('>').next()?.split_once(name)?;
    let value = rest.trim_start().strip_prefix('=')?.trim_start_matches([' ', '"', '\'']);
    value.split([' ', '"', '\'', ';', '/']).next().filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::media_type::MediaType;

    #[test]
    fn no_charset_is_asserted_that_the_bytes_contradict() {
        let http_equiv = b"<META http-equiv=Content-Type content='text/html; charset=ISO-2022-JP'>";
        let cases: [(&str, &[u8], Option<&str>); 17] = [
            ("text/html", "café".as_bytes(), Some("utf-8")),
            ("text/html", b"caf\xE9", None),
            ("text/html; charset=UTF-8", b"caf\xE9", None),
            ("text/html; charset=iso-8859-1", b"caf\xE9", Some("iso-8859-1")),
            ("text/html; charset=iso-8859-1", b"cafe", Some("iso-8859-1")),
            ("text/html; charset=iso-8859-1", "\u{feff}café".as_bytes(), Some("utf-8")),
            ("text/html", b"<meta name=a><meta charset=\"latin1\">", None),
            ("text/html", http_equiv, None),
            ("text/html", b"<meta charset=utf-8>", Some("utf-8")),
            ("text/xml", b"<?xml version='1.0' encoding='ISO-8859-1'?><a/>", None),
            ("text/css", b"@charset \"shift_jis\";", None),
            ("text/csv; charset=utf-8", b"\xFF\xFEa\0", Some("utf-16")),
            ("text/csv; charset=utf-16be", b"\xFE\xFF\0a", Some("utf-16be")),
            ("text/csv", b"a\0b\0", None),
            ("text/csv; charset=utf-16", b"ab", Some("utf-8")),
            ("text/csv; charset=us-ascii", "café".as_bytes(), Some("utf-8")),
            ("application/json", b"{}", None),
        ];
        for (declared, bytes, expected) in cases {
            let media = MediaType::declared(declared).unwrap();
            let media = media.with_charset_for(bytes, TextEncoding::of([bytes]));
            assert_eq!(media.charset(), expected, "{declared} {}", bytes.escape_ascii());
        }
    }

    proptest! {
        #[test]
        fn the_encoding_does_not_depend_on_the_chunks(
            text in "\\PC{0,8}",
            tail in prop::collection::vec(any::<u8>(), 0..3),
            size in 1usize..6,
        ) {
            let bytes = [text.as_bytes(), &tail].concat();
            let expected = match std::str::from_utf8(&bytes) {
                Ok(text) if text.is_ascii() => TextEncoding::Ascii,
                Ok(_) => TextEncoding::Utf8,
                Err(_) => TextEncoding::Other,
            };
            prop_assert_eq!(TextEncoding::of(bytes.chunks(size)), expected);
        }
    }
}
