//! One request to a server that somebody named.
//!
//! Whoever names one could have this program ask what only it can reach: a neighbour, a database, the cloud's own services. So the
//! name is looked up once, addresses that are not in the public internet are left out, and what is left is connected to
//! ([`HttpOptions::public_only`]). Nobody is followed elsewhere.

use std::{net::IpAddr, time::Duration};

use bytes::Bytes;
use http::{
    HeaderMap, Method, Request, StatusCode,
    header::{LOCATION, RETRY_AFTER},
};
use http_body_util::{BodyExt as _, Full};
use jiff::fmt::rfc2822;
use tokio::time::{Instant, timeout_at};
use wcdn_walrus::{Body, HttpClient, HttpOptions, Outage, Unanswered, is_public};

use crate::{config::Outgoing, model::webhook::Url, store::now_ms};

/// Posts to others. Cheap to clone; clones share their connections.
#[derive(Debug, Clone)]
pub(crate) struct Courier {
    http: HttpClient,
    allow_private: bool,
}

/// What came back, whatever it says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    /// How it began: 4 KiB at most.
    pub(crate) body: String,
    /// Until its head was there.
    pub(crate) took: Duration,
    /// After how long the other side would be asked again, if it says so.
    pub(crate) retry_after: Option<Duration>,
    /// Where it would have had us go.
    pub(crate) location: Option<String>,
}

/// Why nothing came back.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    /// Anybody on the way could read it.
    #[error("the URL must use https; set outgoing.allow_private = true to allow http")]
    Plain,
    /// It stands where only this program can reach it.
    #[error("{host} is not a public address; set outgoing.allow_private = true to allow it")]
    Private {
        /// The host of the URL.
        host: String,
    },
    /// It said nothing for too long.
    #[error("{host} did not respond within {} s", waited.as_secs())]
    Silent {
        /// The host of the URL.
        host: String,
        /// How long.
        waited: Duration,
    },
    /// There was no answer.
    #[error("{host} {}", told(*outage))]
    Unanswered {
        /// The host of the URL.
        host: String,
        /// Why not.
        outage: Outage,
        /// What happened.
        #[source]
        cause: Unanswered,
    },
}

/// To connect, over all addresses of a host.
const CONNECT: Duration = Duration::from_secs(5);

/// Many servers close a connection that was idle for five seconds, and a message that meets that is sent twice.
const IDLE: Duration = Duration::from_secs(4);

/// Bytes of an answer that are kept.
const MAX_ANSWER: usize = 4 << 10;

impl Courier {
    pub(crate) fn new(config: &Outgoing) -> Self {
        let allow_private = config.allow_private;
        let http = HttpClient::new(HttpOptions {
            connect_timeout: CONNECT,
            pool_idle_timeout: IDLE,
            public_only: !allow_private,
            ..HttpOptions::default()
        });
        Self { http, allow_private }
    }

    /// Whether a URL may be posted to, as far as it tells by itself. Where its name leads is looked at each time.
    ///
    /// # Errors
    /// [`SendError::Plain`], [`SendError::Private`].
    pub(crate) fn admits(&self, url: &Url) -> Result<(), SendError> {
        let host = url.host();
        let is_inside = match host.parse::<IpAddr>() {
            Ok(address) => !is_public(address),
            Err(_) => host.trim_end_matches('.').eq_ignore_ascii_case("localhost"),
        };
        if self.allow_private {
            Ok(())
        } else if is_inside {
            Err(SendError::Private { host: host.to_owned() })
        } else if !url.is_encrypted() {
            Err(SendError::Plain)
        } else {
            Ok(())
        }
    }

    /// Posts this, and waits so long for an answer, whatever its status.
    ///
    /// # Errors
    /// [`SendError`]. The other side may have got it all the same.
    pub(crate) async fn post(
        &self,
        url: &Url,
        headers: HeaderMap,
        body: Bytes,
        patience: Duration,
    ) -> Result<Answer, SendError> {
        self.admits(url)?;
        let mut request = Request::new(Full::new(body));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = url.uri().clone();
        *request.headers_mut() = headers;
        let begun = Instant::now();
        let end = begun + patience;
        let host = || url.host().to_owned();
        // Apart, since many are under way at once.
        let answer = timeout_at(end, Box::pin(self.http.send(request))).await;
        let answer = answer.map_err(|_| SendError::Silent { host: host(), waited: patience })?;
        let answer = answer.map_err(|cause| match Outage::of(&cause) {
            Outage::Private => SendError::Private { host: host() },
            outage => SendError::Unanswered { host: host(), outage, cause },
        })?;
        let took = begun.elapsed();
        let (head, body) = answer.into_parts();
        let location = head.headers.get(LOCATION).and_then(|value| value.to_str().ok());
        Ok(Answer {
            status: head.status,
            body: beginning(body, end).await,
            took,
            retry_after: retry_after(&head.headers, now_ms()),
            location: location.map(str::to_owned),
        })
    }
}

fn told(outage: Outage) -> &'static str {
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

/// How a body begins, as a text that every database takes.
async fn beginning(mut body: Body, end: Instant) -> String {
    let mut read = Vec::new();
    while read.len() < MAX_ANSWER
        && let Ok(Some(Ok(frame))) = timeout_at(end, body.frame()).await
    {
        read.extend(frame.into_data().iter().flatten());
    }
    let mut text = String::from_utf8_lossy(&read).replace('\0', "\u{fffd}");
    text.truncate(text.floor_char_boundary(MAX_ANSWER));
    text
}

/// Seconds, or a date (RFC 9110 §10.2.3).
fn retry_after(headers: &HeaderMap, now_ms: u64) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?;
    let at_ms = u64::try_from(date.as_millisecond()).ok()?;
    Some(Duration::from_millis(at_ms.saturating_sub(now_ms)))
}

#[cfg(test)]
mod tests;
