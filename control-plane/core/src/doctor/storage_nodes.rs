//! Checks of the Walrus committee, and of the metadata that its storage nodes return.

use std::time::Duration;

use tokio::time::timeout;
use wcdn_proto::{
    BlobId,
    pb::admin::v1::{Check, Committee},
};

use super::{
    check::{CheckBuilder, format_count},
    self_tests::TestedEdge,
};
use crate::committee::CommitteeTracker;

const TIMEOUT: Duration = Duration::from_secs(20);

/// What an operator loses without storage-node metadata.
const CONSEQUENCE: &str =
    "edges must download a whole blob to verify it, before they send any of it";

/// Returns the committee in use, with the error of a fresh attempt to read it, if that fails.
pub(super) async fn read_committee(committees: &CommitteeTracker) -> Option<Committee> {
    let error = timeout(TIMEOUT, Box::pin(committees.probe_source_for_error())).await;
    let error = error.unwrap_or_else(|_| Some(format!("no response within {TIMEOUT:?}")));
    Some(Committee { problem: error.unwrap_or_default(), ..committees.status()? })
}

/// Checks that the control plane has read the list of storage nodes.
pub(super) fn check_committee(status: Option<Committee>) -> Check {
    let subject = CheckBuilder::new("committee", "");
    let Some(Committee { epoch, nodes, age_ms, problem, .. }) = status else {
        return subject.warn(
            "the control plane does not read the Walrus committee",
            "Set walrus.proofs = true. On a private network, also set walrus.committee_file, or \
             walrus.full_node and walrus.staking_object.",
        );
    };
    let next_step = "Check walrus.full_node (or walrus.committee_file), and the control plane's DNS \
                     and egress rules.";
    let epoch = if epoch > 0 { format!(" of epoch {epoch}") } else { String::new() };
    let summary = format!("{nodes} storage nodes{epoch}, read {} min ago", age_ms / 60_000);
    match (nodes, problem.is_empty()) {
        (0, true) => subject.warn("the committee has not been read yet", next_step),
        (0, false) => subject.fail(format!("cannot read the committee: {problem}"), next_step),
        (_, true) => subject.pass(summary),
        (_, false) => {
            subject.warn(format!("{summary}; it cannot be refreshed: {problem}"), next_step)
        }
    }
}

/// Checks that a region gets valid blob metadata from storage nodes.
pub(super) fn check_blob_metadata(edge: &TestedEdge, blob: Option<BlobId>) -> Check {
    let (subject, node) =
        (CheckBuilder::new("storage-nodes", &edge.registration.region), &edge.registration.node);
    let probes = &edge.result.storage_nodes;
    if probes.is_empty() {
        return subject.warn(
            format!("{node} knows no storage nodes: {CONSEQUENCE}"),
            "Fix the failing committee check first, or set walrus.storage_nodes on the edge.",
        );
    }
    let total = format_count(probes.len(), "storage node");
    let failed: Vec<_> = probes.iter().filter(|probe| !probe.error.is_empty()).collect();
    let example = failed.first().map(|it| format!(" ({}: {})", it.url, it.error));
    let example = example.unwrap_or_default();
    let egress = "Allow egress from the edge to the storage nodes (usually TCP port 9185). If they \
                  have private addresses, set health.allow_private on the control plane.";
    let valid = probes.iter().filter(|probe| probe.has_metadata).count();
    if failed.len() == probes.len() {
        let message =
            format!("no storage node returns metadata to {node}, so {CONSEQUENCE}{example}");
        subject.fail(message, egress)
    // Walrus itself tolerates the failure of a third of its shards.
    } else if failed.len() * 3 > probes.len() {
        subject.warn(format!("{} of {total} failed for {node}{example}", failed.len()), egress)
    } else if valid > 0 {
        subject.pass(format!("{valid} of {total} returned valid metadata to {node}"))
    } else if let Some(blob) = blob {
        subject.warn(
            format!("no storage node has metadata for blob {blob}"),
            "Check that the blob exists, and that the committee and the aggregators belong to the \
             same network.",
        )
    } else {
        subject.pass(format!("{} of {total} responded to {node}", probes.len() - failed.len()))
    }
}
