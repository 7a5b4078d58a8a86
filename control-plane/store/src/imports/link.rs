//! Linking content that is already on Walrus, without copying its bytes.

use wcdn_proto::{ContentId, pb::admin::v1::VersionState};

use super::{CORRUPT_IMPORT_ERROR, model::LinkedContent};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::statement::Statement,
    files::model::{FileId, FileName},
    now_ms,
    publishing::blob_key::BlobKey,
    sql,
    vaults::model::VaultId,
};

/// Marks a blob as certified, in the transaction that adds the version. The digest stays unknown: code that needs it
/// reads the bytes and verifies them against the ID. An existing row for the same bytes is kept, unless they were lost.
pub(crate) async fn mark_linked_blob_certified(
    tx: &mut Tx,
    key: BlobKey,
    link: &LinkedContent,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE blobs SET state = $1, content = $2, end_epoch = $3, problem = '', \
         recoverable = 0, missing = 0, renewal_problem = '', renewal_failed_ms = 0, \
         renewal_retry_ms = 0, certified_at_ms = $4 WHERE id = $5 AND state > $1 AND is_split = 0",
    )
    // The states after this one are failed and expired.
    .bind(i64::from(VersionState::Certified as i32))
    .bind(link.content.to_vec())
    .bind(i64::from(link.end_epoch))
    .bind(sql(now_ms()))
    .bind(key.to_vec())
    .execute(&mut **tx)
    .await?;
    // An import without renewal must not end the renewal of another file with the same content.
    let update = sqlx::query(
        "UPDATE blobs SET skips_renewal = $1, expiry_check_ms = CASE WHEN $1 = 0 AND object <> '' \
         THEN 1 ELSE expiry_check_ms END WHERE id = $2 AND ($1 = 0 OR NOT EXISTS (SELECT 1 FROM versions r WHERE r.blob = $2))",
    );
    update.bind(i64::from(!link.renews)).bind(key.to_vec()).execute(&mut **tx).await?;
    Ok(())
}

/// Turns the renewal of these files' imported versions on or off. Returns whether that changed anything.
///
/// A row that starts to renew becomes due for a check, which forgets its imported Sui object.
pub(crate) async fn set_renewal(
    tx: &mut Tx,
    files: &[&str],
    renews: bool,
) -> Result<bool, StoreError> {
    let mut has_changed = false;
    for files in files.chunks(ROWS) {
        let mut update = Statement::new(
            tx,
            if renews {
                "UPDATE blobs SET skips_renewal = 0, expiry_check_ms = 1 WHERE skips_renewal = 1"
            } else {
                "UPDATE blobs SET skips_renewal = 1 WHERE skips_renewal = 0 AND LENGTH(digest) = 0"
            },
        );
        update.push(" AND id IN (SELECT r.blob FROM versions r WHERE r.file IN ");
        update.list(files.iter().copied()).push(")");
        has_changed |= update.build().execute(&mut **tx).await?.rows_affected() > 0;
    }
    Ok(has_changed)
}

/// Returns the name of another file outside the trash whose renewal would stop with that of `file`.
pub(crate) async fn find_file_with_same_renewal(
    tx: &mut Tx,
    file: &FileId,
) -> Result<Option<String>, StoreError> {
    let select = sqlx::query_scalar(
        "SELECT f.name FROM versions r CROSS JOIN blobs b CROSS JOIN versions s CROSS JOIN files f \
         WHERE r.file = $1 AND b.id = r.blob AND b.skips_renewal = 0 AND LENGTH(b.digest) = 0 \
         AND s.blob = b.id AND s.file <> $1 AND f.id = s.file AND f.trashed_at_ms = 0 LIMIT 1",
    );
    let name: Option<Vec<u8>> = select.bind(file.as_str()).fetch_optional(&mut **tx).await?;
    Ok(name.map(|name| String::from_utf8_lossy(&name).into_owned()))
}

impl Store {
    /// Returns the file with this name, if one of its versions has this content.
    pub async fn find_file_by_name_and_content(
        &self,
        vault: &VaultId,
        name: &FileName,
        content: &ContentId,
    ) -> Result<Option<FileId>, StoreError> {
        let id: Option<String> = sqlx::query_scalar(
            "SELECT f.id FROM files f JOIN versions r ON r.file = f.id JOIN blobs b ON b.id = \
             r.blob WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0 \
             AND b.content = $3 LIMIT 1",
        )
        .bind(vault.as_str())
        .bind(name.as_str().as_bytes())
        .bind(content.to_vec())
        .fetch_optional(&self.readers)
        .await?;
        id.map(|id| id.parse().map_err(|()| CORRUPT_IMPORT_ERROR)).transpose()
    }
}
