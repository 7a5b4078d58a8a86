//! Retries of an API key's rotation.
//!
//! With an idempotency key, the new secret is derived from that key and the caller's secret instead of being random. Any replica can
//! then return it again, although only its hash is stored.

use std::{net::IpAddr, ops::RangeInclusive, sync::Arc};

use http::HeaderMap;
use wcdn_daemon::api_key::shown;
use wcdn_store::{
    keys::{
        api_key::{ApiKey, ApiKeyHash},
        model::Presented,
    },
    now_ms,
};

use super::{AccessControl, Operation};
use crate::{records::Records, refusal::Refusal};

/// Allowed lengths of the idempotency key. It is all that keeps the holder of a leaked secret from obtaining the new one.
const TOKEN_LENGTHS: RangeInclusive<usize> = 32..=128;

/// How long after a rotation its retry is accepted with the replaced secret.
const RETRY_WINDOW_MS: u64 = 3_600_000;

impl AccessControl {
    /// Returns the seed of the new secret, if the request is a rotation with an idempotency key.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the idempotency key is too short or too long.
    pub(super) fn rotation_seed(
        &self,
        headers: &HeaderMap,
        operation: Operation,
    ) -> Result<Option<ApiKeyHash>, Refusal> {
        if operation != Operation::RotateKey {
            return Ok(None);
        }
        let Some((token, secret)) = headers.get("idempotency-key").zip(shown(headers)) else {
            return Ok(None);
        };
        let token = token.to_str().unwrap_or_default().trim_matches('"');
        if !TOKEN_LENGTHS.contains(&token.len()) {
            let problem = "must be 32 to 128 random ASCII characters, such as a UUID, because it \
                           protects the new secret";
            return Err(Refusal::invalid("Idempotency-Key", problem));
        }
        Ok(Some(self.keyring.hashes(&format!("key rotation\n{secret}\n{token}")).hash))
    }

    /// Returns the new secret in place of a replaced one, if the request repeats the rotation that replaced it.
    pub(super) async fn resolve_rotation_retry(
        &self,
        records: &Records,
        presented: Arc<Presented>,
        seed: &ApiKeyHash,
        address: Option<IpAddr>,
    ) -> Result<Arc<Presented>, Refusal> {
        let now_ms = now_ms();
        let is_replaced = presented.until_ms.is_some_and(|until_ms| until_ms <= now_ms);
        if !is_replaced || now_ms > presented.key.rotated_at_ms.saturating_add(RETRY_WINDOW_MS) {
            return Ok(presented);
        }
        // A wrong idempotency key counts like any other guessed secret.
        let derived = ApiKey::derive(&presented.key.id, seed);
        let limit_attempt =
            || self.limiter.attempt(address).map_err(|wait| Refusal::TooManyFailures { wait });
        let changes = records.log.key_changes();
        let found = self.keyring.find(&records.store, changes, derived.expose(), limit_attempt);
        Ok(found.await?.unwrap_or(presented))
    }
}
