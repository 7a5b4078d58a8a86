//! Lookup and caching of a blob's length, which determines how the blob is fetched.

use std::{sync::Arc, time::Duration, time::SystemTime};

use wcdn_types::{BlobId, Position};

use super::{
    Cache, Lookup,
    fill::{Fills, Obtained, Ready, Want, error::FillError},
};
use crate::{
    clients::Account,
    content::{etag, media_type::MediaType},
    entry::{Entry, Key, Level, Part, Record, cost},
};

/// Returns the cached length of a blob, either recently reported or verified, with its verification level.
pub fn cached(cache: &Cache, id: BlobId) -> Option<(u64, Level)> {
    match cache.lookup(&length_cache_key(id)) {
        Lookup::Hit(entry) => Some((entry.record().total, entry.record().level)),
        Lookup::Refused(_) | Lookup::Miss => None,
    }
}

#[doc(hidden)]
#[deprecated(note = "renamed to `cached`")]
pub fn known(cache: &Cache, id: BlobId) -> Option<(u64, Level)> {
    cached(cache, id)
}

/// Fetches the length of a blob by requesting its first byte, and returns it with its verification level.
///
/// # Errors
/// The same as [`Fills::obtain`].
pub async fn fetch(
    fills: &Fills,
    id: BlobId,
    account: &Account,
    timeout: Duration,
) -> Result<(u64, Level), Arc<FillError>> {
    match fills.obtain(length_cache_key(id), None, account, Want::Beginning, timeout).await? {
        Obtained::Hit(entry) => Ok((entry.record().total, entry.record().level)),
        Obtained::Filled { ready, .. } => match ready {
            Ready::Entry(entry, _) => Ok((entry.record().total, entry.record().level)),
            Ready::Streaming(head) => Ok((head.total, head.level)),
            Ready::Large { total, .. } => Ok((total, fills.level_of_slices())),
        },
    }
}

/// Caches the unverified length of a blob for a short time.
pub fn store(cache: &Cache, id: BlobId, total: u64, token: Position) {
    let Some(reservation) = cache.reserve(cost(0)) else { return };
    let record = Record {
        length: 0,
        total,
        media: MediaType::OCTET_STREAM,
        level: Level::Origin,
        digest: blake3::hash(&[]),
        token,
        inserted: SystemTime::now(),
    };
    let entry = Entry::new(record, etag::etag(&id), Vec::new(), reservation);
    cache.admit(length_cache_key(id), Arc::new(entry));
}

#[doc(hidden)]
#[deprecated(note = "renamed to `store`")]
pub fn note(cache: &Cache, id: BlobId, total: u64, token: Position) {
    store(cache, id, total, token)
}

fn length_cache_key(id: BlobId) -> Key {
    Key { id, part: Part::Probe }
}
