//! Webhook events about files.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use wcdn_proto::{ContentId, pb::admin::v1::VersionState};

use super::EventDraft;
use crate::{
    ROWS, StoreError, Tx,
    audit::model::AuditDraft,
    db::{row::from_row, statement::Statement},
    files::{deployed, media_type::served_type},
    webhooks::model::AffectedFile,
};

from_row! {
    struct Row {
        id: String,
        name: Vec<u8>,
        vault: String,
        vault_name: String,
        owner: String,
        number: i64,
        media_type: String,
        encrypted: i64,
        length: i64,
        content: Vec<u8>,
        state: i64,
        problem: String,
        cost_frost: i64,
        estimated_cost_frost: i64,
        metadata: String,
    }
}

/// A snapshot of a file version, read within a transaction.
pub(super) struct VersionSnapshot(Row);

/// Selects versions `r` with their files `f` and blobs `b`.
///
/// Large metadata is omitted, because one transaction can hold an event for each of thousands of versions. The metadata of an upload
/// URL always fits, even if every byte needs an escape.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT f.id, f.name, f.vault, v.name AS vault_name, v.encrypted, v.owner, r.number, r.media_type, \
             COALESCE(r.plain_size, b.length) AS length, b.content, b.state, b.problem, b.cost_frost, b.estimated_cost_frost, \
             CASE WHEN LENGTH(f.metadata) <= 16384 THEN f.metadata ELSE 'null' END AS metadata \
             FROM versions r JOIN files f ON f.id = r.file \
             JOIN vaults v ON v.id = f.vault JOIN blobs b ON b.id = r.blob WHERE ",
            $rest
        )
    };
}

impl VersionSnapshot {
    /// Reads the current version of a file.
    pub(super) async fn of_file(tx: &mut Tx, id: &str) -> Result<Option<Self>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!("f.id = $1 AND r.number = f.current"))
            .bind(id)
            .fetch_optional(&mut **tx)
            .await?;
        Ok(row.map(Self))
    }

    /// Reads every version that uses one of these blobs.
    pub(super) async fn of_blobs(
        tx: &mut Tx,
        blobs: Vec<Vec<u8>>,
    ) -> Result<Vec<Self>, StoreError> {
        let mut files = Vec::new();
        for blobs in blobs.chunks(ROWS) {
            let mut select = Statement::new(tx, select!("r.blob IN "));
            select.list(blobs.iter().cloned());
            let rows: Vec<Row> = select.build_as().fetch_all(&mut **tx).await?;
            files.extend(rows.into_iter().map(Self));
        }
        Ok(files)
    }

    /// Reads those of these versions that still exist.
    pub(super) async fn of_versions(
        tx: &mut Tx,
        affected: &[AffectedFile],
    ) -> Result<Vec<Self>, StoreError> {
        let versions = affected.iter().filter_map(|file| match file {
            AffectedFile::Version { id, number } => Some((id.clone(), *number)),
            _ => None,
        });
        let versions: BTreeSet<(String, i64)> = versions.collect();
        let (versions, mut files) = (Vec::from_iter(versions), Vec::new());
        for versions in versions.chunks(ROWS) {
            // Filter by number too, because a file may have thousands of other versions.
            let ids: BTreeSet<&String> = versions.iter().map(|(id, _)| id).collect();
            let numbers: BTreeSet<i64> = versions.iter().map(|(_, number)| *number).collect();
            let mut select = Statement::new(tx, select!("r.file IN "));
            select.list(ids.into_iter().cloned());
            select.push(" AND r.number IN ").list(numbers);
            let rows: Vec<Row> = select.build_as().fetch_all(&mut **tx).await?;
            let is_wanted = |it: &Row| versions.contains(&(it.id.clone(), it.number));
            files.extend(rows.into_iter().filter(is_wanted).map(Self));
        }
        Ok(files)
    }

    /// Returns whether the version is certified on Walrus.
    pub(super) fn is_certified(&self) -> bool {
        self.0.state == i64::from(i32::from(VersionState::Certified))
    }

    /// Builds an event of type `kind` about this version.
    pub(super) fn to_event(&self, kind: &str, draft: &AuditDraft) -> EventDraft {
        let Row { id, name, vault, vault_name, owner, number, media_type, length, .. } = &self.0;
        let content = ContentId::try_from(&self.0.content[..]).ok();
        let mut data = json!({
            "id": id,
            "name": String::from_utf8_lossy(name),
            "vault": vault_name,
            "vaultId": vault,
            "version": number,
            "blobId": content.map(|content| content.to_string()),
            "size": length,
            "contentType": served_type(media_type, name, self.0.encrypted != 0),
            "metadata": event_metadata(&self.0.metadata),
            "by": draft.author.name,
        });
        if kind == "file.updated" {
            // The operation: "update", "use", "trash" or "restore".
            data["change"] = json!(draft.action.as_str().split('.').nth(1));
        }
        if kind == "file.served" {
            data["regions"] = draft.detail["regions"].clone();
        }
        if kind == "file.expired" {
            data["renews"] = draft.detail["renews"].clone();
        }
        if ["file.certified", "file.failed"].contains(&kind) {
            data["costFrost"] = json!(self.0.cost_frost);
            if self.0.estimated_cost_frost > 0 {
                data["estimatedCostFrost"] = json!(self.0.estimated_cost_frost);
            }
        }
        if !self.0.problem.is_empty() {
            data["problem"] = json!(self.0.problem);
        }
        file_event(kind, id, vault, owner, data)
    }
}

/// Returns a file's metadata for an event, or null if the query omitted it.
fn event_metadata(stored: &str) -> Value {
    let mut metadata: Value = serde_json::from_str(stored).unwrap_or_default();
    if let Some(fields) = metadata.as_object_mut() {
        // An import from Tusky stores encrypted keys in these fields.
        fields.retain(|name, _| !name.starts_with("tusky-"));
    }
    metadata
}

/// Builds the events for deleted files. Their vaults still exist at this point.
pub(super) async fn deletion_events(
    tx: &mut Tx,
    draft: &AuditDraft,
) -> Result<Vec<EventDraft>, StoreError> {
    let deleted = draft.files.iter().filter_map(|file| match file {
        AffectedFile::Deleted { id, vault, name } => Some((id, vault, name)),
        _ => None,
    });
    let deleted: Vec<_> = deleted.collect();
    let ids: BTreeSet<&String> = deleted.iter().map(|(_, vault, _)| *vault).collect();
    let ids: Vec<String> = ids.into_iter().cloned().collect();
    let mut vaults = BTreeMap::new();
    for ids in ids.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT id, name, owner FROM vaults WHERE id IN ");
        select.list(ids.iter().cloned());
        let found: Vec<(String, String, String)> = select.build_as().fetch_all(&mut **tx).await?;
        vaults.extend(found.into_iter().map(|(id, name, owner)| (id, (name, owner))));
    }
    let to_event = |(id, vault, name): (&String, &String, &String)| {
        let (vault_name, owner) = vaults.get(vault).cloned().unwrap_or_default();
        let by = &draft.author.name;
        let data = json!({"id": id, "name": name, "vault": vault_name, "vaultId": vault, "by": by});
        file_event("file.deleted", id, vault, &owner, data)
    };
    Ok(deleted.into_iter().map(to_event).collect())
}

/// Builds an event for each version that has moved into a repacked quilt.
pub(super) async fn repack_events(
    tx: &mut Tx,
    kind: &str,
    draft: &AuditDraft,
) -> Result<Vec<EventDraft>, StoreError> {
    let mut events = Vec::new();
    for file in &draft.files {
        let AffectedFile::Repacked { blob, previous_id } = file else { continue };
        for version in VersionSnapshot::of_blobs(tx, vec![blob.clone()]).await? {
            let mut event = version.to_event(kind, draft);
            event.data["previousBlobId"] = json!(previous_id);
            events.push(event);
        }
    }
    Ok(events)
}

/// Adds `site` and `path` to the events about files of a site.
pub(super) async fn add_site_paths(
    tx: &mut Tx,
    events: &mut [EventDraft],
) -> Result<(), StoreError> {
    let key = |draft: &EventDraft| {
        let name = draft.data["name"].as_str().filter(|_| draft.event.kind.starts_with("file."));
        name.map(|name| (draft.event.vault.clone(), name.to_owned()))
    };
    let files = Vec::from_iter(events.iter().filter_map(key));
    let found = deployed::find_in_vaults(tx, &files).await?;
    for draft in events {
        if let Some(site_file) = key(draft).and_then(|key| found.get(&key)) {
            site_file.annotate(&mut draft.data);
        }
    }
    Ok(())
}

fn file_event(kind: &str, id: &str, vault: &str, owner: &str, data: Value) -> EventDraft {
    let mut draft = EventDraft::new(kind, id, data);
    (draft.event.vault, draft.event.owner) = (vault.to_owned(), owner.to_owned());
    draft
}
