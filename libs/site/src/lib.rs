//! Serves a vault as a website: resolves paths to files, and applies the vault's `_redirects` and `_headers` files as
//! Netlify, Cloudflare Pages and IPFS gateways do.
//!
//! This crate performs no I/O. The caller reads both files and reports to a [`PathResolution`] which file names exist.
//! [`walrus`] does the same for Walrus Sites, which have their rules on chain.

pub mod checks;
pub mod convert;
pub mod deploy;
mod destination;
pub mod fingerprint;
mod folder_object;
mod header_names;
mod headers;
mod ignored;
pub mod immutable;
mod lines;
mod matched;
pub mod media_type;
pub mod merge;
mod origin;
pub mod passwords;
mod pattern;
mod redirects;
mod request;
pub mod review;
mod search;
mod table;
#[cfg(test)]
mod tests;
mod unsupported;
pub mod walrus;
mod words;

use std::borrow::Cow;

use http::HeaderMap;
use wcdn_types::written;

#[allow(deprecated)]
pub use self::search::Search;
pub use self::{
    folder_object::file_name_of_key,
    headers::REMOVABLE_HEADERS,
    ignored::{Ignored, Problem, Reason, Severity},
    lines::{is_blank, normalize_blanks},
    matched::MatchedRule,
    merge::{MergedRules, RuleSources, merge},
    passwords::Credential,
    request::{RequestUrl, merge_slashes, remove_dot_segments},
    search::{PathResolution, Step, candidate_names},
    unsupported::UnsupportedCause,
};
use self::{
    header_names::HostKind,
    headers::HeaderRules,
    media_type::MediaType,
    redirects::{Redirects, RuleAction},
};

/// Name of the redirect rules file in a vault.
pub const REDIRECTS: &str = "_redirects";

/// Name of the header rules file in a vault.
pub const HEADERS: &str = "_headers";

/// Maximum size of a rules file in bytes.
pub const MAX_FILE: usize = 256 << 10;

/// Maximum number of different `USER:PASSWORD` pairs in a file. Each is slow to hash and to verify.
pub const MAX_CREDENTIALS: usize = 20;

/// Maximum length of a password or a user name, in bytes.
pub const MAX_PASSWORD_BYTES: usize = 256;

/// Memory used by a parsed line in addition to its text, in bytes.
const LINE_OVERHEAD_BYTES: usize = 500;

/// The parsed rules of both files. An unsupported line is ignored entirely, never partly applied.
#[derive(Debug, Default)]
pub struct Rules {
    redirects: Redirects,
    headers: HeaderRules,
    ignored_count: usize,
    /// Total size in bytes of the text that was parsed.
    text_bytes: usize,
}

impl Rules {
    /// Parses both files of a website vault. Pass an empty slice for a missing file.
    pub fn parse(redirects: &[u8], headers: &[u8]) -> Self {
        Self::parse_for(HostKind::Shared, redirects, headers)
    }

    /// Parses both files of a site on its own host, whose rules can match hosts and set more headers.
    pub fn parse_for_site(redirects: &[u8], headers: &[u8]) -> Self {
        Self::parse_for(HostKind::Own, redirects, headers)
    }

    fn parse_for(host: HostKind, redirects: &[u8], headers: &[u8]) -> Self {
        let too_large = [redirects, headers].iter().filter(|file| file.len() > MAX_FILE).count();
        let (redirects, headers) = (to_utf8(redirects), to_utf8(headers));
        let text_bytes = redirects.len() + headers.len();
        let (redirects, ignored_redirects) = Redirects::parse(&redirects, host);
        let (headers, ignored_headers) = HeaderRules::parse(&headers, host);
        let ignored_count = too_large + ignored_redirects.len() + ignored_headers.len();
        Self { redirects, headers, ignored_count, text_bytes }
    }

    /// Estimates the memory usage in bytes. With short lines, it is many times the size of the files.
    pub fn size(&self) -> usize {
        size_of::<Self>()
            + 2 * self.text_bytes
            + LINE_OVERHEAD_BYTES * (self.redirects.len() + self.headers.len())
    }

    /// Returns the number of lines ignored as unsupported or over a limit. An oversized file counts as one.
    pub fn ignored_count(&self) -> usize {
        self.ignored_count
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ignored_count`")]
    pub fn passed_over(&self) -> usize {
        self.ignored_count()
    }

    /// Returns the headers to add to the edge's own for a path, which must be decoded and composed as for a [`PathResolution`].
    ///
    /// None of them can harm other sites on the same origin. Append a `Content-Security-Policy` to the edge's policy
    /// instead of replacing it: each additional policy restricts further.
    pub fn headers<'u>(&self, path: impl Into<RequestUrl<'u>>) -> HeaderMap {
        self.headers.for_path(path.into())
    }

    /// Like [`Self::headers`], for a URL that a rewrite, a clean URL or a 404 page resolves to the file `name`.
    pub fn headers_of_file(&self, url: RequestUrl<'_>, name: &str) -> HeaderMap {
        self.headers.for_file(url, name)
    }

    /// Returns why a path that resolves to nothing must get status 501 instead of 404: its rule is one that edges cannot apply.
    /// The arguments are those of a [`PathResolution`].
    pub fn unsupported_rule<'u>(
        &self,
        path: impl Into<RequestUrl<'u>>,
        query: Option<&str>,
    ) -> Option<UnsupportedCause> {
        match self.redirects.first_match(path.into(), query)? {
            (RuleAction::Unsupported(cause), _) => Some(cause),
            _ => None,
        }
    }

    /// Returns whether a `Basic-Auth` rule of a website vault covers a path or a file name. Edges check no passwords there, so
    /// they must not serve it to anonymous viewers. As for [`Self::credentials`], the caller checks both.
    pub fn is_locked(&self, path: &str) -> bool {
        self.headers.is_locked(path)
    }

    /// Returns whether a forced rule applies to a path, even if it has a file. The arguments are those of a
    /// [`PathResolution`].
    pub fn is_forced<'u>(&self, path: impl Into<RequestUrl<'u>>, query: Option<&str>) -> bool {
        self.redirects.has_forced
            && self
                .redirects
                .first_match(path.into(), query)
                .is_some_and(|(_, is_forced)| is_forced)
    }

    /// Returns whether any path requires a password.
    pub fn has_passwords(&self) -> bool {
        self.headers.has_passwords
    }

    /// Returns the credentials of the last `Basic-Auth` block that matches a path, or `None` if it is not protected.
    ///
    /// A rule for a page's URL also covers its file name. The caller must check the name of the file that it serves too,
    /// because clean URLs and rewrites reach a file by other paths.
    pub fn credentials<'u>(&self, url: impl Into<RequestUrl<'u>>) -> Option<Vec<&Credential>> {
        self.headers.credentials(url.into()).map(|credentials| credentials.iter().collect())
    }

    /// Lists the paths of `Basic-Auth` blocks that match neither one of these file names nor its clean URL.
    pub fn unmatched_password_paths(&self, files: &[&str]) -> Vec<String> {
        self.headers.unmatched_password_paths(files)
    }

    /// Whether any path has a `Content-Encoding`.
    pub fn has_encodings(&self) -> bool {
        self.headers.has_encodings
    }

    /// Returns the media type set for a path. It is separate from the headers because it determines what browsers may
    /// execute.
    pub fn media_type<'u>(&self, path: impl Into<RequestUrl<'u>>) -> Option<&MediaType> {
        self.headers.media_type(path.into())
    }

    /// Like [`Self::media_type`], for a URL that resolves to the file `name`.
    pub fn media_type_of_file(&self, url: RequestUrl<'_>, name: &str) -> Option<&MediaType> {
        self.headers.media_type_of_file(url, name)
    }
}

/// Lists what an edge ignores in the vault file called `name`, in line order. Empty unless `name` is [`REDIRECTS`] or
/// [`HEADERS`].
pub fn ignored(name: &str, file: &[u8]) -> Vec<Ignored> {
    ignored_on(HostKind::Shared, name, file)
}

/// Like [`ignored()`], for a rule file of a deploy.
pub fn ignored_rules(name: &str, file: &[u8]) -> Vec<Ignored> {
    ignored_on(HostKind::Own, name, file)
}

fn ignored_on(host: HostKind, name: &str, file: &[u8]) -> Vec<Ignored> {
    let text = to_utf8(file);
    let mut ignored = match name {
        REDIRECTS => Redirects::parse(&text, host).1,
        HEADERS => {
            let (headers, mut ignored) = HeaderRules::parse(&text, host);
            ignored.extend(headers.oversized_blocks());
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

/// Converts a file to UTF-8, or returns it unchanged if it is not valid text. An oversized file becomes empty rather
/// than truncated, because its end may matter.
fn to_utf8(file: &[u8]) -> Cow<'_, [u8]> {
    if file.len() > MAX_FILE {
        return Cow::default();
    }
    match written::text(file) {
        Ok(Cow::Borrowed(text)) => text.as_bytes().into(),
        Ok(Cow::Owned(text)) => text.into_bytes().into(),
        Err(_) => file.into(),
    }
}
