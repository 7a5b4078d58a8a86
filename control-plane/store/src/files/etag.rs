//! The stored inputs of the `ETag` that edges send for a version: an ID, and optionally a hash of the headers.
//!
//! Clients may use the `ETag` as the blob ID. A version with a blob ID therefore gets the hash only if its name has served the
//! same bytes with other headers.

use std::collections::BTreeSet;

use crate::{
    ROWS, StoreError, Tx,
    db::{row::from_row, statement::Statement},
    s3::details::StoredDetails,
};

/// Maximum number of versions that one query compares. Any number of files can have the same bytes.
const MAX_COMPARED_VERSIONS: i64 = 256;

from_row! {
    struct SameBytesRow {
        file: String,
        number: i64,
        media_type: String,
        s3_details: String,
        other_media_type: String,
        other_details: String,
        other_has_headers: i64,
        is_same_name: i64,
    }
}

impl SameBytesRow {
    fn needs_suffix(&self) -> bool {
        // If the other version has a suffix, the headers that the plain ID stood for are unknown.
        self.is_same_name != 0
            && (self.other_has_headers != 0
                || self.media_type != self.other_media_type
                || StoredDetails::response_headers(&self.s3_details)
                    != StoredDetails::response_headers(&self.other_details))
    }
}

/// Returns the hash of a version's headers. It is never 0, which means "no suffix".
pub(super) fn suffix(media_type: &str, headers: &str) -> u32 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(media_type.as_bytes()).update(b"\n").update(headers.as_bytes());
    let [a, b, c, d, ..] = *hasher.finalize().as_bytes();
    u32::from_le_bytes([a, b, c, d]).max(1)
}

/// Adds the suffix to the current version of each file, if another version or a trashed file of that name has the same bytes
/// with other headers.
pub(crate) async fn mark_changed_headers(tx: &mut Tx, files: &[&str]) -> Result<(), StoreError> {
    for files in files.chunks(ROWS) {
        // As a column, the comparison of names cannot make the planner read all versions of a file.
        let mut select = Statement::new(
            tx,
            "SELECT r.file, r.number, r.media_type, r.s3_details, \
             o.media_type AS other_media_type, o.s3_details AS other_details, \
             o.etag_has_headers AS other_has_headers, (SELECT CAST(CASE WHEN g.vault = f.vault \
             AND g.name = f.name THEN 1 ELSE 0 END AS BIGINT) FROM files g WHERE g.id = o.file) \
             AS is_same_name FROM files f CROSS JOIN versions r CROSS JOIN versions o \
             WHERE r.file = f.id AND r.number = f.current AND r.etag_has_headers = 0 \
             AND o.blob = r.blob AND (o.file <> r.file OR o.number <> r.number) AND f.id IN ",
        );
        select.list(files.iter().copied());
        select.push(" LIMIT ").bind(MAX_COMPARED_VERSIONS);
        let mut rows: Vec<SameBytesRow> = select.build_as().fetch_all(&mut **tx).await?;
        rows.retain(SameBytesRow::needs_suffix);
        let changed = BTreeSet::from_iter(rows.into_iter().map(|row| (row.file, row.number)));
        for (file, number) in changed {
            sqlx::query("UPDATE versions SET etag_has_headers = 1 WHERE file = $1 AND number = $2")
                .bind(file)
                .bind(number)
                .execute(&mut **tx)
                .await?;
        }
    }
    Ok(())
}

/// Keeps the patch ID in the `ETag`s that are derived from it. Call it before these rows of `blobs` lose their patch IDs.
pub(crate) async fn keep_patch_ids(tx: &mut Tx, keys: &[Vec<u8>]) -> Result<(), StoreError> {
    for keys in keys.chunks(ROWS) {
        let mut update = Statement::new(
            tx,
            "UPDATE versions SET etag_id = (SELECT b.content FROM blobs b \
             WHERE b.id = versions.blob AND LENGTH(b.content) > 32) \
             WHERE etag_id IS NULL AND (etag_from_upload = 0 \
             OR (SELECT b.cid FROM blobs b WHERE b.id = versions.blob) = '') AND blob IN ",
        );
        update.list(keys.iter().cloned());
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}
