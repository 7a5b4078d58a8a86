//! Fault injection and request statistics for a gateway.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc, task::Poll, time::Duration};

use axum::{
    Json, Router,
    body::Body,
    extract::{Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
    routing::get,
};
use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream, stream::BoxStream};
use http::{StatusCode, header};
use serde::{Deserialize, Serialize};
use wcdn_ipfs::Cid;

use super::{Gateway, blocks::BlockStore, request::ResponseFormat, walk::DagWalk};
use crate::standin::{
    faults::Refused,
    socket::{Cut, Ending},
};

/// The faults of one gateway. All faults that are set apply together.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Delay before the response headers, in milliseconds.
    pub latency_ms: u64,
    /// Probability of an error response. Defaults to 1 if only a status is set.
    pub error_rate: Option<f64>,
    /// Status of error responses. Defaults to 500 if only a rate is set.
    pub status: Option<u16>,
    /// `Retry-After` for 429, 503 and 504, in seconds. Defaults to 1.
    pub retry_after_s: Option<u64>,
    /// Return 200 with an HTML page.
    pub html: bool,
    /// Close every connection without a response.
    pub refuse: bool,
    /// Close the connection after this many body bytes.
    pub truncate_at: Option<usize>,
    /// Stop sending after this many body bytes, but keep the connection open.
    pub stall_at: Option<usize>,
    /// Delay before each block, in milliseconds.
    pub block_ms: u64,
    /// Flip a bit in every block.
    pub corrupt: bool,
    /// Flip a bit in the block of this CID.
    pub corrupt_block: Option<String>,
    /// Treat the block with this CID as missing: return 404, and end archives when they reach it.
    pub lacks: Option<String>,
    /// Override the `Content-Type` of all content.
    pub content_type: Option<String>,

    /// Reject CAR requests with 406.
    pub without_car: bool,
    /// End CAR archives cleanly after this many blocks.
    pub car_blocks: Option<usize>,
    /// Send CAR blocks out of order, and declare `order=unk`.
    pub unordered: bool,
    /// Start CAR archives with this many unrequested blocks.
    pub extra_blocks: usize,
}

/// Counts of content requests. Paths that start with `/_` are not counted.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct RequestStats {
    requests: u64,
    by_cid: BTreeMap<String, u64>,
    /// Successful requests for blocks, and for CAR archives.
    blocks: u64,
    cars: u64,
}

pub(super) fn routes() -> Router<Arc<Gateway>> {
    let faults = get(get_faults).put(set_faults).delete(clear_faults);
    Router::new().route("/_faults", faults).route("/_stats", get(get_stats))
}

async fn get_faults(State(gateway): State<Arc<Gateway>>) -> Json<Faults> {
    Json(gateway.faults.lock().clone())
}

/// Sets the faults. Accepts JSON with any `Content-Type`, because curl defaults to a form type.
async fn set_faults(State(gateway): State<Arc<Gateway>>, body: Bytes) -> Response {
    let faults = serde_json::from_slice::<Faults>(&body).map_err(|error| error.to_string());
    match faults.and_then(Faults::validate) {
        Ok(faults) => {
            gateway.faults.lock().clone_from(&faults);
            Json(faults).into_response()
        }
        Err(reason) => (StatusCode::BAD_REQUEST, format!("{reason}\n")).into_response(),
    }
}

async fn clear_faults(State(gateway): State<Arc<Gateway>>) -> Json<Faults> {
    *gateway.faults.lock() = Faults::default();
    Json(Faults::default())
}

async fn get_stats(State(gateway): State<Arc<Gateway>>) -> Json<RequestStats> {
    Json(gateway.stats.lock().clone())
}

/// Counts a request and applies the configured faults.
pub(super) async fn inject_faults(
    State(gateway): State<Arc<Gateway>>,
    request: Request,
    next: Next,
) -> Response {
    gateway.stats.lock().count_request(request.uri().path());
    let faults = gateway.faults.lock().clone();
    tokio::time::sleep(Duration::from_millis(faults.latency_ms)).await;
    if faults.refuse {
        let mut response = Response::new(Body::empty());
        response.extensions_mut().insert(Refused);
        return response;
    }
    if let Some(error) = faults.injected_error() {
        return error;
    }
    if faults.html {
        let page = "<!doctype html><title>Welcome</title><h1>It works!</h1>\n";
        return ([(header::CONTENT_TYPE, "text/html")], page).into_response();
    }
    next.run(request).await
}

impl Faults {
    fn validate(self) -> Result<Self, String> {
        if !self.error_rate.is_none_or(|share| (0.0..=1.0).contains(&share)) {
            return Err("error_rate must be between 0 and 1".to_owned());
        }
        for text in [&self.corrupt_block, &self.lacks].into_iter().flatten() {
            text.parse::<Cid>().map_err(|error| format!("invalid CID {text:?}: {error}"))?;
        }
        Ok(self)
    }

    fn injected_error(&self) -> Option<Response> {
        let rate = self.error_rate.unwrap_or(if self.status.is_some() { 1.0 } else { 0.0 });
        if rand::random::<f64>() >= rate {
            return None;
        }
        let status = StatusCode::from_u16(self.status.unwrap_or(500));
        let status = status.unwrap_or(StatusCode::BAD_GATEWAY);
        let mut response = (status, "injected fault\n").into_response();
        if matches!(status.as_u16(), 429 | 503 | 504) {
            let wait = self.retry_after_s.unwrap_or(1);
            response.headers_mut().insert(header::RETRY_AFTER, wait.into());
        }
        Some(response)
    }

    /// Returns the CID of the block to treat as missing.
    pub(super) fn missing_block(&self) -> Option<Cid> {
        self.lacks.as_ref()?.parse().ok()
    }

    /// Corrupts a block if a fault requires it.
    pub(super) fn maybe_corrupt(&self, cid: &Cid, block: Bytes) -> Bytes {
        let is_target = |text: &String| text.parse::<Cid>().is_ok_and(|it| it == *cid);
        if !self.corrupt && !self.corrupt_block.as_ref().is_some_and(is_target) {
            return block;
        }
        let mut block = BytesMut::from(&block[..]);
        let middle = block.len() / 2;
        block.get_mut(middle).into_iter().for_each(|byte| *byte ^= 1);
        block.freeze()
    }

    /// Applies the ordering, truncation and extra-block faults to an archive's blocks.
    pub(super) fn apply_to_blocks(
        &self,
        walk: DagWalk,
    ) -> Box<dyn Iterator<Item = (Cid, Bytes)> + Send> {
        /// Limit on the blocks buffered for reordering, since an archive may be endless.
        const MAX_REORDERED_BLOCKS: usize = 100_000;
        let limit = self.car_blocks.unwrap_or(usize::MAX);
        let extra = (0..self.extra_blocks).map(|n| {
            let block = Bytes::from(format!("nobody asked for this: {n}"));
            (BlockStore::default().insert_file(&block).cid, block)
        });
        if !self.unordered {
            return Box::new(extra.chain(walk).take(limit));
        }
        let blocks: Vec<_> = walk.take(MAX_REORDERED_BLOCKS).collect();
        Box::new(extra.chain(blocks.into_iter().rev()).take(limit))
    }

    /// Streams a body with the delay, stall and truncation faults applied.
    pub(super) fn stream_body(&self, pieces: BoxStream<'static, Bytes>, cut: Cut) -> Body {
        let delay = Duration::from_millis(self.block_ms);
        let mut pieces = match delay.is_zero() {
            true => pieces,
            false => pieces
                .then(move |piece| async move {
                    tokio::time::sleep(delay).await;
                    piece
                })
                .boxed(),
        };
        let cut = self.truncate_at.map(|_| cut);
        let mut remaining = self.truncate_at.or(self.stall_at).unwrap_or(usize::MAX);
        Body::from_stream(stream::poll_fn(move |context| {
            if remaining == 0 {
                if let Some(cut) = &cut {
                    cut.behind_this(Ending::Closed);
                }
                return Poll::Pending;
            }
            pieces.poll_next_unpin(context).map(|piece| {
                let mut piece = piece?;
                piece.truncate(remaining);
                remaining -= piece.len();
                Some(Ok::<_, Infallible>(piece))
            })
        }))
    }
}

impl RequestStats {
    fn count_request(&mut self, path: &str) {
        self.requests += 1;
        let cid = path.split('/').find_map(|segment| segment.parse::<Cid>().ok());
        if let Some(cid) = cid {
            *self.by_cid.entry(cid.to_string()).or_default() += 1;
        }
    }

    /// Counts a response that is about to be sent.
    pub(super) fn record_response(&mut self, format: &ResponseFormat) {
        match format {
            ResponseFormat::Raw => self.blocks += 1,
            ResponseFormat::Car(_) => self.cars += 1,
        }
    }
}
