//! The interface between byte sources and responses. Each source has its own module, which [`super::open`] selects.

use std::{
    ops::Range,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::stream;
use tokio::time::timeout;
use wcdn_types::ContentId;

use crate::{
    cache::{
        fill::{Reader, error::FillError},
        payload::PayloadSource,
    },
    clients::Account,
    content::ServedFrom,
    edge::{
        context::Edge,
        request::Request,
        response::{About, CacheResult, Facts},
        selection::ByteSelection,
    },
    entry::Entry,
    quilt::IndexRead,
};

/// The parameters of a read.
#[derive(Clone)]
pub(in crate::edge) struct ReadRequest<'a> {
    pub(in crate::edge) edge: &'a Edge,
    /// The account that is charged for cache misses.
    pub(in crate::edge) account: &'a Account,
    /// The bytes that the response is expected to need. They decide which source is used, and what it fetches first.
    pub(in crate::edge) bytes: ByteSelection<'a>,
    /// The request's [`Request::index_read`].
    pub(super) index_read: Option<&'a OnceLock<IndexRead>>,
}

impl<'a> ReadRequest<'a> {
    /// Creates a read on behalf of a request's client.
    pub(in crate::edge) fn new(
        edge: &'a Edge,
        request: &'a Request,
        bytes: ByteSelection<'a>,
    ) -> Self {
        Self { edge, account: request.account(), bytes, index_read: Some(&request.index_read) }
    }

    /// Returns the same client's read of other bytes.
    pub(in crate::edge) fn with_bytes(&self, bytes: ByteSelection<'a>) -> Self {
        Self { bytes, ..*self }
    }
}

/// Content whose length and metadata are known, and whose bytes can be read.
pub(in crate::edge) struct Content {
    pub(in crate::edge) id: ContentId,
    pub(in crate::edge) facts: Facts,
    pub(in crate::edge) length: u64,
    pub(in crate::edge) source: ByteSource,
}

impl Content {
    /// Wraps an entry that was found in memory.
    pub(in crate::edge) fn hit(id: ContentId, entry: Arc<Entry>) -> Self {
        let result = CacheResult::Hit(entry.record().level);
        Self::entry(id, entry, result, ServedFrom::Memory)
    }

    /// Wraps an entry that was loaded from `source`.
    pub(in crate::edge) fn entry(
        id: ContentId,
        entry: Arc<Entry>,
        result: CacheResult,
        source: impl Into<ServedFrom>,
    ) -> Self {
        let facts = Facts::of_id(About::Entry(Arc::clone(&entry)), result, source);
        Self { id, facts, length: entry.record().length, source: ByteSource::Memory(entry) }
    }

    /// Waits for the first selected bytes, so that a failure to read them can still become the response's status.
    pub(super) async fn with_first_bytes(
        mut self,
        bytes: &ByteSelection<'_>,
        max_wait: Duration,
    ) -> Result<Self, Arc<FillError>> {
        let ByteSource::Stream(reader) = &mut self.source else { return Ok(self) };
        let Some(range) = bytes.first_range(self.length) else { return Ok(self) };
        let payload = Some(wait_for_bytes(reader.read(range.clone()), max_wait).await?);
        self.source = ByteSource::stream(Started { range, payload, source: self.source });
        Ok(self)
    }

    /// Returns whether every byte is verified against the content's ID before it is returned.
    pub(in crate::edge) fn is_verified(&self) -> bool {
        self.facts.result.level().is_verified()
    }
}

/// Returns the same bytes as `payload`, once the first ones have arrived or `max_wait` has passed.
async fn wait_for_bytes(
    mut payload: PayloadSource,
    max_wait: Duration,
) -> Result<PayloadSource, Arc<FillError>> {
    // Sources detect stalls themselves. One that is still running is making progress towards the range, and an error would
    // abandon that work on every retry.
    let Ok(first) = timeout(max_wait, payload.next_part()).await else { return Ok(payload) };
    let Some(first) = first? else { return Ok(PayloadSource::Empty) };
    Ok(PayloadSource::from_payload_stream(stream::iter([Ok(first), Ok(payload)])))
}

/// A source of byte ranges. Its errors appear in the payloads that it returns.
pub(in crate::edge) trait RangeReader: Send {
    /// Returns the bytes in `range`, which lies within the content. The caller finishes a payload before it requests another.
    fn read(&mut self, range: Range<u64>) -> PayloadSource;

    /// Returns the running cache fill, if one will hold all of the content.
    fn cache_fill(&self) -> Option<Reader> {
        None
    }
}

/// A [`RangeReader`] that needs no allocation for a memory hit.
pub(in crate::edge) enum ByteSource {
    Memory(Arc<Entry>),
    Stream(Box<dyn RangeReader>),
}

impl ByteSource {
    pub(in crate::edge) fn stream(reader: impl RangeReader + 'static) -> Self {
        Self::Stream(Box::new(reader))
    }

    /// Returns the last range that will be read.
    pub(in crate::edge) fn into_payload(self, range: Range<u64>) -> PayloadSource {
        match self {
            Self::Memory(entry) => PayloadSource::Entry(entry, range),
            Self::Stream(mut reader) => reader.read(range),
        }
    }
}

impl RangeReader for ByteSource {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        match self {
            Self::Memory(entry) => PayloadSource::Entry(Arc::clone(entry), range),
            Self::Stream(reader) => reader.read(range),
        }
    }

    fn cache_fill(&self) -> Option<Reader> {
        match self {
            Self::Memory(_) => None,
            Self::Stream(reader) => reader.cache_fill(),
        }
    }
}

/// The source of content whose bytes were not requested.
pub(in crate::edge) struct NoBytes;

impl RangeReader for NoBytes {
    fn read(&mut self, _: Range<u64>) -> PayloadSource {
        PayloadSource::Empty
    }
}

/// A source of which one range is already being read.
pub(super) struct Started {
    pub(super) range: Range<u64>,
    pub(super) payload: Option<PayloadSource>,
    /// The source of all other ranges.
    pub(super) source: ByteSource,
}

impl RangeReader for Started {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        let started = self.payload.take().filter(|_| range == self.range);
        started.unwrap_or_else(|| self.source.read(range))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tokio::sync::oneshot;

    use super::*;

    const MAX_WAIT: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn a_slow_source_ends_the_wait_and_loses_no_bytes() {
        let (sender, receiver) = oneshot::channel::<Bytes>();
        let slow = PayloadSource::from_byte_stream(stream::once(async move {
            receiver.await.map_err(|_| Arc::new(FillError::Abandoned))
        }));
        let mut payload = wait_for_bytes(slow, MAX_WAIT).await.unwrap();
        sender.send(Bytes::from_static(b"late")).unwrap();
        let part = payload.next_part().await.unwrap();
        assert!(matches!(part, Some(PayloadSource::Bytes(bytes)) if bytes == "late"));
    }

    #[tokio::test]
    async fn a_failure_before_the_first_bytes_is_returned() {
        let error = Arc::new(FillError::Abandoned);
        let failing = PayloadSource::from_payload_stream(stream::iter([Err(error)]));
        assert!(wait_for_bytes(failing, MAX_WAIT).await.is_err());
    }
}
