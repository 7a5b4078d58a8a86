//! Storage of files and their versions.

pub(crate) mod add;
pub(crate) mod availability;
pub(crate) mod change;
pub(crate) mod delete;
pub mod deployed;
pub mod encryption;
pub(crate) mod etag;
pub(crate) mod expired;
pub mod exposed;
pub(crate) mod last_copy;
pub(crate) mod last_modified;
mod list;
pub mod log_change;
pub mod media_type;
pub mod model;
pub mod names;
pub(crate) mod quota;
pub mod selected;
pub(crate) mod serve_pending;
pub(crate) mod served;
pub mod split_ids;
pub mod stable_id;
pub mod stored_content;
pub(crate) mod tags;
pub(crate) mod version_numbers;

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_ipfs::Cid;
use wcdn_proto::{
    BlobId, ContentId,
    pb::admin::v1::{VaultAccess, VersionState},
};

pub(crate) use self::list::prefix_upper_bound;
use self::model::{
    BlobStorageStatus, Encryption, File, FileId, FileName, RenewalStatus, Version, WrappedKey,
};
pub use self::{
    change::FileChange,
    list::{FileQuery, FolderEntry, ListPosition},
    model::{AddedVersion, FileRefused},
};
use crate::{Store, StoreError, Tx, db::row::from_row, number, publishing::blob_key::BlobKey, sql};

from_row! {
    pub(crate) struct Row {
        id: String,
        vault: String,
        vault_name: String,
        hosted_site: String,
        url_host: String,
        name: Vec<u8>,
        tags: String,
        metadata: String,
        latest: i64,
        created_at_ms: i64,
        changed_at_ms: i64,
        trashed_at_ms: i64,
        revision: i64,
        number: i64,
        blob: Vec<u8>,
        length: i64,
        digest: Vec<u8>,
        cid: String,
        media_type: String,
        encrypted: i64,
        vault_encrypts: i64,
        vault_access: i64,
        version_at_ms: i64,
        version_by: String,
        state: i64,
        content: Vec<u8>,
        problem: String,
        next_try_at_ms: i64,
        needs_operator: i64,
        renewal_problem: String,
        is_recovering: i64,
        skips_renewal: i64,
        sui_object: String,
        publisher: String,
        end_epoch: i64,
        cost_frost: i64,
        estimated_cost_frost: i64,
        served: String,
        preload_skipped: String,
key_id: Option<String>,
master_key_id: Option<String>,
wrapped_key: Option<Vec<u8>>,
plain_size: Option<i64>,
plain_digest: Option<Vec<u8>>,
plain_cid: Option<String>,
    }
}

/// Builds a query over files `f` and their versions `r`. The caller joins the blobs as `b`.
///
/// The site is looked up only for names whose first folder is as long as a deploy's hash prefix, so other files skip that read.
/// A renewal problem is written to every row with the same content, so it is read only for versions that renew.
macro_rules! select {
    ($rest:literal) => {
        select!("f.tags, f.metadata", $rest)
    };
    ($tags_and_metadata:literal, $rest:literal) => {
        $crate::files::select!($tags_and_metadata, "r.number = f.current", $rest)
    };
    ($tags_and_metadata:literal, $is_live:expr, $rest:literal) => {
        $crate::db::states::with_states!(concat!(
            "SELECT f.id, f.vault, v.name AS vault_name, v.encrypted, f.name, ",
            $crate::domains::url_host_of_vault!("f.vault"),
            " AS url_host, ",
            $tags_and_metadata,
            ", f.latest, f.created_at_ms, f.changed_at_ms, f.trashed_at_ms, f.revision, r.number, \
             r.blob, b.length, r.media_type, r.created_at_ms AS version_at_ms, \
             r.created_by AS version_by, b.state, b.digest, b.cid, b.content, b.problem, \
             r.key_id, r.master_key_id, r.wrapped_key, r.plain_size, r.plain_digest, r.plain_cid, \
             v.server_side_encryption AS vault_encrypts, v.access AS vault_access, \
             b.publisher, b.end_epoch, b.cost_frost, b.estimated_cost_frost, ",
            $crate::publishing::live_version::imported_object!(),
            " AS sui_object, COALESCE(CASE WHEN SUBSTR(f.folded, 17, 1) = '/' \
             THEN (SELECT s.name FROM sites s WHERE s.vault = f.vault LIMIT 1) END, '') AS hosted_site, \
             CASE WHEN b.state = {blob.received} AND b.problem <> '' AND b.spool <> '' \
             THEN b.next_at_ms ELSE 0 END AS next_try_at_ms, CASE WHEN b.state = {blob.received} \
             AND b.problem <> '' AND b.spool <> '' THEN b.needs_operator \
             ELSE 0 END AS needs_operator, b.skips_renewal, \
             CASE WHEN v.renews = 1 AND b.skips_renewal = 0 AND ",
            $is_live,
            " AND f.trashed_at_ms = 0 AND b.state IN ({blob.certified}, {blob.expired}) \
             THEN b.renewal_problem ELSE '' END AS renewal_problem, CASE WHEN v.renews = 1 AND ",
            $is_live,
            " AND f.trashed_at_ms = 0 AND b.state = {blob.expired} AND b.skips_renewal = 0 \
             THEN b.recoverable ELSE 0 END AS is_recovering, b.served, \
             CASE WHEN b.served = '' THEN '' ELSE b.preload_skipped END AS preload_skipped \
             FROM files f JOIN vaults v ON v.id = f.vault \
             JOIN versions r ON r.file = f.id ",
            $rest
        ))
    };
}
pub(crate) use select;

const CORRUPT_FILE_ERROR: StoreError = StoreError::Damaged { what: "file" };

impl Row {
    fn to_encryption(&self, id: String) -> Option<Box<Encryption>> {
        Some(Box::new(Encryption {
            key: WrappedKey {
                id,
                master_key_id: self.master_key_id.clone()?,
                bytes: self.wrapped_key.clone()?,
            },
            size: number(self.plain_size?),
            digest: self.plain_digest.as_deref()?.try_into().ok()?,
            cid: self.plain_cid.as_deref().map(str::parse).transpose().ok()?,
            ciphertext_digest: self.digest[..].try_into().ok(),
        }))
    }

    fn to_version(&self) -> Result<Version, StoreError> {
        let state = i32::try_from(self.state).ok().and_then(|it| VersionState::try_from(it).ok());
        let content = match self.content.is_empty() {
            true => None,
            false => Some(ContentId::try_from(&self.content[..]).map_err(|_| CORRUPT_FILE_ERROR)?),
        };
        Ok(Version {
            number: u32::try_from(self.number).map_err(|_| CORRUPT_FILE_ERROR)?,
            blob: parse_blob_id(&self.blob)?,
            size: number(self.plain_size.unwrap_or(self.length)),
            digest: self.plain_digest.as_ref().unwrap_or(&self.digest)[..].try_into().ok(),
            encryption: self
                .key_id
                .clone()
                .map(|id| self.to_encryption(id).ok_or(CORRUPT_FILE_ERROR))
                .transpose()?,
            is_in_encrypted_vault: self.vault_encrypts != 0,
            is_public_by_id: self.trashed_at_ms == 0
                && (self.vault_access == VaultAccess::Public as i64 || self.encrypted != 0),
            cid: parse_cid(&self.cid)?,
            media_type: media_type::served_type(&self.media_type, &self.name, self.encrypted != 0),
            created_at_ms: number(self.version_at_ms),
            created_by: self.version_by.clone(),
            stored: BlobStorageStatus {
                state: state.ok_or(CORRUPT_FILE_ERROR)?,
                content,
                problem: self.problem.clone(),
                next_try_at_ms: number(self.next_try_at_ms),
                needs_operator: self.needs_operator != 0,
                renewal: RenewalStatus {
                    error: self.renewal_problem.clone(),
                    is_recovering: self.is_recovering != 0,
                },
                skips_renewal: self.skips_renewal != 0,
                sui_object: self.sui_object.clone(),
                publisher: self.publisher.clone(),
                end_epoch: u32::try_from(self.end_epoch).unwrap_or(0),
                cost_frost: number(self.cost_frost),
                estimated_cost_frost: number(self.estimated_cost_frost),
                preload_skipped: self.preload_skipped.lines().map(str::to_owned).collect(),
                served_regions: self.served.lines().map(str::to_owned).collect(),
            },
        })
    }

    pub(crate) fn into_file(self) -> Result<File, StoreError> {
        let name = std::str::from_utf8(&self.name).ok().and_then(|it| FileName::parse(it).ok());
        let metadata: BTreeMap<String, String> =
            serde_json::from_str(&self.metadata).map_err(|_| CORRUPT_FILE_ERROR)?;
        let current = self.to_version()?;
        Ok(File {
            id: self.id.parse().map_err(|()| CORRUPT_FILE_ERROR)?,
            vault: self.vault.parse().map_err(|()| CORRUPT_FILE_ERROR)?,
            vault_name: self.vault_name,
            url_host: self.url_host,
            hosted_site: self.hosted_site,
            name: name.ok_or(CORRUPT_FILE_ERROR)?,
            tags: tags::decode(&self.tags),
            metadata,
            current,
            versions: u32::try_from(self.latest).map_err(|_| CORRUPT_FILE_ERROR)?,
            created_at_ms: number(self.created_at_ms),
            changed_at_ms: number(self.changed_at_ms),
            trashed_at_ms: number(self.trashed_at_ms),
            revision: number(self.revision),
            warning: String::new(),
        })
    }
}

fn parse_blob_id(bytes: &[u8]) -> Result<BlobId, StoreError> {
    BlobKey::parse(bytes).map(BlobKey::blob).ok_or(CORRUPT_FILE_ERROR)
}

/// Parses a stored IPFS CID, which is empty if unknown.
fn parse_cid(text: &str) -> Result<Option<Cid>, StoreError> {
    let cid = (!text.is_empty()).then(|| text.parse::<Cid>());
    cid.transpose().map_err(|_| CORRUPT_FILE_ERROR)
}

async fn find_file_by_id(
    connection: &mut AnyConnection,
    id: &str,
) -> Result<Option<File>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!(
        "AND r.number = f.current JOIN blobs b ON b.id = r.blob WHERE f.id = $1"
    ))
    .bind(id)
    .fetch_optional(connection)
    .await?;
    row.map(Row::into_file).transpose()
}

/// Loads a file that must exist, within a transaction.
async fn load_existing_file(tx: &mut Tx, id: &FileId) -> Result<File, StoreError> {
    find_file_by_id(&mut *tx, id.as_str()).await?.ok_or(CORRUPT_FILE_ERROR)
}

impl Store {
    /// Looks up a file by ID, including in the trash.
    pub async fn file(&self, id: &FileId) -> Result<Option<File>, StoreError> {
        find_file_by_id(&mut *self.readers.acquire().await?, id.as_str()).await
    }

    /// Looks up a file by name in the vault with this ID or name. Ignores the trash.
    pub async fn find_file_by_name(
        &self,
        vault: &str,
        name: &FileName,
    ) -> Result<Option<File>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!(
            "AND r.number = f.current JOIN blobs b ON b.id = r.blob \
             WHERE f.vault = (SELECT id FROM vaults WHERE id = $1 OR name = $1 \
             ORDER BY CASE WHEN id = $1 THEN 0 ELSE 1 END LIMIT 1) \
             AND f.name = $2 AND f.trashed_at_ms = 0"
        ))
        .bind(vault)
        .bind(name.as_str().as_bytes())
        .fetch_optional(&self.readers)
        .await?;
        row.map(Row::into_file).transpose()
    }

    /// Returns the distinct stored media types of a file's versions.
    pub async fn media_types(&self, file: &FileId) -> Result<Vec<String>, StoreError> {
        let query = sqlx::query_scalar("SELECT DISTINCT media_type FROM versions WHERE file = $1");
        Ok(query.bind(file.as_str()).fetch_all(&self.readers).await?)
    }

    /// Lists a file's versions below the number `before`, newest first. 0 starts at the latest.
    pub async fn list_file_versions(
        &self,
        file: &FileId,
        before: u32,
        limit: u32,
    ) -> Result<Vec<Version>, StoreError> {
        let before = if before == 0 { i64::MAX } else { i64::from(before) };
        let rows: Vec<Row> = sqlx::query_as(select!(
            // A version needs neither, and every row would repeat them.
            "'' AS tags, '' AS metadata",
            crate::publishing::live_version::is_live_version!(),
            "JOIN blobs b ON b.id = r.blob WHERE f.id = $1 AND r.number < $2 \
             ORDER BY r.number DESC LIMIT $3"
        ))
        .bind(file.as_str())
        .bind(before)
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        rows.iter().map(Row::to_version).collect()
    }
}

/// Increments a file's revision and updates its modification time.
pub(crate) async fn bump_revision(
    tx: &mut Tx,
    file: &FileId,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(concat!(
        "UPDATE files SET revision = revision + 1, changed_at_ms = $1, min_modified_s = ",
        last_modified::file_date!("files"),
        " + 1 WHERE id = $2"
    ))
    .bind(sql(now_ms))
    .bind(file.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}
