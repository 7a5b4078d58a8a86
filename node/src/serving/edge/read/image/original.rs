//! Loads all bytes of an image for a worker. Only verified bytes reach a decoder.

use std::{any::Any, future::poll_fn, time::Duration};

use bytes::{Buf as _, Bytes};
use tokio::time::timeout;

use crate::{
    cache::payload::PayloadSource,
    content::media_type::SNIFFED,
    edge::{
        context::Edge,
        error::{Code, ServeError},
        images::{source_memory::SourcePermit, store::FileVariant},
        read::{
            open_vault_file,
            source::{ByteSource, Content, ReadRequest},
        },
        resource::image::may_be_undecodable,
        selection::ByteSelection,
    },
    peer::images::Rejection,
};

/// The result of loading an image.
pub(super) enum Original {
    Loaded(LoadedImage),
    Rejected(Rejection),
    /// The caller must wait for a permit and load again. The file is closed, so the cache can evict it meanwhile.
    NeedsPermit {
        bytes: u64,
    },
    NoMemory,
    /// The version is no longer pending.
    Gone,
}

/// Verified bytes that count against the cache's memory.
pub(super) struct LoadedImage {
    pub(super) chunks: Vec<Bytes>,
    /// The cache entry or the reservation.
    _memory: Box<dyn Any + Send + Sync>,
    _permit: SourcePermit,
}

impl LoadedImage {
    /// Returns whether the bytes start like a format that the worker decodes.
    pub(super) fn is_supported(&self) -> bool {
        let start: Vec<u8> = self.chunks.iter().flatten().take(SNIFFED).copied().collect();
        wcdn_resize::is_supported(&start)
    }
}

/// Returns the timeout of [`load`]. A source's own timeout expires first, and gives a more precise error.
pub(super) fn load_timeout(edge: &Edge) -> Duration {
    edge.patience.saturating_mul(2)
}

pub(super) async fn load(
    edge: &Edge,
    image: &FileVariant,
    permit: Option<SourcePermit>,
) -> Result<Original, ServeError> {
    let loaded = timeout(load_timeout(edge), Box::pin(load_verified(edge, image, permit))).await;
    loaded.map_err(|_| {
        ServeError::new(Code::OriginsTimedOut, "reading the image timed out; try again later")
    })?
}

async fn load_verified(
    edge: &Edge,
    image: &FileVariant,
    permit: Option<SourcePermit>,
) -> Result<Original, ServeError> {
    // Pending and encrypted files have their own integrity checks.
    if !edge.fills.checks() && image.key.is_none() && image.file.pending.is_none() {
        let message = "the edge resizes only verified images, and its verify.mode is off; ask the \
            operator to enable verification, or use a URL of the original";
        return Err(ServeError::new(Code::ImageUnverified, message));
    }
    // The first viewer paid for the job. Its limits must not fail the viewers that joined.
    let account = edge.viewers.clients.own_account();
    let read = ReadRequest { edge, account: &account, bytes: ByteSelection::All, index_read: None };
    let open = || Box::pin(open_vault_file(&read, &image.file, image.key.as_deref(), image.owner));
    // A file that the worker cannot decode must not wait for memory.
    if image.file.media.as_ref().is_some_and(may_be_undecodable) {
        let Some(content) = open().await? else { return Ok(Original::Gone) };
        if !starts_like_supported_format(content).await? {
            return Ok(Original::Rejected(Rejection::PassThrough(())));
        }
    }
    let Some(content) = open().await? else { return Ok(Original::Gone) };
    if content.length > edge.images.config.max_source.bytes() {
        return reject_oversized(edge, content).await.map(Original::Rejected);
    }
    let bytes = content.length;
    let permit = permit.or_else(|| edge.images.source_memory.try_acquire(image.owner, bytes));
    let Some(permit) = permit else { return Ok(Original::NeedsPermit { bytes }) };
    collect(edge, content, permit).await
}

async fn reject_oversized(edge: &Edge, content: Content) -> Result<Rejection, ServeError> {
    let length = content.length;
    if !starts_like_supported_format(content).await? {
        return Ok(Rejection::PassThrough(()));
    }
    let limit = edge.images.config.max_source;
    Ok(Rejection::TooLarge(format!("the image has {length} bytes, and the limit is {limit}")))
}

async fn starts_like_supported_format(content: Content) -> Result<bool, ServeError> {
    let start = content.source.into_payload(0..content.length.min(SNIFFED as u64));
    Ok(wcdn_resize::is_supported(&copy(start).await?.concat()))
}

async fn collect(
    edge: &Edge,
    content: Content,
    permit: SourcePermit,
) -> Result<Original, ServeError> {
    let loaded = match content.source {
        ByteSource::Memory(entry) => LoadedImage {
            chunks: entry.slices().to_vec(),
            _memory: Box::new(entry),
            _permit: permit,
        },
        source @ ByteSource::Stream(_) => {
            let Some(memory) = edge.cache.reserve_by_size(content.length) else {
                return Ok(Original::NoMemory);
            };
            let chunks = copy(source.into_payload(0..content.length)).await?;
            LoadedImage { chunks, _memory: Box::new(memory), _permit: permit }
        }
    };
    Ok(Original::Loaded(loaded))
}

/// Copies a payload. Holding its own chunks would use up the source's read-ahead memory.
async fn copy(mut payload: PayloadSource) -> Result<Vec<Bytes>, ServeError> {
    /// Bytes to copy before cache hits on the same thread get a turn.
    const STEP: usize = 256 << 10;
    let mut chunks = Vec::new();
    while let Some(chunk) = poll_fn(|cx| payload.poll_chunk(STEP, cx)).await {
        chunks.push(Bytes::copy_from_slice(chunk?.chunk()));
        tokio::task::yield_now().await;
    }
    Ok(chunks)
}
