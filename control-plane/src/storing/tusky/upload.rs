//! Transfers upload data to Tusky.
//!
//! The upload ID is saved before any data is sent, so resuming after a crash sends nothing twice.

use tokio::time::timeout;
use wcdn_proto::OriginName;
use wcdn_tusky::{NewFile, RemoteId, TuskyError, Upload, in_time};
use wcdn_walrus::Pieces;

use super::{
    NOT_STORED_MESSAGE, REQUEST_TIMEOUT, RemoteError, TuskyAccount, TuskyProgress,
    lookup_cache::CacheLookup,
};
use crate::{
    store::{
        now_ms,
        uploaded::pending::{Attempt, AttemptStart, PendingBlob},
    },
    storing::{StoringLeader, publish::stream_from_spool},
};

/// Maximum number of pages to scan when looking for a vault.
const MAX_PAGES: usize = 100;

const VAULT_LOOKUP_MESSAGE: &str = "is looking up the vault for another upload";

impl StoringLeader {
    /// Sends the data that the endpoint lacks: all of it, unless `begun` names an upload to resume.
    pub(super) async fn send_to_tusky(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
        begun: Option<RemoteId>,
    ) -> Result<TuskyProgress, RemoteError> {
        let resumed = match begun {
            Some(id) => {
                self.record_tusky_attempt(account.name, blob).await?;
                match in_time(REQUEST_TIMEOUT, account.tusky.resume(id, blob.length)).await {
                    Err(TuskyError::SessionLost) => None,
                    upload => Some(upload?),
                }
            }
            None => None,
        };
        let begun = match resumed {
            Some(upload) => Some(upload),
            None => self.create_tusky_upload(account, blob).await?,
        };
        let Some(mut upload) = begun else { return Ok(TuskyProgress::Busy(VAULT_LOOKUP_MESSAGE)) };
        while let Some(range) = upload.next() {
            let limit = self.publish_timeout(range.end - range.start);
            let (into, pieces) = Pieces::new(range.end - range.start);
            let reading = stream_from_spool(&self.shared.spool, &blob.spool, range, into);
            let both = async { tokio::join!(reading, upload.send(pieces)) };
            let done = timeout(limit, both).await;
            let (read, sent) = done.map_err(|_| TuskyError::Silent { waited: limit })?;
            read?;
            sent?;
        }
        Ok(TuskyProgress::There(NOT_STORED_MESSAGE))
    }

    /// Creates an upload. Returns `None` while another upload is looking up the vault.
    async fn create_tusky_upload(
        &self,
        account: TuskyAccount<'_>,
        blob: &PendingBlob,
    ) -> Result<Option<Upload>, RemoteError> {
        let looking = || self.store().remote_destination(&blob.id, &blob.backend);
        let place = self.retry_forever("look", looking).await.ok_or(RemoteError::Unwanted)?;
        let key = (account.name.clone(), place.vault);
        let known = match self.remotes.vaults.lookup(&key) {
            CacheLookup::Known(id) => Ok(id),
            CacheLookup::Open(search) => Err(search),
            CacheLookup::Sought => return Ok(None),
        };
        self.record_tusky_attempt(account.name, blob).await?;
        let vault = match known {
            Ok(id) => id,
            Err(search) => {
                let id = self.find_or_create_tusky_vault(account, &key.1).await?;
                search.complete(id.clone());
                id
            }
        };
        let file = NewFile {
            vault,
            name: place.name,
            media_type: Some(blob.media_type.clone()).filter(|media| !media.is_empty()),
            length: blob.length,
        };
        let begun = in_time(REQUEST_TIMEOUT, account.tusky.begin(&file)).await;
        if let Err(TuskyError::NotFound) = &begun {
            // The remote vault was deleted. The next attempt creates a new one.
            self.remotes.vaults.invalidate(&key);
        }
        let upload = begun?;
        let (endpoint, id) = (account.name.as_str(), upload.id().as_str());
        let noting =
            || self.store().set_remote_file(self.fence, &blob.id, endpoint, id, &place.file);
        self.retry_forever("note", noting).await;
        Ok(Some(upload))
    }

    async fn record_tusky_attempt(
        &self,
        name: &OriginName,
        blob: &PendingBlob,
    ) -> Result<(), RemoteError> {
        let limit =
            u64::try_from(self.publish_timeout(blob.length).as_millis()).unwrap_or(u64::MAX);
        let attempt = Attempt {
            blob: blob.id.blob(),
            of: &[blob.id],
            payer: &blob.vault,
            attempt: blob.attempts.saturating_add(1),
            publisher: name.as_str(),
            until_ms: now_ms().saturating_add(limit),
            // The Tusky account pays, so no local wallet budget applies.
            frost: 0,
            max_frost_per_day: 0,
            estimate: 0,
        };
        match self.retry_forever("begin", || self.store().begin_attempt(self.fence, &attempt)).await
        {
            AttemptStart::Yes => Ok(()),
            AttemptStart::Gone | AttemptStart::TooDear => Err(RemoteError::Unwanted),
        }
    }

    /// Returns the ID of the remote vault with this name, creating the vault if necessary.
    async fn find_or_create_tusky_vault(
        &self,
        account: TuskyAccount<'_>,
        name: &str,
    ) -> Result<RemoteId, RemoteError> {
        let (mut found, mut after) = (None, None);
        for _ in 0..MAX_PAGES {
            let page = in_time(REQUEST_TIMEOUT, account.tusky.vaults(after.as_deref())).await?;
            found = page.items.into_iter().find(|it| !it.is_encrypted && it.name == name);
            after = page.next;
            if found.is_some() || after.is_none() {
                break;
            }
        }
        match found {
            Some(vault) => Ok(vault.id),
            None => Ok(in_time(REQUEST_TIMEOUT, account.tusky.create_vault(name)).await?.id),
        }
    }
}
