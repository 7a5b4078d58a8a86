//! Checks the URLs that uploads and signed URLs point to, by requesting them as a viewer would.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use bytes::Bytes;
use futures_util::future::join_all;
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt as _, Collected, Full, Limited};
use tokio::time::timeout;
use wcdn_proto::{BlobId, pb::admin::v1::Check};
use wcdn_store::origins::model::fault::{FaultKind, with_causes};
use wcdn_walrus::{Aggregator, BaseUrl, HttpClient, is_public};

use super::{
    certificates::{self, CertificateExpiry},
    check::CheckBuilder,
    self_tests::TestedEdge,
};
use crate::origins::Monitor;

/// Timeout of each of the two requests to a URL.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// One check per URL, and the certificates that the HTTPS URLs present.
#[derive(Debug)]
pub(super) struct PublicUrlResults {
    pub(super) checks: Vec<Check>,
    pub(super) expiries: Vec<CertificateExpiry>,
}

/// Checks every configured `node.url`, and one address in each region that has none. Also reads the certificate of `global_url`.
pub(super) async fn check(
    http: &HttpClient,
    health: &Monitor,
    edges: &[TestedEdge],
    global_url: Option<&BaseUrl>,
    blob: Option<BlobId>,
    is_public_network: bool,
) -> PublicUrlResults {
    let mut distinct = BTreeMap::new();
    for edge in edges {
        let configured = edge.result.has_public_url.then_some(&edge.registration.edge_url);
        distinct.entry((&edge.registration.region, configured)).or_insert(edge);
    }
    let checks =
        distinct.values().map(|edge| check_public_url(http, health, edge, blob, is_public_network));
    let urls = distinct.keys().filter_map(|(_, url)| url.and_then(|url| url.parse().ok()));
    let mut urls: Vec<BaseUrl> = urls.chain(global_url.cloned()).collect();
    urls.sort_by_key(BaseUrl::to_string);
    urls.dedup();
    let expiries =
        urls.iter().map(|url| timeout(TIMEOUT, certificates::fetch_certificate_expiry(url)));
    let (checks, expiries) = tokio::join!(join_all(checks), join_all(expiries));
    PublicUrlResults { checks, expiries: expiries.into_iter().flatten().flatten().collect() }
}

async fn check_public_url(
    http: &HttpClient,
    health: &Monitor,
    edge: &TestedEdge,
    blob: Option<BlobId>,
    is_public_network: bool,
) -> Check {
    let (subject, text) =
        (CheckBuilder::new("public-url", &edge.registration.region), &edge.registration.edge_url);
    let set_url = "Set node.url (edge.url in Helm) to the URL at which viewers reach this region.";
    let Ok(url) = text.parse::<BaseUrl>() else {
        return subject.fail(format!("{text:?} is not a valid URL"), set_url);
    };
    if !edge.result.has_public_url && !is_address_usable_by_viewers(&url, is_public_network) {
        let message = format!("node.url is not set, so file URLs use the internal address {text}");
        return subject.warn(message, set_url);
    }
    let status = timeout(TIMEOUT, probe_status_endpoint(http, &url)).await;
    if let Err(error) = status.unwrap_or_else(|_| Err(format!("no response within {TIMEOUT:?}"))) {
        return subject.fail(
            format!("{text} does not reach an edge from the control plane: {error}"),
            "Check node.url (edge.url in Helm), its DNS record, its certificate and the load \
             balancer. If it works from outside, allow the control plane's egress to it.",
        );
    }
    let reachable = format!("{text} reaches an edge");
    // With content.only, the edge rightly rejects a blob that is not the operator's own.
    let Some(blob) = blob.filter(|_| edge.result.serves_all) else {
        return subject.pass(reachable);
    };
    let client = Aggregator::new(http.clone(), url);
    let outcome = timeout(TIMEOUT, health.verifier.verify(&blob, &client, &[])).await;
    match outcome.map(|(_, probe)| probe.outcome) {
        Ok(Ok(())) => subject.pass(format!("{text} serves the blob intact")),
        Ok(Err(fault)) if fault.kind == FaultKind::Unknown => subject.warn(
            format!("{reachable}, but the blob was not verified ({})", fault.reason),
            format!("To see the response, run: curl -i {text}/cdn/{blob}"),
        ),
        Ok(Err(fault)) => subject.fail(
            format!("{reachable}, but does not serve the blob: {}", fault.reason),
            format!("To see the response, run: curl -i {text}/cdn/{blob}"),
        ),
        Err(_) => subject.fail(
            format!("{reachable}, but did not serve the blob within {TIMEOUT:?}"),
            "Fix the failing read check for this region first.",
        ),
    }
}

/// Whether viewers can use an edge's own address. Loopback is enough for a local test network.
fn is_address_usable_by_viewers(url: &BaseUrl, is_public_network: bool) -> bool {
    let address = url.host().trim_matches(['[', ']']).parse::<IpAddr>();
    address.is_ok_and(|it| is_public(it) || (it.is_loopback() && !is_public_network))
}

/// Requests `/status`, to which an edge responds with "OK". Returns the response headers.
pub(super) async fn probe_status_endpoint(
    http: &HttpClient,
    url: &BaseUrl,
) -> Result<HeaderMap, String> {
    let mut request = Request::new(Full::<Bytes>::default());
    *request.uri_mut() = url.join("/status");
    let response = http.send(request).await.map_err(|error| with_causes(&error))?;
    if response.status() != StatusCode::OK {
        return Err(format!("/status returns {}", response.status()));
    }
    let (head, body) = response.into_parts();
    match Limited::new(body, 16).collect().await.map(Collected::to_bytes) {
        Ok(body) if body == "OK" => Ok(head.headers),
        _ => Err("another server responds to /status".to_owned()),
    }
}
