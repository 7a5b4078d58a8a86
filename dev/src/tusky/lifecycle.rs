//! The lifecycle of a completed upload: Tusky serves it immediately and stores it on Walrus in the background.

use std::{collections::BTreeMap, sync::Arc};

use anyhow::Context;
use bytes::Bytes;
use serde_json::{Value, json};
use tokio::{task::spawn_blocking, time::sleep};
use wcdn_walrus::{QuiltPart, StoreOptions, Stored, blob_id};

use super::{
    account::{Account, PendingUpload, UploadMetadata, to_resource},
    error::ApiError,
    resources::{Resource, ResourceKind, new_id, now_ms_string, timestamp_in_days},
    rules::destination_fields,
    unzip::unzip,
};

/// Size in bytes below which files are batched into quilts.
const QUILT_FILE_SIZE_THRESHOLD: usize = 1 << 20;

/// Number of epochs that Tusky buys. An epoch lasts one day in the Walrus simulator.
const STORAGE_EPOCHS: u32 = 26;

/// How a group of files is stored on Walrus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StorageMode {
    /// Each as a blob of its own.
    Single,
    /// All in one quilt.
    Batched,
}

impl Account {
    /// Turns an upload into a file with the same ID, or into the contained files if it is an archive to extract.
    pub(super) fn complete_upload(
        self: &Arc<Self>,
        id: &str,
        upload: PendingUpload,
    ) -> Result<(), ApiError> {
        let PendingUpload { mut metadata, bytes, .. } = upload;
        let bytes = Bytes::from(bytes);
        metadata.insert("uploadId".to_owned(), id.to_owned());
        let files: Vec<_> = if metadata.get("uncompress").is_some_and(|it| it == "true") {
            let files =
                unzip(bytes).map_err(|_| ApiError::bad_request("this is no zip archive"))?;
            metadata.insert("filetype".to_owned(), "application/octet-stream".to_owned());
            files.into_iter().map(|(name, content)| (new_id(), name, content)).collect()
        } else {
            let name = metadata.get("filename").cloned().unwrap_or_else(|| "unnamed".to_owned());
            vec![(id.to_owned(), name, bytes)]
        };
        for (id, name, content) in files {
            self.add_file(&id, name, &metadata, content.clone())?;
            let mode = if content.len() < QUILT_FILE_SIZE_THRESHOLD {
                StorageMode::Batched
            } else {
                StorageMode::Single
            };
            let (account, stop) = (Arc::clone(self), self.shutdown.clone());
            self.tasks.spawn(async move {
                let storing = account.store_with_status_updates(vec![(id, content)], mode);
                if let Some(Err(error)) = stop.run_until_cancelled(storing).await {
                    tracing::warn!(%error, "the Tusky simulator cannot store a file on Walrus");
                }
            });
        }
        Ok(())
    }

    pub(super) fn add_file(
        &self,
        id: &str,
        name: String,
        metadata: &UploadMetadata,
        content: Bytes,
    ) -> Result<(), ApiError> {
        let mut resources = self.resources.lock();
        let mut file = destination_fields(&resources, metadata)?;
        let number = |key: &str| metadata.get(key).and_then(|text| text.parse::<u64>().ok());
        file.extend(to_resource(json!({
            "id": id, "name": name, "size": content.len(), "uploadId": metadata.get("uploadId"),
            "mimeType": metadata.get("filetype").map_or("text/plain", String::as_str),
            "encryptedAesKey": metadata.get("encryptedAesKey"), "network": "testnet",
            "numberOfChunks": number("numberOfChunks"), "chunkSize": number("chunkSize"),
        })));
        resources.add(ResourceKind::File, file);
        self.contents.lock().insert(id.to_owned(), content);
        Ok(())
    }

    /// Stores files on Walrus, updating their status after each step.
    async fn store_with_status_updates(
        &self,
        files: Vec<(String, Bytes)>,
        mode: StorageMode,
    ) -> anyhow::Result<()> {
        self.sleep_between_storage_steps().await;
        for (id, content) in &files {
            let (encoding, content) = (self.walrus.encoding, content.clone());
            let blob = spawn_blocking(move || blob_id(encoding, &[content])).await??.to_string();
            self.update_file(
                id,
                to_resource(json!({"encodedAt": now_ms_string(), "blobId": blob})),
            );
        }
        self.sleep_between_storage_steps().await;
        if self.faults.lock().uncertified {
            return Ok(());
        }
        let ids: Vec<_> = files.iter().map(|(id, _)| id.clone()).collect();
        self.store_on_walrus(files, mode).await?;
        self.sleep_between_storage_steps().await;
        for id in ids {
            let epoch = self.stored_epoch(&id);
            self.update_file(&id, to_resource(json!({"certifiedEpoch": epoch})));
        }
        Ok(())
    }

    /// Stores files through the publisher.
    pub(super) async fn store_on_walrus(
        &self,
        files: Vec<(String, Bytes)>,
        mode: StorageMode,
    ) -> anyhow::Result<()> {
        let publisher = &self.walrus.publisher;
        let options = StoreOptions { epochs: Some(STORAGE_EPOCHS), ..StoreOptions::default() };
        if mode == StorageMode::Single {
            for (id, content) in files {
                let stored = publisher.store(content, options.clone()).await?;
                let object = match &stored {
                    Stored::NewlyCreated { object, .. } => Some(object),
                    Stored::AlreadyCertified { .. } => None,
                };
                let blob = stored.blob_id().to_string();
                let extra = json!({"blobId": blob, "blobObjectId": object, "ref": object});
                self.mark_stored(&id, &stored, to_resource(extra));
            }
            return Ok(());
        }
        let parts = files.into_iter().map(|(identifier, content)| QuiltPart {
            identifier,
            content,
            tags: BTreeMap::new(),
        });
        let quilt = publisher.store_quilt(parts.collect(), options).await;
        let quilt = quilt.context("the publisher failed to store the quilt")?;
        for patch in &quilt.patches {
            let quilt_id = quilt.blob_id().to_string();
            let extra = json!({"quiltId": quilt_id, "quiltPatchId": patch.id.to_string()});
            self.mark_stored(&patch.identifier, &quilt.stored, to_resource(extra));
        }
        Ok(())
    }

    fn mark_stored(&self, id: &str, stored: &Stored, extra: Resource) {
        let (Stored::NewlyCreated { end_epoch, .. } | Stored::AlreadyCertified { end_epoch, .. }) =
            stored;
        let stored_epoch = end_epoch.saturating_sub(STORAGE_EPOCHS);
        let mut fields = to_resource(json!({
            "storedAt": now_ms_string(), "storedEpoch": stored_epoch, "endEpoch": end_epoch, "expiresAt": timestamp_in_days(STORAGE_EPOCHS.into()),
        }));
        fields.extend(extra);
        self.update_file(id, fields);
    }

    /// Returns the epoch in which a file was stored, unless it was deleted.
    fn stored_epoch(&self, id: &str) -> Option<Value> {
        let resources = self.resources.lock();
        resources.get(ResourceKind::File, id).ok()?.get("storedEpoch").cloned()
    }

    fn update_file(&self, id: &str, fields: Resource) {
        // The file may have been deleted in the meantime.
        let _updated = self.resources.lock().apply_patch(ResourceKind::File, id, fields).is_ok();
    }

    async fn sleep_between_storage_steps(&self) {
        let step = self.faults.lock().storage_step_delay();
        sleep(step).await;
    }
}
