//! Vault membership.

use serde_json::{Value, json};

use super::{
    account::{Account, OWNER_ADDRESS, to_resource},
    error::ApiError,
    resources::{Resource, ResourceKind, string_field},
};

impl Account {
    /// Adds a member by wallet address.
    pub(super) fn add_member(&self, vault: &str, request: &Resource) -> Result<Resource, ApiError> {
        let mut resources = self.resources.lock();
        let vault_resource = resources.get(ResourceKind::Vault, vault)?;
        let (address, role) = (string_field(request, "address"), string_field(request, "role"));
        if !["owner", "contributor", "viewer"].contains(&role) || address.is_empty() {
            return Err(ApiError::bad_request("an address and a role are wanted"));
        }
        // Both fields are strings in responses, whatever their type in the request.
        let as_text = |key: &str| request.get(key).filter(|it| !it.is_null()).map(Value::to_string);
        let member = to_resource(json!({
            "vaultId": vault, "owner": OWNER_ADDRESS, "memberAddress": address, "role": role,
            "status": "accepted", "expiresAt": as_text("expiresAt"),
            "allowedPaths": as_text("allowedPaths"), "ownerAccess": request.get("ownerAccess"),
            "memberDetails": {"address": address, "name": request.get("name")},
            "keys": request.get("keys"), "encPrivateKey": request.get("encPrivateKey"),
            "__encrypted__": vault_resource.get("__encrypted__"), "__keys__": vault_resource.get("__keys__"),
        }));
        Ok(resources.add(ResourceKind::Member, member))
    }

    /// Revokes a membership or key. It stays listed with the status `revoked`.
    pub(super) fn revoke_member_or_api_key(
        &self,
        kind: ResourceKind,
        id: &str,
    ) -> Result<Resource, ApiError> {
        self.resources.lock().apply_patch(kind, id, to_resource(json!({"status": "revoked"})))
    }
}
