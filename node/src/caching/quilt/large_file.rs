//! Streaming of a quilt file that is too large to cache. It is read and verified one column at a time.

use std::{ops::Range, sync::Arc, time::SystemTime};

use bytes::{Bytes, BytesMut};
use futures_util::stream;
use wcdn_types::Position;
use wcdn_walrus::{
    BodyError,
    quilt::{self, QuiltPatch},
};

use super::{
    context::QuiltReadContext,
    file_entry::{self, Provenance},
    from_disk::{self, DiskRange},
    part_source::OriginFailover,
};
use crate::{
    cache::{disk::Object, fill::error::FillError, payload::PayloadSource},
    clients::{Account, Charge},
    content::{OwnerMetadata, etag},
    entry::{self, Entry, Level, budget::Reservation, quilt_index::QuiltLayout},
    origin::{
        Origin,
        attempt::{AttemptError, Download},
    },
    overload::ShedReason,
};

/// A large quilt file whose first column has been read.
#[derive(Debug)]
pub struct LargeFile {
    reader: ColumnReader,
    described: OwnerMetadata,
    token: Position,
    /// The offset of the column that was last offered to the disk.
    last_stored: Option<u64>,
}

/// A reader for a large file. It holds one column per viewer in memory.
///
/// Aggregators serve a file only from its start, and only after reading all of it. Columns are therefore fetched from
/// storage nodes. An aggregator is the fallback, and is read from the start whatever range is wanted.
#[derive(Debug)]
struct ColumnReader {
    context: QuiltReadContext,
    layout: QuiltLayout,
    patch: QuiltPatch,
    /// The header that precedes the content in the first column.
    head: Bytes,
    /// Length of the content in bytes.
    length: u64,
    source: OriginFailover,
    open: Option<ActiveOriginDownload>,
    /// A column that was read ahead.
    ready: Option<ColumnContent>,
    _charge: Charge,
}

/// A download of the file's content from an origin.
#[derive(Debug)]
struct ActiveOriginDownload {
    download: Download,
    /// Bytes consumed so far.
    offset: u64,
    /// Bytes received but not yet consumed.
    buffered: Bytes,
}

/// The part of the content that one column holds.
#[derive(Debug, Clone)]
struct ColumnContent {
    /// Byte range within the content.
    span: Range<u64>,
    bytes: Bytes,
    reservation: Arc<Reservation>,
}

impl LargeFile {
    /// Opens a file, and reads its first column.
    pub(super) async fn open(
        context: &QuiltReadContext,
        layout: &QuiltLayout,
        patch: &QuiltPatch,
        account: &Account,
    ) -> Result<Self, FillError> {
        let charge = context.fills.charge(account)?;
        charge.spend();
        let token = context.cache.log().positions.known();
        let mut reader = ColumnReader {
            context: context.clone(),
            layout: layout.clone(),
            patch: patch.clone(),
            head: Bytes::new(),
            length: 0,
            source: OriginFailover::new(context.fills.pool(), &context.cache, layout),
            open: None,
            ready: None,
            _charge: charge,
        };
        let first = reader.read_first_column().await?;
        let etag = etag::etag(&patch.id(layout.id));
        let described = file_entry::streamed_metadata(patch, &first.bytes, etag);
        reader.ready = Some(first);
        Ok(Self { reader, described, token, last_stored: None })
    }

    /// Returns the event log position at which the file was requested.
    pub(super) fn log_position(&self) -> Position {
        self.token
    }

    /// Returns the length of the content in bytes.
    pub fn length(&self) -> u64 {
        self.reader.length
    }

    /// Returns the level to which bytes are verified before they are sent.
    pub fn level(&self) -> Level {
        if self.reader.layout.hashes.is_some() { Level::Full } else { Level::Origin }
    }

    /// Returns the file's metadata.
    pub fn file_metadata(&self) -> OwnerMetadata {
        self.described.clone()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `file_metadata`")]
    pub fn described(&self) -> OwnerMetadata {
        self.file_metadata()
    }

    /// Returns a handle through which several ranges can be read.
    pub(crate) fn into_shared(self) -> SharedLargeFile {
        SharedLargeFile(Arc::new(tokio::sync::Mutex::new(self)))
    }

    /// Reads the next bytes of `rest`. Verified columns are read from disk if it has them, and written to it otherwise.
    async fn read_next(&mut self, rest: &mut DiskRange) -> Result<PayloadSource, Arc<FillError>> {
        let object = from_disk::object(self.reader.patch.id(self.reader.layout.id));
        if self.level().is_verified()
            && let Some(payload) = rest.next(&self.reader.context.cache, object).await
        {
            return Ok(payload);
        }
        let range = &mut rest.range;
        let column = self.reader.read_column(range.start).await?;
        if self.last_stored != Some(column.span.start) {
            self.store(object, &column);
            self.last_stored = Some(column.span.start);
        }
        // The next range of the response may lie in the same column.
        self.reader.ready = (range.end < column.span.end).then(|| column.clone());
        let ColumnContent { span, bytes, reservation } = column;
        let within = range.start - span.start..range.end.min(span.end) - span.start;
        range.start = span.start + within.end;
        let at = |at| usize::try_from(at).expect("a column is in memory");
        Ok(PayloadSource::Reserved(bytes.slice(at(within.start)..at(within.end)), reservation))
    }

    /// Queues a verified column for the disk.
    fn store(&self, object: Object, ColumnContent { span, bytes, .. }: &ColumnContent) {
        let (cache, level) = (&self.reader.context.cache, self.level());
        if let Some(disk) = cache.disk().filter(|_| level.is_verified())
            && let Some(media) = self.described.media.clone()
            && let Some(memory) = cache.reserve_bulk(entry::cost(span.end - span.start))
        {
            let provenance = Provenance { level, token: self.token, inserted: SystemTime::now() };
            let (record, slices) =
                file_entry::body(bytes.clone(), self.length(), media, provenance);
            let entry = Entry::new(record, self.described.etag.clone(), slices, memory);
            let headers = self.described.owner_headers.as_ref().clone();
            disk.store(object, span.start, &Arc::new(entry.with(headers)));
        }
    }
}

/// A large file whose ranges are read one after the other.
#[derive(Debug, Clone)]
pub(crate) struct SharedLargeFile(Arc<tokio::sync::Mutex<LargeFile>>);

impl SharedLargeFile {
    /// Streams the bytes of `range`.
    pub(crate) fn stream_range(self, range: Range<u64>) -> PayloadSource {
        let state = (self, DiskRange::new(range));
        PayloadSource::from_payload_stream(stream::try_unfold(state, |(file, mut rest)| async {
            if rest.range.is_empty() {
                return Ok(None);
            }
            let payload = file.0.lock().await.read_next(&mut rest).await?;
            Ok(Some((payload, (file, rest))))
        }))
    }
}

impl ColumnReader {
    fn column_len(&self) -> u64 {
        self.layout.shape.column_len() as u64
    }

    /// Returns the index of the file's column that holds offset `at`, and the content range in that column.
    fn locate_column(&self, at: u64) -> (u16, Range<u64>) {
        let (head, size) = (self.head.len() as u64, self.column_len());
        let n = (head + at) / size;
        let span = (n * size).saturating_sub(head)..((n + 1) * size - head).min(self.length);
        (u16::try_from(n).unwrap_or(u16::MAX), span)
    }

    /// Reads the first column with content, which gives the file's length.
    async fn read_first_column(&mut self) -> Result<ColumnContent, FillError> {
        if let Some(first) = self.first_column_from_storage_node().await {
            return first;
        }
        loop {
            self.open_download(None).await?;
            let (n, span) = self.locate_column(0);
            let reservation = self.reserve_memory(&span)?;
            let Some((bytes, is_valid)) = self.read_and_verify(n, &span).await else { continue };
            if is_valid {
                return Ok(ColumnContent { span, bytes, reservation });
            }
            self.abandon_download();
        }
    }

    /// Reads the first column from its storage node.
    async fn first_column_from_storage_node(&mut self) -> Option<Result<ColumnContent, FillError>> {
        let column = self.context.fetch_column(&self.layout, self.patch.start).await?;
        let (head, length) = quilt::measure(&column)?;
        if head as u64 + length > self.max_length() {
            return None;
        }
        (self.head, self.length) = (column.slice(..head), length);
        let (n, span) = self.locate_column(0);
        if n > 0 {
            return None;
        }
        let bytes = column.slice(head..head + usize::try_from(span.end).ok()?);
        Some(self.reserve_memory(&span).map(|reservation| ColumnContent {
            span,
            bytes,
            reservation,
        }))
    }

    /// Returns the total size of the file's columns in bytes.
    fn max_length(&self) -> u64 {
        u64::from(self.patch.end - self.patch.start) * self.column_len()
    }

    /// Reads the column that holds offset `at`.
    async fn read_column(&mut self, at: u64) -> Result<ColumnContent, Arc<FillError>> {
        if let Some(ready) = self.ready.take().filter(|ready| ready.span.contains(&at)) {
            return Ok(ready);
        }
        let (n, span) = self.locate_column(at);
        let reservation = self.reserve_memory(&span)?;
        let mut suspects = Vec::new();
        loop {
            // Bytes to skip in the open download, if it has not passed this column.
            let gap = self.open.as_ref().and_then(|open| span.start.checked_sub(open.offset));
            if gap != Some(0)
                && let Some(bytes) = self.column_from_storage_node(n, &span).await
            {
                return Ok(ColumnContent { span, bytes, reservation });
            }
            if gap.is_none() {
                // Otherwise each backward seek would use up one origin.
                if let Some(previous) = self.open.take() {
                    self.source.put_back(previous.download.origin());
                }
                self.open_download(Some(self.length)).await?;
            }
            let Some((bytes, is_valid)) = self.read_and_verify(n, &span).await else { continue };
            let verified = if is_valid {
                Some(bytes.clone())
            } else {
                self.column_from_storage_node(n, &span).await
            };
            let Some(verified) = verified else {
                suspects.extend(self.abandon_download().map(|origin| (origin, bytes)));
                continue;
            };
            if verified == bytes {
                self.finish_download().await;
            } else {
                suspects.extend(self.abandon_download().map(|origin| (origin, bytes)));
            }
            let corrupt = suspects.iter().filter(|(_, received)| *received != verified);
            corrupt.for_each(|(origin, _)| origin.lied(&self.layout.id));
            return Ok(ColumnContent { span, bytes: verified, reservation });
        }
    }

    fn reserve_memory(&self, span: &Range<u64>) -> Result<Arc<Reservation>, FillError> {
        let reservation = self.context.cache.reserve(span.end - span.start);
        reservation.map(Arc::new).ok_or(FillError::Shed(ShedReason::Memory))
    }

    /// Reads the content of a column from its storage node.
    async fn column_from_storage_node(&self, n: u16, span: &Range<u64>) -> Option<Bytes> {
        let column =
            self.context.fetch_column(&self.layout, self.patch.start.checked_add(n)?).await?;
        let from = self.head.len() as u64 + span.start - u64::from(n) * self.column_len();
        let to = from + span.end - span.start;
        Some(column.slice(usize::try_from(from).ok()?..usize::try_from(to).ok()?))
    }

    /// Starts a download of the file from the next origin, which must report `length` if that is given.
    async fn open_download(&mut self, length: Option<u64>) -> Result<(), FillError> {
        let timeouts = &self.source.timeouts();
        let id = &self.patch.id(self.layout.id);
        let max_bytes = self.max_length();
        loop {
            let source = |permit| Download::open_file(permit, id, max_bytes, timeouts);
            let download = self.source.next_response(source).await?;
            let says = download.total();
            if let Some(began) = length.filter(|began| *began != says) {
                let error = AttemptError::OtherLength { says, began };
                self.source.record_failure(&download.origin().clone(), &error);
                continue;
            }
            if length.is_none() {
                self.length = says;
                self.head = self.patch.head(says).unwrap_or_default().into();
            }
            self.open = Some(ActiveOriginDownload { download, offset: 0, buffered: Bytes::new() });
            return Ok(());
        }
    }

    /// Reads a column from the open download, and returns whether it verified. Returns `None` if the origin failed.
    async fn read_and_verify(&mut self, n: u16, span: &Range<u64>) -> Option<(Bytes, bool)> {
        let open = self.open.as_mut()?;
        let (before, result) = (open.offset, open.read_span(span).await);
        self.context.fills.pool().metrics().bytes.inc_by(open.offset - before);
        let bytes = match result {
            Ok(bytes) => bytes,
            Err(error) => {
                let origin = Arc::clone(open.download.origin());
                self.open = None;
                self.source.record_failure(&origin, &error);
                return None;
            }
        };
        let Some(hashes) = &self.layout.hashes else { return Some((bytes, true)) };
        let column = self.patch.start + n;
        // The part of the header in this column. A long name can span several small columns.
        let before = usize::from(n) * self.layout.shape.column_len();
        let head = self.head.slice(before.min(self.head.len())..);
        let all = vec![head, bytes.clone()];
        let is_valid = self.context.verify_columns(hashes, column..column + 1, all).await;
        self.context.record_column_verification(is_valid);
        Some((bytes, is_valid))
    }

    /// Closes the download once it is complete.
    async fn finish_download(&mut self) {
        if let Some(mut open) = self.open.take_if(|open| open.offset == self.length) {
            // The connection is reusable only after the end of the body is read.
            let _end = open.download.next().await;
            self.source.record_success(open.download.origin());
            self.source.put_back(open.download.origin());
        }
    }

    /// Abandons the open download, whose bytes failed verification.
    fn abandon_download(&mut self) -> Option<Arc<Origin>> {
        let origin = Arc::clone(self.open.take()?.download.origin());
        self.source.skip_origin(&origin);
        Some(origin)
    }
}

impl ActiveOriginDownload {
    /// Reads `span`, skipping any bytes before it. It must not start before the current offset.
    async fn read_span(&mut self, span: &Range<u64>) -> Result<Bytes, AttemptError> {
        let capacity = usize::try_from(span.end - span.start).unwrap_or_default();
        let mut bytes = BytesMut::with_capacity(capacity);
        while self.offset < span.end {
            if self.buffered.is_empty() {
                let (received, length) = (self.offset, self.download.total());
                let piece = self.download.next().await?;
                self.buffered = piece.ok_or(BodyError::Short { received, length })?;
            }
            let wanted = usize::try_from(span.end - self.offset).unwrap_or(usize::MAX);
            let piece = self.buffered.split_to(self.buffered.len().min(wanted));
            let before =
                usize::try_from(span.start.saturating_sub(self.offset)).unwrap_or(usize::MAX);
            bytes.extend_from_slice(&piece[before.min(piece.len())..]);
            self.offset += piece.len() as u64;
        }
        Ok(bytes.freeze())
    }
}
