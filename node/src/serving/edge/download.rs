//! The query parameters `download=true` and `filename=`, which set `Content-Disposition`.

use http::HeaderValue;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::content::media_type::{canonical, of_extension};

/// Download options from a request's query string.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DownloadOptions {
    /// The name to save the file under.
    pub(super) filename: Option<String>,
    /// Whether browsers save the file instead of showing it.
    pub(super) is_attachment: bool,
}

/// Maximum length of a sent file name in bytes. For a longer one, the browser chooses a name.
const MAX_FILENAME_LEN: usize = 180;

impl DownloadOptions {
    /// Reads both parameters from a query, and ignores all others.
    pub(super) fn from_query(query: Option<&str>) -> Self {
        let mut download = Self::default();
        for pair in query.unwrap_or_default().split('&') {
            match pair.split_once('=') {
                Some(("download", value)) => download.is_attachment = value == "true",
                Some(("filename", value)) => {
                    let value = value.replace('+', " ");
                    let value = percent_decode_str(&value).decode_utf8_lossy().into_owned();
                    download.filename = Some(value).filter(|name| !name.is_empty());
                }
                _ => {}
            }
        }
        download
    }

    /// Returns the `Content-Disposition` (RFC 6266) for a file called `name`, if the query asks for one.
    pub(super) fn disposition(&self, name: &str) -> Option<String> {
        let kind = match (self.is_attachment, &self.filename) {
            (true, _) => "attachment",
            (false, Some(_)) => "inline",
            (false, None) => return None,
        };
        Some(format_disposition(kind, self.filename.as_deref().unwrap_or(name)))
    }
}

/// Formats `Content-Disposition` with an ASCII `filename` and, if needed, a UTF-8 `filename*`.
pub(super) fn format_disposition(kind: &str, name: &str) -> String {
    if name.is_empty() || name.len() > MAX_FILENAME_LEN {
        return kind.to_owned();
    }
    let is_safe = |c: char| c == ' ' || c.is_ascii_graphic() && !['"', '\\', '%'].contains(&c);
    let ascii_name: String = name.chars().map(|c| if is_safe(c) { c } else { '_' }).collect();
    match ascii_name == name {
        true => format!("{kind}; filename=\"{ascii_name}\""),
        false => {
            let name = utf8_percent_encode(name, NON_ALPHANUMERIC);
            format!("{kind}; filename=\"{ascii_name}\"; filename*=UTF-8''{name}")
        }
    }
}

/// Returns a `Content-Disposition` whose file names end as an image of type `media` does, or `None` if they already do.
/// Only the extension of another image type is replaced. The header may come from the query, an upload or `_headers`.
pub(super) fn with_image_extension(disposition: &HeaderValue, media: &str) -> Option<HeaderValue> {
    let text = str::from_utf8(disposition.as_bytes()).ok()?;
    let mut is_quoted = false;
    let mut is_escaped = false;
    let parameters = text.split(|c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        c == ';' && !is_quoted
    });
    let corrected: Vec<String> = parameters
        .map(|it| replace_extension(it, media).unwrap_or_else(|| it.to_owned()))
        .collect();
    let corrected = corrected.join(";");
    HeaderValue::from_bytes(corrected.as_bytes()).ok().filter(|_| corrected != text)
}

/// Returns a `filename` or `filename*` parameter with the extension for `media`, if it has that of another image type.
fn replace_extension(parameter: &str, media: &str) -> Option<String> {
    let (name, _) = parameter.split_once('=')?;
    if !name.trim().trim_end_matches('*').eq_ignore_ascii_case("filename") {
        return None;
    }
    let unclosed = parameter.trim_end_matches([' ', '"']);
    let closing = parameter.strip_prefix(unclosed)?;
    // `filename*` can encode its dots.
    let ends = [".", "%2E", "%2e"].map(|dot| Some(unclosed.rfind(dot)? + dot.len()));
    let (stem, old) = unclosed.split_at(ends.into_iter().max()??);
    let named = canonical(of_extension(&format!("a.{old}"), false)?);
    let new = if media == "image/jpeg" { "jpg" } else { media.strip_prefix("image/")? };
    (named.starts_with("image/") && named != media).then(|| format!("{stem}{new}{closing}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_converted_image_is_saved_with_its_own_extension() {
        for (disposition, media, expected) in [
            (r#"inline; filename="a.JPG""#, "image/webp", Some(r#"inline; filename="a.webp""#)),
            ("inline; FileName=a.b.heic; x=y", "image/jpeg", Some("inline; FileName=a.b.jpg; x=y")),
            (
                r#"inline; filename="_.gif"; filename*=UTF-8''%C3%A9%2Egif"#,
                "image/png",
                Some(r#"inline; filename="_.png"; filename*=UTF-8''%C3%A9%2Epng"#),
            ),
            (
                r#"inline; filename="é\".gif;b.gif""#,
                "image/png",
                Some(r#"inline; filename="é\".gif;b.png""#),
            ),
            (r#"inline; filename="a.jpeg""#, "image/jpeg", None),
            (r#"inline; filename="v1.2"; other=a.gif"#, "image/png", None),
            ("attachment", "image/png", None),
        ] {
            let header = |text: &str| HeaderValue::from_bytes(text.as_bytes()).unwrap();
            assert_eq!(with_image_extension(&header(disposition), media), expected.map(header));
        }
    }
}
