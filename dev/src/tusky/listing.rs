//! Paginated lists, most recently updated first. An item that changes during pagination may be skipped or repeated.

use serde::Deserialize;

use super::{
    account::Account,
    resources::{Resource, ResourceKind, is_trashed, string_field},
    rules::TRASH_FOLDER_ID,
};

/// Filters and pagination parameters of a list request.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ListQuery {
    vault_id: Option<String>,
    parent_id: Option<String>,
    upload_id: Option<String>,
    status: Option<String>,
    mime_type: Option<String>,
    pub(super) limit: Option<usize>,
    #[serde(alias = "cursor")]
    next_token: Option<String>,
}

/// One page of items, and the cursor of the next page.
pub(super) type Page = (Vec<Resource>, Option<String>);

impl Account {
    /// Returns a page of at most `limit` items.
    pub(super) fn list_page(&self, kind: ResourceKind, query: &ListQuery, limit: usize) -> Page {
        let resources = self.resources.lock();
        let mut found: Vec<&Resource> =
            resources.all_of_kind(kind).filter(|resource| query.matches(resource)).collect();
        found.sort_by(|one, other| sort_key(other).cmp(&sort_key(one)));
        if let Some(after) = query.next_token.as_deref().and_then(parse_cursor) {
            found.retain(|resource| sort_key(resource) < after);
        }
        let is_last = found.len() <= limit;
        found.truncate(limit);
        let next = found.last().filter(|_| !is_last).map(|resource| {
            let (updated_at, id) = sort_key(resource);
            format!("{updated_at}.{id}")
        });
        (found.into_iter().cloned().collect(), next)
    }
}

impl ListQuery {
    /// Restricts the query to one vault.
    pub(super) fn in_vault(self, vault: String) -> Self {
        Self { vault_id: Some(vault), ..self }
    }

    fn matches(&self, resource: &Resource) -> bool {
        let field_matches = |filter: &Option<String>, key| {
            filter.as_deref().is_none_or(|filter| string_field(resource, key) == filter)
        };
        let is_inside = match self.parent_id.as_deref() {
            Some(TRASH_FOLDER_ID) => is_trashed(resource),
            _ => field_matches(&self.parent_id, "parentId"),
        };
        is_inside
            && field_matches(&self.vault_id, "vaultId")
            && field_matches(&self.upload_id, "uploadId")
            && field_matches(&self.status, "status")
            && field_matches(&self.mime_type, "mimeType")
    }
}

/// Returns a resource's unique sort key: its update time and ID.
fn sort_key(resource: &Resource) -> (u64, &str) {
    (string_field(resource, "updatedAt").parse().unwrap_or_default(), string_field(resource, "id"))
}

fn parse_cursor(token: &str) -> Option<(u64, &str)> {
    let (updated_at, id) = token.split_once('.')?;
    Some((updated_at.parse().ok()?, id))
}
