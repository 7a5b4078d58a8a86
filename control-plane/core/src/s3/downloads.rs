//! The connection pool and the cache that all reads of objects share.

use std::{sync::Arc, time::Duration};

use blake3::Hash;
use moka::sync::Cache;
use tokio::sync::{OnceCell, Semaphore};
use wcdn_walrus::{HttpClient, HttpOptions};

/// Number of objects whose block hashes are cached. Those of the largest blob take 416 KiB.
const MAX_CACHED_OBJECTS: u64 = 128;

/// Number of objects that are read at once to compute their block hashes.
const MAX_HASHING_READS: usize = 8;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The hash of each 1 MiB block of an object.
pub(super) type BlockHashes = Arc<[Hash]>;

/// State that all reads share. Clones share it.
#[derive(Debug, Clone)]
pub struct Downloads {
    /// The client for edges, which may have private addresses.
    pub(super) http: HttpClient,
    /// By the object's digest.
    pub(super) block_hashes: Cache<[u8; 32], Arc<OnceCell<BlockHashes>>>,
    pub(super) hashing_slots: Arc<Semaphore>,
}

impl Default for Downloads {
    fn default() -> Self {
        let options = HttpOptions { connect_timeout: CONNECT_TIMEOUT, ..HttpOptions::default() };
        Self {
            http: HttpClient::new(options),
            block_hashes: Cache::new(MAX_CACHED_OBJECTS),
            hashing_slots: Arc::new(Semaphore::new(MAX_HASHING_READS)),
        }
    }
}
