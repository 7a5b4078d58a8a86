//! Verified reads of an object. A read that returned wrong bytes never ends successfully.
//!
//! | Read | Verification |
//! |---|---|
//! | Any part of an object of one block | The digest, before the first byte |
//! | A whole larger object | The digest, before the last chunk |
//! | A range from the spool, or from an edge that verifies it | None here |
//! | Any other range | Each block's hash. The hashes come from one complete read that matched the digest, and are cached |
//!
//! Imported content has no digest, so it is read only from edges that verify it.

use std::{ops::Range, sync::Arc};

use blake3::Hasher;
use bytes::{Bytes, BytesMut};
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use wcdn_proto::{ContentId, RemovalTarget, pb::admin::v1::VersionState};
use wcdn_store::{files::model::Version, s3::model::ObjectContent};

use super::source::{ReadError, SourceReader};
use crate::s3::{
    api::S3Api,
    downloads::BlockHashes,
    error::{S3Code, S3Result},
};

const BLOCK_BYTES: u64 = 1 << 20;

/// Starts reading a range that is not empty and ends within the object. Waits for the first chunk, so that most errors
/// can still be reported with a status.
pub(super) async fn start(
    s3: &S3Api,
    content: &ObjectContent,
    range: Range<u64>,
) -> S3Result<BoxStream<'static, S3Result<Bytes>>> {
    let download = Box::new(Download::new(s3, content, range));
    check_pending_not_blocked(s3, &content.version).await?;
    let mut chunks = stream::try_unfold(download, |mut download| async move {
        Ok(download.next_chunk().await?.map(|chunk| (chunk, download)))
    })
    .boxed();
    let first = chunks.try_next().await?;
    Ok(stream::iter(first.map(Ok)).chain(chunks).boxed())
}

pub(super) const BLOCKED_MESSAGE: &str = "the operator has blocked this object's content";

/// Rejects an upload that has the bytes of a blocked blob. Its own IDs are blocked only when it is certified.
async fn check_pending_not_blocked(s3: &S3Api, version: &Version) -> S3Result<()> {
    let (store, has_blocks) =
        (&s3.records.store, !s3.records.log.state().read().blocks().is_empty());
    if has_blocks
        && version.stored.state != VersionState::Certified
        && let Some(cid) = &version.cid
        && store.in_time(store.matches_blocked_blob(cid)).await?
    {
        return Err(S3Code::AccessDenied.error(BLOCKED_MESSAGE));
    }
    Ok(())
}

/// Rejects content that is blocked under any of its IDs, or whose quilt is blocked.
pub(super) fn check_not_blocked(s3: &S3Api, version: &Version) -> S3Result<()> {
    let state = s3.records.log.state().read();
    let blocks = state.blocks();
    if blocks.is_empty() {
        return Ok(());
    }
    let stored = version.stored.content;
    let ids = [
        Some(ContentId::Blob(version.blob)),
        stored,
        stored.map(|content| ContentId::Blob(content.blob())),
        version.cid.clone().map(|cid| RemovalTarget::Ipfs(cid).id()),
    ];
    match ids.iter().flatten().any(|id| blocks.contains(id)) {
        true => Err(S3Code::AccessDenied.error(BLOCKED_MESSAGE)),
        false => Ok(()),
    }
}

struct Download {
    s3: S3Api,
    content: ObjectContent,
    range: Range<u64>,
    reader: SourceReader,
    verification: Verification,
    /// Offset of the next byte from `reader`.
    offset: u64,
    returned: ReturnedBytes,
}

enum Verification {
    /// The digest, and the hash of the bytes so far.
    Digest([u8; 32], Box<Hasher>),
    Blocks(BlockHashes),
    TrustedSource,
}

impl Download {
    fn new(s3: &S3Api, content: &ObjectContent, range: Range<u64>) -> Self {
        let Version { size, digest, .. } = content.version;
        let (verification, span) = match digest {
            Some(digest) if size <= BLOCK_BYTES => {
                (Verification::Blocks(Arc::new([digest.into()])), 0..size)
            }
            Some(digest) if range == (0..size) => {
                (Verification::Digest(digest, Box::default()), 0..size)
            }
            _ => (Verification::TrustedSource, range.clone()),
        };
        let mut reader = SourceReader::new(s3, content, span.clone());
        reader.needs_trusted_source = matches!(verification, Verification::TrustedSource);
        Self {
            s3: s3.clone(),
            content: content.clone(),
            returned: ReturnedBytes::new(range.start, reader.needs_trusted_source),
            range,
            reader,
            verification,
            offset: span.start,
        }
    }

    async fn next_chunk(&mut self) -> S3Result<Option<Bytes>> {
        while self.offset < self.range.end {
            check_not_blocked(&self.s3, &self.content.version)?;
            let chunk = match (self.read_verified().await, self.content.version.digest) {
                (Ok(chunk), _) => chunk,
                (Err(ReadError::Aborted), _) => {
                    self.offset = self.returned.begin_replay();
                    self.reader.rewind(self.offset);
                    continue;
                }
                (Err(ReadError::Exhausted), Some(digest)) if self.reader.needs_trusted_source => {
                    self.switch_to_block_hashes(digest).await?;
                    continue;
                }
                (Err(error), _) => return Err(error.into()),
            };
            let start = self.offset;
            self.offset += chunk.len() as u64;
            let chunk = slice_at(&chunk, start, self.range.clone());
            let chunk = self.returned.keep_new(chunk, start.max(self.range.start))?;
            if !chunk.is_empty() {
                return Ok(Some(chunk));
            }
        }
        Ok(None)
    }

    async fn read_verified(&mut self) -> Result<Bytes, ReadError> {
        let (offset, size) = (self.offset, self.content.version.size);
        match &mut self.verification {
            Verification::TrustedSource => self.reader.read(BLOCK_BYTES).await,
            Verification::Digest(digest, hasher) => {
                let chunk = self.reader.read(BLOCK_BYTES).await?;
                if hasher.update(&chunk).count() == size && hasher.finalize() != *digest {
                    self.reader.reject_source(0);
                    return Err(ReadError::Exhausted);
                }
                Ok(chunk)
            }
            Verification::Blocks(hashes) => loop {
                let block = read_block(&mut self.reader, size - offset).await?;
                let index = usize::try_from(offset / BLOCK_BYTES).unwrap_or(usize::MAX);
                if hashes.get(index) == Some(&blake3::hash(&block)) {
                    return Ok(block);
                }
                self.reader.reject_source(offset);
            },
        }
    }

    /// Restarts the range with any source, verifying each block.
    async fn switch_to_block_hashes(&mut self, digest: [u8; 32]) -> S3Result<()> {
        let (s3, content) = (self.s3.clone(), self.content.clone());
        let cell = s3.downloads.block_hashes.get_with(digest, Arc::default);
        // Detached, so that a client that times out finds the hashes when it retries.
        let hashes = self.s3.intake.run_detached(async move {
            let hashing = || Box::pin(compute_block_hashes(&s3, &content, digest));
            cell.get_or_try_init(hashing).await.cloned()
        });
        self.verification = Verification::Blocks(hashes.await?);
        self.returned.begin_replay();
        let span = align_to_blocks(self.range.clone(), self.content.version.size);
        self.offset = span.start;
        self.reader = SourceReader::new(&self.s3, &self.content, span);
        Ok(())
    }
}

/// Reads the whole object until a source's bytes match the digest, and returns the hash of each block.
async fn compute_block_hashes(
    s3: &S3Api,
    content: &ObjectContent,
    digest: [u8; 32],
) -> S3Result<BlockHashes> {
    let _slot = s3.downloads.hashing_slots.try_acquire().map_err(|_| {
        S3Code::SlowDown.error("too many objects are being verified for range requests; retry")
    })?;
    let size = content.version.size;
    let mut reader = SourceReader::new(s3, content, 0..size);
    loop {
        let (mut whole, mut hashes) = (Hasher::new(), Vec::new());
        while whole.count() < size {
            let block = read_block(&mut reader, size - whole.count()).await?;
            whole.update(&block);
            hashes.push(blake3::hash(&block));
        }
        if whole.finalize() == digest {
            return Ok(hashes.into());
        }
        reader.reject_source(0);
    }
}

/// Reads one block. It is shorter than [`BLOCK_BYTES`] if only `remaining` bytes of the object are left.
async fn read_block(reader: &mut SourceReader, remaining: u64) -> Result<Bytes, ReadError> {
    let (length, mut block) = (remaining.min(BLOCK_BYTES), BytesMut::new());
    while (block.len() as u64) < length {
        block.extend_from_slice(&reader.read(length - block.len() as u64).await?);
    }
    Ok(block.freeze())
}

fn align_to_blocks(range: Range<u64>, size: u64) -> Range<u64> {
    range.start - range.start % BLOCK_BYTES..range.end.next_multiple_of(BLOCK_BYTES).min(size)
}

/// Returns the part within `range` of a chunk that starts at `offset`.
fn slice_at(chunk: &Bytes, offset: u64, range: Range<u64>) -> Bytes {
    let index = |position: u64| {
        usize::try_from(position.saturating_sub(offset)).unwrap_or(usize::MAX).min(chunk.len())
    };
    chunk.slice(index(range.start)..index(range.end))
}

/// The bytes that a read has returned so far.
///
/// An edge may send bytes before it has verified them, and abort if they are wrong. After an abort the range is therefore
/// read again from its start, and continues only if the bytes are the same.
struct ReturnedBytes {
    range: Range<u64>,
    /// `None` for a read that verifies its bytes itself.
    hash: Option<Box<Hasher>>,
    replayed: Box<Hasher>,
}

impl ReturnedBytes {
    fn new(start: u64, may_replay: bool) -> Self {
        Self { range: start..start, hash: may_replay.then(Box::default), replayed: Box::default() }
    }

    /// Returns the offset at which to read again.
    fn begin_replay(&mut self) -> u64 {
        self.replayed.reset();
        self.range.start
    }

    /// Returns the part of a chunk at `offset` that has not been returned yet.
    fn keep_new(&mut self, chunk: Bytes, offset: u64) -> S3Result<Bytes> {
        let Some(hash) = &mut self.hash else { return Ok(chunk) };
        let repeated = slice_at(&chunk, offset, self.range.clone());
        if !repeated.is_empty()
            && self.replayed.update(&repeated).count() == hash.count()
            && self.replayed.finalize() != hash.finalize()
        {
            return Err(ReadError::Aborted.into());
        }
        let new = chunk.slice(repeated.len()..);
        hash.update(&new);
        self.range.end += new.len() as u64;
        Ok(new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_grow_to_whole_blocks_and_chunks_are_cut_to_ranges() {
        let (block, size) = (BLOCK_BYTES, 2 * BLOCK_BYTES + 5);
        assert_eq!(align_to_blocks(1..2, size), 0..block);
        assert_eq!(align_to_blocks(block..2 * block, size), block..2 * block);
        assert_eq!(align_to_blocks(block - 1..2 * block + 1, size), 0..size);
        let cut = |range| slice_at(&Bytes::from_static(b"abcd"), 10, range);
        assert_eq!([0..99, 11..13, 0..10, 14..99].map(cut), ["abcd", "bc", "", ""]);
    }

    #[test]
    fn a_replay_continues_only_if_it_repeats_the_returned_bytes() {
        let replay = |chunks: [&'static str; 2]| {
            let mut returned = ReturnedBytes::new(10, true);
            assert_eq!(returned.keep_new("abc".into(), 10).unwrap(), "abc");
            assert_eq!(returned.begin_replay(), 10);
            assert_eq!(returned.keep_new(chunks[0].into(), 10).unwrap(), "");
            returned.keep_new(chunks[1].into(), 12).ok()
        };
        assert_eq!(replay(["ab", "cde"]).unwrap(), "de");
        assert_eq!(replay(["ab", "c"]).unwrap(), "");
        assert_eq!([replay(["xb", "cde"]), replay(["ab", "x"])], [None, None]);
    }
}
