//! The description of a version that edges receive, and the queries for serving it before it is on Walrus.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::{
    ContentId, NamedFile, RemovalTarget,
    pb::event::v1::{self as event, Encryption, FileDetails, UploadedBytes},
};

use super::{etag, media_type, model::FileId};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    number,
    publishing::{
        blob_key::{BlobKey, is_placeholder, is_split},
        split::{SplitPart, load_parts},
    },
    s3::details::StoredDetails,
};

/// SQL that is true if edges serve the blob `b` under its content ID: it is on Walrus, or it has expired and was imported or meant to
/// renew, so that edges may still have it cached. Use it inside `with_states!`.
macro_rules! is_served_by_id {
    () => {
        "(b.state = {blob.certified} OR (b.state = {blob.expired} AND b.recoverable = 1))"
    };
}
pub(crate) use is_served_by_id;

/// The columns of [`ServedRow`] except `name` and `encrypted`, from a file `f`, its version `r` and the blob `b`. Use it inside `with_states!`.
macro_rules! served_columns {
    () => {
        concat!(
            "f.vault, f.id AS file, f.revision, r.number, r.media_type, r.s3_details, r.key_id, r.plain_size, r.blob, b.content, \
             b.length, b.digest, b.cid, CASE WHEN b.spool = '' THEN b.retained ELSE b.spool END AS entry, CAST(CASE WHEN ",
            $crate::files::served::is_served_by_id!(),
            " THEN 0 ELSE 1 END AS BIGINT) AS pending, CASE WHEN ",
            $crate::files::served::is_served_by_id!(),
            " THEN b.id ELSE COALESCE((SELECT x.content FROM blocks x \
             WHERE x.matching_cid <> '' AND x.matching_cid = b.cid LIMIT 1), b.id) END AS blocked_as, \
             r.etag_from_upload, r.etag_id, r.etag_has_headers, f.current AS current_number, ",
            $crate::files::last_modified::file_date!("f"),
            " AS modified_s"
        )
    };
}
pub(crate) use served_columns;

/// SQL that is true if edges can read the blob `b` from the spool. That includes a failed upload, so that its name never goes back to an
/// older version. Use it inside `with_states!`.
macro_rules! is_readable_from_spool {
    () => {
        "(b.state <> {blob.certified} AND b.state <> {blob.expired} AND LENGTH(b.spool || b.retained) > 0 \
         AND LENGTH(b.cid) > 0 AND (b.length <= 1048576 OR COALESCE(LENGTH(b.chunk_hashes), 0) > 0))"
    };
}
pub(crate) use is_readable_from_spool;

/// Like `is_readable_from_spool!`, but false if the operator has turned the feature off.
macro_rules! is_served_from_spool {
    () => {
        concat!(
            "(",
            $crate::files::served::is_readable_from_spool!(),
            " AND EXISTS (SELECT 1 FROM features WHERE features.name = 'serve_pending'))"
        )
    };
}
pub(crate) use is_served_from_spool;

from_row! {
    pub(crate) struct ServedRow {
        vault: String,
        name: Vec<u8>,
        encrypted: i64,
        file: String,
        revision: i64,
        number: i64,
        media_type: String,
        s3_details: String,
        blob: Vec<u8>,
        content: Vec<u8>,
        pending: i64,
        length: i64,
        digest: Vec<u8>,
        cid: String,
        entry: String,
        blocked_as: Vec<u8>,
        key_id: Option<String>,
        plain_size: Option<i64>,
        etag_from_upload: i64,
        etag_id: Option<Vec<u8>>,
        etag_has_headers: i64,
        current_number: i64,
        modified_s: i64,
    }
}

/// Returns the ID under which edges cache an upload before certification: its blob ID if it has one, or else its CID.
pub(crate) fn pending_id(key: &[u8], digest: &[u8], cid: &str) -> Option<RemovalTarget> {
    let blob = BlobKey::parse(key)?.blob();
    match is_placeholder(&blob, digest) {
        true => cid.parse().ok().map(RemovalTarget::Ipfs),
        false => Some(ContentId::Blob(blob).into()),
    }
}

/// The parts of the split files among some rows.
pub(crate) struct ServedParts(BTreeMap<Vec<u8>, Vec<SplitPart>>);

impl ServedParts {
    /// Loads the parts. It runs no query unless edges read one of the rows from parts.
    pub(crate) async fn load(
        connection: &mut AnyConnection,
        rows: &[ServedRow],
    ) -> Result<Self, StoreError> {
        let mut keys: Vec<Vec<u8>> =
            rows.iter().filter(|row| row.has_parts()).map(|row| row.blob.clone()).collect();
        keys.sort_unstable();
        keys.dedup();
        load_parts(connection, &keys).await.map(Self)
    }

    /// Returns `None` if parts are missing, as when the version was deleted after its row was read.
    fn to_wire(&self, row: &ServedRow) -> Option<event::SplitFile> {
        let parts = self.0.get(&row.blob)?;
        let length: u64 = parts.iter().map(|part| part.length).sum();
        let to_wire = |part: &SplitPart| event::SplitPart {
            id: part.blob.as_bytes().to_vec().into(),
            size: part.length,
        };
        (length == number(row.length))
            .then(|| event::SplitFile { parts: parts.iter().map(to_wire).collect() })
    }
}

impl ServedRow {
    /// Returns the size of the plaintext.
    pub(crate) fn size(&self) -> u64 {
        number(self.plain_size.unwrap_or(self.length))
    }

    pub(crate) fn has_content_key(&self) -> bool {
        self.key_id.is_some()
    }

    /// Returns the vault ID and the name.
    pub(crate) fn key(&self) -> (String, Vec<u8>) {
        (self.vault.clone(), self.name.clone())
    }

    /// Returns whether edges read the version from the spool, and not under its content ID.
    pub(crate) fn is_pending(&self) -> bool {
        self.pending != 0
    }

    /// Returns whether edges read the version from several blobs.
    pub(crate) fn has_parts(&self) -> bool {
        // An imported file has no digest.
        let is_split_row =
            |key: BlobKey| self.digest.is_empty() || is_split(&key.blob(), &self.digest);
        self.content.is_empty()
            && !self.is_pending()
            && BlobKey::parse(&self.blob).is_some_and(is_split_row)
    }

    /// Returns the ID under which edges serve the version.
    pub(crate) fn content(&self) -> Option<RemovalTarget> {
        match self.is_pending() {
            true => pending_id(&self.blob, &self.digest, &self.cid),
            // A split file keeps the ID that it had while it was pending. An imported one may have no CID.
            false if self.has_parts() => {
                pending_id(&self.blob, &self.digest, &self.cid).or_else(|| {
                    BlobKey::parse(&self.blob).map(|key| ContentId::Blob(key.blob()).into())
                })
            }
            false => ContentId::try_from(&self.content[..]).ok().map(Into::into),
        }
    }

    /// Returns the version. A corrupt row has none, because an error would block log writes forever.
    pub(crate) fn file(&self) -> Option<NamedFile> {
        let Some((content, version)) = self.content().zip(u32::try_from(self.number).ok()) else {
            tracing::error!(
                file = self.file,
                "a file version in the database is corrupt, so its URL does not resolve"
            );
            return None;
        };
        let media_type = match self.served_type() {
            media if media.is_empty() => NamedFile::UNKNOWN_MEDIA_TYPE.into(),
            media => media.into(),
        };
        Some(NamedFile {
            content: content.id(),
            file: self.file.as_str().into(),
            version,
            media_type,
        })
    }

    /// Returns whether this is the file's current version.
    pub(super) fn is_current(&self) -> bool {
        self.number == self.current_number
    }

    fn served_type(&self) -> String {
        media_type::served_type(&self.media_type, &self.name, self.encrypted != 0)
    }

    /// Returns the ID in the `ETag`, unless it is the one under which edges serve the version.
    fn distinct_etag_id(&self, upload: Option<&RemovalTarget>) -> Option<Vec<u8>> {
        let upload = upload.filter(|_| self.etag_from_upload != 0).map(|it| it.id().to_vec());
        let id = self.etag_id.clone().or(upload)?;
        let served = self.content()?.id().to_vec();
        (id != served).then_some(id)
    }

    /// Returns the details with the list of parts, or `None` for a split file with missing parts.
    pub(crate) fn details_with(&self, parts: &ServedParts) -> Option<FileDetails> {
        let split = if self.has_parts() { Some(parts.to_wire(self)?) } else { None };
        Some(FileDetails { split, ..self.details() })
    }

    /// Returns the details without the list of parts, which a pending version does not have.
    pub(super) fn details(&self) -> FileDetails {
        let id = pending_id(&self.blob, &self.digest, &self.cid).filter(|_| !self.cid.is_empty());
        let is_pending = self.is_pending();
        let alias = match &id {
            _ if !is_pending => None,
            Some(RemovalTarget::Walrus(_)) => {
                self.cid.parse().ok().map(|cid| RemovalTarget::Ipfs(cid).id().to_vec())
            }
            _ => Some(self.blocked_as.clone()).filter(|id| *id != self.blob),
        };
        // In an encrypted vault, the headers would describe the plaintext.
        let headers = if self.encrypted == 0 {
            StoredDetails::response_headers(&self.s3_details)
        } else {
            String::new()
        };
        let digest = (!headers.is_empty())
            .then(|| blake3::hash(headers.as_bytes()).as_bytes()[..16].to_vec());
        let suffix =
            (self.etag_has_headers != 0).then(|| etag::suffix(&self.served_type(), &headers));
        FileDetails {
            etag_id: self.distinct_etag_id(id.as_ref()).unwrap_or_default().into(),
            etag_suffix: suffix.unwrap_or(0),
            last_modified_s: number(self.modified_s),
            pending: is_pending.then(|| self.file()).flatten().map(|file| file.to_wire()),
            revision: number(self.revision),
            upload: id.map(|id| UploadedBytes {
                id: id.id().to_vec().into(),
                size: number(self.length),
                digest: self.digest.clone().into(),
                entry: if is_pending { self.entry.clone() } else { String::new() },
            }),
            alias: alias.unwrap_or_default().into(),
            encryption: self.key_id.clone().map(|key_id| Encryption { key_id, size: self.size() }),
            headers_digest: digest.unwrap_or_default().into(),
            headers,
            split: None,
        }
    }
}

impl Store {
    /// Returns whether edges serve a version under its content ID. For an expired version, that depends on their caches.
    pub async fn is_version_served_by_id(
        &self,
        file: &FileId,
        version: u32,
    ) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(concat!(
            "SELECT r.number FROM versions r JOIN blobs b ON b.id = r.blob \
             WHERE r.file = $1 AND r.number = $2 AND ",
            is_served_by_id!()
        )));
        let select = select.bind(file.as_str()).bind(i64::from(version));
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Returns a version's chunk hashes, unless the version is gone, has none, or no longer has the bytes with this digest.
    pub async fn chunk_hashes(
        &self,
        file: &FileId,
        version: u32,
        digest: &[u8],
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT b.chunk_hashes FROM versions r JOIN blobs b ON b.id = r.blob \
             WHERE r.file = $1 AND r.number = $2 AND b.digest = $3 AND LENGTH(b.chunk_hashes) > 0",
        );
        Ok(select
            .bind(file.as_str())
            .bind(i64::from(version))
            .bind(digest)
            .fetch_optional(&self.readers)
            .await?)
    }
}
