//! What becomes of a file once all of it has come: Tusky serves it at once, and brings it to Walrus in its own time.

use std::{collections::BTreeMap, sync::Arc};

use anyhow::Context;
use bytes::Bytes;
use serde_json::json;
use tokio::{task::spawn_blocking, time::sleep};
use wcdn_walrus::{QuiltPart, StoreOptions, Stored, blob_id};

use super::{
    account::{Account, thing},
    answer::Trouble,
    things::{Kind, Thing, in_days, new_id, now},
    unzip::unzip,
    uploads::{About, Uploading, place},
};

/// Files below this size share a blob with others.
const BATCHED: usize = 1 << 20;

/// For how many epochs Tusky stores. Each has a day in the stand-in Walrus.
const EPOCHS: u32 = 26;

/// Files that are brought to Walrus together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Packing {
    /// Each as a blob of its own.
    Alone,
    /// All in one quilt.
    Batched,
}

impl Account {
    /// Makes a file of an upload, under the same id; of an archive that is to be unpacked, all that are in it.
    pub(super) fn keep(self: &Arc<Self>, id: &str, upload: Uploading) -> Result<(), Trouble> {
        let Uploading { mut about, bytes, .. } = upload;
        let bytes = Bytes::from(bytes);
        about.insert("uploadId".to_owned(), id.to_owned());
        let files: Vec<_> = if about.get("uncompress").is_some_and(|it| it == "true") {
            let files = unzip(bytes).map_err(|_| Trouble::bad("this is no zip archive"))?;
            about.insert("filetype".to_owned(), "application/octet-stream".to_owned());
            files.into_iter().map(|(name, content)| (new_id(), name, content)).collect()
        } else {
            let name = about.get("filename").cloned().unwrap_or_else(|| "unnamed".to_owned());
            vec![(id.to_owned(), name, bytes)]
        };
        for (id, name, content) in files {
            self.add_file(&id, name, &about, content.clone())?;
            let packing = if content.len() < BATCHED { Packing::Batched } else { Packing::Alone };
            let (account, stop) = (Arc::clone(self), self.shutdown.clone());
            self.tasks.spawn(async move {
                let bringing = account.bring(vec![(id, content)], packing);
                if let Some(Err(error)) = stop.run_until_cancelled(bringing).await {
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
        about: &About,
        content: Bytes,
    ) -> Result<(), Trouble> {
        let mut things = self.things.lock();
        let mut file = place(&things, about)?;
        let number = |key: &str| about.get(key).and_then(|text| text.parse::<u64>().ok());
        file.extend(thing(json!({
            "id": id, "name": name, "size": content.len(), "uploadId": about.get("uploadId"),
            "mimeType": about.get("filetype").map_or("text/plain", String::as_str),
            "encryptedAesKey": about.get("encryptedAesKey"), "network": "testnet",
            "numberOfChunks": number("numberOfChunks"), "chunkSize": number("chunkSize"),
        })));
        things.add(Kind::File, file);
        self.contents.lock().insert(id.to_owned(), content);
        Ok(())
    }

    /// Brings files to Walrus, step by step.
    async fn bring(&self, files: Vec<(String, Bytes)>, packing: Packing) -> anyhow::Result<()> {
        self.step().await;
        for (id, content) in &files {
            let (encoding, content) = (self.walrus.encoding, content.clone());
            let blob = spawn_blocking(move || blob_id(encoding, &[content])).await??.to_string();
            self.note(id, thing(json!({"encodedAt": now(), "blobId": blob})));
        }
        self.step().await;
        if self.faults.lock().uncertified {
            return Ok(());
        }
        let ids: Vec<_> = files.iter().map(|(id, _)| id.clone()).collect();
        self.store(files, packing).await?;
        self.step().await;
        for id in ids {
            self.note(&id, thing(json!({"certifiedEpoch": 34})));
        }
        Ok(())
    }

    /// Has the publisher store files.
    pub(super) async fn store(
        &self,
        files: Vec<(String, Bytes)>,
        packing: Packing,
    ) -> anyhow::Result<()> {
        let publisher = &self.walrus.publisher;
        let options = StoreOptions { epochs: Some(EPOCHS), ..StoreOptions::default() };
        if packing == Packing::Alone {
            for (id, content) in files {
                let stored = publisher.store(content, options.clone()).await?;
                let object = match &stored {
                    Stored::NewlyCreated { object, .. } => Some(object),
                    Stored::AlreadyCertified { .. } => None,
                };
                let blob = stored.blob_id().to_string();
                let more = json!({"blobId": blob, "blobObjectId": object, "ref": object});
                self.note_stored(&id, thing(more));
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
            let (quilt, patch_id) = (quilt.blob_id().to_string(), patch.id.to_string());
            let more = json!({"quiltId": quilt, "quiltPatchId": patch_id});
            self.note_stored(&patch.identifier, thing(more));
        }
        Ok(())
    }

    fn note_stored(&self, id: &str, more: Thing) {
        let mut facts = thing(json!({
            "storedAt": now(), "storedEpoch": 34, "endEpoch": 34 + EPOCHS, "expiresAt": in_days(EPOCHS.into()),
        }));
        facts.extend(more);
        self.note(id, facts);
    }

    fn note(&self, id: &str, facts: Thing) {
        // Whoever has deleted it meanwhile does not mind.
        let _file_or_not = self.things.lock().change(Kind::File, id, facts).is_ok();
    }

    async fn step(&self) {
        let step = self.faults.lock().step();
        sleep(step).await;
    }
}
