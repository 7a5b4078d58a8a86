//! A writer for response documents.

use std::fmt::{self, Display, Write};

use jiff::{Timestamp, fmt::temporal::DateTimePrinter};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use wcdn_store::s3::model::ObjectChecksum;

/// The start of every response document.
pub(crate) const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

const NAMESPACE: &str = "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"";

/// The bytes that `encoding-type=url` escapes. They include "+", which clients decode as a space.
const URL_ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'/');

const TIME_FORMAT: DateTimePrinter = DateTimePrinter::new().precision(Some(3));

/// How a listing writes keys, prefixes, delimiters and markers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyEncoding {
    Plain,
    Url,
}

/// A response document. It is always well-formed: text is escaped, and open elements are closed at the end.
#[derive(Debug)]
pub(crate) struct XmlWriter {
    output: String,
    open: Vec<&'static str>,
}

impl XmlWriter {
    /// Starts a document whose root element is in S3's namespace.
    pub(crate) fn new(root: &'static str) -> Self {
        let mut writer = Self { output: DECLARATION.to_owned(), open: Vec::new() };
        writer.open_with(root, NAMESPACE);
        writer
    }

    /// Starts a document without a namespace, which is how clients expect errors.
    pub(crate) fn without_namespace(root: &'static str) -> Self {
        let mut writer = Self { output: DECLARATION.to_owned(), open: Vec::new() };
        writer.open(root);
        writer
    }

    /// Starts an element.
    pub(crate) fn open(&mut self, name: &'static str) -> &mut Self {
        self.output.extend(["<", name, ">"]);
        self.open.push(name);
        self
    }

    /// Starts an element with constant attributes.
    pub(crate) fn open_with(&mut self, name: &'static str, attributes: &'static str) -> &mut Self {
        self.output.extend(["<", name, " ", attributes, ">"]);
        self.open.push(name);
        self
    }

    /// Ends the innermost open element.
    pub(crate) fn close(&mut self) -> &mut Self {
        if let Some(name) = self.open.pop() {
            self.output.extend(["</", name, ">"]);
        }
        self
    }

    /// Appends text to the innermost open element.
    pub(crate) fn text(&mut self, text: impl Display) -> &mut Self {
        write!(Escaper(&mut self.output), "{text}").expect("writing to a string succeeds");
        self
    }

    /// Writes an element that contains only text, a number or a boolean.
    pub(crate) fn element(&mut self, name: &'static str, value: impl Display) -> &mut Self {
        self.open(name).text(value).close()
    }

    /// Writes an element if there is a value.
    pub(crate) fn optional(
        &mut self,
        name: &'static str,
        value: Option<impl Display>,
    ) -> &mut Self {
        match value {
            Some(value) => self.element(name, value),
            None => self,
        }
    }

    /// Writes a key, a prefix, a delimiter or a marker of a listing.
    pub(crate) fn key(
        &mut self,
        name: &'static str,
        key: &str,
        encoding: KeyEncoding,
    ) -> &mut Self {
        match encoding {
            KeyEncoding::Plain => self.element(name, key),
            KeyEncoding::Url => self.element(name, utf8_percent_encode(key, URL_ESCAPED)),
        }
    }

    /// Writes `EncodingType` if keys are URL-encoded.
    pub(crate) fn encoding_type(&mut self, encoding: KeyEncoding) -> &mut Self {
        self.optional("EncodingType", (encoding == KeyEncoding::Url).then_some("url"))
    }

    /// Writes a Unix time in milliseconds as ISO 8601.
    pub(crate) fn time(&mut self, name: &'static str, unix_ms: u64) -> &mut Self {
        let time = i64::try_from(unix_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        self.open(name);
        TIME_FORMAT
            .print_timestamp(&time.unwrap_or(Timestamp::MAX), &mut self.output)
            .expect("writing to a string succeeds");
        self.close()
    }

    /// Writes `ETag`, adding the quotes.
    pub(crate) fn etag(&mut self, etag: &str) -> &mut Self {
        self.element("ETag", format_args!("\"{etag}\""))
    }

    /// Writes a checksum, such as `ChecksumCRC32`, if there is one.
    pub(crate) fn checksum(&mut self, checksum: Option<&ObjectChecksum>) -> &mut Self {
        if let Some(ObjectChecksum { algorithm, value }) = checksum {
            self.output.extend(["<Checksum", algorithm.name(), ">"]);
            self.text(value);
            self.output.extend(["</Checksum", algorithm.name(), ">"]);
        }
        self
    }

    /// Writes an element such as `Owner` or `Initiator`. The name of a vault's owner is both the ID and the display name.
    pub(crate) fn owner(&mut self, name: &'static str, owner: &str) -> &mut Self {
        self.open(name).element("ID", owner).element("DisplayName", owner).close()
    }

    /// Closes all open elements and returns the document.
    pub(crate) fn finish(mut self) -> String {
        while !self.open.is_empty() {
            self.close();
        }
        self.output
    }
}

/// Appends escaped text. Characters that XML 1.0 cannot represent become U+FFFD.
struct Escaper<'a>(&'a mut String);

impl Write for Escaper<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        // U+FFFE and U+FFFF start with the byte 0xEF.
        let is_special = |byte: u8| matches!(byte, ..0x20 | b'<' | b'>' | b'&' | 0xEF);
        if !text.bytes().any(is_special) {
            self.0.push_str(text);
            return Ok(());
        }
        for character in text.chars() {
            match character {
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '&' => self.0.push_str("&amp;"),
                // Parsers turn a literal carriage return into a line feed.
                '\r' => self.0.push_str("&#13;"),
                '\t' | '\n' => self.0.push(character),
                ..' ' | '\u{fffe}' | '\u{ffff}' => self.0.push(char::REPLACEMENT_CHARACTER),
                _ => self.0.push(character),
            }
        }
        Ok(())
    }
}
