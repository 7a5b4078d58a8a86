//! Operations on vaults, folders and files.

use http::StatusCode;
use serde_json::{Value, json};

use super::{
    account::{Account, OWNER_ADDRESS, UploadMetadata, to_resource},
    error::ApiError,
    resources::{Resource, ResourceKind, Resources, is_trashed, string_field},
};

/// ID of the trash folder, which all vaults share.
pub(super) const TRASH_FOLDER_ID: &str = "7a05c1d1-0000-4000-a000-00000000dead";

/// Fields that an update may change.
const UPDATABLE_FIELDS: [&str; 8] =
    ["name", "description", "tags", "status", "parentId", "role", "expiresAt", "keys"];

impl Account {
    pub(super) fn add_vault(&self, request: &Resource) -> Result<Resource, ApiError> {
        require_name(request)?;
        let is_encrypted = request.get("encrypted") == Some(&Value::Bool(true));
        let mut vault = to_resource(json!({
            "owner": OWNER_ADDRESS, "name": request["name"], "description": request.get("description"),
            "tags": request.get("tags"), "encrypted": is_encrypted, "status": "active",
        }));
        if is_encrypted {
            // Clients read one field name in lists and the other in single vaults.
            let keys = request.get("keys").cloned().unwrap_or_default();
            vault.extend(to_resource(
                json!({"keys": keys, "__keys__": keys, "__encrypted__": true}),
            ));
        }
        let vault = self.resources.lock().add(ResourceKind::Vault, vault);
        self.add_member(
            string_field(&vault, "id"),
            &to_resource(json!({"address": OWNER_ADDRESS, "role": "owner"})),
        )?;
        Ok(vault)
    }

    pub(super) fn add_folder(&self, request: &Resource) -> Result<Resource, ApiError> {
        require_name(request)?;
        let mut resources = self.resources.lock();
        let mut folder = inherited_fields(
            &resources,
            string_field(request, "vaultId"),
            string_field(request, "parentId"),
        )?;
        folder.extend(to_resource(json!({"name": request["name"], "type": "Folder", "size": 0})));
        Ok(resources.add(ResourceKind::Folder, folder))
    }

    /// Updates a resource. Trashing or restoring a folder also applies to its contents.
    pub(super) fn apply_update(
        &self,
        kind: ResourceKind,
        id: &str,
        mut patch: Resource,
    ) -> Result<Resource, ApiError> {
        patch.retain(|key, _| UPDATABLE_FIELDS.contains(&key.as_str()));
        let mut resources = self.resources.lock();
        let before = resources.get(kind, id)?;
        if let Some(parent) = patch.get("parentId").and_then(Value::as_str) {
            inherited_fields(&resources, string_field(before, "vaultId"), parent)?;
        }
        if let Some(status) = patch.get("status").filter(|_| kind == ResourceKind::Folder).cloned()
        {
            for (kind, id) in resources.descendants(id) {
                resources.apply_patch(kind, &id, to_resource(json!({"status": status})))?;
            }
        }
        resources.apply_patch(kind, id, patch)
    }

    /// Permanently deletes a resource. A vault must be empty, and a file or folder must be in the trash.
    pub(super) fn delete_permanently(&self, kind: ResourceKind, id: &str) -> Result<(), ApiError> {
        let mut resources = self.resources.lock();
        let is_trashed = is_trashed(resources.get(kind, id)?);
        let descendants = resources.descendants(id);
        match kind {
            ResourceKind::Vault if !descendants.is_empty() => {
                return Err(ApiError::bad_request("the vault is not empty"));
            }
            ResourceKind::Folder | ResourceKind::File if !is_trashed => {
                return Err(ApiError::bad_request(
                    "only what is in the trash can be deleted permanently",
                ));
            }
            _ => {}
        }
        for (kind, id) in descendants.into_iter().chain([(kind, id.to_owned())]) {
            resources.remove(kind, &id);
            self.contents.lock().remove(&id);
        }
        Ok(())
    }

    /// Empties a vault.
    pub(super) fn purge_vault(&self, vault: &str) -> Result<(), ApiError> {
        let mut resources = self.resources.lock();
        resources.get(ResourceKind::Vault, vault)?;
        for (kind, id) in resources.descendants(vault) {
            resources.remove(kind, &id);
            self.contents.lock().remove(&id);
        }
        Ok(())
    }

    /// Returns the trash as a folder resource.
    pub(super) fn trash_folder(&self) -> Resource {
        let resources = self.resources.lock();
        let files = resources.all_of_kind(ResourceKind::File).filter(|file| is_trashed(file));
        let size: u64 = files.filter_map(|file| file.get("size")?.as_u64()).sum();
        to_resource(
            json!({"id": TRASH_FOLDER_ID, "name": "Trash", "type": "Folder", "owner": OWNER_ADDRESS, "size": size}),
        )
    }

    pub(super) fn empty_trash(&self) {
        let mut resources = self.resources.lock();
        for kind in [ResourceKind::Folder, ResourceKind::File] {
            let trashed = resources.all_of_kind(kind).filter(|resource| is_trashed(resource));
            let trashed: Vec<_> =
                trashed.map(|resource| string_field(resource, "id").to_owned()).collect();
            for id in trashed {
                resources.remove(kind, &id);
                self.contents.lock().remove(&id);
            }
        }
    }
}

/// Returns the fields that a file inherits from its destination.
pub(super) fn destination_fields(
    resources: &Resources,
    metadata: &UploadMetadata,
) -> Result<Resource, ApiError> {
    let text = |key: &str| metadata.get(key).map(String::as_str).unwrap_or_default();
    inherited_fields(resources, text("vaultId"), text("parentId"))
}

/// Returns the fields that a folder or file inherits from its location. An empty `parent` means the vault's root.
fn inherited_fields(
    resources: &Resources,
    vault: &str,
    parent: &str,
) -> Result<Resource, ApiError> {
    let vault_resource = resources.get(ResourceKind::Vault, vault)?;
    let parent = if parent.is_empty() { vault } else { parent };
    if parent != vault && is_trashed(resources.get(ResourceKind::Folder, parent)?) {
        return Err(ApiError::bad_request("the folder is in the trash"));
    }
    Ok(to_resource(json!({
        "vaultId": vault, "parentId": parent, "owner": OWNER_ADDRESS, "status": "active",
        "__encrypted__": vault_resource.get("__encrypted__"), "__keys__": vault_resource.get("__keys__"),
    })))
}

fn require_name(request: &Resource) -> Result<(), ApiError> {
    if string_field(request, "name").is_empty() {
        return Err(ApiError(StatusCode::BAD_REQUEST, "a name is missing"));
    }
    Ok(())
}
