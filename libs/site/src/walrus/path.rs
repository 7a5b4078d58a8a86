//! Normalization of request paths, as a browser's URL parser and the reference portal do it.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// Maximum length of a decoded request path, a pattern or a redirect location, in bytes.
pub const MAX_PATH_BYTES: usize = 4_096;

/// A normalized request path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestPath<'a> {
    resource_path: Cow<'a, str>,
    has_trailing_slash: bool,
}

/// A request path that cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidPath {
    /// It does not start with a slash.
    #[error("the path must start with a slash")]
    NotAbsolute,
    /// It has a malformed percent escape, or is not UTF-8 when decoded.
    #[error("the path is not valid percent-encoded UTF-8")]
    Encoding,
    /// It exceeds [`MAX_PATH_BYTES`].
    #[error("the path is longer than {MAX_PATH_BYTES} bytes")]
    TooLong,
}

impl<'a> RequestPath<'a> {
    /// Resolves dot segments, removes one trailing slash, and then percent-decodes once. The root becomes `/index.html`.
    ///
    /// # Errors
    /// [`InvalidPath`].
    pub fn parse(raw_path: &'a str) -> Result<Self, InvalidPath> {
        if !raw_path.starts_with('/') {
            return Err(InvalidPath::NotAbsolute);
        }
        let is_plain =
            raw_path.as_bytes().windows(2).all(|pair| !matches!(pair, b"/." | [_, b'%' | b'\\']));
        let (resource_path, has_trailing_slash) = if is_plain {
            let (path, has_trailing_slash) = remove_trailing_slash(raw_path);
            (Cow::Borrowed(path), has_trailing_slash)
        } else {
            let resolved = resolve_dot_segments(raw_path);
            let (path, has_trailing_slash) = remove_trailing_slash(&resolved);
            (Cow::Owned(decode(path)?), has_trailing_slash)
        };
        if resource_path.len() > MAX_PATH_BYTES {
            return Err(InvalidPath::TooLong);
        }
        Ok(Self { resource_path, has_trailing_slash })
    }

    /// Returns the path that files and rules are matched against.
    pub fn resource_path(&self) -> &str {
        &self.resource_path
    }

    pub(super) fn has_trailing_slash(&self) -> bool {
        self.has_trailing_slash
    }
}

fn remove_trailing_slash(path: &str) -> (&str, bool) {
    match path.strip_suffix('/') {
        Some("") => ("/index.html", false),
        Some(folder) => (folder, true),
        None => (path, false),
    }
}

/// Removes `.` and `..` segments, including percent-encoded ones, and replaces backslashes with slashes.
fn resolve_dot_segments(path: &str) -> String {
    let (mut segments, mut ends_with_dots) = (Vec::new(), false);
    for segment in path.split(['/', '\\']).skip(1) {
        let is = |dots: &str| percent_decode_str(segment).eq(dots.bytes());
        ends_with_dots = is(".") || is("..");
        if is("..") {
            segments.pop();
        } else if !ends_with_dots {
            segments.push(segment);
        }
    }
    if ends_with_dots {
        segments.push("");
    }
    format!("/{}", segments.join("/"))
}

fn decode(path: &str) -> Result<String, InvalidPath> {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !path.split('%').skip(1).all(is_escape) {
        return Err(InvalidPath::Encoding);
    }
    let decoded = percent_decode_str(path).decode_utf8();
    decoded.map(Cow::into_owned).map_err(|_| InvalidPath::Encoding)
}
