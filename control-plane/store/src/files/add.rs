//! Adding a version to a file.

pub(crate) mod rules;

use std::collections::BTreeMap;

use serde_json::json;

use self::rules::{
    audit_draft, blob_media_type, check_vault_quota, is_same_content, new_version_moves_name,
};
use super::{
    FileRefused, bump_revision, load_existing_file,
    model::{File, FileId, MAX_FIELDS, MAX_TAGS, NewVersion},
    names, tags,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, analytics, audit,
    db::states::with_states,
    imports,
    imports::model::LinkedContent,
    jobs::fence::FencingToken,
    keys, now_ms, publishing,
    publishing::{blob_key::BlobKey, certify, scope},
    purge::bulk,
    sql,
    uploads::UploadLease,
    vaults,
};

/// The result of adding a version.
#[derive(Debug)]
pub struct AddedVersion {
    pub file: File,
    /// Whether the spooled bytes are still needed. They are not if the same content was uploaded before.
    pub needs_spool: bool,
}

/// The source of a version's bytes.
#[derive(Clone, Copy)]
enum VersionSource<'a> {
    Direct,
    /// A resumable upload, which is linked to the new version.
    Resumable(&'a UploadLease),
    /// Content that is already on Walrus.
    Linked(&'a LinkedContent),
}

/// The existing file that a version is added to.
struct ExistingFile {
    id: FileId,
    /// The blob of the current version.
    blob: BlobKey,
    latest: i64,
    /// Whether the current version is the latest.
    is_latest: bool,
    tags: Vec<String>,
    metadata: BTreeMap<String, String>,
}

impl ExistingFile {
    /// Checks the limits on tags and metadata after a merge with those of `new`. A file that is already above a limit can be
    /// uploaded again as long as nothing is added.
    fn check_tag_and_metadata_limits(&self, new: &NewVersion) -> Option<FileRefused> {
        let tags = new.tags.iter().filter(|tag| !self.tags.contains(tag)).count();
        let fields = new.metadata.keys().filter(|name| !self.metadata.contains_key(*name)).count();
        [
            ("tags", self.tags.len(), tags, MAX_TAGS),
            ("metadata", self.metadata.len(), fields, MAX_FIELDS),
        ]
        .into_iter()
        .find(|(_, existing, added, limit)| *added > 0 && existing + added > *limit)
        .map(|(field, _, _, limit)| FileRefused::TooMany { field, limit })
    }
}

impl Store {
    /// Adds a version to the file with this name, creating the file if needed. Bytes identical to the current version
    /// add no version.
    pub async fn add_version(
        &self,
        new: &NewVersion,
    ) -> Result<Result<AddedVersion, FileRefused>, StoreError> {
        self.add_version_from_source(new, VersionSource::Direct, None).await
    }

    /// Adds a version on behalf of a singleton job, checking its fence.
    pub async fn add_version_fenced(
        &self,
        new: &NewVersion,
        fence: FencingToken,
    ) -> Result<Result<AddedVersion, FileRefused>, StoreError> {
        self.add_version_from_source(new, VersionSource::Direct, Some(fence)).await
    }

    /// Adds a version from a resumable upload, and marks the upload as complete in the same transaction.
    pub async fn add_version_from_upload(
        &self,
        new: &NewVersion,
        lease: &UploadLease,
    ) -> Result<Result<AddedVersion, FileRefused>, StoreError> {
        self.add_version_from_source(new, VersionSource::Resumable(lease), None).await
    }

    /// Adds a version whose content is already on Walrus. A singleton job passes its fence.
    pub async fn add_version_from_link(
        &self,
        new: &NewVersion,
        link: &LinkedContent,
        fence: Option<FencingToken>,
    ) -> Result<Result<AddedVersion, FileRefused>, StoreError> {
        self.add_version_from_source(new, VersionSource::Linked(link), fence).await
    }

    async fn add_version_from_source(
        &self,
        new: &NewVersion,
        source: VersionSource<'_>,
        fence: Option<FencingToken>,
    ) -> Result<Result<AddedVersion, FileRefused>, StoreError> {
        self.transaction(fence, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, &new.vault).await? else {
                return Ok(Rollback(Err(FileRefused::NoVault)));
            };
            let mut existing = find_existing_file(&mut tx, new).await?;
            if let Some(file) = &existing
                && bulk::is_being_deleted(&mut tx, &file.id).await?
            {
                trash_file_pending_deletion(&mut tx, &file.id, new).await?;
                existing = None;
            }
            if let Some(refused) =
                existing.as_ref().and_then(|existing| existing.check_tag_and_metadata_limits(new))
            {
                return Ok(Rollback(Err(refused)));
            }
            let is_same_content = existing
                .as_ref()
                .is_some_and(|existing| is_same_content(existing.blob, &vault, new));
            let added_bytes = if is_same_content { 0 } else { new.blob.length };
            if let Err(refused) = check_vault_quota(&vault, vault.bytes, added_bytes) {
                return Ok(Rollback(Err(refused)));
            }
            let blob_version =
                &NewVersion { media_type: blob_media_type(&vault, new), ..new.clone() };
            let current =
                existing.as_ref().filter(|_| is_same_content).map(|existing| existing.blob);
            let key = scope::ensure_blob_row(&mut tx, &vault, blob_version, current).await?;
            let needs_spool = match source {
                VersionSource::Linked(link) => {
                    record_linked_blob(&mut tx, key, link).await.map(|()| false)?
                }
                VersionSource::Direct | VersionSource::Resumable(_) => {
                    publishing::enqueue_received_blob(&mut tx, key, &vault, blob_version).await?
                }
            };
            // Linked content is not preloaded, so nothing waits for it to be served.
            let served_at_ms = if matches!(source, VersionSource::Linked(_)) { -1 } else { 0 };
            let (is_new_file, was_latest) =
                (existing.is_none(), existing.as_ref().is_none_or(|it| it.is_latest));
            let id = match existing {
                Some(existing) => {
                    add_version_to_existing_file(
                        &mut tx,
                        existing,
                        key,
                        new,
                        is_same_content,
                        served_at_ms,
                    )
                    .await?
                }
                None => create_file(&mut tx, key, new, served_at_ms).await?,
            };
            let is_retyped =
                is_same_content && update_media_type(&mut tx, &id, &new.media_type).await?;
            vaults::adjust_file_and_byte_counts(
                &mut tx,
                vault.id.as_str(),
                i64::from(is_new_file),
                sql(added_bytes),
            )
            .await?;
            let file = load_existing_file(&mut tx, &id).await?;
            if let VersionSource::Resumable(lease) = source
                && !lease.complete(&mut tx, &file).await?
            {
                return Ok(Rollback(Err(FileRefused::Superseded)));
            }
            if added_bytes > 0
                && let Some(max_bytes) =
                    keys::usage::add_upload_usage(&mut tx, &new.author.name, added_bytes).await?
            {
                return Ok(Rollback(Err(FileRefused::KeyQuotaExceeded { max_bytes })));
            }
            let state = file.current.stored.state;
            if is_retyped || !is_same_content && new_version_moves_name(state, was_latest) {
                names::enqueue_file(&mut tx, vault.id.as_str(), file.name.as_str().as_bytes())
                    .await?;
            }
            if !is_same_content && !matches!(source, VersionSource::Linked(_)) {
                analytics::record_uploads(&mut tx, &vault, 1, new.blob.length).await?;
            }
            let link = if let VersionSource::Linked(link) = source { Some(link) } else { None };
            audit::append(&mut tx, &[audit_draft(&vault, &id, file.current.number, new, link)])
                .await?;
            Ok(Commit(tx, Ok(AddedVersion { file, needs_spool })))
        })
        .await
    }
}

/// Records content that is on Walrus. If it had been lost, republishes the names of other files with the same bytes.
async fn record_linked_blob(
    tx: &mut Tx,
    key: BlobKey,
    link: &LinkedContent,
) -> Result<(), StoreError> {
    let was_lost = certify::is_blob_failed_or_expired(tx, key).await?;
    imports::mark_linked_blob_certified(tx, key, link).await?;
    if was_lost {
        names::enqueue_for_blobs(tx, &[key.to_vec()]).await?;
    }
    Ok(())
}

async fn find_existing_file(
    tx: &mut Tx,
    new: &NewVersion,
) -> Result<Option<ExistingFile>, StoreError> {
    type Found = (String, Vec<u8>, i64, i64, String, String);
    let found: Option<Found> = sqlx::query_as(
        "SELECT f.id, r.blob, f.latest, f.current, f.tags, f.metadata FROM files f \
         JOIN versions r ON r.file = f.id AND r.number = f.current \
         WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0",
    )
    .bind(new.vault.as_str())
    .bind(new.name.as_str().as_bytes())
    .fetch_optional(&mut **tx)
    .await?;
    let existing = |(id, blob, latest, current, tags, metadata): Found| {
        Ok(ExistingFile {
            id: id.parse().map_err(|()| super::CORRUPT_FILE_ERROR)?,
            blob: BlobKey::parse(&blob).ok_or(super::CORRUPT_FILE_ERROR)?,
            latest,
            is_latest: current == latest,
            tags: tags::decode(&tags),
            metadata: serde_json::from_str(&metadata).map_err(|_| super::CORRUPT_FILE_ERROR)?,
        })
    };
    found.map(existing).transpose()
}

/// Trashes a file that a bulk job is going to delete, so that the upload creates a new file, which the job keeps.
pub(crate) async fn trash_file_pending_deletion(
    tx: &mut Tx,
    file: &FileId,
    new: &NewVersion,
) -> Result<(), StoreError> {
    let (now, trash) = (now_ms(), sqlx::query("UPDATE files SET trashed_at_ms = $1 WHERE id = $2"));
    trash.bind(sql(now)).bind(file.as_str()).execute(&mut **tx).await?;
    bump_revision(tx, file, now).await?;
    names::enqueue_file(tx, new.vault.as_str(), new.name.as_str().as_bytes()).await
}

async fn create_file(
    tx: &mut Tx,
    key: BlobKey,
    new: &NewVersion,
    served_at_ms: i64,
) -> Result<FileId, StoreError> {
    let now = now_ms();
    let id = FileId::new(now);
    sqlx::query(
        "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
         changed_at_ms, trashed_at_ms, revision) VALUES ($1, $2, $3, $4, $5, $6, 1, 1, $7, $7, 0, 1)",
    )
    .bind(id.as_str())
    .bind(new.vault.as_str())
    .bind(new.name.as_str().as_bytes())
    .bind(new.name.to_search_form())
    .bind(tags::encode(&new.tags))
    .bind(json!(new.metadata).to_string())
    .bind(sql(now))
    .execute(&mut **tx)
    .await?;
    tags::replace_tags(tx, id.as_str(), &new.tags).await?;
    insert_version(tx, &id, 1, key, new, served_at_ms).await?;
    Ok(id)
}

async fn add_version_to_existing_file(
    tx: &mut Tx,
    existing: ExistingFile,
    key: BlobKey,
    new: &NewVersion,
    is_same_content: bool,
    served_at_ms: i64,
) -> Result<FileId, StoreError> {
    let ExistingFile { id, latest, mut tags, mut metadata, .. } = existing;
    for tag in &new.tags {
        if !tags.contains(tag) {
            tags.push(tag.clone());
        }
    }
    metadata.extend(new.metadata.clone());
    sqlx::query("UPDATE files SET tags = $1, metadata = $2 WHERE id = $3")
        .bind(tags::encode(&tags))
        .bind(json!(metadata).to_string())
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    tags::replace_tags(tx, id.as_str(), &tags).await?;
    if !is_same_content {
        insert_version(tx, &id, latest + 1, key, new, served_at_ms).await?;
        sqlx::query("UPDATE files SET current = $1, latest = $1 WHERE id = $2")
            .bind(latest + 1)
            .bind(id.as_str())
            .execute(&mut **tx)
            .await?;
    }
    if is_same_content {
        protect_current_version(tx, &id).await?;
    }
    bump_revision(tx, &id, now_ms()).await?;
    Ok(id)
}

/// Stops S3 from pruning or dropping the current version, which another API has uploaded again or selected.
pub(super) async fn protect_current_version(tx: &mut Tx, file: &FileId) -> Result<(), StoreError> {
    let update = sqlx::query(with_states!(
        "UPDATE versions SET from_s3 = {s3.none} WHERE file = $1 AND from_s3 <> {s3.none} \
         AND number = (SELECT f.current FROM files f WHERE f.id = $1)"
    ));
    update.bind(file.as_str()).execute(&mut **tx).await?;
    Ok(())
}

/// Gives the current version the type of a repeated upload, if that has one. Returns whether the type changed.
async fn update_media_type(
    tx: &mut Tx,
    file: &FileId,
    media_type: &str,
) -> Result<bool, StoreError> {
    let update = sqlx::query(
        "UPDATE versions SET media_type = $1 WHERE file = $2 AND media_type <> $1 AND $1 <> '' \
         AND number = (SELECT f.current FROM files f WHERE f.id = $2)",
    );
    let updated = update.bind(media_type).bind(file.as_str()).execute(&mut **tx).await?;
    Ok(updated.rows_affected() > 0)
}

async fn insert_version(
    tx: &mut Tx,
    file: &FileId,
    number: i64,
    key: BlobKey,
    new: &NewVersion,
    served_at_ms: i64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by, served_at_ms) \
         VALUES ($1, $2, $3, $4, $5, $6, $7)",
    )
    .bind(file.as_str())
    .bind(number)
    .bind(key.to_vec())
    .bind(&new.media_type)
    .bind(sql(now_ms()))
    .bind(&new.author.name)
    .bind(served_at_ms)
    .execute(&mut **tx)
    .await?;
    Ok(())
}
