//! Deletion of one version of a file.

use std::collections::BTreeMap;

use wcdn_proto::{BlobId, Name, NameKey};

use super::release_unreferenced_blobs;
use crate::{
    StoreError, Tx,
    audit::author::Author,
    db::{row::from_row, transaction::lock_vaults_of_files},
    files::{
        deployed, find_file_by_id,
        last_copy::{self, Change},
        model::{FileId, FileRefused},
        names,
        selected::sharing,
    },
    id_index::rows::remove_version,
    keys, vaults,
};

/// The changes that edges must apply after a version was deleted.
#[derive(Debug)]
pub(crate) struct DeletedVersion {
    /// Blobs to purge.
    pub(crate) blobs: Vec<BlobId>,
    pub(crate) names: Vec<Name>,
}

from_row! {
    struct VersionRow {
        blob: Vec<u8>,
        length: i64,
        digest: Vec<u8>,
        created_by: String,
        key_id: Option<String>,
        owner: String,
    }
}

/// Deletes a version other than the current one. A rejection writes nothing, because other requests share the transaction.
///
/// The file's row stays unchanged: `latest` keeps the number from being reused, and the current version keeps its validators.
pub(crate) async fn delete(
    tx: &mut Tx,
    id: &FileId,
    number: u32,
    author: &Author,
) -> Result<Result<DeletedVersion, FileRefused>, StoreError> {
    lock_vaults_of_files(tx, &[id.to_string()], None).await?;
    let Some(file) = find_file_by_id(&mut *tx, id.as_str()).await? else {
        return Ok(Err(FileRefused::NotFound));
    };
    if number == file.current.number {
        return Ok(Err(FileRefused::CurrentVersion { number }));
    }
    let Some(version) = load(tx, id, number).await? else {
        return Ok(Err(FileRefused::NoVersion { number }));
    };
    // A deploy selects its version by digest, so it can use one that is not current.
    let site_file = deployed::find_one(tx, &file).await?.filter(|it| it.uses(&version.digest));
    if let Err(refused) = deployed::check(site_file.as_ref(), author) {
        return Ok(Err(refused));
    }
    if let Err(refused) = last_copy::check(tx, &file, Change::DeleteVersion(number), author).await?
    {
        return Ok(Err(refused));
    }

    vaults::adjust_file_and_byte_counts(tx, file.vault.as_str(), 0, -version.length).await?;
    keys::usage::subtract_usage(tx, &version.created_by, version.length).await?;
    sqlx::query("DELETE FROM versions WHERE file = $1 AND number = $2")
        .bind(id.as_str())
        .bind(i64::from(number))
        .execute(&mut **tx)
        .await?;
    remove_version(tx, id.as_str(), number).await?;
    let owners = BTreeMap::from([(version.blob, version.owner)]);
    let (released, _) = release_unreferenced_blobs(tx, &owners).await?;
    let blobs = sharing::find_unused_blobs(tx, &released).await?;

    let mut keys = vec![NameKey::of_version(id.as_str(), number)];
    keys.extend(version.key_id.as_deref().map(NameKey::of_content_key));
    let mut names = Vec::from_iter(keys.into_iter().map(|key| Name { key, leads_to: None }));
    // Edges serve an older version by name while the current one is unavailable.
    if file.trashed_at_ms == 0 {
        let path = (file.vault.to_string(), file.name.as_str().as_bytes().to_vec());
        names.extend(names::resolve_name_targets(tx, vec![path], true).await?);
    }
    Ok(Ok(DeletedVersion { blobs, names }))
}

async fn load(tx: &mut Tx, id: &FileId, number: u32) -> Result<Option<VersionRow>, StoreError> {
    let select = sqlx::query_as(
        "SELECT r.blob, COALESCE(r.plain_size, b.length) AS length, \
         COALESCE(r.plain_digest, b.digest) AS digest, r.created_by, r.key_id, v.owner \
         FROM versions r JOIN blobs b ON b.id = r.blob JOIN files f ON f.id = r.file \
         JOIN vaults v ON v.id = f.vault WHERE r.file = $1 AND r.number = $2",
    );
    Ok(select.bind(id.as_str()).bind(i64::from(number)).fetch_optional(&mut **tx).await?)
}
