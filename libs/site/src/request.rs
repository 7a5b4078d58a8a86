//! The parts of a request's URL that rules match.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// A requested URL without its query. A decoded path converts to one that matches no rule with a host.
#[derive(Debug, Clone, Copy, Default)]
pub struct RequestUrl<'a> {
    /// The decoded path in Unicode NFC, without its leading slash.
    pub path: &'a str,
    /// The path as the client sent it, with its leading slash. Empty if unknown.
    pub raw_path: &'a str,
    /// The host name, without a port or a final dot. Empty if unknown.
    pub host: &'a str,
    /// Whether the viewer used HTTPS.
    pub is_https: bool,
}

impl<'a, T: AsRef<str> + ?Sized> From<&'a T> for RequestUrl<'a> {
    fn from(path: &'a T) -> Self {
        Self { path: path.as_ref(), ..Self::default() }
    }
}

impl RequestUrl<'_> {
    /// Returns the offset in `raw_path` of each byte of `path`, and of its end. Returns `None` if Unicode normalization or a `.` segment changed the path.
    pub(crate) fn raw_offsets(&self) -> Option<Vec<usize>> {
        let raw = self.raw_path.as_bytes();
        let (mut decoded, mut offsets, mut at) = (Vec::new(), Vec::new(), 0);
        while let Some(byte) = raw.get(at) {
            let digit = |n: usize| u8::try_from(char::from(*raw.get(at + n)?).to_digit(16)?).ok();
            let (byte, width) = match (byte, digit(1), digit(2)) {
                (b'%', Some(high), Some(low)) => (high * 16 + low, 3),
                _ => (*byte, 1),
            };
            if byte != b'/' || decoded.last().is_some_and(|last| *last != b'/') {
                decoded.push(byte);
                offsets.push(at);
            }
            at += width;
        }
        offsets.push(at);
        (decoded == self.path.as_bytes()).then_some(offsets)
    }

    /// Returns the path and query of an absolute URL with this scheme and host. Other text is unchanged.
    pub(crate) fn strip_origin<'t>(&self, url: &'t str) -> &'t str {
        let rest = url.strip_prefix(if self.is_https { "https://" } else { "http://" });
        match rest.and_then(|rest| rest.strip_prefix(self.host)) {
            Some("") => "/",
            Some(path) if path.starts_with('/') => path,
            _ => url,
        }
    }

    /// Returns the URL with its path undecoded, if that has other segments than the decoded one.
    pub(crate) fn with_raw_segments(self) -> Option<Self> {
        let path = self.raw_path.strip_prefix('/').filter(|raw| raw.len() != self.path.len())?;
        // A placeholder must not match a `.` segment, which the decoded path no longer has.
        if path.split('/').any(|segment| percent_decode_str(segment).eq(*b".")) {
            return None;
        }
        (path.matches('/').count() != self.path.matches('/').count())
            .then_some(Self { path, ..self })
    }
}

/// Removes leading and repeated slashes from a decoded path, as nginx does.
pub fn merge_slashes(path: Cow<'_, str>) -> Cow<'_, str> {
    if !path.starts_with('/') && !path.contains("//") {
        return path;
    }
    path.split_inclusive('/').filter(|segment| *segment != "/").collect::<String>().into()
}

/// Removes the `.` segments of a decoded path: `./a/./b` becomes `a/b`, and `a/.` becomes `a/`. It keeps `..` segments,
/// which the caller must reject.
pub fn remove_dot_segments(path: Cow<'_, str>) -> Cow<'_, str> {
    let is_dot = |segment: &str| matches!(segment, "." | "./");
    if !path.split_inclusive('/').any(is_dot) {
        return path;
    }
    path.split_inclusive('/').filter(|segment| !is_dot(segment)).collect::<String>().into()
}
