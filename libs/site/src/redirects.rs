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
    words::{condition_name, is_url, parse_status},
};

/// Rules in file order.
#[derive(Debug, Default)]
pub(super) struct Redirects {
    pub(super) rules: RuleTable<Redirect>,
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

/// The action of a rule that matches a path.
#[derive(Debug, Clone)]
pub(super) enum RuleAction {
    /// Redirect the client.
    Redirect { to: String, status: StatusCode },
    /// Serve the file at this path.
    Rewrite { path: String, status: StatusCode },
}

/// Limits on rules per file and characters per line.
const MAX_RULES: usize = 2_000;
const MAX_LINE_CHARS: usize = 1_000;

/// Limit on the rules of a site on its own host. Those with a placeholder or wildcard are still limited to [`MAX_RULES`].
const MAX_SITE_RULES: usize = 10_000;

impl Redirects {
    /// Parses a file, and lists the lines that it ignores.
    pub(super) fn parse(file: &[u8], host: HostKind) -> (Self, Vec<Ignored>) {
        let (mut rules, mut ignored) = (RuleTable::default(), Vec::new());
        let limit = if host == HostKind::Own { MAX_SITE_RULES } else { MAX_RULES };
        for (number, line) in numbered_lines(file) {
            let parsed = check_count_below_limit(rules.len(), limit, "rules").and_then(|()| {
                let text = decode_line(line, MAX_LINE_CHARS)?;
                let rule = match parse_rule(&normalize_blanks(text), number, host) {
                    // The path or the target itself may contain a non-ASCII space.
                    Err(error)
                        if error.severity() == Severity::Invalid && has_space_inside_word(text) =>
                    {
                        parse_rule(text, number, host).map_err(|_| error)
                    }
                    parsed => parsed,
                }?;
                if rule.0.exact_path().is_none() {
                    check_count_below_limit(
                        rules.pattern_count(),
                        MAX_RULES,
                        "rules with a placeholder or *",
                    )?;
                }
                Ok(rule)
            });
            match parsed {
                Ok((from, redirect)) => rules.add(from, redirect),
                Err(reason) => ignored.push(Ignored {
                    line: Some(number),
                    reason: access_rule(line, &reason).unwrap_or(reason),
                }),
            }
        }
        let has_forced = rules.iter().any(|(_, redirect)| redirect.is_forced);
        (Self { rules, has_forced }, ignored)
    }

    /// Returns the number of rules.
    pub(super) fn len(&self) -> usize {
        self.rules.len()
    }

    /// Returns the result of the first rule that matches a path, and whether that rule is forced.
    pub(super) fn first_match(
        &self,
        url: RequestUrl<'_>,
        query: Option<&str>,
    ) -> Option<(RuleAction, bool)> {
        self.first_rule(url, query).map(|(action, rule)| (action, rule.is_forced))
    }

    /// Returns the first rule that matches a path, with its result.
    pub(super) fn first_rule(
        &self,
        url: RequestUrl<'_>,
        query: Option<&str>,
    ) -> Option<(RuleAction, &Redirect)> {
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
                Some((
                    redirect.action_for(&values.collect::<Vec<_>>(), requested, query)?,
                    redirect,
                ))
            })
        };
        let decoded = find(url, false);
        // A placeholder also matches `a%2Fb`, but no spelling of a path may evade a forced rule.
        let is_forced = decoded.as_ref().is_some_and(|(_, rule)| rule.is_forced);
        let raw = url.with_raw_segments().filter(|_| !is_forced).and_then(|url| find(url, true));
        decoded.into_iter().chain(raw).min_by_key(|(_, rule)| rule.line)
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
    let pattern = PathPattern::parse_for_target(from, to)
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

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split_ascii_whitespace().take_while(|word| !word.starts_with('#'))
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
mod tests {
    use super::*;

    /// What rules say of a path.
    fn found(file: &str, path: &str) -> String {
        let (redirects, _) = Redirects::parse(file.as_bytes(), HostKind::Shared);
        match redirects.first_match(path.into(), Some("q=1")).map(|(found, _)| found) {
            Some(RuleAction::Redirect { to, status }) => format!("{} {to}", status.as_u16()),
            Some(RuleAction::Rewrite { path, status }) => format!("{} [{path}]", status.as_u16()),
            None => "nothing".into(),
        }
    }

    #[test]
    fn rule_has_a_source_a_target_and_a_status() {
        for (line, path, expected) in [
            ("/a /b", "a", "301 /b?q=1"),
            ("/a /b 302", "a/", "302 /b?q=1"),
            ("/a\t\t/b#c   308!  # why", "a", "308 /b?q=1#c"),
            ("/a /?p=a 303", "a", "303 /?p=a"),
            ("/a https://example.com 307", "a", "307 https://example.com?q=1"),
            ("/* /new/:splat", "a b", "301 /new/a%20b?q=1"),
            ("/* /index.html 200", "a/b", "200 [index.html]"),
            ("/:a/:b /%C3%BC/:b?x#y 200!", "1/2 3", "200 [\u{fc}/2 3]"),
            ("/a /gone.html 410", "a", "410 [gone.html]"),
            ("/a /law.html 451", "a", "451 [law.html]"),
        ] {
            assert_eq!(found(line, path), expected, "{line}");
        }
    }

    #[test]
    fn rule_with_unsupported_syntax_is_ignored() {
        for line in [
            "/a",
            "/a 301",
            "/a /b 300",
            "/a /b 301 Country=ch",
            "/a /b Language=de",
            "/a id=:id /b/:id 301",
            "/a?id=1 /b",
            "/a https://example.com/ 200",
            "/a https://example.com/404.html 404!",
            "/a //example.com/",
            "https://old.example.com/a /b",
            "[[redirects]]",
        ] {
            assert_eq!(found(&format!("{line}\n/a /last"), "a"), "301 /last?q=1", "{line}");
            assert_eq!(Redirects::parse(line.as_bytes(), HostKind::Shared).1.len(), 1, "{line}");
        }
    }

    #[test]
    fn first_rule_that_does_not_redirect_to_itself_wins() {
        let slashes = "/a /a/\n/b/ /b\n/* /c";
        assert_eq!(found(slashes, "a"), "301 /a/?q=1");
        assert_eq!(found(slashes, "a/"), "301 /c?q=1");
        assert_eq!(found(slashes, "b/"), "301 /b?q=1");
        assert_eq!(found(slashes, "c"), "nothing");
        assert_eq!(found("/a /1\n/a /2 302!", "a"), "301 /1?q=1", "forcing does not reorder rules");
    }

    #[test]
    fn rules_beyond_the_limits_are_ignored_and_counted() {
        let long = format!("/long /{}\n", "x".repeat(MAX_LINE_CHARS));
        let rules: String = (0..MAX_RULES + 3).map(|n| format!("/{n} /to/{n}\n")).collect();
        let file = long + &rules;
        assert_eq!(Redirects::parse(file.as_bytes(), HostKind::Shared).1.len(), 4);
        assert_eq!(found(&file, "long"), "nothing");
        assert_eq!(found(&file, "1999"), "301 /to/1999?q=1");
        assert_eq!(found(&file, "2000"), "nothing");
    }
}
