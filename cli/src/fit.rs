//! Fits text to the width of a terminal.

use std::{mem, os::fd::AsFd};

use unicode_width::UnicodeWidthStr as _;

/// Returns the number of columns, if the stream is a terminal that reports its size.
pub(crate) fn terminal_width(stream: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(stream).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

/// Shortens text to `width` columns, and marks the cut with an ellipsis.
pub(crate) fn clip(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let prefixes = text.char_indices().map(|(at, _)| text.split_at(at).0);
    let kept = prefixes.take_while(|prefix| prefix.width() < width).last();
    format!("{}…", kept.unwrap_or_default())
}

/// Wraps text at spaces, and indents continuation lines where they have room for it.
///
/// A word or suggested command that is wider than `width` gets its own line, so that it can be copied whole.
pub(crate) fn wrap(text: &str, width: usize, indent: usize) -> Vec<String> {
    let (mut lines, mut line) = (Vec::new(), String::new());
    for part in unbreakable_parts(text) {
        let length = part.trim_end().width();
        if length > 0 && line.width() + length > width && !line.trim().is_empty() {
            lines.push(line.trim_end().to_owned());
            line = " ".repeat(if indent + length <= width { indent } else { 0 });
        }
        line.push_str(&part);
    }
    lines.push(line.trim_end().to_owned());
    lines
}

/// Returns the smallest width that [`wrap`] can fit the text into.
pub(crate) fn min_width(text: &str) -> usize {
    unbreakable_parts(text).iter().map(|part| part.trim_end().width()).max().unwrap_or(0)
}

/// Returns the column where the value of a padded `label  value` line starts, or 0 for other text.
pub(crate) fn value_column(line: &str) -> usize {
    line.split_once("  ")
        .map_or(0, |(_, value)| line.width().saturating_sub(value.trim_start().width()))
}

/// Splits text after each space, except inside a command: a pasted line break would run half of it.
///
/// A command is in backticks, or extends from `: wcdn` to the next semicolon. So do the flags that accept a risk.
fn unbreakable_parts(text: &str) -> Vec<String> {
    let (mut parts, mut part) = (Vec::new(), String::new());
    let (mut in_backticks, mut in_command, mut follows_colon) = (false, false, false);
    for word in text.split_inclusive(' ') {
        part.push_str(word);
        in_backticks ^= word.matches('`').count() % 2 == 1;
        let starts_command = follows_colon && ["wcdn ", "--accept ", "--allow "].contains(&word);
        in_command = (in_command || starts_command) && !word.ends_with("; ");
        follows_colon = word.ends_with(": ");
        if !in_backticks && !in_command {
            parts.push(mem::take(&mut part));
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn commands_and_urls_stay_whole() {
        assert_eq!(
            wrap("to check, run: wcdn edges list; or `wcdn status` at https://a.example/b", 18, 2),
            [
                "to check, run:",
                "  wcdn edges list;",
                "  or `wcdn status`",
                "  at",
                "https://a.example/b"
            ]
        );
    }

    #[test]
    fn a_value_continues_in_its_own_column() {
        let line = "cost   not known yet";
        assert_eq!(wrap(line, 16, value_column(line)), ["cost   not known", "       yet"]);
    }

    #[test]
    fn clipping_counts_terminal_cells() {
        assert_eq!([6, 5].map(|width| clip("写真集", width)), ["写真集", "写真…"]);
    }

    proptest! {
        #[test]
        fn wrapped_text_fits_and_keeps_every_word(
            text in "[a-c写][a-c写` ]{0,60}", width in 0_usize..30, indent in 0_usize..9
        ) {
            let lines = wrap(&text, width, indent);
            let limit = width.max(min_width(&text));
            prop_assert!(lines.iter().all(|line| line.width() <= limit));
            prop_assert!(lines.join(" ").split_whitespace().eq(text.split_whitespace()));
        }
    }
}
