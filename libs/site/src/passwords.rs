//! Netlify's `Basic-Auth: USER:PASSWORD USER:PASSWORD` rule in `_headers`.

use std::collections::HashMap;

use crate::{
    MAX_FILE, MAX_PASSWORD_BYTES, Reason,
    header_names::BASIC_AUTH,
    lines::{normalize_blanks, numbered_lines},
    to_utf8,
};

const HASH_PREFIX: &str = "$pbkdf2-sha256$";

/// A user name and password that give access to a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Credential {
    /// The user name, which is case-sensitive.
    pub user: Box<str>,
    /// The PBKDF2 hash of the password.
    pub hash: Box<str>,
}

/// A user name with a password or its hash.
pub(crate) type Pair = (String, String);

impl Credential {
    /// Returns `None` for a clear-text password, which edges ignore.
    pub(crate) fn from_hashed((user, hash): Pair) -> Option<Self> {
        hash.starts_with(HASH_PREFIX).then(|| Self { user: user.into(), hash: hash.into() })
    }
}

/// Returns the number of the first line with a `Basic-Auth` rule, whether or not it is valid or hashed.
pub fn first_rule_line(file: &[u8]) -> Option<usize> {
    numbered_lines(&to_utf8(file)).find(|(_, line)| is_rule(line)).map(|(number, _)| number)
}

/// Returns a `_headers` file as UTF-8, with each password replaced by the result of `hash`. Rules in comments are removed.
///
/// The file must have passed [`crate::ignored_rules`]. `hash` is called once for each different pair, and must
/// return an existing hash unchanged.
///
/// # Errors
/// If a rule is malformed, or if the result is so large that edges would ignore it.
pub fn hash_all(file: &[u8], mut hash: impl FnMut(&str) -> String) -> Result<Vec<u8>, Reason> {
    let text = String::from_utf8_lossy(&to_utf8(file)).replace("\r\n", "\n");
    let (mut hashed_pairs, mut lines) = (HashMap::<Pair, String>::new(), Vec::new());
    for line in text.split(['\n', '\r']) {
        if !is_rule(line.as_bytes()) {
            lines.push(line.to_owned());
        } else if normalize_blanks(line).trim_start().starts_with('#') {
            lines.push(String::new());
        } else {
            let mut rule = "  Basic-Auth:".to_owned();
            for pair in parse_rule(line.as_bytes())? {
                let entry = hashed_pairs.entry(pair);
                rule.push_str(
                    entry.or_insert_with_key(|(user, password)| {
                        format!(" {user}:{}", hash(password))
                    }),
                );
            }
            lines.push(rule);
        }
    }
    let hashed = lines.join("\n").into_bytes();
    match hashed.len().max(file.len()) {
        bytes if bytes > MAX_FILE => Err(Reason::FileTooLarge { bytes }),
        _ => Ok(hashed),
    }
}

/// Returns whether a line has a `Basic-Auth` rule, even a malformed one.
pub(crate) fn is_rule(line: &[u8]) -> bool {
    let line = normalize_blanks(&String::from_utf8_lossy(line)).to_ascii_lowercase();
    let start = line.trim_start_matches(|c: char| !c.is_ascii_alphanumeric() && !"/!".contains(c));
    start.split([':', '=', ' ', '"']).next() == Some(BASIC_AUTH) || line.contains(" basic-auth:")
}

/// Returns the pairs of a rule, of which there is at least one.
pub(crate) fn parse_rule(line: &[u8]) -> Result<Vec<Pair>, Reason> {
    let line = str::from_utf8(line).map(normalize_blanks).unwrap_or_default();
    let is_valid = |text: &str| {
        (1..=MAX_PASSWORD_BYTES).contains(&text.len()) && !text.contains(char::is_control)
    };
    let parse_pair = |word: &str| {
        let (user, password) = word.split_once(':')?;
        (is_valid(user) && is_valid(password)).then(|| (user.to_owned(), password.to_owned()))
    };
    line.split_once(':')
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case(BASIC_AUTH))
        .and_then(|(_, value)| value.split_whitespace().map(parse_pair).collect::<Option<Vec<_>>>())
        .filter(|pairs| !pairs.is_empty())
        .ok_or(Reason::MalformedPassword)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{HEADERS, MAX_CREDENTIALS, Rules, Severity, ignored_rules};

    fn fake_hash(_password: &str) -> String {
        format!("{HASH_PREFIX}{}", "x".repeat(73))
    }

    fn users(file: &[u8], path: &str) -> Option<String> {
        let rules = Rules::parse_for_site(b"", &hash_all(file, fake_hash).unwrap());
        assert!(!rules.headers(path).contains_key(BASIC_AUTH));
        Some(rules.credentials(path)?.iter().map(|it| &*it.user).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_last_matching_rule_protects_a_page_and_its_file_name() {
        let file = b"/a/*\nBasic-Auth: ann:1 bob:2:3\nbasic-auth: ann:1\n/a/b/\nBasic-Auth: cy:4\n\
            /page\nBasic-Auth: di:5\n/*\n! Basic-Auth\nX-A: 1";
        for (path, expected) in [
            ("a", Some("ann bob")),
            ("a/x.js", Some("ann bob")),
            ("a/b/", Some("cy")),
            ("a/b/index.html", Some("cy")),
            ("page.html", Some("di")),
            ("pageindex.html", None),
            ("", None),
        ] {
            assert_eq!(users(file, path).as_deref(), expected, "{path}");
        }
    }

    #[test]
    fn a_rule_that_matches_no_file_or_clean_url_is_listed() {
        let file = ["/Staff/*", "/staff/*", "/staff/", "/plan"]
            .map(|path| format!("{path}\nBasic-Auth: a:b\n"))
            .concat();
        let rules = Rules::parse_for_site(b"", &hash_all(file.as_bytes(), fake_hash).unwrap());
        assert_eq!(
            rules.unmatched_password_paths(&["staff/index.html", "plan.html"]),
            ["/Staff/*"]
        );
    }

    #[test]
    fn only_hashes_on_a_sites_own_host_protect() {
        let file = b"/*\nBasic-Auth: a:b";
        assert!(!Rules::parse_for_site(b"", file).has_passwords());
        assert!(!Rules::parse(b"", &hash_all(file, fake_hash).unwrap()).has_passwords());
    }

    #[test]
    fn passwords_are_hashed_once_in_any_encoding() {
        let text = "\u{feff}/a\r\n\u{a0}Basic-Auth: a:secret\r# Basic-Auth: b:secret\n/b\nBasic-Auth: a:secret\n";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for file in [text.as_bytes().to_vec(), utf16, [text.as_bytes(), &b"# \xfc"[..]].concat()] {
            let mut calls = 0;
            let hashed = hash_all(&file, |password| {
                calls += 1;
                fake_hash(password)
            });
            assert!(!String::from_utf8(hashed.unwrap()).unwrap().contains("secret"));
            assert_eq!((calls, first_rule_line(&file)), (1, Some(2)));
            assert_eq!(users(&file, "a").as_deref(), Some("a"));
        }
    }

    #[test]
    fn no_limit_silently_drops_a_rule() {
        let rule = "/*\nBasic-Auth: a:b\n";
        let many: Vec<_> =
            (0..=MAX_CREDENTIALS).map(|n| format!("/*\nBasic-Auth: a:{n}\n")).collect();
        for file in [many.concat(), "/a\n".repeat(1_000) + rule] {
            let last = ignored_rules(HEADERS, file.as_bytes()).pop().unwrap();
            assert_eq!(last.reason.severity(), Severity::RestrictsAccess);
        }
        let oversized_headers = format!("/*\nX-A: {}\n", "a".repeat(10_000)).repeat(2) + rule;
        assert!(users(oversized_headers.as_bytes(), "").is_some());
        let full = format!("{rule}{}", "#".repeat(MAX_FILE - rule.len()));
        assert!(matches!(hash_all(full.as_bytes(), fake_hash), Err(Reason::FileTooLarge { .. })));
    }

    proptest! {
        #[test]
        fn a_rule_protects_or_stops_the_deploy(rest in "( a:b|[ :#\r\n]|\\PC){0,6}") {
            let file = format!("/*\nBasic-Auth:{rest}");
            let ignored = ignored_rules(HEADERS, file.as_bytes());
            let stops = ignored.iter().any(|it| it.reason.severity() == Severity::RestrictsAccess);
            prop_assert!(stops || users(file.as_bytes(), "a").is_some());
        }
    }
}
