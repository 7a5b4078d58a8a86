//! Turns a message into a sentence.

/// Capitalizes a message and ends it with a period. The message must not start with a name.
pub(crate) fn sentence(message: &str) -> String {
    let mut chars = message.chars();
    let first = chars.next().map(|first| first.to_ascii_uppercase());
    let period = if message.ends_with('.') { None } else { Some('.') };
    first.into_iter().chain(chars).chain(period).collect()
}
