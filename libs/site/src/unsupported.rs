//! Error rules, which take the place of routing rules that edges cannot apply.
//!
//! An error rule is an ordinary line of `_redirects`, such as `/api/* /.unsupported/proxy 501`. An edge that does not know
//! the target finds no such file and returns 404, so the paths never reach a later rule there either.

use crate::{
    ignored::{Reason, excerpt},
    lines::normalize_blanks,
    origin::OriginPattern,
    pattern::PathPattern,
    words::{condition_name, parse_status, words},
};

/// The start of an error rule's target. The name of its cause follows.
const TARGET_PREFIX: &str = "/.unsupported/";

/// Maximum length of an error rule's source, so that the rule fits a line.
const MAX_SOURCE_BYTES: usize = 900;

/// The part of a routing rule that edges cannot apply. It displays as a clause about that rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each variant is described by its message")]
pub enum UnsupportedCause {
    #[error("proxies to another host")]
    Proxy,
    #[error("runs a function")]
    Function,
    #[error("depends on a query parameter, header, cookie, country or language")]
    Condition,
    #[error("has an unsupported path pattern")]
    Pattern,
    #[error("has an unsupported status")]
    Status,
    #[error("has an unsupported target")]
    Target,
}

impl UnsupportedCause {
    const ALL: [Self; 6] =
        [Self::Proxy, Self::Function, Self::Condition, Self::Pattern, Self::Status, Self::Target];

    /// Returns the cause that the target of an error rule names.
    pub(crate) fn from_target(target: &str) -> Option<Self> {
        let name = target.strip_prefix(TARGET_PREFIX)?;
        Self::ALL.into_iter().find(|cause| cause.name() == name)
    }

    /// Returns the target of an error rule with this cause.
    pub(crate) fn target(self) -> String {
        format!("{TARGET_PREFIX}{}", self.name())
    }

    /// Deploys store these names, so they must never change.
    fn name(self) -> &'static str {
        match self {
            Self::Proxy => "proxy",
            Self::Function => "function",
            Self::Condition => "condition",
            Self::Pattern => "pattern",
            Self::Status => "status",
            Self::Target => "target",
        }
    }
}

/// A rule that returns an error for every path that an unsupported rule may have matched.
#[derive(Debug, Clone)]
pub(crate) struct ErrorRule {
    /// A supported pattern.
    pub(crate) source: String,
    pub(crate) cause: UnsupportedCause,
    is_forced: bool,
}

impl ErrorRule {
    /// Creates a rule that never hides a file. If `source` is unsupported, the rule covers more paths.
    pub(crate) fn new(source: &str, cause: UnsupportedCause) -> Self {
        Self { source: covering_pattern(source), cause, is_forced: false }
    }

    /// Creates the rule for a line of `_redirects`. It hides files only if the line hid exactly those, from every viewer.
    pub(crate) fn for_line(line: &str, reason: &Reason) -> Self {
        let cause = match reason {
            Reason::Proxy => UnsupportedCause::Proxy,
            Reason::Function => UnsupportedCause::Function,
            Reason::Condition(_) => UnsupportedCause::Condition,
            Reason::Path(_) => UnsupportedCause::Pattern,
            Reason::Status(_) => UnsupportedCause::Status,
            _ => UnsupportedCause::Target,
        };
        let line = normalize_blanks(line);
        let source = words(&line).next().unwrap_or_default();
        let rule = Self::new(source, cause);
        let is_forced = rule.source == source
            && words(&line).skip(1).all(|word| condition_name(word).is_none())
            && words(&line).filter_map(parse_status).any(|(_, is_forced)| is_forced);
        Self { is_forced, ..rule }
    }

    /// Creates the rule for a line of a website vault, if the line was meant for every request to exactly those paths.
    ///
    /// The vault's owner may never have accepted the error, so it must not affect requests that later rules answer correctly.
    pub(crate) fn for_vault_line(line: &[u8], reason: &Reason) -> Option<Self> {
        let line = normalize_blanks(&String::from_utf8_lossy(line));
        let rule = Self::for_line(&line, reason);
        let is_exact = words(&line).next() == Some(rule.source.as_str())
            && rule.source.starts_with('/')
            && rule.cause != UnsupportedCause::Condition;
        is_exact.then_some(rule)
    }

    /// Returns the line for `_redirects`.
    pub(crate) fn text(&self) -> String {
        let force = if self.is_forced { "!" } else { "" };
        format!("{} {} 501{force}", self.source, self.cause.target())
    }
}

/// Describes what a deploy does if an unsupported rule is accepted, and `errors` take its place.
pub(crate) fn describe_effect(errors: &[ErrorRule]) -> String {
    let [first, others @ ..] = errors else {
        return "if accepted, the site is deployed without it".to_owned();
    };
    let others = match others.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let files = if first.is_forced { "even if" } else { "unless" };
    format!(
        "if accepted, requests for {:?}{others} get status 501, {files} the path has a file",
        excerpt(&first.source)
    )
}

/// Returns `source` if it is supported. Otherwise, returns a supported pattern without the host, query or segments that are not.
pub(crate) fn covering_pattern(source: &str) -> String {
    let is_supported = |text: &str| {
        text.len() <= MAX_SOURCE_BYTES
            && !text.contains(char::is_whitespace)
            && PathPattern::parse(text).is_some()
    };
    if is_supported(source) {
        return source.to_owned();
    }
    let (origin, path) = match source.split_once("://") {
        Some((scheme, rest)) if !scheme.contains('/') => {
            source.split_at(scheme.len() + "://".len() + rest.find('/').unwrap_or(rest.len()))
        }
        _ => ("", source),
    };
    let has_origin = origin.len() < MAX_SOURCE_BYTES / 2 && OriginPattern::split(origin).is_some();
    let origin = if has_origin { origin } else { "" };
    let path = path.split(['?', '#']).next().unwrap_or_default().trim_start_matches('/');
    let without_query = format!("{origin}/{path}");
    if is_supported(&without_query) {
        return without_query;
    }
    let mut start = format!("{origin}/");
    for folder in path.split_inclusive('/').take_while(|it| it.ends_with('/') && !it.contains('*'))
    {
        // Each folder is checked alone, so that the time is linear in the length of the source.
        if start.len() + folder.len() >= MAX_SOURCE_BYTES || !is_supported(&format!("/{folder}*")) {
            break;
        }
        start.push_str(folder);
    }
    start + "*"
}
