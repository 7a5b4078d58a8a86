//! The roles that this control plane is configured with.

use std::collections::BTreeMap;

use wcdn_config::SsoRole;
use wcdn_proto::Scopes;
use wcdn_store::keys::{holder::Holder, model::Key};

/// The permissions of each role, by name.
#[derive(Debug)]
pub struct Roles(BTreeMap<String, Permissions>);

#[derive(Debug)]
struct Permissions {
    scopes: Scopes,
    /// Empty for all tenants.
    tenants: Vec<String>,
    has_long_lived_keys: bool,
}

impl Roles {
    /// Reads roles that the configuration has validated.
    pub fn new(roles: &[SsoRole]) -> Self {
        let permissions = |role: &SsoRole| Permissions {
            scopes: role.scopes.join(" ").parse().unwrap_or(Scopes::NONE),
            tenants: role.tenants.clone(),
            has_long_lived_keys: role.long_lived_keys,
        };
        Self(roles.iter().map(|role| (role.name.clone(), permissions(role))).collect())
    }

    /// Returns whether a person's key has more permissions than its role.
    ///
    /// During a rolling restart, a sign-in at a replica with the previous configuration can restore the role's former ones.
    pub(super) fn are_exceeded_by(&self, key: &Key) -> bool {
        let Holder::Person { role, .. } = &key.holder else { return false };
        let Some(Permissions { scopes, tenants, .. }) = self.0.get(role) else { return true };
        let owners = &key.settings.owners;
        let is_within_tenants = !owners.is_empty() && owners.iter().all(|it| tenants.contains(it));
        scopes.lacks(key.settings.scopes).is_some() || !(tenants.is_empty() || is_within_tenants)
    }

    /// Returns whether a role's sessions may create keys that outlive them.
    pub(super) fn has_long_lived_keys(&self, role: &str) -> bool {
        self.0.get(role).is_some_and(|role| role.has_long_lived_keys)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_with_the_former_permissions_of_its_role_is_detected() {
        let scopes = vec!["files:write".to_owned()];
        let tenants = vec!["acme".to_owned()];
        let roles = Roles::new(&[SsoRole {
            name: "web".to_owned(),
            scopes,
            tenants,
            ..SsoRole::default()
        }]);
        for (role, scopes, owners, exceeds) in [
            ("web", "files:write", "acme", false),
            ("web", "files:read", "acme", false),
            ("web", "files:write cache:purge", "acme", true),
            ("web", "files:write", "acme other", true),
            ("web", "files:write", "", true),
            ("removed", "files:read", "acme", true),
        ] {
            let mut key = Key::anonymous();
            key.holder = Holder::Person { id: "ann".to_owned(), role: role.to_owned() };
            key.settings.scopes = scopes.parse().unwrap();
            key.settings.owners = owners.split_whitespace().map(str::to_owned).collect();
            assert_eq!(roles.are_exceeded_by(&key), exceeds, "{role}: {scopes} in {owners}");
        }
    }
}
