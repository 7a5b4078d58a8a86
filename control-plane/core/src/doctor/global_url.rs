//! Checks that `cdn.public_url` reaches a healthy edge of this deployment.

use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::{BodyExt as _, Collected, Full, Limited};
use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::origins::model::fault::with_causes;
use wcdn_walrus::{BaseUrl, HttpClient};

use super::{
    check::CheckBuilder,
    public_urls::{TIMEOUT, probe_status_endpoint},
};
use crate::fleet::tracker::NodeStatus;

/// Maximum size of the body of `/health`, which is one word.
const MAX_BODY_BYTES: usize = 64;

const CHECK_DNS: &str = "Check cdn.public_url (publicUrl in Helm), its DNS records, its certificate \
    and the load balancers. If it works from outside, allow the control plane's egress to it.";

/// A response to `/health`.
struct HealthResponse {
    status: StatusCode,
    /// The name of the edge that responded. Older edges do not send it.
    edge: Option<String>,
    body: String,
}

/// Checks the public URL, if there is one. The request reaches only the region that DNS selects for the control plane.
pub(super) async fn check(
    http: &HttpClient,
    url: Option<&BaseUrl>,
    edges: &[NodeStatus],
) -> Option<Check> {
    let url = url?;
    let subject = CheckBuilder::new("public-url", "");
    let response = timeout(TIMEOUT, probe(http, url)).await;
    Some(match response.unwrap_or_else(|_| Err(format!("no response within {TIMEOUT:?}"))) {
        Ok(response) => evaluate(subject, url, &response, edges),
        Err(error) => subject.fail(
            format!("{url} does not reach an edge from the control plane: {error}"),
            CHECK_DNS,
        ),
    })
}

fn evaluate(
    subject: CheckBuilder,
    url: &BaseUrl,
    response: &HealthResponse,
    edges: &[NodeStatus],
) -> Check {
    let HealthResponse { status, edge, body } = response;
    let Some(name) = edge else {
        return subject.warn(
            format!("{url} responds, but /health returns {status} without an X-Edge header"),
            "Check that cdn.public_url points to the edges, that the load balancer forwards \
             /health to them, and that they are upgraded.",
        );
    };
    let Some(edge) = edges.iter().find(|edge| edge.who.node.as_str() == name) else {
        let message = format!("{url} reaches edge {name:?}, which is not part of this deployment");
        return subject.fail(message, CHECK_DNS);
    };
    let reached = format!("{url} reaches edge {name} in {}", edge.who.region);
    if *status == StatusCode::OK {
        return subject.pass(reached);
    }
    let message = format!("{reached}, whose /health returns {status} ({})", body.escape_debug());
    let next_step = "Run `wcdn regions list`. If another region is healthy and this outlasts the \
        DNS TTL, check that your DNS server probes /health.";
    match body.as_str() {
        // These edges still serve viewers.
        "region_drained" | "cordoned" | "shutting_down" => subject.warn(message, next_step),
        _ => subject.fail(message, next_step),
    }
}

async fn probe(http: &HttpClient, url: &BaseUrl) -> Result<HealthResponse, String> {
    let mut request = Request::new(Full::<Bytes>::default());
    *request.uri_mut() = url.join("/health");
    let response = http.send(request).await.map_err(|error| with_causes(&error))?;
    let status = response.status();
    let edge =
        response.headers().get("x-edge").and_then(|name| name.to_str().ok()).map(str::to_owned);
    let body = Limited::new(response.into_body(), MAX_BODY_BYTES);
    let body = body.collect().await.map(Collected::to_bytes).unwrap_or_default();
    if edge.is_none() {
        // An aggregator also serves `/status`, but an edge of any version adds a request ID.
        let headers = probe_status_endpoint(http, url).await?;
        if !headers.contains_key("x-request-id") {
            return Err("another server responds, such as a Walrus aggregator".to_owned());
        }
    }
    Ok(HealthResponse { status, edge, body: String::from_utf8_lossy(&body).into_owned() })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wcdn_proto::{Position, pb::admin::v1::CheckStatus};
    use wcdn_store::fleet::model::NodeRegistration;

    use super::*;
    use crate::fleet::tracker::State;

    #[test]
    fn only_a_healthy_edge_of_this_deployment_passes() {
        let node = "eu-1".parse().unwrap();
        let edges = [NodeStatus {
            who: NodeRegistration::unnamed(node, "eu".parse().unwrap(), false, Duration::ZERO),
            applied: Position::ORIGIN,
            state: State::Live,
            confirmed_ago: Duration::ZERO,
            has_session: true,
        }];
        let url: BaseUrl = "https://cdn.example.com".parse().unwrap();
        for (status, edge, body, expected) in [
            (200, Some("eu-1"), "OK", CheckStatus::Pass),
            (200, Some("staging-1"), "OK", CheckStatus::Fail),
            (503, Some("eu-1"), "region_drained", CheckStatus::Warn),
            (503, Some("eu-1"), "fenced", CheckStatus::Fail),
            (404, None, "", CheckStatus::Warn),
        ] {
            let response = HealthResponse {
                status: StatusCode::from_u16(status).unwrap(),
                edge: edge.map(str::to_owned),
                body: body.to_owned(),
            };
            let check = evaluate(CheckBuilder::new("public-url", ""), &url, &response, &edges);
            assert_eq!(check.status(), expected, "{check:?}");
        }
    }
}
