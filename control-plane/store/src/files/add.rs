//! Adding a version to a file through an API other than S3. All APIs share the write path in `s3::put`.

pub(crate) mod rules;

use std::collections::BTreeMap;

use wcdn_proto::BlobId;

use super::{
    FileRefused,
    model::{AddedVersion, NewVersion},
};
use crate::{
    Commit, Rollback, Store, StoreError,
    imports::{
        model::LinkedContent,
        split::{LinkedPart, link_parts},
    },
    jobs::fence::FencingToken,
    s3::{
        model::{ObjectRefused, ObjectWrite},
        put::{Put, Source, WriteResult, write_one},
    },
    uploads::UploadLease,
    vaults,
};

type AddResult = Result<Result<AddedVersion, FileRefused>, StoreError>;

impl Store {
    /// Adds a version to the file with this name, creating the file if needed. Bytes identical to the current version
    /// add no version.
    pub async fn add_version(&self, new: &NewVersion) -> AddResult {
        to_added(self.in_time(self.put(to_put(new, Source::Spool))).await?)
    }

    /// Adds a version on behalf of a singleton job, checking its fence.
    pub async fn add_version_fenced(&self, new: &NewVersion, fence: FencingToken) -> AddResult {
        self.add_alone(&to_put(new, Source::Spool), Some(fence)).await
    }

    /// Adds a version from a resumable upload, and marks the upload as complete in the same transaction.
    pub async fn add_version_from_upload(
        &self,
        new: &NewVersion,
        lease: &UploadLease,
    ) -> AddResult {
        to_added(self.in_time(self.put(to_put(new, Source::Resumable(lease.clone())))).await?)
    }

    /// Adds a version whose content is already on Walrus. A singleton job passes its fence.
    pub async fn add_version_from_link(
        &self,
        new: &NewVersion,
        link: &LinkedContent,
        fence: Option<FencingToken>,
    ) -> AddResult {
        self.add_alone(&to_put(new, Source::Linked(*link)), fence).await
    }

    /// Links all of a file's versions in order, or none. Each has the S3 details that it had in another deployment.
    pub async fn add_versions_from_catalog(
        &self,
        versions: Vec<(NewVersion, LinkedContent, Option<ObjectWrite>)>,
    ) -> Result<Result<(), FileRefused>, StoreError> {
        self.add_versions_with_parts(versions, &BTreeMap::new()).await
    }

    /// Like [`Self::add_versions_from_catalog`]. `parts` has the parts of each split version, by the ID of its link.
    pub async fn add_versions_with_parts(
        &self,
        versions: Vec<(NewVersion, LinkedContent, Option<ObjectWrite>)>,
        parts: &BTreeMap<BlobId, Vec<LinkedPart>>,
    ) -> Result<Result<(), FileRefused>, StoreError> {
        let puts = Vec::from_iter(versions.into_iter().map(|(new, link, write)| Put {
            new,
            write,
            source: Source::Linked(link),
        }));
        self.transaction(None, |mut tx| async {
            for put in &puts {
                // The quota check needs the vault's size after the previous version.
                let Some(vault) = vaults::load_and_lock(&mut tx, &put.new.vault).await? else {
                    return Ok(Rollback(Err(FileRefused::NoVault)));
                };
                if let Some(parts) = parts.get(&put.new.blob.id) {
                    Box::pin(link_parts(&mut tx, &vault, &put.new, parts)).await?;
                }
                if let Err(refused) = to_added(Box::pin(write_one(&mut tx, &vault, put)).await?)? {
                    return Ok(Rollback(Err(refused)));
                }
            }
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    async fn add_alone(&self, put: &Put, fence: Option<FencingToken>) -> AddResult {
        self.transaction(fence, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, &put.new.vault).await? else {
                return Ok(Rollback(Err(FileRefused::NoVault)));
            };
            let result = to_added(Box::pin(write_one(&mut tx, &vault, put)).await?)?;
            Ok(if result.is_ok() { Commit(tx, result) } else { Rollback(result) })
        })
        .await
    }
}

fn to_put(new: &NewVersion, source: Source) -> Put {
    Put { new: new.clone(), write: None, source }
}

fn to_added(result: WriteResult) -> AddResult {
    match result {
        Ok((file, written)) => Ok(Ok(AddedVersion {
            file,
            needs_spool: written.needs_spool,
            name_change: written.name_change,
        })),
        Err(ObjectRefused::File(refused)) => Ok(Err(refused)),
        // Only S3 writes have conditions.
        Err(_) => Err(super::CORRUPT_FILE_ERROR),
    }
}
