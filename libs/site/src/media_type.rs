//! The model of media types that uploads, S3, sites and edges share.
//!
//! - [`MediaType`]: a parsed type with its charset
//! - [`canonical`] and [`is_in_range`]: aliases, and ranges such as `image/*`
//! - [`of_extension`]: the type of a file name
//! - [`Format`]: the types that content can have, including those inside a container
//!
//! A type never comes from a viewer's request. An aggregator copies `Accept` into `Content-Type`, and a cache that
//! passed it on could be made to serve an image as a page to every viewer.

mod alias;
mod charset;
mod container;
mod extension;
mod format;
mod markup;
mod signature;

use http::HeaderValue;
use wcdn_types::NamedFile;

use self::markup::{sniff_markup, starts_with_comment};
pub use self::{
    alias::{canonical, is_in_range},
    charset::{EncodingScan, TextEncoding},
    container::directory_range,
    extension::{MPEG_TS, is_misdeclared_text, is_script_name, is_subresource, of_extension},
    format::{Format, UNKNOWN_TYPE},
    signature::of_signature,
};

/// A media type, ready to be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MediaType {
    value: HeaderValue,
    active: bool,
}

/// Bytes at the beginning that decide.
pub const SNIFFED: usize = 512;

/// The same of markup: licences and entities stand before the first tag of many pictures.
pub const MARKUP: usize = 4 << 10;

/// The longest media type that is believed.
const MAX_DECLARED: usize = NamedFile::MAX_MEDIA_TYPE_BYTES;

/// Kinds of which a browser runs nothing, with the exceptions in [`ACTIVE`]. Everything else gets a
/// sandbox, so that a blob cannot act in the name of the host it is served from: what is missing
/// here costs a download, what were missing in a list of dangerous types would cost a hole.
const INERT_KINDS: [&str; 4] = ["image/", "audio/", "video/", "font/"];

/// Single types of which a browser runs nothing.
const INERT: [&str; 13] = [
    "text/plain",
    "text/css",
    "text/csv",
    "text/markdown",
    "application/json",
    "application/octet-stream",
    "application/wasm",
    "application/zip",
    "application/gzip",
    "application/x-tar",
    "application/zstd",
    "application/x-7z-compressed",
    "application/vnd.sqlite3",
];

/// What is of an inert kind and yet may carry script.
const ACTIVE: [&str; 1] = ["image/svg+xml"];

/// Types that clients send when they do not know the type of a file.
const GENERIC: [&str; 9] = [
    "application/octet-stream",
    "application/offset+octet-stream",
    "binary/octet-stream",
    "application/binary",
    "application/unknown",
    "unknown/unknown",
    "application/x-download",
    "application/force-download",
    "application/x-www-form-urlencoded",
];

/// Frequent types in normalized form. They need no allocation per file, and no reference count per response.
const COMMON: [&str; 20] = [
    "application/json",
    "application/octet-stream",
    "application/pdf",
    "application/wasm",
    "audio/mpeg",
    "font/woff2",
    "image/avif",
    "image/gif",
    "image/jpeg",
    "image/png",
    "image/svg+xml",
    "image/webp",
    "text/css; charset=utf-8",
    "text/html; charset=utf-8",
    "text/javascript; charset=utf-8",
    "text/plain; charset=utf-8",
    "video/iso.segment",
    "video/mp2t",
    "video/mp4",
    "video/webm",
];

impl MediaType {
    /// Bytes of no known kind.
    pub const OCTET_STREAM: Self =
        Self { value: HeaderValue::from_static("application/octet-stream"), active: false };

    fn known(name: &'static str) -> Self {
        Self { value: HeaderValue::from_static(name), active: is_active(name) }
    }

    /// A type that somebody stored; `None` if it is not one.
    ///
    /// It is written anew from what was understood: a browser splits the header at commas and takes
    /// the last type it knows, so nothing may pass that was not looked at.
    pub fn declared(text: &str) -> Option<Self> {
        let mut parts = text.split(';').map(str::trim);
        let essence = parts.next()?.to_ascii_lowercase();
        let (kind, subtype) = essence.split_once('/')?;
        if text.len() > MAX_DECLARED || !is_token(kind) || !is_token(subtype) {
            return None;
        }
        let charset = parts.find_map(|parameter| {
            let (name, value) = parameter.split_once('=')?;
            let value = value.trim_matches('"');
            (name.eq_ignore_ascii_case("charset") && is_token(value)).then_some(value)
        });
        let value = match charset {
            Some(charset) => format!("{essence}; charset={charset}"),
            None => essence,
        };
        // Written anew it may be a character longer, and it must be believed again where it is kept.
        if value.len() > MAX_DECLARED {
            return None;
        }
        if let Some(common) = COMMON.into_iter().find(|common| *common == value) {
            return Some(Self::known(common));
        }
        let active = is_active(&value);
        Some(Self { value: HeaderValue::try_from(value).ok()?, active })
    }

    /// The type as text.
    pub fn as_str(&self) -> &str {
        self.value.to_str().unwrap_or("application/octet-stream")
    }

    /// Returns the type without parameters, such as `text/html`.
    pub fn essence(&self) -> &str {
        essence(self.as_str())
    }

    /// Returns the `charset` parameter.
    pub fn charset(&self) -> Option<&str> {
        self.as_str().split_once("; charset=").map(|(_, charset)| charset)
    }

    /// Whether the type carries no information about a file, such as `application/octet-stream`.
    pub fn is_generic(&self) -> bool {
        GENERIC.contains(&self.essence()) || self.essence().starts_with("multipart/")
    }

    /// Whether a charset applies to the type: it is text, or a charset was declared.
    pub fn takes_charset(&self) -> bool {
        let essence = self.essence();
        essence.starts_with("text/")
            || essence == "application/javascript"
            || self.charset().is_some()
    }

    /// Returns the type with the charset that fits a file, or with none. `encoding` describes the whole file.
    pub fn with_charset_for(&self, beginning: &[u8], encoding: TextEncoding) -> Self {
        if !self.takes_charset() {
            return self.clone();
        }
        let beginning = &beginning[..beginning.len().min(MARKUP)];
        let essence = self.essence();
        charset::choose_charset(essence, self.charset(), beginning, encoding)
            .and_then(|charset| Self::declared(&format!("{essence}; charset={charset}")))
            .unwrap_or_else(|| self.without_charset())
    }

    /// Whether the type has the charset UTF-8.
    pub fn asserts_utf8(&self) -> bool {
        // Named hits of binary files call this, so it avoids a search of the whole type.
        let Some((start, charset)) = self.as_bytes().split_last_chunk::<5>() else { return false };
        charset.eq_ignore_ascii_case(b"utf-8") && start.ends_with(b"; charset=")
    }

    /// Returns the type without a charset.
    pub fn without_charset(&self) -> Self {
        match self.charset() {
            Some(_) => Self::declared(self.essence()).unwrap_or(Self::OCTET_STREAM),
            None => self.clone(),
        }
    }

    /// The type as it is sent.
    pub fn as_bytes(&self) -> &[u8] {
        self.value.as_bytes()
    }

    /// The type as a header.
    pub fn header_value(&self) -> HeaderValue {
        self.value.clone()
    }

    /// Whether a browser may run it.
    pub fn is_active(&self) -> bool {
        self.active
    }
}

/// Returns a type without its parameters.
pub fn essence(media: &str) -> &str {
    media.split(';').next().unwrap_or_default().trim()
}

/// Returns whether a lowercase type is HTML, SVG, XML or JavaScript.
pub fn can_run_scripts(media: &str) -> bool {
    let endings = ["/html", "/xml", "+xml", "/xsl", "/javascript", "/x-javascript"];
    endings.iter().any(|ending| essence(media).ends_with(ending))
}

/// Returns whether a lowercase type is an image, audio, video or font that is never text.
pub fn is_binary_type(media: &str) -> bool {
    INERT_KINDS.into_iter().any(|kind| media.starts_with(kind)) && !essence(media).ends_with("+xml")
}

/// Parses a `Content-Encoding` that browsers can decode (RFC 9110 §8.4.1, RFC 7932, RFC 8878). Lists are rejected.
pub fn content_coding(text: &str) -> Option<HeaderValue> {
    let matches = |coding: &&str| coding.eq_ignore_ascii_case(text.trim());
    ["gzip", "br", "zstd", "deflate"].into_iter().find(matches).map(HeaderValue::from_static)
}

fn is_token(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"!#$&-^_.+".contains(&byte))
}

fn is_active(media: &str) -> bool {
    let essence = essence(media).to_ascii_lowercase();
    let is_inert = INERT.contains(&essence.as_str())
        || INERT_KINDS.into_iter().any(|kind| essence.starts_with(kind));
    !is_inert || ACTIVE.contains(&essence.as_str()) || essence.ends_with("+xml")
}

/// What the bytes that begin so are.
///
/// A declared type is taken if it is well formed. Otherwise magic numbers decide, then what a
/// browser would take for a page, then whether it is text at all.
pub fn sniff(beginning: &[u8], declared: Option<&str>) -> MediaType {
    if let Some(media) = declared.and_then(MediaType::declared) {
        return media;
    }
    let beginning = &beginning[..beginning.len().min(MARKUP)];
    // Markup first: it is what must not be missed.
    let commented_page = || starts_with_comment(beginning).then_some("text/html");
    if let Some(name) = sniff_markup(beginning).or_else(commented_page) {
        return MediaType::known(name)
            .with_charset_for(beginning, TextEncoding::detect_from_prefix(beginning));
    }
    let beginning = &beginning[..beginning.len().min(SNIFFED)];
    of_signature(beginning)
        .or_else(|| text(beginning))
        .map_or(MediaType::OCTET_STREAM, MediaType::known)
}

/// Whether the beginning of a file is text in any encoding: it has a byte order mark, or no binary control bytes.
pub fn is_text(beginning: &[u8]) -> bool {
    let is_binary = |byte: &u8| *byte < 0x20 && !b"\t\n\r\x0C\x1B".contains(byte);
    matches!(beginning, [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..]) || !beginning.iter().any(is_binary)
}

/// What a file of a quilt is: as is said of it, else by its name, which is checked with its bytes, else by how it
/// begins.
pub fn of_file(name: &str, beginning: &[u8], declared: Option<&str>) -> MediaType {
    let declared = declared.and_then(MediaType::declared);
    declared.or_else(|| named(name, beginning)).unwrap_or_else(|| sniff(beginning, None))
}

/// The same for a file that is packed, whose bytes tell nothing but that.
pub fn of_packed_file(name: &str, declared: Option<&str>) -> MediaType {
    let declared = declared.and_then(MediaType::declared);
    declared
        .or_else(|| of_extension(name, false).map(MediaType::known))
        .unwrap_or(MediaType::OCTET_STREAM)
}

/// The same for a file whose beginning was looked at before, and seemed to be this.
pub fn of_seen_file(name: &str, seen: &MediaType) -> MediaType {
    let is_text = seen.takes_charset() || seen.essence() == "application/json";
    match of_extension(name, is_text).map(MediaType::known) {
        Some(media) if seen.asserts_utf8() => media.with_charset_for(b"", TextEncoding::Utf8),
        Some(media) => media,
        None => seen.clone(),
    }
}

/// The type that goes with the ending of a name.
fn named(name: &str, beginning: &[u8]) -> Option<MediaType> {
    let beginning = &beginning[..beginning.len().min(MARKUP)];
    let media = MediaType::known(of_extension(name, is_text(beginning))?);
    Some(media.with_charset_for(beginning, TextEncoding::detect_from_prefix(beginning)))
}

/// JSON and plain text; `None` for bytes that are no UTF-8 or have control characters.
fn text(beginning: &[u8]) -> Option<&'static str> {
    let text = match std::str::from_utf8(beginning) {
        Ok(text) => text,
        // The last character may have been cut in two.
        Err(error) if error.error_len().is_none() && error.valid_up_to() > 0 => {
            std::str::from_utf8(&beginning[..error.valid_up_to()]).ok()?
        }
        Err(_) => return None,
    };
    let is_binary =
        |c: char| c.is_ascii_control() && !matches!(c, '\t' | '\n' | '\r' | '\x0C' | '\x1B');
    if text.is_empty() || text.contains(is_binary) {
        return None;
    }
    let trimmed = text.trim_start();
    let is_json = trimmed
        .strip_prefix('{')
        .is_some_and(|rest| rest.trim_start().starts_with(['"', '}']))
        || trimmed.strip_prefix('[').is_some_and(|rest| {
            rest.trim_start().starts_with(|c: char| c.is_ascii_digit() || "{[\"]-tfn".contains(c))
        });
    Some(if is_json { "application/json" } else { "text/plain; charset=utf-8" })
}

#[cfg(test)]
mod tests;
