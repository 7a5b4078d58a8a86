//! Encryption of private plain text when it is due for renewal: of a file in its own blobs, or of the files in a repacked quilt.
//!
//! The plain text stays in use until the ciphertext is certified, so a failure at any step loses nothing.

use bytes::Bytes;
use tokio::task::spawn_blocking;
use wcdn_crypto::content::ContentKey;
use wcdn_proto::{BlobId, chunks::CHUNK_BYTES};
use wcdn_store::{
    files::log_change::EncryptedRow,
    publishing::{
        blob_key::BlobKey,
        expiry::Holder,
        reencryption::{EncryptionPlan, PlainRow},
        repack::QuiltFile,
    },
};
use wcdn_walrus::QuiltPart;

use super::{
    attempt::{RenewalError, unencryptable},
    ciphertext::CiphertextWriter,
    task::Task,
};
use crate::{
    backups::KeysNotBackedUp,
    jobs::RetryForever as _,
    publishing::{PublishingLeader, quilts::to_quilt_part},
    refusal::Refusal,
    uploads::HashingEncryptor,
};

/// A row to encrypt, with the key that its plan records.
struct PlannedRow {
    row: PlainRow,
    key: ContentKey,
    plan: EncryptionPlan,
}

impl PublishingLeader {
    /// Stores a file that is outside any quilt as ciphertext. The cost of its first blob has been claimed from the budget of `payer`.
    pub(super) async fn encrypt_file(
        &self,
        task: &Task,
        row: BlobKey,
        payer: &Holder,
        key_risk: Option<KeysNotBackedUp>,
    ) -> Result<(), RenewalError> {
        let planned = self.plan_encryption(&[row], key_risk).await?.pop();
        let PlannedRow { row, key, plan } = planned.ok_or(RenewalError::Obsolete)?;
        let wrapped = plan.key.clone();
        let mut writer = CiphertextWriter::new(self, task, payer, &row, plan);
        let mut encryptor = HashingEncryptor::new(&key);
        for blob in &row.blobs {
            let download = Box::pin(self.download(&blob.id, blob.digest, blob.cohort)).await?;
            let length = download.fetched.info.length;
            for index in 0..length.div_ceil(CHUNK_BYTES) {
                let range = index * CHUNK_BYTES..length.min((index + 1) * CHUNK_BYTES);
                let plain = self.shared.spool.read_range(download.entry.name(), range).await;
                let plain = plain.map_err(unencryptable)?;
                let step = spawn_blocking(move || (encryptor.update(&plain), encryptor));
                let ciphertext;
                (ciphertext, encryptor) = step.await.map_err(unencryptable)?;
                Box::pin(writer.write(ciphertext.into())).await?;
            }
        }
        let (tail, ciphertext, encryption) =
            encryptor.finish(&row, wrapped).map_err(unencryptable)?;
        Box::pin(writer.write(tail.into())).await?;
        Box::pin(writer.finish(ciphertext, encryption)).await
    }

    /// Replaces the content of the private plain files among `files` with their ciphertext, unless `key_risk` rules that out.
    /// An error leaves all of them unchanged.
    pub(super) async fn encrypt_patches(
        &self,
        files: &mut [(QuiltFile, QuiltPart)],
        key_risk: Option<KeysNotBackedUp>,
    ) -> Result<Vec<EncryptedRow>, RenewalError> {
        let mut private =
            Vec::from_iter(files.iter_mut().filter(|(file, _)| file.is_private_plain));
        if private.is_empty() || !KeysNotBackedUp::allows_encryption(key_risk) {
            return Ok(Vec::new());
        }
        let keys = Vec::from_iter(private.iter().map(|(file, _)| file.key));
        let planned = self.plan_encryption(&keys, key_risk).await?;
        let contents = Vec::from_iter(private.iter().map(|(_, part)| part.content.clone()));
        let encrypt_all = move || -> Result<Vec<_>, String> {
            planned.into_iter().zip(contents).map(|(row, plain)| row.encrypt(&plain)).collect()
        };
        let encrypted = spawn_blocking(encrypt_all).await.map_err(unencryptable)?;
        let mut rows = Vec::new();
        for ((_, part), (row, content)) in private.iter_mut().zip(encrypted.map_err(unencryptable)?)
        {
            // The identifier and the media type of the plain text would reveal the content.
            *part = to_quilt_part(row.ciphertext.id.into(), "application/octet-stream", content);
            rows.push(row);
        }
        Ok(rows)
    }

    /// Records why the private plain text in a blob is stored again as it is, which fires an alert.
    pub(super) async fn report_unencrypted(&self, blob: &BlobId, problem: &str) {
        tracing::warn!(%blob, problem, "private files are renewed in plain text");
        let record = || self.store().set_encryption_problem(self.fence, blob, problem);
        self.store().retry_forever("record encryption problem", record).await;
    }

    /// Reads these rows in order, and gives each a durable key unless an earlier attempt has.
    async fn plan_encryption(
        &self,
        rows: &[BlobKey],
        key_risk: Option<KeysNotBackedUp>,
    ) -> Result<Vec<PlannedRow>, RenewalError> {
        if let Some(risk) = key_risk {
            return Err(unencryptable(risk));
        }
        let store = self.store();
        let master_key = &self.shared.records.master_key;
        let unusable = |refusal: Refusal| unencryptable(refusal.message());
        master_key.verify(store).await.map_err(unusable)?;
        let mut planned = Vec::new();
        for row in rows {
            let row = store.retry_forever("read plain row", || store.private_plain_row(*row)).await;
            let mut row = row.ok_or(RenewalError::Obsolete)?;
            let earlier = row.plan.take();
            let earlier = earlier.and_then(|it| Some((master_key.unwrap_key(&it.key).ok()?, it)));
            let (key, plan) = match earlier {
                // The master key may have been rotated since.
                Some((key, plan)) => {
                    let wrapped = master_key.wrap(plan.key.id, &key).map_err(unusable)?;
                    (key, EncryptionPlan { key: wrapped, parts: plan.parts })
                }
                None => {
                    let (key, wrapped) = master_key.new_key().map_err(unusable)?;
                    (key, EncryptionPlan { key: wrapped, parts: Vec::new() })
                }
            };
            planned.push(PlannedRow { row, key, plan });
        }
        let plans = Vec::from_iter(planned.iter().map(|it| (it.row.key, it.plan.clone())));
        self.save_plans(&plans).await?;
        Ok(planned)
    }

    /// Records the progress of these rows, and fails if one has been deleted.
    pub(super) async fn save_plans(
        &self,
        plans: &[(BlobKey, EncryptionPlan)],
    ) -> Result<(), RenewalError> {
        let save = || self.store().save_encryption_plans(self.fence, plans);
        let all_exist = self.store().retry_forever("record encryption plans", save).await;
        if all_exist { Ok(()) } else { Err(RenewalError::Obsolete) }
    }
}

impl PlannedRow {
    /// Encrypts a batched file.
    fn encrypt(self, plain: &[u8]) -> Result<(EncryptedRow, Bytes), String> {
        let mut encryptor = HashingEncryptor::new(&self.key);
        let mut content = encryptor.update(plain);
        let (tail, ciphertext, encryption) = encryptor.finish(&self.row, self.plan.key)?;
        content.extend(tail);
        let row =
            EncryptedRow { plain: self.row.key, ciphertext, encryption, earlier_parts: Vec::new() };
        Ok((row, content.into()))
    }
}
