//! Operations on vaults, folders and files.

use http::StatusCode;
use serde_json::{Value, json};

use super::{
    account::{Account, OWNER, to_resource},
    error::ApiError,
    resources::{Kind, Resource, Resources, is_trashed, text},
};

/// ID of the trash folder, which all vaults share.
pub(super) const TRASH: &str = "7a05c1d1-0000-4000-a000-00000000dead";

/// Fields that an update may change.
const CHANGEABLE: [&str; 8] =
    ["name", "description", "tags", "status", "parentId", "role", "expiresAt", "keys"];

impl Account {
    pub(super) fn add_vault(&self, asked: &Resource) -> Result<Resource, ApiError> {
        require_name(asked)?;
        let is_encrypted = asked.get("encrypted") == Some(&Value::Bool(true));
        let mut vault = to_resource(json!({
            "owner": OWNER, "name": asked["name"], "description": asked.get("description"),
            "tags": asked.get("tags"), "encrypted": is_encrypted, "status": "active",
        }));
        if is_encrypted {
            // Clients read one field name in lists and the other in single vaults.
            let keys = asked.get("keys").cloned().unwrap_or_default();
            vault.extend(to_resource(
                json!({"keys": keys, "__keys__": keys, "__encrypted__": true}),
            ));
        }
        let vault = self.things.lock().add(Kind::Vault, vault);
        self.add_member(
            text(&vault, "id"),
            &to_resource(json!({"address": OWNER, "role": "owner"})),
        )?;
        Ok(vault)
    }

    pub(super) fn add_folder(&self, asked: &Resource) -> Result<Resource, ApiError> {
        require_name(asked)?;
        let mut things = self.things.lock();
        let mut folder =
            inherited_fields(&things, text(asked, "vaultId"), text(asked, "parentId"))?;
        folder.extend(to_resource(json!({"name": asked["name"], "type": "Folder", "size": 0})));
        Ok(things.add(Kind::Folder, folder))
    }

    /// Updates a resource. Trashing or restoring a folder also applies to its contents.
    pub(super) fn change(
        &self,
        kind: Kind,
        id: &str,
        mut by: Resource,
    ) -> Result<Resource, ApiError> {
        by.retain(|key, _| CHANGEABLE.contains(&key.as_str()));
        let mut things = self.things.lock();
        let before = things.get(kind, id)?;
        if let Some(parent) = by.get("parentId").and_then(Value::as_str) {
            inherited_fields(&things, text(before, "vaultId"), parent)?;
        }
        if let Some(status) = by.get("status").filter(|_| kind == Kind::Folder).cloned() {
            for (kind, id) in things.descendants(id) {
                things.change(kind, &id, to_resource(json!({"status": status})))?;
            }
        }
        things.change(kind, id, by)
    }

    /// Permanently deletes a resource. A vault must be empty, and a file or folder must be in the trash.
    pub(super) fn remove(&self, kind: Kind, id: &str) -> Result<(), ApiError> {
        let mut things = self.things.lock();
        let is_trashed = is_trashed(things.get(kind, id)?);
        let below = things.descendants(id);
        match kind {
            Kind::Vault if !below.is_empty() => {
                return Err(ApiError::bad_request("the vault is not empty"));
            }
            Kind::Folder | Kind::File if !is_trashed => {
                return Err(ApiError::bad_request(
                    "only what is in the trash can be deleted permanently",
                ));
            }
            _ => {}
        }
        for (kind, id) in below.into_iter().chain([(kind, id.to_owned())]) {
            things.remove(kind, &id);
            self.contents.lock().remove(&id);
        }
        Ok(())
    }

    /// Empties a vault.
    pub(super) fn purge(&self, vault: &str) -> Result<(), ApiError> {
        let mut things = self.things.lock();
        things.get(Kind::Vault, vault)?;
        for (kind, id) in things.descendants(vault) {
            things.remove(kind, &id);
            self.contents.lock().remove(&id);
        }
        Ok(())
    }

    /// Returns the trash as a folder resource.
    pub(super) fn trash(&self) -> Resource {
        let things = self.things.lock();
        let files = things.all(Kind::File).filter(|file| is_trashed(file));
        let size: u64 = files.filter_map(|file| file.get("size")?.as_u64()).sum();
        to_resource(
            json!({"id": TRASH, "name": "Trash", "type": "Folder", "owner": OWNER, "size": size}),
        )
    }

    pub(super) fn empty_trash(&self) {
        let mut things = self.things.lock();
        for kind in [Kind::Folder, Kind::File] {
            let trashed = things.all(kind).filter(|thing| is_trashed(thing));
            let trashed: Vec<_> = trashed.map(|thing| text(thing, "id").to_owned()).collect();
            for id in trashed {
                things.remove(kind, &id);
                self.contents.lock().remove(&id);
            }
        }
    }
}

/// Returns the fields that a folder or file inherits from its location. An empty `parent` means the vault's root.
pub(super) fn inherited_fields(
    things: &Resources,
    vault: &str,
    parent: &str,
) -> Result<Resource, ApiError> {
    let around = things.get(Kind::Vault, vault)?;
    let parent = if parent.is_empty() { vault } else { parent };
    if parent != vault && is_trashed(things.get(Kind::Folder, parent)?) {
        return Err(ApiError::bad_request("the folder is in the trash"));
    }
    Ok(to_resource(json!({
        "vaultId": vault, "parentId": parent, "owner": OWNER, "status": "active",
        "__encrypted__": around.get("__encrypted__"), "__keys__": around.get("__keys__"),
    })))
}

fn require_name(asked: &Resource) -> Result<(), ApiError> {
    if text(asked, "name").is_empty() {
        return Err(ApiError(StatusCode::BAD_REQUEST, "a name is missing"));
    }
    Ok(())
}
