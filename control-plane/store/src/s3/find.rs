//! Reading objects with all their details.

use sqlx::{AnyConnection, FromRow as _, any::AnyRow};

use super::{
    details::{StoredDetails, etag_of_version, last_modified_ms, parse_key},
    markers,
    model::{Object, ObjectContent, ObjectKey},
};
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement},
    files,
    files::model::{File, FileId},
    vaults::model::VaultId,
};

/// Selects files with their versions. The caller appends the condition.
const SELECT_OBJECTS_SQL: &str = files::select!(
    "f.tags, f.metadata, r.etag, r.s3_details, COALESCE(r.plain_blob, r.blob) AS etag_blob, \
     CASE WHEN f.spelling_of = f.name THEN f.spelling ELSE f.name END AS spelling, \
     CASE WHEN b.spool = '' THEN b.retained ELSE b.spool END AS spool",
    "JOIN blobs b ON b.id = r.blob WHERE "
);

from_row! {
    struct Row {
        spelling: Vec<u8>,
        etag: String,
        etag_blob: Vec<u8>,
        s3_details: String,
        media_type: String,
        spool: String,
        changed_at_ms: i64,
    }
}

fn decode_object(row: &AnyRow) -> Result<(File, Object), StoreError> {
    let (file, row) = (files::Row::from_row(row)?.into_file()?, Row::from_row(row)?);
    let stored = StoredDetails::decode(&row.s3_details)?;
    let (stored, has_content_type) = if row.etag.is_empty() {
        (stored.with_file_metadata(file.metadata.clone()), false)
    } else {
        let is_same_type = stored.media_type == row.media_type;
        (stored, is_same_type)
    };
    let version = file.current.clone();
    let mut details = stored.with_etag(etag_of_version(row.etag, &row.etag_blob));
    if !has_content_type && !version.media_type.is_empty() {
        details.attributes.headers.insert("content-type".to_owned(), version.media_type.clone());
    }
    let spool = Some(row.spool).filter(|name| !name.is_empty());
    details.attributes.tags.clone_from(&file.tags);
    // An empty object needs no key, and reports the setting with which it was written.
    details.attributes.server_side_encryption = version.encryption.is_some()
        || (version.size == 0 && details.attributes.server_side_encryption);
    let object = Object {
        marker_body: Vec::new(),
        key: parse_key(row.spelling)?,
        size: version.size,
        modified_at_ms: last_modified_ms(row.changed_at_ms),
        details,
        content: Some(ObjectContent { file: file.id.clone(), version, spool }),
    };
    Ok((file, object))
}

/// Reads files as objects, in no particular order. `files` must not be empty.
pub(super) async fn objects_of_files(
    connection: &mut AnyConnection,
    files: &[&FileId],
) -> Result<Vec<(File, Object)>, StoreError> {
    let mut select = Statement::new(connection, SELECT_OBJECTS_SQL);
    select.push("r.number = f.current AND f.id IN ").list(files.iter().map(|id| id.as_str()));
    select.build().fetch_all(connection).await?.iter().map(decode_object).collect()
}

async fn find_one(
    connection: &mut AnyConnection,
    select: Statement,
) -> Result<Option<Object>, StoreError> {
    let row = select.build().fetch_optional(connection).await?;
    Ok(row.as_ref().map(decode_object).transpose()?.map(|(_, object)| object))
}

impl Store {
    /// Looks up a file or a folder marker by its key. Ignores the trash.
    pub async fn find_object(
        &self,
        vault: &VaultId,
        key: &ObjectKey,
    ) -> Result<Option<Object>, StoreError> {
        let connection = &mut *self.readers.acquire().await?;
        // The marker is read first, so that a concurrent upload of a body cannot make the object seem missing.
        let marker = markers::find(connection, vault, key).await?;
        let Some(name) = key.file_name() else { return Ok(marker) };
        let mut select = Statement::new(connection, SELECT_OBJECTS_SQL);
        select
            .push("r.number = f.current AND f.trashed_at_ms = 0 AND f.vault = ")
            .bind(vault.as_str());
        select.push(" AND f.name = ").bind(name.as_str().as_bytes());
        Ok(find_one(connection, select).await?.or(marker))
    }

    /// Looks up the location of one version's bytes.
    pub async fn find_version_as_object(
        &self,
        file: &FileId,
        version: u32,
    ) -> Result<Option<Object>, StoreError> {
        let connection = &mut *self.readers.acquire().await?;
        let mut select = Statement::new(connection, SELECT_OBJECTS_SQL);
        select
            .push("f.trashed_at_ms = 0 AND f.id = ")
            .bind(file.as_str())
            .push(" AND r.number = ")
            .bind(i64::from(version));
        find_one(connection, select).await
    }
}
