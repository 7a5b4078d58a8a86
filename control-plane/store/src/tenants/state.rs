//! What an owner's name stands for.

/// Prefix of the owner of an unrestricted API key's vaults, if a tenant has the key's name.
pub(super) const KEY_OWNER_PREFIX: &str = "key:";

/// The state of a row of `tenants`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TenantState {
    Active,
    /// Not a tenant: the name owns the vaults that an unrestricted API key created without naming a tenant.
    ApiKey,
    /// A tenant that got an API key's vaults, because an earlier version did not tell their names apart.
    Ambiguous,
    /// The name is kept, because its usage history and reserved names would pass to the next tenant that has it.
    Deleted,
}

/// How a name without a row is used.
#[derive(Debug, Clone, Copy)]
pub(super) struct NameUse {
    /// An API key has access to the name's vaults.
    pub(super) is_granted: bool,
    /// An unrestricted API key has this name.
    pub(super) is_key_name: bool,
    /// The key of this name created one of the name's vaults, and is not a key of that tenant.
    pub(super) has_key_vaults: bool,
}

impl TenantState {
    /// Returns the stored value, which the API also uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::ApiKey => "api_key",
            Self::Ambiguous => "ambiguous",
            Self::Deleted => "deleted",
        }
    }

    /// Decodes a stored value. One from a later version grants nothing.
    pub(super) fn parse(text: &str) -> Self {
        let known = [Self::Active, Self::ApiKey, Self::Ambiguous];
        known.into_iter().find(|state| state.as_str() == text).unwrap_or(Self::Deleted)
    }

    /// Returns whether API keys and roles may be given access to the name's vaults.
    pub fn is_tenant(self) -> bool {
        matches!(self, Self::Active | Self::Ambiguous)
    }

    /// Chooses the state that changes nobody's access.
    pub(super) fn infer(name_use: NameUse) -> Self {
        let NameUse { is_granted, is_key_name, has_key_vaults } = name_use;
        match is_granted {
            true if has_key_vaults => Self::Ambiguous,
            false if has_key_vaults || is_key_name => Self::ApiKey,
            _ => Self::Active,
        }
    }
}
