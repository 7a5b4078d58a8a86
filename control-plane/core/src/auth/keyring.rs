//! Keys that were shown, in memory: a call with a known one costs no look into the store.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use parking_lot::RwLock;
use tokio::sync::Semaphore;
use wcdn_proto::KeyId;
use wcdn_store::{
    Store,
    keys::{
        api_key::{ApiKeyHash, Pepper},
        model::{KeyHashes, Presented},
    },
    now_ms,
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

/// Maximum number of cached lookups. Each key can be cached by its hash and by its ID.
const MAX_CACHED: usize = 2 * MAX_KEYS;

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
    keys: HashMap<Lookup, Secrets>,
    /// What was a key before the last change, or at the start.
    familiar: HashSet<Lookup>,
}

/// The value by which a request identifies its key.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Lookup {
    /// The hash of a secret.
    Hash([u8; 32]),
    /// The access key ID of an S3 request.
    Id(KeyId),
}

/// The result of a lookup: the one secret with a hash, or the current and previous secrets of an ID.
type Secrets = Arc<[Arc<Presented>]>;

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
        self.seen.read().is_familiar(&hash.into())
    }

    /// Texts of these hashes are keys, or tokens of hooks, or were: whoever shows one is no stranger.
    pub fn recognise(&self, hashes: impl IntoIterator<Item = ApiKeyHash>) {
        let hashes = hashes.into_iter().map(|hash| Lookup::from(&hash));
        self.seen.write().familiar.extend(hashes.take(MAX_KEYS));
    }

    /// Exempts the IDs of existing keys from the limits on lookups of unknown keys.
    pub fn recognise_ids(&self, ids: impl IntoIterator<Item = KeyId>) {
        self.seen.write().familiar.extend(ids.into_iter().map(Lookup::Id).take(MAX_KEYS));
    }

    /// A text of this hash is nothing any more: whoever shows it is a stranger again.
    pub fn forget(&self, hash: &ApiKeyHash) {
        self.seen.write().familiar.remove(&hash.into());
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
        let found = self.find_secrets(store, changes, &Lookup::from(&hash), turn).await?;
        Ok(secret_with_hash(found, &hash))
    }

    /// Returns the current and previous secrets of the key `id`, valid or not, with the caching and limits of
    /// [`Self::find`].
    pub(super) async fn find_by_id<'a>(
        &self,
        store: &Store,
        changes: u64,
        id: KeyId,
        turn: impl FnOnce() -> Result<Attempt<'a>, Refusal>,
    ) -> Result<Option<Secrets>, Refusal> {
        self.find_secrets(store, changes, &Lookup::Id(id), turn).await
    }

    async fn find_secrets<'a>(
        &self,
        store: &Store,
        changes: u64,
        lookup: &Lookup,
        turn: impl FnOnce() -> Result<Attempt<'a>, Refusal>,
    ) -> Result<Option<Secrets>, Refusal> {
        if let Some(known) = self.known(lookup, changes) {
            return Ok(Some(known));
        }
        if self.seen.read().is_familiar(lookup) {
            let found = self.look_up(store, changes, lookup, &self.again).await;
            if let Ok(None) = found {
                self.seen.write().familiar.remove(lookup);
            }
            return found;
        }
        let full = |_| Refusal::Full { what: "concurrent API key lookups" };
        let _place = self.strangers.try_acquire().map_err(full)?;
        let attempt = turn()?;
        let found = self.look_up(store, changes, lookup, &self.lookups).await;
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
        let lookup = Lookup::from(hash);
        let found = match self.known(&lookup, changes) {
            None => self.look_up(store, changes, &lookup, &self.again).await?,
            known => known,
        };
        Ok(secret_with_hash(found, hash))
    }

    fn known(&self, lookup: &Lookup, changes: u64) -> Option<Secrets> {
        let seen = self.seen.read();
        seen.keys.get(lookup).filter(|_| seen.changes == changes).cloned()
    }

    async fn look_up(
        &self,
        store: &Store,
        changes: u64,
        lookup: &Lookup,
        turns: &Semaphore,
    ) -> Result<Option<Secrets>, Refusal> {
        let _turn = turns.acquire().await;
        // Whoever had a turn before may have found it.
        if let Some(known) = self.known(lookup, changes) {
            return Ok(Some(known));
        }
        let found = match lookup {
            Lookup::Hash(hash) => {
                Vec::from_iter(store.in_time(store.presented(&ApiKeyHash::new(*hash))).await?)
            }
            Lookup::Id(id) => store.in_time(store.key_secrets(id)).await?,
        };
        if found.is_empty() {
            return Ok(None);
        }
        let found: Secrets = found.into_iter().map(Arc::new).collect();
        let mut seen = self.seen.write();
        seen.forget_before(changes);
        if seen.keys.len() >= MAX_CACHED {
            // Sessions expire without a change of any key.
            let now_ms = now_ms();
            let is_valid = |secret: &Arc<Presented>| secret.until_ms.is_none_or(|end| end > now_ms);
            seen.keys.retain(|_, secrets| secrets.iter().any(is_valid));
        }
        if seen.changes == changes && seen.keys.len() < MAX_CACHED {
            seen.keys.insert(lookup.clone(), Arc::clone(&found));
        }
        Ok(Some(found))
    }
}

impl From<&ApiKeyHash> for Lookup {
    fn from(hash: &ApiKeyHash) -> Self {
        Self::Hash(*hash.as_bytes())
    }
}

fn secret_with_hash(secrets: Option<Secrets>, hash: &ApiKeyHash) -> Option<Arc<Presented>> {
    secrets?.iter().find(|secret| secret.hash.is(hash)).cloned()
}

impl Seen {
    fn forget_before(&mut self, changes: u64) {
        if self.changes >= changes {
            return;
        }
        self.changes = changes;
        if self.familiar.len() + self.keys.len() > 2 * MAX_CACHED {
            self.familiar.clear();
        }
        self.familiar.extend(self.keys.drain().map(|(lookup, _)| lookup));
    }

    fn is_familiar(&self, lookup: &Lookup) -> bool {
        self.keys.contains_key(lookup) || self.familiar.contains(lookup)
    }
}
