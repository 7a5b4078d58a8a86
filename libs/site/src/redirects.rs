//! Parser for `_redirects`: each line has a path, a target and a status.

use std::cell::LazyCell;

use http::StatusCode;

use super::{
    RequestUrl,
    destination::{RedirectTarget, decode_path, encode_capture, with_query},
    header_names::HostKind,
    ignored::{Ignored, Reason, Severity, excerpt},
    lines::{check_count_below_limit, decode_line, normalize_blanks, numbered_lines},
    merge_slashes,
    pattern::PathPattern,
    table::RuleTable,
    unsupported::{ErrorRule, UnsupportedCause},
    words::{condition_name, is_url, parse_status, words},
};

/// Rules in file order.
#[derive(Debug, Default)]
pub(super) struct Redirects {
    pub(super) rules: RuleTable<Redirect>,
    errors: RuleTable<ErrorEntry>,
    /// Whether any rule is forced.
    pub(super) has_forced: bool,
}

/// A rule's target and status. With a non-redirect status, the rule rewrites to a file on the site.
#[derive(Debug)]
pub(super) struct Redirect {
    pub(super) line: usize,
    pub(super) to: RedirectTarget,
    pub(super) status: StatusCode,
    /// Whether the rule applies even if a file exists at the path (`301!`).
    pub(super) is_forced: bool,
}

/// A line whose paths get an error instead of the result of a later rule.
#[derive(Debug)]
struct ErrorEntry {
    line: usize,
    cause: UnsupportedCause,
    origin: ErrorOrigin,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ErrorOrigin {
    /// The line is an error rule.
    Rule { is_forced: bool },
    /// The line is an unsupported rule of a website vault, which may have been serving its pages for a long time.
    IgnoredLine,
}

/// The rule that applies to a URL.
pub(super) struct RuleMatch<'r> {
    pub(super) action: RuleAction,
    pub(super) pattern: &'r PathPattern,
    pub(super) line: usize,
    pub(super) is_forced: bool,
}

/// The action of a rule that matches a path.
#[derive(Debug, Clone)]
pub(super) enum RuleAction {
    /// Redirect the client.
    Redirect { to: String, status: StatusCode },
    /// Serve the file at this path.
    Rewrite { path: String, status: StatusCode },
    /// Return an error, because edges cannot apply the rule.
    Unsupported(UnsupportedCause),
}

/// The target of a rule that only keeps its paths from later rules. No site has this file, so they get the 404 page.
pub(super) const NOT_FOUND_TARGET: &str = "/.not-found";

/// Limits on rules per file and characters per line.
const MAX_RULES: usize = 2_000;
pub(super) const MAX_LINE_CHARS: usize = 1_000;

/// Limit on the rules of a site on its own host. Those with a placeholder or wildcard are still limited to [`MAX_RULES`].
const MAX_SITE_RULES: usize = 10_000;

impl Redirects {
    /// Parses a file, and lists the lines that it ignores.
    pub(super) fn parse(file: &[u8], host: HostKind) -> (Self, Vec<Ignored>) {
        let mut redirects = Self::default();
        let mut ignored = Vec::new();
        let limit = if host == HostKind::Own { MAX_SITE_RULES } else { MAX_RULES };
        let mut count = 0;
        let mut pattern_count = 0;
        for (number, line) in numbered_lines(file) {
            let parsed = check_count_below_limit(count, limit, "rules").and_then(|()| {
                let rule = parse_line(line, number, host)?;
                if rule.0.exact_path().is_none() {
                    let unit = "rules with a placeholder or *";
                    check_count_below_limit(pattern_count, MAX_RULES, unit)?;
                }
                Ok(rule)
            });
            match parsed {
                Ok((from, redirect)) => {
                    count += 1;
                    pattern_count += usize::from(from.exact_path().is_none());
                    redirects.add(from, redirect);
                }
                Err(reason) => {
                    // A new deploy has error rules instead, and an older one must not change.
                    if host == HostKind::Shared && reason.severity() == Severity::Unsupported {
                        redirects.add_ignored(line, number, &reason);
                    }
                    let reason = access_rule(line, &reason).unwrap_or(reason);
                    ignored.push(Ignored { line: Some(number), reason });
                }
            }
        }
        (redirects, ignored)
    }

    fn add(&mut self, from: PathPattern, redirect: Redirect) {
        let Redirect { line, status, is_forced, .. } = redirect;
        self.has_forced |= is_forced;
        match UnsupportedCause::from_target(redirect.to.as_str()) {
            Some(cause) if status == StatusCode::NOT_IMPLEMENTED => {
                let origin = ErrorOrigin::Rule { is_forced };
                self.errors.add(from, ErrorEntry { line, cause, origin });
            }
            _ => self.rules.add(from, redirect),
        }
    }

    fn add_ignored(&mut self, text: &[u8], line: usize, reason: &Reason) {
        if self.errors.len() < MAX_RULES
            && let Some(ErrorRule { source, cause, .. }) = ErrorRule::for_vault_line(text, reason)
            && let Some(from) = PathPattern::parse(&source)
        {
            self.errors.add(from, ErrorEntry { line, cause, origin: ErrorOrigin::IgnoredLine });
        }
    }

    /// Returns the number of rules.
    pub(super) fn len(&self) -> usize {
        self.rules.len() + self.errors.len()
    }

    /// Returns the result of the first rule that matches a path, and whether that rule is forced.
    pub(super) fn first_match(
        &self,
        url: RequestUrl<'_>,
        query: Option<&str>,
    ) -> Option<(RuleAction, bool)> {
        self.first_rule(url, query).map(|rule| (rule.action, rule.is_forced))
    }

    /// Returns the first rule that matches a path, with its result.
    pub(super) fn first_rule(
        &self,
        url: RequestUrl<'_>,
        query: Option<&str>,
    ) -> Option<RuleMatch<'_>> {
        let later = self.first_supported(url, query);
        let end = later.as_ref().map_or(usize::MAX, |rule| rule.line);
        let error = self
            .errors
            .matching(url)
            .take_while(|(_, error)| error.line < end)
            .find(|(pattern, error)| error.replaces(pattern, later.as_ref()));
        let Some((pattern, error)) = error else { return later };
        // An error must not reveal a file that the later rule hides.
        let is_forced = error.origin == ErrorOrigin::Rule { is_forced: true }
            || later.is_some_and(|rule| rule.is_forced);
        let action = RuleAction::Unsupported(error.cause);
        Some(RuleMatch { action, pattern, line: error.line, is_forced })
    }

    fn first_supported(&self, url: RequestUrl<'_>, query: Option<&str>) -> Option<RuleMatch<'_>> {
        let (requested, offsets) = (url, LazyCell::new(|| url.raw_offsets()));
        let raw_part = |start: usize, end: usize| {
            offsets.as_ref().and_then(|at| url.raw_path.get(at[start]..at[end]))
        };
        let find = |url: RequestUrl<'_>, is_raw: bool| {
            self.rules.matching(url).find_map(|(from, redirect)| {
                let values = from.captures(url.path).into_iter().map(|(name, part)| {
                    let text = url.path.get(part.clone()).unwrap_or_default();
                    (
                        name,
                        encode_capture(
                            text,
                            if is_raw { Some(text) } else { raw_part(part.start, part.end) },
                        ),
                    )
                });
                let action = redirect.action_for(&values.collect::<Vec<_>>(), requested, query)?;
                let Redirect { line, is_forced, .. } = *redirect;
                Some(RuleMatch { action, pattern: from, line, is_forced })
            })
        };
        let decoded = find(url, false);
        // A placeholder also matches `a%2Fb`, but no spelling of a path may evade a forced rule.
        let is_forced = decoded.as_ref().is_some_and(|rule| rule.is_forced);
        let raw = url.with_raw_segments().filter(|_| !is_forced).and_then(|url| find(url, true));
        decoded.into_iter().chain(raw).min_by_key(|rule| rule.line)
    }
}

impl ErrorEntry {
    /// Returns whether the error applies instead of `later`, the next rule that matches.
    fn replaces(&self, pattern: &PathPattern, later: Option<&RuleMatch<'_>>) -> bool {
        let Some(RuleMatch {
            action: RuleAction::Rewrite { status, .. },
            pattern: from,
            is_forced,
            ..
        }) = later
        else {
            return self.origin != ErrorOrigin::IgnoredLine;
        };
        match self.origin {
            // A rule that denies access returns an error too.
            ErrorOrigin::Rule { .. } => !(*is_forced && status.is_client_error()),
            // If the line covered all paths of the rewrite, the error would take down every page that the rewrite serves.
            ErrorOrigin::IgnoredLine => {
                status.is_success() && !pattern.matches(&from.example_path())
            }
        }
    }
}

impl Redirect {
    fn action_for(
        &self,
        values: &[(&str, String)],
        requested: RequestUrl<'_>,
        query: Option<&str>,
    ) -> Option<RuleAction> {
        let (url, status) = (self.to.expand(values)?, self.status);
        let (page, path) = (decode_path(requested.strip_origin(&url)), requested.path);
        if !status.is_redirection() {
            return Some(RuleAction::Rewrite { path: page?, status });
        }
        // A redirect to the requested path would loop forever.
        let is_other_path =
            page.is_none_or(|page| page != path && merge_slashes(page.into()) != path);
        is_other_path.then(|| RuleAction::Redirect { to: with_query(url, query), status })
    }
}

fn parse_line(
    line: &[u8],
    number: usize,
    host: HostKind,
) -> Result<(PathPattern, Redirect), Reason> {
    let text = decode_line(line, MAX_LINE_CHARS)?;
    match parse_rule(&normalize_blanks(text), number, host) {
        // The path or the target itself may contain a non-ASCII space.
        Err(error) if error.severity() == Severity::Invalid && has_space_inside_word(text) => {
            parse_rule(text, number, host).map_err(|_| error)
        }
        parsed => parsed,
    }
}

/// Parses one line. A line with any unsupported part is rejected as a whole.
fn parse_rule(text: &str, line: usize, host: HostKind) -> Result<(PathPattern, Redirect), Reason> {
    let mut words = words(text);
    let from = words.next().unwrap_or_default();
    let (conditions, mut words): (Vec<_>, Vec<_>) =
        words.partition(|word| condition_name(word).is_some());
    // Netlify reads `/app/* 200` as a rewrite to the same path.
    let same_path = from.strip_suffix("/*").map(|folder| format!("{folder}/:splat"));
    if let (["200" | "200!"], Some(to)) = (&words[..], &same_path) {
        words.insert(0, to);
    }
    // Malformed words are reported before unsupported ones.
    let (to, status_word) = match words[..] {
        [] => return Err(Reason::NoTarget),
        [to, ..] if !is_url(to) => return Err(Reason::Target(excerpt(to))),
        [to] => (to, "301"),
        [to, status, ..] => (to, status),
    };
    let invalid_status = || Reason::Status(excerpt(status_word));
    let (status, is_forced) = parse_status(status_word).ok_or_else(invalid_status)?;
    if let Some(word) = conditions.first().or(words.get(2)) {
        return Err(Reason::Condition(excerpt(word)));
    }
    if !matches!(status.as_u16(), 200 | 301..=303 | 307 | 308 | 400..) {
        return Err(invalid_status());
    }
    // An error rule no longer has the target that showed where the names of its placeholders end.
    let original_target = if UnsupportedCause::from_target(to).is_some() { "" } else { to };
    let pattern = PathPattern::parse_for_target(from, original_target)
        .filter(|it| host == HostKind::Own || it.origin.is_none());
    let from = pattern.ok_or_else(|| Reason::Path(excerpt(from)))?;
    let to = RedirectTarget::parse(to).ok_or_else(|| Reason::Target(excerpt(to)))?;
    if !to.is_local() && !status.is_redirection() {
        return Err(Reason::Proxy);
    }
    Ok((from, Redirect { line, to, status, is_forced }))
}

/// Returns whether a non-ASCII space is followed by a letter, and so by neither a path nor a status.
fn has_space_inside_word(line: &str) -> bool {
    !line.contains('=')
        && line
            .split(|c: char| c.is_whitespace() && !c.is_ascii())
            .skip(1)
            .all(|rest| rest.starts_with(char::is_alphabetic))
}

/// Returns the restriction that a line expresses, given the reason why it is ignored.
fn access_rule(line: &[u8], reason: &Reason) -> Option<Reason> {
    let line = normalize_blanks(&String::from_utf8_lossy(line)).to_ascii_lowercase();
    // Names in front of the target are query parameters.
    let words: Vec<_> =
        words(&line).skip(1).skip_while(|word| condition_name(word).is_some()).collect();
    let by_condition = words.iter().find_map(|word| match condition_name(word).unwrap_or(word) {
        "role" | "roles" => Some("the Role condition"),
        "sign" | "signed" => Some("a signed proxy rule"),
        _ => None,
    });
    let denies = |(status, is_forced): (StatusCode, bool)| {
        matches!((status.as_u16(), is_forced), (401 | 403 | 451, _) | (400.., true))
    };
    let is_denial = words.iter().filter_map(|word| parse_status(word)).any(denies);
    let by_status = match reason {
        Reason::Condition(_) => Some("an error status with a condition"),
        Reason::Path(_) => Some("an error status for an unsupported path"),
        Reason::Proxy | Reason::Target(_) => Some("an error status without a local error page"),
        _ => None,
    };
    by_condition.or(by_status.filter(|_| is_denial)).map(Reason::AccessRule)
}

#[cfg(test)]
mod tests;
