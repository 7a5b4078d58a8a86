//! Authentication, rate limiting and authorization of calls, shared by all APIs.

use std::{net::IpAddr, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use http::HeaderMap;
use serde_json::json;
use tokio::time::Instant;
use wcdn_daemon::{api_key::shown, proxy::Proxies};
use wcdn_store::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft, AuditOutcome},
    },
    base32,
    keys::{
        api_key::{self, ApiKeyHash},
        holder::Holder,
        model::{Key, Presented},
    },
    now_ms,
    purge::hooks::model,
};

use super::{Caller, Grant, Keyring, Operation, Roles};
use crate::{
    limits::{Budget, Decision, Limiter},
    records::Records,
    refusal::Refusal,
    secrets::ClusterTokens,
};

/// State needed to authenticate and rate-limit callers.
#[derive(Debug)]
pub struct AccessControl {
    pub keyring: Keyring,
    pub limiter: Arc<Limiter>,
    /// Proxies that are trusted to report the client address.
    pub proxies: Proxies,
    /// Tokens that authenticate edges.
    pub tokens: ClusterTokens,
    /// Root key from which webhook secrets are derived.
    pub hook_root: model::Root,
    /// How long a key's previous secret stays valid after rotation.
    pub key_grace: Duration,
    /// The roles with which people sign in.
    pub roles: Roles,
}

/// Maximum length of a request ID supplied by the client.
const MAX_REQUEST_ID_LEN: usize = 64;

#[wcdn_boxed::boxed]
impl AccessControl {
    /// Authenticates the caller and authorizes `operation`.
    ///
    /// # Errors
    /// The refusal to return to the caller.
    pub fn admit<'a>(
        &'a self,
        records: &'a Records,
        headers: &'a HeaderMap,
        address: Option<IpAddr>,
        operation: Operation,
    ) -> BoxFuture<'a, Result<Caller, Refusal>> {
        // Boxed for the compiler's sake, for the same reason as the store's timeout wrapper.
        Box::pin(async move {
            if operation.is_public() {
                return self.admit_anonymous(headers, address, operation).await;
            }
            let (admitted, draft) =
                self.authorize_with_audit_entry(records, headers, address, operation).await;
            records.audit.note_often(draft, Instant::now());
            admitted
        })
    }

    /// Authenticates a user who signs in. The sign-in gets its own audit entry, because it would be lost among the
    /// entries for automated key use.
    ///
    /// # Errors
    /// The refusal to return to the user.
    pub async fn sign_in(
        &self,
        records: &Records,
        headers: &HeaderMap,
        address: Option<IpAddr>,
    ) -> Result<Caller, Refusal> {
        let (admitted, draft) =
            self.authorize_with_audit_entry(records, headers, address, Operation::GetCaller).await;
        let sign_in =
            AuditDraft { action: AuditAction::KEY_SIGN_IN, detail: json!({}), ..draft.clone() };
        for draft in [draft, sign_in] {
            records.audit.note_often(draft, Instant::now());
        }
        admitted
    }

    /// Admits a caller to an operation that needs no authentication. Any key that it sends is ignored.
    async fn admit_anonymous(
        &self,
        headers: &HeaderMap,
        address: Option<IpAddr>,
        operation: Operation,
    ) -> Result<Caller, Refusal> {
        let budget = match operation {
            Operation::PollLogin => self.limiter.login_poll(address).await,
            _ => self.limiter.anonymous(address).await,
        };
        check_rate_limit(budget.as_ref())?;
        let key = Arc::new(Key::anonymous());
        let request_id = request_id(headers);
        Ok(Caller { key, address, request_id, budget, deadline: None, grant: None })
    }

    /// Returns the end of the caller's session, if the keys that it creates must not outlive that.
    pub(crate) fn limit_for_new_keys(&self, caller: &Caller) -> Option<u64> {
        match &caller.key.holder {
            Holder::Secret => None,
            Holder::Person { role, .. } if self.roles.has_long_lived_keys(role) => None,
            _ => Some(caller.grant.and_then(|grant| grant.until_ms).unwrap_or(0)),
        }
    }

    /// Returns the caller or the refusal, together with the audit entry for the attempt.
    async fn authorize_with_audit_entry(
        &self,
        records: &Records,
        headers: &HeaderMap,
        address: Option<IpAddr>,
        operation: Operation,
    ) -> (Result<Caller, Refusal>, AuditDraft) {
        let mut author = unidentified_author(headers, address);
        let seed = self.rotation_seed(headers, operation);
        let usable_seed = seed.as_ref().ok().and_then(Option::as_ref);
        let authenticated =
            self.authenticate(records, headers, address, usable_seed, &mut author).await;
        let budget = match operation {
            Operation::UploadFile | Operation::GetUpload => Budget::Upload,
            _ => Budget::Api,
        };
        let (admitted, draft) =
            self.authorize(authenticated, author, address, operation, budget).await;
        let admitted = admitted.and_then(|caller| {
            let rotation_seed = seed?;
            Ok(Caller { grant: caller.grant.map(|it| Grant { rotation_seed, ..it }), ..caller })
        });
        (admitted, draft)
    }

    /// Applies the rate limit and the scopes of an authenticated key, and builds the audit entry for the attempt.
    pub(super) async fn authorize(
        &self,
        authenticated: Result<(Arc<Presented>, u64), Refusal>,
        author: Author,
        address: Option<IpAddr>,
        operation: Operation,
        budget: Budget,
    ) -> (Result<Caller, Refusal>, AuditDraft) {
        let admitted = match authenticated {
            Ok((presented, key_changes)) => {
                let Presented { key, hash, until_ms } = &*presented;
                let grant = Grant {
                    hash: *hash,
                    until_ms: *until_ms,
                    changes: key_changes,
                    operation,
                    rotation_seed: None,
                };
                let (key, request_id) = (Arc::clone(key), author.request_id.clone());
                let budget = self.limiter.charge(budget, &key.id, key.settings.per_minute).await;
                let grant = Some(grant);
                let caller = Caller { key, address, request_id, budget, deadline: None, grant };
                check_rate_limit(caller.budget.as_ref())
                    .and_then(|()| caller.may(operation))
                    .map(|()| caller)
            }
            Err(refusal) => Err(refusal),
        };
        let (action, outcome, target) = match &admitted {
            Ok(_) => (AuditAction::KEY_USED, AuditOutcome::Done, String::new()),
            Err(refusal) => {
                (AuditAction::KEY_REFUSED, AuditOutcome::Refused, refusal.reason().to_owned())
            }
        };
        let detail = match &admitted {
            Ok(_) => json!({}),
            Err(_) => json!({"asked": operation.name()}),
        };
        let draft = AuditDraft::new_successful(AuditCategory::Authentication, action, author);
        (admitted, AuditDraft { outcome, target, detail, ..draft })
    }

    /// Looks up the presented key and checks that it is valid now and from this address. Returns it with the key change
    /// counter at the time of the lookup, and fills in `author` as far as it is known.
    async fn authenticate(
        &self,
        records: &Records,
        headers: &HeaderMap,
        address: Option<IpAddr>,
        rotation_seed: Option<&ApiKeyHash>,
        author: &mut Author,
    ) -> Result<(Arc<Presented>, u64), Refusal> {
        let Some(shown) = shown(headers) else {
            return Err(self
                .check_anonymous_rate_limit(address)
                .await
                .err()
                .unwrap_or(Refusal::KeyMissing));
        };
        if api_key::is_damaged(shown) {
            return Err(self
                .check_anonymous_rate_limit(address)
                .await
                .err()
                .unwrap_or(Refusal::KeyDamaged));
        }
        let key_changes = records.log.key_changes();
        let limit_attempt =
            || self.limiter.attempt(address).map_err(|wait| Refusal::TooManyFailures { wait });
        let found = self.keyring.find(&records.store, key_changes, shown, limit_attempt).await?;
        let mut presented = found.ok_or(Refusal::KeyUnknown)?;
        if let Some(seed) = rotation_seed {
            let retry = self.resolve_rotation_retry(records, presented, seed, address);
            presented = Box::pin(retry).await?;
        }
        self.record_use(&presented, address, author)?;
        Ok((presented, key_changes))
    }

    /// Attributes the request to a key whose secret the client has proved. Records the use if the key is valid now and
    /// from this address.
    pub(super) fn record_use(
        &self,
        presented: &Presented,
        address: Option<IpAddr>,
        author: &mut Author,
    ) -> Result<(), Refusal> {
        author.key_id = presented.key.id.to_string();
        author.name.clone_from(&presented.key.name);
        let now_ms = now_ms();
        check_key_valid(presented, address, now_ms)?;
        let key = &presented.key;
        if self.roles.are_exceeded_by(key) {
            return Err(Refusal::SessionEnded);
        }
        self.keyring.uses.note(&key.id, &key.name, address, now_ms);
        Ok(())
    }

    /// Applies the rate limit for unauthenticated requests.
    ///
    /// # Errors
    /// [`Refusal::RateLimited`].
    pub async fn check_anonymous_rate_limit(
        &self,
        address: Option<IpAddr>,
    ) -> Result<Option<Decision>, Refusal> {
        let budget = self.limiter.anonymous(address).await;
        check_rate_limit(budget.as_ref()).map(|()| budget)
    }

    /// Returns the client address: the forwarded address if the peer is a trusted proxy, otherwise the peer's.
    pub fn client_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        if self.proxies.trust(peer) { self.proxies.client(peer, headers) } else { peer }
    }
}

/// Returns the audit author of a request whose key is not known yet.
pub(super) fn unidentified_author(headers: &HeaderMap, address: Option<IpAddr>) -> Author {
    Author {
        address: address.map(|address| address.to_string()).unwrap_or_default(),
        request_id: request_id(headers),
        ..Author::default()
    }
}

/// Checks a rate limiter decision.
///
/// # Errors
/// [`Refusal::RateLimited`].
pub fn check_rate_limit(budget: Option<&Decision>) -> Result<(), Refusal> {
    match budget.filter(|budget| budget.wait.is_some()) {
        Some(budget) => Err(Refusal::RateLimited { budget: budget.clone().into() }),
        None => Ok(()),
    }
}

/// Checks that a presented key is valid.
///
/// # Errors
/// The key is revoked, expired, rotated or not allowed from `address`.
pub(super) fn check_key_valid(
    presented: &Presented,
    address: Option<IpAddr>,
    now_ms: u64,
) -> Result<(), Refusal> {
    let Presented { key, until_ms, .. } = presented;
    let name = || key.name.clone();
    if !key.holder.has_secret() && (key.has_ended(now_ms) || until_ms.unwrap_or(0) <= now_ms) {
        return Err(Refusal::SessionEnded);
    }
    if key.revoked_at_ms > 0 {
        return Err(Refusal::KeyRevoked { key: name() });
    }
    if key.settings.expires_at_ms > 0 && key.settings.expires_at_ms <= now_ms {
        return Err(Refusal::KeyExpired { key: name() });
    }
    if until_ms.is_some_and(|until_ms| until_ms <= now_ms) {
        return Err(Refusal::KeyRotated { key: name() });
    }
    if !key.settings.admits(address) {
        return Err(Refusal::AddressRefused { key: name(), address });
    }
    Ok(())
}

/// Returns the client's `X-Request-Id` if it is well-formed, otherwise a random ID.
pub fn request_id(headers: &HeaderMap) -> String {
    let is_well_formed = |id: &&str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        (1..=MAX_REQUEST_ID_LEN).contains(&id.len()) && id.bytes().all(is_plain)
    };
    let given = headers.get("x-request-id").and_then(|value| value.to_str().ok());
    match given.filter(is_well_formed) {
        Some(given) => given.to_owned(),
        None => base32::encode(&rand::random::<[u8; 15]>()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_request_id_is_used_only_if_well_formed() {
        let mut headers = HeaderMap::new();
        headers.insert("x-request-id", "a-b.c_9".parse().unwrap());
        assert_eq!(request_id(&headers), "a-b.c_9");
        headers.insert("x-request-id", "a b".parse().unwrap());
        assert_eq!(request_id(&headers).len(), 24);
    }
}
