//! Checks that uploads have a working publisher, without storing anything.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_probe::publisher;
use wcdn_proto::pb::admin::v1::{Check, CheckStatus};
use wcdn_store::{
    Store,
    audit::model::AuditAction,
    now_ms,
    origins::model::target::{Kind, Target},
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
async fn probe(health: &Monitor, target: &Target) -> Option<String> {
    let http = health.prober.publisher_http(target);
    let failure = if target.origin.dialect.is_empty() {
        publisher::store_route(http, &target.url).await.err()
    } else {
        publisher::head(http, &target.url, "/").await.err()
    };
    failure.map(|failure| failure.to_string())
}
