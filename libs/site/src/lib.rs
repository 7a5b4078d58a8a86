//! A vault as a website: which file answers a path, and what `_redirects` and `_headers` in the vault say of that, as
//! Netlify, Cloudflare Pages and gateways of IPFS read them.
//!
//! Nothing here asks anybody: whoever serves reads the two files, and tells a [`Search`] which names there are.

mod destination;
mod header_names;
mod headers;
mod ignored;
mod lines;
pub mod media_type;
mod pattern;
mod redirects;
mod search;
mod table;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use http::HeaderMap;
use wcdn_proto::written;

use self::{headers::Headers, media_type::MediaType, redirects::Redirects};
pub use self::{
    ignored::{Ignored, Reason},
    search::{Search, Step},
};

/// What the file with redirects is called in a vault.
pub const REDIRECTS: &str = "_redirects";

/// What the file with headers is called there.
pub const HEADERS: &str = "_headers";

/// Bytes of the largest such file that is read.
pub const MAX_FILE: usize = 256 << 10;

/// Bytes that a line takes once it is read, beside its text.
const A_LINE: usize = 500;

/// What both files say. A line that is not known is passed over, never half obeyed.
#[derive(Debug, Default)]
pub struct Rules {
    redirects: Redirects,
    headers: Headers,
    passed_over: usize,
    /// Of both files, as far as they were read.
    text: usize,
}

impl Rules {
    /// Reads both files; one that is not there is empty.
    pub fn parse(redirects: &[u8], headers: &[u8]) -> Self {
        let too_large = [redirects, headers].iter().filter(|file| file.len() > MAX_FILE).count();
        let (redirects, headers) = (readable(redirects), readable(headers));
        let text = redirects.len() + headers.len();
        let (redirects, no_redirects) = Redirects::parse(&redirects);
        let (headers, no_headers) = Headers::parse(&headers);
        let passed_over = too_large + no_redirects.len() + no_headers.len();
        Self { redirects, headers, passed_over, text }
    }

    /// About how many bytes of memory they take: many times as many as the files have, where lines are short.
    pub fn size(&self) -> usize {
        size_of::<Self>() + 2 * self.text + A_LINE * (self.redirects.len() + self.headers.len())
    }

    /// How many lines were passed over: they are not known, or beyond a limit. A file that is too large counts as one.
    pub fn passed_over(&self) -> usize {
        self.passed_over
    }

    /// What is said of a path, decoded and composed as for a [`Search`]: headers to go beside those of the edge.
    ///
    /// None of them can harm other sites at the same address. A `Content-Security-Policy` has to be appended to that of
    /// the edge and not to replace it: where there are several, each restricts further.
    pub fn headers(&self, path: &str) -> HeaderMap {
        self.headers.of(path)
    }

    /// Whether any path has a `Content-Encoding`.
    pub fn has_encodings(&self) -> bool {
        self.headers.has_encodings
    }

    /// The media type that is said of a path. It is apart from the headers since what browsers may run follows from it.
    pub fn media_type(&self, path: &str) -> Option<&MediaType> {
        self.headers.media_type(path)
    }
}

/// Lists what an edge ignores in the vault file called `name`, in line order. Empty unless `name` is [`REDIRECTS`] or
/// [`HEADERS`].
pub fn ignored(name: &str, file: &[u8]) -> Vec<Ignored> {
    let text = readable(file);
    let mut ignored = match name {
        REDIRECTS => Redirects::parse(&text).1,
        HEADERS => {
            let (headers, mut ignored) = Headers::parse(&text);
            ignored.extend(headers.crowded_out());
            ignored
        }
        _ => return Vec::new(),
    };
    if file.len() > MAX_FILE {
        ignored.push(Ignored { line: None, reason: Reason::FileTooLarge { bytes: file.len() } });
    }
    ignored.sort_by_key(|it| it.line);
    ignored
}

/// A file in UTF-8, whatever an editor or a shell saved it in; as it is, where some of it is no text. Nothing of one that is too
/// large: its end may be what matters.
fn readable(file: &[u8]) -> Cow<'_, [u8]> {
    if file.len() > MAX_FILE {
        return Cow::default();
    }
    match written::text(file) {
        Ok(Cow::Borrowed(text)) => text.as_bytes().into(),
        Ok(Cow::Owned(text)) => text.into_bytes().into(),
        Err(_) => file.into(),
    }
}
