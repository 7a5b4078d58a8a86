//! Bodies of files that are not on Walrus yet, or whose chunks are still in memory after certification.

use std::{ops::Range, sync::Arc, time::Duration};

use wcdn_daemon::fair::OwnerKey;
use wcdn_types::chunks::CHUNK_BYTES;

use super::{
    source::{ByteSource, Content, ReadRequest},
    upload_reader::{UploadReader, chunk_indexes, chunks_ahead},
};
use crate::{
    cache::Lookup,
    content::{ServedFrom, media_type::MediaType},
    edge::{
        error::ServeError,
        response::{About, CacheResult, Facts},
    },
    entry::{Entry, Level},
    names::FileVersion,
    pending::{PendingError, PendingReader},
};

/// Age up to which chunks are used for a certified file. The file then moves to the other cache tiers, like any other.
const MAX_REUSE_AGE: Duration = Duration::from_secs(600);

/// Ignores what aggregators reported about a pending version, which they do not know yet.
pub(super) fn trusted(file: &FileVersion, cached: Lookup) -> Lookup {
    match &cached {
        _ if file.pending.is_none() => cached,
        Lookup::Hit(entry) if entry.record().level.is_verified() => cached,
        _ => Lookup::Miss,
    }
}

/// Returns the body if every requested chunk is in memory.
pub(super) fn find_cached(
    read: &ReadRequest<'_>,
    file: &Arc<FileVersion>,
    owner: OwnerKey,
) -> Option<Content> {
    let edge = read.edge;
    let upload = file.upload()?;
    let is_usable = |entry: &Arc<Entry>| {
        file.pending.is_some()
            || entry.age() < MAX_REUSE_AGE && !file.is_purged_since(&edge.log, entry.record().token)
    };
    let mut chunks = requested_chunks(read, upload.size)
        .map(|index| edge.pending.cached(upload.id, Some(index)).filter(is_usable));
    let first = chunks.next()??;
    let reader = || edge.pending.reader(file, owner);
    chunks
        .all(|chunk| chunk.is_some())
        .then(|| content_of(read, file, first, ServedFrom::Memory, reader))
}

/// Reads the first requested chunk of a pending file. Returns `None`, and marks the version, if it is no longer pending.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    file: &Arc<FileVersion>,
    owner: OwnerKey,
) -> Result<Option<Content>, ServeError> {
    let edge = read.edge;
    // Certification may happen while the first chunk is read.
    edge.names.watch_certification(file);
    let mut reader =
        edge.pending.reader(file, owner).ok_or_else(ServeError::pending_unavailable)?;
    let chunks = requested_chunks(read, reader.upload.size);
    let range = read.bytes.first_range(reader.upload.size).unwrap_or_default();
    let first = chunk_indexes(&range).start;
    let is_free =
        chunks.clone().all(|index| edge.pending.is_cached_or_running(reader.upload.id, index));
    let charge = (!is_free).then(|| edge.fills.charge(read.account)).transpose();
    reader.charge = charge
        .map_err(|error| ServeError::from(&error))?
        .inspect(|charge| charge.spend())
        .map(Arc::new);
    match reader.chunk_with_read_ahead(first, chunks_ahead(&range)).await {
        Ok((entry, source)) => Ok(Some(content_of(read, file, entry, source, || Some(reader)))),
        Err(PendingError::Gone) => {
            file.mark_gone();
            Ok(None)
        }
        // The name now resolves to the copy on Walrus.
        Err(PendingError::Unavailable) if file.certified_as().is_some() => Ok(None),
        Err(PendingError::Unavailable) => Err(ServeError::pending_unavailable()),
    }
}

fn content_of(
    read: &ReadRequest<'_>,
    file: &Arc<FileVersion>,
    chunk: Arc<Entry>,
    source: ServedFrom,
    reader: impl FnOnce() -> Option<PendingReader>,
) -> Content {
    let id = file.content;
    let length = chunk.record().total;
    let result = match source {
        ServedFrom::Memory => CacheResult::Hit(Level::Full),
        _ => CacheResult::Miss(Level::Full),
    };
    if length > CHUNK_BYTES
        && let Some(reader) = reader()
    {
        let about =
            About::Arriving { etag: chunk.etag().clone(), media: Some(MediaType::OCTET_STREAM) };
        return Content {
            id,
            facts: Facts::of_id(about, result, source),
            length,
            source: ByteSource::stream(UploadReader::new(read, file, reader)),
        };
    }
    Content::entry(id, chunk, result, source)
}

fn requested_chunks(read: &ReadRequest<'_>, size: u64) -> Range<u32> {
    chunk_indexes(&read.bytes.span(size).unwrap_or_default())
}
