//! Building catalog records from the database.

use std::collections::BTreeMap;

use super::{
    column::{Binary, select},
    record::{FileRecord, SiteAccess, VaultRecord, VersionRecord},
    rows::{BlobRow, FileRow, FormerPatchRow, VaultRow, VersionRow},
};
use crate::{StoreError, Tx};

/// Reads a vault by ID.
pub(crate) async fn read_vault(tx: &mut Tx, id: &str) -> Result<Option<VaultRecord>, StoreError> {
    let ids = [id.to_owned()];
    let Some(settings) = select::<VaultRow, _>(tx, "id", &ids).await?.pop() else {
        return Ok(None);
    };
    let site =
        sqlx::query_as("SELECT name, password_hash, previews_only FROM sites WHERE vault = $1");
    let site: Option<(String, String, i64)> = site.bind(id).fetch_optional(&mut **tx).await?;
    Ok(Some(VaultRecord {
        settings,
        members: select(tx, "vault", &ids).await?,
        invitations: select(tx, "vault", &ids).await?,
        secrets: select(tx, "vault", &ids).await?,
        sealed_copies: select(tx, "vault", &ids).await?,
        site: site.map(|(name, password_hash, previews_only)| SiteAccess {
            name,
            password_hash,
            previews_only: previews_only != 0,
        }),
    }))
}

/// Reads those of these files that exist, by ID.
pub(crate) async fn read_files(
    tx: &mut Tx,
    ids: &[String],
) -> Result<BTreeMap<String, FileRecord>, StoreError> {
    let mut files = BTreeMap::new();
    for entry in select::<FileRow, _>(tx, "id", ids).await? {
        files.insert(entry.id.clone(), FileRecord { entry, versions: Vec::new() });
    }
    let mut versions: Vec<VersionRow> = select(tx, "file", ids).await?;
    versions.sort_by_key(|version| version.number);
    let mut keys = Vec::from_iter(versions.iter().map(|version| version.blob.0.clone()));
    keys.sort();
    keys.dedup();

    let blobs: Vec<BlobRow> = select(tx, "id", &keys).await?;
    let split = blobs.iter().filter(|blob| blob.is_split != 0);
    let split = Vec::from_iter(split.map(|blob| blob.id.0.clone()));
    let parts = read_parts(tx, &split).await?;
    let blobs = BTreeMap::from_iter(blobs.into_iter().map(|blob| (blob.id.clone(), blob)));
    let mut patches: BTreeMap<Binary, Vec<Binary>> = BTreeMap::new();
    for row in select::<FormerPatchRow, _>(tx, "blob", &keys).await? {
        patches.entry(row.blob).or_default().push(row.patch);
    }
    for version in versions {
        // One damaged row must not stop the backups of all other files.
        let (Some(file), Some(blob)) = (files.get_mut(&version.file), blobs.get(&version.blob))
        else {
            tracing::error!(
                file = version.file,
                "a version has no file or no content; the catalog omits it"
            );
            continue;
        };
        let former_patches = patches.get(&version.blob).cloned().unwrap_or_default();
        let parts = parts.get(&version.blob).cloned().unwrap_or_default();
        file.versions.push(VersionRecord { version, blob: blob.clone(), former_patches, parts });
    }
    Ok(files)
}

/// Reads the parts of these rows of `blobs`, in order.
pub(crate) async fn read_parts(
    tx: &mut Tx,
    keys: &[Vec<u8>],
) -> Result<BTreeMap<Binary, Vec<BlobRow>>, StoreError> {
    let mut rows: Vec<BlobRow> = select(tx, "split_of", keys).await?;
    rows.sort_by_key(|row| row.split_offset);
    let mut parts: BTreeMap<Binary, Vec<BlobRow>> = BTreeMap::new();
    for row in rows {
        parts.entry(row.split_of.clone().unwrap_or_default()).or_default().push(row);
    }
    Ok(parts)
}
