//! Bodies of files that are stored as several blobs.
//!
//! Each part is fetched, verified and cached like any other blob. A response holds at most two parts: the one that it is sending,
//! and the next.

use std::{
    ops::Range,
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::stream;
use rand::RngExt as _;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep},
};
use wcdn_types::ContentId;

use super::{
    source::{ByteSource, Content, RangeReader, ReadRequest},
    walrus,
};
use crate::{
    cache::{
        Lookup,
        fill::error::{Exhaustion, FillError, Tried},
        payload::PayloadSource,
    },
    clients::Account,
    content::{etag, media_type::MediaType},
    edge::{
        cache_key::blob_key,
        context::Edge,
        error::{Code, ServeError},
        response::{About, Facts},
        selection::ByteSelection,
    },
    names::{FileVersion, PartRange, SplitFile},
};

/// Distance from the end of a part at which the next one is opened. An aggregator needs seconds for the first byte of a blob.
const OPEN_AHEAD_BYTES: u64 = 32 << 20;

/// The random delay before a part is opened again. An attempt can cost the client a miss.
const RETRY_JITTER: Range<Duration> = Duration::from_millis(100)..Duration::from_millis(500);

/// Opens the stored bytes of a certified version, whether or not it is split.
pub(super) async fn open_version(
    read: &ReadRequest<'_>,
    file: &FileVersion,
) -> Result<Content, ServeError> {
    match file.split() {
        Some(parts) => Box::pin(open(read, file.content, parts)).await,
        None => walrus::open(read, file.content).await,
    }
}

/// Opens only the part with the first selected byte. It determines the response's cache status and verification level.
async fn open(
    read: &ReadRequest<'_>,
    id: ContentId,
    parts: &Arc<SplitFile>,
) -> Result<Content, ServeError> {
    let length = parts.length();
    let selected = read.bytes.first_range(length).and_then(|range| parts.locate(&range));
    let bytes = selected.as_ref().map_or(ByteSelection::Metadata, selection_of);
    let part = selected.clone().or_else(|| parts.locate(&(0..length)));
    let part = part.expect("a split file has at least one byte");
    let first = open_part(&read.with_bytes(bytes), &part).await?;

    // The first bytes of a part say nothing about the file's type.
    let media = first.facts.about.media().is_some().then_some(MediaType::OCTET_STREAM);
    let about = About::Arriving { etag: etag::etag(&id), media };
    let facts = Facts::of_id(about, first.facts.result, first.facts.served_from());
    let mut reader = SplitReader::new(read, parts);
    reader.first = selected.zip(Some(first.source));
    Ok(Content { id, facts, length, source: ByteSource::stream(reader) })
}

/// A reader that maps the offsets of a file to its parts.
pub(super) struct SplitReader {
    opener: PartOpener,
    parts: Arc<SplitFile>,
    /// The part that was opened for the response's headers.
    first: Option<(PartRange, ByteSource)>,
}

impl SplitReader {
    pub(super) fn new(read: &ReadRequest<'_>, parts: &Arc<SplitFile>) -> Self {
        let opener =
            PartOpener { edge: Weak::clone(&read.edge.this), account: read.account.clone() };
        Self { opener, parts: Arc::clone(parts), first: None }
    }
}

impl RangeReader for SplitReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        let mut transfer = Transfer {
            opener: self.opener.clone(),
            parts: Arc::clone(&self.parts),
            unopened: range,
            current: PayloadSource::Empty,
            current_bytes: 0,
            ahead: None,
            block_generation: None,
        };
        if let Some((opened, source)) = self.first.take()
            && let Some(part) = self.parts.locate(&transfer.unopened)
            && part.id == opened.id
        {
            transfer.begin_part(part, source);
        }
        PayloadSource::from_payload_stream(stream::try_unfold(
            transfer,
            |mut transfer| async move { Ok(transfer.next().await?.map(|bytes| (bytes, transfer))) },
        ))
    }
}

/// The progress of one range.
struct Transfer {
    opener: PartOpener,
    parts: Arc<SplitFile>,
    /// The rest of the range after `current`.
    unopened: Range<u64>,
    current: PayloadSource,
    /// The number of bytes that `current` has yet to return.
    current_bytes: u64,
    /// The first part of `unopened`, if it is being opened in the background.
    ahead: Option<oneshot::Receiver<ByteSource>>,
    /// The block generation at the last check of the parts.
    block_generation: Option<u64>,
}

impl Transfer {
    async fn next(&mut self) -> Result<Option<PayloadSource>, Arc<FillError>> {
        let edge = self.opener.edge.upgrade().ok_or(FillError::Abandoned)?;
        if self.current_bytes == 0 {
            // The next part may need the memory of this one.
            self.current = PayloadSource::Empty;
            let Some(part) = self.parts.locate(&self.unopened) else { return Ok(None) };
            self.check_blocks(&edge)?;
            let opened = match self.ahead.take() {
                Some(receiver) => receiver.await.ok(),
                None => None,
            };
            let source = match opened {
                Some(source) => source,
                None => Box::pin(self.opener.open_with_retry(&edge, &part)).await?,
            };
            self.begin_part(part, source);
        }
        let result = self.current.next_part().await;
        // A block also cancels the fill, whose error would hide the cause.
        self.check_blocks(&edge)?;
        let bytes = result?.ok_or(FillError::Abandoned)?;
        self.current_bytes = self.current_bytes.saturating_sub(bytes.buffered_len());
        // This follows the read, so that it never competes with the first bytes of a seek.
        if self.ahead.is_none()
            && self.current_bytes <= OPEN_AHEAD_BYTES
            && let Some(part) = self.parts.locate(&self.unopened)
        {
            self.ahead = self.opener.open_ahead(&edge, part);
        }
        Ok(Some(bytes))
    }

    fn begin_part(&mut self, part: PartRange, source: ByteSource) {
        self.current_bytes = part.range.end - part.range.start;
        self.unopened.start += self.current_bytes;
        self.current = source.into_payload(part.range);
    }

    /// Fails if any part is blocked. The response's own guard knows only the file's ID.
    fn check_blocks(&mut self, edge: &Edge) -> Result<(), FillError> {
        let generation = edge.log.block_generation();
        if self.block_generation.replace(generation) != Some(generation)
            && self.parts.ids().any(|id| edge.log.is_blocked(&ContentId::Blob(id)))
        {
            edge.log.metrics.cut.inc();
            return Err(FillError::Withheld);
        }
        Ok(())
    }
}

/// The context for opening parts after a response has started.
#[derive(Clone)]
struct PartOpener {
    edge: Weak<Edge>,
    account: Account,
}

impl PartOpener {
    async fn open(&self, edge: &Edge, part: &PartRange) -> Result<ByteSource, ServeError> {
        let read = ReadRequest {
            edge,
            account: &self.account,
            bytes: selection_of(part),
            index_read: None,
        };
        Ok(open_part(&read, part).await?.source)
    }

    /// Waits for a miss budget, the edge's capacity or a part's hashes, so that a download is slowed down rather than cut.
    async fn open_with_retry(
        &self,
        edge: &Edge,
        part: &PartRange,
    ) -> Result<ByteSource, FillError> {
        let mut first_failure = None;
        loop {
            let code = match self.open(edge, part).await {
                Ok(source) => return Ok(source),
                Err(error) => error.code(),
            };
            let is_temporary = matches!(code, Code::RateLimited | Code::Overloaded);
            let failed_at = *first_failure.get_or_insert_with(Instant::now);
            if !is_temporary || failed_at.elapsed() >= edge.patience {
                return Err(body_error(code));
            }
            let delay = rand::rng().random_range(RETRY_JITTER);
            sleep(delay).await;
        }
    }

    /// Opens a part in a task, because a body is not polled while its viewer is slow. Dropping the receiver cancels the task.
    ///
    /// Returns `None` if the client or the edge has no spare capacity.
    fn open_ahead(
        &self,
        edge: &Arc<Edge>,
        part: PartRange,
    ) -> Option<oneshot::Receiver<ByteSource>> {
        let fills = &edge.fills;
        let memory = if part.size > fills.whole() { fills.slice_of(part.size) } else { part.size };
        if !fills.may_fetch_ahead(&self.account) || !fills.has_spare_memory(memory) {
            return None;
        }
        let (mut sender, receiver) = oneshot::channel();
        let opener = self.clone();
        let edge = Arc::clone(edge);
        fills.spawn(async move {
            let opened = tokio::select! {
                opened = Box::pin(opener.open(&edge, &part)) => opened,
                () = sender.closed() => return,
            };
            // After a failure, the response opens the part itself and reports that result.
            if let Ok(source) = opened {
                drop(sender.send(source));
            }
        });
        Some(receiver)
    }
}

async fn open_part(read: &ReadRequest<'_>, part: &PartRange) -> Result<Content, ServeError> {
    if let Lookup::Refused(reason) = read.edge.cache.lookup(&blob_key(part.id)) {
        return Err(reason.into());
    }
    let content = walrus::open(read, ContentId::Blob(part.id)).await?;
    if content.length != part.size {
        let message =
            format!("a part of the file has {} bytes instead of {}", content.length, part.size);
        return Err(ServeError::new(Code::OriginsFailed, message));
    }
    Ok(content)
}

fn selection_of(part: &PartRange) -> ByteSelection<'static> {
    match part.range == (0..part.size) {
        true => ByteSelection::All,
        false => ByteSelection::Exact(part.range.clone()),
    }
}

/// Returns the error that ends a body whose next part cannot be opened.
fn body_error(code: Code) -> FillError {
    let kind = match code {
        Code::BlobNotFound => return FillError::NotFound,
        Code::Blocked => return FillError::Blocked,
        Code::RateLimited => return FillError::Throttled { retry_after: Duration::ZERO },
        Code::Overloaded => return FillError::Abandoned,
        Code::OriginsBusy => Exhaustion::Busy(None),
        Code::OriginsTimedOut => Exhaustion::TimedOut,
        _ => Exhaustion::Broken,
    };
    FillError::Exhausted { tried: Tried::default(), kind }
}
