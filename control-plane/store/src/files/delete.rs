//! Deletion of files, and the decision which of their blobs leave the caches.

pub(crate) mod version;

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, NameKey, pb::admin::v1::VersionState};

use super::{
    last_modified,
    log_change::FileDeletion,
    selected::sharing::{self, UnreferencedVaultContent},
};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{
        statement::{Statement, is_postgres},
        transaction::lock_vaults_of_files,
    },
    keys,
    publishing::former_patches,
    purge::bulk::model::{FilePath, MAX_FILES_PER_BATCH, RemainingWork},
    sql,
    uploads::release,
    vaults,
    vaults::model::VaultId,
    webhooks::model::AffectedFile,
};

/// The result of deleting a batch of files.
#[derive(Debug, Default)]
pub(crate) struct DeletedFiles {
    /// Blobs to purge.
    pub(crate) blobs: Vec<BlobId>,
    /// Number of blobs that the files released, including those that stay cached for other files.
    pub(crate) released: usize,
    /// Names that no longer resolve, and the names that announce deleted content keys.
    pub(crate) names: Vec<FilePath>,
    /// Each of the files, for webhooks.
    pub(crate) files: Vec<AffectedFile>,
}

impl Store {
    /// Whether a deletion has few enough versions to run in the log's own transaction.
    pub async fn is_small_deletion(&self, deletion: &FileDeletion) -> Result<bool, StoreError> {
        let mut tx = self.read_at_once().await?;
        let ids = read_file_page(&mut tx, deletion, None, &[], MAX_FILES_PER_BATCH + 1).await?;
        if ids.is_empty() || ids.len() > MAX_FILES_PER_BATCH {
            return Ok(ids.is_empty());
        }
        let mut overflow = Statement::new(&tx, "SELECT number FROM versions WHERE file IN ");
        overflow.list(ids.into_iter().map(|(id, _)| id));
        overflow.push(" ORDER BY file LIMIT 1 OFFSET ").bind(sql(MAX_FILES_PER_BATCH as u64));
        Ok(overflow.build_scalar::<i64>().fetch_optional(&mut *tx).await?.is_none())
    }
}

/// Deletes the first batch of files, with all their versions.
pub(crate) async fn delete_first_batch(
    tx: &mut Tx,
    deletion: &FileDeletion,
) -> Result<DeletedFiles, StoreError> {
    let (deletion, from) = (deletion.clone(), Vec::new());
    delete_next_batch(
        tx,
        &mut RemainingWork::Delete { deletion, created_until_ms: None, from, trashed_in: None },
    )
    .await
}

/// Deletes the next batch of files and advances the task.
pub(crate) async fn delete_next_batch(
    tx: &mut Tx,
    task: &mut RemainingWork,
) -> Result<DeletedFiles, StoreError> {
    let RemainingWork::Delete { deletion, created_until_ms, from, trashed_in } = task else {
        return Ok(DeletedFiles::default());
    };
    let mut page =
        read_file_page(tx, deletion, *created_until_ms, from, MAX_FILES_PER_BATCH).await?;
    let ids: Vec<String> = page.iter().map(|(id, _)| id.clone()).collect();
    let deleted =
        delete_matching_files(tx, &ids, deletion, *created_until_ms, trashed_in.as_ref()).await?;
    if let FileDeletion::Files(files) = deletion {
        files.drain(..ids.len());
    }
    match page.pop().filter(|_| ids.len() == MAX_FILES_PER_BATCH) {
        Some((_, name)) => *from = name,
        // A file may have been renamed to a name that the scan had passed.
        None if !from.is_empty() => from.clear(),
        None => *task = RemainingWork::Flush,
    }
    Ok(deleted)
}

/// Returns the IDs and names of the next files, in the order of an index.
async fn read_file_page(
    tx: &mut Tx,
    deletion: &FileDeletion,
    created_until_ms: Option<u64>,
    from: &[u8],
    limit: usize,
) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
    if let FileDeletion::Files(ids) = deletion {
        return Ok(ids.iter().take(limit).map(|id| (id.to_string(), Vec::new())).collect());
    }
    let select = page_statement(tx, deletion, created_until_ms, from, limit);
    Ok(select.build_as().fetch_all(&mut **tx).await?)
}

pub(super) fn page_statement(
    tx: &Tx,
    deletion: &FileDeletion,
    created_until_ms: Option<u64>,
    from: &[u8],
    limit: usize,
) -> Statement {
    let mut select = Statement::new(tx, "SELECT f.id, f.name FROM files f WHERE ");
    push_delete_condition(&mut select, deletion, created_until_ms);
    match deletion {
        FileDeletion::OfVault(_) => {
            select.push(" AND f.name >= ").bind(from.to_vec()).push(" ORDER BY f.name")
        }
        _ => select.push(" ORDER BY f.trashed_at_ms"),
    };
    select.push(" LIMIT ").bind(sql(limit as u64));
    select
}

/// Adds the condition that file `f` is still to be deleted.
fn push_delete_condition(
    select: &mut Statement,
    deletion: &FileDeletion,
    created_until_ms: Option<u64>,
) {
    match deletion {
        FileDeletion::Files(_) => select.push("1 = 1"),
        FileDeletion::OfVault(vault) => select.push("f.vault = ").bind(vault.to_string()),
        FileDeletion::LongTrashed(before_ms) => {
            select.push("f.trashed_at_ms > 0 AND f.trashed_at_ms < ").bind(sql(*before_ms))
        }
    };
    if let Some(until_ms) = created_until_ms {
        select.push(" AND f.created_at_ms <= ").bind(sql(until_ms));
    }
}

/// Deletes those of these files that are still to be deleted.
async fn delete_matching_files(
    tx: &mut Tx,
    ids: &[String],
    deletion: &FileDeletion,
    created_until_ms: Option<u64>,
    trashed_in: Option<&VaultId>,
) -> Result<DeletedFiles, StoreError> {
    if ids.is_empty() {
        return Ok(DeletedFiles::default());
    }
    lock_vaults_of_files(tx, ids, None).await?;
    // A file may have been restored, moved or replaced before the lock. As a column, the condition cannot make the planner
    // scan a vault.
    let mut select = Statement::new(tx, "SELECT f.id, CAST(CASE WHEN ");
    push_delete_condition(&mut select, deletion, created_until_ms);
    if let Some(vault) = trashed_in {
        select.push(" AND f.trashed_at_ms > 0 AND f.vault = ").bind(vault.to_string());
    }
    select.push(" THEN 1 ELSE 0 END AS BIGINT) FROM files f WHERE f.id IN ");
    select.list(ids.iter().cloned());
    let ids: Vec<(String, i64)> = select.build_as().fetch_all(&mut **tx).await?;
    let ids: Vec<String> =
        ids.into_iter().filter(|(_, matches)| *matches == 1).map(|(id, _)| id).collect();
    if ids.is_empty() {
        return Ok(DeletedFiles::default());
    }
    let mut select = Statement::new(
        tx,
        "SELECT f.id, f.vault, r.blob, COALESCE(r.plain_size, b.length), r.created_by, \
         (SELECT v.owner FROM vaults v WHERE v.id = f.vault) \
         FROM files f JOIN versions r ON r.file = f.id JOIN blobs b ON b.id = r.blob WHERE f.id IN ",
    );
    select.list(ids.iter().cloned());
    let found: Vec<(String, String, Vec<u8>, i64, String, String)> =
        select.build_as().fetch_all(&mut **tx).await?;
    let mut counts: BTreeMap<&str, (BTreeSet<&str>, i64)> = BTreeMap::new();
    let mut bytes_by_key: BTreeMap<&str, i64> = BTreeMap::new();
    for (id, vault, _, length, key, _) in &found {
        let (files, bytes) = counts.entry(vault).or_default();
        files.insert(id);
        *bytes += length;
        *bytes_by_key.entry(key).or_default() += length;
    }
    for (vault, (files, bytes)) in counts {
        let files = i64::try_from(files.len()).unwrap_or(i64::MAX);
        vaults::adjust_file_and_byte_counts(tx, vault, -files, -bytes).await?;
    }
    for (key, bytes) in bytes_by_key {
        keys::usage::subtract_usage(tx, key, bytes).await?;
    }
    let file_ids = Vec::from_iter(ids.iter().map(String::as_str));
    last_modified::release_files(tx, &file_ids).await?;
    let mut delete = Statement::new(tx, "DELETE FROM tagged WHERE subject IN ");
    delete.list(&ids);
    delete.build().execute(&mut **tx).await?;
    let mut delete = Statement::new(tx, "DELETE FROM versions WHERE file IN ");
    delete.list(&ids).push(" RETURNING key_id");
    let key_ids: Vec<Option<String>> = delete.build_scalar().fetch_all(&mut **tx).await?;
    let key_names =
        key_ids.into_iter().flatten().map(|id| (NameKey::CONTENT_KEYS_VAULT.to_owned(), id));
    let key_names = BTreeSet::from_iter(key_names);
    let mut delete = Statement::new(tx, "DELETE FROM files WHERE id IN ");
    delete.list(ids.iter().map(ToString::to_string));
    delete.push(" RETURNING id, vault, name, trashed_at_ms");
    let deleted_rows: Vec<(String, String, Vec<u8>, i64)> =
        delete.build_as().fetch_all(&mut **tx).await?;
    // Names of trashed files did not resolve, and may now belong to other files.
    let active = deleted_rows.iter().filter(|(.., trashed_at_ms)| *trashed_at_ms == 0);
    let text = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
    let names =
        active.map(|(_, vault, name, _)| (vault.clone(), text(name))).chain(key_names).collect();
    let file = |(id, vault, name, _): (String, String, Vec<u8>, i64)| AffectedFile::Deleted {
        id,
        vault,
        name: text(&name),
    };
    let files = deleted_rows.into_iter().map(file).collect();
    let owners = found.into_iter().map(|(_, _, blob, .., owner)| (blob, owner)).collect();
    let (released, count) = release_unreferenced_blobs(tx, &owners).await?;
    Ok(DeletedFiles {
        blobs: sharing::find_unused_blobs(tx, &released).await?,
        released: count,
        names,
        files,
    })
}

/// Deletes the rows of `blobs` that no version refers to any more, and returns the IDs under which edges may have cached them,
/// and the number of their current blobs. `owners` maps each row's key to the owner of the file that was deleted.
async fn release_unreferenced_blobs(
    tx: &mut Tx,
    owners: &BTreeMap<Vec<u8>, String>,
) -> Result<(Vec<UnreferencedVaultContent>, usize), StoreError> {
    let mut released = Vec::new();
    let mut current_blobs = BTreeSet::new();
    let rows = delete_unreferenced_blob_rows(tx, &Vec::from_iter(owners.keys())).await?;
    release::enqueue(tx, &Vec::from_iter(rows.iter().filter_map(DeletedBlobRow::idle_entry)))
        .await?;
    for row in rows {
        current_blobs.extend(row.content.first_chunk::<32>().copied());
        current_blobs.extend(row.parts.iter().filter_map(|id| id.first_chunk::<32>().copied()));
        let ids = row.former_patches.iter().chain(&row.parts).chain([&row.content]);
        for id in ids.filter(|id| !id.is_empty()) {
            released.push(UnreferencedVaultContent {
                content: id[..].try_into().map_err(|_| super::CORRUPT_FILE_ERROR)?,
                owner: owners.get(&row.id).cloned().unwrap_or_default(),
                uploaded_at_ms: (row.digest_length > 0).then_some(row.received_at_ms),
            });
        }
    }
    Ok((released, current_blobs.len()))
}

/// A deleted row of `blobs`.
#[derive(Debug)]
pub(crate) struct DeletedBlobRow {
    id: Vec<u8>,
    content: Vec<u8>,
    former_patches: Vec<Vec<u8>>,
    /// The blob IDs of a split file's parts.
    parts: Vec<Vec<u8>>,
    digest_length: i64,
    received_at_ms: i64,
    state: i64,
    spool: String,
}

impl DeletedBlobRow {
    /// Returns the row's spool entry, unless a publisher is receiving it. That one is removed when the attempt ends.
    pub(crate) fn idle_entry(&self) -> Option<&str> {
        let is_idle = self.state != VersionState::Storing as i64;
        Some(self.spool.as_str()).filter(|entry| is_idle && !entry.is_empty())
    }
}

/// Deletes those of these rows of `blobs` that no version refers to, with their parts.
pub(crate) async fn delete_unreferenced_blob_rows(
    tx: &mut Tx,
    keys: &[&Vec<u8>],
) -> Result<Vec<DeletedBlobRow>, StoreError> {
    let mut deleted = Vec::new();
    for keys in keys.chunks(ROWS) {
        let keys = || keys.iter().map(|key| (*key).clone());
        // A concurrent upload of the same bytes waits for this lock, or, if it came first, is visible to the next
        // statement.
        if is_postgres(tx) {
            let mut lock = Statement::new(tx, "SELECT 1 FROM blobs WHERE id IN ");
            lock.list(keys()).push(" ORDER BY id FOR UPDATE");
            lock.build().execute(&mut **tx).await?;
        }
        let mut delete = Statement::new(tx, "DELETE FROM blobs WHERE id IN ");
        delete.list(keys()).push(
            " AND NOT EXISTS (SELECT 1 FROM versions r WHERE r.blob = blobs.id) \
             RETURNING id, content, LENGTH(digest), received_at_ms, state, spool, is_split",
        );
        let rows = delete.build_as::<(Vec<u8>, _, _, _, _, _, i64)>().fetch_all(&mut **tx).await?;
        for (id, content, digest_length, received_at_ms, state, spool, is_split) in rows {
            let parts = if is_split == 0 { Vec::new() } else { delete_parts(tx, &id).await? };
            deleted.push(DeletedBlobRow {
                id,
                content,
                former_patches: Vec::new(),
                parts,
                digest_length,
                received_at_ms,
                state,
                spool,
            });
        }
    }
    let deleted_keys = Vec::from_iter(deleted.iter().map(|row| row.id.clone()));
    let mut patches = former_patches::delete_for_rows(tx, &deleted_keys).await?;
    for row in &mut deleted {
        row.former_patches = patches.remove(&row.id).unwrap_or_default();
    }
    Ok(deleted)
}

/// Deletes the parts of a split file's row, and returns their blob IDs.
async fn delete_parts(tx: &mut Tx, whole: &[u8]) -> Result<Vec<Vec<u8>>, StoreError> {
    let delete = sqlx::query_scalar("DELETE FROM blobs WHERE split_of = $1 RETURNING content");
    Ok(delete.bind(whole).fetch_all(&mut **tx).await?)
}
