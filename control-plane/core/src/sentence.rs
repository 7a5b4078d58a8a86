//! Capitalization, punctuation and plurals of messages.

/// Capitalizes a message and ends it with a period. The message must not start with a name.
pub(crate) fn sentence(message: &str) -> String {
    let mut chars = message.chars();
    let first = chars.next().map(|first| first.to_ascii_uppercase());
    let period = if message.ends_with('.') { None } else { Some('.') };
    first.into_iter().chain(chars).chain(period).collect()
}

/// Formats a number with its noun, such as "2 files".
pub(crate) fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
