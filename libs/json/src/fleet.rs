//! JSON types for edge nodes and the control plane's status.

pub mod health;
pub mod pins;
pub mod preloads;
pub mod regions;

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{analytics::NodeLoad, disk_cache::DiskCache, position, some, time};

/// All known edges.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Nodes {
    /// Latest position in the event log.
    head: Option<String>,
    items: Vec<Node>,
}

/// An edge (a cache server).
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    node: String,
    region: String,
    version: String,
    /// Public URL at which viewers reach the edge.
    edge_url: String,
    /// Log position of the latest change, such as a purge, that the edge has applied.
    applied: Option<String>,
    /// State of the edge:
    ///
    /// - `live`: the edge has recently confirmed that it has all changes, such as purges.
    /// - `unconfirmed`: the edge may have missed changes, but continues to serve content.
    /// - `fenced`: the edge may have missed changes, and has stopped serving content.
    /// - `lost`: the edge is down or unreachable.
    #[schema(example = "live")]
    state: String,
    /// Milliseconds since the edge last confirmed that it had received all changes, such as purges.
    confirmed_ago_ms: u64,
    /// Whether the edge is connected to this control plane.
    has_session: bool,
    /// Whether the edge stops serving content when it may have missed a change, such as a purge.
    strict: bool,
    /// Whether the edge is cordoned: taken out of service so that it receives no new traffic.
    cordoned: bool,
    /// Reason why the edge was taken out of service (cordoned). Null if the edge is not cordoned.
    cordon_reason: Option<String>,
    /// Resource usage of the edge. Null if the edge has not reported its resource usage in the last three seconds.
    load: Option<NodeLoad>,
    /// Status of the edge's disk cache. Null if the edge has none, or has not reported it in the last three seconds.
    disk_cache: Option<DiskCache>,
}

/// The status of the control plane.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    version: String,
    /// Latest position in the event log.
    head: Option<String>,
    /// Sequence number of the oldest event that can still be read from the event log.
    floor_seq: u64,
    nodes_live: u64,
    /// Status of the list of Walrus storage nodes that edges use to verify blobs. Omitted if the control plane does not
    /// send a storage node list to edges.
    #[serde(skip_serializing_if = "Option::is_none")]
    committee: Option<Committee>,
    /// Number of blobs that edges verified by comparing the content with hashes supplied by Walrus storage nodes. The
    /// count covers all connected edges since each edge started.
    checks_by_proof: u64,
    /// Number of blobs verified by recomputing the blob ID from the content, summed over all connected edges. Verifying
    /// a small blob by recomputing its ID is about 100 times slower than checking the blob against hashes from Walrus
    /// storage nodes.
    checks_by_id: u64,
    /// Status of automatic backups. Omitted if the control plane is too old to report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    backups: Option<BackupStatus>,
    /// Background jobs of all control planes, sorted by name.
    jobs: Vec<JobStatus>,
    /// Health of the whole deployment. Omitted if the control plane is too old to report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<health::HealthReport>,
}

/// Status of one background job on one control plane.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct JobStatus {
    #[schema(example = "renew-files")]
    name: String,
    /// Name of the control plane that runs the job.
    control_plane: String,
    /// Reason why the job is failing now. Empty if it is not.
    problem: String,
    /// How long the job has had that problem, in milliseconds.
    failing_for_ms: u64,
    /// Time of the last success. Null if the job has had no work or no success since it started on this control plane.
    #[schema(format = DateTime)]
    last_success_at: Option<String>,
    /// Most recent error, even if the job has recovered. Empty if there was none.
    last_error: String,
    /// Time of that error.
    #[schema(format = DateTime)]
    last_error_at: Option<String>,
    /// How long the job has been working without catching up, in milliseconds.
    backlog_ms: u64,
    /// Number of items that wait for the job. Null if the job does not count them.
    backlog_items: Option<u64>,
}

/// Status of automatic backups.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// "off" without a destination, "pending" before the first backup, "ok", or "failing" after an error, while a backup
    /// is overdue, or while the recovery file is missing or outdated.
    #[schema(example = "ok")]
    state: String,
    /// Human-readable line with the age of the last backup and any problems.
    summary: String,
    /// Time up to which the backed-up catalog of files has every change. Null if there is no catalog.
    #[schema(format = DateTime)]
    catalog_at: Option<String>,
    /// Time of the last verified snapshot of the database. Null if there is none, as with PostgreSQL.
    #[schema(format = DateTime)]
    snapshot_at: Option<String>,
}

/// Status of the list of Walrus storage nodes, which supply the hashes that edges use to check downloaded content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Committee {
    /// Number of the current Walrus epoch (storage period), or 0 if unknown.
    epoch: u32,
    /// Number of Walrus storage nodes that edges can query, or 0 if the storage node list has never been loaded.
    nodes: u64,
    /// Number of Walrus storage nodes left out of the list because their entries are invalid.
    left_out: u64,
    /// Age of the list of Walrus storage nodes, in milliseconds. For a list loaded from a file, the age counts from
    /// when the file was written.
    age_ms: u64,
    /// Reason why the last attempt to load the storage node list failed. Empty if the last attempt succeeded.
    problem: String,
}

/// The health of the control plane.
#[derive(Debug, Serialize, ToSchema)]
pub struct Health {
    /// Health status: "serving", or "draining" during shutdown.
    #[schema(example = "serving")]
    pub status: &'static str,
    pub version: &'static str,
}

impl From<admin::Node> for Node {
    fn from(node: admin::Node) -> Self {
        Self {
            node: node.node,
            region: node.region,
            version: node.version,
            edge_url: node.edge_url,
            applied: position(node.applied),
            state: node.state,
            confirmed_ago_ms: node.confirmed_ago_ms,
            has_session: node.has_session,
            strict: node.strict,
            cordoned: node.cordoned,
            cordon_reason: some(node.cordon_reason),
            load: node.load.map(NodeLoad::from),
            disk_cache: node.disk_cache.map(DiskCache::from),
        }
    }
}

impl From<admin::ListNodesResponse> for Nodes {
    fn from(list: admin::ListNodesResponse) -> Self {
        Self { head: position(list.head), items: list.nodes.into_iter().map(Node::from).collect() }
    }
}

impl From<admin::GetStatusResponse> for Status {
    fn from(status: admin::GetStatusResponse) -> Self {
        Self {
            version: status.version,
            head: position(status.head),
            floor_seq: status.floor_seq,
            nodes_live: status.nodes_live,
            committee: status.committee.map(Committee::from),
            checks_by_proof: status.checks_by_proof,
            checks_by_id: status.checks_by_id,
            backups: status.backups.map(BackupStatus::from),
            jobs: status.jobs.into_iter().map(JobStatus::from).collect(),
            health: status.health.map(health::HealthReport::from),
        }
    }
}

impl From<admin::JobStatus> for JobStatus {
    fn from(job: admin::JobStatus) -> Self {
        Self {
            name: job.name,
            control_plane: job.control_plane,
            problem: job.problem,
            failing_for_ms: job.failing_for_ms,
            last_success_at: time(job.last_success_at_ms),
            last_error: job.last_error,
            last_error_at: time(job.last_error_at_ms),
            backlog_ms: job.backlog_ms,
            backlog_items: job.backlog_items,
        }
    }
}

impl From<admin::BackupStatus> for BackupStatus {
    fn from(status: admin::BackupStatus) -> Self {
        Self {
            state: status.state,
            summary: status.summary,
            catalog_at: time(status.catalog_at_ms),
            snapshot_at: time(status.snapshot_at_ms),
        }
    }
}

impl From<admin::Committee> for Committee {
    fn from(
        admin::Committee { epoch, nodes, left_out, age_ms, problem }: admin::Committee,
    ) -> Self {
        Self { epoch, nodes, left_out, age_ms, problem }
    }
}
