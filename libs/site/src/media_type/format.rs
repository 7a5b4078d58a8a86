//! The media types that the content of an upload can have.

use super::{
    MARKUP, can_run_scripts, canonical,
    container::Container,
    essence, is_in_range, is_text,
    markup::{self, sniff_markup},
    of_signature, signature, text,
};

/// The type of content that no signature matches.
pub const UNKNOWN_TYPE: &str = "application/octet-stream";

const PLAIN_TEXT: &str = "text/plain";
const MARKDOWN: &str = "text/markdown";

/// The result of inspecting a file's content. Bytes often fit several types: a Word document is also a ZIP archive,
/// and a CSV file is also plain text.
#[derive(Debug, Clone)]
pub struct Format {
    detected: &'static str,
    refined: Option<&'static str>,
    alternative: Option<&'static str>,
    structure: Structure,
}

/// The part of a format that decides which other types it can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Structure {
    /// A format that holds no other.
    Single,
    Text {
        first_byte: u8,
    },
    /// HTML without a document or scripts, with which Markdown can start.
    HtmlFragment,
    /// XML whose root element does not identify a vocabulary.
    Xml,
    Tiff,
    Container(Container),
}

impl Format {
    /// Inspects the first [`MARKUP`] bytes of a file.
    pub fn of(prefix: &[u8]) -> Self {
        Self::with_directory(prefix, None)
    }

    /// Like [`Self::of`], and also inspects the bytes in the file's [`directory_range`](super::directory_range).
    pub fn with_directory(prefix: &[u8], directory: Option<&[u8]>) -> Self {
        let prefix = &prefix[..prefix.len().min(MARKUP)];
        // Markup is checked first, because it must not be missed.
        let detected =
            sniff_markup(prefix).or_else(|| of_signature(prefix)).or_else(|| text(prefix));
        let detected = detected.map_or(UNKNOWN_TYPE, essence);
        let mut format =
            Self { detected, refined: None, alternative: None, structure: Structure::Single };
        if let Some(container) = Container::detect(prefix, directory) {
            format.inspect_container(container);
        } else if detected == "text/html" {
            format.inspect_html(prefix);
        } else if detected == "text/xml" {
            format.inspect_xml(prefix);
        } else if let Some(first_byte) = prefix.trim_ascii_start().first().or(prefix.first())
            && may_be_plain_text(detected, prefix)
        {
            format.inspect_text(prefix, *first_byte);
        } else {
            format.inspect_binary(prefix);
        }
        format
    }

    /// Returns the type that the first bytes indicate, such as `application/zip` for a Word document.
    pub fn detected(&self) -> &'static str {
        self.detected
    }

    /// Returns the most exact type that the content shows.
    pub fn best(&self) -> &'static str {
        self.refined.unwrap_or(self.detected)
    }

    /// Returns the types that the content shows or suggests, best first.
    pub fn types(&self) -> impl Iterator<Item = &'static str> + use<> {
        // The table of signatures calls every Ogg file audio.
        let detected = (self.refined != Some("video/ogg")).then_some(self.detected);
        [self.refined, detected, self.alternative].into_iter().flatten()
    }

    /// Returns whether the content is text without markup or a signature, in any encoding.
    pub fn is_plain_text(&self) -> bool {
        matches!(self.structure, Structure::Text { .. })
            && matches!(self.detected, PLAIN_TEXT | "application/json" | UNKNOWN_TYPE)
    }

    /// Returns whether the content can have a type: it is one of [`Self::types`], or the format can hold it.
    pub fn can_be(&self, media: &str) -> bool {
        let media = essence(media).to_ascii_lowercase();
        let media = canonical(&media);
        let is_held = match self.structure {
            Structure::Single => false,
            Structure::Text { first_byte } => is_text_type(media, first_byte),
            Structure::HtmlFragment => media == MARKDOWN,
            Structure::Xml => media.ends_with("+xml") && !media.starts_with("image/"),
            Structure::Tiff => TIFF_BASED.contains(&media),
            Structure::Container(container) => container.holds(media),
        };
        is_held || self.types().any(|it| is_in_range(media, canonical(it)))
    }

    fn inspect_container(&mut self, container: Container) {
        self.refined = container.inner_type();
        self.alternative = Some(container.outer_type());
        // EPUB and OpenDocument files name their type in the first entry.
        if self.refined.is_some() || self.detected == container.outer_type() {
            self.structure = Structure::Container(container);
        }
    }

    fn inspect_html(&mut self, prefix: &[u8]) {
        if markup::is_passive_fragment(prefix) {
            self.structure = Structure::HtmlFragment;
            self.alternative = markup::has_markdown_syntax(prefix).then_some(MARKDOWN);
        }
    }

    fn inspect_xml(&mut self, prefix: &[u8]) {
        self.alternative = markup::xml_vocabulary(prefix);
        if self.alternative.is_none() {
            self.structure = Structure::Xml;
        }
    }

    fn inspect_text(&mut self, prefix: &[u8], first_byte: u8) {
        self.structure = Structure::Text { first_byte };
        // A table can start with one of these short signatures, but the real formats continue with binary fields.
        if ["MZ", "ID3", "BZh", "CWS", "FWS"].iter().any(|it| prefix.starts_with(it.as_bytes())) {
            self.refined = Some(PLAIN_TEXT);
        }
        let is_vcard = prefix.get(..11).is_some_and(|it| it.eq_ignore_ascii_case(b"BEGIN:VCARD"));
        self.alternative = match prefix {
            _ if self.detected != PLAIN_TEXT => Some(PLAIN_TEXT),
            // JSON with comments or without quotes.
            _ if matches!(first_byte, b'{' | b'[') => Some("application/json"),
            _ if is_vcard => Some("text/vcard"),
            _ if prefix.starts_with(b"solid") => Some("model/stl"),
            _ => None,
        };
    }

    fn inspect_binary(&mut self, prefix: &[u8]) {
        self.refined = match self.detected {
            UNKNOWN_TYPE => signature::identify_unknown(prefix),
            detected => signature::refine(detected, prefix),
        };
        self.alternative = match self.best() {
            UNKNOWN_TYPE => signature::guess_unknown(prefix),
            media => signature::audio_alternative(media, prefix),
        };
        if self.detected == "image/tiff" {
            self.structure = Structure::Tiff;
        }
    }
}

/// Camera formats that are TIFF files.
const TIFF_BASED: [&str; 4] =
    ["image/x-adobe-dng", "image/x-nikon-nef", "image/x-pentax-pef", "image/x-sony-arw"];

/// Returns whether content is text, and not a script or a document format that is written as text.
fn may_be_plain_text(detected: &str, prefix: &[u8]) -> bool {
    is_text(prefix)
        && match detected {
            PLAIN_TEXT | "application/json" | UNKNOWN_TYPE => true,
            _ if can_run_scripts(detected) => false,
            "text/x-shellscript" | "application/postscript" | "application/rtf" => false,
            // The signature is also found in a text that only mentions it.
            "application/pdf" => !prefix.trim_ascii_start().starts_with(b"%PDF"),
            _ => prefix.iter().take(2).all(u8::is_ascii),
        }
}

/// Returns whether text that starts with `first_byte` can have a type.
fn is_text_type(media: &str, first_byte: u8) -> bool {
    const TYPES: [&str; 11] = [
        "application/javascript",
        "application/sql",
        "application/toml",
        "application/vnd.apple.mpegurl",
        "application/x-ndjson",
        "application/x-subrip",
        "application/x-yaml",
        "application/yaml",
        "message/rfc822",
        "model/obj",
        "model/stl",
    ];
    if media.ends_with("/json") || media.ends_with("+json") {
        matches!(first_byte, b'{' | b'[')
    } else if media.ends_with("/xml") || media.ends_with("+xml") {
        first_byte == b'<' && !media.starts_with("image/")
    } else {
        media.starts_with("text/") || TYPES.contains(&media)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::media_type::directory_range;

    #[test]
    fn the_first_bytes_indicate_a_type() {
        let samples: [(&[u8], &str); 14] = [
            (b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR", "image/png"),
            (b"%PDF-1.7\n", "application/pdf"),
            (b"<!DOCTYPE html><p>", "text/html"),
            (b"\xEF\xBB\xBF <script>", "text/html"),
            (b"<?x?><html>", "text/html"),
            (b"<!--x", "text/html"),
            (b"<!-- a --><svg/>", "image/svg+xml"),
            (b"<?xml version='1.0'?><!DOCTYPE svg PUBLIC \"a\"><svg/>", "image/svg+xml"),
            (b"<svg:svg>", "image/svg+xml"),
            (b"<?xml version='1.0'?><a/>", "text/xml"),
            (b"{\"a\": 1}", "application/json"),
            (b"words, and half of one: \xc3", PLAIN_TEXT),
            (b"\x00\x01\x02", UNKNOWN_TYPE),
            (b"", UNKNOWN_TYPE),
        ];
        for (bytes, expected) in samples {
            assert_eq!(Format::of(bytes).detected(), expected, "{}", bytes.escape_ascii());
        }
    }

    /// Bytes that are likely to get past the first checks of each parser.
    fn content() -> impl Strategy<Value = Vec<u8>> {
        let words: [&[u8]; 12] = [
            b"PK\x03\x04",
            b"PK\x01\x02",
            b"PK\x05\x06",
            b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1",
            &[0; 22],
            b"\x06\0\0\0_rels/",
            b"\xFF\xFF\xFF\xFF",
            b"<?xml ?>",
            b"<!--",
            b"<p on",
            b"<!doctype ",
            b"`",
        ];
        let word = prop::sample::select(words.to_vec()).prop_map(<[u8]>::to_vec);
        let part = prop_oneof![word, prop::collection::vec(any::<u8>(), 0..30)];
        prop::collection::vec(part, 0..20).prop_map(|parts| parts.concat())
    }

    proptest! {
        #[test]
        fn any_content_can_have_its_own_types(prefix in content(), directory in content(), length: u64) {
            let format = Format::with_directory(&prefix, Some(&directory));
            prop_assert!(format.types().all(|media| format.can_be(media)));
            prop_assert!(Format::of(&prefix).best().contains('/'));
            let range = directory_range(&prefix, length);
            prop_assert!(range.is_none_or(|it| it.start <= it.end && it.end <= length));
        }
    }
}
