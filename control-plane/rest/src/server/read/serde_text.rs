//! Matches third-party error text: serde and axum report the kind of an error, and its field, only in the message.

use wcdn_core::refusal::Refusal;

use super::Problem;

/// Whether the message itself names the field, which is unknown or missing.
pub(super) fn message_mentions_field(cause: &str) -> bool {
    cause.starts_with("unknown field") || cause.starts_with("missing field")
}

/// Converts axum's rejection of a query string.
pub(super) fn query_rejection_to_problem(text: &str) -> Problem {
    to_problem(text.strip_prefix("Failed to deserialize query string: ").unwrap_or(text), "query")
}

/// Replaces Rust type names in a parser error with plain words.
pub(super) fn simplify_type_names(cause: &str) -> String {
    let mut message = cause.to_owned();
    for (rust_text, plain_text) in [
        ("expected u64", "expected a whole number"),
        ("expected u32", "expected a whole number"),
        ("expected a sequence", "expected a list"),
    ] {
        message = message.replace(rust_text, plain_text);
    }
    message
}

/// Converts a parser error to a validation error for the field that it names, or else for `default_field`.
pub(super) fn to_problem(text: &str, default_field: &str) -> Problem {
    let field_after = |marker: &str| {
        let (_, rest) = text.split_once(marker)?;
        rest.split_once('`').map(|(field, _)| field.to_owned())
    };
    let field = field_after("unknown field `").or_else(|| field_after("missing field `"));
    // Query errors have the form "ids: invalid type …".
    let is_name =
        |field: &str| field.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let (prefix, text) = match text.split_once(": ") {
        Some((prefix, rest)) if is_name(prefix) => (Some(prefix.to_owned()), rest),
        _ => (None, text),
    };
    let text =
        if text == "invalid digit found in string" { "expected a whole number" } else { text };
    let field = field.or(prefix).unwrap_or_else(|| default_field.to_owned());
    Refusal::invalid(field, format!("is invalid: {text}")).into()
}
