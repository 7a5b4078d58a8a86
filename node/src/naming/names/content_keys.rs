//! The keys of versions with server-side encryption. They come only from control planes, and stay only in memory.

use std::{collections::HashMap, fmt, sync::Arc};

use parking_lot::Mutex;
use wcdn_crypto::{age::PayloadKey, content::KeyTransport};
use wcdn_types::{ContentId, NameKey, Position, pb::edge::v1::SealedContentKey};

use super::{LookupResponse, NameCache};

/// A content key, and the cached data that must be dropped with it.
pub(crate) struct DecryptionKey {
    pub(crate) payload: Arc<PayloadKey>,
    /// The position of the lookup that returned the key.
    pub(super) at: Position,
    /// `None` once the key is discarded.
    cleanups: Mutex<Option<HashMap<DecryptedData, Cleanup>>>,
}

/// Cached data that was decrypted with a key.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) enum DecryptedData {
    /// A file's plain text.
    Body(ContentId),
    /// A resized image, by its source and its variant number.
    Resized(ContentId, u16),
    /// A website's parsed rules, by their cache key.
    Rules([Option<(ContentId, bool)>; 2]),
}

/// The reason that a lookup returned no usable key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ContentKeyError {
    /// The last version that used the key was deleted.
    Destroyed,
    /// The control plane's master key is missing or wrong.
    MasterKeyUnavailable,
    /// The key was sealed with a cluster key that this edge does not have.
    ClusterKeyMismatch,
}

type Cleanup = Box<dyn FnOnce() + Send>;

impl DecryptionKey {
    /// Registers the removal of data that has just been cached. Runs it immediately if the key is already discarded.
    pub(crate) fn on_discard(&self, data: DecryptedData, remove: impl FnOnce() + Send + 'static) {
        match &mut *self.cleanups.lock() {
            Some(cleanups) => drop(cleanups.insert(data, Box::new(remove))),
            None => remove(),
        }
    }

    fn discard(&self) {
        let mut cleanups = self.cleanups.lock();
        for remove in cleanups.take().into_iter().flat_map(HashMap::into_values) {
            remove();
        }
    }
}

/// No event can find an evicted key, so its data must not outlive it.
impl Drop for DecryptionKey {
    fn drop(&mut self) {
        self.discard();
    }
}

impl fmt::Debug for DecryptionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DecryptionKey").finish_non_exhaustive()
    }
}

impl NameCache {
    /// Opens a key from a lookup result at the position `at`.
    pub(super) fn open_content_key(
        &self,
        key: &SealedContentKey,
        at: Position,
    ) -> Result<Arc<DecryptionKey>, ContentKeyError> {
        if key.sealed.is_empty() {
            return Err(ContentKeyError::MasterKeyUnavailable);
        }
        let open = |transport: &KeyTransport| transport.open(&key.key_id, &key.sealed);
        let payload = self
            .key_transport
            .as_ref()
            .and_then(open)
            .ok_or(ContentKeyError::ClusterKeyMismatch)?;
        let cleanups = Mutex::new(Some(HashMap::new()));
        Ok(Arc::new(DecryptionKey { payload, at, cleanups }))
    }

    /// Caches the keys in a lookup result, except those that an event has dropped since.
    pub(super) fn cache_content_keys(&self, response: &LookupResponse) {
        let at = response.at;
        for sealed in &response.content_keys {
            let Ok(key) = self.open_content_key(sealed, at) else { continue };
            let name = NameKey::of_content_key(&sealed.key_id);
            // The check runs under the table's lock, and an event sets its watermark before it removes a key.
            self.content_keys.insert_if(name, key, |existing| {
                existing.is_none_or(|it| it.at < self.fresh_from())
                    && at >= self.fresh_from()
                    && self.files.is_unchanged_since(&name, at)
            });
        }
    }

    /// Returns whether a lookup result contains a key that was not cached.
    pub(super) fn contains_uncached_key(&self, response: &LookupResponse) -> bool {
        let mut keys = response.content_keys.iter().filter(|key| !key.sealed.is_empty());
        keys.any(|key| self.content_keys.find(&NameKey::of_content_key(&key.key_id)).is_none())
    }

    /// Drops the key that an event names, if there is one. The event's watermark must already be set.
    pub(super) fn discard_content_key(&self, name: &NameKey) {
        if let Some(key) = self.content_keys.find(name) {
            self.content_keys.remove(name);
            key.discard();
        }
    }

    pub(super) fn discard_all_content_keys(&self) {
        self.content_keys.remove_if(|_, key| {
            key.discard();
            true
        });
    }
}
