//! S3 credentials, and the authentication of signed requests.
//!
//! An access key ID is an API key's ID. Its secret access key is derived from the API key's stored hash under a root key
//! that is not in the database, so it changes when the API key is rotated.

use std::{fmt, net::IpAddr, sync::Arc};

use data_encoding::BASE32_NOPAD;
use http::HeaderMap;
use tokio::time::Instant;
use wcdn_proto::KeyId;
use wcdn_store::{
    audit::author::Author,
    keys::{api_key::ApiKeyHash, model::Presented},
};

use super::{AccessControl, Caller, Operation, access::unidentified_author};
use crate::{limits::Budget, records::Records, refusal::Refusal};

/// The root keys from which secret access keys are derived.
#[derive(Clone)]
pub struct S3Credentials {
    roots: Arc<[[u8; 32]]>,
}

/// The signature of an S3 request.
pub struct Signature<'a> {
    pub credentials: &'a S3Credentials,
    pub access_key_id: &'a str,
    /// Returns whether a secret access key produces the signature. It is called only if the access key ID exists.
    pub verify: &'a mut (dyn FnMut(&str) -> bool + Send),
}

/// Bytes in a secret access key. They encode to 40 letters and digits, the length that AWS uses.
const SECRET_BYTES: usize = 25;

impl S3Credentials {
    /// Takes the current root key, followed by any previous ones whose secrets are still accepted.
    ///
    /// # Panics
    /// If `roots` is empty.
    pub fn new(roots: Vec<[u8; 32]>) -> Self {
        assert!(!roots.is_empty(), "S3 credentials need a root key");
        // The root may be the cluster key, which has other uses.
        let separate =
            |root: [u8; 32]| blake3::derive_key("wcdn 2026 s3 secret access keys", &root);
        Self { roots: roots.into_iter().map(separate).collect() }
    }

    /// Returns the secret access key for the API key secret that has this hash.
    pub fn secret(&self, hash: &ApiKeyHash) -> String {
        derive_secret(&self.roots[0], hash)
    }
}

impl fmt::Debug for S3Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("S3Credentials(…)")
    }
}

#[wcdn_boxed::boxed]
impl AccessControl {
    /// Authenticates an S3 request by its signature, and authorizes `operation`. `per_minute` is the rate limit for keys
    /// without their own.
    ///
    /// # Errors
    /// The refusal to return to the caller: [`Refusal::KeyMissing`] without a signature, and [`Refusal::KeyUnknown`] for
    /// both an unknown access key ID and a wrong signature.
    pub async fn admit_signed<'a>(
        &self,
        records: &Records,
        headers: &HeaderMap,
        address: Option<IpAddr>,
        operation: Operation,
        signature: Option<Signature<'a>>,
        per_minute: u32,
    ) -> Result<Caller, Refusal> {
        let mut author = unidentified_author(headers, address);
        let authenticated =
            self.authenticate_signature(records, address, signature, &mut author).await;
        let budget = Budget::S3 { per_minute };
        let (admitted, draft) =
            self.authorize(authenticated, author, address, operation, budget).await;
        records.audit.note_often(draft, Instant::now());
        admitted
    }

    /// Finds the API key secret that made the signature. Anyone may know an access key ID, so a wrong signature counts
    /// against the client's address and never against the key, and reveals nothing about the key's state.
    async fn authenticate_signature(
        &self,
        records: &Records,
        address: Option<IpAddr>,
        signature: Option<Signature<'_>>,
        author: &mut Author,
    ) -> Result<(Arc<Presented>, u64), Refusal> {
        let Some(Signature { credentials, access_key_id, verify }) = signature else {
            self.check_anonymous_rate_limit(address).await?;
            return Err(Refusal::KeyMissing);
        };
        let Ok(id) = access_key_id.parse::<KeyId>() else {
            self.check_anonymous_rate_limit(address).await?;
            return Err(Refusal::KeyUnknown);
        };
        let key_changes = records.log.key_changes();
        let limit_attempt =
            || self.limiter.attempt(address).map_err(|wait| Refusal::TooManyFailures { wait });
        let found = self.keyring.find_by_id(&records.store, key_changes, id, limit_attempt).await?;
        let secrets = found.ok_or(Refusal::KeyUnknown)?;
        let signer = secrets.iter().find(|presented| {
            credentials.roots.iter().any(|root| verify(&derive_secret(root, &presented.hash)))
        });
        let Some(presented) = signer else {
            limit_attempt()?;
            return Err(Refusal::KeyUnknown);
        };
        self.record_use(presented, address, author)?;
        Ok((Arc::clone(presented), key_changes))
    }
}

fn derive_secret(root: &[u8; 32], hash: &ApiKeyHash) -> String {
    let derived = blake3::keyed_hash(root, hash.as_bytes());
    BASE32_NOPAD.encode(&derived.as_bytes()[..SECRET_BYTES])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Secrets are not stored, so a change to the derivation would invalidate the credentials of every client.
    #[test]
    fn the_derivation_of_secrets_never_changes() {
        let secret = S3Credentials::new(vec![[1; 32], [3; 32]]).secret(&ApiKeyHash::new([2; 32]));
        assert_eq!(secret, "QZUUI74QRH7LV46V46KPBDYD3DBGU324DDU5MTVJ");
    }
}
