//! Pending name changes: recorded by the transaction that changes a name, and published to edges through the log.
//!
//! A row identifies the name but not its target, which is read at publication. Rows for the same name are therefore
//! interchangeable, and the last event for a name is always current. Rows are inserted and deleted but never updated,
//! so writers do not wait for each other. Only the holder of the log head deletes them.
//!
//! Names that a caller changed are queued separately from names that changed with their blob, for example when it
//! expired. There can be very many of the latter, and a caller that wants a receipt must not wait for them.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::AnyConnection;
use wcdn_proto::{Name, NameKey, NameTarget, normalize_nfc};

use super::{
    model::{FileId, FileName},
    served::{ServedParts, ServedRow, is_served_by_id, is_served_from_spool, served_columns},
};
use crate::{
    ROWS, Store, StoreError, Tx, base32,
    db::{statement::Statement, states::with_states},
    id_index::rows::update_names,
    keep_warm::changes::{queue_vaults, update_files},
    number,
    sites::{invalidate, routes},
    vaults::model::VaultId,
};

/// The cause of a name change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameChangeCause {
    /// A caller changed the name in its own transaction, and may want a receipt.
    Caller,
    /// The state of the blob that the name points to changed.
    BlobState,
}

/// Maximum number of names of each kind in one background batch.
pub const NAME_BATCH_SIZE: u32 = 50;

/// Maximum number of names in a change that a caller requested. All pending names must be published together, or the
/// receipt would not cover the request. The queue is drained every second, and callers change fewer names in that time.
const MAX_FILE_NAMES_PER_CHANGE: u32 = 20_000;

/// Maximum size of the stored headers in an event. Together with the largest target, they must fit into one frame.
const MAX_EVENT_HEADER_BYTES: usize = 160;

/// Maximum number of a split file's parts in an event, at 42 bytes each. They must fit into the same frame.
const MAX_EVENT_PARTS: usize = 6;

/// A file's vault ID and name, as stored.
type VaultAndName = (String, Vec<u8>);

/// Selects files `f` with their vault `v`, a version `r` and its blob `b`.
macro_rules! select {
    ($($from:tt)*) => {
        with_states!(concat!("SELECT f.name, v.encrypted, ", served_columns!(), " FROM ", $($from)*))
    };
}

/// Returns the target of a name from its certified version and its pending version, either of which may be missing.
fn to_target(rows: &[ServedRow], parts: &ServedParts) -> Option<NameTarget> {
    let certified = rows.iter().find(|row| !row.is_pending());
    let served = rows.iter().find(|row| row.is_pending()).or(certified)?;
    // The details describe only the served version, so an edge could not tell whether the other one is encrypted or split.
    let needs_details = |row: &ServedRow| row.has_content_key() || row.has_parts();
    let certified = certified.filter(|_| !served.is_pending() || !rows.iter().any(needs_details));
    let file = certified.and_then(ServedRow::file);
    let details = served.details_with(parts)?;
    (file.is_some() || details.pending.is_some())
        .then(|| NameTarget::Detailed(file, details.into()))
}

/// Like [`to_target`], for a name without a version number.
///
/// An older version is served while the current one is unavailable. It gets no date, because the file's date is that of the
/// current version.
fn to_current_target(rows: &[ServedRow], parts: &ServedParts) -> Option<NameTarget> {
    let mut target = to_target(rows, parts)?;
    if let NameTarget::Detailed(_, details) = &mut target
        && !rows.iter().any(ServedRow::is_current)
    {
        details.last_modified_s = 0;
    }
    Some(target)
}

/// The prefix of a row ID: the cause of the change, then the database's time, so that the newest rows of a kind are
/// found first.
macro_rules! now {
    ($kind:literal) => {
        concat!("'", $kind, "' || CAST(CAST(unixepoch('subsec') * 1000 AS BIGINT) AS TEXT) || ")
    };
}

/// Deletes and returns rows of one kind, newest first. IDs of callers' changes sort at or above `1`, and the others
/// below.
macro_rules! take {
    ($stands:literal) => {
        concat!(
            "DELETE FROM moved_names WHERE id IN (SELECT id FROM moved_names WHERE id ",
            $stands,
            " '1' ORDER BY id DESC LIMIT $1) RETURNING vault, name"
        )
    };
}

/// Returns a random suffix that makes a row ID unique.
fn random_suffix() -> String {
    base32::encode(&rand::random::<[u8; 15]>())
}

/// Queues a file name, so that the log publishes its target after this transaction commits.
pub(crate) async fn enqueue_file(tx: &mut Tx, vault: &str, name: &[u8]) -> Result<(), StoreError> {
    enqueue_files(tx, vault, &[name]).await
}

/// Like [`enqueue_file`], for several names.
pub(crate) async fn enqueue_files(
    tx: &mut Tx,
    vault: &str,
    names: &[&[u8]],
) -> Result<(), StoreError> {
    for names in names.chunks(ROWS) {
        let mut insert = Statement::new(tx, "WITH n (suffix, vault, name) AS (VALUES ");
        insert.rows(names, |row, name| {
            row.bind(random_suffix()).bind(vault).bind(*name);
        });
        insert.push(concat!(
            ") INSERT INTO moved_names (id, vault, name) SELECT ",
            now!("1"),
            "suffix, vault, name FROM n"
        ));
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Queues a change to a vault under each of its current and former identifiers.
pub(crate) async fn enqueue_vault(tx: &mut Tx, identifiers: &[&str]) -> Result<(), StoreError> {
    for text in identifiers {
        enqueue_file(tx, text, b"").await?;
    }
    Ok(())
}

/// Queues the names of all files that have a version with one of these blobs. Returns their number.
pub(crate) async fn enqueue_for_blobs(tx: &mut Tx, blobs: &[Vec<u8>]) -> Result<u64, StoreError> {
    let mut count = 0;
    for blobs in blobs.chunks(ROWS) {
        let insert = enqueue_for_blobs_statement(tx, blobs).build();
        count += insert.execute(&mut **tx).await?.rows_affected();
    }
    Ok(count)
}

fn enqueue_for_blobs_statement(connection: &AnyConnection, blobs: &[Vec<u8>]) -> Statement {
    let text = concat!("INSERT INTO moved_names (id, vault, name) SELECT ", now!("0"));
    let mut insert = Statement::new(connection, text);
    insert.bind(random_suffix()).push(
        " || f.id, f.vault, f.name FROM files f WHERE f.trashed_at_ms = 0 \
         AND f.id IN (SELECT r.file FROM versions r WHERE r.blob IN ",
    );
    insert.list(blobs.iter().cloned()).push(")");
    insert
}

/// Returns the event for a file name without a target, for example because the file was deleted.
pub(crate) fn name_event_without_target(vault: &str, name: &[u8]) -> Name {
    Name { key: NameKey::of_file(vault, &String::from_utf8_lossy(name)), leads_to: None }
}

/// Dequeues pending names, newest first, and returns their current targets.
pub(crate) async fn dequeue_names(
    tx: &mut Tx,
    cause: NameChangeCause,
) -> Result<Vec<Name>, StoreError> {
    dequeue_names_up_to(tx, cause, MAX_FILE_NAMES_PER_CHANGE).await
}

/// Like [`dequeue_names`], with a limit.
pub(crate) async fn dequeue_names_up_to(
    tx: &mut Tx,
    cause: NameChangeCause,
    limit: u32,
) -> Result<Vec<Name>, StoreError> {
    let take = match cause {
        NameChangeCause::Caller => take!(">="),
        NameChangeCause::BlobState => take!("<"),
    };
    let dequeued: Vec<VaultAndName> =
        sqlx::query_as(take).bind(i64::from(limit)).fetch_all(&mut **tx).await?;
    let dequeued: BTreeSet<VaultAndName> = dequeued.into_iter().collect();
    let (vaults, files): (Vec<VaultAndName>, Vec<VaultAndName>) =
        dequeued.into_iter().partition(|(_, name)| name.is_empty());
    let vaults: Vec<String> = vaults.into_iter().map(|(text, _)| text).collect();
    queue_vaults(tx, &vaults).await?;
    let mut names = routes::events_for_vaults(tx, vaults).await?;
    // This statement runs after the dequeue, so it sees everything that was committed with those rows.
    names.extend(resolve_name_targets(tx, files, cause == NameChangeCause::Caller).await?);
    Ok(names)
}

/// Returns the current target of each file name, and updates the warm set and the ID index.
///
/// `is_modified` is false if the files were only stored, repacked or purged.
pub(crate) async fn resolve_name_targets(
    tx: &mut Tx,
    files: Vec<VaultAndName>,
    is_modified: bool,
) -> Result<Vec<Name>, StoreError> {
    let files = Vec::from_iter(BTreeSet::from_iter(files));
    update_files(tx, &files).await?;
    update_names(tx, &files).await?;
    let mut found = find_name_targets(tx, &files).await?;
    let mut names = invalidate::for_changed_files(tx, &files, is_modified).await?;
    for key in files {
        let mut target = found.remove(&key);
        if let Some(NameTarget::Detailed(_, details)) = &mut target
            && !belongs_in_event(&details.headers)
        {
            details.headers.clear();
        }
        if let Some(NameTarget::Detailed(_, details)) = &mut target
            && let Some(split) = &mut details.split
            && split.parts.len() > MAX_EVENT_PARTS
        {
            split.parts = Vec::new();
        }
        names.push(Name { leads_to: target, ..name_event_without_target(&key.0, &key.1) });
    }
    Ok(names)
}

/// Returns whether an event carries these stored headers, so that edges can serve the file without a lookup. File names
/// stay out of the log.
fn belongs_in_event(headers: &str) -> bool {
    headers.len() <= MAX_EVENT_HEADER_BYTES && !headers.to_ascii_lowercase().contains("filename")
}

/// Looks up the targets of file names. Names without a target are omitted.
pub(crate) async fn find_name_targets(
    connection: &mut AnyConnection,
    keys: &[VaultAndName],
) -> Result<BTreeMap<VaultAndName, NameTarget>, StoreError> {
    let mut targets = BTreeMap::new();
    for keys in keys.chunks(ROWS) {
        let rows: Vec<ServedRow> =
            name_targets_statement(connection, keys).build_as().fetch_all(&mut *connection).await?;
        let parts = ServedParts::load(connection, &rows).await?;
        let mut found: BTreeMap<VaultAndName, Vec<ServedRow>> = BTreeMap::new();
        for row in rows {
            found.entry(row.key()).or_default().push(row);
        }
        for (key, rows) in found {
            targets.extend(to_current_target(&rows, &parts).map(|target| (key, target)));
        }
    }
    Ok(targets)
}

/// Selects two rows for each file, up to its current version: the latest that is served by ID, and the latest that edges can serve.
fn name_targets_statement(connection: &AnyConnection, keys: &[VaultAndName]) -> Statement {
    let mut select = Statement::new(connection, "WITH moved (vault, name, pending) AS (VALUES ");
    select.rows(
        keys.iter().flat_map(|key| [(key, 0_i64), (key, 1)]),
        |row, ((vault, name), pending)| {
            row.bind(vault.clone()).bind(name.clone()).bind(pending);
        },
    );
    // CROSS JOIN sets SQLite's join order. Otherwise it scans every file or version for a long list of names.
    select.push(") ").push(select!(
        "moved m CROSS JOIN files f CROSS JOIN vaults v CROSS JOIN versions r CROSS JOIN blobs b \
         WHERE f.vault = m.vault AND f.name = m.name AND f.trashed_at_ms = 0 \
         AND v.id = f.vault AND b.id = r.blob AND r.file = f.id AND r.number = \
         (SELECT s.number FROM versions s JOIN blobs b ON b.id = s.blob \
         WHERE s.file = f.id AND s.number <= f.current AND (",
        is_served_by_id!(),
        " OR m.pending = 1 AND ",
        is_served_from_spool!(),
        ") ORDER BY s.number DESC LIMIT 1)"
    ));
    select
}

impl Store {
    /// Counts the names that are waiting to be published, up to `limit`.
    pub async fn count_pending_names(&self, limit: u32) -> Result<u64, StoreError> {
        let count: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM (SELECT id FROM moved_names LIMIT $1) waiting",
        )
        .bind(i64::from(limit))
        .fetch_one(&self.readers)
        .await?;
        Ok(number(count))
    }

    /// Checks whether a change to this name, or to its vault, has yet to be written to the log.
    pub async fn is_name_pending(
        &self,
        vault: &VaultId,
        name: &FileName,
    ) -> Result<bool, StoreError> {
        let found: Option<String> = sqlx::query_scalar(
            "SELECT id FROM moved_names WHERE vault = $1 AND (name = $2 \
             OR LENGTH(name) = 0) LIMIT 1",
        )
        .bind(vault.as_str())
        .bind(name.as_str().as_bytes())
        .fetch_optional(&self.readers)
        .await?;
        Ok(found.is_some())
    }

    /// Whether any name that a caller changed has yet to be published.
    pub async fn has_caller_names(&self) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT id FROM moved_names WHERE id >= '1' ORDER BY id LIMIT 1");
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Whether callers have moved more names than one background batch publishes.
    pub async fn has_name_backlog(&self) -> Result<bool, StoreError> {
        let overflow: Option<String> = sqlx::query_scalar(
            "SELECT id FROM moved_names WHERE id >= '1' ORDER BY id DESC LIMIT 1 OFFSET $1",
        )
        .bind(i64::from(NAME_BATCH_SIZE))
        .fetch_optional(&self.readers)
        .await?;
        Ok(overflow.is_some())
    }

    /// Resolves paths in a vault, in the given order. A path that is not a valid file name has no target.
    pub async fn resolve_file_paths(
        &self,
        vault: &VaultId,
        paths: &[String],
    ) -> Result<Vec<Name>, StoreError> {
        if paths.is_empty() {
            return Ok(Vec::new());
        }
        let lookup_key = |path: &String| {
            let name = FileName::parse(path).ok()?;
            Some((vault.to_string(), name.as_str().as_bytes().to_vec()))
        };
        let keys: Vec<Option<VaultAndName>> = paths.iter().map(lookup_key).collect();
        let unique: BTreeSet<VaultAndName> = keys.iter().flatten().cloned().collect();
        let unique: Vec<VaultAndName> = unique.into_iter().collect();
        let found = find_name_targets(&mut *self.readers.acquire().await?, &unique).await?;
        let name = |(path, lookup_key): (&String, Option<VaultAndName>)| Name {
            key: NameKey::of_file(vault.as_str(), &normalize_nfc(path)),
            leads_to: lookup_key.and_then(|lookup_key| found.get(&lookup_key).cloned()),
        };
        Ok(paths.iter().zip(keys).map(name).collect())
    }

    /// Resolves one version of a file. It has a target only if the file is in this vault and the version is served by ID.
    pub async fn resolve_file_version(
        &self,
        vault: &VaultId,
        file: &FileId,
        version: u32,
    ) -> Result<Name, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let row: Option<ServedRow> = sqlx::query_as(select!(
            "files f JOIN vaults v ON v.id = f.vault JOIN versions r ON r.file = f.id \
             JOIN blobs b ON b.id = r.blob WHERE f.id = $1 AND f.vault = $2 \
             AND f.trashed_at_ms = 0 AND r.number = $3 AND ",
            is_served_by_id!()
        ))
        .bind(file.as_str())
        .bind(vault.as_str())
        .bind(i64::from(version))
        .fetch_optional(&mut *connection)
        .await?;
        let parts = ServedParts::load(&mut connection, row.as_slice()).await?;
        let key = NameKey::of_version(file.as_str(), version);
        Ok(Name { key, leads_to: to_target(row.as_slice(), &parts) })
    }
}

#[cfg(test)]
mod tests;
