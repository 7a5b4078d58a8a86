//! Files in quilts. A file streams if it is too large for memory, or if it is on disk and requested in part.

use std::{
    ops::Range,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::stream;
use wcdn_types::{ContentId, QuiltPatchId};

use super::{
    disk::{LARGE_BLOB, SMALL_BLOB},
    source::{ByteSource, Content, RangeReader, ReadRequest},
};
use crate::{
    cache::{Lookup, fill::Fills, payload::PayloadSource},
    clients::Account,
    content::{ServedFrom, Source},
    edge::{
        error::ServeError,
        response::{About, CacheResult, Facts},
    },
    quilt::{self, File, FoundFile, StoredFile},
};

/// Opens a file from memory, from disk, from a peer or from its quilt.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    patch: QuiltPatchId,
) -> Result<Content, ServeError> {
    let ReadRequest { edge, account, .. } = *read;
    let id = ContentId::Patch(patch);
    if let Lookup::Hit(entry) = edge.cache.lookup(&quilt::key(patch)) {
        return Ok(Content::hit(id, entry));
    }
    if edge.cache.disk().is_some()
        && let Some(content) = Box::pin(open_on_disk(read, patch)).await
    {
        return Ok(content);
    }
    let index_read = read.index_read.and_then(OnceLock::get).copied();
    let (file, mut source) =
        edge.quilts.fetch_file(patch, account, edge.patience, index_read).await?;
    if source == ServedFrom::Memory {
        // This request may have loaded the quilt to resolve the file's name.
        source = index_read.map_or(source, |index| index.source);
    }
    match file {
        FoundFile::OnPeer(file) => {
            let result = CacheResult::Miss(file.level());
            Ok(stream_stored(read, id, *file, result, source))
        }
        FoundFile::Fetched(File::Entry(entry)) => {
            let level = entry.record().level;
            let result = match source {
                ServedFrom::Memory | ServedFrom::Disk | ServedFrom::Redis => {
                    CacheResult::Hit(level)
                }
                _ => CacheResult::Miss(level),
            };
            Ok(Content::entry(id, entry, result, source))
        }
        FoundFile::Fetched(File::Large(file)) => {
            let about = About::Described(Box::new(file.file_metadata()));
            let facts = Facts::of_id(about, CacheResult::Miss(file.level()), Source::Walrus);
            let length = file.length();
            let reader = LargeFileReader {
                file: file.into_shared(),
                fills: edge.fills.clone(),
                account: account.clone(),
                offset: 0,
            };
            Ok(Content { id, facts, length, source: ByteSource::stream(reader) })
        }
    }
}

/// Opens a file whose requested bytes are on disk. Files that are extracted from a quilt in memory are not found here.
async fn open_on_disk(read: &ReadRequest<'_>, patch: QuiltPatchId) -> Option<Content> {
    let edge = read.edge;
    let disk = edge.cache.disk()?;
    let file = edge.quilts.open_stored(patch, edge.patience).await?;
    let id = ContentId::Patch(patch);
    let length = file.length;
    let result = CacheResult::Hit(file.level());
    let needed = read.bytes.span(length);
    let is_small = length <= if read.bytes.is_all() { LARGE_BLOB } else { SMALL_BLOB };
    let is_popular = |range: &Range<u64>| {
        disk.should_promote(quilt::key(patch), range.end - range.start, length)
    };
    if file.fits_in_memory()
        && (is_small || needed.as_ref().is_some_and(is_popular))
        && let Some(entry) = file.load(edge.patience).await
    {
        return Some(Content::entry(id, entry, result, ServedFrom::Disk));
    }
    if needed.is_some_and(|range| !file.contains(range)) {
        return None;
    }
    Some(stream_stored(read, id, file, result, ServedFrom::Disk))
}

fn stream_stored(
    read: &ReadRequest<'_>,
    id: ContentId,
    file: StoredFile,
    result: CacheResult,
    source: ServedFrom,
) -> Content {
    let length = file.length;
    let about = About::Described(Box::new(file.metadata.clone()));
    let facts = Facts::of_id(about, result, source);
    let reader = StoredFileReader {
        file: Arc::new(file),
        account: read.account.clone(),
        timeout: read.edge.patience,
    };
    Content { id, facts, length, source: ByteSource::stream(reader) }
}

/// A reader that fetches a file column by column.
struct LargeFileReader {
    file: quilt::SharedLargeFile,
    fills: Fills,
    account: Account,
    /// The end of the previous range.
    offset: u64,
}

impl RangeReader for LargeFileReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        // A backward seek can restart the download from an aggregator, so it counts as another miss.
        if range.start < self.offset {
            match self.fills.charge(&self.account) {
                Ok(charge) => charge.spend(),
                Err(error) => {
                    return PayloadSource::from_payload_stream(stream::iter([Err(Arc::new(
                        error,
                    ))]));
                }
            }
        }
        self.offset = range.end;
        self.file.clone().stream_range(range)
    }
}

/// A reader of a file on disk or on a peer. If a read fails, it continues from origins.
struct StoredFileReader {
    file: Arc<StoredFile>,
    account: Account,
    timeout: Duration,
}

impl RangeReader for StoredFileReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        Arc::clone(&self.file).stream_range(range, self.account.clone(), self.timeout)
    }
}
