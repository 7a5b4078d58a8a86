//! Checks that uploads have a working publisher, without storing anything.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_config::{Config, PublisherDialect};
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

/// Returns the result for an origin pool without publishers, which depends only on the configuration.
pub(super) fn without_publishers(config: &Config) -> Check {
    let subject = CheckBuilder::new("publisher", "");
    let configured = config.publishers.iter().find(|it| it.dialect == PublisherDialect::Walrus);
    match configured {
        // A pool that was changed, even by an automatic ejection, no longer follows the configuration.
        Some(publisher) => subject.warn(
            "the origin pool lacks the configured publisher, so files cannot be stored on Walrus",
            format!("Run `wcdn origins create {} {} --publisher`.", publisher.name, publisher.url),
        ),
        None if config.uploads.enabled => subject.warn(
            "no publisher is configured, so uploads cannot be stored on Walrus",
            "To accept uploads, run a funded publisher and add it as [[publisher]] on the control plane. \
             Otherwise, set uploads.enabled = false.",
        ),
        None => subject.pass("not needed, because uploads are disabled"),
    }
}

/// Checks each publisher, or returns `if_none`. An unavailable one is a failure only if no other is available.
pub(super) async fn check(health: &Monitor, store: &Store, if_none: &Check) -> Vec<Check> {
    let mut targets = Target::all(&health.pools.now());
    targets.retain(|target| target.key.kind == Kind::Publisher);
    if targets.is_empty() {
        return vec![if_none.clone()];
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

#[cfg(test)]
mod tests {
    use wcdn_config::OriginConfig;

    use super::*;

    #[test]
    fn a_missing_publisher_is_a_problem_unless_none_is_wanted() {
        let mut config = Config::default();
        assert_eq!(without_publishers(&config).status(), CheckStatus::Warn);
        config.uploads.enabled = false;
        assert_eq!(without_publishers(&config).status(), CheckStatus::Pass);
        config.publishers.push(OriginConfig {
            name: "own".parse().unwrap(),
            url: "http://127.0.0.1:31415".parse().unwrap(),
            trusted: false,
            dialect: PublisherDialect::Walrus,
            cdn: None,
        });
        assert_eq!(
            without_publishers(&config).next_step,
            "Run `wcdn origins create own http://127.0.0.1:31415 --publisher`."
        );
    }
}
