//! Response payloads, backed by memory, a file or a stream.

use std::{
    any::Any,
    fs::File,
    ops::Range,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::{Buf, Bytes};
use futures_util::{Stream, TryStreamExt as _};

use super::{Cache, fill::error::FillError};
use crate::entry::Entry;

/// Minimum size in bytes of a chunk sent with `sendfile`. Smaller chunks are cheaper to copy.
const MIN_SENDFILE_BYTES: usize = 32 << 10;

/// Source of a response's bytes. Cache entries are sent without copying.
pub(crate) enum PayloadSource {
    /// A plain buffer.
    Bytes(Bytes),
    /// A buffer and the guard of its memory reservation.
    Reserved(Bytes, Arc<dyn Any + Send + Sync>),
    /// A byte range of an entry.
    Entry(Arc<Entry>, Range<u64>),
    /// A stream of payloads, and the one currently being sent.
    Stream(PayloadStream, Box<Self>),
    /// No bytes, as in a response to HEAD.
    Empty,
}

/// A stream of consecutive payloads.
pub(crate) type PayloadStream =
    Pin<Box<dyn Stream<Item = Result<PayloadSource, Arc<FillError>>> + Send + 'static>>;

/// A chunk of a response and its memory reservation. The chunk can stay in the connection's write queue after the body
/// is dropped.
#[derive(Debug)]
pub(crate) struct BodyChunk {
    bytes: Bytes,
    owner: MemoryReservationOwner,
}

/// Owner of a chunk's memory reservation.
#[derive(Debug)]
enum MemoryReservationOwner {
    /// No owner, or the buffer itself.
    Untracked,
    /// A cache entry, and the chunk's offset in it.
    Entry(Arc<Entry>, u64),
    Other(Arc<dyn Any + Send + Sync>),
}

impl BodyChunk {
    /// Returns a file with the same bytes and their offset in it, if the chunk is large and frequently sent.
    pub(crate) fn sendfile_source(&self, cache: &Cache) -> Option<(&File, u64)> {
        match &self.owner {
            MemoryReservationOwner::Entry(entry, offset)
                if self.bytes.len() >= MIN_SENDFILE_BYTES =>
            {
                Some((entry.file(cache, *offset)?, *offset))
            }
            _ => None,
        }
    }
}

impl Buf for BodyChunk {
    fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    fn chunk(&self) -> &[u8] {
        self.bytes.chunk()
    }

    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
        if let MemoryReservationOwner::Entry(_, offset) = &mut self.owner {
            *offset += count as u64;
        }
    }
}

impl PayloadSource {
    /// Creates a payload from a stream of bytes.
    pub(crate) fn from_byte_stream(
        bytes: impl Stream<Item = Result<Bytes, Arc<FillError>>> + Send + 'static,
    ) -> Self {
        Self::from_payload_stream(bytes.map_ok(Self::Bytes))
    }

    /// Creates a payload from a stream of payloads.
    pub(crate) fn from_payload_stream(
        contents: impl Stream<Item = Result<Self, Arc<FillError>>> + Send + 'static,
    ) -> Self {
        Self::Stream(Box::pin(contents), Box::new(Self::Empty))
    }

    /// Returns the number of bytes that are available without polling a stream.
    pub(crate) fn buffered_len(&self) -> u64 {
        match self {
            Self::Bytes(bytes) | Self::Reserved(bytes, _) => bytes.len() as u64,
            Self::Entry(_, range) => range.end - range.start,
            Self::Stream(_, current) => current.buffered_len(),
            Self::Empty => 0,
        }
    }

    /// Waits for the next chunk, and returns it as a payload with the same memory reservation.
    pub(crate) async fn next_part(&mut self) -> Result<Option<Self>, Arc<FillError>> {
        let chunk = std::future::poll_fn(|cx| self.poll_chunk(usize::MAX, cx)).await.transpose()?;
        Ok(chunk.map(|BodyChunk { bytes, owner }| match owner {
            MemoryReservationOwner::Untracked => Self::Bytes(bytes),
            MemoryReservationOwner::Entry(entry, offset) => {
                Self::Entry(entry, offset..offset + bytes.len() as u64)
            }
            MemoryReservationOwner::Other(owner) => Self::Reserved(bytes, owner),
        }))
    }

    /// Polls for the next chunk, of at most `max_bytes` bytes.
    pub(crate) fn poll_chunk(
        &mut self,
        max_bytes: usize,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<BodyChunk, Arc<FillError>>>> {
        let (bytes, owner) = match self {
            Self::Bytes(bytes) => {
                (split_off_chunk(bytes, max_bytes), MemoryReservationOwner::Untracked)
            }
            Self::Reserved(bytes, owner) => (
                split_off_chunk(bytes, max_bytes),
                MemoryReservationOwner::Other(Arc::clone(owner)),
            ),
            Self::Entry(entry, range) => {
                let owner = MemoryReservationOwner::Entry(Arc::clone(entry), range.start);
                (next_entry_chunk(entry, range, max_bytes), owner)
            }
            Self::Empty => (None, MemoryReservationOwner::Untracked),
            Self::Stream(contents, content) => loop {
                if let Some(piece) = ready!(content.poll_chunk(max_bytes, cx)) {
                    return Poll::Ready(Some(piece));
                }
                // Release the finished payload's memory while waiting for the next.
                **content = Self::Empty;
                match ready!(contents.as_mut().poll_next(cx)) {
                    Some(next) => **content = next?,
                    None => return Poll::Ready(None),
                }
            },
        };
        Poll::Ready(bytes.map(|bytes| Ok(BodyChunk { bytes, owner })))
    }
}

fn split_off_chunk(bytes: &mut Bytes, max_bytes: usize) -> Option<Bytes> {
    (!bytes.is_empty()).then(|| bytes.split_to(max_bytes.min(bytes.len())))
}

fn next_entry_chunk(entry: &Entry, range: &mut Range<u64>, max_bytes: usize) -> Option<Bytes> {
    let mut piece = entry.piece(range)?;
    piece.truncate(max_bytes);
    range.start += piece.len() as u64;
    Some(piece)
}
