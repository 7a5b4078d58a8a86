//! Tokens of upload URLs, and the authentication of requests that present one.

use std::{net::IpAddr, sync::Arc};

use wcdn_proto::Scope;
use wcdn_store::{
    keys::model::{Key, Presented},
    now_ms,
    uploads::urls::UploadUrl,
};

use super::{
    AccessControl, Caller, Grant, Operation,
    access::{check_key_valid, check_rate_limit},
};
use crate::{limits::Budget, records::Records, refusal::Refusal};

/// The one error for every cause, because the holder of a URL must learn nothing about its key or vault.
pub(crate) const ACCESS_ENDED: Refusal = Refusal::UploadUrlInvalid {
    cause: "was created by an API key that can no longer upload to the vault",
};

const UNKNOWN: Refusal =
    Refusal::UploadUrlInvalid { cause: "is incorrect, has expired or was revoked" };

/// Part of every token's tag, so it must not change.
const TAG_PURPOSE: &str = "upload URL";

impl AccessControl {
    /// Returns a random token.
    pub(crate) fn new_upload_token(&self) -> String {
        self.new_tagged_token(TAG_PURPOSE)
    }

    /// Returns the ID under which a token's URL is stored.
    pub(crate) fn upload_url_id(&self, token: &str) -> String {
        UploadUrl::id_of(&self.keyring.hashes(&format!("upload URL ID\n{token}")).hash)
    }

    /// Authenticates a request by its token, and applies the rate limits.
    ///
    /// # Errors
    /// [`Refusal::UploadUrlInvalid`], [`Refusal::RateLimited`].
    pub(crate) async fn admit_upload_url(
        &self,
        records: &Records,
        token: &str,
        address: Option<IpAddr>,
        request_id: &str,
    ) -> Result<(UploadUrl, Caller), Refusal> {
        if !self.has_valid_tag(TAG_PURPOSE, token) {
            self.check_anonymous_rate_limit(address).await?;
            return Err(UNKNOWN);
        }
        let id = self.upload_url_id(token);
        // This comes first, so that one holder cannot use up the budget of the key.
        check_rate_limit(self.limiter.upload_url(&id).await.as_ref())?;
        let (url, caller) = self.load_upload_url(records, &id, address, request_id).await?;
        let key = &caller.key;
        let budget = self.limiter.charge(Budget::Upload, &key.id, key.settings.per_minute).await;
        check_rate_limit(budget.as_ref())?;
        Ok((url, caller))
    }

    /// Returns a URL that is valid now, and its key as a caller that can only upload.
    ///
    /// # Errors
    /// [`Refusal::UploadUrlInvalid`].
    pub(crate) async fn load_upload_url(
        &self,
        records: &Records,
        id: &str,
        address: Option<IpAddr>,
        request_id: &str,
    ) -> Result<(UploadUrl, Caller), Refusal> {
        let store = &records.store;
        let url = store.in_time(store.upload_url(id)).await?.ok_or(UNKNOWN)?;
        if url.completed.is_none() && url.expires_at_ms <= now_ms() {
            return Err(Refusal::UploadUrlInvalid { cause: "has expired" });
        }
        let caller = self.upload_url_caller(records, &url, address, request_id).await?;
        Ok((url, caller))
    }

    /// Returns the key of a URL as a caller that can only upload.
    ///
    /// # Errors
    /// [`Refusal::UploadUrlInvalid`] if the key is no longer valid for uploads.
    pub(crate) async fn upload_url_caller(
        &self,
        records: &Records,
        url: &UploadUrl,
        address: Option<IpAddr>,
        request_id: &str,
    ) -> Result<Caller, Refusal> {
        let changes = records.log.key_changes();
        let creator = self.keyring.again(&records.store, changes, &url.key_hash).await?;
        let creator = creator.filter(|it| it.key.settings.scopes.has(Scope::FilesUpload));
        let creator = creator.ok_or(ACCESS_ENDED)?;

        let mut key = Key::clone(&creator.key);
        key.settings.scopes = [Scope::FilesUpload].into_iter().collect();
        // The key's networks are those of the application's servers, not of its users.
        key.settings.networks.clear();
        let narrowed =
            Presented { key: Arc::new(key), hash: creator.hash, until_ms: creator.until_ms };
        check_key_valid(&narrowed, address, now_ms()).map_err(|_| ACCESS_ENDED)?;

        let Presented { key, hash, until_ms } = narrowed;
        let grant = Some(Grant {
            hash,
            until_ms,
            changes,
            operation: Operation::UploadFile,
            rotation_seed: None,
        });
        let request_id = request_id.to_owned();
        Ok(Caller { key, address, request_id, budget: None, deadline: None, grant })
    }
}
