//! How much callers may ask for: so many requests a minute, of a key or of an address.
//!
//! What is spent is counted here, and, where there is a Redis, there too, so that several control planes
//! give one budget together. Whoever is beyond it here is not asked about there. A Redis that does not answer
//! costs one deadline; then each control plane gives its part, until it answers again.

mod accounts;
pub(crate) mod concurrency;
pub mod connections;
mod decision;
mod shared;
pub mod windows;

use std::{net::IpAddr, time::Duration};

use prometheus_client::registry::Registry;
use tokio::time::Instant;
use wcdn_config as config;
use wcdn_daemon::{
    gcra::{Rate, Spent},
    proxy::Customer,
    secret::Secret,
};
use wcdn_proto::KeyId;

pub use self::decision::{Decision, whole_seconds};
use self::{accounts::Accounts, shared::Shared};

/// The default rate limit for uploads, as a multiple of the one for other requests.
const UPLOAD_RATE_FACTOR: u32 = 20;

/// Requests per minute to one upload URL.
const UPLOAD_URL_PER_MINUTE: u32 = 1_200;

/// Polls of logins per minute and address: twice what its maximum number of pending logins needs.
const LOGIN_POLLS_PER_MINUTE: u32 = 1_200;

/// Who pays.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Payer {
    /// Somebody without a key.
    Address(Customer),
    /// A key, or a hook.
    Key(KeyId),
    /// A key's S3 requests.
    S3Key(KeyId),
    /// A key's uploads through REST, tus and gRPC.
    UploadKey(KeyId),
    /// The holders of the upload URL with this ID, or the pending logins of an address.
    Token(String),
}

/// One of a key's rate limits. S3 and uploads are counted separately, because they take one request per file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Budget {
    /// REST and gRPC.
    Api,
    /// Uploads through REST, tus and gRPC.
    Upload,
    /// S3, with the limit for keys that have none of their own.
    S3 { per_minute: u32 },
}

/// What the Redis is shown, and by what it is known.
#[derive(Debug, Default)]
pub struct Credentials {
    pub(crate) password: Option<Secret>,
    /// PEM of those who sign its certificate; the public ones if not given.
    pub(crate) authorities: Option<Vec<u8>>,
}

/// Counts, and decides.
#[derive(Debug)]
pub struct Limiter {
    beginning: Instant,
    addresses: Accounts,
    /// Apart, so that keys have room however many addresses come.
    keys: Accounts,
    shared: Option<Shared>,
    anonymous_per_minute: u32,
    key_per_minute: u32,
    /// Nobody mistypes a key often, and each that is looked up costs a look into the store.
    failures: Option<Rate>,
    replicas: u32,
}

/// A look at a key, or at what else proves who somebody is, that nobody has shown before. It is paid for as a
/// failure.
#[derive(Debug)]
pub struct Attempt<'a> {
    limiter: &'a Limiter,
    address: Option<IpAddr>,
}

#[wcdn_boxed::boxed]
impl Limiter {
    /// Nothing is spent yet.
    ///
    /// # Errors
    /// If the address of the Redis makes no sense.
    pub fn new(
        limits: &config::Limits,
        credentials: &Credentials,
    ) -> Result<Self, redis::RedisError> {
        let url = limits.redis_url.as_deref();
        Ok(Self {
            beginning: Instant::now(),
            addresses: Accounts::default(),
            keys: Accounts::default(),
            shared: url.map(|url| Shared::new(url, credentials)).transpose()?,
            anonymous_per_minute: limits.anonymous_per_minute,
            key_per_minute: limits.key_per_minute,
            failures: Rate::per_minute(limits.failures_per_minute),
            replicas: limits.replicas.max(1),
        })
    }

    /// Takes a request of somebody without a key; none if there is no limit, or nobody to tell apart.
    pub(crate) async fn anonymous(&self, address: Option<IpAddr>) -> Option<Decision> {
        let payer = Payer::Address(address?.into());
        self.take(payer, "anonymous", self.anonymous_per_minute).await
    }

    /// Takes a request of a key, which may have a number of its own; none if there is no limit.
    pub async fn key(&self, id: &KeyId, own_per_minute: u32) -> Option<Decision> {
        let per_minute = if own_per_minute > 0 { own_per_minute } else { self.key_per_minute };
        self.take(Payer::Key(id.clone()), "key", per_minute).await
    }

    /// Charges one request to a budget of a key. Returns `None` if there is no limit.
    pub(crate) async fn charge(
        &self,
        budget: Budget,
        id: &KeyId,
        own_per_minute: u32,
    ) -> Option<Decision> {
        let (payer, per_minute) = match (budget, own_per_minute) {
            (Budget::Upload, 0) => (
                Payer::UploadKey(id.clone()),
                self.key_per_minute.saturating_mul(UPLOAD_RATE_FACTOR),
            ),
            (Budget::Api | Budget::Upload, _) => return self.key(id, own_per_minute).await,
            (Budget::S3 { per_minute }, 0) | (Budget::S3 { .. }, per_minute) => {
                (Payer::S3Key(id.clone()), per_minute)
            }
        };
        self.take(payer, "key", per_minute).await
    }

    /// Counts a request to the upload URL with this ID.
    pub(crate) async fn upload_url(&self, id: &str) -> Option<Decision> {
        self.take(Payer::Token(id.to_owned()), "upload-url", UPLOAD_URL_PER_MINUTE).await
    }

    /// Counts a poll of a login. Polls have their own budget, so that many people behind one address can log in at once.
    pub(crate) async fn login_poll(&self, address: Option<IpAddr>) -> Option<Decision> {
        let payer = Payer::Token(format!("logins:{:?}", Customer::from(address?)));
        self.take(payer, "login", LOGIN_POLLS_PER_MINUTE).await
    }

    /// What a key may ask for that has no number of its own; 0 for as much as it likes.
    pub(crate) fn key_per_minute(&self) -> u32 {
        self.key_per_minute
    }

    async fn take(&self, payer: Payer, policy: &'static str, quota: u32) -> Option<Decision> {
        let whole = Rate::per_minute(quota)?;
        let is_shared = self.shared.as_ref().is_some_and(Shared::is_up);
        let part = if is_shared { whole } else { self.part(quota) };
        let told = |ahead, wait| Decision::new(policy, quota, whole, ahead, wait);
        let (ahead, wait) = self.here(&payer, part);
        if wait.is_some() || !is_shared {
            return Some(told(ahead, wait));
        }
        let shared = self.shared.as_ref()?;
        match shared.take(&payer, whole).await {
            Some(Ok(ahead)) => Some(told(ahead, None)),
            Some(Err((ahead, wait))) => Some(told(ahead, Some(wait))),
            None => {
                // It was asked in vain, and what was taken here may be more than this one's part.
                let wait = self.part(quota).wait(ahead.saturating_sub(whole.every()));
                Some(told(ahead, Some(wait).filter(|wait| !wait.is_zero())))
            }
        }
    }

    /// What one of several control planes gives by itself.
    fn part(&self, quota: u32) -> Rate {
        let part = (quota / self.replicas).max(1);
        Rate::per_minute(part).expect("a part is one at least")
    }

    /// Takes a request here: how far what is spent lies ahead, and how long to wait if it is too much.
    fn here(&self, payer: &Payer, rate: Rate) -> (u64, Option<Duration>) {
        let now = self.nanos();
        self.accounts_of(payer).with(payer, now, |account| {
            let wait = account.requests.take(rate, now).err();
            (account.requests.ahead(now), wait)
        })
    }

    /// An address may show one more key that is not known yet: that counts as a failure until it is found
    /// to be one.
    ///
    /// # Errors
    /// How long to wait.
    pub(crate) fn attempt(&self, address: Option<IpAddr>) -> Result<Attempt<'_>, Duration> {
        self.with_failures(address, Spent::take)?;
        Ok(Attempt { limiter: self, address })
    }

    fn with_failures(
        &self,
        address: Option<IpAddr>,
        done: impl FnOnce(&Spent, Rate, u64) -> Result<(), Duration>,
    ) -> Result<(), Duration> {
        let (Some(address), Some(rate)) = (address, self.failures) else { return Ok(()) };
        let now = self.nanos();
        let payer = Payer::Address(address.into());
        self.addresses.with(&payer, now, |account| done(&account.failures, rate, now))
    }

    fn accounts_of(&self, payer: &Payer) -> &Accounts {
        match payer {
            Payer::Address(_) | Payer::Token(_) => &self.addresses,
            Payer::Key(_) | Payer::S3Key(_) | Payer::UploadKey(_) => &self.keys,
        }
    }

    /// Shows whether the Redis answers, if there is one.
    pub fn register(&self, registry: &mut Registry) {
        if let Some(shared) = &self.shared {
            let help = "Whether rate limits are shared with other control planes through Redis";
            registry.register("limits_redis_up", help, shared.up.clone());
        }
    }

    /// Connects to the Redis, and again whenever that is lost, until `shutdown`.
    pub async fn keep_connected(&self, shutdown: tokio_util::sync::CancellationToken) {
        if let Some(shared) = &self.shared {
            shared.keep_connected(shutdown).await;
        }
    }

    fn nanos(&self) -> u64 {
        let since = Instant::now().saturating_duration_since(self.beginning);
        // Away from 0, from which everything spent would count.
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX).saturating_add(1)
    }
}

impl Attempt<'_> {
    /// It was one, or nobody can say.
    pub(crate) fn refund(self) {
        let refund = |failures: &Spent, rate, _| {
            failures.refund(rate);
            Ok(())
        };
        let Self { limiter, address } = self;
        let _refunded = limiter.with_failures(address, refund).is_ok();
    }
}

#[cfg(test)]
mod tests;
