//! Requests to peers for one file or the index of a quilt. A peer responds only from its memory or disk.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::{Response, header::CONTENT_LENGTH};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use prost::Message;
use tokio::time::{Instant, timeout_at};

use super::{
    Peers,
    client::{ON_THE_WAY, Peer},
    error::PeerError,
    metadata::{QUILT_PART_PREFIX, RESPONSE_TIMEOUT, encode_path},
};
use crate::entry::budget::Reservation;

/// Maximum length of a requested range.
pub(crate) const MAX_RANGE_BYTES: u64 = 8 << 20;

/// Maximum size of a response, including its metadata.
const MAX_RESPONSE_BYTES: u64 = MAX_RANGE_BYTES + (1 << 20);

/// Timeout for a peer's first response about a part. An aggregator would take about as long.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// A request for a file, an index or part of a row.
#[derive(Clone, Message)]
pub(crate) struct PartRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) quilt: Vec<u8>,
    #[prost(uint32, tag = "2")]
    pub(crate) start_column: u32,
    /// One past the file's last column, or 0 for the index as a JSON listing.
    #[prost(uint32, tag = "3")]
    pub(crate) end_column: u32,
    #[prost(uint64, tag = "4")]
    pub(crate) offset: u64,
    /// The number of bytes, or 0 for a lookup. A lookup returns the first slice of a part that fits in memory, and no
    /// bytes of a larger one.
    #[prost(uint64, tag = "5")]
    pub(crate) length: u64,
    /// If set, `offset` and `length` select bytes of the quilt itself, which has this length.
    #[prost(uint64, optional, tag = "6")]
    pub(crate) quilt_length: Option<u64>,
}

/// Bytes of a part that the peer has verified.
#[derive(Message)]
pub(crate) struct PartResponse {
    /// The description of the part, in the format of the disk cache.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) metadata: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) token_epoch: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) token_seq: u64,
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) bytes: Bytes,
}

impl PartRequest {
    /// Returns the time in which a peer must respond, if only with a 404. A later response gets the peer ejected.
    pub(crate) fn timeout(&self) -> Duration {
        if self.length == 0 { LOOKUP_TIMEOUT } else { RESPONSE_TIMEOUT }
    }
}

impl Peers {
    /// Sends `request` to one peer. `reserve` provides the memory for the response, and can decline.
    pub(crate) async fn read_quilt_part(
        &self,
        peer: &Peer,
        request: &PartRequest,
        reserve: impl FnOnce(u64) -> Option<Reservation>,
    ) -> Option<(PartResponse, Reservation)> {
        let max_wait = request.timeout() + ON_THE_WAY;
        let deadline = Instant::now() + max_wait;
        let path = encode_path(QUILT_PART_PREFIX, request);
        let Ok(response) = timeout_at(deadline, peer.send_get(&path)).await else {
            // Without an immediate ejection, the read's next step would wait for this peer again.
            peer.failed(&PeerError::Silent(max_wait));
            return None;
        };
        let Some(response) = response else {
            peer.suspected();
            return None;
        };
        if !response.status().is_success() {
            return None;
        }
        let (body, memory) =
            timeout_at(deadline, read_body(response, MAX_RESPONSE_BYTES, reserve)).await.ok()??;
        let part = PartResponse::decode(body).ok()?;
        peer.served();
        self.metrics().request("found");
        self.metrics().bytes.inc_by(part.bytes.len() as u64);
        Some((part, memory))
    }
}

/// Copies a body into a buffer of its own, so that a cached file does not retain the connection's buffers.
pub(super) async fn read_body(
    response: Response<Incoming>,
    max_bytes: u64,
    reserve: impl FnOnce(u64) -> Option<Reservation>,
) -> Option<(Bytes, Reservation)> {
    // HTTP/2 fails a stream that exceeds this length.
    let length: u64 = response.headers().get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()?;
    if length > max_bytes {
        return None;
    }
    let memory = reserve(length)?;
    let mut bytes = BytesMut::with_capacity(usize::try_from(length).ok()?);
    let mut body = response.into_body();
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame.ok()?.into_data() {
            bytes.extend_from_slice(&data);
        }
    }
    Some((bytes.freeze(), memory))
}
