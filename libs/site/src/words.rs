//! Classification of the words of a redirect rule.

use http::StatusCode;

/// Returns the words of a line, up to its comment.
pub(super) fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split_ascii_whitespace().take_while(|word| !word.starts_with('#'))
}

/// Parses a status, and returns whether it is forced with `!`.
pub(super) fn parse_status(word: &str) -> Option<(StatusCode, bool)> {
    let digits = word.strip_suffix('!');
    let number = digits.unwrap_or(word).parse().ok().filter(|number| *number < 600)?;
    Some((StatusCode::from_u16(number).ok()?, digits.is_some()))
}

/// Returns whether a word is a path or a URL with any scheme.
pub(super) fn is_url(word: &str) -> bool {
    let is_scheme = |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphabetic());
    word.starts_with('/') || word.split_once(':').is_some_and(|(scheme, _)| is_scheme(scheme))
}

/// Returns the name of a query parameter or a condition, such as `Country=ch`.
pub(super) fn condition_name(word: &str) -> Option<&str> {
    word.split_once('=').map(|(name, _)| name).filter(|name| !name.contains(['/', '?', ':']))
}
