use std::time::Duration;

use wcdn_proto::{
    Position,
    pb::{
        admin::v1::{CheckStatus, Committee},
        edge::v1::{SelfTestResult, StorageNodeProbe},
    },
};
use wcdn_store::fleet::model::NodeRegistration;

use super::{
    certificates::CertificateExpiry,
    check::format_name_list,
    congestion, fleet,
    self_tests::{TestedEdge, skew_ms},
    storage_nodes,
};
use crate::fleet::tracker::{NodeStatus, State};

fn who(node: &str) -> NodeRegistration {
    NodeRegistration::unnamed(node.parse().unwrap(), "eu".parse().unwrap(), false, Duration::ZERO)
}

fn edge(skew_ms: i64) -> TestedEdge {
    TestedEdge { registration: who("eu-1"), result: SelfTestResult::default(), skew_ms }
}

#[test]
fn latency_does_not_count_as_clock_skew() {
    assert_eq!(skew_ms(12_000, 10_000, 15_000), 0);
    assert_eq!(skew_ms(18_000, 10_000, 15_000), 3_000);
    assert_eq!(skew_ms(1_000, 10_000, 15_000), -9_000);
    assert_eq!(skew_ms(9_000, 10_000, 9_000), 0, "the local clock was set back");
    assert_eq!(skew_ms(u64::MAX, 0, 0), i64::MAX);
}

#[test]
fn clock_skew_warns_above_two_seconds_and_fails_above_a_minute() {
    let check = |skew_ms| fleet::check_clocks(&[edge(skew_ms)], Ok(0)).remove(0);
    assert_eq!(check(2_000).status(), CheckStatus::Pass);
    assert_eq!(check(2_001).status(), CheckStatus::Warn);
    let behind = check(-90_000);
    assert_eq!(behind.status(), CheckStatus::Fail);
    assert_eq!(behind.message, "clock skew: 90 s behind the control plane");
    assert_eq!(fleet::check_clocks(&[], Ok(5_000))[0].subject, "database");
}

#[test]
fn an_older_edge_has_no_congestion_check() {
    assert_eq!(congestion::check(&edge(0)), None);
}

#[test]
fn a_certificate_warns_two_weeks_before_it_expires() {
    const DAY_MS: u64 = 86_400_000;
    let status = |day: u64| {
        let expiry = CertificateExpiry {
            subject: String::new(),
            label: String::new(),
            expires_at_ms: day * DAY_MS,
        };
        expiry.check(100 * DAY_MS).status()
    };
    let expected = [CheckStatus::Fail, CheckStatus::Fail, CheckStatus::Warn, CheckStatus::Pass];
    assert_eq!([0, 99, 113, 114].map(status), expected);
}

#[test]
fn an_edge_with_another_version_is_named() {
    let node = |name, version: &str| NodeStatus {
        who: NodeRegistration { version: version.to_owned(), ..who(name) },
        applied: Position::ORIGIN,
        state: State::Live,
        confirmed_ago: Duration::ZERO,
        has_session: true,
    };
    let checks = fleet::check_versions(&[node("a", env!("CARGO_PKG_VERSION")), node("b", "0.0.9")]);
    assert_eq!(checks.len(), 1);
    assert_eq!(checks[0].status(), CheckStatus::Warn);
    assert!(checks[0].message.ends_with("0.0.9 runs on b"), "{checks:?}");
}

#[test]
fn a_third_of_the_storage_nodes_may_fail() {
    let status = |failed: usize| {
        let mut edge = edge(0);
        edge.result.storage_nodes.extend((0..9).map(|n| StorageNodeProbe {
            url: format!("https://node-{n}.example"),
            has_metadata: n >= failed,
            error: if n < failed { "timeout".to_owned() } else { String::new() },
        }));
        storage_nodes::check_blob_metadata(&edge, None).status()
    };
    assert_eq!([3, 4, 9].map(status), [CheckStatus::Pass, CheckStatus::Warn, CheckStatus::Fail]);
}

#[test]
fn an_unreadable_committee_fails_unless_an_earlier_one_is_in_use() {
    let status = |nodes| {
        let committee = Committee { nodes, problem: "timeout".to_owned(), ..Committee::default() };
        storage_nodes::check_committee(Some(committee)).status()
    };
    assert_eq!([0, 100].map(status), [CheckStatus::Fail, CheckStatus::Warn]);
}

#[test]
fn a_long_list_of_names_is_shortened() {
    assert_eq!(format_name_list(1..=5), "1, 2, 3, 4, 5");
    assert_eq!(format_name_list(1..=7), "1, 2, 3, 4, 5 and 2 more");
}
