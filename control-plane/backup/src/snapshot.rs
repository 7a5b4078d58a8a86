//! Storing a snapshot of an SQLite database, with its pending uploads.

use std::{collections::BTreeSet, path::Path};

use age::x25519::Recipient;
use anyhow::Result;
use flate2::Compression;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use object_store::ObjectStoreExt as _;
use tokio::{runtime::Handle, sync::Mutex};
use wcdn_config::BackupDestination;
use wcdn_store::{
    db::backup::{Snapshot, SnapshotSource, WritePacer},
    now_ms,
};

use crate::{
    repository::{Manifest, Repository, SPOOL, SnapshotId, spool_name},
    transfer::{at_low_priority, upload, upload_in_parts},
};

/// Number of spool entries that are sent at once.
const CONCURRENT_ENTRIES: usize = 8;

/// Larger entries are sent one at a time, to bound memory.
const SMALL_ENTRY_BYTES: u64 = 1 << 20;

/// Takes a snapshot and stores it. The manifest is written last, after every part has been verified.
pub(crate) async fn save(
    database: &Path,
    destination: &BackupDestination,
    repository: &Repository,
    recipient: &Recipient,
) -> Result<SnapshotId> {
    // This also fails before the expensive copy if the destination is down.
    let stored = repository.names(SPOOL).await?;
    let runtime = Handle::current();
    let database = database.to_owned();
    let source =
        at_low_priority(move || runtime.block_on(SnapshotSource::connect(&database))).await??;
    let at_ms = now_ms();
    let snapshot = Box::pin(source.take()).await?;
    let id = SnapshotId { at_ms, segment: snapshot.started_segment, epoch: snapshot.epoch };

    let path = repository.database_path(id);
    let objects = &repository.objects;
    let copy = snapshot.open()?;
    let compression = Compression::fast();
    let bytes = match destination {
        BackupDestination::Directory(root) => {
            // The directory may share the database's disk. The client writes to this name, and syncs only at the end.
            let copy = WritePacer::new(root.join(format!("{path}#1"))).limit(copy);
            let step = WritePacer::STEP_BYTES;
            Box::pin(upload_in_parts(objects, &path, copy, recipient, compression, step)).await?
        }
        BackupDestination::S3(_) => {
            Box::pin(upload(objects, &path, copy, recipient, compression)).await?
        }
    };
    let spool = save_spool(&snapshot, &stored, repository, recipient).await?;
    let manifest =
        serde_json::to_vec(&Manifest { files: snapshot.files, bytes: Some(bytes), spool })?;
    repository.objects.put(&repository.manifest_path(id), manifest.into()).await?;
    at_low_priority(move || snapshot.delete_gradually()).await?;
    Ok(id)
}

/// Sends the entries that are not `stored` yet, and returns the object names of all entries.
async fn save_spool(
    snapshot: &Snapshot,
    stored: &BTreeSet<String>,
    repository: &Repository,
    recipient: &Recipient,
) -> Result<BTreeSet<String>> {
    let large_entries = &Mutex::new(());
    let save = |entry: String| async move {
        let name = spool_name(&entry, recipient);
        if stored.contains(&name) {
            return anyhow::Ok(Some(name));
        }
        // It was certified or deleted meanwhile, which the next segment records.
        let Some(file) = snapshot.open_spool_entry(&entry)? else { return Ok(None) };
        let is_large = file.metadata()?.len() > SMALL_ENTRY_BYTES;
        let _turn = if is_large { Some(large_entries.lock().await) } else { None };
        let path = repository.path(SPOOL, &name);
        // Most uploads are compressed or encrypted already.
        upload(&repository.objects, &path, file, recipient, Compression::none()).await?;
        Ok(Some(name))
    };
    let saving =
        stream::iter(snapshot.spool_entries.clone()).map(save).buffer_unordered(CONCURRENT_ENTRIES);
    let names: Vec<Option<String>> = saving.try_collect().await?;
    Ok(names.into_iter().flatten().collect())
}
