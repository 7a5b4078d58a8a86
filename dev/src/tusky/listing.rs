//! Paginated lists, most recently updated first. An item that changes during pagination may be skipped or repeated.

use serde::Deserialize;

use super::{
    account::Account,
    resources::{Kind, Resource, is_trashed, text},
    rules::TRASH,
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
    pub(super) fn page(&self, kind: Kind, asked: &ListQuery, limit: usize) -> Page {
        let things = self.things.lock();
        let mut found: Vec<&Resource> =
            things.all(kind).filter(|thing| asked.matches(thing)).collect();
        found.sort_by(|one, other| sort_key(other).cmp(&sort_key(one)));
        if let Some(after) = asked.next_token.as_deref().and_then(parse_cursor) {
            found.retain(|thing| sort_key(thing) < after);
        }
        let is_last = found.len() <= limit;
        found.truncate(limit);
        let next = found.last().filter(|_| !is_last).map(|thing| {
            let (changed, id) = sort_key(thing);
            format!("{changed}.{id}")
        });
        (found.into_iter().cloned().collect(), next)
    }
}

impl ListQuery {
    /// Restricts the query to one vault.
    pub(super) fn in_vault(self, vault: String) -> Self {
        Self { vault_id: Some(vault), ..self }
    }

    fn matches(&self, thing: &Resource) -> bool {
        let is = |asked: &Option<String>, key| {
            asked.as_deref().is_none_or(|asked| text(thing, key) == asked)
        };
        let is_inside = match self.parent_id.as_deref() {
            Some(TRASH) => is_trashed(thing),
            _ => is(&self.parent_id, "parentId"),
        };
        is_inside
            && is(&self.vault_id, "vaultId")
            && is(&self.upload_id, "uploadId")
            && is(&self.status, "status")
            && is(&self.mime_type, "mimeType")
    }
}

/// Returns a resource's unique sort key: its update time and ID.
fn sort_key(thing: &Resource) -> (u64, &str) {
    (text(thing, "updatedAt").parse().unwrap_or_default(), text(thing, "id"))
}

fn parse_cursor(token: &str) -> Option<(u64, &str)> {
    let (changed, id) = token.split_once('.')?;
    Some((changed.parse().ok()?, id))
}
