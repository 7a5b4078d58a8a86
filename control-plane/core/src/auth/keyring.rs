//! Keys that were shown, in memory: a call with a known one costs no look into the store.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use parking_lot::RwLock;
use tokio::sync::Semaphore;
use wcdn_store::{
    Store,
    keys::{
        api_key::{ApiKeyHash, Pepper},
        model::{KeyHashes, Presented},
    },
    purge::hooks::model::Token,
};

use super::uses::Uses;
use crate::{limits::Attempt, refusal::Refusal};

/// Look-ups at once of keys that nobody has shown yet, and how many wait for one: strangers do not keep others
/// from the store.
const MAX_LOOKUPS: usize = 2;
const MAX_STRANGERS: usize = 256;

/// Look-ups at once of keys that were good before something changed.
const MAX_AGAIN: usize = 4;

/// Keys in memory; a store that has more is asked again.
pub const MAX_KEYS: usize = 10_000;

/// What keys are known by.
#[derive(Debug)]
pub struct Keyring {
    pepper: Pepper,
    edge_pepper: Pepper,
    seen: RwLock<Seen>,
    strangers: Semaphore,
    lookups: Semaphore,
    again: Semaphore,
    pub uses: Uses,
}

/// Keys as they were at some count of their changes.
#[derive(Debug, Default)]
struct Seen {
    changes: u64,
    keys: HashMap<[u8; 32], Arc<Presented>>,
    /// What was a key before the last change, or at the start.
    familiar: HashSet<[u8; 32]>,
}

impl Keyring {
    /// Nobody has shown any key yet.
    pub fn new(pepper: Pepper) -> Self {
        let edge_pepper = pepper.of_edges();
        let (seen, uses) = (RwLock::default(), Uses::default());
        Self {
            pepper,
            edge_pepper,
            seen,
            strangers: Semaphore::new(MAX_STRANGERS),
            lookups: Semaphore::new(MAX_LOOKUPS),
            again: Semaphore::new(MAX_AGAIN),
            uses,
        }
    }

    /// Whether a text of this hash is a key, or was.
    pub(crate) fn is_familiar(&self, hash: &ApiKeyHash) -> bool {
        self.seen.read().is_familiar(hash)
    }

    /// Texts of these hashes are keys, or tokens of hooks, or were: whoever shows one is no stranger.
    pub fn recognise(&self, hashes: impl IntoIterator<Item = ApiKeyHash>) {
        let hashes = hashes.into_iter().map(|hash| *hash.as_bytes());
        self.seen.write().familiar.extend(hashes.take(MAX_KEYS));
    }

    /// A text of this hash is nothing any more: whoever shows it is a stranger again.
    pub fn forget(&self, hash: &ApiKeyHash) {
        self.seen.write().familiar.remove(hash.as_bytes());
    }

    /// What is kept of a text.
    pub(crate) fn hashes(&self, text: &str) -> KeyHashes {
        KeyHashes { hash: self.pepper.hash(text), edge_hash: self.edge_pepper.hash(text) }
    }

    /// What is kept of a hook's token.
    pub fn hook(&self, token: &Token) -> ApiKeyHash {
        token.hash(&self.pepper)
    }

    /// What edges hash keys with.
    pub fn edge_pepper(&self) -> &Pepper {
        &self.edge_pepper
    }

    /// The key that was shown, good or not, if it is one. `changes` counts the changes of keys in the log:
    /// after another one, all are looked up anew.
    ///
    /// Whoever does not know what keys are hashed with cannot choose a hash, so that looking it up tells
    /// nothing by the time that it takes. A stranger's `turn` is needed for a look into the store alone, and
    /// not for what was a key before: whoever guesses keys behind an address does not lock out others there.
    ///
    /// # Errors
    /// Those of the store, and what `turn` says of a look into it.
    pub async fn find<'a>(
        &self,
        store: &Store,
        changes: u64,
        shown: &str,
        turn: impl FnOnce() -> Result<Attempt<'a>, Refusal>,
    ) -> Result<Option<Arc<Presented>>, Refusal> {
        let hash = self.pepper.hash(shown);
        if let Some(known) = self.known(&hash, changes) {
            return Ok(Some(known));
        }
        if self.is_familiar(&hash) {
            let found = self.look_up(store, changes, &hash, &self.again).await;
            if let Ok(None) = found {
                self.forget(&hash);
            }
            return found;
        }
        let full = |_| Refusal::Full { what: "concurrent API key lookups" };
        let _place = self.strangers.try_acquire().map_err(full)?;
        let attempt = turn()?;
        let found = self.look_up(store, changes, &hash, &self.lookups).await;
        if !matches!(found, Ok(None)) {
            attempt.refund();
        }
        found
    }

    /// A key by the hash of a text that was one before.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn again(
        &self,
        store: &Store,
        changes: u64,
        hash: &ApiKeyHash,
    ) -> Result<Option<Arc<Presented>>, Refusal> {
        if let Some(known) = self.known(hash, changes) {
            return Ok(Some(known));
        }
        self.look_up(store, changes, hash, &self.again).await
    }

    fn known(&self, hash: &ApiKeyHash, changes: u64) -> Option<Arc<Presented>> {
        let seen = self.seen.read();
        let known = seen.keys.get(hash.as_bytes()).filter(|known| known.hash.is(hash));
        known.filter(|_| seen.changes == changes).cloned()
    }

    async fn look_up(
        &self,
        store: &Store,
        changes: u64,
        hash: &ApiKeyHash,
        turns: &Semaphore,
    ) -> Result<Option<Arc<Presented>>, Refusal> {
        let _turn = turns.acquire().await;
        // Whoever had a turn before may have found it.
        if let Some(known) = self.known(hash, changes) {
            return Ok(Some(known));
        }
        let Some(found) = store.in_time(store.presented(hash)).await? else { return Ok(None) };
        let found = Arc::new(found);
        let mut seen = self.seen.write();
        seen.forget_before(changes);
        if seen.changes == changes && seen.keys.len() < MAX_KEYS {
            seen.keys.insert(*hash.as_bytes(), Arc::clone(&found));
        }
        Ok(found.hash.is(hash).then_some(found))
    }
}

impl Seen {
    fn forget_before(&mut self, changes: u64) {
        if self.changes >= changes {
            return;
        }
        self.changes = changes;
        if self.familiar.len() + self.keys.len() > 2 * MAX_KEYS {
            self.familiar.clear();
        }
        self.familiar.extend(self.keys.drain().map(|(hash, _)| hash));
    }

    fn is_familiar(&self, hash: &ApiKeyHash) -> bool {
        self.keys.contains_key(hash.as_bytes()) || self.familiar.contains(hash.as_bytes())
    }
}
