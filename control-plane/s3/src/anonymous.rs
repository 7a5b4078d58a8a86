//! Unsigned GET and HEAD of a public object.
//!
//! S3 clients follow no redirect, so their reads are relayed from an edge. Browsers are redirected to an edge, which keeps web pages'
//! traffic off the control plane. So is every read that cannot be relayed.

use std::net::IpAddr;

use axum::{body::Body, response::Response};
use http::{
    Method,
    header::{ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, LOCATION, ORIGIN, VARY},
    request::Parts,
};
use tokio::time::sleep;
use wcdn_core::{
    s3::{
        anonymous::{PublicObject, ReadLimiter, edge_url, find_public, has_edge_options},
        error::{S3Code, S3Result},
        relay::{NotRelayed, Relay, Viewer},
    },
    services::Services,
};

use crate::{
    auth, download,
    limiter::LookupLimiter,
    request::Query,
    response::{self, set_header},
    target::Target,
};

/// Maximum number of reads that wait for their lookup.
const MAX_QUEUED: usize = 2048;

/// The headers that tell a browser from an S3 client.
const BROWSER_HEADERS: &str = "Origin, Sec-Fetch-Dest";

/// Parameters that request something other than the current object.
const SUBRESOURCES: [&str; 7] =
    ["acl", "attributes", "legal-hold", "retention", "tagging", "torrent", "uploadId"];

/// The handler of unsigned reads, with its limits.
pub(crate) struct PublicReads {
    rate: ReadLimiter,
    lookups: LookupLimiter,
    relay: Relay,
}

/// A request for which [`is_read`] holds.
pub(crate) struct UnsignedRead<'a> {
    pub(crate) services: &'a Services,
    pub(crate) parts: &'a Parts,
    pub(crate) target: &'a Target,
    pub(crate) query: &'a Query,
    pub(crate) address: Option<IpAddr>,
    pub(crate) request_id: &'a str,
}

/// Returns whether a request is an unsigned read of an object.
pub(crate) fn is_read(parts: &Parts, target: &Target, query: &Query) -> bool {
    (parts.method == Method::GET || parts.method == Method::HEAD)
        && !target.key.is_empty()
        && auth::is_unsigned(&parts.headers, query)
        && !query
            .iter()
            .any(|(name, _)| SUBRESOURCES.contains(&name) || name.starts_with("response-"))
}

impl PublicReads {
    pub(crate) fn new(services: &Services) -> Self {
        Self {
            rate: ReadLimiter::new(&services.limits),
            lookups: LookupLimiter::new(MAX_QUEUED),
            relay: Relay::default(),
        }
    }

    /// Returns the object or a redirect, or `None` if the bucket is not public.
    pub(crate) async fn respond(&self, read: &UnsignedRead<'_>) -> S3Result<Option<Response>> {
        // This precedes the lookup, so the error reveals nothing about the bucket.
        if read.query.get("versionId").is_some_and(|version| version != "null") {
            return Err(S3Code::AccessDenied.error(
                "old versions need an API key, and S3 does not serve them; request the file from \
                 an edge with ?version=N and the x-api-key header",
            ));
        }
        self.rate.check(read.address).await?;
        let Some(mut public) = self.find(read).await? else { return Ok(None) };
        if read.is_for_edge() {
            let reason = "edges serve browsers, and requests with image or download options";
            return self.redirect(read, &public, reason).await.map(Some);
        }
        let viewer = Viewer::new(read.address, &read.parts.headers, read.request_id);
        let mut retries = 0;
        let reason = loop {
            let cause = match self.relay_once(read, &public, &viewer).await? {
                Ok(response) => return Ok(Some(response)),
                Err(cause) => cause,
            };
            let Some(delay) = cause.retry_delay(retries) else { break cause.reason() };
            sleep(delay).await;
            retries += 1;
            if cause == NotRelayed::OtherVersion {
                let Some(current) = self.find(read).await? else { return Ok(None) };
                public = current;
            }
        };
        self.redirect(read, &public, reason).await.map(Some)
    }

    async fn find(&self, read: &UnsignedRead<'_>) -> S3Result<Option<PublicObject>> {
        let Target { bucket, key } = read.target;
        self.lookups.run(find_public(&read.services.s3, bucket, key)).await
    }

    /// Builds the response from the object's headers and an edge's bytes.
    async fn relay_once(
        &self,
        read: &UnsignedRead<'_>,
        public: &PublicObject,
        viewer: &Viewer,
    ) -> S3Result<Result<Response, NotRelayed>> {
        let head = download::response_head(&public.object, read.parts, read.query, read.request_id);
        let range = head.as_ref().ok().and_then(|(_, range)| range.clone());
        let range = range.filter(|range| read.parts.method == Method::GET && !range.is_empty());
        // The edge decides first, also if a condition fails or the response has no body.
        let served = match self.relay.read(&read.services.s3, public, viewer, range).await? {
            Ok(served) => served,
            Err(cause) => return Ok(Err(cause)),
        };
        let (mut response, _) = head?;
        if response.status().is_client_error() {
            return Ok(Ok(response));
        }
        if let Some(value) = served.cache_control {
            response.headers_mut().insert(CACHE_CONTROL, value);
        }
        set_header(&mut response, VARY, BROWSER_HEADERS);
        if let Some(bytes) = served.bytes {
            *response.body_mut() = Body::from_stream(bytes);
        }
        Ok(Ok(response))
    }

    async fn redirect(
        &self,
        read: &UnsignedRead<'_>,
        public: &PublicObject,
        reason: &str,
    ) -> S3Result<Response> {
        let services = read.services;
        let lookup = edge_url(&services.s3, &services.file_view, &read.target.bucket, public);
        let url = self.lookups.run(lookup).await?;
        let url = match read.parts.uri.query() {
            None | Some("") => url,
            Some(query) => format!("{url}?{query}"),
        };
        // SDKs that do not follow redirects show this message.
        let message = format!("{reason}; sign the request, or use {url}");
        let error = S3Code::TemporaryRedirect.error(message);
        let mut response = response::error(&error, read.request_id);
        let cache_control = if read.is_for_edge() { "max-age=60" } else { "no-store" };
        set_header(&mut response, LOCATION, &url);
        set_header(&mut response, CACHE_CONTROL, cache_control);
        set_header(&mut response, VARY, BROWSER_HEADERS);
        set_header(&mut response, ACCESS_CONTROL_ALLOW_ORIGIN, "*");
        set_header(&mut response, "cross-origin-resource-policy", "cross-origin");
        Ok(response)
    }
}

impl UnsignedRead<'_> {
    /// Returns whether the client is a browser, or uses an option that only edges have.
    fn is_for_edge(&self) -> bool {
        let headers = &self.parts.headers;
        headers.contains_key(ORIGIN)
            || headers.contains_key("sec-fetch-dest")
            || self.parts.uri.query().is_some_and(has_edge_options)
    }
}
