//! Encryption of uploads that were received before their vault had server-side encryption.
//!
//! The ciphertext is durable before one transaction switches to it, so a crash leaves at most an orphaned spool entry.

use wcdn_store::{now_ms, publishing::pending::PendingBlob};

use super::PublishingLeader;
use crate::{
    jobs::{RetryForever as _, record_item},
    refusal::Refusal,
    uploads::{encrypt_pending_blob, spool::Spool},
};

/// The item under which the job reports failures.
const ENCRYPTION: &str = "encryption";

/// Delay after a failure, as a multiple of `storing.retry_after`.
const RETRY_FACTOR: u32 = 12;

impl PublishingLeader {
    /// Replaces an upload with its ciphertext, which a later job stores. An upload that cannot be encrypted is held indefinitely.
    pub(super) async fn encrypt_unsent(&self, blob: PendingBlob) {
        if self.recover_if_lost(&blob).await {
            return;
        }
        let store = self.store();
        let name = Spool::new_entry_name();
        match Box::pin(self.encrypt_and_replace(&blob, &name)).await {
            Ok(()) => _ = record_item(ENCRYPTION, Ok::<_, &str>(())),
            Err(refusal) => self.hold_unencrypted(&blob, &refusal).await,
        }
        let mut entries = vec![name];
        // Running downloads and backups may still read the plain entry, so it is left to the sweep unless its space is needed.
        if self.shared.spool.free_bytes().await.is_ok_and(|free| free == 0) {
            entries.push(blob.spool);
        }
        let filter = || store.filter_needed_spool_names(&entries);
        let needed = store.retry_forever("needed in spool", filter).await;
        for entry in &entries {
            if !needed.contains(entry) {
                self.remove_from_spool(entry).await;
            }
        }
    }

    async fn encrypt_and_replace(&self, blob: &PendingBlob, name: &str) -> Result<(), Refusal> {
        let store = self.store();
        let shared = &*self.shared;
        if store.in_time(store.is_upload_blocked(blob.id)).await? {
            return Err(Refusal::ContentBlocked);
        }
        let master_key = &shared.records.master_key;
        master_key.verify(store).await?;
        let encrypt = encrypt_pending_blob(&shared.spool, &shared.hasher, master_key, blob, name);
        let (ciphertext, encryption) = Box::pin(encrypt).await?;
        let replace = || store.replace_with_ciphertext(self.fence, blob, &ciphertext, &encryption);
        store.retry_forever("replace with ciphertext", replace).await;
        Ok(())
    }

    async fn hold_unencrypted(&self, blob: &PendingBlob, refusal: &Refusal) {
        let store = self.store();
        let problem = format!("cannot encrypt the file before storing it: {}", refusal.message());
        tracing::warn!(vault = blob.vault, problem, "upload not encrypted yet; will retry");
        // A block is intended, and needs no operator.
        if !matches!(refusal, Refusal::ContentBlocked) {
            record_item(ENCRYPTION, Err::<(), _>(problem.as_str()));
        }
        let delay = self.shared.config.retry_after.duration().saturating_mul(RETRY_FACTOR);
        let delay_ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
        let next_at_ms = now_ms().saturating_add(delay_ms);
        let ids = [blob.id];
        let postpone = || store.postpone_blobs(self.fence, &ids, &problem, true, next_at_ms);
        store.retry_forever("postpone", postpone).await;
    }
}
