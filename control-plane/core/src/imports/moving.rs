//! The transfer phase of an import: files on Walrus are linked, and the others are copied from the account.

use std::{pin::pin, time::Duration};

use bytes::Bytes;
use futures_util::{Stream, future::join_all, stream};
use tokio::time::sleep;
use wcdn_proto::pb::admin::v1::ImportState;
use wcdn_store::imports::model::{FileImportResult, Import, ImportFile, LinkedContent};
use wcdn_tusky::{Content, RemoteId, Tusky};

use super::{ImportStopReason, ImportWorker, error_chain, presence::ProbeFailure};
use crate::{jobs::RetryForever as _, refusal::Refusal, uploads::UploadSpec};

/// Maximum concurrent file transfers from an account.
const MAX_CONCURRENT_TRANSFERS: u32 = 8;

/// Attempts for a file whose transfer is interrupted.
const MAX_TRANSFER_ATTEMPTS: u32 = 5;

/// Delay before a file is retried.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Delay before a retry when the spool is full.
const SPOOL_FULL_DELAY: Duration = Duration::from_secs(15);

const NEEDS_PURCHASE: &str = "the file is not on Walrus, and storing it costs WAL; \
    to allow that, import again with --renew (REST: renew=true)";

const TRANSFER_PHASE_STATE: ImportState = ImportState::Moving;

impl ImportWorker {
    /// Transfers all remaining files. Finished files are recorded even if others in the batch halt the import.
    pub(super) async fn transfer_all(
        &self,
        account: &Tusky,
        import: &Import,
    ) -> Result<(), ImportStopReason> {
        loop {
            let next =
                || self.store().next_import_files(self.fence, import, MAX_CONCURRENT_TRANSFERS);
            let files = self.store().retry_forever("list import files", next).await;
            if files.is_empty() {
                return Ok(());
            }
            let transfers =
                files.iter().map(|file| Box::pin(self.transfer_file(account, import, file)));
            let results = join_all(transfers).await;
            let (mut outcomes, mut halted) = (Vec::new(), Ok(()));
            for (file, outcome) in files.iter().zip(results) {
                match outcome {
                    Ok(outcome) => outcomes.push((file.remote_id.clone(), outcome)),
                    Err(halt) => halted = Err(halt),
                }
            }
            self.store()
                .retry_forever("record import results", || {
                    self.store().record_import_outcomes(self.fence, import, &outcomes)
                })
                .await;
            halted?;
            // Check for a stop request after each batch.
            self.record_state(import, TRANSFER_PHASE_STATE, "").await?;
        }
    }

    async fn transfer_file(
        &self,
        account: &Tusky,
        import: &Import,
        file: &ImportFile,
    ) -> Result<FileImportResult, ImportStopReason> {
        let Some(vault) = self
            .store()
            .retry_forever("read import vault", || self.store().vault(&file.vault))
            .await
        else {
            let problem =
                format!("the vault {:?} was renamed or deleted during the import", file.vault);
            return Ok(FileImportResult::Failed(problem));
        };
        let spec = UploadSpec {
            vault,
            name: file.name.clone(),
            tags: Vec::new(),
            metadata: file.metadata.clone(),
            epochs: 0,
            max_file: 0,
            media_type: file.media_type.clone(),
            size: None,
            author: import.author.clone(),
            fence: Some(self.fence),
            headers: Default::default(),
            is_type_final: false,
            remaining_files: None,
        };
        let Some(content) = file.content else {
            return self.download_and_ingest(account, import, file, spec).await;
        };
        let sources = &self.shared.sources;
        let length = Box::pin(sources.length(content)).await;
        let is_absent = match length {
            Ok(_) => false,
            Err(ProbeFailure::Absent | ProbeFailure::NotAQuilt) => true,
            Err(ProbeFailure::Unanswered | ProbeFailure::Unreachable) => {
                Box::pin(sources.aggregators_lack(content)).await
            }
        };
        // Tusky may still have content that has expired on Walrus.
        if is_absent {
            return self.download_and_ingest(account, import, file, spec).await;
        }
        // Without a response, trust the size that the account reported.
        let bytes = length.unwrap_or(file.bytes);
        let end_epoch = self.shared.end_epochs.end_epoch(file.end_epoch, file.expires_at_ms).await;
        loop {
            match self
                .shared
                .add_linked_version(
                    &spec,
                    LinkedContent { content, end_epoch, renews: import.renews },
                    bytes,
                )
                .await
            {
                Ok(file) => return Ok(FileImportResult::Linked(file.id)),
                Err(Refusal::StoreFailed) => sleep(RETRY_DELAY).await,
                Err(refusal) => return Ok(FileImportResult::Failed(refusal.message())),
            }
        }
    }

    /// Downloads a file and ingests it as an upload.
    async fn download_and_ingest(
        &self,
        account: &Tusky,
        import: &Import,
        file: &ImportFile,
        mut spec: UploadSpec,
    ) -> Result<FileImportResult, ImportStopReason> {
        if !import.renews {
            return Ok(FileImportResult::Failed(NEEDS_PURCHASE.to_owned()));
        }
        let Ok(id) = file.remote_id.parse::<RemoteId>() else {
            return Ok(FileImportResult::Failed(
                "the file's Tusky ID is not valid in a URL path".to_owned(),
            ));
        };
        let mut attempts_left = MAX_TRANSFER_ATTEMPTS;
        loop {
            let content = match self
                .with_backoff(import, TRANSFER_PHASE_STATE, || account.content(&id))
                .await?
            {
                Ok(content) => content,
                Err(error) => return Ok(FileImportResult::Failed(error_chain(&error))),
            };
            spec.size = content.length;
            let result = self.shared.intake.ingest(&spec, pin!(chunk_stream(content))).await;
            match result {
                Ok(file) => return Ok(FileImportResult::Copied(file.id)),
                // Space is freed as publishers store files.
                Err(refusal @ (Refusal::SpoolFull | Refusal::DiskFull)) => {
                    self.record_state(import, TRANSFER_PHASE_STATE, &refusal.message()).await?;
                    sleep(SPOOL_FULL_DELAY).await;
                }
                Err(refusal) if attempts_left > 1 && is_retryable(&refusal) => {
                    attempts_left -= 1;
                    sleep(RETRY_DELAY).await;
                }
                Err(refusal) => return Ok(FileImportResult::Failed(refusal.message())),
            }
        }
    }
}

/// Returns whether a retry of the same file may succeed.
fn is_retryable(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::UploadBroken) || refusal.retry_after().is_some()
}

/// Streams the bytes of a download.
fn chunk_stream(content: Content) -> impl Stream<Item = Result<Bytes, Refusal>> {
    stream::unfold(content, |mut content| async move {
        let chunk = content.chunk().await.map_err(|_| Refusal::UploadBroken).transpose()?;
        Some((chunk, content))
    })
}
