//! Transfers upload data to Tusky.
//!
//! The upload ID is saved before any data is sent, so resuming after a crash sends nothing twice.

use tokio::time::timeout;
use wcdn_proto::OriginName;
use wcdn_store::{
    now_ms,
    publishing::pending::{BeginAttemptOutcome, PendingBlob, PublishAttempt},
};
use wcdn_tusky::{NewFile, RemoteId, TuskyError, Upload, with_timeout};
use wcdn_walrus::StreamingBody;

use super::{
    NOT_STORED_MESSAGE, REQUEST_TIMEOUT, TuskyAccount, TuskyUploadError, TuskyUploadStage,
    lookup_cache::CacheEntryState,
};
use crate::{
    jobs::RetryForever as _,
    publishing::{PublishingLeader, publish::stream_from_spool},
};

/// Maximum number of pages to scan when looking for a vault.
const MAX_VAULT_LOOKUP_PAGES: usize = 100;

const VAULT_LOOKUP_MESSAGE: &str = "is looking up the vault for another upload";

impl PublishingLeader {
    /// Sends the data that the endpoint lacks: all of it, unless `existing` names an upload to resume.
    pub(super) async fn send_to_tusky(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
        existing: Option<RemoteId>,
    ) -> Result<TuskyUploadStage, TuskyUploadError> {
        let resumed = match existing {
            Some(id) => {
                self.record_tusky_attempt(account.name, blob).await?;
                match with_timeout(REQUEST_TIMEOUT, account.tusky.resume(id, blob.length)).await {
                    Err(TuskyError::SessionLost) => None,
                    upload => Some(upload?),
                }
            }
            None => None,
        };
        let existing = match resumed {
            Some(upload) => Some(upload),
            None => self.create_tusky_upload(account, blob).await?,
        };
        let Some(mut upload) = existing else {
            return Ok(TuskyUploadStage::Busy(VAULT_LOOKUP_MESSAGE));
        };
        while let Some(range) = upload.next() {
            let request_timeout = self.publish_timeout(range.end - range.start);
            let (sender, pieces) = StreamingBody::new(range.end - range.start);
            let reading = stream_from_spool(&self.shared.spool, &blob.spool, range, sender);
            let both = async { tokio::join!(reading, upload.send(pieces)) };
            let result = timeout(request_timeout, both).await;
            let (read, sent) =
                result.map_err(|_| TuskyError::Silent { waited: request_timeout })?;
            read?;
            sent?;
        }
        Ok(TuskyUploadStage::Received(NOT_STORED_MESSAGE))
    }

    /// Creates an upload. Returns `None` while another upload is looking up the vault.
    async fn create_tusky_upload(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
    ) -> Result<Option<Upload>, TuskyUploadError> {
        let lookup = || self.store().remote_destination(&blob.id, &blob.backend);
        let destination = self
            .store()
            .retry_forever("read Tusky destination", lookup)
            .await
            .ok_or(TuskyUploadError::NoDestination)?;
        let key = (account.name.clone(), destination.vault);
        let cached = match self.tusky_state.vaults.lookup(&key) {
            CacheEntryState::Hit(id) => Ok(id),
            CacheEntryState::Miss(guard) => Err(guard),
            CacheEntryState::InFlight => return Ok(None),
        };
        self.record_tusky_attempt(account.name, blob).await?;
        let vault = match cached {
            Ok(id) => id,
            Err(guard) => {
                let id = self.find_or_create_tusky_vault(account, &key.1).await?;
                guard.complete(id.clone());
                id
            }
        };
        let file = NewFile {
            vault,
            name: destination.name,
            media_type: Some(blob.media_type.clone()).filter(|media| !media.is_empty()),
            length: blob.length,
        };
        let created = with_timeout(REQUEST_TIMEOUT, account.tusky.start_upload(&file)).await;
        if let Err(TuskyError::NotFound) = &created {
            // The remote vault was deleted. The next attempt creates a new one.
            self.tusky_state.vaults.invalidate(&key);
        }
        let upload = created?;
        let (endpoint, id) = (account.name.as_str(), upload.id().as_str());
        let record =
            || self.store().set_remote_file(self.fence, &blob.id, endpoint, id, &destination.file);
        self.store().retry_forever("record Tusky upload", record).await;
        Ok(Some(upload))
    }

    async fn record_tusky_attempt(
        &self,
        name: &OriginName,
        blob: &PendingBlob,
    ) -> Result<(), TuskyUploadError> {
        if blob.attempts == 0 {
            Box::pin(self.record_prior_storage(&blob.id.blob())).await;
        }
        let timeout_ms =
            u64::try_from(self.publish_timeout(blob.length).as_millis()).unwrap_or(u64::MAX);
        let attempt = PublishAttempt {
            blob: blob.id.blob(),
            uploads: &[blob.id],
            payer: &blob.vault,
            attempt: blob.attempts.saturating_add(1),
            publisher: name.as_str(),
            deadline_ms: now_ms().saturating_add(timeout_ms),
            // The Tusky account pays, so no local wallet budget applies.
            max_cost_frost: 0,
            max_frost_per_day: 0,
            estimated_cost_frost: 0,
            reserves: Default::default(),
        };
        match self
            .store()
            .retry_forever("begin attempt", || self.store().begin_attempt(self.fence, &attempt))
            .await
        {
            BeginAttemptOutcome::Started => Ok(()),
            BeginAttemptOutcome::Outdated => Err(TuskyUploadError::NeedsEncryption),
            BeginAttemptOutcome::Deleted
            | BeginAttemptOutcome::Reserved
            | BeginAttemptOutcome::OverBudget
            | BeginAttemptOutcome::OverOwnerBudget => Err(TuskyUploadError::NoDestination),
        }
    }

    /// Returns the ID of the remote vault with this name, creating the vault if necessary.
    async fn find_or_create_tusky_vault(
        &self,
        account: TuskyAccount<'_>,
        name: &str,
    ) -> Result<RemoteId, TuskyUploadError> {
        let (mut found, mut after) = (None, None);
        for _ in 0..MAX_VAULT_LOOKUP_PAGES {
            let page =
                with_timeout(REQUEST_TIMEOUT, account.tusky.vaults(after.as_deref())).await?;
            found = page.items.into_iter().find(|it| !it.is_encrypted && it.name == name);
            after = page.next;
            if found.is_some() || after.is_none() {
                break;
            }
        }
        match found {
            Some(vault) => Ok(vault.id),
            None => Ok(with_timeout(REQUEST_TIMEOUT, account.tusky.create_vault(name)).await?.id),
        }
    }
}
