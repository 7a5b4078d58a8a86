//! The actor behind an operation.

use wcdn_proto::{Scope, Scopes};

/// Names of internal components that act as authors. API keys cannot use these names.
pub(crate) const INTERNAL_AUTHORS: [&str; 9] = [
    "block matching",
    "command line",
    "configuration",
    "control-plane",
    "first start",
    "healing",
    "health",
    "sign-in",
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
    pub deploy_access: DeployAccess,
}

/// The deploys whose files an operation may change. Each level includes the ones before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DeployAccess {
    #[default]
    Unpublished,
    Retained,
    Live,
}

impl From<Scopes> for DeployAccess {
    fn from(scopes: Scopes) -> Self {
        if scopes.has(Scope::FilesWrite) { Self::Retained } else { Self::Unpublished }
    }
}

impl Author {
    /// Applies a request's `force` option, which has no effect without the `files:write` scope.
    #[must_use]
    pub fn with_force(mut self, force: bool) -> Self {
        if force && self.deploy_access == DeployAccess::Retained {
            self.deploy_access = DeployAccess::Live;
        }
        self
    }

    /// Returns whether [`Self::with_force`] took effect.
    pub(crate) fn is_forced(&self) -> bool {
        self.deploy_access == DeployAccess::Live
    }

    /// Creates the author for an internal component.
    pub fn internal(name: &str) -> Self {
        debug_assert!(
            cfg!(test) || INTERNAL_AUTHORS.contains(&name),
            "a key could be called {name:?}"
        );
        Self { name: name.to_owned(), ..Self::default() }
    }
}
