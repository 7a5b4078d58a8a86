//! Matches third-party error text: serde reports the kind of a deserialization error only in its message.

/// Whether an error means that a variable's name is not a configuration key.
pub(super) fn is_unknown_key(message: &str) -> bool {
    // A variable cannot be inside a list. Kubernetes creates such names for its services.
    message.contains("unknown field") || message.contains("invalid type: map")
}

/// Whether an error means that a required key is missing.
pub(super) fn is_missing_field(message: &str) -> bool {
    message.starts_with("missing field")
}

/// Adds an example to a parser's error message that lacks one.
pub(super) fn add_example_to_error(message: &str) -> String {
    const ADDRESS: &str = "invalid socket address syntax";
    let example =
        "use an IP address and a port, such as 127.0.0.1:4510, or 0.0.0.0:4510 for all interfaces";
    if message.contains(ADDRESS) {
        message.replace(ADDRESS, &format!("{ADDRESS}: {example}"))
    } else {
        message.to_owned()
    }
}
