//! Another node of the region, as this one asks it for blobs.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{
            AtomicUsize,
            Ordering::{AcqRel, Acquire, Relaxed},
        },
    },
    time::Duration,
};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::Incoming;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use wcdn_types::{BlobId, NodeId};

use super::{
    attestation::LENGTH,
    cached::{self, Cached},
    connection::{Connection, Dialer, Windows},
    error::PeerError,
    wire::{self, Ask, Found, Priority},
};
use crate::{
    config::Fetch,
    content::Source,
    origin::{
        hedge::Hedging,
        min_rate::MinRate,
        outlier_detection::{Availability, Health, Verdict},
    },
    peer::metrics::PeerMetrics,
};

/// What all peers are asked with.
#[derive(Debug)]
pub(super) struct Context {
    pub(super) me: NodeId,
    pub(super) dialer: Dialer,
    /// Whether the peers are in other regions.
    pub(super) is_remote: bool,
    pub(super) max_requests: usize,
    pub(super) fetch: Fetch,
    pub(super) hedging: Mutex<Hedging>,
    pub(super) metrics: Arc<PeerMetrics>,
}

/// One other node.
#[derive(Debug)]
pub struct Peer {
    node: NodeId,
    address: SocketAddr,
    health: Mutex<Health>,
    connection: Connection,
    /// Carries bodies for other regions. They are read slowly, and would use up the main connection's window.
    relay_connection: Connection,
    in_flight: AtomicUsize,
    context: Arc<Context>,
}

/// One request under way; ended by its drop.
#[derive(Debug)]
struct Request {
    peer: Arc<Peer>,
    /// Whether it tries if the peer is well again.
    probes: bool,
}

/// A body that is being read.
#[derive(Debug)]
pub struct Download {
    request: Request,
    body: Incoming,
    found: Found,
    /// Bytes to come.
    left: u64,
    meter: MinRate,
    attestation: Option<[u8; LENGTH]>,
    is_cached_only: bool,
}

/// What the head may take to come back beyond the time that the peer was given for it.
pub(super) const ON_THE_WAY: Duration = Duration::from_millis(250);

/// A peer looks for another origin when one has been silent for as long as `fetch.idle_timeout`; it is
/// given time to find it.
const IDLE: u32 = 2;

/// Bytes of a relayed body that can arrive before they are read.
pub(crate) const RELAY_WINDOW: u64 = Windows::LOCAL.stream as u64;

impl Peer {
    pub(super) fn new(node: NodeId, address: SocketAddr, context: Arc<Context>) -> Self {
        let (health, in_flight) = (Mutex::default(), AtomicUsize::new(0));
        Self {
            node,
            address,
            health,
            connection: Connection::new(address),
            relay_connection: Connection::new(address),
            in_flight,
            context,
        }
    }

    /// Its name.
    pub fn node(&self) -> &NodeId {
        &self.node
    }

    /// Where it is asked.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Whether it is to be asked now: it has not failed lately, or that is long enough ago.
    pub fn is_well(&self, now: Instant) -> bool {
        self.health.lock().availability(now) == Availability::Passing
    }

    /// Requests under way.
    pub fn in_flight(&self) -> usize {
        self.in_flight.load(Relaxed)
    }

    /// Its bytes are not what it says they are.
    pub fn lied(&self, id: &BlobId) {
        tracing::warn!(peer = %self.node, blob = %id, "peer sent data that does not match the blob ID");
        self.context.metrics.request("lied");
        self.note(Verdict::Lie);
    }

    /// Its bytes and those of others together are not the blob.
    pub fn suspected(&self) {
        self.note(Verdict::Fault);
    }

    /// It gave all that it was asked for.
    pub fn served(&self) {
        self.note(Verdict::Answered);
    }

    /// It failed while it gave a body.
    pub fn failed(&self, error: &PeerError) {
        self.context.metrics.request(error.outcome());
        if let Some(verdict) = error.verdict() {
            self.note(verdict);
        }
    }

    /// Asks for a blob, and waits for the head of the answer. What comes of it is counted and noted
    /// here, but for what befalls the body.
    ///
    /// # Errors
    /// [`PeerError`]
    pub async fn open(self: Arc<Self>, ask: Ask) -> Result<Download, PeerError> {
        self.open_with_priority(ask, Priority::Viewer).await
    }

    /// Like [`Self::open`], and sets the priority of the peer's fill.
    pub(crate) async fn open_with_priority(
        self: Arc<Self>,
        ask: Ask,
        priority: Priority,
    ) -> Result<Download, PeerError> {
        let asked = Instant::now();
        let opened = Arc::clone(&self).head(&ask, priority).await;
        match &opened {
            Ok(download) => {
                // The peer does not hedge a background fill, so its latency would delay the hedges of viewers.
                if priority == Priority::Viewer {
                    let length = download.found().total;
                    self.context.hedging.lock().record_head(length, asked.elapsed());
                }
                self.context.metrics.request("found");
            }
            Err(error) => {
                tracing::debug!(
                    peer = %self.node, blob = %ask.key.id,
                    error = error as &dyn std::error::Error, "peer request failed"
                );
                self.failed(error);
            }
        }
        opened
    }

    /// Requests content only if it is already cached. Any failure is a miss.
    pub(crate) async fn open_cached(self: Arc<Self>, ask: &Ask, max_body: u64) -> Cached {
        self.open_cached_on(&self.connection, ask, max_body).await
    }

    /// Like [`Self::open_cached`], for a large body that is forwarded to another region.
    pub(crate) async fn open_for_relay(self: Arc<Self>, ask: &Ask, max_body: u64) -> Cached {
        self.open_cached_on(&self.relay_connection, ask, max_body).await
    }

    async fn open_cached_on(
        self: &Arc<Self>,
        connection: &Connection,
        ask: &Ask,
        max_body: u64,
    ) -> Cached {
        match Box::pin(self.cached_head(connection, ask, max_body)).await {
            Ok(response) => {
                self.context.metrics.request(response.outcome());
                response
            }
            Err(error) => {
                self.failed(&error);
                Cached::Missing
            }
        }
    }

    /// Returns whether the peer is in another region.
    pub(crate) fn is_remote(&self) -> bool {
        self.context.is_remote
    }

    /// Returns the body of a successful GET. It has no timeout, and does not affect the peer's health.
    pub(super) async fn get(self: Arc<Self>, path: String, max_bytes: usize) -> Option<Bytes> {
        let response = self.send_get(&path).await.filter(|it| it.status().is_success())?;
        Some(Limited::new(response.into_body(), max_bytes).collect().await.ok()?.to_bytes())
    }

    /// Like [`Self::get`], but returns any response as soon as its headers arrive.
    pub(super) async fn send_get(&self, path: &str) -> Option<http::Response<Incoming>> {
        let url = format!("https://{}{path}", super::tls::NAME);
        let request = http::Request::get(url).body(Empty::new()).ok()?;
        let mut sender = self.connection.sender(&self.context.dialer).await.ok()?;
        sender.send_request(request).await.ok()
    }

    async fn head(self: Arc<Self>, ask: &Ask, priority: Priority) -> Result<Download, PeerError> {
        let request = self.take()?;
        let mut message = ask.to_request(&self.context.me);
        priority.write(message.headers_mut());
        let response = self.send(&self.connection, message, ask.patience).await?;
        Download::new(request, ask, response)
    }

    async fn cached_head(
        self: &Arc<Self>,
        connection: &Connection,
        ask: &Ask,
        max_body: u64,
    ) -> Result<Cached, PeerError> {
        let request = self.take()?;
        let message = cached::to_request(ask, &self.context.me, max_body);
        let response = self.send(connection, message, ask.patience).await?;
        if response.status() == http::StatusCode::NO_CONTENT {
            self.served();
            return Ok(Cached::read(response.headers()));
        }
        let download = Download::new(request, &cached::framing(ask), response)?;
        Ok(Cached::Body(Box::new(Download { is_cached_only: true, ..download })))
    }

    /// Sends a request, and waits for the response headers. `patience` includes the time to open the connection.
    async fn send(
        &self,
        connection: &Connection,
        request: http::Request<Empty<Bytes>>,
        patience: Duration,
    ) -> Result<http::Response<Incoming>, PeerError> {
        let patience = patience.saturating_add(ON_THE_WAY);
        let exchange = async {
            let mut sender = connection.sender(&self.context.dialer).await?;
            sender.send_request(request).await.map_err(PeerError::Lost)
        };
        timeout(patience, exchange).await.unwrap_or_else(|_| {
            connection.forget();
            Err(PeerError::Silent(patience))
        })
    }

    fn take(self: &Arc<Self>) -> Result<Request, PeerError> {
        let most = self.context.max_requests;
        let room = |under_way: usize| (under_way < most).then_some(under_way + 1);
        let taken = self.in_flight.try_update(AcqRel, Acquire, room);
        taken.map_err(|_| PeerError::Full(most))?;
        self.context.hedging.lock().asked();
        let probes = self.health.lock().admit(Instant::now());
        Ok(Request { peer: Arc::clone(self), probes })
    }

    fn note(&self, verdict: Verdict) {
        let now = Instant::now();
        let (was, is) = {
            let mut health = self.health.lock();
            let was = health.is_ejected();
            health.note(verdict, now);
            (was, health.is_ejected())
        };
        match (was, is) {
            (false, true) => tracing::warn!(peer = %self.node, ?verdict, "peer ejected"),
            (true, false) => tracing::info!(peer = %self.node, "peer is healthy again"),
            _ => {}
        }
    }
}

impl Drop for Request {
    fn drop(&mut self) {
        self.peer.in_flight.fetch_sub(1, AcqRel);
        if self.probes {
            self.peer.health.lock().probe_ended(Instant::now());
        }
    }
}

impl Download {
    fn new(
        request: Request,
        ask: &Ask,
        response: http::Response<Incoming>,
    ) -> Result<Self, PeerError> {
        let (head, body) = response.into_parts();
        let found = wire::answer(head.status, &head.headers)??;
        let part = ask.key.part.range(found.total, ask.slice);
        let left = (part.end - part.start).checked_sub(ask.start).ok_or(PeerError::Length)?;
        let meter = MinRate::new(&request.peer.context.fetch);
        Ok(Self { request, body, found, left, meter, attestation: None, is_cached_only: false })
    }

    /// Returns whether the body depends on no fill, so that waiting for it cannot form a loop.
    pub(crate) fn is_cached_only(&self) -> bool {
        self.is_cached_only
    }

    /// Who gives it.
    pub fn peer(&self) -> &Arc<Peer> {
        &self.request.peer
    }

    /// What was said of the bytes.
    pub fn found(&self) -> &Found {
        &self.found
    }

    /// Whether the peer has the bytes, or gives them on as they come from an origin.
    pub fn holds(&self) -> bool {
        matches!(self.found.source, Source::Memory | Source::Redis)
    }

    /// The next piece of the body; `None` at its proper end.
    ///
    /// # Errors
    /// When the body stalls, trickles, breaks off, or is longer or shorter than was said.
    ///
    /// # Cancel safety
    /// Cancel safe: no byte is lost.
    pub async fn next(&mut self) -> Result<Option<Bytes>, PeerError> {
        let context = &self.request.peer.context;
        let timeouts = if self.is_cached_only { 1 } else { IDLE };
        let idle = context.fetch.idle_timeout.duration() * timeouts;
        loop {
            let frame = timeout(idle, self.body.frame()).await;
            let frame = match frame.map_err(|_| PeerError::Stalled(idle))? {
                Some(frame) => frame.map_err(PeerError::Lost)?,
                None if self.left == 0 => return Ok(None),
                None => return Err(PeerError::Length),
            };
            match frame.into_data() {
                Ok(bytes) if bytes.is_empty() => {}
                Ok(bytes) => {
                    let rest = self.left.checked_sub(bytes.len() as u64);
                    self.left = rest.ok_or(PeerError::Length)?;
                    self.meter.count(bytes.len(), Instant::now())?;
                    context.metrics.bytes.inc_by(bytes.len() as u64);
                    return Ok(Some(bytes));
                }
                Err(other) => {
                    let trailers = other.into_trailers().ok();
                    self.attestation = trailers.as_ref().and_then(wire::attestation);
                }
            }
        }
    }

    /// What the peer vouches for, once the body has ended; nobody has checked it.
    pub fn attestation(&self) -> Option<&[u8; LENGTH]> {
        self.attestation.as_ref()
    }
}
