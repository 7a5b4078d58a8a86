//! JSON types for changes, such as purges, and their receipts.

pub mod blocks;
pub mod denylist;
pub mod explain;
pub mod hooks;

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};

use crate::{position, time, word};

/// A change: an operation that is sent to every edge, such as a purge, block or pin.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// Change ID. Pass the change ID to `GET /changes/{id}` to see which edges have applied the change.
    #[schema(example = "chg_01jd8m5x2q9v7k3w4r6t8y0z1a")]
    pub id: String,
    /// Type of the change, such as "purge".
    #[schema(example = "purge")]
    pub kind: String,
    /// Position in the event log where the record of this change begins.
    #[schema(example = "1764000000000:41")]
    pub first: Option<String>,
    /// Position in the event log where the record of this change ends.
    #[schema(example = "1764000000000:42")]
    pub last: Option<String>,
    #[schema(format = DateTime)]
    pub committed_at: Option<String>,
    /// Number of content IDs (such as blob IDs) that the change affects, or 0 if the change applies to all content.
    pub ids: u64,
    /// Number of blobs that a purge or deletion left cached. They hold files of a renewing vault that have expired on
    /// Walrus, so edges may have the last copy. Omitted if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub spared: Option<u64>,
    /// Name of the API key that requested the change.
    pub by: String,
}

/// The response to a request that sends a change, such as a block or a pin, to every edge.
#[derive(Debug, Serialize, ToSchema)]
pub struct Changed {
    pub change: Change,
}

/// The result of blocking content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Blocked {
    pub change: Change,
    /// Up to 100 owners whose files have the same bytes and are therefore blocked too, except the owner of the blocked URL.
    /// Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_owners: Vec<String>,
}

/// The result of revoking an API key.
#[derive(Debug, Serialize, ToSchema)]
pub struct Revoked {
    pub change: Change,
    /// Names of the API keys that the revoked key created, directly or indirectly. The listed keys are not revoked
    /// automatically.
    pub made: Vec<String>,
    /// Names of the alert channels whose destination was set by the revoked API key, or by a key that it created. The
    /// listed channels continue to receive alerts. Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub channels: Vec<String>,
}

/// The result of a purge.
#[derive(Debug, Serialize, ToSchema)]
pub struct Purged {
    pub purge: Change,
    /// Present if a deleted file was part of a site's deploy. It names the site and the path. Also present if blobs
    /// stayed cached (`purge.spared`), and says why.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub warning: Option<String>,
    /// Number of blobs purged. `matched` is only present if the purge request used a file filter, such as `vault` or
    /// `prefix`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(required = false)]
    pub matched: Option<u64>,
    /// True if the operation continues in the background. While `running` is true, the purge's status report (its
    /// receipt) shows "pending".
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub running: bool,
}

/// A receipt, which shows which edges have applied a change.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    change: Option<Change>,
    nodes: Vec<NodeReceipt>,
    /// Whether every edge has either applied the change or stopped responding.
    settled: bool,
    /// Whether every edge has applied the change.
    complete: bool,
}

/// The status of a change on one edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct NodeReceipt {
    node: String,
    region: String,
    /// State of the change on the edge:
    ///
    /// - `pending`: the edge has not acknowledged the change yet.
    /// - `applied`: the edge has applied the change.
    /// - `unconfirmed`: the edge did not respond in time, and may still serve old content.
    /// - `fenced`: the edge did not respond in time, and has stopped serving content.
    /// - `lost`: the edge is down or unreachable.
    #[schema(example = "applied")]
    state: String,
    /// Time from recording the change to receiving the edge's acknowledgement, in microseconds. The change took at most
    /// this long to reach the edge. Null if unknown.
    applied_after_us: Option<u64>,
    /// Effect of the change on the edge's caches. Null until the edge reports the result of the change.
    outcome: Option<Outcome>,
}

/// The effect of a change on one edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Outcome {
    /// Number of entries removed from the memory cache.
    memory_removed: u64,
    /// Number of fetches that were in progress when the edge applied the change, and whose content will therefore not
    /// be cached.
    fills_marked: u64,
    /// Result of purging the region's Redis cache: "removed", "unreachable" or "none" (the edge does not use Redis).
    redis: String,
    /// Number of blobs that this edge removed from the region's Redis cache.
    redis_removed: u64,
    /// Result of checking the caches again after the purge:
    ///
    /// - `clean`: the purged content is gone from memory and Redis.
    /// - `stale`: a cached copy remained, but the edge does not serve it.
    /// - `unknown`: the edge could not read its caches.
    read_back: String,
}

/// Explains why a purge or deletion left blobs cached. Returns `None` if it left none.
pub fn spared_warning(change: &admin::Change) -> Option<String> {
    let blobs = match change.spared {
        0 => return None,
        1 => "1 blob was".to_owned(),
        count => format!("{count} blobs were"),
    };
    Some(format!(
        "{blobs} not purged, because edges may hold the last copy of files that expired on Walrus and are \
         waiting for renewal; to stop serving such a file, delete or block it"
    ))
}

impl From<admin::Change> for Change {
    fn from(change: admin::Change) -> Self {
        Self {
            id: change.id,
            kind: change.kind,
            first: position(change.first),
            last: position(change.last),
            committed_at: time(change.committed_at_ms),
            ids: change.ids,
            spared: Some(change.spared).filter(|spared| *spared > 0),
            by: change.by,
        }
    }
}

impl From<admin::Receipt> for Receipt {
    fn from(receipt: admin::Receipt) -> Self {
        Self {
            change: receipt.change.map(Change::from),
            nodes: receipt.nodes.into_iter().map(NodeReceipt::from).collect(),
            settled: receipt.settled,
            complete: receipt.complete,
        }
    }
}

impl From<admin::NodeReceipt> for NodeReceipt {
    fn from(line: admin::NodeReceipt) -> Self {
        Self {
            state: word(line.state().as_str_name(), "NODE_STATE_"),
            node: line.node,
            region: line.region,
            applied_after_us: Some(line.applied_after_us).filter(|us| *us > 0),
            outcome: line.outcome.map(Outcome::from),
        }
    }
}

impl From<edge::Outcome> for Outcome {
    fn from(outcome: edge::Outcome) -> Self {
        Self {
            memory_removed: outcome.memory_removed,
            fills_marked: outcome.fills_marked,
            redis: word(outcome.redis().as_str_name(), "REDIS_OUTCOME_"),
            redis_removed: outcome.redis_removed,
            read_back: word(outcome.read_back().as_str_name(), "READ_BACK_"),
        }
    }
}
