//! Tells quilts from other blobs by their content, and caches their indexes.

use std::{sync::Arc, time::Duration};

use moka::sync::Cache;
use tokio::sync::OnceCell;
use wcdn_proto::{BlobId, ContentId};
use wcdn_walrus::{
    Encoding,
    quilt::{self, QuiltIndex, QuiltPatch, Shape},
};

use super::presence::{ContentPresenceProber, ProbeFailure};
use crate::refusal::Refusal;

/// The result of inspecting a blob.
pub(super) enum BlobKind {
    Plain { bytes: u64 },
    Quilt(Arc<QuiltIndex>),
}

/// Recognizes quilts. A list that spans many requests fetches the index of each quilt once.
pub(super) struct QuiltInspector {
    encoding: Encoding,
    indexes: Cache<BlobId, CacheEntry>,
}

/// An index, which concurrent rows wait for. They also share a failure, so that they do not retry one after another.
type CacheEntry = Arc<OnceCell<Result<Arc<QuiltIndex>, ProbeFailure>>>;

/// Enough for the indexes of about 200,000 files.
const CACHE_BYTES: u64 = 32 << 20;
const CACHE_IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Approximate memory of a cache entry, a file or a tag, without its text.
const OVERHEAD_BYTES: usize = 128;

impl QuiltInspector {
    pub(super) fn new(encoding: Encoding) -> Self {
        let indexes = Cache::builder()
            .max_capacity(CACHE_BYTES)
            .weigher(|_: &BlobId, entry: &CacheEntry| estimate_memory(entry))
            .time_to_idle(CACHE_IDLE_TIMEOUT)
            .build();
        Self { encoding, indexes }
    }

    /// Returns false if the length alone shows that a blob is not a quilt, as it does for nearly all others.
    pub(super) fn has_quilt_length(&self, bytes: u64) -> bool {
        Shape::of(self.encoding, bytes).is_ok()
    }

    /// Returns a quilt's index, or the length of any other blob. `known_bytes` saves the request for that length.
    ///
    /// # Errors
    /// [`Refusal::NoContent`]; [`Refusal::NoSource`], also for a blob that looks like a quilt if no source can read its index.
    pub(super) async fn inspect(
        &self,
        sources: &ContentPresenceProber,
        blob: BlobId,
        known_bytes: Option<u64>,
    ) -> Result<BlobKind, Refusal> {
        let content = ContentId::Blob(blob);
        let refusal = |failure: ProbeFailure| failure.into_refusal(content);
        // A pending entry proves nothing: a forged patch ID can name any blob as its quilt.
        if let Some(Ok(index)) = self.indexes.get(&blob).and_then(|entry| entry.get().cloned()) {
            return Ok(BlobKind::Quilt(index));
        }
        let bytes = match known_bytes {
            Some(bytes) => bytes,
            None => sources.length(content).await.map_err(refusal)?,
        };
        // An aggregator returns 500 for the index of a plain blob, as it does for its own failures.
        if !self.has_quilt_length(bytes)
            || sources.first_byte(blob, bytes).await.map_err(refusal)? != quilt::VERSION
        {
            return Ok(BlobKind::Plain { bytes });
        }
        match self.index(sources, blob).await {
            Ok(index) => Ok(BlobKind::Quilt(index)),
            Err(ProbeFailure::NotAQuilt) => Ok(BlobKind::Plain { bytes }),
            Err(failure) => Err(refusal(failure)),
        }
    }

    /// Returns the index of a blob that is known to be a quilt.
    pub(super) async fn index(
        &self,
        sources: &ContentPresenceProber,
        quilt: BlobId,
    ) -> Result<Arc<QuiltIndex>, ProbeFailure> {
        let entry = self.indexes.get_with(quilt, CacheEntry::default);
        let encoding = self.encoding;
        let fetch = move || async move { sources.quilt_index(encoding, quilt).await.map(Arc::new) };
        let index = entry.get_or_init(fetch).await.clone();
        match index {
            // Inserting the entry again updates its weight.
            Ok(_) => self.indexes.insert(quilt, entry),
            Err(_) => self.indexes.invalidate(&quilt),
        }
        index
    }
}

fn estimate_memory(entry: &CacheEntry) -> u32 {
    let Some(Ok(index)) = entry.get() else { return 1 };
    let file_bytes = |file: &QuiltPatch| {
        let tags = file.tags.iter().map(|(key, value)| OVERHEAD_BYTES + key.len() + value.len());
        OVERHEAD_BYTES + file.identifier.len() + tags.sum::<usize>()
    };
    let bytes: usize = index.patches().iter().map(file_bytes).sum();
    u32::try_from(OVERHEAD_BYTES + bytes).unwrap_or(u32::MAX)
}
