//! The purchases for the ciphertext of one file: a single blob, or the parts of a split file, with one on disk at a time.

use bytes::Bytes;
use wcdn_crypto::content::ciphertext_len;
use wcdn_proto::CertifiedBlob;
use wcdn_store::{
    files::{
        log_change::{Certification, EncryptedRow, StoredPart},
        model::{Encryption, ReceivedBlob},
    },
    publishing::{
        blob_key::{BlobKey, split_id},
        expiry::Holder,
        reencryption::{EncryptionPlan, PlainRow},
    },
};

use super::{
    attempt::{RenewalError, unencryptable},
    task::Task,
};
use crate::{
    jobs::RetryForever as _,
    publishing::{
        PublishingLeader,
        request::{PublishContent, PublishRequest},
    },
    renewal::{Urgency, renewal_epochs},
    uploads::spool::ReservedEntry,
};

/// Receives a ciphertext from its first byte on, and stores each part that an earlier attempt has not.
pub(super) struct CiphertextWriter<'a> {
    leader: &'a PublishingLeader,
    task: &'a Task,
    payer: &'a Holder,
    row: BlobKey,
    plan: EncryptionPlan,
    length: u64,
    part_bytes: u64,
    written: u64,
    /// The part that is being written.
    entry: Option<ReservedEntry>,
}

impl<'a> CiphertextWriter<'a> {
    pub(super) fn new(
        leader: &'a PublishingLeader,
        task: &'a Task,
        payer: &'a Holder,
        row: &PlainRow,
        mut plan: EncryptionPlan,
    ) -> Self {
        let uploads = &leader.shared.uploads;
        let length = ciphertext_len(row.length);
        let is_split = row.blobs.len() > 1 || uploads.splits(length);
        let part_bytes = if is_split { uploads.part_bytes(length) } else { length };
        // A part from an attempt in an earlier term, or with another part size, is of no use.
        let epoch = leader.shared.committees.epoch().unwrap_or(0);
        let needed_after = task.first().cohort.end_epoch().max(epoch);
        let is_usable =
            |part: &&StoredPart| part.blob.length == part_bytes && part.end_epoch > needed_after;
        let usable = plan.parts.iter().take_while(is_usable).count();
        plan.parts.truncate(usable);
        Self {
            leader,
            task,
            payer,
            row: row.key,
            plan,
            length,
            part_bytes,
            written: 0,
            entry: None,
        }
    }

    /// Adds the next bytes. Each part but the last is stored as soon as it is complete.
    pub(super) async fn write(&mut self, mut bytes: Bytes) -> Result<(), RenewalError> {
        let spool = &self.leader.shared.spool;
        while !bytes.is_empty() {
            let offset = self.written % self.part_bytes;
            let free = usize::try_from(self.part_bytes - offset).unwrap_or(usize::MAX);
            let piece = bytes.split_to(free.min(bytes.len()));
            self.written += piece.len() as u64;
            if self.written <= self.stored_bytes() {
                continue;
            }
            let entry = match self.entry.take() {
                Some(entry) => entry,
                None => spool.reserve_extra_entry(self.part_bytes).await.map_err(unencryptable)?,
            };
            spool.append(entry.name(), offset, piece).await.map_err(unencryptable)?;
            self.entry = Some(entry);
            if self.written.is_multiple_of(self.part_bytes) && self.written < self.length {
                Box::pin(self.store_earlier_part()).await?;
            }
        }
        Ok(())
    }

    /// Stores the last blob. Its certification switches the file's versions to the ciphertext.
    pub(super) async fn finish(
        mut self,
        ciphertext: ReceivedBlob,
        encryption: Encryption,
    ) -> Result<(), RenewalError> {
        let certification = Box::pin(self.buy()).await?;
        let last = certification.announced.id;
        let earlier_parts = self.plan.parts;
        let id = if earlier_parts.is_empty() { last } else { split_id(&ciphertext.digest) };
        let ciphertext = ReceivedBlob { id, ..ciphertext };
        let encrypted =
            vec![EncryptedRow { plain: self.row, ciphertext, encryption, earlier_parts }];
        Box::pin(self.leader.append_certification(Certification { encrypted, ..certification }))
            .await;
        // As after a repack, other files may never be requested.
        if self.task.first().blob.is_live_site {
            self.leader.preloads.submit(last);
        }
        tracing::info!(blob = %last, "a private file was stored again as ciphertext");
        Ok(())
    }

    /// Stores and bills a part that no row refers to yet.
    async fn store_earlier_part(&mut self) -> Result<(), RenewalError> {
        let certification = Box::pin(self.buy()).await?;
        let Certification { announced, end_epoch, cost_frost, .. } = certification;
        Box::pin(self.leader.append_certification(certification)).await;
        self.plan.parts.push(StoredPart { blob: announced, end_epoch, cost_frost });
        self.leader.save_plans(&[(self.row, self.plan.clone())]).await
    }

    /// Sends the part that has been written to a publisher.
    async fn buy(&mut self) -> Result<Certification, RenewalError> {
        let leader = self.leader;
        let shared = &*leader.shared;
        let entry =
            self.entry.take().ok_or_else(|| unencryptable("the ciphertext is incomplete"))?;
        let length = self.written - self.stored_bytes();
        let hashes = shared.hasher.hash_spooled_file(&shared.spool, entry.name(), length);
        let hashes = Box::pin(hashes).await.map_err(|refusal| unencryptable(refusal.message()))?;
        let blob = CertifiedBlob { id: hashes.id, length, digest: hashes.digest };
        let claim = self.task.claim_id();
        let transfer = || leader.store().plan_repack(leader.fence, &claim, &blob.id, &[]);
        leader.store().retry_forever("transfer budget", transfer).await;
        let request = PublishRequest {
            blob: blob.id,
            length,
            epochs: renewal_epochs(self.payer.epochs),
            content: PublishContent::Spooled(entry.name().to_owned()),
            uploads: Vec::new(),
            payer: self.payer.vault.clone(),
            attempts: 1,
            last_publisher: String::new(),
        };
        match Box::pin(leader.publish(&request)).await {
            Ok(certificate) => Ok(leader.certification(
                blob,
                Vec::new(),
                &request.payer,
                request.epochs,
                certificate,
            )),
            Err(failure) => {
                leader.release_budget(&blob.id).await;
                Err(match failure.into() {
                    RenewalError::Budget if self.must_save_budget() => unencryptable(
                        "the daily storage budget does not cover the ciphertext in time",
                    ),
                    error => error,
                })
            }
        }
    }

    /// Returns whether the file is at risk, and renewing its due blobs costs less than the rest of the ciphertext.
    fn must_save_budget(&self) -> bool {
        let columns = self.leader.shared.encoding.columns();
        let due: u64 = self.task.due_blobs().map(|due| due.blob.length.bytes(columns)).sum();
        self.task.first().urgency == Urgency::Late && due < self.length - self.stored_bytes()
    }

    fn stored_bytes(&self) -> u64 {
        self.plan.parts.len() as u64 * self.part_bytes
    }
}
