//! Sample data for a typical account: vaults, folders, and files that are mostly stored in quilts.

use std::sync::Arc;

use anyhow::anyhow;
use bytes::Bytes;
use serde_json::json;

use super::{
    account::{Account, UploadMetadata, to_resource},
    error::ApiError,
    lifecycle::StorageMode,
    resources::{new_id, string_field},
};

/// One in this many files gets its own blob. Each blob takes the Walrus simulator up to 250 ms.
const FILES_PER_STANDALONE_BLOB: usize = 100;

const VAULT_NAMES: [&str; 2] = ["photos", "papers"];
const FOLDER_NAMES: [&str; 2] = ["2024", "2025"];

/// Distributes `files` files round-robin over vaults and folders. Batched files get no blob ID of their own, because
/// computing one takes as long as storing a blob.
pub(super) async fn seed_account(account: &Arc<Account>, files: usize) -> anyhow::Result<()> {
    let to_error = |ApiError(_, message)| anyhow!(message);
    let mut destinations = Vec::new();
    for name in VAULT_NAMES {
        let vault = account.add_vault(&to_resource(json!({"name": name}))).map_err(to_error)?;
        let vault = string_field(&vault, "id");
        destinations.push((vault.to_owned(), vault.to_owned()));
        for name in FOLDER_NAMES {
            let folder = to_resource(json!({"vaultId": vault, "name": name}));
            let folder = account.add_folder(&folder).map_err(to_error)?;
            destinations.push((vault.to_owned(), string_field(&folder, "id").to_owned()));
        }
    }
    let (mut single, mut batched) = (Vec::new(), Vec::new());
    for (n, (vault, parent)) in (0..files).zip(destinations.iter().cycle()) {
        let (id, name) = (new_id(), format!("note-{n:04}.txt"));
        let content = Bytes::from(format!("Note {n} came from Tusky, and is read from Walrus.\n"));
        let metadata = [
            ("vaultId", vault.as_str()),
            ("parentId", parent.as_str()),
            ("filetype", "text/plain"),
        ];
        let metadata: UploadMetadata =
            metadata.map(|(key, it)| (key.to_owned(), it.to_owned())).into();
        account.add_file(&id, name, &metadata, content.clone()).map_err(to_error)?;
        let group =
            if n.is_multiple_of(FILES_PER_STANDALONE_BLOB) { &mut single } else { &mut batched };
        group.push((id, content));
        // A large account takes minutes, and Ctrl-C can cancel the start only at an await.
        tokio::task::yield_now().await;
    }
    // A quilt holds two files for every three shards, minus the space for its index.
    for batch in batched.chunks(usize::from(account.walrus.encoding.n_shards() / 2)) {
        account.store_on_walrus(batch.to_vec(), StorageMode::Batched).await?;
    }
    account.store_on_walrus(single, StorageMode::Single).await
}
