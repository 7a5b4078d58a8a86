//! Warnings about the lines of `_redirects` and `_headers` that edges will ignore.

use wcdn_site::Ignored;

use crate::text::plain;

/// Returns one warning for each ignored line, such as `_redirects line 3: ignored: …`, safe to print on a terminal.
///
/// `name` is the file's name in the vault. Only `_redirects` and `_headers` at the top level hold rules; any other
/// name gives no warnings. `head` is the start of a file of `size` bytes.
pub(super) fn ignored_rule_warnings(name: &str, head: &[u8], size: u64) -> Vec<String> {
    let warning = |Ignored { line, reason }| {
        let line = line.map(|number| format!(" line {number}")).unwrap_or_default();
        plain(&format!("{name}{line}: ignored: {reason}"))
    };
    let ignored = wcdn_site::ignored(name, head).into_iter();
    ignored.map(|it| it.with_file_size(size)).map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_the_file_the_line_and_the_reason() {
        let expected = "_headers line 2: ignored: the header line \"X-Frame-Options DENY\" has no colon; write Name: value";
        let headers = b"/*\n  X-Frame-Options DENY\n";
        assert_eq!(ignored_rule_warnings("_headers", headers, 26), [expected]);
        let head = vec![b'#'; wcdn_site::MAX_FILE + 1];
        let large = ignored_rule_warnings("_redirects", &head, 1 << 30);
        assert!(
            large[0].starts_with("_redirects: ignored: the file has 1073741824 bytes"),
            "{large:?}"
        );
        assert_eq!(ignored_rule_warnings("docs/_redirects", b"nonsense", 8), [""; 0]);
    }

    #[test]
    fn a_warning_contains_no_terminal_controls() {
        let warnings =
            ignored_rule_warnings("_redirects", "/a /b \x1b[2J\u{9b}\u{202e}".as_bytes(), 15);
        assert!(warnings[0].chars().all(|it| (' '..='~').contains(&it)), "{warnings:?}");
    }
}
