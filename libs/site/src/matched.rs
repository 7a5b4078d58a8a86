//! The `_redirects` rule that matches a URL, for explanations.

use http::StatusCode;

use crate::{RequestUrl, Rules, lines::numbered_lines, redirects::RuleAction, to_utf8};

/// The first rule that matches a URL. Unless it is forced, it applies only if the path has no file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MatchedRule {
    /// The line number, from 1.
    pub line: usize,
    /// The location of a redirect, or the decoded path of a rewrite without its leading slash. Empty for an unsupported rule.
    pub target: String,
    /// The response status.
    pub status: StatusCode,
    /// Whether the rule applies even if the path has a file.
    pub is_forced: bool,
}

impl Rules {
    /// Returns the rule that a [`PathResolution`](crate::PathResolution) with these arguments uses.
    pub fn matching_rule(&self, url: RequestUrl<'_>, query: Option<&str>) -> Option<MatchedRule> {
        let rule = self.redirects.first_rule(url, query)?;
        let (target, status) = match rule.action {
            RuleAction::Redirect { to, status } => (to, status),
            RuleAction::Rewrite { path, status } => (path, status),
            RuleAction::Unsupported(_) => (String::new(), StatusCode::NOT_IMPLEMENTED),
        };
        Some(MatchedRule { line: rule.line, target, status, is_forced: rule.is_forced })
    }
}

impl MatchedRule {
    /// Returns the rule's line in the file that it was parsed from.
    pub fn text(&self, file: &[u8]) -> Option<String> {
        let file = to_utf8(file);
        let (_, line) = numbered_lines(&file).find(|(number, _)| *number == self.line)?;
        Some(String::from_utf8_lossy(line).into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_matched_rule_has_its_line_and_expanded_target() {
        let file = b"# comment\r\n\r\n/a/* /b/:splat 200!\r\n";
        let rules = Rules::parse(file, b"");
        let rule = rules.matching_rule("a/c".into(), None).unwrap();
        assert_eq!((rule.line, rule.target.as_str(), rule.is_forced), (3, "b/c", true));
        assert_eq!(rule.text(file).unwrap(), "/a/* /b/:splat 200!");
        assert_eq!(rules.matching_rule("c".into(), None), None);
    }
}
