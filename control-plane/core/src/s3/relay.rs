//! Relays an unsigned read from the object's named URL on an edge.
//!
//! The edge treats the S3 client as its viewer, so it applies its own rules and bills the traffic. Unlike a signed read, this one
//! never uses the spool or an aggregator. [`wcdn_proto::relay`] describes the request.

use std::{
    error::Error,
    net::{IpAddr, Ipv4Addr},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use http::{
    HeaderMap, HeaderValue, Method, Request, Response, StatusCode,
    header::{ACCEPT, CACHE_CONTROL, CONTENT_LENGTH, ETAG, IF_MATCH, LOCATION, RANGE, REFERER},
    uri::PathAndQuery,
};
use http_body_util::{BodyExt as _, Full};
use serde_json::Value;
use tokio::time::timeout;
use wcdn_daemon::{
    fair::{Capacity, FairPermit, FairSemaphore, OwnerKey},
    proxy::Customer,
};
use wcdn_proto::{Backoff, billing::INTERNAL_READ_HEADER, relay::VIEWER_HEADER};
use wcdn_walrus::{BaseUrl, Body};

use super::{
    anonymous::PublicObject,
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
};
use crate::{
    limits::concurrency::{ConcurrencyLimits, Permit},
    publishing::sources::pick_edge_urls,
};

/// Maximum concurrent reads. Each uses one of the 512 connections that an edge allows this control plane by default, and signed
/// reads need the rest.
const MAX_READS: usize = 128;

/// Maximum concurrent reads of one client address.
const MAX_READS_PER_CLIENT: usize = 32;

/// Timeout for an edge's response, and for each chunk of it. It exceeds the default of the edge's `fetch.first_byte_timeout`.
const EDGE_TIMEOUT: Duration = Duration::from_secs(45);

/// Retries of a read that waits for a slot, or for an edge to learn of an overwrite. Their delays add up to 1.55 seconds.
const MAX_RETRIES: u32 = 5;
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));

/// Maximum length of a redirect's target, and of an error's body, in bytes.
const MAX_TEXT_BYTES: usize = 4 << 10;

/// The limits on concurrent relayed reads.
pub struct Relay {
    slots: FairSemaphore,
    clients: Arc<ConcurrencyLimits<Customer>>,
}

/// The client of an unsigned read.
pub struct Viewer {
    address: IpAddr,
    /// The headers that describe the client to an edge.
    headers: HeaderMap,
}

/// An edge's response with the expected version.
pub struct Served {
    /// The edge's header, which is private if the vault has a referrer list.
    pub cache_control: Option<HeaderValue>,
    /// `None` if no range was requested.
    pub bytes: Option<BoxStream<'static, S3Result<Bytes>>>,
}

/// The reason that a read was not relayed, although no edge has rejected it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotRelayed {
    /// The client, the tenant or the control plane has too many reads in progress.
    Busy,
    /// The edge serves another version or file under this name, for example just after an overwrite.
    OtherVersion,
    /// No edge is reachable, or a website's rule redirects the request.
    Unavailable,
}

impl NotRelayed {
    /// Returns the delay after `retries` earlier retries, or `None` if the read should not be retried.
    pub fn retry_delay(self, retries: u32) -> Option<Duration> {
        (self != Self::Unavailable && retries < MAX_RETRIES).then(|| RETRY_DELAYS.delay(retries))
    }

    /// Returns the cause for an error message.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Busy => "too many unsigned reads are in progress",
            Self::OtherVersion => "the edge does not serve this version of the object",
            Self::Unavailable => "no edge returned the object to the control plane",
        }
    }
}

/// The permits of one read, which last until its response ends.
type Slot = (Permit<Customer>, FairPermit);

/// The request that is sent to each edge in turn.
struct EdgeRequest {
    method: Method,
    headers: HeaderMap,
}

impl Default for Relay {
    fn default() -> Self {
        Self {
            slots: FairSemaphore::new(Capacity::of_total(MAX_READS)),
            clients: ConcurrencyLimits::new(MAX_READS_PER_CLIENT),
        }
    }
}

#[wcdn_boxed::boxed]
impl Relay {
    /// Reads a range that is not empty. Without one, it only checks that an edge would serve the object to this viewer.
    ///
    /// # Errors
    /// The edge's error, such as a block, a traffic cap or a rate limit.
    pub async fn read(
        &self,
        s3: &S3Api,
        public: &PublicObject,
        viewer: &Viewer,
        range: Option<Range<u64>>,
    ) -> S3Result<Result<Served, NotRelayed>> {
        let Some(slot) = self.take_slot(viewer.address, public.vault.owner_key()) else {
            return Ok(Err(NotRelayed::Busy));
        };
        let length = range.as_ref().map_or(public.object.size, |range| range.end - range.start);
        let request = EdgeRequest::new(s3, public, viewer, range);
        for edge in pick_edge_urls(&s3.nodes, &[]) {
            let Some(response) = Box::pin(request.fetch(s3, &edge, public)).await? else {
                continue;
            };
            let (head, body) = response.into_parts();
            if head.status == StatusCode::PRECONDITION_FAILED {
                return Ok(Err(NotRelayed::OtherVersion));
            }
            if head.status.is_redirection() {
                break;
            }
            if !head.status.is_success() {
                return Err(edge_error(head.status, &read_error_body(body).await));
            }
            // A cache in front of the edge could ignore `If-Match` or `Range`.
            if head.headers.get(ETAG) != request.headers.get(IF_MATCH)
                || head.headers.get(CONTENT_LENGTH) != Some(&HeaderValue::from(length))
            {
                tracing::debug!(%edge, "an edge returned other bytes for an unsigned S3 read");
                continue;
            }
            let cache_control = head.headers.get(CACHE_CONTROL).cloned();
            let bytes = (request.method == Method::GET).then(|| stream_body(body, slot));
            return Ok(Ok(Served { cache_control, bytes }));
        }
        Ok(Err(NotRelayed::Unavailable))
    }

    fn take_slot(&self, address: IpAddr, owner: OwnerKey) -> Option<Slot> {
        Some((self.clients.acquire(address.into())?, self.slots.try_acquire(owner)?))
    }
}

impl Viewer {
    /// Describes the client of a request with these headers.
    pub fn new(address: Option<IpAddr>, of_request: &HeaderMap, request_id: &str) -> Self {
        let address = address.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED)).to_canonical();
        let mut headers = HeaderMap::new();
        // The referrer rule reads both.
        for name in [REFERER, ACCEPT] {
            if let Some(value) = of_request.get(&name) {
                headers.insert(name, value.clone());
            }
        }
        headers.insert(VIEWER_HEADER, ascii_header(&address.to_string()));
        headers.insert("x-request-id", ascii_header(request_id));
        Self { address, headers }
    }
}

impl EdgeRequest {
    fn new(s3: &S3Api, public: &PublicObject, viewer: &Viewer, range: Option<Range<u64>>) -> Self {
        let method = if range.is_some() { Method::GET } else { Method::HEAD };
        let mut headers = viewer.headers.clone();
        headers.insert(INTERNAL_READ_HEADER, s3.nodes.internal_read_token.clone());
        headers.insert(IF_MATCH, ascii_header(&public.version_etag));
        if let Some(part) = range.filter(|range| *range != (0..public.object.size)) {
            let value = format!("bytes={}-{}", part.start, part.end - 1);
            headers.insert(RANGE, ascii_header(&value));
        }
        Self { method, headers }
    }

    /// Requests the object's named URL. Follows one redirect within the vault, because a website serves `a.html` at `a`.
    async fn fetch(
        &self,
        s3: &S3Api,
        edge: &BaseUrl,
        public: &PublicObject,
    ) -> S3Result<Option<Response<Body>>> {
        let vault = public.vault.id.as_str();
        let Some(response) = self.send(s3, edge, &public.path(vault)).await? else {
            return Ok(None);
        };
        let target = location_in_vault(response.headers(), vault);
        match target {
            Some(target) => self.send(s3, edge, target.as_str()).await,
            None => Ok(Some(response)),
        }
    }

    /// Returns the response, or `None` if the edge is unreachable.
    async fn send(
        &self,
        s3: &S3Api,
        edge: &BaseUrl,
        path: &str,
    ) -> S3Result<Option<Response<Body>>> {
        let mut request = Request::new(Full::<Bytes>::default());
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = edge.join(path);
        *request.headers_mut() = self.headers.clone();
        match timeout(EDGE_TIMEOUT, s3.downloads.http.send(request)).await {
            Ok(Ok(response)) => Ok(Some(response)),
            Ok(Err(error)) => {
                let error = &error as &dyn Error;
                tracing::debug!(%edge, error, "cannot reach an edge for an unsigned S3 read");
                Ok(None)
            }
            Err(_) => Err(S3Code::ServiceUnavailable.error("the edge timed out; retry later")),
        }
    }
}

fn ascii_header(text: &str) -> HeaderValue {
    HeaderValue::from_str(text).expect("addresses, IDs and ranges are visible ASCII")
}

/// Returns the target of a redirect, if it is a named URL of the vault with this ID.
fn location_in_vault(headers: &HeaderMap, vault: &str) -> Option<PathAndQuery> {
    let location = headers.get(LOCATION)?.to_str().ok()?;
    let is_in_vault = location.starts_with(&format!("/cdn/n/{vault}/"));
    location.parse().ok().filter(|_| is_in_vault && location.len() <= MAX_TEXT_BYTES)
}

fn stream_body(body: Body, slot: Slot) -> BoxStream<'static, S3Result<Bytes>> {
    stream::try_unfold((body, slot), |(mut body, slot)| async move {
        next_chunk(&mut body).await.map(|chunk| chunk.map(|chunk| (chunk, (body, slot))))
    })
    .boxed()
}

async fn next_chunk(body: &mut Body) -> S3Result<Option<Bytes>> {
    match timeout(EDGE_TIMEOUT, body.frame()).await {
        Ok(None) => Ok(None),
        Ok(Some(Ok(frame))) => Ok(Some(frame.into_data().unwrap_or_default())),
        Ok(Some(Err(_))) | Err(_) => {
            Err(S3Code::ServiceUnavailable.error("the edge stopped sending the object; retry"))
        }
    }
}

async fn read_error_body(mut body: Body) -> Vec<u8> {
    let mut text = Vec::new();
    while text.len() < MAX_TEXT_BYTES
        && let Ok(Some(chunk)) = next_chunk(&mut body).await
    {
        text.extend_from_slice(&chunk);
    }
    text
}

/// Converts an edge's error. The status alone selects the S3 status, because a response to HEAD has no body.
fn edge_error(status: StatusCode, body: &[u8]) -> S3Error {
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    let error = &json["error"];
    let code = match (status.as_u16(), error["code"].as_str()) {
        (404 | 410, _) => S3Code::NoSuchKey,
        (429, Some("OWNER_TRAFFIC_CAP")) => S3Code::OwnerTrafficCap,
        (429, Some("SITE_TRAFFIC_CAP")) => S3Code::SiteTrafficCap,
        (429, Some("VAULT_TRAFFIC_CAP")) => S3Code::VaultTrafficCap,
        (429, _) => S3Code::RequestLimitExceeded,
        (451, Some("SUSPENDED")) => S3Code::Suspended,
        (451, _) => S3Code::Blocked,
        (500.., _) => S3Code::ServiceUnavailable,
        _ => S3Code::AccessDenied,
    };
    match error["message"].as_str() {
        Some(message) => code.error(message.to_owned()),
        None => code.error(format!("the edge returned {status} for this object")),
    }
}

#[cfg(test)]
mod tests {
    use std::iter::from_fn;

    use super::*;

    #[test]
    fn neither_a_client_nor_a_tenant_can_take_every_slot() {
        let relay = Relay::default();
        let take_all = |host: u8, owner: u64| {
            let address = IpAddr::from([192, 0, 2, host]);
            Vec::from_iter(from_fn(|| relay.take_slot(address, OwnerKey(owner))))
        };
        let held = [1, 2, 3, 4].map(|host| take_all(host, 1));
        assert_eq!(held.each_ref().map(Vec::len), [32, 32, 32, 0]);
        assert_eq!(take_all(4, 2).len(), 16);
        drop(held);
        assert_eq!(take_all(1, 1).len(), MAX_READS_PER_CLIENT);
    }

    #[test]
    fn get_and_head_report_an_edge_error_with_the_same_status() {
        for (status, code, expected) in [
            (403, "ACCESS_DENIED", S3Code::AccessDenied),
            (404, "NAME_NOT_FOUND", S3Code::NoSuchKey),
            (429, "VAULT_TRAFFIC_CAP", S3Code::VaultTrafficCap),
            (429, "RATE_LIMITED", S3Code::RequestLimitExceeded),
            (451, "SUSPENDED", S3Code::Suspended),
            (451, "FORBIDDEN_BLOB", S3Code::Blocked),
            (502, "ORIGINS_FAILED", S3Code::ServiceUnavailable),
        ] {
            let status = StatusCode::from_u16(status).unwrap();
            let body = serde_json::json!({"error": {"code": code, "message": "why"}}).to_string();
            assert_eq!(edge_error(status, body.as_bytes()), expected.error("why"));
            assert_eq!(edge_error(status, b"").code.status(), expected.status());
        }
    }
}
