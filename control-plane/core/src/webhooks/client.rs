//! An HTTP client for user-supplied URLs, with SSRF protection.
//!
//! A user could otherwise make the control plane call internal hosts, such as a database or the cloud provider's
//! services. The host is therefore resolved once, and only its public addresses are used
//! ([`HttpOptions::public_only`]). Redirects are not followed.

use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::{HeaderMap, Method, Request, StatusCode, header::LOCATION};
use http_body_util::{BodyExt as _, Full};
use tokio::time::{Instant, timeout_at};
use wcdn_config::Outgoing;
use wcdn_proto::parse_retry_after;
use wcdn_store::webhooks::model::Url;
use wcdn_walrus::{Body, HttpClient, HttpOptions, Outage, Unanswered, is_public};

/// A client that posts to third-party URLs. Cheap to clone; clones share their connections.
#[derive(Debug, Clone)]
pub struct OutboundClient {
    http: HttpClient,
    allow_private: bool,
}

/// A response with any status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboundResponse {
    pub status: StatusCode,
    /// The first 4 KiB of the body.
    pub body: String,
    /// Time until the response headers arrived.
    pub(crate) latency: Duration,
    /// The `Retry-After` delay, if present.
    pub retry_after: Option<Duration>,
    /// The `Location` header, if present.
    pub location: Option<String>,
}

/// The reason why a request got no response.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// The URL uses unencrypted HTTP.
    #[error("the URL must use https; set outgoing.allow_private = true to allow http")]
    InsecureUrl,
    /// The host has no public address.
    #[error("{host} is not a public address; set outgoing.allow_private = true to allow it")]
    PrivateAddress {
        /// The host of the URL.
        host: String,
    },
    /// The request timed out.
    #[error("{host} did not respond within {} s", waited.as_secs())]
    Timeout {
        /// The host of the URL.
        host: String,
        /// The timeout that elapsed.
        waited: Duration,
    },
    /// DNS resolution, the connection or TLS failed.
    #[error("{host} {}", describe_outage(*outage))]
    Transport {
        /// The host of the URL.
        host: String,
        /// The class of failure.
        outage: Outage,
        /// The underlying error.
        #[source]
        cause: Unanswered,
    },
}

/// Connect timeout, across all addresses of a host.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Idle timeout of pooled connections. Many servers close them after five seconds, and a request that races with the
/// close is sent twice.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// Maximum number of response body bytes to keep.
const MAX_RESPONSE_BYTES: usize = 4 << 10;

#[wcdn_boxed::boxed]
impl OutboundClient {
    pub fn new(config: &Outgoing) -> Self {
        let allow_private = config.allow_private;
        let http = HttpClient::new(HttpOptions {
            connect_timeout: CONNECT_TIMEOUT,
            pool_idle_timeout: POOL_IDLE_TIMEOUT,
            public_only: !allow_private,
            ..HttpOptions::default()
        });
        Self { http, allow_private }
    }

    /// Checks a URL without resolving it. The resolved addresses are checked on every request.
    ///
    /// # Errors
    /// [`SendError::InsecureUrl`], [`SendError::PrivateAddress`].
    pub(crate) fn check_url(&self, url: &Url) -> Result<(), SendError> {
        let host = url.host();
        let is_private = match host.parse::<IpAddr>() {
            Ok(address) => !is_public(address),
            Err(_) => host.trim_end_matches('.').eq_ignore_ascii_case("localhost"),
        };
        if self.allow_private {
            Ok(())
        } else if is_private {
            Err(SendError::PrivateAddress { host: host.to_owned() })
        } else if !url.is_encrypted() {
            Err(SendError::InsecureUrl)
        } else {
            Ok(())
        }
    }

    /// Sends a POST request and waits up to `timeout` for a response with any status.
    ///
    /// # Errors
    /// [`SendError`]. The server may still have received the request.
    pub async fn post(
        &self,
        url: &Url,
        headers: HeaderMap,
        body: Bytes,
        timeout: Duration,
    ) -> Result<OutboundResponse, SendError> {
        self.check_url(url)?;
        let mut request = Request::new(Full::new(body));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = url.uri().clone();
        *request.headers_mut() = headers;
        let started = Instant::now();
        let deadline = started + timeout;
        let host = || url.host().to_owned();
        // Boxed, because many requests are in flight at once.
        let response = timeout_at(deadline, Box::pin(self.http.send(request))).await;
        let response =
            response.map_err(|_| SendError::Timeout { host: host(), waited: timeout })?;
        let response = response.map_err(|cause| match Outage::of(&cause) {
            Outage::Private => SendError::PrivateAddress { host: host() },
            outage => SendError::Transport { host: host(), outage, cause },
        })?;
        let latency = started.elapsed();
        let (head, body) = response.into_parts();
        let location = head.headers.get(LOCATION).and_then(|value| value.to_str().ok());
        Ok(OutboundResponse {
            status: head.status,
            body: read_body_prefix(body, deadline).await,
            latency,
            retry_after: parse_retry_after(&head.headers, SystemTime::now()),
            location: location.map(str::to_owned),
        })
    }
}

fn describe_outage(outage: Outage) -> &'static str {
    match outage {
        Outage::Name => "cannot be resolved in DNS",
        Outage::Connect => "is unreachable",
        Outage::Tls => {
            "failed the TLS handshake; check that its certificate is valid and the chain is complete"
        }
        Outage::Broken => "closed the connection without responding",
        Outage::Private => "is not a public address",
    }
}

/// Reads the start of a body as text that every database accepts.
async fn read_body_prefix(mut body: Body, deadline: Instant) -> String {
    let mut buffer = Vec::new();
    while buffer.len() < MAX_RESPONSE_BYTES
        && let Ok(Some(Ok(frame))) = timeout_at(deadline, body.frame()).await
    {
        buffer.extend(frame.into_data().iter().flatten());
    }
    let mut text = String::from_utf8_lossy(&buffer).replace('\0', "\u{fffd}");
    text.truncate(text.floor_char_boundary(MAX_RESPONSE_BYTES));
    text
}

#[cfg(test)]
mod tests;
