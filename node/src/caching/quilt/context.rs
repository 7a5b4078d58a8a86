//! Dependencies for reading quilts, and verification of their columns.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use tokio::sync::Semaphore;
use wcdn_walrus::{
    Encoding, SliverHashes,
    quilt::{self, Patch, QuiltIndex},
};

use crate::{
    cache::{Cache, fill::Fills},
    entry::quilt_index::QuiltLayout,
    storage_nodes::StorageNodes,
    verify::metrics::{VerificationResultLabel, VerifyMetrics},
};

/// Dependencies for reading quilts. Cheap to clone.
#[derive(Debug, Clone)]
pub struct QuiltReadContext {
    /// The network's erasure coding parameters.
    pub encoding: Encoding,
    /// Cache for quilt files.
    pub cache: Arc<Cache>,
    /// Source of whole quilts.
    pub fills: Fills,
    /// Source of columns and their hashes.
    pub storage_nodes: StorageNodes,
    /// Verification metrics.
    pub metrics: Arc<VerifyMetrics>,
    /// Concurrency limit for extraction and verification, which take memory and milliseconds of CPU time.
    pub cores: Arc<Semaphore>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `QuiltReadContext`")]
pub type Context = QuiltReadContext;

impl QuiltReadContext {
    /// Creates a concurrency limit of half the CPUs, and at least one.
    pub fn new_cpu_semaphore() -> Arc<Semaphore> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Arc::new(Semaphore::new(cores.div_ceil(2)))
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `new_cpu_semaphore`")]
    pub fn cores() -> Arc<Semaphore> {
        Self::new_cpu_semaphore()
    }

    /// Returns whether `bytes`, concatenated, match the hashes of these columns.
    pub(super) async fn verify_columns(
        &self,
        hashes: &Arc<SliverHashes>,
        columns: Range<u16>,
        bytes: Vec<Bytes>,
    ) -> bool {
        let Ok(_core) = self.cores.acquire().await else { return false };
        let hashes = Arc::clone(hashes);
        let verification =
            tokio::task::spawn_blocking(move || hashes.check_columns(columns, &bytes).is_ok());
        verification.await.unwrap_or(false)
    }

    /// Counts the result of a column verification.
    pub(super) fn record_column_verification(&self, is_match: bool) {
        let result = if is_match { "match" } else { "mismatch" };
        self.metrics.proof.record_verification("proof");
        self.metrics.verified.get_or_create(&VerificationResultLabel { result }).inc();
    }

    /// Fetches a column from its storage node and verifies it.
    pub(super) async fn fetch_column(&self, layout: &QuiltLayout, column: u16) -> Option<Bytes> {
        let hashes = layout.hashes.as_ref()?;
        let bytes = self.storage_nodes.column(&layout.id, hashes, column).await?;
        let is_valid = self.verify_columns(hashes, column..column + 1, vec![bytes.clone()]).await;
        is_valid.then_some(bytes)
    }

    async fn fetch_columns(&self, layout: &QuiltLayout, columns: Range<u16>) -> Option<Vec<Bytes>> {
        let mut all = Vec::with_capacity(columns.len());
        for column in columns {
            all.push(self.fetch_column(layout, column).await?);
        }
        Some(all)
    }

    /// Reads the index from verified columns fetched from storage nodes.
    pub(super) async fn index_from_storage_nodes(
        &self,
        layout: &QuiltLayout,
    ) -> Option<QuiltIndex> {
        let first = self.fetch_column(layout, 0).await?;
        let count = quilt::columns_of_index(layout.shape, &first).ok()?;
        let mut columns = vec![first];
        columns.extend(self.fetch_columns(layout, 1..count).await?);
        QuiltIndex::read_columns(self.encoding, layout.shape, &columns).ok()
    }

    /// Reads a file from verified columns fetched from storage nodes.
    pub(super) async fn file_from_storage_nodes(
        &self,
        layout: &QuiltLayout,
        columns: Range<u16>,
    ) -> Option<Patch> {
        let bytes = columns.len() as u64 * layout.shape.column_len() as u64;
        let _reservation = self.cache.reserve(bytes)?;
        let count = columns.end - columns.start;
        let columns = self.fetch_columns(layout, columns).await?;
        quilt::read_columns(layout.shape, &columns, count).ok()
    }
}
