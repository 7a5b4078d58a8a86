//! The versions of the files that a write or a deletion affects, and the removal of those that S3 no longer needs.
//!
//! Callers hold the lock of the vault.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::AnyConnection;
use wcdn_proto::{NameKey, pb::admin::v1::VersionState};

use super::{
    absent::is_absent,
    conditions::Validators,
    details::{CORRUPT_OBJECT_ERROR, etag_of_version, last_modified_ms, parse_key},
};
use crate::{
    ROWS, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::{
        delete::delete_unreferenced_blob_rows,
        last_copy::is_stored,
        model::{FileId, FileName},
        names::enqueue_files,
    },
    keys, now_ms, number,
    publishing::blob_key::BlobKey,
    sql,
    vaults::model::{Vault, VaultId},
};

/// How long after its batch was due a pending version stops being replaced, so that constant overwrites cannot starve a key.
const OVERDUE_AFTER_MS: u64 = 60_000;

from_row! {
    struct Row {
        id: String,
        name: Vec<u8>,
        current: i64,
        latest: i64,
        changed_at_ms: i64,
        bulk_jobs: i64,
        number: i64,
        blob: Vec<u8>,
        etag: String,
        etag_blob: Vec<u8>,
        from_s3: i64,
        media_type: String,
        created_by: String,
        length: i64,
        key_id: Option<String>,
        state: i64,
        received_at_ms: i64,
        in_sent_quilt: i64,
        in_spool: i64,
        is_stored: i64,
        problem: String,
        digest: Vec<u8>,
        tags: String,
        metadata: String,
        s3_details: String,
    }
}

/// A file with its versions. Only [`load_files_by_id`] returns files in the trash.
#[derive(Debug)]
pub(super) struct LiveFile {
    pub(super) id: FileId,
    pub(super) name: String,
    pub(super) latest: i64,
    /// Whether any bulk job exists. If none does, none is going to delete this file.
    pub(super) has_bulk_jobs: bool,
    pub(super) current: StoredVersion,
    /// The columns of the file and of its current version, as stored.
    pub(super) tags: String,
    pub(super) metadata: String,
    pub(super) details: String,
    pub(super) digest: Vec<u8>,
    /// All versions, including the current one.
    pub(super) versions: Vec<StoredVersion>,
    modified_at_ms: u64,
}

/// The facts about a version that decide a write or a deletion.
#[derive(Debug, Clone)]
pub(super) struct StoredVersion {
    pub(super) number: i64,
    pub(super) blob: BlobKey,
    pub(super) is_from_s3: bool,
    pub(super) media_type: String,
    pub(super) size: u64,
    pub(super) key_id: Option<String>,
    pub(super) state: VersionState,
    /// When the bytes began to wait for their batch, as Unix time in milliseconds.
    pub(super) received_at_ms: u64,
    /// Whether the bytes are in a pending quilt that may have been paid for. Without them, a retry would pay for another quilt.
    pub(super) is_in_sent_quilt: bool,
    /// Whether the bytes are on Walrus, or may still be recovered from an edge.
    is_stored: bool,
    is_absent: bool,
    etag: String,
    created_by: String,
}

impl LiveFile {
    /// Returns whether S3 treats the file as missing.
    pub(super) fn is_absent(&self) -> bool {
        self.current.is_absent
    }

    pub(super) fn validators(&self) -> Validators<'_> {
        let StoredVersion { etag, size, .. } = &self.current;
        Validators { etag, size: *size, modified_at_ms: self.modified_at_ms }
    }

    /// Returns the versions to prune when `current` is the current one.
    ///
    /// These are the ones that S3 created, except the newest certified and stored ones, those that edges will serve next, and members
    /// of sent quilts.
    pub(super) fn superseded_versions(&self, current: i64, vault: &Vault) -> Vec<&StoredVersion> {
        let certified = self.versions.iter().filter(|it| it.state == VersionState::Certified);
        let served = certified.map(|it| it.number).filter(|number| *number <= current).max();
        let unserved = || self.versions.iter().filter(|it| Some(it.number) > served);
        let is_sent =
            |it: &&StoredVersion| it.state == VersionState::Storing || it.is_in_sent_quilt;
        let mut next: Vec<i64> = unserved().filter(is_sent).map(|it| it.number).collect();
        if next.is_empty() {
            let wait_ms = u64::from(vault.settings.batch_delay_s) * 1_000 + OVERDUE_AFTER_MS;
            let overdue = unserved().filter(|it| {
                it.state == VersionState::Received && it.received_at_ms + wait_ms <= now_ms()
            });
            next.extend(overdue.map(|it| it.number).min());
        }
        // An expired version that awaits recovery is the last copy until its successor is certified.
        let stored = self.versions.iter().filter(|it| it.is_stored).map(|it| it.number);
        let newest_stored = stored.filter(|number| *number <= current).max();
        let is_kept = |number| {
            [Some(current), served, newest_stored].contains(&Some(number)) || next.contains(&number)
        };
        let prunable = self.versions.iter().filter(|it| it.is_from_s3 && !it.is_in_sent_quilt);
        prunable.filter(|it| !is_kept(it.number)).collect()
    }
}

/// SQL that is 1 if row `b` is in a pending quilt that a publisher is storing, or may have paid for.
/// Use it inside `with_states!`.
macro_rules! in_sent_quilt {
    () => {
        "CAST(CASE WHEN b.state < {blob.certified} AND LENGTH(b.content) > 32 \
         AND (b.state = {blob.storing} OR SUBSTR(b.content, 1, 32) = (SELECT SUBSTR(u.blob, 1, 32) \
         FROM unconfirmed_purchases u WHERE u.blob >= SUBSTR(b.content, 1, 32) \
         ORDER BY u.blob LIMIT 1)) THEN 1 ELSE 0 END AS BIGINT)"
    };
}
pub(super) use in_sent_quilt;

/// Selects the versions of files `f`. The caller adds a condition.
const SELECT_VERSIONS: &str = with_states!(concat!(
    "SELECT f.id, f.name, f.current, f.latest, f.changed_at_ms, \
     CAST(CASE WHEN (SELECT MIN(id) FROM bulk_jobs) IS NULL THEN 0 ELSE 1 END AS BIGINT) AS bulk_jobs, \
     r.number, r.blob, r.etag, r.from_s3, r.media_type, r.created_by, r.key_id, \
     COALESCE(r.plain_blob, r.blob) AS etag_blob, \
     COALESCE(r.plain_size, b.length) AS length, b.state, b.received_at_ms, ",
    in_sent_quilt!(),
    " AS in_sent_quilt, CAST(CASE WHEN ",
    is_stored!(),
    " THEN 1 ELSE 0 END AS BIGINT) AS is_stored, \
     CAST(CASE WHEN b.spool = '' AND b.retained = '' THEN 0 ELSE 1 END AS BIGINT) AS in_spool, \
     b.problem, b.digest, CASE WHEN r.number = f.current THEN f.tags ELSE '' END AS tags, \
     CASE WHEN r.number = f.current THEN f.metadata ELSE '' END AS metadata, \
     CASE WHEN r.number = f.current THEN r.s3_details ELSE '' END AS s3_details \
     FROM files f CROSS JOIN versions r CROSS JOIN blobs b WHERE r.file = f.id AND b.id = r.blob"
));

pub(super) fn live_files_statement(
    connection: &AnyConnection,
    vault: &VaultId,
    names: &[&FileName],
) -> Statement {
    let mut select = Statement::new(connection, SELECT_VERSIONS);
    select.push(" AND f.trashed_at_ms = 0 AND f.vault = ");
    select.bind(vault.as_str()).push(" AND f.name IN ");
    select.list(names.iter().map(|name| name.as_str().as_bytes()));
    select
}

/// Reads the files with these names, which must be distinct. The result is keyed by name.
pub(super) async fn load_live_files(
    tx: &mut Tx,
    vault: &VaultId,
    names: &[&FileName],
) -> Result<BTreeMap<String, LiveFile>, StoreError> {
    let mut files = BTreeMap::new();
    for names in names.chunks(ROWS) {
        let select = live_files_statement(tx, vault, names);
        files.extend(load_files(tx, select).await?.into_iter().map(|it| (it.name.clone(), it)));
    }
    Ok(files)
}

/// Reads up to [`ROWS`] files without their earlier versions, of which there can be very many.
pub(super) async fn load_current_versions(
    tx: &mut Tx,
    vault: &VaultId,
    names: &[&FileName],
) -> Result<Vec<LiveFile>, StoreError> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let mut select = live_files_statement(tx, vault, names);
    select.push(" AND r.number = f.current");
    load_files(tx, select).await
}

/// Reads up to [`ROWS`] files.
pub(super) async fn load_files_by_id(
    tx: &mut Tx,
    ids: &[String],
) -> Result<Vec<LiveFile>, StoreError> {
    let mut select = Statement::new(tx, SELECT_VERSIONS);
    select.push(" AND f.id IN ").list(ids);
    load_files(tx, select).await
}

async fn load_files(tx: &mut Tx, select: Statement) -> Result<Vec<LiveFile>, StoreError> {
    let mut files: BTreeMap<String, LiveFile> = BTreeMap::new();
    let mut rows: Vec<Row> = select.build_as().fetch_all(&mut **tx).await?;
    // The first row of each file is then its current version.
    rows.sort_by_key(|row| row.number != row.current);
    for row in rows {
        let state = i32::try_from(row.state).ok().and_then(|it| it.try_into().ok());
        let state = state.ok_or(CORRUPT_OBJECT_ERROR)?;
        let version = StoredVersion {
            number: row.number,
            blob: BlobKey::parse(&row.blob).ok_or(CORRUPT_OBJECT_ERROR)?,
            is_from_s3: row.from_s3 != 0,
            media_type: row.media_type,
            size: number(row.length),
            key_id: row.key_id,
            state,
            received_at_ms: number(row.received_at_ms),
            is_in_sent_quilt: row.in_sent_quilt != 0,
            is_stored: row.is_stored != 0,
            is_absent: is_absent(state, row.in_spool != 0, &row.problem),
            etag: etag_of_version(row.etag, &row.etag_blob),
            created_by: row.created_by,
        };
        let id = row.id.parse().map_err(|()| CORRUPT_OBJECT_ERROR)?;
        let name = parse_key(row.name)?;
        let file = files.entry(row.id).or_insert_with(|| LiveFile {
            id,
            name,
            latest: row.latest,
            has_bulk_jobs: row.bulk_jobs != 0,
            current: version.clone(),
            tags: row.tags,
            metadata: row.metadata,
            details: row.s3_details,
            digest: row.digest,
            versions: Vec::new(),
            modified_at_ms: last_modified_ms(row.changed_at_ms),
        });
        file.versions.push(version);
    }
    Ok(files.into_values().collect())
}

/// The versions that a transaction is going to delete.
#[derive(Debug, Default)]
pub(super) struct DroppedVersions {
    files_by_number: BTreeMap<i64, Vec<FileId>>,
    key_ids: BTreeSet<String>,
    /// Their sizes, by the name of the API key that uploaded them.
    pub(super) bytes_by_key: BTreeMap<String, u64>,
}

impl DroppedVersions {
    pub(super) fn add(&mut self, file: &FileId, versions: &[&StoredVersion]) {
        for version in versions {
            self.key_ids.extend(version.key_id.clone());
            self.files_by_number.entry(version.number).or_default().push(file.clone());
            *self.bytes_by_key.entry(version.created_by.clone()).or_default() += version.size;
        }
    }

    /// Returns their total size, which the caller subtracts from the vault's.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes_by_key.values().sum()
    }

    /// Deletes the versions, and the blob rows that only they used. Returns the spool entries that are no longer needed.
    pub(super) async fn delete(&self, tx: &mut Tx) -> Result<Vec<String>, StoreError> {
        let mut blobs = BTreeSet::new();
        for (number, files) in &self.files_by_number {
            for files in files.chunks(ROWS) {
                let mut delete = Statement::new(tx, "DELETE FROM versions WHERE number = ");
                delete.bind(*number).push(" AND file IN ").list(files.iter().map(FileId::as_str));
                delete.push(" RETURNING blob");
                blobs.extend(delete.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?);
            }
        }
        let key_ids = Vec::from_iter(self.key_ids.iter().map(String::as_bytes));
        enqueue_files(tx, NameKey::CONTENT_KEYS_VAULT, &key_ids).await?;
        let rows = delete_unreferenced_blob_rows(tx, &Vec::from_iter(&blobs)).await?;
        for (key, bytes) in &self.bytes_by_key {
            keys::usage::subtract_usage(tx, key, sql(*bytes)).await?;
        }
        let names = rows.iter().filter_map(|row| row.idle_entry()).map(str::to_owned);
        unused_spool_names(tx, names.collect()).await
    }
}

/// Omits the entries that another row still names, which happens after a pending file was moved to another vault.
async fn unused_spool_names(
    tx: &mut Tx,
    mut names: Vec<String>,
) -> Result<Vec<String>, StoreError> {
    let mut used = BTreeSet::new();
    for names in names.chunks(ROWS) {
        let mut select =
            Statement::new(tx, "SELECT spool FROM blobs WHERE spool <> '' AND spool IN ");
        select.list(names);
        select.push(" UNION ALL SELECT retained FROM blobs WHERE retained <> '' AND retained IN ");
        select.list(names);
        used.extend(select.build_scalar::<String>().fetch_all(&mut **tx).await?);
    }
    names.retain(|name| !used.contains(name));
    Ok(names)
}
