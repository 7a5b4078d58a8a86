//! The actor behind an operation.

/// Names of internal components that act as authors. API keys cannot use these names.
pub(crate) const INTERNAL_AUTHORS: [&str; 7] = [
    "command line",
    "configuration",
    "control-plane",
    "first start",
    "healing",
    "health",
    "storing",
];

/// The actor recorded for an operation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Author {
    /// ID of the API key; empty if none was used.
    pub key_id: String,
    /// Name of the API key or internal component.
    pub name: String,
    /// Client address; empty for an internal component.
    pub address: String,
    pub request_id: String,
}

impl Author {
    /// Creates the author for an internal component.
    pub fn internal(name: &str) -> Self {
        debug_assert!(
            cfg!(test) || INTERNAL_AUTHORS.contains(&name),
            "a key could be called {name:?}"
        );
        Self { name: name.to_owned(), ..Self::default() }
    }
}
