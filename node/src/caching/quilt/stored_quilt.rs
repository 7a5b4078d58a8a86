//! Reads single files out of a large quilt that is completely on disk, such as a pinned one.
//!
//! The blob holds the quilt's matrix row by row, and a file occupies whole columns. A file is therefore one byte range
//! in each row.

use std::{ops::Range, pin::pin, sync::Arc, time::Duration};

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use wcdn_types::{BlobId, Position, QuiltPatchId};
use wcdn_walrus::quilt::{self, QuiltIndex, QuiltPatch, Shape};

use super::{
    QuiltReadContext, Quilts,
    file_entry::{self, Provenance},
    from_disk::{Location, StoredFile},
    from_slices::CachedSlices,
    whole,
};
use crate::{
    cache::{Lookup, disk::Object, payload::PayloadSource},
    content::etag,
    entry::{self, Entry, budget::Reservation},
};

/// Quilts up to this size are loaded whole. Reading from every row of one costs about as much.
const MAX_LOADED_WHOLE: u64 = 32 << 20;

/// Bytes to read from each row while streaming. The disk reads blocks of this size anyway.
const ROW_READ_BYTES: u64 = 64 << 10;

/// Number of rows that one reader has in flight.
const CONCURRENT_ROWS: usize = 8;

/// A verified quilt on disk, or in the slices that the region has cached.
#[derive(Debug)]
pub(super) struct StoredQuilt {
    pub(super) id: BlobId,
    pub(super) shape: Shape,
    pub(super) provenance: Provenance,
    /// The source of the rows, unless all are on this edge's disk.
    pub(super) slices: Option<Arc<CachedSlices>>,
}

impl Quilts {
    /// Returns whether [`Self::stored_quilt`] can succeed. Does no I/O.
    pub(super) fn may_have_stored_quilt(&self, id: BlobId) -> bool {
        let limit = MAX_LOADED_WHOLE.min(self.fills().whole());
        self.cache().disk().is_some_and(|disk| disk.contains(Object::blob(id), 0..limit + 1))
            && matches!(self.cache().lookup(&whole(id)), Lookup::Miss)
    }

    /// Finds a quilt that is completely on disk, and too large to load for one file.
    pub(super) async fn stored_quilt(&self, id: BlobId) -> Option<StoredQuilt> {
        let disk = self.cache().disk().filter(|_| self.may_have_stored_quilt(id))?;
        let entry::Record { total, level, token, inserted, .. } =
            disk.describe(Object::blob(id)).await?.record;
        let shape = Shape::of(self.context.encoding, total).ok()?;
        let provenance = Provenance { level, token, inserted };
        let quilt = StoredQuilt { id, shape, provenance, slices: None };
        disk.contains(Object::blob(id), 0..total).then_some(quilt)
    }

    /// Finds a file in the index of such a quilt.
    pub(super) async fn find_in_stored_quilt(
        &self,
        id: QuiltPatchId,
        timeout: Duration,
    ) -> Option<(StoredQuilt, QuiltPatch)> {
        let quilt = self.stored_quilt(id.quilt()).await?;
        let index = self.stored_index(id.quilt(), timeout).await?;
        let patch =
            index.index.patches().iter().find(|patch| file_entry::matches_patch_id(patch, &id))?;
        Some((quilt, patch.clone()))
    }

    /// Opens a file of such a quilt, if it is too large for memory.
    pub(super) async fn open_in_stored_quilt(
        &self,
        id: QuiltPatchId,
        timeout: Duration,
    ) -> Option<StoredFile> {
        let (quilt, patch) = self.find_in_stored_quilt(id, timeout).await?;
        let max_length = quilt.size_of(&(patch.start..patch.end));
        if max_length <= self.fills().whole() {
            return None;
        }
        let (first, _memory) =
            quilt.read_columns(&self.context, patch.start..patch.start + 1).await?;
        let (head, length) =
            quilt::measure(&first).filter(|(head, length)| *head as u64 + length <= max_length)?;
        let end = usize::try_from(head as u64 + length).ok()?.min(first.len());
        let mut metadata =
            file_entry::streamed_metadata(&patch, &first[head..end], etag::etag(&id));
        let provenance = quilt.provenance;
        metadata.age = provenance.inserted.elapsed().unwrap_or_default();
        let location = Location::Quilt { quilt, head: head as u64 };
        Some(StoredFile { quilts: self.clone(), id, location, length, provenance, metadata })
    }
}

impl StoredQuilt {
    /// Reads the index, and returns it with the log position at which it is valid.
    pub(super) async fn read_index(
        &self,
        context: &QuiltReadContext,
    ) -> Option<(QuiltIndex, Position)> {
        let mut columns = self.read_columns(context, 0..1).await?;
        let count = quilt::columns_of_index(self.shape, &columns.0).ok()?;
        if count > 1 {
            columns = self.read_columns(context, 0..count).await?;
        }
        let index = QuiltIndex::read_columns(context.encoding, self.shape, &[columns.0]).ok()?;
        Some((index, self.provenance.token))
    }

    /// Reads a file into an entry, unless it is too large for memory.
    pub(super) async fn read_file(
        &self,
        context: &QuiltReadContext,
        patch: &QuiltPatch,
    ) -> Option<Entry> {
        let columns = patch.start..patch.end;
        let max_length =
            Some(self.size_of(&columns)).filter(|size| *size <= context.fills.whole())?;
        let memory = context.cache.reserve(entry::cost(max_length))?;
        let (bytes, _memory) = self.read_columns(context, columns).await?;
        let (shape, count) = (self.shape, patch.end - patch.start);
        let (provenance, etag) = (self.provenance, etag::etag(&patch.id(self.id)));
        let _core = context.cores.acquire().await.ok()?;
        let build = tokio::task::spawn_blocking(move || {
            let file = quilt::read_columns(shape, &[bytes], count).ok()?;
            Some(file_entry::build_file_entry(file, provenance, etag, memory))
        });
        build.await.ok()?
    }

    /// Reads the next bytes of `range`, and advances it. The file starts at column `start`, with `head` bytes before its
    /// content.
    pub(super) async fn read_next(
        &self,
        context: &QuiltReadContext,
        start: u16,
        head: u64,
        range: &mut Range<u64>,
    ) -> Option<PayloadSource> {
        let column_len = self.shape.column_len() as u64;
        let batch_bytes =
            context.fills.whole().min(ROW_READ_BYTES * u64::from(context.encoding.rows()));
        let first = (head + range.start) / column_len;
        let last =
            (head + range.end).div_ceil(column_len).min(first + (batch_bytes / column_len).max(1));
        let column = |n| start.checked_add(u16::try_from(n).ok()?);
        let (bytes, memory) = self.read_columns(context, column(first)?..column(last)?).await?;
        let end = range.end.min(last * column_len - head);
        let position = |offset: u64| usize::try_from(head + offset - first * column_len).ok();
        let bytes = bytes.slice(position(range.start)?..position(end)?);
        range.start = end;
        Some(PayloadSource::Reserved(bytes, Arc::new(memory)))
    }

    /// Returns the size of these columns in bytes.
    fn size_of(&self, columns: &Range<u16>) -> u64 {
        columns.len() as u64 * self.shape.column_len() as u64
    }

    /// Reads columns, and returns them one after the other.
    async fn read_columns(
        &self,
        context: &QuiltReadContext,
        columns: Range<u16>,
    ) -> Option<(Bytes, Reservation)> {
        let (cache, encoding, column_len) =
            (&context.cache, context.encoding, self.shape.column_len());
        if columns.end > encoding.columns() {
            return None;
        }
        let memory = cache.reserve(self.size_of(&columns))?;
        let symbol = column_len / usize::from(encoding.rows());
        let offset = |row: u16, column: u16| {
            (u64::from(row) * u64::from(encoding.columns()) + u64::from(column)) * symbol as u64
        };
        let read_row = |row| {
            let range = offset(row, columns.start)..offset(row, columns.end);
            self.read_row(context, range)
        };
        let mut rows = pin!(
            stream::iter(0..encoding.rows()).map(read_row).buffered(CONCURRENT_ROWS).enumerate()
        );
        let mut bytes = BytesMut::zeroed(columns.len() * column_len);
        while let Some((n, row)) = rows.next().await {
            let row = row?;
            for (column, part) in bytes.chunks_mut(column_len).zip(row.chunks(symbol)) {
                column[n * symbol..][..symbol].copy_from_slice(part);
            }
        }
        let bytes = bytes.freeze();
        if let Some(slices) = &self.slices
            && let Some(hashes) = &slices.layout.hashes
        {
            let is_valid =
                context.verify_columns(hashes, columns.clone(), vec![bytes.clone()]).await;
            context.record_column_verification(is_valid);
            if !is_valid {
                return None;
            }
        }
        Some((bytes, memory))
    }

    async fn read_row(&self, context: &QuiltReadContext, range: Range<u64>) -> Option<Bytes> {
        if let Some(slices) = &self.slices {
            return Box::pin(slices.read_row(range)).await;
        }
        let reserve = |bytes| context.cache.reserve(bytes);
        let row = context.cache.disk()?.load(Object::blob(self.id), Some(range), reserve).await?;
        Some(Bytes::from(row.slices().concat()))
    }
}
