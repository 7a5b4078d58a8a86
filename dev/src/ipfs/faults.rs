//! How a gateway can be made to misbehave, and what it was asked.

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

use super::{Gateway, asked::Format, blocks::Blocks, walk::Walk};
use crate::standin::{
    faults::Refused,
    socket::{Cut, Ending},
};

/// The faults of one gateway; all of them together, if several are set.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Wait so long before the head.
    pub latency_ms: u64,
    /// Answer errors with this probability; 1 if only a status is given.
    pub error_rate: Option<f64>,
    /// The status of those errors; 500 if only a rate is given.
    pub status: Option<u16>,
    /// After how long to come again, as 429, 503 and 504 say; a second if not given.
    pub retry_after_s: Option<u64>,
    /// Answer 200 with a page.
    pub html: bool,
    /// Close every connection without an answer.
    pub refuse: bool,
    /// Close the connection after so many bytes of a body.
    pub truncate_at: Option<usize>,
    /// Send nothing more after so many bytes of a body, and keep the connection.
    pub stall_at: Option<usize>,
    /// Wait so long before each block.
    pub block_ms: u64,
    /// Flip a bit in every block.
    pub corrupt: bool,
    /// Flip a bit in the block of this CID.
    pub corrupt_block: Option<String>,
    /// Lack the block of this CID: 404, and the end of an archive that comes to it.
    pub lacks: Option<String>,
    /// Say that everything is of this media type.
    pub content_type: Option<String>,

    /// Have no CARs: 406.
    pub without_car: bool,
    /// End CARs after so many blocks, as if those were all.
    pub car_blocks: Option<usize>,
    /// Send blocks of CARs in another order, and say so.
    pub unordered: bool,
    /// Begin CARs with so many blocks that nobody asked for.
    pub extra_blocks: usize,
}

/// What a gateway was asked for: content only, not what begins with `/_`.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Stats {
    requests: u64,
    by_cid: BTreeMap<String, u64>,
    /// Requests for blocks that were there, and those for CARs.
    blocks: u64,
    cars: u64,
}

pub(super) fn routes() -> Router<Arc<Gateway>> {
    let faults = get(shown).put(set).delete(cleared);
    Router::new().route("/_faults", faults).route("/_stats", get(stats))
}

async fn shown(State(gateway): State<Arc<Gateway>>) -> Json<Faults> {
    Json(gateway.faults.lock().clone())
}

/// Takes JSON whatever its `Content-Type`: curl's default is a form's.
async fn set(State(gateway): State<Arc<Gateway>>, body: Bytes) -> Response {
    let faults = serde_json::from_slice::<Faults>(&body).map_err(|error| error.to_string());
    match faults.and_then(Faults::checked) {
        Ok(faults) => {
            gateway.faults.lock().clone_from(&faults);
            Json(faults).into_response()
        }
        Err(why) => (StatusCode::BAD_REQUEST, format!("{why}\n")).into_response(),
    }
}

async fn cleared(State(gateway): State<Arc<Gateway>>) -> Json<Faults> {
    *gateway.faults.lock() = Faults::default();
    Json(Faults::default())
}

async fn stats(State(gateway): State<Arc<Gateway>>) -> Json<Stats> {
    Json(gateway.stats.lock().clone())
}

/// Counts a request, and lets it misbehave as it should.
pub(super) async fn before(
    State(gateway): State<Arc<Gateway>>,
    request: Request,
    next: Next,
) -> Response {
    gateway.stats.lock().count(request.uri().path());
    let faults = gateway.faults.lock().clone();
    tokio::time::sleep(Duration::from_millis(faults.latency_ms)).await;
    if faults.refuse {
        let mut response = Response::new(Body::empty());
        response.extensions_mut().insert(Refused);
        return response;
    }
    if let Some(error) = faults.error() {
        return error;
    }
    if faults.html {
        let page = "<!doctype html><title>Welcome</title><h1>It works!</h1>\n";
        return ([(header::CONTENT_TYPE, "text/html")], page).into_response();
    }
    next.run(request).await
}

impl Faults {
    fn checked(self) -> Result<Self, String> {
        if !self.error_rate.is_none_or(|share| (0.0..=1.0).contains(&share)) {
            return Err("error_rate must be between 0 and 1".to_owned());
        }
        for text in [&self.corrupt_block, &self.lacks].into_iter().flatten() {
            text.parse::<Cid>().map_err(|error| format!("invalid CID {text:?}: {error}"))?;
        }
        Ok(self)
    }

    fn error(&self) -> Option<Response> {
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

    /// The block that is not there.
    pub(super) fn lacked(&self) -> Option<Cid> {
        self.lacks.as_ref()?.parse().ok()
    }

    /// A block as it is sent.
    pub(super) fn spoil(&self, cid: &Cid, block: Bytes) -> Bytes {
        let is_this = |text: &String| text.parse::<Cid>().is_ok_and(|it| it == *cid);
        if !self.corrupt && !self.corrupt_block.as_ref().is_some_and(is_this) {
            return block;
        }
        let mut block = BytesMut::from(&block[..]);
        let middle = block.len() / 2;
        block.get_mut(middle).into_iter().for_each(|byte| *byte ^= 1);
        block.freeze()
    }

    /// The blocks of an archive as they are sent.
    pub(super) fn arrange(&self, walk: Walk) -> Box<dyn Iterator<Item = (Cid, Bytes)> + Send> {
        /// An archive that has no end is never in another order.
        const MOST: usize = 100_000;
        let most = self.car_blocks.unwrap_or(usize::MAX);
        let others = (0..self.extra_blocks).map(|n| {
            let block = Bytes::from(format!("nobody asked for this: {n}"));
            (Blocks::default().file(&block).cid, block)
        });
        if !self.unordered {
            return Box::new(others.chain(walk).take(most));
        }
        let blocks: Vec<_> = walk.take(MOST).collect();
        Box::new(others.chain(blocks.into_iter().rev()).take(most))
    }

    /// The pieces of a body, until it breaks off.
    pub(super) fn send(&self, pieces: BoxStream<'static, Bytes>, cut: Cut) -> Body {
        let wait = Duration::from_millis(self.block_ms);
        let mut pieces = match wait.is_zero() {
            true => pieces,
            false => pieces
                .then(move |piece| async move {
                    tokio::time::sleep(wait).await;
                    piece
                })
                .boxed(),
        };
        let cut = self.truncate_at.map(|_| cut);
        let mut left = self.truncate_at.or(self.stall_at).unwrap_or(usize::MAX);
        Body::from_stream(stream::poll_fn(move |context| {
            if left == 0 {
                if let Some(cut) = &cut {
                    cut.behind_this(Ending::Closed);
                }
                return Poll::Pending;
            }
            pieces.poll_next_unpin(context).map(|piece| {
                let mut piece = piece?;
                piece.truncate(left);
                left -= piece.len();
                Some(Ok::<_, Infallible>(piece))
            })
        }))
    }
}

impl Stats {
    fn count(&mut self, path: &str) {
        self.requests += 1;
        let cid = path.split('/').find_map(|segment| segment.parse::<Cid>().ok());
        if let Some(cid) = cid {
            *self.by_cid.entry(cid.to_string()).or_default() += 1;
        }
    }

    /// Counts what is about to be answered.
    pub(super) fn sent(&mut self, format: &Format) {
        match format {
            Format::Raw => self.blocks += 1,
            Format::Car(_) => self.cars += 1,
        }
    }
}
