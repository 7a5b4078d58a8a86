//! Parser for `_redirects`: each line has a path, a target and a status.

use http::StatusCode;

use super::{
    destination::{RedirectTarget, decode_path, with_query},
    ignored::{Ignored, Reason, excerpt},
    lines::{check_count_below_limit, decode_line, numbered_lines},
    pattern::PathPattern,
    table::RuleTable,
};

/// Rules in file order.
#[derive(Debug, Default)]
pub(super) struct Redirects {
    rules: RuleTable<Redirect>,
    /// Whether any rule is forced.
    pub(super) has_forced: bool,
}

/// A rule's target and status. With a non-redirect status, the rule rewrites to a file on the site.
#[derive(Debug)]
struct Redirect {
    to: RedirectTarget,
    status: StatusCode,
    /// Whether the rule applies even if a file exists at the path (`301!`).
    is_forced: bool,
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

/// Statuses that rules may have.
const ALLOWED_STATUSES: [u16; 9] = [200, 301, 302, 303, 307, 308, 404, 410, 451];

impl Redirects {
    /// Parses a file, and lists the lines that it ignores.
    pub(super) fn parse(file: &[u8]) -> (Self, Vec<Ignored>) {
        let (mut rules, mut ignored) = (RuleTable::default(), Vec::new());
        for (number, line) in numbered_lines(file) {
            let parsed = check_count_below_limit(rules.len(), MAX_RULES, "rules")
                .and_then(|()| decode_line(line, MAX_LINE_CHARS))
                .and_then(parse_rule);
            match parsed {
                Ok((from, redirect)) => rules.add(from, redirect),
                Err(reason) => ignored.push(Ignored { line: Some(number), reason }),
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
        path: &str,
        query: Option<&str>,
    ) -> Option<(RuleAction, bool)> {
        self.rules.matching(path).find_map(|(from, redirect)| {
            Some((redirect.action_for(&from.captures(path), path, query)?, redirect.is_forced))
        })
    }
}

impl Redirect {
    fn action_for(
        &self,
        values: &[(&str, &str)],
        path: &str,
        query: Option<&str>,
    ) -> Option<RuleAction> {
        let (url, status) = (self.to.expand(values)?, self.status);
        let page = decode_path(&url);
        if !status.is_redirection() {
            return Some(RuleAction::Rewrite { path: page?, status });
        }
        // A redirect to the requested path would loop forever.
        let is_other_path = page.as_deref() != Some(path);
        is_other_path.then(|| RuleAction::Redirect { to: with_query(url, query), status })
    }
}

/// Parses one line. A line with any unsupported part is rejected as a whole.
fn parse_rule(line: &str) -> Result<(PathPattern, Redirect), Reason> {
    let mut words = line.split_ascii_whitespace().take_while(|word| !word.starts_with('#'));
    let from = words.next().unwrap_or_default();
    let from = PathPattern::parse(from).ok_or_else(|| Reason::Path(excerpt(from)))?;
    let unsupported = |word: &str, otherwise: fn(String) -> Reason| {
        let is_condition = word.contains('=') && !word.contains(['/', '?']);
        if is_condition { Reason::Condition(excerpt(word)) } else { otherwise(excerpt(word)) }
    };
    let to = words.next().ok_or(Reason::NoTarget)?;
    let to = RedirectTarget::parse(to).ok_or_else(|| unsupported(to, Reason::Target))?;
    let (status, is_forced) = match words.next() {
        Some(word) => parse_status(word).ok_or_else(|| unsupported(word, Reason::Status))?,
        None => (StatusCode::MOVED_PERMANENTLY, false),
    };
    if let Some(word) = words.next() {
        return Err(Reason::Condition(excerpt(word)));
    }
    if !to.is_local() && !status.is_redirection() {
        return Err(Reason::Proxy);
    }
    Ok((from, Redirect { to, status, is_forced }))
}

fn parse_status(word: &str) -> Option<(StatusCode, bool)> {
    let digits = word.strip_suffix('!');
    let number: u16 = digits.unwrap_or(word).parse().ok()?;
    let status =
        StatusCode::from_u16(number).ok().filter(|_| ALLOWED_STATUSES.contains(&number))?;
    Some((status, digits.is_some()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What rules say of a path.
    fn found(file: &str, path: &str) -> String {
        let (redirects, _) = Redirects::parse(file.as_bytes());
        match redirects.first_match(path, Some("q=1")).map(|(found, _)| found) {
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
            assert_eq!(Redirects::parse(line.as_bytes()).1.len(), 1, "{line}");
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
        assert_eq!(Redirects::parse(file.as_bytes()).1.len(), 4);
        assert_eq!(found(&file, "long"), "nothing");
        assert_eq!(found(&file, "1999"), "301 /to/1999?q=1");
        assert_eq!(found(&file, "2000"), "nothing");
    }
}
