//! Warns about edges that cannot write to a volume.

use wcdn_proto::pb::{admin::v1::Check, edge::v1::StorageProblem};

use super::{check::CheckBuilder, self_tests::TestedEdge};

/// Returns a sentence without its subject, such as "cannot write to /state (hosts): Read-only file system".
pub(crate) fn describe(problem: &StorageProblem) -> String {
    let StorageProblem { path, cause, stores } = problem;
    format!("cannot write to {path} ({}): {cause}", stores.join(", "))
}

/// Returns a warning for each path that the edge cannot write.
pub(super) fn check(edge: &TestedEdge) -> Vec<Check> {
    let warn = |problem| {
        CheckBuilder::new("edge-storage", &edge.registration.node).warn(
            describe(problem),
            "Free space on that volume, or make it writable. \
             The edge retries the write, and needs no restart.",
        )
    };
    edge.result.storage_problems.iter().map(warn).collect()
}
