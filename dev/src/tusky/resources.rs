//! An account's resources, stored as JSON objects with an ID.

use std::{
    collections::BTreeMap,
    time::{SystemTime, UNIX_EPOCH},
};

use serde_json::{Map, Value};

use super::error::ApiError;

/// A resource in its v1 JSON form.
pub(super) type Resource = Map<String, Value>;

/// The type of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ResourceKind {
    Vault,
    Folder,
    File,
    Member,
    ApiKey,
    Nft,
    Collection,
}

/// All resources of an account.
#[derive(Debug, Default)]
pub(super) struct Resources(BTreeMap<(ResourceKind, String), Resource>);

impl Resources {
    /// Adds a resource with creation and update times, and generates an ID if it has none.
    pub(super) fn add(&mut self, kind: ResourceKind, mut resource: Resource) -> Resource {
        resource.retain(|_, value| !value.is_null());
        let id = resource.entry("id").or_insert_with(|| new_id().into());
        let id = id.as_str().unwrap_or_default().to_owned();
        for key in ["createdAt", "updatedAt"] {
            resource.insert(key.to_owned(), now_ms_string().into());
        }
        self.0.insert((kind, id), resource.clone());
        resource
    }

    pub(super) fn get(&self, kind: ResourceKind, id: &str) -> Result<&Resource, ApiError> {
        self.0.get(&(kind, id.to_owned())).ok_or(ApiError::NOT_FOUND)
    }

    /// Merges the non-null fields of `patch` into a resource.
    pub(super) fn apply_patch(
        &mut self,
        kind: ResourceKind,
        id: &str,
        patch: Resource,
    ) -> Result<Resource, ApiError> {
        let resource = self.0.get_mut(&(kind, id.to_owned())).ok_or(ApiError::NOT_FOUND)?;
        resource.extend(patch.into_iter().filter(|(_, value)| !value.is_null()));
        resource.insert("updatedAt".to_owned(), now_ms_string().into());
        Ok(resource.clone())
    }

    pub(super) fn remove(&mut self, kind: ResourceKind, id: &str) {
        self.0.remove(&(kind, id.to_owned()));
    }

    pub(super) fn all_of_kind(&self, kind: ResourceKind) -> impl Iterator<Item = &Resource> {
        self.0.iter().filter(move |((it, _), _)| *it == kind).map(|(_, resource)| resource)
    }

    /// Returns all descendants of a folder or vault.
    pub(super) fn descendants(&self, id: &str) -> Vec<(ResourceKind, String)> {
        let (mut found, mut pending) = (Vec::new(), vec![id.to_owned()]);
        while let Some(parent) = pending.pop() {
            for kind in [ResourceKind::Folder, ResourceKind::File] {
                let children = self
                    .all_of_kind(kind)
                    .filter(|resource| string_field(resource, "parentId") == parent);
                let children: Vec<_> =
                    children.map(|resource| string_field(resource, "id").to_owned()).collect();
                if kind == ResourceKind::Folder {
                    pending.extend(children.iter().cloned());
                }
                found.extend(children.into_iter().map(|id| (kind, id)));
            }
        }
        found
    }
}

/// Returns a string field, or an empty string if it is absent.
pub(super) fn string_field<'a>(resource: &'a Resource, key: &str) -> &'a str {
    resource.get(key).and_then(Value::as_str).unwrap_or_default()
}

/// Returns whether a resource is in the trash.
pub(super) fn is_trashed(resource: &Resource) -> bool {
    string_field(resource, "status") == "deleted"
}

/// Generates a random UUID.
pub(super) fn new_id() -> String {
    let (a, b, c): (u32, u16, u64) = rand::random();
    let (d, e) = (b & 0xfff, c & 0xffff_ffff_ffff);
    format!("{a:08x}-{b:04x}-4{d:03x}-a{d:03x}-{e:012x}")
}

/// Returns the current time in the v1 format: Unix milliseconds as a string.
pub(super) fn now_ms_string() -> String {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis().to_string()
}

/// Returns the time `days` days from now, as a string of Unix milliseconds.
pub(super) fn timestamp_in_days(days: u64) -> String {
    let then = SystemTime::now() + std::time::Duration::from_secs(days * 86_400);
    then.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().to_string()
}
