//! The query parameters `download=true` and `filename=`, which set `Content-Disposition`.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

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
