//! Escaping for the HTML pages that an edge generates.

use std::fmt::Write as _;

/// Escapes text for HTML.
pub(super) fn escape_html(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' | '<' | '>' | '"' | '\'' => {
                write!(escaped, "&#{};", u32::from(c)).expect("a string grows");
            }
            c => escaped.push(c),
        }
    }
    escaped
}
