//! Why a line of `_redirects` or `_headers` has no effect.

use crate::{
    header_names::is_managed_by_edge,
    words::{is_url, parse_status},
};

/// A finding about a rule.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Problem {
    /// The effect on a deploy.
    pub severity: Severity,
    /// Where the rule is, such as `_redirects line 3` or `vercel.json: rewrites[2] (/api/:path*)`.
    pub place: String,
    /// The cause. For an unsupported rule, it also says what accepting the rule does.
    pub message: String,
}

/// A line, or a whole file, that edges ignore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ignored {
    /// The line number, from 1. `None` if the whole file is ignored.
    pub line: Option<usize>,
    /// The cause.
    pub reason: Reason,
}

impl Ignored {
    /// Corrects the size in [`Reason::FileTooLarge`], for a caller that read only the start of a file of `size` bytes.
    #[must_use]
    pub fn with_file_size(mut self, size: u64) -> Self {
        if let Reason::FileTooLarge { bytes } = &mut self.reason {
            *bytes = usize::try_from(size).unwrap_or(usize::MAX).max(*bytes);
        }
        self
    }

    /// Names the line in the file called `name`.
    pub(crate) fn place(&self, name: &str) -> String {
        self.line.map_or_else(|| name.to_owned(), |number| format!("{name} line {number}"))
    }
}

/// The cause of an [`Ignored`] line. Its message quotes values from the file with control characters escaped.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant is described by its message")]
pub enum Reason {
    #[error(
        "the file has {bytes} bytes and the limit is {}, so all of its rules are ignored",
        crate::MAX_FILE
    )]
    FileTooLarge { bytes: usize },
    #[error("the line is not valid UTF-8; save the file as UTF-8")]
    NotUtf8,
    #[error("the line is longer than {limit} characters")]
    LineTooLong { limit: usize },
    #[error("the file exceeds the limit of {limit} {unit}")]
    TooMany { limit: usize, unit: &'static str },
    #[error(
        "unsupported path {0:?}; a path starts with / or https://HOST/, has no query or fragment, and has no placeholder beside or after a *"
    )]
    Path(String),
    #[error("the redirect rule has no target; write FROM TO [STATUS]")]
    NoTarget,
    #[error("unsupported target {0:?}; use a path that starts with /, or an http(s) URL")]
    Target(String),
    #[error(
        "unsupported status {0:?}; use 200, 301, 302, 303, 307, 308, or an error status such as 404"
    )]
    Status(String),
    #[error(
        "{0:?} is not supported; a redirect rule can match only the scheme, host and path, not a query parameter, country or \
         other condition"
    )]
    Condition(String),
    #[error("proxying to another host is not supported; send these requests to that host directly")]
    Proxy,
    #[error("the rule serves a function, and WCDN runs no functions")]
    Function,
    #[error(
        "the header has no valid path line above it; put a URL path such as /assets/* before the header"
    )]
    NoPath,
    #[error("the header line {0:?} has no colon; write Name: value")]
    NoColon(String),
    #[error("{0:?} is not a valid header name")]
    HeaderName(String),
    #[error("a site cannot set the header {0}")]
    ReservedHeader(String),
    #[error("the header {0} has no value")]
    NoValue(String),
    #[error("the value contains U+{:04X}; header values must be printable ASCII", u32::from(*.0))]
    NotAscii(char),
    #[error("{0:?} is not a media type; write one such as text/html")]
    MediaType(String),
    #[error("unsupported Content-Encoding {0:?}; use one of gzip, br, zstd or deflate")]
    Encoding(String),
    #[error("the headers from all rules for this path exceed {limit} bytes in total")]
    HeadersTooLarge { limit: usize },
    #[error(
        "{0} restricts access, which WCDN cannot enforce; remove the rule and the files that it protects"
    )]
    AccessRule(&'static str),
    #[error(
        "the Basic-Auth rule is malformed; write Basic-Auth: USER:PASSWORD on its own line, with spaces between several \
         pairs and at most {} bytes in each name or password",
        crate::MAX_PASSWORD_BYTES
    )]
    MalformedPassword,
    #[error(
        "the Basic-Auth rule has no supported path above it; use a path without a host name, such as /admin/*"
    )]
    PasswordWithoutPath,
    #[error(
        "the Basic-Auth rules exceed the limit of {} different USER:PASSWORD pairs",
        crate::MAX_CREDENTIALS
    )]
    TooManyPasswords,
    #[error("the header belongs to an ignored path")]
    IgnoredPath,
    #[error("the rule has no effect until {0} is a verified domain of this site")]
    UnknownHost(String),
    #[error("the rule serves {0:?}, which is not a file of this deploy")]
    MissingTarget(String),
    #[error(
        "the redirect has no effect, because a file exists at its path; to force it, add ! to its status, as in 301!"
    )]
    Shadowed,
}

/// The effect of an ignored line on a deploy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Severity {
    /// The rule is harmless, such as one that matches nothing. The deploy proceeds.
    Warning,
    /// The rule has an effect on another host that edges cannot reproduce. The deploy proceeds only if the caller accepts that.
    Unsupported,
    /// The line is malformed, or the file exceeds a limit.
    Invalid,
    /// Without the rule, the deploy would publish protected files.
    RestrictsAccess,
}

impl Reason {
    /// Returns the effect on a deploy.
    pub fn severity(&self) -> Severity {
        match self {
            Self::AccessRule(_)
            | Self::MalformedPassword
            | Self::PasswordWithoutPath
            | Self::TooManyPasswords => Severity::RestrictsAccess,
            Self::Shadowed | Self::UnknownHost(_) | Self::MissingTarget(_) => Severity::Warning,
            Self::ReservedHeader(name) if is_managed_by_edge(name) => Severity::Warning,
            Self::Status(word) if parse_status(word).is_some() => Severity::Unsupported,
            Self::Target(word) if is_url(word) => Severity::Unsupported,
            Self::Condition(word) if word.contains('=') => Severity::Unsupported,
            Self::Path(_)
            | Self::Proxy
            | Self::Function
            | Self::ReservedHeader(_)
            | Self::NotAscii(_)
            | Self::MediaType(_)
            | Self::Encoding(_)
            | Self::IgnoredPath => Severity::Unsupported,
            _ => Severity::Invalid,
        }
    }
}

/// Characters of a value that a message quotes.
const MAX_EXCERPT_CHARS: usize = 60;

/// Shortens a value for a message.
pub(crate) fn excerpt(value: &str) -> String {
    let mut characters = value.chars();
    let start: String = characters.by_ref().take(MAX_EXCERPT_CHARS).collect();
    if characters.next().is_some() { start + "…" } else { start }
}
