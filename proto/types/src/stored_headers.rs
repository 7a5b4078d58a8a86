//! The response headers that an upload can store with a file.

/// The lowercase names of the headers that edges send. `Content-Type` is stored separately.
pub const STORED_HEADERS: [&str; 6] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "cross-origin-resource-policy",
    "expires",
];
