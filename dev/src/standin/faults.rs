//! How a daemon can be made to misbehave, and what it was asked.

mod hold;
mod meter;
mod proxy;

use std::{
    collections::BTreeMap, convert::Infallible, future::pending, sync::Arc, task::Poll,
    time::Duration,
};

use axum::{
    Json, Router,
    body::Body,
    extract::{Request, State, rejection::JsonRejection},
    middleware::Next,
    response::{IntoResponse, Response},
    routing::get,
};
use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt, stream};
use http::{HeaderValue, StatusCode, header};
use http_body_util::BodyExt;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, sleep_until};
use wcdn_walrus::{BlobId, QuiltPatchId};

use self::meter::InFlight;
use super::{
    Daemon, Kind,
    answer::{Aip, internal, too_many},
    response_cache::Lookup,
    socket::{Cut, Ending},
    storage_node,
};
use crate::latency::Outage;

/// The faults of one daemon; all of them together, if several are set.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Wait so long before the head.
    pub latency_ms: u64,
    /// The share of requests that wait; all of them if not given.
    pub latency_share: Option<f64>,
    /// Send each response body at this rate, in MiB/s. If 0, the rate of the latency profile applies.
    pub connection_mib_s: f64,
    /// Answer errors with this probability; 1 if only a status is given.
    pub error_rate: Option<f64>,
    /// The status of those errors; 500 if only a rate is given.
    pub status: Option<u16>,
    /// Flip a bit in every body.
    pub corrupt: bool,
    /// Close the connection after so many bytes of a body.
    pub truncate_at: Option<usize>,
    /// Reset the connection after so many bytes of a body; fewer may arrive.
    pub reset_at: Option<usize>,
    /// Send nothing more after so many bytes of a body, and keep the connection.
    pub stall_at: Option<usize>,
    /// Pause every body after this many bytes, until the faults change.
    pub hold_at: Option<usize>,
    /// Make every body longer by so many bytes, and say so.
    pub extra_bytes: usize,
    /// Answer 200 with a page.
    pub html: bool,
    /// Close every connection without an answer.
    pub refuse: bool,
    /// Refuse blobs beyond so many bytes.
    pub max_body: Option<usize>,

    /// Aggregators: read so many MiB a second from storage nodes, for all requests together, and answer
    /// once all that a request needs is there. At once if 0.
    pub read_mib_s: f64,
    /// Aggregators: the share of each blob's rows that no storage node gives. A range that touches one
    /// is 500 after ten seconds; whole blobs are put together without them. A quilt file or index on a lost column
    /// takes ten seconds and a whole read. Storage nodes: these rows, and the same
    /// share of those that extend a blob, are not answered.
    pub dead_rows: f64,
    /// Aggregators: answer a range with the whole blob.
    pub ignore_ranges: bool,
    /// Aggregators: hold each request for a range that starts after byte 0, until the faults change.
    pub hold_resumes: bool,
    /// Aggregators: have no `/byte-range` route, like versions before 1.38.
    pub no_byte_range: bool,
    /// Aggregators: cache a 404 for a blob until the faults change or a request with `Cache-Control` finds it.
    pub cache_404: bool,
    /// Aggregators: send the `ETag` as `W/"…"`.
    pub weak_etag: bool,
    /// Aggregators: send no `ETag`.
    pub drop_etag: bool,
    /// Aggregators: say 404 of an object that does not exist, as those before version 1.50 did, and not
    /// 500.
    pub missing_object_is_404: bool,
    /// Every blob is encoded wrongly: whole ones are 500 at aggregators, unless asked for without
    /// checks, and at storage nodes all are marked invalid.
    pub inconsistent: bool,
    /// Aggregators: find too little of every blob, and say 503 in the end.
    pub unavailable: bool,
    /// When that end is; after 17 seconds if not given.
    pub unavailable_after_ms: Option<u64>,

    /// Publishers: the paying wallet's WAL in FROST, which each purchase reduces. A purchase that costs more gets 500, like
    /// everything that the contract rejects. Unlimited if not given.
    pub wallet_frost: Option<u64>,
    /// Publishers: the SUI balance in MIST, from which each purchase pays its gas. Otherwise like `wallet_frost`.
    pub wallet_mist: Option<u64>,
    /// Publishers: the main wallet's WAL in FROST. It buys nothing, and only [refills](super::funds) the paying wallet.
    pub main_wallet_frost: u64,
    /// Publishers: the main wallet's SUI in MIST, which also pays the gas for each refill.
    pub main_wallet_mist: u64,
    /// Publishers: the time between two refills of a coin, which is 30 s in a deployment. If 0, refills are immediate.
    pub refill_interval_ms: u64,
    /// Publishers: WAL in the paying wallet's address balance, in FROST. The full node reports it, but it cannot be spent.
    pub unspendable_frost: u64,
    /// Publishers: SUI in the address balance, in MIST.
    pub unspendable_mist: u64,
    /// Publishers: pay from so many wallets, by turns, as the real one does (`--n-clients`); from one if 0. What one has bought
    /// is of no use to the next.
    pub wallets: usize,
    /// Publishers: take so long for each blob once they have bought it,
    pub store_ms: u64,
    /// and a second more for each so many MiB of it; none if 0.
    pub store_mib_s: f64,
    /// Publishers: buy, and hear of too few storage nodes.
    pub unconfirmed: bool,
    /// Publishers: pay, then return 500, as when the certify transaction fails.
    pub fail_after_payment: bool,
    /// Publishers: store, and never answer.
    pub silent: bool,
    /// Publishers: store other bytes than those that came.
    pub other_blob: bool,
    /// Publishers: answer 200, and say in it that it failed.
    pub error_in_success: bool,
    /// Publishers: let only those store who show a token that was signed with this secret.
    pub jwt_secret: Option<String>,
    /// Publishers: compare what is asked for with what the token permits.
    pub jwt_verify: bool,

    /// Storage nodes: give the metadata of this blob whatever blob is asked for.
    pub metadata_of: Option<BlobId>,
    /// Storage nodes: do not have a blob yet when it is asked for so many times, counted from when
    /// this is set.
    pub missing_first: u64,
    /// Storage nodes: flip a bit in this byte of metadata.
    pub flip_bit_at: Option<usize>,
    /// Storage nodes: return 404 for slivers. Hashes and symbols are still served.
    pub without_slivers: bool,
    /// Storage nodes: respond to `/v1/health` with 503. Other faults do not affect that route.
    pub unhealthy: bool,
}

/// What a daemon was asked for: blobs only, not what begins with `/_`, nor its health.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Stats {
    requests: u64,
    /// Number of requests whose response was in an aggregator's cache.
    cache_hits: u64,
    /// Number of requests whose response is incomplete and whose connection is still open.
    pub(super) in_flight: u64,
    /// Response body bytes handed to connections. If a client disconnects, this includes what was still buffered.
    body_bytes: u64,
    /// By the text form, as ids have no other in JSON.
    by_blob: BTreeMap<String, u64>,
    /// Number of times that an aggregator started to read a whole blob.
    pub(super) whole_reads: u64,
    /// What a publisher paid, in FROST, and how often for each blob.
    pub(super) paid_frost: u64,
    purchases: BTreeMap<String, u64>,
    /// Gas that a publisher paid, in MIST.
    pub(super) paid_mist: u64,
}

/// Marks a response that is not to be sent: the connection is closed instead.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Refused;

pub(super) fn routes() -> Router<Arc<Daemon>> {
    let faults = get(shown).put(set).delete(cleared);
    Router::new().route("/_faults", faults).route("/_stats", get(stats))
}

async fn shown(State(daemon): State<Arc<Daemon>>) -> Json<Faults> {
    Json(daemon.faults_after_refills().clone())
}

/// Takes JSON whatever its `Content-Type`: curl's default is a form's.
async fn set(State(daemon): State<Arc<Daemon>>, body: Bytes) -> Response {
    match Json::<Faults>::from_bytes(&body) {
        Ok(Json(faults)) => match faults.check() {
            Ok(()) => {
                daemon.misbehave(faults.clone());
                Json(faults).into_response()
            }
            Err(why) => (StatusCode::BAD_REQUEST, why).into_response(),
        },
        Err(rejection) => (StatusCode::BAD_REQUEST, told(&rejection)).into_response(),
    }
}

fn told(rejection: &JsonRejection) -> String {
    let cause = std::error::Error::source(rejection).map(ToString::to_string);
    format!("{}\n", cause.unwrap_or_else(|| rejection.to_string()))
}

async fn cleared(State(daemon): State<Arc<Daemon>>) -> Json<Faults> {
    daemon.misbehave(Faults::default());
    Json(Faults::default())
}

async fn stats(State(daemon): State<Arc<Daemon>>) -> Json<Stats> {
    Json(daemon.stats.lock().clone())
}

/// Counts a request, and applies the latency profile and the faults to it.
pub(super) async fn before(
    State(daemon): State<Arc<Daemon>>,
    request: Request,
    next: Next,
) -> Response {
    daemon.stats.lock().count(request.uri().path());
    let in_flight = InFlight::start(&daemon);
    if is_resume(&request) {
        let changed = daemon.faults_changed.notified();
        if daemon.faults.lock().hold_resumes {
            changed.await;
        }
    }
    let changed = Arc::clone(&daemon.faults_changed).notified_owned();
    let (mut faults, latency) = (daemon.faults.lock().clone(), *daemon.latency.lock());
    let (mut delay, mut mib_s, mut overlapped) = (Duration::ZERO, 0.0, Duration::ZERO);
    if rand::random::<f64>() < faults.latency_share.unwrap_or(1.0) {
        delay = Duration::from_millis(faults.latency_ms);
    }
    let mut lookup = Lookup::Uncacheable;
    match daemon.kind {
        Kind::Aggregator => {
            if latency.aggregator_hit.is_some() {
                lookup = daemon.cache.lookup(&request);
            }
            let is_hit = matches!(lookup, Lookup::Hit(_));
            daemon.stats.lock().cache_hits += u64::from(is_hit);
            delay += latency.aggregator_hit.filter(|_| is_hit).unwrap_or(latency.aggregator);
            mib_s = latency.connection_mib_s;
        }
        Kind::StorageNode(node) => match latency.outage(node) {
            Some(Outage::Hang) => pending().await,
            outage => {
                faults.refuse |= outage.is_some();
                // The simulator may have to compute what a real node has on disk. That work is part of the delay.
                overlapped = latency.storage_node;
            }
        },
        // The publisher's delay starts once it has received the blob.
        Kind::Publisher => {}
    }
    if faults.connection_mib_s > 0.0 {
        mib_s = faults.connection_mib_s;
    }
    // Even a sleep of zero waits for the next timer tick, which never comes if a test has frozen the clock.
    if !delay.is_zero() {
        sleep(delay).await;
    }
    let respond_at = Instant::now() + overlapped;
    let mut response = respond(&daemon, &faults, lookup, request, next).await;
    if let Some(at) = faults.hold_at {
        response = hold::hold_body(response, at, changed).await;
    }
    if !overlapped.is_zero() {
        sleep_until(respond_at).await;
    }
    response.map(|body| in_flight.send(body, mib_s))
}

/// Checks whether a request is for a range that starts after the first byte.
fn is_resume(request: &Request) -> bool {
    let range = request.headers().get(header::RANGE);
    let mut parameters = request.uri().query().unwrap_or_default().split('&');
    range.is_some_and(|range| !range.as_bytes().starts_with(b"bytes=0-"))
        || parameters.any(|it| it.starts_with("start=") && it != "start=0")
}

/// Returns the daemon's response, or the one that a fault replaces it with.
async fn respond(
    daemon: &Daemon,
    faults: &Faults,
    lookup: Lookup,
    request: Request,
    next: Next,
) -> Response {
    if faults.refuse {
        let mut response = Response::new(Body::empty());
        response.extensions_mut().insert(Refused);
        return response;
    }
    if let Some(error) = faults.error(daemon.kind) {
        return error;
    }
    if faults.html {
        let page = "<!doctype html><title>Welcome</title><h1>It works!</h1>\n";
        return ([(header::CONTENT_TYPE, "text/html")], page).into_response();
    }
    let cut = request.extensions().get::<Cut>().cloned();
    let response = match daemon.kind {
        Kind::Aggregator => proxy::forward(daemon, faults, lookup, request, next).await,
        Kind::Publisher | Kind::StorageNode(_) => next.run(request).await,
    };
    if faults.damage() && daemon.kind != Kind::Publisher && response.status().is_success() {
        faults.spoil(response, cut.unwrap_or_default()).await
    } else {
        response
    }
}

impl Daemon {
    /// Sets all faults anew.
    fn misbehave(&self, faults: Faults) {
        *self.faults_after_refills() = faults;
        self.missed.lock().clear();
        self.faults_changed.notify_waiters();
    }
}

impl Faults {
    fn check(&self) -> Result<(), &'static str> {
        let shares = [self.error_rate, self.latency_share, Some(self.dead_rows)];
        if !shares.into_iter().flatten().all(|share| (0.0..=1.0).contains(&share)) {
            return Err("error_rate, latency_share and dead_rows must be between 0 and 1\n");
        }
        if self.connection_mib_s < 0.0 || self.read_mib_s < 0.0 || self.store_mib_s < 0.0 {
            return Err("connection_mib_s, read_mib_s and store_mib_s must not be negative\n");
        }
        Ok(())
    }

    fn error(&self, kind: Kind) -> Option<Response> {
        let rate = self.error_rate.unwrap_or(if self.status.is_some() { 1.0 } else { 0.0 });
        if rand::random::<f64>() >= rate {
            return None;
        }
        let status = self.status.unwrap_or(500);
        Some(match (status, kind) {
            (500, _) => internal(),
            (404, Kind::StorageNode(_)) => storage_node::METADATA_NOT_FOUND.into_response(),
            (451, Kind::StorageNode(_)) => storage_node::FORBIDDEN.into_response(),
            (404, _) => Aip::BLOB_NOT_FOUND.into_response(),
            (451, _) => Aip::FORBIDDEN.into_response(),
            (403, Kind::Aggregator | Kind::Publisher) => Aip::TOO_LARGE.into_response(),
            (503, Kind::Aggregator | Kind::Publisher) => Aip::UNAVAILABLE.into_response(),
            (429, Kind::Aggregator) => too_many("aggregator"),
            (429, Kind::Publisher) => too_many("publisher"),
            // From whatever stands before the daemon.
            _ => StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY).into_response(),
        })
    }

    fn damage(&self) -> bool {
        self.corrupt
            || self.extra_bytes > 0
            || self.truncate_at.is_some()
            || self.reset_at.is_some()
            || self.stall_at.is_some()
    }

    /// Damages a body, and the length that is said of it.
    async fn spoil(&self, response: Response, cut: Cut) -> Response {
        let (mut head, body) = response.into_parts();
        let mut bytes = match body.collect().await {
            Ok(body) => BytesMut::from(body.to_bytes()),
            Err(_) => return internal(),
        };
        if self.corrupt {
            let middle = bytes.len() / 2;
            bytes.get_mut(middle).into_iter().for_each(|byte| *byte ^= 1);
        }
        bytes.resize(bytes.len() + self.extra_bytes, b'!');
        head.headers.insert(header::CONTENT_LENGTH, HeaderValue::from(bytes.len()));
        let bytes = bytes.freeze();
        let beginning = |at| stream::iter([Ok::<_, Infallible>(bytes.slice(..at))]);
        let broken = match (self.truncate_at, self.reset_at) {
            (Some(at), _) => Some((at, Ending::Closed)),
            (None, at) => at.map(|at| (at, Ending::Reset)),
        };
        let body = match (broken, self.stall_at) {
            (Some((at, ending)), _) if at < bytes.len() => {
                let end = stream::poll_fn(move |_| {
                    cut.behind_this(ending);
                    Poll::Pending
                });
                Body::from_stream(beginning(at).chain(end))
            }
            (_, Some(at)) if at < bytes.len() => {
                Body::from_stream(beginning(at).chain(stream::pending()))
            }
            _ => Body::from(bytes),
        };
        Response::from_parts(head, body)
    }
}

impl Stats {
    /// Counts a purchase.
    pub(super) fn paid(&mut self, blob: &BlobId, frost: u64, mist: u64) {
        self.paid_frost = self.paid_frost.saturating_add(frost);
        self.paid_mist = self.paid_mist.saturating_add(mist);
        *self.purchases.entry(blob.to_string()).or_default() += 1;
    }

    fn count(&mut self, path: &str) {
        self.requests += 1;
        if let Some(blob) = blob_in(path) {
            *self.by_blob.entry(blob.to_string()).or_default() += 1;
        }
    }
}

/// Returns the blob that a path names. A patch counts for its quilt; an object has no blob until it is resolved.
fn blob_in(path: &str) -> Option<BlobId> {
    let quilt = |part: &str| Some(part.parse::<QuiltPatchId>().ok()?.quilt());
    path.split('/').find_map(|part| part.parse::<BlobId>().ok().or_else(|| quilt(part)))
}

/// Sends the response, or closes the connection where it is marked so.
pub(super) fn unless_refused(
    response: Result<Response, Infallible>,
) -> Result<Response, std::io::Error> {
    let Ok(response) = response;
    match response.extensions().get::<Refused>() {
        Some(Refused) => Err(std::io::ErrorKind::ConnectionAborted.into()),
        None => Ok(response),
    }
}
