//! What a node counts about the events of the log.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
    metrics::{
        MetricType,
        counter::Counter,
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};

use crate::event_log::Log;

/// The numbers of the log.
#[derive(Debug, Default)]
pub struct EventMetrics {
    rejected: Family<Labels, Counter>,
    /// Answers that an id is withheld.
    pub blocked: Counter,
    /// Answers that content is not the operator's own.
    pub not_ours: Counter,
    /// Responses that were cut since their id was blocked.
    pub cut: Counter,
    /// Answers refused because the log was not confirmed in time, or nothing is known of it.
    pub fenced: Counter,
    /// Outcomes of events that nobody could be told.
    pub outcomes_dropped: Counter,
    /// Writes of blocks that the disk refused again and again.
    pub blocks_not_kept: Counter,
    /// Whether the disk does not answer while blocks are written to it.
    pub disk_hangs: Gauge,
    sessions: Family<SessionLabels, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    tier: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct SessionLabels {
    endpoint: String,
}

/// Where bytes lay that were removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// In memory.
    Memory,
    /// In the region's Redis.
    Redis,
    /// At another node of the region.
    Peer,
    /// In a fill that began before.
    Fill,
    /// In the index of a quilt.
    Index,
    /// Among what origins refused.
    Negative,
}

impl Tier {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Memory => "memory",
            Self::Redis => "redis",
            Self::Peer => "peer",
            Self::Fill => "fill",
            Self::Index => "index",
            Self::Negative => "negative",
        }
    }
}

impl EventMetrics {
    /// Counts bytes that were there and not served.
    pub fn rejected(&self, tier: Tier) {
        self.rejected.get_or_create(&Labels { tier: tier.as_str() }).inc();
    }

    /// The count of sessions that what is listed as `endpoint` leads to.
    pub fn sessions(&self, endpoint: &str) -> Gauge {
        let labels = SessionLabels { endpoint: endpoint.to_owned() };
        self.sessions.get_or_create(&labels).clone()
    }

    /// Registers all of them.
    pub fn register(&self, to: &mut Registry) {
        to.register(
            "events_rejected",
            "Copies of content that were found but not served because they had been purged, by cache tier",
            self.rejected.clone(),
        );
        to.register(
            "events_blocked",
            "Requests rejected because the content is blocked by the control plane",
            self.blocked.clone(),
        );
        to.register(
            "events_not_ours",
            "Requests rejected because content.only does not allow the content",
            self.not_ours.clone(),
        );
        to.register(
            "events_responses_cut",
            "Responses aborted because their content was blocked during the transfer",
            self.cut.clone(),
        );
        to.register(
            "events_fenced",
            "Requests rejected because the edge could not confirm that its event log is up to date",
            self.fenced.clone(),
        );
        to.register(
            "events_outcomes_dropped",
            "Event acknowledgements dropped because no control plane accepted them",
            self.outcomes_dropped.clone(),
        );
        to.register(
            "events_blocks_not_kept",
            "Failed attempts to write the event journal; changes are enforced, but not \
             confirmed until a write succeeds",
            self.blocks_not_kept.clone(),
        );
        to.register(
            "events_disk_hangs",
            "Whether a write of the event journal has been stalled for two seconds; changes are \
             enforced, but not confirmed until it completes",
            self.disk_hangs.clone(),
        );
        to.register(
            "events_session",
            "Open control plane sessions, by control.endpoints entry",
            self.sessions.clone(),
        );
    }
}

/// Gauges read from what is known of the log at each scrape.
pub fn register_log(registry: &mut Registry, log: &Arc<Log>) {
    registry.register_collector(Box::new(LogGauges(Arc::clone(log))));
}

#[derive(Debug)]
struct LogGauges(Arc<Log>);

impl Collector for LogGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let (applied, known) = (self.0.positions.applied(), self.0.positions.known());
        let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        let gauges = [
            ("events_epoch", "Log epoch of the event log that this edge follows", applied.epoch),
            (
                "events_applied_seq",
                "Sequence number up to which this edge has applied all events",
                applied.seq,
            ),
            (
                "events_known_seq",
                "Highest event sequence number seen in a signed message",
                known.seq,
            ),
            (
                "events_removed_slots",
                "Slots in use in the table of purged IDs",
                count(self.0.removed.used()),
            ),
            ("events_blocks", "Blocked IDs", count(self.0.blocked.count())),
            (
                "unrelated_log",
                "Whether this edge ignores a control plane because its event log comes from another database",
                u64::from(self.0.lineage.has_rejections()),
            ),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        Ok(())
    }
}
