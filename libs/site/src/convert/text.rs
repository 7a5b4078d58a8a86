//! Reads the values of a configuration, and turns them into words of a rule.

use serde_json::Value;

use crate::{is_blank, normalize_blanks};

/// Returns the first of these fields that is a string.
pub(super) fn string<'a>(entry: &'a Value, names: &[&str]) -> Result<&'a str, String> {
    names
        .iter()
        .find_map(|name| entry[name].as_str())
        .ok_or_else(|| format!("it has no string {:?}", names[0]))
}

/// Returns the items of a list. A value without brackets is one item, so that a condition or an exclusion is never lost.
pub(super) fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        item => std::slice::from_ref(item),
    }
}

/// Formats a value without quotes, and a list with commas.
pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(plain).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}

/// Encodes text so that it is one word of a rule, and not a comment.
pub(super) fn to_word(text: &str) -> String {
    let word = normalize_blanks(text).trim().replace(' ', "%20");
    word.strip_prefix('#').map(|rest| format!("%23{rest}")).unwrap_or(word)
}

/// Adds the leading slash that other hosts do not require.
pub(super) fn rooted(path: &str) -> String {
    let path = path.trim_matches(is_blank).trim_start_matches("./");
    let has_scheme = path.split(['/', '?']).next().is_some_and(|start| start.find(':') > Some(0));
    if path.starts_with('/') || has_scheme { path.to_owned() } else { format!("/{path}") }
}
