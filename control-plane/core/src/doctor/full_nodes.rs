//! Checks of the Sui full nodes from which Walrus Sites are read.

use wcdn_proto::pb::admin::v1::{Check, CheckStatus};
use wcdn_walrus::sites::SuiError;

use super::check::CheckBuilder;
use crate::walrus_sites::full_nodes::{FullNodePool, FullNodeReport, Health};

/// The highest rate that, with its burst, stays below a public node's limit.
const MAX_PUBLIC_REQUESTS_PER_SECOND: u32 = 2;

const CHECK_CONNECTION: &str = "Check that the URL is the node's gRPC endpoint, that its headers file has a valid \
                                token, and the control plane's DNS and egress rules.";

const REDUCE_RATE: &str = "Compare requests_per_second in walrus_sites.full_nodes with the node's limit. Each \
                           control plane uses that rate. Then run wcdn doctor again.";

/// Probes each full node. Returns no checks if Walrus Sites are disabled.
pub(super) async fn check(pool: Option<&FullNodePool>) -> Vec<Check> {
    match pool {
        Some(pool) => check_reports(&pool.inspect().await),
        None => Vec::new(),
    }
}

fn check_reports(reports: &[FullNodeReport]) -> Vec<Check> {
    let can_read_sites = |report: &FullNodeReport| {
        matches!(report.health, Health::Healthy | Health::BehindClock(_) | Health::BehindPeers(_))
            && report.list_fields_error.is_none()
    };
    // An unusable node is a failure only if there is no other to fail over to.
    let unusable =
        if reports.iter().any(can_read_sites) { CheckStatus::Warn } else { CheckStatus::Fail };
    reports.iter().flat_map(|report| check_node(report, unusable)).collect()
}

/// Returns one check for each finding about a node, or a single passed check.
fn check_node(report: &FullNodeReport, unusable: CheckStatus) -> Vec<Check> {
    let subject = || CheckBuilder::new("full-node", report.url.authority());
    let health = report.health.to_string();
    let mut checks = Vec::from_iter(match report.health {
        Health::Healthy => None,
        Health::Failing(_) => Some(subject().result(unusable, health, CHECK_CONNECTION)),
        Health::RateLimited | Health::Unchecked => Some(subject().warn(health, REDUCE_RATE)),
        Health::WrongChain(_) => Some(subject().fail(
            health,
            "Replace the node in walrus_sites.full_nodes or walrus.full_node, \
             or correct walrus.network.",
        )),
        Health::BehindClock(_) | Health::BehindPeers(_) => Some(subject().warn(
            format!("{health}, so site updates may appear late"),
            "Check that the node is syncing, and that the control plane's clock is correct.",
        )),
    });
    for (error, method, status, consequence) in [
        (&report.list_fields_error, "ListDynamicFields", unusable, "sites cannot be read from it"),
        (&report.lookup_name_error, "LookupName", CheckStatus::Warn, "it resolves no SuiNS names"),
    ] {
        checks.extend(error.as_ref().map(|error| {
            match error {
                SuiError::Unimplemented => subject().result(
                    status,
                    format!("it does not support {method}, so {consequence}"),
                    "Enable gRPC indexing on the node, \
                     or add another node to walrus_sites.full_nodes.",
                ),
                SuiError::RateLimited => subject()
                    .warn(format!("{method} was not tested, because of a rate limit"), REDUCE_RATE),
                error => {
                    subject().result(status, format!("{method} failed: {error}"), CHECK_CONNECTION)
                }
            }
        }));
    }
    if checks.is_empty() {
        checks.push(subject().pass("up to date, and supports ListDynamicFields and LookupName"));
    }
    if report.is_public {
        let limit = "this public node allows 100 calls in 30 s for each client address";
        let rate = report.requests_per_second;
        checks.push(if rate > MAX_PUBLIC_REQUESTS_PER_SECOND {
            subject().warn(
                format!("{limit}, but requests_per_second is {rate}"),
                format!(
                    "Set requests_per_second to {MAX_PUBLIC_REQUESTS_PER_SECOND} for this node."
                ),
            )
        } else {
            subject().warn(
                format!("{limit}, which limits how many new sites can be loaded"),
                "For production, put your own node or a provider's first in \
                 walrus_sites.full_nodes.",
            )
        });
    }
    checks
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{CheckStatus::*, *};

    fn report(health: Health) -> FullNodeReport {
        FullNodeReport {
            url: "https://sui.example.com".parse().unwrap(),
            health,
            is_public: false,
            requests_per_second: 2,
            list_fields_error: None,
            lookup_name_error: None,
        }
    }

    #[track_caller]
    fn assert_findings(reports: &[FullNodeReport], expected: &[(CheckStatus, &str)]) {
        let checks = check_reports(reports);
        assert_eq!(checks.len(), expected.len(), "{checks:?}");
        for (check, (status, text)) in checks.iter().zip(expected) {
            assert_eq!((check.status(), &*check.subject), (*status, "sui.example.com"));
            assert!(check.message.contains(text), "{check:?}");
            assert_eq!(check.next_step.is_empty(), *status == Pass, "{check:?}");
        }
    }

    #[test]
    fn an_unreachable_node_fails_only_if_it_has_no_fallback() {
        let down = || report(Health::Failing("connection refused".to_owned()));
        assert_findings(&[down()], &[(Fail, "connection refused")]);
        let expected = [(Warn, "connection refused"), (Pass, "up to date")];
        assert_findings(&[down(), report(Health::Healthy)], &expected);
    }

    #[test]
    fn a_wrong_chain_always_fails_and_lag_warns() {
        let wrong_chain = report(Health::WrongChain("test\x1bnet".to_owned()));
        let lagging = report(Health::BehindClock(Duration::from_secs(90)));
        let expected = [(Fail, r#"the chain "test\u{1b}net""#), (Warn, "is 90 s old")];
        assert_findings(&[wrong_chain, lagging], &expected);
    }

    #[test]
    fn each_unsupported_method_is_reported() {
        let node = FullNodeReport {
            list_fields_error: Some(SuiError::Unimplemented),
            lookup_name_error: Some(SuiError::Unimplemented),
            ..report(Health::Healthy)
        };
        assert_findings(&[node], &[(Fail, "ListDynamicFields"), (Warn, "LookupName")]);
    }

    #[test]
    fn the_public_node_warns_about_its_rate_limit() {
        for (requests_per_second, text) in [(2, "100 calls in 30 s"), (3, "per_second is 3")] {
            let node =
                FullNodeReport { is_public: true, requests_per_second, ..report(Health::Healthy) };
            assert_findings(&[node], &[(Pass, "up to date"), (Warn, text)]);
        }
    }
}
