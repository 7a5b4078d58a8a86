//! The media type of an upload, and whether `uploads.allow` and `uploads.deny` accept it.

use wcdn_config::{MediaRange, Uploads};
use wcdn_site::media_type::{
    MediaType, TextEncoding, is_misdeclared_text, is_text, of_extension, of_signature,
};
use wcdn_store::files::media_type;

use crate::refusal::Refusal;

/// The configured allow and deny lists of media types.
#[derive(Debug)]
pub(super) struct MediaRules {
    allow: Vec<MediaRange>,
    deny: Vec<MediaRange>,
}

/// Number of leading bytes used to detect the type. Many SVG images have licences and comments before their first tag.
pub(super) const SNIFF_LEN: usize = 4 << 10;

/// The type of an accepted upload, before its charset is checked against all of its bytes.
#[derive(Debug)]
pub(super) struct DetectedType {
    media: MediaType,
    /// The type that the first bytes indicate. `None` if `media` must not follow a rename.
    sniffed: Option<MediaType>,
    /// Whether the bytes are compressed, and so cannot confirm a charset.
    is_encoded: bool,
}

const BINARY_MEDIA_TYPE: &str = "application/octet-stream";
const TEXT_PLAIN: &str = "text/plain; charset=utf-8";
const APPLICATION_JSON: &str = "application/json";

/// First elements that make browsers treat text as HTML (WHATWG MIME Sniffing §7.1).
const HTML_TAGS: [&str; 15] = [
    "html", "head", "script", "iframe", "h1", "div", "font", "table", "a", "style", "title", "b",
    "body", "br", "p",
];

impl MediaRules {
    pub(super) fn new(config: &Uploads) -> Self {
        Self { allow: config.allow.clone(), deny: config.deny.clone() }
    }

    /// Chooses the type of a file: the declared one, else that of its extension, else that of its first bytes.
    ///
    /// The rules always apply to the bytes. A declared type or an extension cannot make them pass, and is skipped if
    /// the rules exclude it.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(super) fn choose_type(
        &self,
        prefix: &[u8],
        declared: &str,
        name: &str,
    ) -> Result<DetectedType, Refusal> {
        let prefix = &prefix[..prefix.len().min(SNIFF_LEN)];
        let (detected, is_text) = (sniff(prefix), is_text(prefix));
        let declared = MediaType::declared(declared).filter(|media| {
            !(media.is_generic() || is_text && is_misdeclared_text(name, media.essence()))
        });
        let by_name = of_extension(name, is_text).and_then(MediaType::declared);
        // The bytes of plain text do not show which kind of text it is.
        let is_plain = prefix.is_empty() || [TEXT_PLAIN, APPLICATION_JSON].contains(&detected);
        let kind = |media: &&MediaType| is_plain && is_kind_of_text(media.essence());
        let allowed_by_name = by_name.as_ref().filter(|it| self.permits(it.as_str()));
        let checked = declared.as_ref().filter(kind).or(allowed_by_name.filter(kind));
        let checked = checked.map_or(detected, MediaType::as_str);
        if self.denies(detected) || !self.permits(checked) {
            let media = if self.denies(detected) { detected } else { checked };
            return Err(Refusal::MediaRefused { media: media.to_owned() });
        }
        self.check_type_for_name(if declared.is_some() { checked } else { detected }, name)?;
        if let Some(media) = declared.clone().filter(|media| self.permits(media.as_str())) {
            return Ok(DetectedType { media, sniffed: None, is_encoded: false });
        }
        let parse = |text: &str| {
            MediaType::declared(text).unwrap_or(MediaType::OCTET_STREAM).without_charset()
        };
        let media = allowed_by_name.cloned();
        let named = media_type::for_name(detected, name);
        let media =
            media.unwrap_or_else(|| parse(if self.permits(&named) { &named } else { detected }));
        // A rename must not turn a file into a kind of text that the rules exclude.
        let sniffed = (!is_text || self.permits(TEXT_PLAIN)).then(|| parse(detected));
        Ok(DetectedType { media, sniffed, is_encoded: false })
    }

    fn denies(&self, media: &str) -> bool {
        matches_any_media_range(&self.deny, media)
    }

    fn permits(&self, media: &str) -> bool {
        let is_allowed = self.allow.is_empty() || matches_any_media_range(&self.allow, media);
        is_allowed && !self.denies(media)
    }

    /// Checks a rename of a version with the stored type `media`. It must not change the served type to an excluded one.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(super) fn check_renamed_type(
        &self,
        media: &str,
        from: &str,
        to: &str,
    ) -> Result<(), Refusal> {
        self.check_type_for_name(media, to)?;
        let served = media_type::for_name(media, to);
        // An imported file may have no type.
        let is_changed = !served.is_empty() && served != media_type::for_name(media, from);
        if is_changed && !self.permits(&served) {
            return Err(Refusal::MediaRefused { media: served });
        }
        Ok(())
    }

    /// Checks that content of type `media` may have this name, which can change the type it is served as.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    fn check_type_for_name(&self, media: &str, name: &str) -> Result<(), Refusal> {
        let media = media_type::for_name(media, name);
        if self.denies(&media) { Err(Refusal::MediaRefused { media }) } else { Ok(()) }
    }
}

impl DetectedType {
    /// Prevents promotion of a generic `declared` type to HTML or SVG, unless `name` has the matching extension. Many form libraries
    /// declare that type for every file.
    pub(super) fn without_promotion(self, declared: &str, name: Option<&str>) -> Self {
        let is_markup = |essence: &str| essence == "text/html" || essence.ends_with("xml");
        let by_name = name.and_then(|name| of_extension(name, true));
        match MediaType::declared(declared).is_some_and(|it| it.is_generic()) {
            true if is_markup(self.media.essence()) && !by_name.is_some_and(is_markup) => {
                Self { media: MediaType::OCTET_STREAM, sniffed: None, ..self }
            }
            true if name.is_none() => Self { sniffed: None, ..self },
            _ => self,
        }
    }

    pub(super) fn encoded(self, is_encoded: bool) -> Self {
        Self { is_encoded, ..self }
    }

    /// Whether [`Self::media_type_to_store`] depends on the encoding of the whole file.
    pub(super) fn needs_text_encoding(&self) -> bool {
        let is_text = |media: &MediaType| is_kind_of_text(media.essence());
        self.media.takes_charset() || self.sniffed.as_ref().is_some_and(is_text)
    }

    /// Returns the value to store for a version called `name`. See [`media_type::for_name`].
    pub(super) fn media_type_to_store(
        &self,
        prefix: &[u8],
        encoding: TextEncoding,
        name: &str,
    ) -> String {
        let media = if self.is_encoded {
            self.media.clone()
        } else {
            self.media.with_charset_for(prefix, encoding)
        };
        if self.sniffed.is_none() && !name.is_empty() {
            return media_type::to_final_type(media.as_str());
        }
        // A type that comes from the extension is not stored if possible, so that it follows a rename.
        let from_bytes = self.sniffed.iter().flat_map(|sniffed| {
            let plain = media.as_str().replacen(media.essence(), "text/plain", 1);
            let sniffed = sniffed.with_charset_for(prefix, encoding).as_str().to_owned();
            [sniffed].into_iter().chain(is_text(prefix).then_some(plain))
        });
        let mut candidates =
            from_bytes.filter(|it| media_type::for_name(it, name) == media.as_str());
        candidates.next().unwrap_or_else(|| media_type::to_exact_type(media.as_str(), name))
    }
}

/// Whether one of the ranges matches a type. WOFF fonts also match by their name from before RFC 8081.
fn matches_any_media_range(ranges: &[MediaRange], media: &str) -> bool {
    let is_woff = matches!(media.split(';').next(), Some("font/woff" | "font/woff2"));
    ranges
        .iter()
        .any(|range| range.matches(media) || is_woff && range.matches("application/font-woff"))
}

fn is_kind_of_text(essence: &str) -> bool {
    essence.starts_with("text/")
        || essence.ends_with("+json")
        || [APPLICATION_JSON, "application/javascript"].contains(&essence)
}

/// Detects the media type from the first bytes. Markup is checked first, because it must not be missed.
pub(super) fn sniff(prefix: &[u8]) -> &'static str {
    let prefix = &prefix[..prefix.len().min(SNIFF_LEN)];
    if let Some(detected) = sniff_markup(prefix) {
        return detected;
    }
    if let Some(detected) = of_signature(prefix) {
        return detected;
    }
    let text = match std::str::from_utf8(prefix) {
        Ok(text) => text,
        // The last character may have been truncated.
        Err(error) if error.error_len().is_none() => {
            std::str::from_utf8(&prefix[..error.valid_up_to()]).unwrap_or_default()
        }
        Err(_) => return BINARY_MEDIA_TYPE,
    };
    let is_binary = |c: char| c.is_ascii_control() && !"\t\n\r\x0C\x1B".contains(c);
    if text.is_empty() || text.contains(is_binary) {
        return BINARY_MEDIA_TYPE;
    }
    if text.trim_start().starts_with(['{', '[']) { APPLICATION_JSON } else { TEXT_PLAIN }
}

/// Detects SVG, XML or HTML from the first element.
fn sniff_markup(prefix: &[u8]) -> Option<&'static str> {
    let text = prefix.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(prefix).trim_ascii_start();
    let is_xml = text.get(..5).is_some_and(|start| start.eq_ignore_ascii_case(b"<?xml"));
    let name = match first_element(text) {
        Some(name) => String::from_utf8_lossy(name).to_ascii_lowercase(),
        // The leading comment does not end within these bytes. Browsers treat that as HTML too.
        None if text.starts_with(b"<!--") => "html".to_owned(),
        None => String::new(),
    };
    let local = name.rsplit(':').next().unwrap_or_default();
    match local {
        "svg" => Some("image/svg+xml"),
        _ if is_xml => Some("text/xml; charset=utf-8"),
        _ if HTML_TAGS.contains(&name.as_str()) => Some("text/html; charset=utf-8"),
        _ => None,
    }
}

/// Returns the name of the first element, or the one that a `DOCTYPE` declares.
fn first_element(mut text: &[u8]) -> Option<&[u8]> {
    loop {
        text = text.trim_ascii_start().strip_prefix(b"<")?;
        if let Some(comment) = text.strip_prefix(b"!--") {
            text = skip_past(comment, b"-->")?;
        } else if text.starts_with(b"?") {
            text = skip_past(text, b"?>")?;
        } else {
            let is_doctype = text.get(..8).is_some_and(|it| it.eq_ignore_ascii_case(b"!doctype"));
            let name = if is_doctype { text[8..].trim_ascii_start() } else { text };
            let is_end = |byte: &u8| byte.is_ascii_whitespace() || b"/>[<".contains(byte);
            return Some(&name[..name.iter().position(is_end).unwrap_or(name.len())]);
        }
    }
}

fn skip_past<'a>(text: &'a [u8], end: &[u8]) -> Option<&'a [u8]> {
    let at = text.windows(end.len()).position(|part| part == end)?;
    Some(&text[at + end.len()..])
}

#[cfg(test)]
mod tests;
