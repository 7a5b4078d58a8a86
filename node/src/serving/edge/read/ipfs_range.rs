//! A range of an IPFS file that cannot be fetched whole, because a block outside the range is unavailable.
//!
//! The blocks are verified as always, but nothing is cached.

use std::{pin::pin, sync::Arc};

use futures_util::{StreamExt as _, stream};
use http::HeaderValue;
use tokio::{sync::mpsc, time::timeout};
use wcdn_ipfs::Cid;
use wcdn_types::ContentId;

use super::source::{ByteSource, Content, NoBytes, ReadRequest, Started};
use crate::{
    cache::{fill::error::FillError, payload::PayloadSource},
    content::{Source, media_type::MediaType},
    edge::{
        error::{Code, ServeError},
        range::Resolved,
        response::{About, CacheResult, Facts},
        selection::ByteSelection,
    },
    entry::Level,
    overload::ShedReason,
};

/// Reads only the requested range, after fetching the whole file failed with `error`.
///
/// # Errors
/// `error`, unless the request is for one range and the first block of that range is available.
pub(super) async fn fall_back_to_range(
    read: &ReadRequest<'_>,
    cid: &Cid,
    etag: HeaderValue,
    error: ServeError,
) -> Result<Content, ServeError> {
    let lacks_block = [Code::BlobNotFound, Code::OriginsFailed].contains(&error.code());
    let is_range = matches!(read.bytes, ByteSelection::Header(_));
    if !lacks_block || !is_range {
        return Err(error);
    }
    timeout(read.edge.patience, read_requested_range(read, cid, etag))
        .await
        .ok()
        .flatten()
        .ok_or(error)
}

async fn read_requested_range(
    read: &ReadRequest<'_>,
    cid: &Cid,
    etag: HeaderValue,
) -> Option<Content> {
    let edge = read.edge;
    let body = Some(edge.ipfs.file_body(cid)).filter(|body| body.may_span_blocks())?;
    let charge = edge.fills.charge(read.account).ok()?;
    charge.spend();
    let opened = body.open().await.ok()?;
    let length = opened.size();
    let Resolved::Single(range) = read.bytes.resolve(length) else { return None };
    if range == (0..length) {
        return None;
    }
    let mut reader = opened.read_range(range.clone()).ok()?;
    let first = reader.next_chunk().await.ok()??;
    // The charge lasts as long as the stream, so the client's limit on concurrent fills applies.
    let rest = stream::try_unfold((reader, charge), |(mut reader, charge)| async move {
        Ok::<_, FillError>(reader.next_chunk().await?.map(|bytes| (bytes, (reader, charge))))
    });
    let cache = Arc::clone(&edge.cache);
    let chunks = stream::iter([Ok(first)]).chain(rest).map(move |bytes| {
        let bytes = bytes.map_err(Arc::new)?;
        let memory = cache.reserve(bytes.len() as u64);
        let memory = memory.ok_or_else(|| Arc::new(FillError::Shed(ShedReason::Memory)))?;
        Ok(PayloadSource::Reserved(bytes, Arc::new(memory)))
    });
    let about = About::Arriving { etag, media: Some(MediaType::OCTET_STREAM) };
    let mut facts = Facts::of_id(about, CacheResult::Asked(Level::Full), Source::Ipfs);
    // The first bytes were not seen, so a later response may have another type.
    facts.name_is_immutable = false;
    // A body is not polled while its viewer is slow or it waits for its turn. A task keeps the gateway's response moving.
    let (sender, mut receiver) = mpsc::channel(1);
    edge.fills.spawn(async move {
        let mut chunks = pin!(chunks);
        while let Ok(slot) = sender.reserve().await {
            let next = tokio::select! {
                next = chunks.next() => next,
                () = sender.closed() => None,
            };
            let Some(chunk) = next else { return };
            slot.send(chunk);
        }
    });
    let chunks = stream::poll_fn(move |cx| receiver.poll_recv(cx));
    let payload = Some(PayloadSource::from_payload_stream(chunks));
    let source =
        ByteSource::stream(Started { range, payload, source: ByteSource::stream(NoBytes) });
    Some(Content { id: ContentId::Blob(crate::ipfs::id(cid)), facts, length, source })
}
