//! Reports the TCP congestion control algorithm of each edge, and a rejected one of this control plane.

use wcdn_daemon::congestion::Rejection;
use wcdn_proto::{
    NodeId,
    pb::{admin::v1::Check, edge::v1::CongestionControlStatus},
};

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

/// Warns that this control plane's kernel rejected the configured algorithm.
pub(super) fn warn_control_plane(
    node: &NodeId,
    Rejection { cause, next_step }: &Rejection,
) -> Check {
    let message = format!("{cause}, so connections from edges use the host's default algorithm");
    CheckBuilder::new("congestion", node).warn(message, next_step)
}
