//! The query parameters `download=true` and `filename=`, which set `Content-Disposition`.

use std::borrow::Cow;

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

/// Maximum length of a sent file name in bytes, which is also the limit of Linux file systems.
const MAX_FILENAME_LEN: usize = 255;

/// Maximum length of an extension that a shortened name keeps, in bytes with its dot.
const MAX_EXTENSION_LEN: usize = 16;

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
    pub(super) fn disposition(&self, name: &str) -> Option<HeaderValue> {
        let kind = match (self.is_attachment, &self.filename) {
            (true, _) => "attachment",
            (false, Some(_)) => "inline",
            (false, None) => return None,
        };
        Some(format_disposition(kind, self.filename.as_deref().unwrap_or(name)))
    }
}

/// Formats `Content-Disposition` with `filename` and, if the name needs it, `filename*`.
///
/// `filename` holds raw UTF-8, although RFC 6266 advises ASCII: curl ignores `filename*`, and saves these bytes without decoding them.
pub(super) fn format_disposition(kind: &'static str, name: &str) -> HeaderValue {
    if name.is_empty() {
        return HeaderValue::from_static(kind);
    }
    let name = shorten(name);
    let quotable = name.replace(|c: char| c.is_control() || matches!(c, '"' | '\\' | '%'), "_");
    let text = if name.is_ascii() && quotable == name {
        format!("{kind}; filename=\"{quotable}\"")
    } else {
        let encoded = utf8_percent_encode(&name, NON_ALPHANUMERIC);
        format!("{kind}; filename=\"{quotable}\"; filename*=UTF-8''{encoded}")
    };
    HeaderValue::from_bytes(text.as_bytes()).expect("control characters are replaced or encoded")
}

/// Cuts a name to [`MAX_FILENAME_LEN`], and keeps its extension.
fn shorten(name: &str) -> Cow<'_, str> {
    if name.len() <= MAX_FILENAME_LEN {
        return name.into();
    }
    let extension = name.rfind('.').and_then(|dot| name.get(dot..));
    let extension = extension.filter(|it| it.len() <= MAX_EXTENSION_LEN).unwrap_or_default();
    let (stem, _) = name.split_at(name.floor_char_boundary(MAX_FILENAME_LEN - extension.len()));
    format!("{stem}{extension}").into()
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
    use proptest::prelude::*;

    use super::*;

    /// Returns the values of `filename` and of the decoded `filename*`.
    fn sent_names(name: &str) -> (String, Option<String>) {
        let header = format_disposition("attachment", name);
        let text = str::from_utf8(header.as_bytes()).unwrap();
        let rest = text.strip_prefix("attachment; filename=\"").unwrap();
        let (quoted, rest) = rest.split_once('"').unwrap();
        let decode = |encoded| percent_decode_str(encoded).decode_utf8().unwrap().into_owned();
        (quoted.to_owned(), rest.strip_prefix("; filename*=UTF-8''").map(decode))
    }

    #[test]
    fn both_parameters_have_the_name_in_any_script() {
        let long = format!("{}.pdf", "語".repeat(70));
        for name in ["請求書.pdf", "見積書.pdf", "счёт.pdf", "résumé.pdf", &long] {
            assert_eq!(sent_names(name), (name.to_owned(), Some(name.to_owned())));
        }
        assert_eq!(sent_names("a b.pdf"), ("a b.pdf".to_owned(), None));
    }

    #[test]
    fn a_long_name_is_shortened_and_keeps_its_extension() {
        let (name, _) = sent_names(&format!("{}.pdf", "語".repeat(100)));
        assert_eq!(name, format!("{}.pdf", "語".repeat(83)));
        let (name, _) = sent_names(&format!("a.{}", "b".repeat(300)));
        assert_eq!(name, format!("a.{}", "b".repeat(253)));
    }

    proptest! {
        #[test]
        fn any_name_fits_the_limit_and_stays_within_its_quotes(name in "(?s).{1,200}") {
            let (quoted, encoded) = sent_names(&name);
            prop_assert!(quoted.len() <= MAX_FILENAME_LEN && !quoted.contains('\\'));
            prop_assert_eq!(encoded.unwrap_or(quoted), shorten(&name).into_owned());
        }
    }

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
