//! Password checks for protected sites: hashing on blocking threads, a cache of results, and a limit on failures.

use std::{fmt, time::Duration};

use moka::{policy::EvictionPolicy, sync::Cache};
use tokio::{task::spawn_blocking, time::timeout};
use tokio_util::task::TaskTracker;
use wcdn_crypto::password::verify;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};

use crate::{
    clients::Account,
    single_flight::{Flight, SingleFlight},
};

/// Verifies passwords. Concurrent requests with the same password share one check.
pub(crate) struct PasswordChecker {
    /// Whether a password is correct, by a keyed hash of the password and the accepted hashes.
    results: Cache<blake3::Hash, bool>,
    running: SingleFlight<blake3::Hash, Result<(), PasswordError>>,
    cache_secret: [u8; 32],
    threads: FairSemaphore,
    tasks: TaskTracker,
}

/// A running or finished check.
#[derive(Debug, Clone)]
pub(crate) struct PasswordCheck(Flight<Result<(), PasswordError>>);

/// The reason that a request is not authenticated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PasswordError {
    Missing,
    Wrong,
    /// The client has failed too often, and may retry after this delay.
    RateLimited(Duration),
    Overloaded,
}

const MAX_CACHED_CHECKS: u64 = 8_192;

const MAX_QUEUED_CHECKS: usize = 1_024;

/// Hashes that are computed concurrently.
const THREADS: Capacity = Capacity { shared: 1, reserved: 1 };

/// Timeout for a check, including the wait for a thread.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

impl PasswordChecker {
    pub(crate) fn new(tasks: TaskTracker) -> Self {
        Self {
            // A request reads its check's result from the cache, so new entries must always be admitted.
            results: Cache::builder()
                .max_capacity(MAX_CACHED_CHECKS)
                .eviction_policy(EvictionPolicy::lru())
                .build(),
            running: SingleFlight::new(MAX_QUEUED_CHECKS),
            cache_secret: rand::random(),
            threads: FairSemaphore::new(THREADS),
            tasks,
        }
    }

    /// Checks that a password matches one of `hashes`. Returns `None` if it is known to match, or else the check to wait for.
    ///
    /// Only a new guess is charged, so a browser tab that repeats an old password cannot lock out its address.
    pub(crate) fn check(
        &self,
        client: &Account,
        owner: OwnerKey,
        hashes: &[&str],
        password: &[u8],
    ) -> Result<Option<PasswordCheck>, PasswordError> {
        let mut hasher = blake3::Hasher::new_keyed(&self.cache_secret);
        for part in hashes.iter().map(|hash| hash.as_bytes()).chain([password]) {
            hasher.update(&part.len().to_le_bytes()).update(part);
        }
        let key = hasher.finalize();
        if let Some(result) = self.cached(&key, client) {
            return result.map(|()| None);
        }
        let mut running = self.running.lock();
        if let Some(flight) = running.join(&key) {
            return Ok(Some(PasswordCheck(flight)));
        }
        if let Some(result) = self.cached(&key, client) {
            return result.map(|()| None);
        }
        // A check counts as a failure until it succeeds, and continues if the client disconnects.
        client.charge_password_attempt().map_err(PasswordError::RateLimited)?;
        let (flight, leader) = running.start(key, ()).ok_or(PasswordError::Overloaded)?;
        drop(running);
        let hashes = hashes.iter().map(|hash| (*hash).to_owned()).collect();
        let verifying = verify_any(self.threads.clone(), owner, hashes, password.to_vec());
        let client = client.clone();
        let results = self.results.clone();
        self.tasks.spawn(async move {
            let Ok(is_correct) = timeout(CHECK_TIMEOUT, verifying).await else {
                leader.finish(Err(PasswordError::Overloaded));
                return;
            };
            if is_correct {
                client.refund_password_attempt();
            }
            results.insert(key, is_correct);
            leader.finish(is_correct.then_some(()).ok_or(PasswordError::Wrong));
        });
        Ok(Some(PasswordCheck(flight)))
    }

    /// Returns the result of a finished check.
    fn cached(&self, key: &blake3::Hash, client: &Account) -> Option<Result<(), PasswordError>> {
        let is_correct = self.results.get(key)?;
        Some(match client.password_delay() {
            // A limited client could otherwise test guesses against the cache at full speed.
            Some(wait) => Err(PasswordError::RateLimited(wait)),
            None if is_correct => Ok(()),
            None => Err(PasswordError::Wrong),
        })
    }
}

impl PasswordCheck {
    /// Waits for the result.
    pub(crate) async fn wait(self) -> Result<(), PasswordError> {
        self.0.wait().await.unwrap_or(Err(PasswordError::Overloaded))
    }
}

impl fmt::Debug for PasswordChecker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PasswordChecker").finish_non_exhaustive()
    }
}

async fn verify_any(
    threads: FairSemaphore,
    owner: OwnerKey,
    hashes: Vec<String>,
    password: Vec<u8>,
) -> bool {
    for hash in hashes {
        let (permit, password) = (threads.acquire(owner).await, password.clone());
        let is_match = spawn_blocking(move || {
            let _permit = permit;
            verify(&hash, &password)
        });
        if is_match.await.unwrap_or(false) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        clients::{Clients, PASSWORD_FAILURES_PER_MINUTE},
        config::Limits,
    };

    #[tokio::test(start_paused = true)]
    async fn only_distinct_failures_count_and_a_limited_client_cannot_use_the_cache() {
        let (checker, clients) =
            (PasswordChecker::new(TaskTracker::new()), Clients::new(&Limits::default()));
        let (client, hash) = (clients.own_account(), wcdn_crypto::password::hash(b"right"));
        let check = |client: &Account, password: &str| {
            checker.check(client, OwnerKey::NONE, &[hash.as_str()], password.as_bytes())
        };
        let concurrent: Vec<_> =
            (0..100).map(|_| check(&client, "right").unwrap().unwrap()).collect();
        for running in concurrent {
            assert_eq!(running.wait().await, Ok(()));
        }
        assert_eq!(
            check(&client, "wrong").unwrap().unwrap().wait().await,
            Err(PasswordError::Wrong)
        );
        for guess in 1..PASSWORD_FAILURES_PER_MINUTE {
            assert!(matches!(check(&client, "right"), Ok(None)));
            assert!(matches!(check(&client, "wrong"), Err(PasswordError::Wrong)));
            let distinct = checker.check(&client, OwnerKey::NONE, &[], &guess.to_le_bytes());
            assert_eq!(distinct.unwrap().unwrap().wait().await, Err(PasswordError::Wrong));
        }
        for password in ["wrong", "other", "right"] {
            assert!(matches!(check(&client, password), Err(PasswordError::RateLimited(_))));
        }
        assert!(matches!(check(&clients.own_account(), "right"), Ok(None)));
        tokio::time::advance(Duration::from_secs(60)).await;
        assert!(matches!(check(&client, "right"), Ok(None)));
        let changed = checker.check(&client, OwnerKey::NONE, &["another hash"], b"right");
        assert_eq!(changed.unwrap().unwrap().wait().await, Err(PasswordError::Wrong));
    }
}
