//! Reports the TCP congestion control algorithm of each edge.

use wcdn_proto::pb::{admin::v1::Check, edge::v1::CongestionControlStatus};

use super::{check::CheckBuilder, self_tests::TestedEdge};

/// Warns if the edge's kernel rejected the configured algorithm. Older edges report nothing.
pub(super) fn check(edge: &TestedEdge) -> Option<Check> {
    let CongestionControlStatus { active, problem, next_step } =
        edge.result.congestion_control.as_ref()?;
    let subject = CheckBuilder::new("congestion", &edge.registration.node);
    let active = if active.is_empty() { "the host's default algorithm" } else { active };
    Some(if problem.is_empty() {
        subject.pass(format!("connections from viewers use {active}"))
    } else {
        subject.warn(format!("{problem}, so connections from viewers use {active}"), next_step)
    })
}
