//! Transfers upload data to Tusky.
//!
//! The upload ID is saved before any data is sent, so resuming after a crash sends nothing twice.

use tokio::time::timeout;
use wcdn_proto::OriginName;
use wcdn_tusky::{NewFile, RemoteId, TuskyError, Upload, in_time};
use wcdn_walrus::Pieces;

use super::{ANSWER, Progress, RemoteError, TuskyAccount, UNSTORED, findings::Finding};
use crate::{
    store::{
        now_ms,
        uploaded::open::{Attempt, Begun, OpenBlob},
    },
    storing::{Turn, asking::feed},
};

/// Maximum number of pages to scan when looking for a vault.
const MAX_PAGES: usize = 100;

const SOUGHT: &str = "is looking up the vault for another upload";

impl Turn {
    /// Sends the data that the endpoint lacks: all of it, unless `begun` names an upload to resume.
    pub(super) async fn send_to(
        &self,
        account: TuskyAccount<'_>,
        blob: &OpenBlob,
        begun: Option<RemoteId>,
    ) -> Result<Progress, RemoteError> {
        let resumed = match begun {
            Some(id) => {
                self.note_attempt(account.name, blob).await?;
                match in_time(ANSWER, account.tusky.resume(id, blob.length)).await {
                    Err(TuskyError::SessionLost) => None,
                    upload => Some(upload?),
                }
            }
            None => None,
        };
        let begun = match resumed {
            Some(upload) => Some(upload),
            None => self.begin_at(account, blob).await?,
        };
        let Some(mut upload) = begun else { return Ok(Progress::Busy(SOUGHT)) };
        while let Some(range) = upload.next() {
            let limit = self.limit(range.end - range.start);
            let (into, pieces) = Pieces::new(range.end - range.start);
            let reading = feed(&self.shared.spool, &blob.spool, range, into);
            let both = async { tokio::join!(reading, upload.send(pieces)) };
            let done = timeout(limit, both).await;
            let (read, sent) = done.map_err(|_| TuskyError::Silent { waited: limit })?;
            read?;
            sent?;
        }
        Ok(Progress::There(UNSTORED))
    }

    /// Creates an upload. Returns `None` while another upload is looking up the vault.
    async fn begin_at(
        &self,
        account: TuskyAccount<'_>,
        blob: &OpenBlob,
    ) -> Result<Option<Upload>, RemoteError> {
        let looking = || self.store().remote_place(&blob.id, &blob.backend);
        let place = self.surely("look", looking).await.ok_or(RemoteError::Unwanted)?;
        let key = (account.name.clone(), place.vault);
        let known = match self.remotes.vaults.look(&key) {
            Finding::Known(id) => Ok(id),
            Finding::Open(search) => Err(search),
            Finding::Sought => return Ok(None),
        };
        self.note_attempt(account.name, blob).await?;
        let vault = match known {
            Ok(id) => id,
            Err(search) => {
                let id = self.vault_at(account, &key.1).await?;
                search.found(id.clone());
                id
            }
        };
        let file = NewFile {
            vault,
            name: place.name,
            media_type: Some(blob.media_type.clone()).filter(|media| !media.is_empty()),
            length: blob.length,
        };
        let begun = in_time(ANSWER, account.tusky.begin(&file)).await;
        if let Err(TuskyError::NotFound) = &begun {
            // The remote vault was deleted. The next attempt creates a new one.
            self.remotes.vaults.forget(&key);
        }
        let upload = begun?;
        let (endpoint, id) = (account.name.as_str(), upload.id().as_str());
        let noting = || self.store().note_remote(self.fence, &blob.id, endpoint, id, &place.file);
        self.surely("note", noting).await;
        Ok(Some(upload))
    }

    async fn note_attempt(&self, name: &OriginName, blob: &OpenBlob) -> Result<(), RemoteError> {
        let limit = u64::try_from(self.limit(blob.length).as_millis()).unwrap_or(u64::MAX);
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
        match self.surely("begin", || self.store().begin_attempt(self.fence, &attempt)).await {
            Begun::Yes => Ok(()),
            Begun::Gone | Begun::TooDear => Err(RemoteError::Unwanted),
        }
    }

    /// Returns the ID of the remote vault with this name, creating the vault if necessary.
    async fn vault_at(
        &self,
        account: TuskyAccount<'_>,
        name: &str,
    ) -> Result<RemoteId, RemoteError> {
        let (mut found, mut after) = (None, None);
        for _ in 0..MAX_PAGES {
            let page = in_time(ANSWER, account.tusky.vaults(after.as_deref())).await?;
            found = page.items.into_iter().find(|it| !it.is_encrypted && it.name == name);
            after = page.next;
            if found.is_some() || after.is_none() {
                break;
            }
        }
        match found {
            Some(vault) => Ok(vault.id),
            None => Ok(in_time(ANSWER, account.tusky.create_vault(name)).await?.id),
        }
    }
}
