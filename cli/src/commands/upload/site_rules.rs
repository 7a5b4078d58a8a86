//! Warnings about the lines of `_redirects` and `_headers` that edges will ignore.

use wcdn_site::Ignored;

use crate::text::plain;

/// Returns one warning for each ignored line, such as `_redirects line 3: ignored: …`, safe to print on a terminal.
///
/// `name` is the file's name in the vault. Only `_redirects` and `_headers` at the top level hold rules; any other
/// name gives no warnings.
pub(super) fn ignored_rule_warnings(name: &str, bytes: &[u8]) -> Vec<String> {
    let warning = |Ignored { line, reason }| {
        let line = line.map(|number| format!(" line {number}")).unwrap_or_default();
        plain(&format!("{name}{line}: ignored: {reason}"))
    };
    wcdn_site::ignored(name, bytes).into_iter().map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_the_file_the_line_and_the_reason() {
        let expected = "_headers line 2: ignored: the header line \"X-Frame-Options DENY\" has no colon; write Name: value";
        assert_eq!(ignored_rule_warnings("_headers", b"/*\n  X-Frame-Options DENY\n"), [expected]);
        let large = ignored_rule_warnings("_redirects", &vec![b'#'; wcdn_site::MAX_FILE + 1]);
        assert!(
            large[0].starts_with("_redirects: ignored: the file has 262145 bytes"),
            "{large:?}"
        );
        assert_eq!(ignored_rule_warnings("docs/_redirects", b"nonsense"), [""; 0]);
    }

    #[test]
    fn a_warning_contains_no_terminal_controls() {
        let warnings =
            ignored_rule_warnings("_redirects", "/a /b \x1b[2J\u{9b}\u{202e}".as_bytes());
        assert!(warnings[0].chars().all(|it| (' '..='~').contains(&it)), "{warnings:?}");
    }
}
