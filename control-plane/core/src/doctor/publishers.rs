//! Checks that uploads have a working publisher, without storing anything.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use http::{Method, Request, StatusCode};
use http_body_util::Full;
use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::{Check, CheckStatus};
use wcdn_store::{
    Store,
    audit::model::AuditAction,
    now_ms,
    origins::model::{
        fault::with_causes,
        target::{Kind, Target},
    },
};

use super::check::CheckBuilder;
use crate::origins::Monitor;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Time for which a publisher's repeated failures are reported.
const FAILURE_WINDOW: Duration = Duration::from_secs(3_600);

/// Checks each publisher. An unavailable one is a failure only if no other is available.
pub(super) async fn check(health: &Monitor, store: &Store) -> Vec<Check> {
    let mut targets = Target::all(&health.pools.now());
    targets.retain(|target| target.key.kind == Kind::Publisher);
    if targets.is_empty() {
        return vec![CheckBuilder::new("publisher", "").warn(
            "no publisher is configured, so uploads cannot be stored on Walrus",
            "To accept uploads, run a funded publisher and add it as [[publisher]] on the control plane.",
        )];
    }
    let action = AuditAction::PUBLISHER_FAILING.as_str();
    let (errors, failures) = tokio::join!(
        join_all(targets.iter().map(|target| probe(health, target))),
        timeout(TIMEOUT, Box::pin(store.count_audit_entries(action, FAILURE_WINDOW, now_ms()))),
    );
    // The clock check reports an unavailable database.
    let (_, last_failing) = failures.ok().and_then(Result::ok).unwrap_or_default();
    let status =
        if errors.iter().all(Option::is_some) { CheckStatus::Fail } else { CheckStatus::Warn };
    let check = |(target, error): (&Target, Option<String>)| {
        let name = target.key.name.as_str();
        let subject = CheckBuilder::new("publisher", name);
        match error {
            Some(error) => subject.result(
                status,
                format!("{} is unavailable: {error}", target.url),
                "Check that the publisher is running and its URL is correct, \
                 and check the control plane's DNS and egress rules.",
            ),
            None if last_failing == name => subject.warn(
                "reachable, but it failed repeatedly to store uploads within the last hour",
                "Check that the publisher's wallet has both WAL and SUI, and read its log.",
            ),
            None => {
                subject.pass("reachable; to test its wallet and token, run wcdn doctor --upload")
            }
        }
    };
    targets.iter().zip(errors).map(check).collect()
}

/// Returns why a publisher is unavailable, if it is.
///
/// A publisher rejects HEAD on its store route with 405, or with 400 or 401 if it requires a token. A 404
/// means that the route does not exist, as on an aggregator.
async fn probe(health: &Monitor, target: &Target) -> Option<String> {
    let is_walrus = target.origin.dialect.is_empty();
    let mut request = Request::new(Full::<Bytes>::default());
    *request.method_mut() = Method::HEAD;
    *request.uri_mut() = target.url.join(if is_walrus { "/v1/blobs" } else { "/" });
    match timeout(TIMEOUT, health.prober.publisher_http(target).send(request)).await {
        Ok(Ok(response)) => match response.status() {
            StatusCode::NOT_FOUND if is_walrus => {
                Some("it has no /v1/blobs route, so it is not a publisher".to_owned())
            }
            status => status.is_server_error().then(|| format!("it returns {status}")),
        },
        Ok(Err(error)) => Some(with_causes(&error)),
        Err(_) => Some(format!("no response within {TIMEOUT:?}")),
    }
}
