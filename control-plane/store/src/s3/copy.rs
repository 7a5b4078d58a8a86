//! Copies that share the source's blob instead of storing the bytes again.

use std::collections::BTreeMap;

use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    details::CORRUPT_OBJECT_ERROR,
    model::{CopyTarget, ObjectContent, ObjectRefused, ObjectWrite, WrittenObject},
    put::{self, Put, write_one},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    db::{row::from_row, states::with_states, transaction::lock_vaults_of_files},
    files::{
        FileRefused,
        expired::has_version_expired,
        model::{NewVersion, ReceivedBlob},
    },
    publishing::{RequestedEpochs, blob_key::BlobKey, lost::has_missing_entry, scope},
    vaults,
    vaults::model::Vault,
};

from_row! {
    struct Source {
        vault: String,
        owner: String,
        encrypted: i64,
        media_type: String,
        blob: Vec<u8>,
        content: Vec<u8>,
        state: i64,
        epochs: i64,
    }
}

impl Source {
    /// Returns whether another vault can use the source's blob.
    ///
    /// It must be a certified blob of its own, because a patch ID exposes its whole quilt. The copy cannot extend the blob's term
    /// without the bytes, so the vault must renew it, and must not want a longer term than the source asked for.
    fn can_be_shared_with(&self, key: BlobKey, vault: &Vault) -> bool {
        let settings = &vault.settings;
        let requested = RequestedEpochs::from_db_value(self.epochs);
        let is_long_enough = match settings.epochs {
            0 => requested.includes_default,
            epochs => requested.explicit >= epochs,
        };
        self.state == VersionState::Certified as i64
            && self.content == key.blob().as_bytes()
            && self.owner == settings.owner
            && (self.encrypted == 0 && !settings.is_encrypted)
            && settings.backend.is_empty()
            && settings.renews
            && is_long_enough
    }
}

impl Store {
    /// Writes an object with the bytes of `source`, which may still be pending. The key of `write` must not be a folder marker.
    pub async fn copy_object(
        &self,
        content: &ObjectContent,
        target: &CopyTarget,
        write: &ObjectWrite,
    ) -> Result<Result<WrittenObject, ObjectRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            lock_vaults_of_files(&mut tx, &[content.file.to_string()], Some(&target.vault)).await?;
            let Some(vault) = vaults::load(&mut tx, target.vault.as_str()).await? else {
                return Ok(Rollback(Err(ObjectRefused::File(FileRefused::NoVault))));
            };
            let Some(source) = load_source(&mut tx, content).await? else {
                return Ok(Rollback(Err(ObjectRefused::SourceChanged)));
            };
            // Only an edge may still have the bytes.
            if has_version_expired(&mut tx, &content.file, content.version.number).await? {
                return Ok(Rollback(Err(ObjectRefused::NeedsBytes)));
            }
            let source_key = BlobKey::parse(&source.blob).ok_or(CORRUPT_OBJECT_ERROR)?;
            let (version, is_same_vault) =
                (content.version.to_stored(), source.vault == vault.id.as_str());
            // Linked content has no digest. Anyone can link it, so it does not show that the owner has paid.
            let is_shareable =
                version.digest.is_some() && source.can_be_shared_with(source_key, &vault);
            // Another vault gets its own key.
            let encryption = content.version.encryption.clone();
            if !is_same_vault && (!is_shareable || encryption.is_some()) {
                return Ok(Rollback(Err(ObjectRefused::NeedsBytes)));
            }
            let new = NewVersion {
                vault: vault.id.clone(),
                name: write.key.name().clone(),
                tags: Vec::new(),
                metadata: BTreeMap::new(),
                media_type: target.media_type.clone().unwrap_or(source.media_type),
                blob: ReceivedBlob {
                    id: source_key.blob(),
                    length: version.size,
                    digest: version.digest.unwrap_or_default(),
                    cid: None,
                    spool: String::new(),
                    epochs: 0,
                    chunk_hashes: Vec::new(),
                },
                author: target.author.clone(),
                headers: Default::default(),
                remaining_files: None,
                encryption,
            };
            // This locks the row. A concurrent certification therefore either is visible here, or sees the copy and publishes its name.
            let same_row = is_same_vault.then_some(source_key);
            let key = scope::ensure_blob_row(&mut tx, &vault, &new, same_row).await?;
            if !has_bytes(&mut tx, key).await? {
                return Ok(Rollback(Err(ObjectRefused::NeedsBytes)));
            }
            if !is_same_vault {
                // The copy counts as an upload, even if the vault had imported the same blob.
                let renew = sqlx::query("UPDATE blobs SET skips_renewal = 0 WHERE id = $1");
                renew.bind(key.to_vec()).execute(&mut *tx).await?;
            }
            let put = Put { new, write: Some(write.clone()), source: put::Source::Copy(key) };
            let result =
                Box::pin(write_one(&mut tx, &vault, &put)).await?.map(|(_, written)| written);
            Ok(if result.is_ok() { Commit(tx, result) } else { Rollback(result) })
        })
        .await
    }
}

async fn load_source(tx: &mut Tx, content: &ObjectContent) -> Result<Option<Source>, StoreError> {
    let select = sqlx::query_as(
        "SELECT f.vault, v.owner, v.encrypted, r.media_type, r.blob, b.content, b.state, b.epochs FROM files f \
         JOIN vaults v ON v.id = f.vault JOIN versions r ON r.file = f.id JOIN blobs b ON b.id = r.blob \
         WHERE f.id = $1 AND r.number = $2 AND f.trashed_at_ms = 0",
    );
    let select = select.bind(content.file.as_str()).bind(i64::from(content.version.number));
    Ok(select.fetch_optional(&mut **tx).await?)
}

/// Returns whether the bytes of a row are on Walrus or queued. Only an upload queues a failed or suspended row again.
async fn has_bytes(tx: &mut Tx, key: BlobKey) -> Result<bool, StoreError> {
    let select = sqlx::query(with_states!(concat!(
        "SELECT state FROM blobs b WHERE id = $1 AND (state = {blob.certified} OR spool <> '') AND NOT ",
        has_missing_entry!("b")
    )));
    Ok(select.bind(key.to_vec()).fetch_optional(&mut **tx).await?.is_some())
}
