//! Every number the control plane tells Prometheus.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use wcdn_proto::Position;
use wcdn_store::{log::Committed, now_ms};

/// The error code of an upload that was rejected for lack of spool space.
const UPLOADS_FULL: &str = "UPLOADS_FULL";

/// The metrics of one control plane.
#[derive(Debug)]
pub struct Metrics {
    changes: Family<Kind, Counter>,
    frames: Counter,
    commit_seconds: Histogram,
    epoch: Gauge<u64, AtomicU64>,
    seq: Gauge<u64, AtomicU64>,
    /// Whether the store answered when it was last read.
    pub(crate) store_up: Gauge,
    nodes: Family<ByState, Gauge>,
    pins: Family<ByState, Gauge>,
    preloads: Family<ByResult, Counter>,
    /// Sessions of edges that are open.
    pub sessions: Gauge,
    /// Receipts that are not kept in the store yet.
    pub(crate) open_receipts: Gauge,
    /// Receipts that lost their times because there were too many.
    pub(crate) forgotten_receipts: Counter,
    /// Old frames that were folded into the checkpoint.
    pub(crate) pruned_frames: Counter,
    refused: Family<Reason, Counter>,
    /// When a client last got `UPLOADS_FULL`; 0 if none has. Not exported.
    last_upload_rejection_ms: AtomicU64,
    /// Whether the audit log lacks what this control plane has seen of it.
    pub(crate) audit_rewritten: Gauge,
    s3_requests: Family<S3Outcome, Counter>,
    /// Connections above their client's limit.
    pub rejected_connections: Counter,
    /// Bytes of pending files that edges have read.
    pub pending_read_bytes: Counter,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Kind {
    kind: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByState {
    state: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByResult {
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Reason {
    reason: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct S3Outcome {
    operation: &'static str,
    status: u16,
}

/// A commit is a write to the disk: from a fast one to one that hangs.
const COMMIT_BUCKETS: [f64; 10] = [0.000_5, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 2.0];

impl Metrics {
    /// Fresh ones, and the registry that shows them.
    pub fn new() -> (Arc<Self>, Registry) {
        let metrics = Self {
            changes: Family::default(),
            frames: Counter::default(),
            commit_seconds: Histogram::new(COMMIT_BUCKETS),
            epoch: Gauge::default(),
            seq: Gauge::default(),
            store_up: Gauge::default(),
            nodes: Family::default(),
            pins: Family::default(),
            preloads: Family::default(),
            sessions: Gauge::default(),
            open_receipts: Gauge::default(),
            forgotten_receipts: Counter::default(),
            pruned_frames: Counter::default(),
            refused: Family::default(),
            last_upload_rejection_ms: AtomicU64::new(0),
            audit_rewritten: Gauge::default(),
            s3_requests: Family::default(),
            rejected_connections: Counter::default(),
            pending_read_bytes: Counter::default(),
        };
        let mut registry = Registry::default();
        metrics.register(registry.sub_registry_with_prefix("wcdn_control"));
        (Arc::new(metrics), registry)
    }

    fn register(&self, registry: &mut Registry) {
        registry.register(
            "changes",
            "Changes written to the event log, by kind",
            self.changes.clone(),
        );
        registry.register("frames", "Event log frames signed", self.frames.clone());
        let help = "Duration of event log transactions";
        let commit = self.commit_seconds.clone();
        registry.register_with_unit("commit", help, Unit::Seconds, commit);
        registry.register("log_epoch", "Current log epoch", self.epoch.clone());
        registry.register(
            "log_seq",
            "Sequence number of the latest event in the event log",
            self.seq.clone(),
        );
        let help = "Whether the last database read succeeded";
        registry.register("store_up", help, self.store_up.clone());
        registry.register("nodes", "Edges, by state", self.nodes.clone());
        registry.register("pins", "Pins, by state", self.pins.clone());
        let help = "Blobs preloaded, counted once per region, by result";
        registry.register("preloaded", help, self.preloads.clone());
        registry.register("sessions", "Open edge sessions", self.sessions.clone());
        let help = "Receipts not yet saved to the database";
        registry.register("open_receipts", help, self.open_receipts.clone());
        let help = "Receipts whose timing data was dropped because too many were pending";
        registry.register("forgotten_receipts", help, self.forgotten_receipts.clone());
        let help = "Old event log frames compacted into the checkpoint";
        registry.register("pruned_frames", help, self.pruned_frames.clone());
        registry.register("refused_calls", "API calls rejected, by reason", self.refused.clone());
        let help =
            "Whether audit log entries that this control plane saw earlier are missing or changed";
        registry.register("audit_rewritten", help, self.audit_rewritten.clone());
        let help = "Connections rejected because their client had too many";
        registry.register("rejected_connections", help, self.rejected_connections.clone());
        let help = "Bytes that edges read of files that were not on Walrus yet";
        registry.register("pending_read_bytes", help, self.pending_read_bytes.clone());
        let help = "S3 requests, by operation and HTTP status";
        registry.register("s3_requests", help, self.s3_requests.clone());
    }

    /// A transaction of the log took this long.
    pub fn committed(&self, took: Duration, committed: &Committed) {
        self.commit_seconds.observe(took.as_secs_f64());
        for change in &committed.new {
            self.changes.get_or_create(&Kind { kind: change.kind.clone() }).inc();
        }
    }

    /// So many frames were signed.
    pub fn frames(&self, count: usize) {
        self.frames.inc_by(count as u64);
    }

    /// The log ends here.
    pub fn head(&self, head: Position) {
        self.epoch.set(head.epoch);
        self.seq.set(head.seq);
    }

    /// So many nodes are in this state.
    pub fn nodes(&self, state: &'static str, count: usize) {
        let count = i64::try_from(count).unwrap_or(i64::MAX);
        self.nodes.get_or_create(&ByState { state }).set(count);
    }

    /// So many pins are in this state.
    pub fn pins(&self, state: &'static str, count: u64) {
        let count = i64::try_from(count).unwrap_or(i64::MAX);
        self.pins.get_or_create(&ByState { state }).set(count);
    }

    /// So many blobs were preloaded, or could not be.
    pub fn preloaded(&self, done: u64, failed: u64) {
        for (result, count) in [("done", done), ("failed", failed)] {
            self.preloads.get_or_create(&ByResult { result }).inc_by(count);
        }
    }

    /// Counts a response of the S3 API.
    pub fn s3_request(&self, operation: &'static str, status: u16) {
        self.s3_requests.get_or_create(&S3Outcome { operation, status }).inc();
    }

    /// A call was refused.
    pub fn refused(&self, reason: &'static str) {
        self.refused.get_or_create(&Reason { reason }).inc();
        if reason == UPLOADS_FULL {
            self.last_upload_rejection_ms.fetch_max(now_ms(), Relaxed);
        }
    }

    pub(crate) fn last_upload_rejection_ms(&self) -> u64 {
        self.last_upload_rejection_ms.load(Relaxed)
    }
}
