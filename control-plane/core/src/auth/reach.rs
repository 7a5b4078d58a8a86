//! The vaults that a caller can access: those of its key, and those shared with it.

use wcdn_proto::Scope;
use wcdn_store::{
    Store,
    members::model::{Membership, Role},
    vaults::model::{Vault, VaultScope},
};

use super::{Caller, Operation};
use crate::refusal::Refusal;

impl Caller {
    /// Returns the vaults in which the caller may perform the requested operation. Memberships are read on every call,
    /// so a removal takes effect immediately, even during a stream.
    ///
    /// # Errors
    /// Database errors.
    pub(crate) async fn accessible_vaults(&self, store: &Store) -> Result<VaultScope, Refusal> {
        let VaultScope::Only { owners, mut vaults } =
            VaultScope::from_key_settings(&self.key.settings)
        else {
            return Ok(VaultScope::All);
        };
        let shared = self.memberships(store).await?;
        let permitted = shared.into_iter().filter(|shared| shared.role >= self.required_role());
        vaults.extend(permitted.map(|shared| shared.vault));
        Ok(VaultScope::Only { owners, vaults })
    }

    /// Returns whether the caller may perform the requested operation in `vault`.
    ///
    /// # Errors
    /// [`Refusal::RoleMissing`] if the caller is a member whose role is too low, and database errors.
    pub(crate) async fn can_access(&self, store: &Store, vault: &Vault) -> Result<bool, Refusal> {
        // The scopes for deploys allow uploads only to the vaults of sites.
        let is_upload = |operation| {
            matches!(
                operation,
                Operation::UploadFile | Operation::GetUpload | Operation::EstimateCost
            )
        };
        if self.grant.is_some_and(|grant| is_upload(grant.operation))
            && !self.key.settings.scopes.has(Scope::FilesUpload)
            && !store.in_time(store.is_site_vault(&vault.id)).await?
        {
            return Ok(false);
        }
        if self.has_full_access(vault) {
            return Ok(true);
        }
        match self.membership(store, vault).await? {
            None => Ok(false),
            Some(membership) if membership.role >= self.required_role() => Ok(true),
            Some(_) => Err(Refusal::RoleMissing {
                vault: vault.name.clone(),
                role: self.required_role().as_str(),
            }),
        }
    }

    /// Returns whether the key's own settings give full access to `vault`, within the key's scopes.
    pub(crate) fn has_full_access(&self, vault: &Vault) -> bool {
        VaultScope::from_key_settings(&self.key.settings).includes(vault)
    }

    /// Returns whether the caller has full access to `vault`, through its key or as a member with the owner role.
    ///
    /// # Errors
    /// Database errors.
    pub(crate) async fn is_owner(&self, store: &Store, vault: &Vault) -> Result<bool, Refusal> {
        let is_owner = |membership: Membership| membership.role == Role::Owner;
        Ok(self.has_full_access(vault)
            || self.membership(store, vault).await?.is_some_and(is_owner))
    }

    /// Returns the caller's membership of `vault`, if any.
    pub(crate) async fn membership(
        &self,
        store: &Store,
        vault: &Vault,
    ) -> Result<Option<Membership>, Refusal> {
        let shared = self.memberships(store).await?;
        Ok(shared.into_iter().find(|shared| shared.vault == vault.id))
    }

    async fn memberships(&self, store: &Store) -> Result<Vec<Membership>, Refusal> {
        Ok(store.in_time(store.list_memberships(&self.key.id)).await?)
    }

    /// Returns the member role that the requested operation needs.
    fn required_role(&self) -> Role {
        self.grant.as_ref().map_or(Role::Owner, |grant| grant.operation.role())
    }
}
