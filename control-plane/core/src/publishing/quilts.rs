//! Batching small files into a quilt.
//!
//! Each file's patch ID depends on all files in the quilt, so the members are recorded before a publisher is contacted.
//! After a crash the same quilt is requested again, and is not paid for twice.

mod merge;

use std::collections::BTreeMap;

use bytes::Bytes;
use tokio::task::spawn_blocking;
use wcdn_proto::{BlobId, CertifiedBlob, ContentId};
use wcdn_store::{
    base32,
    files::log_change::CertificationEntry,
    publishing::{blob_key::BlobKey, pending::PendingBlob},
};
use wcdn_walrus::{
    Encoding, QuiltPart, blob_id,
    quilt::{self, NewPatch, QuiltIndex},
};

use super::{
    PublishingLeader,
    publish::{PublishFailure, RetrySchedule},
    request::{PublishContent, PublishRequest},
};
use crate::jobs::RetryForever as _;

/// A locally built quilt, with the IDs that it will have on Walrus.
struct BuiltQuilt {
    blob: CertifiedBlob,
    files: Vec<CertificationEntry>,
}

/// The tag that keeps quilts with the same files apart.
pub(super) const SALT_TAG: &str = "wcdn-salt";

impl PublishingLeader {
    /// Builds a quilt from files, and stores it.
    ///
    /// If a file is deleted meanwhile, this builds the quilt again from the remaining files, instead of returning them to the
    /// planner. The planner would add newer uploads, which can be deleted in turn. A client that overwrites one key all the time
    /// could then prevent every quilt of its vault from being stored.
    pub(super) async fn build_and_store_quilt(&self, mut files: Vec<PendingBlob>) {
        self.drop_unwanted_files(&mut files).await;
        while !files.is_empty() {
            if let Some((parts, quilt)) = self.assemble_quilt(&mut files).await
                && self.record_members(&files[0].vault, &quilt).await
            {
                return self.publish_quilt(&files, parts, quilt).await;
            }
            if !self.drop_unwanted_files(&mut files).await {
                return;
            }
        }
    }

    /// Records the patch ID of each file. Returns false if a file has been deleted or has left the vault.
    async fn record_members(&self, vault: &str, quilt: &BuiltQuilt) -> bool {
        let assignments = Vec::from_iter(quilt.files.iter().map(|it| (it.id, Some(it.content))));
        let assign = || self.store().assign_patch_ids(self.fence, vault, &assignments);
        self.store().retry_forever("assign patch ids", assign).await
    }

    /// Removes the files that were deleted, trashed or moved since planning. Returns whether there were any.
    async fn drop_unwanted_files(&self, files: &mut Vec<PendingBlob>) -> bool {
        let count = files.len();
        if count > 0 {
            *files = self
                .store()
                .retry_forever("wanted blobs", || self.store().filter_wanted_blobs(files))
                .await;
        }
        files.len() < count
    }

    /// Stores a quilt that was planned earlier, or returns its files to the planner if it can no longer be stored as planned.
    pub(super) async fn store_planned_quilt(&self, id: BlobId) {
        let mut files = self
            .store()
            .retry_forever("pending blobs in quilt", || self.store().pending_blobs_in_quilt(&id))
            .await;
        if files.is_empty() {
            return;
        }
        let Some((parts, quilt)) = self.assemble_quilt(&mut files).await else { return };
        self.held_quilts.lock().remove(&id);
        let payer = &files[0].vault;
        // The ID differs if a file was deleted or lost.
        let is_unchanged = quilt.blob.id == id
            && files.iter().all(|file| file.vault == *payer && !file.needs_encryption);
        if is_unchanged && !self.must_be_divided(&id, &files).await {
            self.publish_quilt(&files, parts, quilt).await;
        } else {
            self.discard_planned_quilt(id, &files).await;
        }
    }

    /// Charges the purchases that may have been made for a quilt, and clears its patch IDs, so that its files are planned again.
    async fn discard_planned_quilt(&self, id: BlobId, files: &[PendingBlob]) {
        let payer = &files[0].vault;
        let ids: Vec<BlobKey> = files.iter().map(|file| file.id).collect();
        self.store()
            .retry_forever("discard quilt", || {
                self.store().charge_abandoned_quilt_purchases(self.fence, &id, payer, &ids)
            })
            .await;
        let assignments: Vec<_> = files.iter().map(|file| (file.id, None)).collect();
        self.store()
            .retry_forever("assign patch ids", || {
                self.store().assign_patch_ids(self.fence, payer, &assignments)
            })
            .await;
        self.prune_s3_versions(&ids).await;
    }

    async fn publish_quilt(&self, files: &[PendingBlob], parts: Vec<QuiltPart>, quilt: BuiltQuilt) {
        let epochs = files
            .iter()
            .map(|file| file.epochs.longest_with_default(self.shared.config.epochs))
            .max();
        let most_attempted = files.iter().max_by_key(|file| file.attempts);
        let upload = PublishRequest {
            blob: quilt.blob.id,
            length: quilt.blob.length,
            epochs: epochs.unwrap_or(self.shared.config.epochs),
            content: PublishContent::Files(parts),
            uploads: files.iter().map(|file| file.id).collect(),
            payer: files.first().map(|file| file.vault.clone()).unwrap_or_default(),
            attempts: most_attempted.map_or(0, |file| file.attempts),
            last_publisher: most_attempted
                .map(|file| file.last_publisher.clone())
                .unwrap_or_default(),
        };
        let files: Vec<&PendingBlob> = files.iter().collect();
        match self.publish(&upload).await {
            Ok(certificate) => {
                self.mark_certified(
                    quilt.blob,
                    quilt.files,
                    &upload.payer,
                    upload.epochs,
                    certificate,
                )
                .await;
            }
            Err(failure) => self.retry_or_give_up(&upload.blob, &files, &failure).await,
        }
        // Also after a failure: files may have been deleted during the attempt.
        self.release_spooled_uploads(&files).await;
    }

    /// Builds the request parts and the resulting quilt. An unreadable file is postponed, and the others later proceed
    /// without it. Lost files that cannot be recovered now are removed from `files`, and a planned quilt may wait for them.
    async fn assemble_quilt(
        &self,
        files: &mut Vec<PendingBlob>,
    ) -> Option<(Vec<QuiltPart>, BuiltQuilt)> {
        let mut parts = Vec::with_capacity(files.len());
        while let Some(file) = files.get(parts.len()) {
            match self.shared.spool.read_range(&file.spool, 0..file.length).await {
                Ok(content) => parts.push(to_quilt_part(file.id, &file.media_type, content)),
                Err(error) => {
                    // A deleted file's spool entry is removed with it.
                    if file.quilt.is_none()
                        && self.drop_unwanted_files(&mut vec![file.clone()]).await
                    {
                        return None;
                    }
                    if self.is_lost(file).await {
                        let count = files.len();
                        let unread = files.split_off(parts.len());
                        files.extend(Box::pin(self.recover_lost_uploads(unread)).await);
                        if Box::pin(self.hold_planned_quilt(files, count)).await {
                            return None;
                        }
                        continue;
                    }
                    tracing::error!(blob = %file.id, error = &error as &dyn std::error::Error, "cannot read an upload from the spool");
                    let problem = "cannot read the file from the spool".to_owned();
                    // Counts as an attempt, so that the file is eventually given up.
                    let failure = PublishFailure {
                        problem,
                        retry: RetrySchedule::ShortBackoff,
                        needs_operator: true,
                        attempts_made: 3,
                    };
                    self.retry_or_give_up(&file.id.blob(), &[file], &failure).await;
                    return None;
                }
            }
        }
        self.build_from_parts(files, parts).await
    }

    /// Builds the quilt from one part for each file. If that fails, the files are postponed or given up.
    async fn build_from_parts(
        &self,
        files: &[PendingBlob],
        mut parts: Vec<QuiltPart>,
    ) -> Option<(Vec<QuiltPart>, BuiltQuilt)> {
        let first = files.first()?;
        add_salt(files, &mut parts);
        let encoding = self.shared.encoding;
        let ids = files.iter().map(|file| file.id).collect();
        let sent = parts.clone();
        let building = spawn_blocking(move || build_quilt(encoding, ids, sent));
        let (problem, retry) = match building.await {
            Ok(Ok(quilt)) => return Some((parts, quilt)),
            Ok(Err(problem)) => (problem, RetrySchedule::Never),
            Err(error) => (format!("cannot build the quilt: {error}"), RetrySchedule::LongBackoff),
        };
        let needs_operator = retry != RetrySchedule::Never;
        let failure = PublishFailure { problem, retry, needs_operator, attempts_made: 1 };
        self.retry_or_give_up(&first.id.blob(), &Vec::from_iter(files), &failure).await;
        None
    }
}

/// Converts a file to a quilt part. Its ID is the identifier, because file names can collide and change.
pub(super) fn to_quilt_part(key: BlobKey, media_type: &str, content: Bytes) -> QuiltPart {
    let media = Some(media_type).filter(|media| !media.is_empty());
    let tags = media.map(|media| ("content-type".to_owned(), media.to_owned()));
    QuiltPart { identifier: key.to_string(), content, tags: BTreeMap::from_iter(tags) }
}

/// Tags one patch with a hash of the vault's ID, so that two vaults with the same files get different quilts.
///
/// Files from before this tag existed get none: their patch IDs may have been returned already.
fn add_salt(files: &[PendingBlob], parts: &mut [QuiltPart]) {
    let salted = files.iter().zip(parts).filter(|(file, _)| !file.is_legacy);
    let Some((file, part)) = salted.min_by_key(|(file, _)| file.id) else { return };
    part.tags.insert(SALT_TAG.to_owned(), salt(&file.id.blob(), &file.vault));
}

/// Derives the value of [`SALT_TAG`] from a blob ID and a vault's ID.
pub(super) fn salt(seed: &BlobId, vault: &str) -> String {
    base32::encode(&blake3::keyed_hash(seed.as_bytes(), vault.as_bytes()).as_bytes()[..10])
}

/// Builds the quilt, and computes the patch ID of each file.
fn build_quilt(
    encoding: Encoding,
    ids: Vec<BlobKey>,
    parts: Vec<QuiltPart>,
) -> Result<BuiltQuilt, String> {
    let (blob, index) = lay_out(encoding, parts)?;
    let to_certified = |file: BlobKey| {
        let patch = index.find(&file.to_string()).ok_or("a file is missing from its quilt")?;
        let content = ContentId::Patch(patch.id(blob.id));
        Ok::<_, String>(CertificationEntry { id: file, content })
    };
    let files = ids.into_iter().map(to_certified).collect::<Result<_, _>>()?;
    Ok(BuiltQuilt { blob, files })
}

/// Lays the files out as a publisher does, and computes the quilt's ID. An error explains why they cannot form a quilt.
pub(super) fn lay_out(
    encoding: Encoding,
    parts: Vec<QuiltPart>,
) -> Result<(CertifiedBlob, QuiltIndex), String> {
    let patch = |part| {
        let QuiltPart { identifier, content, tags } = part;
        NewPatch { identifier, tags, data: content }
    };
    let built = quilt::build(encoding, parts.into_iter().map(patch).collect());
    let built = built.map_err(|error| error.to_string())?;
    let (length, digest) = (built.blob.len() as u64, *blake3::hash(&built.blob).as_bytes());
    let id = blob_id(encoding, &[built.blob]).map_err(|error| error.to_string())?;
    Ok((CertifiedBlob { id, length, digest }, built.index))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_patch_id_resolves_to_its_files_bytes() {
        let encoding = Encoding::new(100).unwrap();
        let contents = ["a{}", "", "<b>"].map(Bytes::from);
        let ids: Vec<BlobKey> = contents
            .iter()
            .map(|it| blob_id(encoding, std::slice::from_ref(it)).unwrap().into())
            .collect();
        let parts = ids.iter().zip(&contents).map(|(id, content)| QuiltPart {
            identifier: id.to_string(),
            content: content.clone(),
            tags: BTreeMap::from([("content-type".to_owned(), "text/css".to_owned())]),
        });
        let parts: Vec<_> = parts.collect();
        let quilt = build_quilt(encoding, ids.clone(), parts.clone()).unwrap();
        let again =
            build_quilt(encoding, ids.clone(), parts.iter().rev().cloned().collect()).unwrap();
        assert_eq!(quilt.blob, again.blob, "whatever their order");
        let patches = parts.into_iter().map(|part| NewPatch {
            identifier: part.identifier,
            tags: part.tags,
            data: part.content,
        });
        let blob = quilt::build(encoding, patches.collect()).unwrap().blob;
        for (file, content) in quilt.files.iter().zip(contents) {
            let ContentId::Patch(patch) = file.content else { panic!("{:?}", file.content) };
            let found = quilt::read_patch(
                encoding,
                std::slice::from_ref(&blob),
                patch.start(),
                patch.end(),
            )
            .unwrap();
            assert_eq!((patch.quilt(), found.data), (quilt.blob.id, content));
            assert_eq!(found.tags["content-type"], "text/css");
        }
    }
}
