//! Streaming verification of a large body. Each row is verified before readers receive it.
//!
//! Rows are verified in blocks: one row, or as many short rows as make up [`MIN_BLOCK_BYTES`]. Blocks are counted from
//! the start of the body, so all sources of a body produce the same blocks.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_walrus::{BodyError, SliverHashes};

use super::{
    body::{Stop, Trouble},
    error::FillError,
    slicing::Slicer,
    task::Task,
    upstream::Download,
};
use crate::{
    entry::Part, origin::attempt::AttemptError, overload::ShedReason, storage_nodes::PendingHashes,
};

/// Hashes that verify a body, and the block that is being received from one source.
pub(super) struct RowVerifier {
    pub(super) hashes: Arc<SliverHashes>,
    /// Position of the body in the blob.
    body: Range<u64>,
    /// Offset of the current block in the body.
    start: u64,
    unverified: Slicer,
}

/// A verified block.
pub(super) struct Block {
    /// Offset in the body.
    pub(super) start: u64,
    pub(super) pieces: Vec<Bytes>,
}

/// A download that is read one verified block at a time.
pub(super) struct BlockReader {
    download: Download,
    verifier: RowVerifier,
    /// Received bytes that belong to later blocks.
    buffered: Bytes,
}

/// Minimum bytes to verify at once.
const MIN_BLOCK_BYTES: u64 = 256 << 10;

impl RowVerifier {
    /// Creates a verifier for `body`, a range of the blob that starts at a row.
    pub(super) fn new(hashes: Arc<SliverHashes>, body: Range<u64>) -> Self {
        Self { hashes, body, start: 0, unverified: Slicer::new(0..0) }.starting_at(0)
    }

    /// Returns a verifier for another source of the same body, which starts at the block that holds `offset`.
    pub(super) fn starting_at(&self, offset: u64) -> Self {
        let block = self.block_at(offset);
        let (hashes, body) = (Arc::clone(&self.hashes), self.body.clone());
        Self { hashes, body, start: block.start, unverified: Slicer::new(block) }
    }

    pub(super) fn block_len(&self) -> u64 {
        MIN_BLOCK_BYTES.next_multiple_of(self.hashes.row_len() as u64)
    }

    /// Returns the range in the body of the block that holds `offset`.
    pub(super) fn block_at(&self, offset: u64) -> Range<u64> {
        let (start, length) = (offset - offset % self.block_len(), self.body.end - self.body.start);
        start.min(length)..(start + self.block_len()).min(length)
    }

    /// Converts a range of the body to a range of the blob.
    pub(super) fn in_blob(&self, range: &Range<u64>) -> Range<u64> {
        self.body.start + range.start..self.body.start + range.end
    }

    /// Consumes `bytes` up to the end of the current block, and returns the block if it is complete.
    ///
    /// # Errors
    /// [`Trouble::Lied`] if a row is corrupt, or the source sends more than the body.
    pub(super) async fn push(
        &mut self,
        task: &Task,
        bytes: &mut Bytes,
    ) -> Result<Option<Block>, Trouble> {
        if self.unverified.remaining() == 0 {
            return Err(Trouble::Lied);
        }
        self.unverified.extend(&bytes.split_to(self.unverified.remaining().min(bytes.len())));
        if self.unverified.remaining() > 0 {
            return Ok(None);
        }
        let (block, pieces) = (self.block_at(self.start), self.unverified.take_complete_slices());
        let (hashes, range) = (Arc::clone(&self.hashes), self.in_blob(&block));
        match task.shared.verifier.rows(task.fill.key.id, hashes, range, pieces.clone()).await {
            Some(true) => {
                *self = self.starting_at(block.start + self.block_len());
                Ok(Some(Block { start: block.start, pieces }))
            }
            Some(false) => Err(Trouble::Lied),
            None => Err(FillError::Shed(ShedReason::Verify).into()),
        }
    }
}

impl BlockReader {
    /// Wraps a download whose first byte is at the position of `verifier`.
    pub(super) fn new(download: Download, verifier: RowVerifier) -> Self {
        Self { download, verifier, buffered: Bytes::new() }
    }

    /// Returns the offset of the next block in the body.
    pub(super) fn position(&self) -> u64 {
        self.verifier.start
    }

    /// Receives and verifies the next block.
    ///
    /// # Errors
    /// If the source fails or ends, or a row is corrupt.
    pub(super) async fn next_block(&mut self, task: &Task) -> Result<Block, Trouble> {
        loop {
            if self.buffered.is_empty() {
                let short =
                    BodyError::Short { received: self.position(), length: self.download.total() };
                let piece = task.piece(&mut self.download).await?;
                self.buffered = piece.ok_or(AttemptError::from(short))?;
            }
            if let Some(block) = self.verifier.push(task, &mut self.buffered).await? {
                return Ok(block);
            }
        }
    }

    /// Reads the end of a complete response, which makes its connection reusable.
    pub(super) async fn finish(mut self, task: &Task) {
        let _end = task.piece(&mut self.download).await;
    }
}

impl Task {
    /// Returns the hashes for streaming verification of a blob of `total` bytes. A slice waits for them. A whole blob is
    /// verified at its end instead if they are late, or if it is small.
    ///
    /// # Errors
    /// [`Trouble::Lied`] if `total` is not the blob's length.
    pub(super) async fn hashes_for_streaming(
        &self,
        total: u64,
    ) -> Result<Option<Arc<SliverHashes>>, Trouble> {
        let limits = &self.shared.limits;
        let pending = self.coming();
        let hashes = match (self.fill.key.part, pending) {
            (Part::Slice(_), _) if limits.checks => {
                Some(self.hashes_for_slices().await.ok_or(Trouble::Stop(Stop::NoHashes))?)
            }
            (Part::Whole, Some(pending)) if total > limits.hold => {
                pending.wait_until_overdue(limits.hash_wait).await
            }
            (Part::Whole | Part::Probe, _) if total > limits.whole => {
                pending.and_then(PendingHashes::now)
            }
            _ => None,
        };
        match hashes {
            // `/byte-range` does not state the length, so a slice's wrong length came from its requester.
            Some(hashes)
                if hashes.length() != total
                    && self.slice().is_some()
                    && self.total == Some(total) =>
            {
                Err(FillError::OTHER_LENGTH.into())
            }
            Some(hashes) if hashes.length() != total => Err(Trouble::Lied),
            hashes => Ok(hashes),
        }
    }
}
