//! Splits a rules file into lines, with any line ending.

use crate::ignored::Reason;

/// Returns all lines. LF, CRLF and CR each end a line.
pub(super) fn split_lines(file: &[u8]) -> impl Iterator<Item = &[u8]> {
    let file = file.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(file);
    file.split(|byte| *byte == b'\n')
        .flat_map(|line| line.strip_suffix(b"\r").unwrap_or(line).split(|byte| *byte == b'\r'))
}

/// Returns the trimmed lines with their numbers, without empty lines and comments.
pub(super) fn numbered_lines(file: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let lines = (1..).zip(split_lines(file).map(|line| {
        str::from_utf8(line)
            .map_or(line.trim_ascii(), |text| text.trim_matches(is_blank).as_bytes())
    }));
    lines.filter(|(_, line)| !line.is_empty() && !line.starts_with(b"#"))
}

/// Returns whether a character is white space or invisible. Text that is copied from a web page often has such characters.
pub fn is_blank(c: char) -> bool {
    // A variation selector is part of an emoji.
    c.is_whitespace()
        || wcdn_types::written::is_invisible(c) && !matches!(c, '\u{fe00}'..='\u{fe0f}')
}

/// Replaces all white space with spaces, and removes invisible characters. Joiners stay after non-ASCII text, where they are part of the spelling.
pub fn normalize_blanks(text: &str) -> String {
    let mut normalized = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            _ if c.is_whitespace() => normalized.push(' '),
            '\u{200c}' | '\u{200d}' if normalized.ends_with(|last: char| !last.is_ascii()) => {
                normalized.push(c)
            }
            _ if is_blank(c) => {}
            _ => normalized.push(c),
        }
    }
    normalized
}

/// Decodes a line of at most `limit` characters.
pub(super) fn decode_line(line: &[u8], limit: usize) -> Result<&str, Reason> {
    let text = std::str::from_utf8(line).map_err(|_| Reason::NotUtf8)?;
    let fits = text.len() <= limit || text.chars().count() <= limit;
    if fits { Ok(text) } else { Err(Reason::LineTooLong { limit }) }
}

/// Checks that there is space for another item after `count` of them.
pub(super) fn check_count_below_limit(
    count: usize,
    limit: usize,
    unit: &'static str,
) -> Result<(), Reason> {
    if count < limit { Ok(()) } else { Err(Reason::TooMany { limit, unit }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_the_same_however_a_file_was_saved() {
        for file in [
            "/a /b\n/c /d",
            "\u{feff}/a /b\r\n/c /d\r\n",
            "/a /b\r/c /d\r",
            "# a comment\n\n\t/a /b  \n   \n  # another\n/c /d\n\n",
        ] {
            let read: Vec<_> = numbered_lines(file.as_bytes())
                .map(|(_, line)| decode_line(line, 5).ok())
                .collect();
            assert_eq!(read, [Some("/a /b"), Some("/c /d")], "{file:?}");
        }
    }

    #[test]
    fn overlong_and_non_text_lines_are_detected() {
        assert_eq!(decode_line("/ü /ö".as_bytes(), 5), Ok("/ü /ö"), "characters count, not bytes");
        assert_eq!(decode_line(b"/a /bc", 5), Err(Reason::LineTooLong { limit: 5 }));
        assert_eq!(decode_line(b"/\xFC", 5), Err(Reason::NotUtf8));
    }
}
