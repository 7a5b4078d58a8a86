//! A repack: download quilts, store their needed files as a new one, and move the files there.
//!
//! The old quilts stay as they are until the new one is certified, so a failure at any step loses nothing.

use std::collections::BTreeSet;

use tokio::task::spawn_blocking;
use wcdn_proto::{BlobId, CertifiedBlob};
use wcdn_store::{
    files::log_change::{Certification, EncryptedRow, PatchMove},
    publishing::{
        blob_key::BlobKey,
        expiry::{Cohort, Holder},
        pending::PendingBlob,
        repack::{QuiltContents, QuiltFile},
    },
};
use wcdn_walrus::QuiltPart;

use super::{
    attempt::RenewalError,
    rebuild::{KeptFiles, RebuiltQuilt, extract_files, extract_repacked_files, rebuild},
    task::Task,
};
use crate::{
    backups::KeysNotBackedUp,
    jobs::RetryForever as _,
    publishing::{
        PublishingLeader,
        columns::SpooledQuilt,
        fetching::{FetchedBlob, MAX_QUILT_PADDING, reserved::ReservedBlob},
        quilts::to_quilt_part,
        request::{PublishConfirmation, PublishContent, PublishRequest},
    },
    renewal::{
        packer::{Candidate, saved_units},
        renewal_epochs,
    },
    uploads::spool::ReserveFailure,
};

/// A function that reads files from a downloaded quilt.
type Extractor = fn(SpooledQuilt, Vec<QuiltFile>) -> Result<Vec<(QuiltFile, QuiltPart)>, String>;

impl PublishingLeader {
    /// Runs a repack or a salvage whose cost has been claimed from the budget of `payer`. The new quilt has the ciphertext of
    /// the private plain files, unless `key_risk` rules that out.
    pub(super) async fn repack(
        &self,
        task: &Task,
        payer: &Holder,
        key_risk: Option<KeysNotBackedUp>,
    ) -> Result<(), RenewalError> {
        let store = self.store();
        let first = task.first();
        let quilts: Vec<_> = task.blobs().iter().map(|due| (due.blob.id, due.cohort)).collect();
        let KeptFiles { mut files, ordered, is_from_ordered } = if matches!(task, Task::Salvage(_))
        {
            Box::pin(self.collect_remains(&first.blob.id, first.cohort)).await?
        } else {
            Box::pin(self.collect_from_quilts(&quilts, &payer.vault)).await?
        };
        let encrypted = match Box::pin(self.encrypt_patches(&mut files, key_risk)).await {
            // The files have expired, and there is no old quilt to renew instead.
            Err(error @ RenewalError::Unencryptable(_)) if matches!(task, Task::Salvage(_)) => {
                self.report_unencrypted(&first.blob.id, &error.to_string()).await;
                Vec::new()
            }
            result => result?,
        };
        let RebuiltQuilt { blob, parts, moves } = self.build_repacked(files, &payer.vault).await?;
        let keys = Vec::from_iter(moves.iter().map(|it| it.key));
        self.charge_abandoned_orders(ordered, &blob.id, &payer.vault, &keys).await;
        let claim = task.claim_id();
        // The rows must keep pointing to their only copy, in case this order fails.
        let planned_keys = if is_from_ordered { &keys[..0] } else { &keys[..] };
        let record = || store.plan_repack(self.fence, &claim, &blob.id, planned_keys);
        store.retry_forever("record repack", record).await;

        let request = PublishRequest {
            blob: blob.id,
            length: blob.length,
            epochs: renewal_epochs(payer.epochs),
            content: PublishContent::Files(parts),
            uploads: Vec::new(),
            payer: payer.vault.clone(),
            attempts: 1,
            last_publisher: String::new(),
        };
        let certificate = match Box::pin(self.publish(&request)).await {
            Ok(certificate) => certificate,
            Err(failure) => {
                self.release_budget(&blob.id).await;
                return Err(failure.into());
            }
        };
        self.certify_repack(&request, blob, moves, encrypted, certificate).await;
        // No edge has the new quilt. Other files may never be requested, and would only displace cached content.
        if first.blob.is_live_site {
            self.preloads.submit(blob.id);
        }
        Ok(())
    }

    /// Stores an upload whose bytes are in a sparse quilt, or in one that [must be repacked](Self::must_repack), by repacking
    /// that quilt instead of extending it. Returns false if the upload must be stored in the usual way.
    pub(in crate::publishing) async fn store_in_repacked_quilt(
        &self,
        upload: &PendingBlob,
        epochs: u32,
    ) -> bool {
        let store = self.store();
        let Some((quilt, end_epoch)) = upload.quilt.zip(upload.end_epoch) else { return false };
        // Without the epoch, the new quilt might not outlast the old one.
        if self.shared.committees.epoch().is_none() {
            return false;
        }
        let cohort = Cohort::Certified(end_epoch);
        // Unlike a round, an upload does not wait for a late backup, and would otherwise buy plain text for a whole term.
        let key_risk = self.key_risk().await.filter(|risk| *risk != KeysNotBackedUp::Behind);
        let encrypts = KeysNotBackedUp::allows_encryption(key_risk);
        let is_forced = self.must_repack(&quilt, encrypts).await;
        if !is_forced && !Box::pin(self.is_worth_repacking(&quilt, cohort, &upload.vault)).await {
            return false;
        }
        let quilts = [(quilt, cohort)];
        let collect = self.collect_from_quilts(&quilts, &upload.vault);
        let mut kept = match Box::pin(collect).await {
            Ok(kept) => kept,
            Err(RenewalError::NoSource(_)) => {
                self.postpone_without_quilt(&quilt, upload).await;
                return true;
            }
            Err(RenewalError::Local(_, cause)) => {
                self.postpone_for_local_cause(&quilt, upload, &cause).await;
                return true;
            }
            Err(_) => return false,
        };
        let encrypted = match Box::pin(self.encrypt_patches(&mut kept.files, key_risk)).await {
            Ok(rows) => rows,
            // The upload is still queued, and its next attempt reads the quilt's files again.
            Err(RenewalError::Obsolete) => return true,
            Err(error) => {
                self.report_unencrypted(&quilt, &error.to_string()).await;
                Vec::new()
            }
        };
        let Ok(rebuilt) = self.build_repacked(kept.files, &upload.vault).await else {
            return false;
        };
        let RebuiltQuilt { blob, parts, moves } = rebuilt;
        let keys = Vec::from_iter(moves.iter().map(|it| it.key));
        self.charge_abandoned_orders(kept.ordered, &blob.id, &upload.vault, &keys).await;
        let record = || store.plan_repack(self.fence, &blob.id, &blob.id, &keys);
        store.retry_forever("record repack", record).await;
        let request = PublishRequest {
            blob: blob.id,
            length: blob.length,
            epochs,
            content: PublishContent::Files(parts),
            uploads: vec![upload.id],
            payer: upload.vault.clone(),
            attempts: upload.attempts,
            last_publisher: upload.last_publisher.clone(),
        };
        match Box::pin(self.publish(&request)).await {
            Ok(certificate) => {
                self.certify_repack(&request, blob, moves, encrypted, certificate).await;
                self.preloads.submit(blob.id);
            }
            Err(failure) => self.retry_or_give_up(&blob.id, &[upload], &failure).await,
        }
        self.release_spooled_uploads(&[upload]).await;
        true
    }

    /// Checks whether a quilt holds bytes that must not stay on Walrus: a deleted and blocked file, or private plain text.
    pub(super) async fn must_repack(&self, quilt: &BlobId, encrypts: bool) -> bool {
        let store = self.store();
        let find_blocked = || store.has_blocked_deleted_file(quilt);
        let find_private = || store.has_private_plain_text(quilt);
        store.retry_forever("find blocked files", find_blocked).await
            || (encrypts && store.retry_forever("find private files", find_private).await)
    }

    /// Bills `payer` for the earlier orders that `replacement` makes useless.
    async fn charge_abandoned_orders(
        &self,
        mut ordered: BTreeSet<BlobId>,
        replacement: &BlobId,
        payer: &str,
        keys: &[BlobKey],
    ) {
        let store = self.store();
        ordered.remove(replacement);
        for quilt in ordered {
            let charge = || store.charge_abandoned_quilt_purchases(self.fence, &quilt, payer, keys);
            store.retry_forever("discard quilt", charge).await;
        }
    }

    /// Checks whether an earlier attempt may have paid to extend `quilt`, which a retry would complete at no cost.
    pub(super) async fn may_be_paid_for(&self, quilt: &BlobId, payer: &str) -> bool {
        let store = self.store();
        let list = || store.unconfirmed_purchases(quilt, payer);
        let purchases = store.retry_forever("list purchases", list).await;
        purchases.iter().any(|purchase| purchase.frost > 0)
    }

    /// Checks whether a quilt may be repacked on its own, and that saves enough.
    async fn is_worth_repacking(&self, quilt: &BlobId, cohort: Cohort, payer: &str) -> bool {
        let store = self.store();
        let encoding = self.shared.encoding;
        let contents = self.read_contents(quilt, cohort).await;
        if !contents.is_repackable || self.may_be_paid_for(quilt, payer).await {
            return false;
        }
        let read = || store.stored_quilt(cohort, quilt, self.shared.config.epochs);
        let Some(blob) = store.retry_forever("read quilt", read).await else { return false };
        let length = blob.length.bytes(encoding.columns());
        let candidate = Candidate { quilt: (), length, file_sizes: contents.file_sizes() };
        !blob.is_blocked && saved_units(encoding, &[candidate]) > 0
    }

    /// Downloads the quilts one by one, and keeps their needed files in memory.
    async fn collect_from_quilts(
        &self,
        quilts: &[(BlobId, Cohort)],
        payer: &str,
    ) -> Result<KeptFiles, RenewalError> {
        let mut kept = KeptFiles::default();
        let mut is_obsolete = true;
        let mut bytes = 0_u64;
        for (quilt, cohort) in quilts {
            let ReservedBlob { fetched, entry } =
                Box::pin(self.download(quilt, None, *cohort)).await?;
            // Read after the download, to omit the files that were deleted meanwhile.
            let contents = self.read_contents(quilt, *cohort).await;
            let has_changed_vault =
                quilts.len() > 1 && contents.vaults.iter().any(|it| it != payer);
            if contents.files.is_empty() || has_changed_vault {
                continue;
            }
            is_obsolete = false;
            bytes = contents.file_sizes().into_iter().fold(bytes, u64::saturating_add);
            let files = match self.check_memory(bytes) {
                Ok(()) => self.extract_kept(&fetched, contents.files, extract_files).await,
                Err(problem) => Err(problem),
            };
            drop(entry);
            kept.files.extend(files.map_err(RenewalError::Unrepackable)?);
            kept.ordered.extend(contents.planned_quilt);
        }
        if is_obsolete { Err(RenewalError::Obsolete) } else { Ok(kept) }
    }

    /// Checks whether the quilt that a repack ordered in place of `quilt` is on Walrus.
    pub(super) async fn has_repacked_copy(
        &self,
        quilt: &BlobId,
        cohort: Cohort,
    ) -> Result<bool, ReserveFailure> {
        let planned = self.read_contents(quilt, cohort).await.planned_quilt;
        let Some(planned) = planned else { return Ok(false) };
        Ok(self.fetch_reserved(&planned, None).await?.is_some())
    }

    /// Downloads the files of an expired quilt from the quilt that was ordered in its place, or else from edges. The others stay
    /// expired, and are searched for again.
    async fn collect_remains(
        &self,
        quilt: &BlobId,
        cohort: Cohort,
    ) -> Result<KeptFiles, RenewalError> {
        let contents = self.read_contents(quilt, cohort).await;
        let bytes = contents.file_sizes().into_iter().fold(0, u64::saturating_add);
        self.check_memory(bytes).map_err(|_| RenewalError::NotCached)?;
        let mut kept = KeptFiles::default();
        kept.ordered.extend(contents.planned_quilt);
        let mut missing = contents.files;
        if let Some(planned) = contents.planned_quilt
            && let Some(ReservedBlob { fetched, entry }) =
                Box::pin(self.fetch_reserved(&planned, None))
                    .await
                    .map_err(|failure| RenewalError::Local(*quilt, failure))?
        {
            let files = self.extract_kept(&fetched, missing.clone(), extract_repacked_files).await;
            drop(entry);
            kept.files = files.map_err(RenewalError::Unrepackable)?;
            kept.is_from_ordered = !kept.files.is_empty();
            missing.retain(|file| kept.files.iter().all(|(found, _)| found.key != file.key));
        }
        let found = self.fetch_cached_files(&missing).await;
        for file in missing {
            if let Some(content) = found.get(&file.patch) {
                let part = to_quilt_part(file.key, &file.media_type, content.clone());
                kept.files.push((file, part));
            }
        }
        if kept.files.is_empty() { Err(RenewalError::NotCached) } else { Ok(kept) }
    }

    async fn read_contents(&self, quilt: &BlobId, cohort: Cohort) -> QuiltContents {
        let read = || self.store().quilt_contents(quilt, cohort.end_epoch());
        self.store().retry_forever("read quilt", read).await
    }

    /// Checks that files of this total size may be held in memory. Only a quilt that WCDN did not build can have more.
    fn check_memory(&self, bytes: u64) -> Result<(), String> {
        let limit = self.shared.batching.max_bytes.saturating_add(MAX_QUILT_PADDING);
        if bytes > limit {
            return Err(format!("they have {bytes} bytes, and the limit is {limit}"));
        }
        Ok(())
    }

    async fn extract_kept(
        &self,
        quilt: &FetchedBlob,
        files: Vec<QuiltFile>,
        extract: Extractor,
    ) -> Result<Vec<(QuiltFile, QuiltPart)>, String> {
        let encoding = self.shared.encoding;
        let length = quilt.info.length;
        let file = self.shared.spool.open_entry(&quilt.spool_name).await;
        let file = file.map_err(|error| error.to_string())?;
        let task = spawn_blocking(move || {
            let quilt =
                SpooledQuilt::open(encoding, file, length).map_err(|error| error.to_string())?;
            extract(quilt.ok_or("the blob is not a quilt")?, files)
        });
        task.await.map_err(|error| error.to_string())?
    }

    async fn build_repacked(
        &self,
        files: Vec<(QuiltFile, QuiltPart)>,
        payer: &str,
    ) -> Result<RebuiltQuilt, RenewalError> {
        let encoding = self.shared.encoding;
        let payer = payer.to_owned();
        // Building needs several times the quilt's size in memory.
        let _guard = self.unpack_lock.lock().await;
        let built = spawn_blocking(move || rebuild(encoding, &files, &payer)).await;
        let built = built.map_err(|error| RenewalError::Unrepackable(error.to_string()))?;
        built.map_err(RenewalError::Unrepackable)
    }

    /// Records the certification of the new quilt, which moves the files into it.
    async fn certify_repack(
        &self,
        request: &PublishRequest,
        blob: CertifiedBlob,
        moves: Vec<PatchMove>,
        encrypted: Vec<EncryptedRow>,
        certificate: PublishConfirmation,
    ) {
        let files = Vec::from_iter(moves.iter().map(PatchMove::to_entry));
        let count = files.len();
        let plain = self.certification(blob, files, &request.payer, request.epochs, certificate);
        Box::pin(self.append_certification(Certification { moves, encrypted, ..plain })).await;
        tracing::info!(quilt = %blob.id, files = count, "files were repacked into a new quilt");
    }
}
