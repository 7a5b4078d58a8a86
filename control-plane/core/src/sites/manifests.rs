//! Loading manifests, and sending them to edges.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::future::join_all;
use moka::{policy::EvictionPolicy, sync::Cache};
use prost::Message as _;
use tokio::{
    sync::{Mutex, OnceCell, mpsc},
    task::spawn_blocking,
};
use tokio_stream::wrappers::ReceiverStream;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::{
    pb::edge::v1::{GetManifestResponse, SyncManifestsRequest, SyncManifestsResponse},
    site::manifest_delta::{ChunkedManifest, DeltaEncoder, MAX_BATCH},
};
use wcdn_store::{Store, StoreError, walrus_sites::model::MANIFEST_ID_PREFIX};

use crate::{lifecycle::Lifecycle, refusal::Refusal, walrus_sites::manifest_pages};

/// How long a built manifest is kept. All edges request it during a deploy, before it is stored.
const CACHE_TTL: Duration = Duration::from_secs(10);

const CACHE_BYTES: u64 = 48 << 20;

/// Estimated memory for a cache entry without its manifest.
const ENTRY_BYTES: usize = 1 << 10;

/// Manifests that one request builds at the same time. A rollback needs two.
const CONCURRENT_BUILDS: usize = 2;

const QUEUED_MESSAGES: usize = 4;

/// Files in one page. With the longest paths, a page stays below 1 MiB.
const PAGE_FILES: usize = 500;

type CacheEntry = Arc<OnceCell<Arc<BuiltManifest>>>;

#[derive(Debug)]
struct BuiltManifest {
    encoded: ChunkedManifest,
    /// The pages that older edges are reading. During an upgrade, all edges read them at once.
    pages: Mutex<Option<Weak<[GetManifestResponse]>>>,
}

/// Recently built manifests. Concurrent requests for one share its database query. Clones share the cache.
#[derive(Debug, Clone)]
pub struct ManifestCache(Cache<String, CacheEntry>);

impl ManifestCache {
    pub(super) fn new() -> Self {
        let cache = Cache::builder()
            .max_capacity(CACHE_BYTES)
            .weigher(|_: &String, entry: &CacheEntry| {
                let bytes = entry.get().map_or(0, |manifest| manifest.encoded.bytes().len());
                u32::try_from(ENTRY_BYTES + bytes).unwrap_or(u32::MAX)
            })
            .eviction_policy(EvictionPolicy::lru())
            .time_to_live(CACHE_TTL);
        Self(cache.build())
    }

    /// Streams the parts of the requested manifests that the edge lacks.
    ///
    /// # Errors
    /// [`Refusal::Invalid`]. The failure of one manifest is a message in the stream.
    pub fn sync(
        &self,
        store: &Store,
        lifecycle: &Lifecycle,
        request: SyncManifestsRequest,
    ) -> Result<ReceiverStream<SyncManifestsResponse>, Refusal> {
        if request.manifests.len() > MAX_BATCH {
            let problem = format!("must contain at most {MAX_BATCH} IDs");
            return Err(Refusal::invalid("manifests", problem));
        }
        // A slow edge stops the polling of its stream. In a task, a query still finishes and frees its connection.
        let (sender, receiver) = mpsc::channel(QUEUED_MESSAGES);
        let sending = Box::pin(self.clone().send(store.clone(), request, sender));
        lifecycle.tasks.spawn(lifecycle.end_streams.clone().run_until_cancelled_owned(sending));
        Ok(ReceiverStream::new(receiver))
    }

    /// Returns the pages of a manifest, for edges that predate [`Self::sync`].
    ///
    /// # Errors
    /// [`Refusal::NoDeploy`], and database errors.
    pub(super) async fn pages(
        &self,
        store: &Store,
        id: &str,
    ) -> Result<Arc<[GetManifestResponse]>, Refusal> {
        let manifest = self.get(store, id).await?;
        let mut shared = manifest.pages.lock().await;
        if let Some(pages) = shared.as_ref().and_then(Weak::upgrade) {
            return Ok(pages);
        }
        let pages: Arc<[GetManifestResponse]> = paginate(&manifest.encoded)?.into();
        *shared = Some(Arc::downgrade(&pages));
        Ok(pages)
    }

    async fn send(
        self,
        store: Store,
        request: SyncManifestsRequest,
        sender: mpsc::Sender<SyncManifestsResponse>,
    ) {
        let mut encoder = DeltaEncoder::new(&request);
        for ids in request.manifests.chunks(CONCURRENT_BUILDS) {
            let builds: Vec<_> = ids.iter().map(|id| self.get(&store, id)).collect();
            let results = join_all(builds).await;
            for (id, result) in ids.iter().zip(results) {
                let messages = match result {
                    Ok(manifest) => encoder.encode(id, &manifest.encoded),
                    Err(refusal) => vec![SyncManifestsResponse {
                        manifest: id.clone(),
                        error: refusal.message(),
                        ..Default::default()
                    }],
                };
                for message in messages {
                    if sender.send(message).await.is_err() {
                        return;
                    }
                }
            }
        }
    }

    async fn get(&self, store: &Store, id: &str) -> Result<Arc<BuiltManifest>, Refusal> {
        let unknown = || Refusal::NoDeploy { deploy: id.chars().take(80).collect() };
        if id.len() > 64 || id.contains('\0') {
            return Err(unknown());
        }
        let build = || async {
            let encoded = load(store, id).await?.ok_or_else(unknown)?;
            let manifest = Arc::new(BuiltManifest { encoded, pages: Mutex::default() });
            // The cache weighs an entry only when it is inserted.
            self.0.insert(id.to_owned(), Arc::new(OnceCell::from(Arc::clone(&manifest))));
            Ok::<_, Refusal>(manifest)
        };
        let entry = self.0.get_with_by_ref(id, Arc::default);
        entry.get_or_try_init(build).await.cloned()
    }
}

fn paginate(manifest: &ChunkedManifest) -> Result<Vec<GetManifestResponse>, StoreError> {
    let mut first = GetManifestResponse::decode(manifest.bytes().clone())
        .map_err(|_| StoreError::Damaged { what: "manifest" })?;
    if let Some(site) = first.walrus_site.take() {
        return Ok(manifest_pages(site));
    }
    let mut remaining = std::mem::take(&mut first.files).into_iter().peekable();
    let mut pages = vec![first];
    while remaining.peek().is_some() {
        let files = remaining.by_ref().take(PAGE_FILES).collect();
        pages.push(GetManifestResponse { files, ..Default::default() });
    }
    Ok(pages)
}

/// Returns the queue in which a deploy's manifest is read.
pub(super) async fn edge_turn(store: &Store, id: &str) -> Result<OwnerKey, StoreError> {
    // The inverted key is a second queue, so that edges do not wait behind the owner's own requests.
    Ok(OwnerKey(!store.in_time(store.for_edges().manifest_owner(id)).await?.0))
}

/// Reads the stored copy of a manifest, or builds the manifest if it has no current copy.
async fn load(store: &Store, id: &str) -> Result<Option<ChunkedManifest>, StoreError> {
    if id.starts_with(MANIFEST_ID_PREFIX) {
        let query = store.in_time(store.walrus_site_manifest(id));
        let Some(site) = store.in_turn(OwnerKey::NONE, query).await? else { return Ok(None) };
        let wire = GetManifestResponse { walrus_site: Some(site), ..Default::default() };
        return split(move || Some(wire.encode_to_vec())).await;
    }
    let turn = edge_turn(store, id).await?;
    if let Some(stored) = store.in_turn(turn, store.in_time(store.stored_manifest(id))).await?
        && let Some(manifest) = split(move || stored.decompress()).await?
    {
        return Ok(Some(manifest));
    }
    let built = store.in_turn(turn, store.in_time(store.manifest(id))).await?;
    split(move || Some(built?.into_wire().encode_to_vec())).await
}

/// Runs `encode` on a blocking thread, and splits its result into chunks.
async fn split(
    encode: impl FnOnce() -> Option<Vec<u8>> + Send + 'static,
) -> Result<Option<ChunkedManifest>, StoreError> {
    let task = spawn_blocking(move || encode().map(|bytes| ChunkedManifest::new(bytes.into())));
    task.await.map_err(|_| StoreError::Damaged { what: "manifest" })
}
