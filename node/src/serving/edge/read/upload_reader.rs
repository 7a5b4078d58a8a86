//! Streams an upload chunk by chunk, and continues on Walrus once it is certified.

use std::{
    ops::Range,
    sync::{Arc, Weak},
};

use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use wcdn_types::{
    ContentId,
    chunks::{CHUNK_BYTES, chunk_range},
};

use super::{
    source::{RangeReader, ReadRequest},
    split::SplitReader,
    walrus,
};
use crate::{
    cache::{fill::error::FillError, payload::PayloadSource},
    clients::Account,
    edge::{context::Edge, selection::ByteSelection},
    entry::Entry,
    names::FileVersion,
    pending::{PendingError, PendingReader},
};

/// Number of chunks that one response reads at a time.
const READ_AHEAD_CHUNKS: u32 = 4;

/// A reader of one version, wherever its bytes are at the moment.
#[derive(Clone)]
pub(super) struct UploadReader {
    edge: Weak<Edge>,
    account: Account,
    file: Arc<FileVersion>,
    chunks: PendingReader,
}

/// The progress of one range.
struct Transfer {
    reader: UploadReader,
    /// The bytes that remain to be read.
    range: Range<u64>,
    source: CurrentSource,
    /// Whether Walrus has failed since the last error of the spool. Aggregators can lag behind certification.
    has_walrus_failed: bool,
}

/// The source of the next bytes.
enum CurrentSource {
    Undecided,
    Spool(BoxStream<'static, Result<Arc<Entry>, PendingError>>),
    Walrus(PayloadSource),
}

impl RangeReader for UploadReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        let transfer = Transfer {
            reader: self.clone(),
            range,
            source: CurrentSource::Undecided,
            has_walrus_failed: false,
        };
        PayloadSource::from_payload_stream(stream::try_unfold(
            transfer,
            |mut transfer| async move { Ok(transfer.next().await?.map(|part| (part, transfer))) },
        ))
    }
}

impl UploadReader {
    pub(super) fn new(
        read: &ReadRequest<'_>,
        file: &Arc<FileVersion>,
        chunks: PendingReader,
    ) -> Self {
        read.edge.names.watch_certification(file);
        Self {
            edge: Weak::clone(&read.edge.this),
            account: read.account.clone(),
            file: Arc::clone(file),
            chunks,
        }
    }

    fn read_spool(&self, range: &Range<u64>) -> CurrentSource {
        let chunks = self.chunks.clone();
        let reads = stream::iter(chunk_indexes(range)).map(move |index| {
            let chunks = chunks.clone();
            async move { chunks.chunk(index).await.map(|(entry, _)| entry) }
        });
        CurrentSource::Spool(reads.buffered(READ_AHEAD_CHUNKS as usize).boxed())
    }

    /// Opens `range` of the certified content. The response has promised verified bytes, so others are rejected.
    async fn read_walrus(
        &self,
        edge: &Edge,
        id: ContentId,
        range: Range<u64>,
    ) -> Option<PayloadSource> {
        let read = ReadRequest {
            index_read: None,
            edge,
            account: &self.account,
            bytes: ByteSelection::Exact(range.clone()),
        };
        if let Some(parts) = self.file.split() {
            return Some(SplitReader::new(&read, parts).read(range));
        }
        let content = walrus::open(&read, id).await.ok()?;
        let is_same = content.length == self.chunks.upload.size;
        is_same.then(|| content.source.into_payload(range))
    }
}

impl Transfer {
    async fn next(&mut self) -> Result<Option<PayloadSource>, Arc<FillError>> {
        if self.range.is_empty() {
            return Ok(None);
        }
        let edge = self.reader.edge.upgrade().ok_or(FillError::Abandoned)?;
        let mut part = self.next_part(&edge).await;
        if part.is_none() && self.reader.file.certified_as().is_some() {
            self.source = CurrentSource::Undecided;
            self.has_walrus_failed = false;
            part = self.next_part(&edge).await;
        }
        // The response's own guard does not know the IDs that the version gets at certification.
        let file = &self.reader.file;
        let mut ids = file.part_ids().map(ContentId::Blob).chain(file.certified_as());
        if ids.any(|id| edge.log.is_blocked(&id)) {
            edge.log.metrics.cut.inc();
            return Err(Arc::new(FillError::Withheld));
        }
        let part = part.ok_or(FillError::Abandoned)?;
        self.range.start += part.buffered_len();
        Ok(Some(part))
    }

    /// Returns the next bytes from memory, Walrus or the spool, in that order of preference.
    async fn next_part(&mut self, edge: &Edge) -> Option<PayloadSource> {
        if let Some(id) = self.reader.file.certified_as()
            && !self.has_walrus_failed
        {
            if let Some(part) = Box::pin(self.next_certified(edge, id)).await {
                return Some(part);
            }
            self.has_walrus_failed = true;
        }
        loop {
            if let CurrentSource::Spool(chunks) = &mut self.source {
                let chunk = chunks.next().await?.ok()?;
                return Some(self.part_of(chunk));
            }
            self.source = self.reader.read_spool(&self.range);
        }
    }

    async fn next_certified(&mut self, edge: &Edge, id: ContentId) -> Option<PayloadSource> {
        loop {
            if let CurrentSource::Walrus(payload) = &mut self.source {
                return payload.next_part().await.ok()?;
            }
            self.source = CurrentSource::Undecided;
            let index = chunk_indexes(&self.range).start;
            if let Some(chunk) = edge.pending.cached(self.reader.chunks.upload.id, Some(index)) {
                return Some(self.part_of(chunk));
            }
            // The cache fill counts against the client's limit instead.
            self.reader.chunks.charge = None;
            let opening = self.reader.read_walrus(edge, id, self.range.clone());
            self.source = CurrentSource::Walrus(Box::pin(opening).await?);
        }
    }

    /// Returns the requested bytes of the chunk in which the remaining range starts.
    fn part_of(&self, chunk: Arc<Entry>) -> PayloadSource {
        let span = chunk_range(self.reader.chunks.upload.size, chunk_indexes(&self.range).start);
        let end = self.range.end.min(span.end);
        PayloadSource::Entry(chunk, self.range.start - span.start..end - span.start)
    }
}

/// Returns the chunks that are read together with the first one of `range`.
pub(super) fn chunks_ahead(range: &Range<u64>) -> Range<u32> {
    let Range { start, end } = chunk_indexes(range);
    start + 1..end.min(start.saturating_add(READ_AHEAD_CHUNKS))
}

/// Returns the chunks that a range touches: at least one.
pub(super) fn chunk_indexes(range: &Range<u64>) -> Range<u32> {
    let index = |offset: u64| u32::try_from(offset / CHUNK_BYTES).unwrap_or(u32::MAX - 1);
    index(range.start)..index(range.end.saturating_sub(1)) + 1
}
