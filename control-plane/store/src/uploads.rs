//! Resumable uploads, and the lease that gives each a single writer.

mod directory;
pub(crate) mod release;
mod space;
mod spool;
mod spool_leases;
pub mod urls;

use std::fmt;

use prost::Message as _;
use wcdn_proto::pb::admin::v1 as admin;

pub use self::{directory::SpoolDirectory, space::SpoolCapacity};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    db::row::from_row,
    files::model::{File, FileId},
    number, sql,
};

/// A resumable upload, which can span several requests.
#[derive(Debug, Clone, PartialEq)]
pub struct Upload {
    pub id: String,
    /// The ID of the API key that created the upload. Other keys cannot see it.
    pub key: String,
    /// The owner whose share of the spool it uses.
    pub owner: String,
    /// The parameters given when the upload was created.
    pub head: admin::UploadHead,
    /// Those parameters in their original header form, for clients that request them.
    pub metadata: String,
    /// The total length, once it is known.
    pub length: Option<u64>,
    /// The number of bytes stored durably.
    pub received: u64,
    /// The size of the spool entry at that offset, if it is sealed.
    pub sealed_bytes: u64,
    pub kind: UploadConcatRole,
    /// The name of the spool entry; empty once the upload is a file.
    pub spool: String,
    /// Unix time in milliseconds.
    pub expires_at_ms: u64,
    /// The resulting file version, once the upload is complete.
    pub version: Option<UploadedVersion>,
}

/// The file version that a completed upload created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UploadedVersion {
    pub file: FileId,
    pub version: u32,
}

/// The role of an upload in concatenation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UploadConcatRole {
    /// A complete file.
    Whole,
    /// A part that is later concatenated with others.
    Part,
    /// The concatenation of the parts with these IDs.
    Concatenated(Vec<String>),
}

/// The result of creating an upload.
#[derive(Debug)]
pub enum CreateUploadOutcome {
    /// The upload was created, and the caller holds its write lease.
    Created(UploadLease),
    /// An upload with this ID already exists.
    AlreadyExists,
    /// The spool has too little free space.
    NoSpace,
}

/// The exclusive right to write to an upload. It lasts until the writer releases it, or is idle for `LEASE_MS`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UploadLease {
    upload: String,
    writer: String,
}

/// The time for which an idle writer locks out others. Its connection may be dead while the client retries on a new
/// one.
pub(crate) const LEASE_MS: i64 = 5_000;

/// Number of expired uploads deleted per transaction.
const EXPIRE_BATCH_SIZE: i64 = 100;

const CORRUPT_UPLOAD_ERROR: StoreError = StoreError::Damaged { what: "upload" };

from_row! {
    struct Row {
        id: String,
        key: String,
        owner: String,
        head: Vec<u8>,
        metadata: String,
        length: i64,
        received: i64,
        sealed_bytes: i64,
        kind: i64,
        parts: String,
        spool: String,
        expires_at_ms: i64,
        file: String,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, key, head, metadata, length, received, kind, parts, spool, expires_at_ms, \
             file, owner, sealed_bytes FROM uploads ",
            $rest
        )
    };
}

impl Row {
    fn into_upload(self) -> Result<Upload, StoreError> {
        Ok(Upload {
            id: self.id,
            key: self.key,
            owner: self.owner,
            head: admin::UploadHead::decode(&self.head[..]).map_err(|_| CORRUPT_UPLOAD_ERROR)?,
            metadata: self.metadata,
            length: u64::try_from(self.length).ok(),
            received: number(self.received),
            sealed_bytes: number(self.sealed_bytes),
            kind: match self.kind {
                0 => UploadConcatRole::Whole,
                1 => UploadConcatRole::Part,
                2 => {
                    UploadConcatRole::Concatenated(self.parts.lines().map(str::to_owned).collect())
                }
                _ => return Err(CORRUPT_UPLOAD_ERROR),
            },
            spool: self.spool,
            expires_at_ms: number(self.expires_at_ms),
            version: match self.file.split_once(' ') {
                None => None,
                Some((file, version)) => Some(UploadedVersion {
                    file: file.parse().map_err(|()| CORRUPT_UPLOAD_ERROR)?,
                    version: version.parse().map_err(|_| CORRUPT_UPLOAD_ERROR)?,
                }),
            },
        })
    }
}

impl UploadLease {
    fn new(upload: &str) -> Self {
        let writer = format!("{:032x}", rand::random::<u128>());
        Self { upload: upload.to_owned(), writer }
    }

    /// Extends the lease. Returns false if another writer has taken over.
    pub(crate) async fn renew(&self, tx: &mut Tx) -> Result<bool, StoreError> {
        let renewed = sqlx::query(
            "UPDATE uploads SET writer_until_ms = CAST(unixepoch('subsec') * 1000 AS BIGINT) + $1 \
             WHERE id = $2 AND writer = $3",
        )
        .bind(LEASE_MS)
        .bind(&self.upload)
        .bind(&self.writer)
        .execute(&mut **tx)
        .await?;
        Ok(renewed.rows_affected() == 1)
    }

    /// Records the version that the upload created, in the transaction that adds it, and releases the lease. The bytes
    /// then belong to that version alone. Returns false if another writer has taken over, or its upload URL is used.
    pub(crate) async fn complete(&self, tx: &mut Tx, file: &File) -> Result<bool, StoreError> {
        let updated = sqlx::query(
            "UPDATE uploads SET spool = '', length = $1, received = $1, file = $2, writer = '', \
             writer_until_ms = 0 WHERE id = $3 AND writer = $4",
        )
        .bind(sql(file.current.size))
        .bind(UploadedVersion::from_file(file).to_string())
        .bind(&self.upload)
        .bind(&self.writer)
        .execute(&mut **tx)
        .await?;
        Ok(updated.rows_affected() == 1 && urls::consume(tx, &self.upload, file).await?)
    }
}

impl UploadedVersion {
    /// Refers to the current version of a file.
    pub fn from_file(file: &File) -> Self {
        Self { file: file.id.clone(), version: file.current.number }
    }
}

impl fmt::Display for UploadedVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.file, self.version)
    }
}

fn upload_length_to_db(upload: &Upload) -> i64 {
    upload.length.map_or(-1, sql)
}

impl Store {
    /// Creates an upload, if there is space for its maximum size.
    pub async fn add_upload(
        &self,
        upload: &Upload,
        capacity: Option<SpoolCapacity>,
    ) -> Result<CreateUploadOutcome, StoreError> {
        let lease = UploadLease::new(&upload.id);
        let (kind, parts) = match &upload.kind {
            UploadConcatRole::Whole => (0_i64, String::new()),
            UploadConcatRole::Part => (1, String::new()),
            UploadConcatRole::Concatenated(parts) => (2, parts.join("\n")),
        };
        self.transaction(None, |mut tx| async {
            if let Some(capacity) = capacity
                && !capacity.is_enough_for(&mut tx, upload).await?
            {
                return Ok(Rollback(CreateUploadOutcome::NoSpace));
            }
            let inserted = sqlx::query(
                "INSERT INTO uploads (id, key, head, metadata, length, received, kind, parts, \
                 spool, expires_at_ms, writer, writer_until_ms, file, owner) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, \
                 CAST(unixepoch('subsec') * 1000 AS BIGINT) + $12, $13, $14) \
                 ON CONFLICT DO NOTHING",
            )
            .bind(&upload.id)
            .bind(&upload.key)
            .bind(upload.head.encode_to_vec())
            .bind(&upload.metadata)
            .bind(upload_length_to_db(upload))
            .bind(sql(upload.received))
            .bind(kind)
            .bind(&parts)
            .bind(&upload.spool)
            .bind(sql(upload.expires_at_ms))
            .bind(&lease.writer)
            .bind(LEASE_MS)
            .bind(upload.version.as_ref().map(UploadedVersion::to_string).unwrap_or_default())
            .bind(&upload.owner)
            .execute(&mut *tx)
            .await?;
            let outcome = if inserted.rows_affected() == 1 {
                CreateUploadOutcome::Created(lease.clone())
            } else {
                CreateUploadOutcome::AlreadyExists
            };
            Ok(Commit(tx, outcome))
        })
        .await
    }

    /// Returns the upload with this ID, if this key created it.
    pub async fn find_upload(&self, id: &str, key: &str) -> Result<Option<Upload>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!("WHERE id = $1 AND key = $2"))
            .bind(id)
            .bind(key)
            .fetch_optional(&self.readers)
            .await?;
        row.map(Row::into_upload).transpose()
    }

    /// Returns the owner of an upload that has received all of its bytes.
    pub async fn owner_of_complete_upload(&self, id: &str) -> Result<Option<String>, StoreError> {
        let select =
            sqlx::query_scalar("SELECT owner FROM uploads WHERE id = $1 AND length = received");
        Ok(select.bind(id).fetch_optional(&self.readers).await?)
    }

    /// Acquires an upload's write lease, extends its expiry and returns its current state. Returns `None` if another
    /// writer holds the lease or the upload no longer exists.
    pub async fn acquire_upload_lease(
        &self,
        id: &str,
        expires_at_ms: u64,
    ) -> Result<Option<(UploadLease, Upload)>, StoreError> {
        let lease = UploadLease::new(id);
        self.transaction(None, |mut tx| async {
            let acquired = sqlx::query(
                "UPDATE uploads SET writer = $1, expires_at_ms = $2, \
                 writer_until_ms = CAST(unixepoch('subsec') * 1000 AS BIGINT) + $3 \
                 WHERE id = $4 AND writer_until_ms <= CAST(unixepoch('subsec') * 1000 AS BIGINT)",
            )
            .bind(&lease.writer)
            .bind(sql(expires_at_ms))
            .bind(LEASE_MS)
            .bind(id)
            .execute(&mut *tx)
            .await?;
            if acquired.rows_affected() == 0 {
                return Ok(Rollback(None));
            }
            let row: Row =
                sqlx::query_as(select!("WHERE id = $1")).bind(id).fetch_one(&mut *tx).await?;
            let upload = row.into_upload()?;
            Ok(Commit(tx, Some((lease.clone(), upload))))
        })
        .await
    }

    /// Saves an upload's length, offset and expiry. Releases the lease unless `keep_lease` is set. Returns false if the
    /// caller no longer held it.
    pub async fn save_upload_progress(
        &self,
        lease: &UploadLease,
        upload: &Upload,
        keep_lease: bool,
    ) -> Result<bool, StoreError> {
        self.execute(None, || {
            sqlx::query(
                "UPDATE uploads SET length = $1, received = $2, expires_at_ms = $3, \
                 sealed_bytes = $8, writer_until_ms = CASE WHEN $4 = 0 THEN 0 ELSE \
                 CAST(unixepoch('subsec') * 1000 AS BIGINT) + $5 END \
                 WHERE id = $6 AND writer = $7",
            )
            .bind(upload_length_to_db(upload))
            .bind(sql(upload.received))
            .bind(sql(upload.expires_at_ms))
            .bind(i64::from(keep_lease))
            .bind(LEASE_MS)
            .bind(&lease.upload)
            .bind(&lease.writer)
            .bind(sql(upload.sealed_bytes))
        })
        .await
        .map(|rows| rows == 1)
    }

    /// Deletes an upload, unless `holder` is given and another writer has taken over. Returns the name of its spool entry,
    /// if the upload still owned one.
    pub async fn remove_upload(
        &self,
        id: &str,
        holder: Option<&UploadLease>,
    ) -> Result<Option<String>, StoreError> {
        self.transaction(None, |mut tx| async {
            let spool_name: Option<String> = sqlx::query_scalar(
                "DELETE FROM uploads WHERE id = $1 AND ($2 = '' OR writer = $2) RETURNING spool",
            )
            .bind(id)
            .bind(holder.map_or("", |lease| lease.writer.as_str()))
            .fetch_optional(&mut *tx)
            .await?;
            Ok(Commit(tx, spool_name.filter(|name| !name.is_empty())))
        })
        .await
    }

    /// Deletes one batch of expired uploads, and returns the names of their spool entries.
    pub async fn expire_uploads(&self, now_ms: u64) -> Result<Vec<String>, StoreError> {
        self.transaction(None, |mut tx| async {
            let spool_names: Vec<String> = sqlx::query_scalar(
                "DELETE FROM uploads WHERE id IN (SELECT id FROM uploads WHERE expires_at_ms <= $1 \
                 ORDER BY expires_at_ms LIMIT $2) RETURNING spool",
            )
            .bind(sql(now_ms))
            .bind(EXPIRE_BATCH_SIZE)
            .fetch_all(&mut *tx)
            .await?;
            Ok(Commit(tx, spool_names))
        })
        .await
    }
}

#[cfg(test)]
pub mod tests;
