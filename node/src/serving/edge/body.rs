//! The body of a response, and what is noted when it ends.

use std::{
    fs::File,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::{Buf, Bytes};
use http_body::{Frame, SizeHint};
use wcdn_transport::PolledChunk;
use wcdn_types::KeyId;

use super::connection::{Connection, Stream};
use crate::{
    access_log::Pending,
    cache::{
        Cache,
        fill::error::FillError,
        payload::{self, PayloadSource},
    },
    event_log::guard::BlocklistGuard,
    names::{FileVersion as NamedFile, VaultSettings},
    traffic::{EntryTrafficCounters, NamedRequestTarget, ResponseDetails, TrafficCount},
};

/// A body of known length.
pub struct Body {
    end: Option<End>,
    bytes: PayloadSource,
    /// Bytes yet to come.
    left: u64,
}

/// Bytes on their way, counted until the connection lets go of them.
#[derive(Debug)]
pub struct Piece {
    bytes: payload::BodyChunk,
    /// Whose response it is a piece of, over HTTP/2.
    stream: Option<Arc<Stream>>,
}

impl Piece {
    /// A file with the same bytes, and where they begin there, if they are many and sent often.
    pub(super) fn file(&self, cache: &Cache) -> Option<(&File, u64)> {
        self.bytes.sendfile_source(cache)
    }
}

impl Drop for Piece {
    fn drop(&mut self) {
        if let Some(stream) = &self.stream {
            stream.record_consumed(self.bytes.remaining());
        }
    }
}

impl Buf for Piece {
    fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    fn chunk(&self) -> &[u8] {
        self.bytes.chunk()
    }

    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
        if let Some(stream) = &self.stream {
            stream.record_consumed(count);
        }
    }
}

/// What is done once a body has ended, however it ends.
pub(super) struct End {
    pub(super) connection: Arc<Connection>,
    /// The request, over HTTP/2.
    pub(super) stream: Option<Arc<Stream>>,
    /// What may come to be withheld while it is sent.
    pub(super) guard: Option<BlocklistGuard>,
    pub(super) log: Option<Box<Pending>>,
    /// The vault and the file that the URL names.
    pub(super) file: Option<(Arc<VaultSettings>, Arc<NamedFile>)>,
    /// Present if the response is counted in the traffic breakdown.
    pub(super) details: Option<Box<ResponseDetails>>,
    /// Whether no tenant pays, even one that stores the same content: a Walrus Site, a control plane's read, or an ID that its
    /// vaults declined to serve.
    pub(super) is_unbilled: bool,
    /// The API key that the request showed, where it is counted.
    pub(super) key: Option<KeyId>,
    pub(super) sent: Sent,
}

/// Bytes handed to the connection.
#[derive(Debug, Default)]
pub(super) struct Sent {
    bytes: u64,
    /// Those of them that were counted.
    counted: u64,
}

/// A long body is counted in pieces of so many bytes: as much of it is not when the node is killed.
const COUNTED_AT_ONCE: u64 = 1 << 20;

impl End {
    /// Records that the body's source failed.
    #[cold]
    fn record_error(&mut self, error: &FillError) {
        // A block also cancels the fill, whose error may arrive first.
        let log = &self.connection.log;
        if self.guard.as_mut().is_none_or(|guard| guard.is_still_allowed(log)) {
            self.connection.metrics.record_body_error(error, self.details.as_deref_mut());
        }
    }

    /// Counts what was sent since the last time, and the request with the first of it.
    fn count(&mut self, tally: Option<&EntryTrafficCounters>) {
        let Sent { bytes, counted } = &mut self.sent;
        let count = TrafficCount { requests: u64::from(*counted == 0), bytes: *bytes - *counted };
        *counted = *bytes;
        if count != TrafficCount::default() {
            let content = self.guard.as_ref().map(|guard| (guard.content_id(), tally));
            let file = self.file.as_ref().map(|(vault, file)| NamedRequestTarget {
                vault: vault.id(),
                file: &file.id,
                content: file.content,
                tally: &file.tally,
            });
            let metrics = &self.connection.metrics;
            if self.is_unbilled
                && let Some((counters, (id, _))) = metrics.traffic_counters().zip(content)
            {
                counters.record_unbilled(id, count);
            }
            metrics.record_bytes_sent(
                content.filter(|_| !self.is_unbilled),
                file,
                self.key.as_ref(),
                count,
            );
        }
    }
}

/// Where it is counted what is sent of an entry.
fn tally(bytes: &PayloadSource) -> Option<&EntryTrafficCounters> {
    match bytes {
        PayloadSource::Entry(entry, _) => Some(entry.tally()),
        PayloadSource::Bytes(_)
        | PayloadSource::Reserved(..)
        | PayloadSource::Stream(..)
        | PayloadSource::Empty => None,
    }
}

impl std::fmt::Debug for Body {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Body").field("left", &self.left).finish_non_exhaustive()
    }
}

impl Body {
    pub(super) fn new(bytes: PayloadSource, length: u64) -> Self {
        Self { bytes, left: length, end: None }
    }

    pub(super) fn bytes(bytes: impl Into<Bytes>) -> Self {
        let bytes = bytes.into();
        let length = bytes.len() as u64;
        Self::new(PayloadSource::Bytes(bytes), length)
    }

    pub(super) fn empty() -> Self {
        Self::bytes(Bytes::new())
    }

    pub(super) fn length(&self) -> u64 {
        self.left
    }

    /// Returns whether the bytes come from a stream, which can fail after the headers are sent.
    pub(super) fn is_streamed(&self) -> bool {
        matches!(self.bytes, PayloadSource::Stream(..))
    }

    pub(super) fn set_end(&mut self, end: End) {
        self.end = Some(end);
    }

    /// Yields the next chunk, of at most `max_bytes`.
    pub(super) fn poll_piece(
        &mut self,
        cx: &mut Context<'_>,
        max_bytes: usize,
    ) -> PolledChunk<Piece, Arc<FillError>> {
        // The transport stops polling after an error or the end, so a failure is recorded once.
        let bytes = match ready!(self.bytes.poll_chunk(max_bytes, cx)) {
            Some(Ok(bytes)) => bytes,
            Some(Err(error)) => {
                if let Some(end) = &mut self.end {
                    end.record_error(&error);
                }
                return Poll::Ready(Some(Err(error)));
            }
            None => {
                if self.left > 0
                    && let Some(end) = &mut self.end
                {
                    end.record_error(&FillError::Abandoned);
                }
                return Poll::Ready(None);
            }
        };
        let stream = self.end.as_ref().and_then(|end| end.stream.clone());
        if let Some(stream) = &stream {
            stream.record_queued(bytes.remaining());
        }
        let piece = Piece { bytes, stream };
        if let Some(End { guard: Some(guard), connection, stream, .. }) = &mut self.end
            && !guard.is_still_allowed(&connection.log)
        {
            // The connection may have been faster (`Streams::abort_revoked`).
            let is_first = stream.as_ref().is_none_or(|stream| stream.mark_aborted());
            connection.log.metrics.cut.inc_by(u64::from(is_first));
            return Poll::Ready(Some(Err(Arc::new(FillError::Withheld))));
        }
        let Self { bytes, left, end } = self;
        *left = left.saturating_sub(piece.remaining() as u64);
        if let Some(end) = end {
            end.sent.bytes += piece.remaining() as u64;
            if end.sent.bytes - end.sent.counted >= COUNTED_AT_ONCE {
                end.count(tally(bytes));
            }
        }
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }
}

impl http_body::Body for Body {
    type Data = Piece;
    type Error = Arc<FillError>;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> PolledChunk<Piece, Self::Error> {
        self.get_mut().poll_piece(cx, usize::MAX)
    }

    fn is_end_stream(&self) -> bool {
        self.left == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left)
    }
}

impl Drop for Body {
    fn drop(&mut self) {
        let Some(end) = &mut self.end else { return };
        end.count(tally(&self.bytes));
        if self.left > 0 {
            end.connection.metrics.responses_cut.inc();
        }
        if let Some(details) = end.details.take()
            && let Some(counters) = end.connection.metrics.traffic_counters()
        {
            counters.record_details(*details, end.sent.bytes);
        }
        if let Some(log) = end.log.take() {
            log.ended(end.sent.bytes, self.left == 0);
        }
    }
}
