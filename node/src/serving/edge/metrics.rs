//! Metrics for responses to viewers.

use std::{sync::OnceLock, time::Duration};

use http::StatusCode;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_types::{ContentId, KeyId, latency};

use crate::{
    cache::fill::error::FillError,
    content::{ServedFrom, Source},
    histogram::Latencies,
    overload::{LoadShedMetrics, ShedReason},
    traffic::{
        IdWithCounters, NamedRequestTarget, ResponseDetails, STATUS_CLASSES, TrafficCount,
        TrafficCounters, TrafficTotals, ViewerInfo,
    },
};

/// Metrics for viewers and responses. Recording a cache hit takes no lock.
#[derive(Debug)]
pub struct EdgeMetrics {
    /// Responses started, by source and status class. Shared with the registry.
    requests: [[Counter; STATUS_CLASSES.len()]; ServedFrom::ALL.len()],
    /// Time from request headers to response headers, by source. Shared with the registry.
    head_seconds: [Latencies; ServedFrom::ALL.len()],
    /// Dropped access log lines.
    pub log_dropped: Counter,
    /// Bytes of response bodies handed to viewers' connections.
    pub response_bytes: Counter,
    /// Responses that ended before their last byte.
    pub responses_cut: Counter,
    /// The part of `responses_cut` whose source failed.
    failed_transfers: Counter,
    /// Open viewer connections.
    pub connections: Gauge,
    /// Traffic records not yet stored by a control plane.
    pub(crate) records_waiting: Gauge,
    /// Failed SHA-256 checks of Walrus Sites' files.
    pub(crate) hash_mismatches: Counter,
    overload: LoadShedMetrics,
    /// Detailed traffic counters, set only if control planes are configured.
    counters: OnceLock<TrafficCounters>,
}

/// Labels of the response counter: content source and status class.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResponseLabels {
    source: &'static str,
    status: &'static str,
}

/// Label of the latency histogram: content source.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ContentSourceLabel {
    source: &'static str,
}

impl EdgeMetrics {
    /// Creates the metrics and registers them.
    pub fn new(overload: &LoadShedMetrics, registry: &mut Registry) -> Self {
        let (requests, seconds) = (
            Family::<ResponseLabels, Counter>::default(),
            Family::<ContentSourceLabel, Latencies>::default(),
        );
        let metrics = Self {
            requests: ServedFrom::ALL.map(ServedFrom::as_str).map(|source| {
                STATUS_CLASSES
                    .map(|status| requests.get_or_create_owned(&ResponseLabels { source, status }))
            }),
            head_seconds: ServedFrom::ALL
                .map(ServedFrom::as_str)
                .map(|source| seconds.get_or_create_owned(&ContentSourceLabel { source })),
            log_dropped: Counter::default(),
            response_bytes: Counter::default(),
            responses_cut: Counter::default(),
            failed_transfers: Counter::default(),
            connections: Gauge::default(),
            records_waiting: Gauge::default(),
            hash_mismatches: Counter::default(),
            overload: overload.clone(),
            counters: OnceLock::new(),
        };
        registry.register(
            "requests",
            "Responses started, by content source and status class",
            requests,
        );
        registry.register(
            "response_head_seconds",
            "Time from receiving the request headers to sending the response headers",
            seconds,
        );
        metrics.register(registry);
        metrics
    }

    fn register(&self, registry: &mut Registry) {
        registry.register(
            "access_log_dropped",
            "Access log lines dropped because they could not be written",
            self.log_dropped.clone(),
        );
        registry.register(
            "response_bytes",
            "Body bytes sent to viewers",
            self.response_bytes.clone(),
        );
        registry.register(
            "responses_cut",
            "Responses that ended before the whole body was sent",
            self.responses_cut.clone(),
        );
        registry.register(
            "failed_transfers",
            "Responses aborted after their headers because the content source failed",
            self.failed_transfers.clone(),
        );
        registry.register("connections", "Open viewer connections", self.connections.clone());
        registry.register(
            "traffic_records_waiting",
            "Traffic records waiting to be sent to a control plane",
            self.records_waiting.clone(),
        );
        registry.register(
            "walrus_site_hash_mismatches",
            "Checks in which a file of a Walrus Site did not match its SHA-256 hash on Sui",
            self.hash_mismatches.clone(),
        );
    }

    /// Enables the detailed traffic counters that are reported to control planes.
    pub(crate) fn enable_traffic_counters(&self, counters: TrafficCounters) {
        let _is_first = self.counters.set(counters).is_ok();
    }

    /// Returns the detailed traffic counters, if enabled.
    pub(crate) fn traffic_counters(&self) -> Option<&TrafficCounters> {
        self.counters.get()
    }

    /// Records a response whose headers were ready `seconds` after the request.
    pub fn responded(&self, source: Source, status: StatusCode, seconds: f64) {
        self.increment_response_counters(
            source.into(),
            status,
            Duration::try_from_secs_f64(seconds).unwrap_or_default(),
        );
    }

    /// Records a response whose headers were ready after `elapsed`, and the viewer who requested it.
    /// Returns whether the response is sampled.
    pub(crate) fn record_response(
        &self,
        source: ServedFrom,
        status: StatusCode,
        elapsed: Duration,
        viewer: &ViewerInfo<'_>,
    ) -> bool {
        let previous_count = self.increment_response_counters(source, status, elapsed);
        self.traffic_counters()
            .is_some_and(|counters| counters.record_response(previous_count, status, viewer))
    }

    /// Records a response, and returns the previous count for its source and status class.
    fn increment_response_counters(
        &self,
        source: ServedFrom,
        status: StatusCode,
        elapsed: Duration,
    ) -> u64 {
        self.head_seconds[source as usize].observe(elapsed);
        self.requests[source as usize][status_class(source, status)].inc()
    }

    /// Records bytes sent to a viewer, and counts the request with its first bytes. They are attributed to the content,
    /// the named file and the API key, where present.
    pub(crate) fn record_bytes_sent(
        &self,
        content: Option<IdWithCounters<'_, ContentId>>,
        file: Option<NamedRequestTarget<'_>>,
        key: Option<&KeyId>,
        count: TrafficCount,
    ) {
        self.response_bytes.inc_by(count.bytes);
        if let Some(counters) = self.traffic_counters() {
            counters.record_sent(content, file, key, count);
        }
    }

    /// Records the error that ended a response body, if it is a server-side failure. Call this at most once per response.
    pub(crate) fn record_body_error(
        &self,
        error: &FillError,
        details: Option<&mut ResponseDetails>,
    ) {
        // Blocks and rate limits are deliberate.
        if matches!(error, FillError::Withheld | FillError::Blocked | FillError::Throttled { .. }) {
            return;
        }
        self.failed_transfers.inc();
        if let Some(details) = details {
            details.mark_failed();
        }
    }

    /// Returns response totals since the node started. Origin traffic is not included.
    pub(crate) fn totals(&self) -> TrafficTotals {
        let mut latency_buckets = vec![0; latency::CLASSES];
        for latencies in &self.head_seconds {
            latency_buckets
                .iter_mut()
                .zip(latencies.counts())
                .for_each(|(sum, count)| *sum += count);
        }
        let responses = self.requests.each_ref();
        TrafficTotals {
            responses: responses.map(|classes| classes.each_ref().map(|count| count.get())),
            bytes: self.response_bytes.get(),
            responses_cut: self.responses_cut.get(),
            failed_transfers: self.failed_transfers.get(),
            latency_buckets,
            ..TrafficTotals::default()
        }
    }

    /// Counts work rejected by load shedding.
    pub fn shed(&self, reason: ShedReason) {
        self.overload.shed(reason);
    }
}

/// Returns the index of a response's label in [`STATUS_CLASSES`].
///
/// Alerts and self-healing treat 5xx as a failure of the edge. A 501, or a file that a site's rule serves with a 5xx status, is
/// the intended response to its URL, so it counts as 4xx.
fn status_class(source: ServedFrom, status: StatusCode) -> usize {
    match (status.as_u16(), source) {
        (..300, _) => 0,
        (300..400, _) => 1,
        (500 | 502.., ServedFrom::Edge) => 3,
        _ => 2,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_of_the_edge_count_as_5xx() {
        for (source, status, expected) in [
            (ServedFrom::Memory, StatusCode::PARTIAL_CONTENT, "2xx"),
            (ServedFrom::Edge, StatusCode::NOT_MODIFIED, "3xx"),
            (ServedFrom::Edge, StatusCode::NOT_FOUND, "4xx"),
            (ServedFrom::Edge, StatusCode::NOT_IMPLEMENTED, "4xx"),
            (ServedFrom::Memory, StatusCode::SERVICE_UNAVAILABLE, "4xx"),
            (ServedFrom::Edge, StatusCode::SERVICE_UNAVAILABLE, "5xx"),
            (ServedFrom::Edge, StatusCode::INTERNAL_SERVER_ERROR, "5xx"),
        ] {
            assert_eq!(STATUS_CLASSES[status_class(source, status)], expected, "{status}");
        }
    }
}
