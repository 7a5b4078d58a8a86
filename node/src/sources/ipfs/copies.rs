//! Mapping between CIDs and Walrus blob IDs, which control planes know for content uploaded through them.
//!
//! Lookups are a last resort for failing requests, so the timeout is short and results are shared between requests.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use moka::sync::Cache;
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};
use wcdn_ipfs::Cid;
use wcdn_types::{
    BlobId,
    pb::edge::v1::{FindCopyRequest, FindCopyResponse, find_copy_request::Content},
};

use super::id;
use crate::single_flight::SingleFlight;

/// Cache of copy lookups, and the queue of pending ones.
#[derive(Debug)]
pub(crate) struct WalrusIpfsCopyResolver {
    /// Whether a control plane is configured.
    has_control_plane: bool,
    /// Results by requested ID. `None` if there is no copy or no control plane responded.
    cache: Cache<BlobId, Option<BlobCidMapping>>,
    single_flight: SingleFlight<BlobId>,
    sender: mpsc::Sender<BlobCidLookup>,
    /// Receiving end of the queue, until the lookup task takes it.
    receiver: Mutex<Option<mpsc::Receiver<BlobCidLookup>>>,
}

/// The blob ID and CID of the same content.
#[derive(Debug, Clone)]
pub(crate) struct BlobCidMapping {
    pub(crate) blob: BlobId,
    pub(crate) cid: Cid,
    /// Length in bytes.
    pub(crate) length: u64,
}

#[derive(Debug)]
struct BlobCidLookup {
    request: FindCopyRequest,
    reply: oneshot::Sender<Option<BlobCidMapping>>,
}

/// Timeout for a lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum lookups in flight, and maximum distinct IDs awaited at once.
const MAX_LOOKUPS_IN_FLIGHT: usize = 64;
const MAX_PENDING_IDS: usize = 1_024;

/// TTL and capacity of the cache. The TTL is short because an upload gets its second ID within seconds.
const MAPPING_TTL: Duration = Duration::from_secs(30);
const MAX_CACHED_MAPPINGS: u64 = 16_384;

impl WalrusIpfsCopyResolver {
    pub(super) fn new(has_control_plane: bool) -> Self {
        let (sender, receiver) = mpsc::channel(MAX_LOOKUPS_IN_FLIGHT);
        let cache =
            Cache::builder().max_capacity(MAX_CACHED_MAPPINGS).time_to_live(MAPPING_TTL).build();
        let single_flight = SingleFlight::new(MAX_PENDING_IDS);
        Self {
            has_control_plane,
            cache,
            single_flight,
            sender,
            receiver: Mutex::new(Some(receiver)),
        }
    }

    /// Returns whether a cached lookup shows that Walrus has a copy of this file.
    pub(crate) fn is_on_walrus(&self, cid: &Cid) -> bool {
        self.cache.get(&id(cid)).flatten().is_some()
    }

    /// Looks up the IPFS copy of a blob.
    pub(crate) async fn find_ipfs_copy(&self, blob: &BlobId) -> Option<BlobCidMapping> {
        let found =
            self.find_mapping(*blob, Content::Blob(blob.as_bytes().to_vec().into())).await?;
        (found.blob == *blob).then_some(found)
    }

    /// Looks up the Walrus copy of an IPFS file.
    pub(crate) async fn find_walrus_copy(&self, cid: &Cid) -> Option<BlobCidMapping> {
        let found = self.find_mapping(id(cid), Content::Cid(cid.to_bytes().into())).await?;
        (found.cid == *cid).then_some(found)
    }

    async fn find_mapping(&self, key: BlobId, content: Content) -> Option<BlobCidMapping> {
        if !self.has_control_plane {
            return None;
        }
        if let Some(cached) = self.cache.get(&key) {
            return cached;
        }
        let _guard = self.single_flight.acquire(key, LOOKUP_TIMEOUT).await?;
        if let Some(cached) = self.cache.get(&key) {
            return cached;
        }
        let (reply, reply_rx) = oneshot::channel();
        let request = FindCopyRequest { content: Some(content) };
        self.sender.try_send(BlobCidLookup { request, reply }).ok()?;
        // Cache timeouts too, so that other requests do not wait again.
        let found = timeout(LOOKUP_TIMEOUT, reply_rx).await.ok().and_then(Result::ok).flatten();
        self.cache.insert(key, found.clone());
        found
    }

    /// Serves queued lookups with `find`, which queries a control plane. Returns only if another task is already
    /// serving them.
    pub(crate) async fn serve_lookups<F>(&self, find: impl Fn(FindCopyRequest) -> F)
    where
        F: Future<Output = Option<FindCopyResponse>>,
    {
        let Some(mut lookups) = self.receiver.lock().take() else { return };
        let mut in_flight = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(BlobCidLookup { request, reply }) = lookups.recv(), if in_flight.len() < MAX_LOOKUPS_IN_FLIGHT => {
                    let lookup = timeout(LOOKUP_TIMEOUT, find(request));
                    in_flight.push(async move {
                        let found = lookup.await.ok().flatten().and_then(BlobCidMapping::from_response);
                        // The requester may be gone.
                        drop(reply.send(found));
                    });
                }
                Some(()) = in_flight.next() => {}
                else => return,
            }
        }
    }
}

impl BlobCidMapping {
    fn from_response(response: FindCopyResponse) -> Option<Self> {
        let blob = BlobId::try_from(&response.blob[..]).ok()?;
        let cid = Cid::try_from(&response.cid[..]).ok()?;
        Some(Self { blob, cid, length: response.length })
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::ready,
        sync::atomic::{AtomicU32, Ordering::Relaxed},
    };

    use super::*;

    const BLOB: BlobId = BlobId::from_bytes([7; 32]);

    fn cid() -> Cid {
        "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq".parse().unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn lookup_results_are_cached_and_shared() {
        let (copies, asked) = (WalrusIpfsCopyResolver::new(true), AtomicU32::new(0));
        let find = |question: FindCopyRequest| {
            asked.fetch_add(1, Relaxed);
            let is_known = question.content == Some(Content::Cid(cid().to_bytes().into()));
            let blob = BLOB.as_bytes().to_vec().into();
            let told = FindCopyResponse { blob, cid: cid().to_bytes().into(), length: 5 };
            ready(is_known.then_some(told))
        };
        let asking = async {
            assert_eq!(copies.find_walrus_copy(&cid()).await.unwrap().blob, BLOB);
            assert_eq!(copies.find_walrus_copy(&cid()).await.unwrap().length, 5);
            assert!(
                copies.find_ipfs_copy(&BLOB).await.is_none()
                    && copies.find_ipfs_copy(&BLOB).await.is_none()
            );
        };
        tokio::select! {
            () = copies.serve_lookups(find) => panic!("it goes on"),
            () = asking => {}
        }
        assert_eq!(asked.load(Relaxed), 2);
        assert!(copies.is_on_walrus(&cid()));
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_lookups_wait_for_at_most_one_timeout() {
        let (copies, began) = (WalrusIpfsCopyResolver::new(true), tokio::time::Instant::now());
        let cid = cid();
        let all = tokio::join!(copies.find_walrus_copy(&cid), copies.find_walrus_copy(&cid));
        assert!(all.0.is_none() && all.1.is_none() && began.elapsed() < 2 * LOOKUP_TIMEOUT);
        let began = tokio::time::Instant::now();
        assert!(copies.find_walrus_copy(&cid).await.is_none() && !copies.is_on_walrus(&cid));
        assert!(WalrusIpfsCopyResolver::new(false).find_walrus_copy(&cid).await.is_none());
        assert!(began.elapsed().is_zero());
    }
}
