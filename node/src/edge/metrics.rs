//! What viewers are answered, and how fast.

use std::{sync::OnceLock, time::Duration};

use http::StatusCode;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_proto::{ContentId, KeyId, latency};

use crate::{
    content::Source,
    histogram::Latencies,
    overload::{Overload, ShedReason},
    traffic::{Asker, Count, Counted, Counters, Named, STATUS_CLASSES, Totals},
};

/// The numbers of viewers and responses. Cheap to count on: no lock on the path of a hit.
#[derive(Debug)]
pub struct EdgeMetrics {
    /// Responses begun, by source and class of status; the registry holds the same counters.
    requests: [[Counter; STATUS_CLASSES.len()]; Source::ALL.len()],
    /// From request head to response head, by source; likewise.
    head_seconds: [Latencies; Source::ALL.len()],
    /// Lines of the access log that were dropped.
    pub log_dropped: Counter,
    /// Bytes of response bodies handed to viewers' connections.
    pub response_bytes: Counter,
    /// Responses that ended before their last byte.
    pub responses_cut: Counter,
    /// Viewers' connections open.
    pub connections: Gauge,
    /// Records of traffic that no control plane has yet.
    pub(crate) records_waiting: Gauge,
    overload: Overload,
    /// What control planes are told beyond all that, if there are any.
    counters: OnceLock<Counters>,
}

/// Responses are told apart by where the bytes came from and the class of the status.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Responded {
    source: &'static str,
    status: &'static str,
}

/// Times are told apart by where the bytes came from.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct From {
    source: &'static str,
}

impl EdgeMetrics {
    /// None yet, registered.
    pub fn new(overload: &Overload, to: &mut Registry) -> Self {
        let (requests, seconds) =
            (Family::<Responded, Counter>::default(), Family::<From, Latencies>::default());
        let metrics = Self {
            requests: Source::ALL.map(Source::as_str).map(|source| {
                STATUS_CLASSES
                    .map(|status| requests.get_or_create_owned(&Responded { source, status }))
            }),
            head_seconds: Source::ALL
                .map(Source::as_str)
                .map(|source| seconds.get_or_create_owned(&From { source })),
            log_dropped: Counter::default(),
            response_bytes: Counter::default(),
            responses_cut: Counter::default(),
            connections: Gauge::default(),
            records_waiting: Gauge::default(),
            overload: overload.clone(),
            counters: OnceLock::new(),
        };
        to.register("requests", "Responses started, by content source and status class", requests);
        to.register(
            "response_head_seconds",
            "Time from receiving the request headers to sending the response headers",
            seconds,
        );
        metrics.register(to);
        metrics
    }

    fn register(&self, to: &mut Registry) {
        to.register(
            "access_log_dropped",
            "Access log lines dropped because they could not be written",
            self.log_dropped.clone(),
        );
        to.register("response_bytes", "Body bytes sent to viewers", self.response_bytes.clone());
        to.register(
            "responses_cut",
            "Responses that ended before the whole body was sent",
            self.responses_cut.clone(),
        );
        to.register("connections", "Open viewer connections", self.connections.clone());
        to.register(
            "traffic_records_waiting",
            "Traffic records waiting to be sent to a control plane",
            self.records_waiting.clone(),
        );
    }

    /// From now on it is counted what control planes are told.
    pub(crate) fn begin_to_tell(&self, counters: Counters) {
        let _is_first = self.counters.set(counters).is_ok();
    }

    /// What is counted for control planes, if there are any.
    pub(crate) fn counters(&self) -> Option<&Counters> {
        self.counters.get()
    }

    /// Counts a response whose head is ready, `seconds` after its request.
    pub fn responded(&self, source: Source, status: StatusCode, seconds: f64) {
        self.begun(source, status, Duration::try_from_secs_f64(seconds).unwrap_or_default());
    }

    /// Counts a response whose head is ready, so long after its request, and notes who asked.
    pub(crate) fn answered(
        &self,
        source: Source,
        status: StatusCode,
        elapsed: Duration,
        asker: &Asker<'_>,
    ) {
        let before = self.begun(source, status, elapsed);
        if let Some(counters) = self.counters() {
            counters.answered(before, status, asker);
        }
    }

    /// Counts a response; how many there were before of its kind.
    fn begun(&self, source: Source, status: StatusCode, elapsed: Duration) -> u64 {
        let class = usize::from(status.as_u16() / 100).saturating_sub(2);
        self.head_seconds[source as usize].observe(elapsed);
        self.requests[source as usize][class.min(STATUS_CLASSES.len() - 1)].inc()
    }

    /// Counts bytes that were handed to a viewer's connection, and the request with the first of them: for what they are of, for the
    /// file whose name led there, if one did, and for the API key that was shown.
    pub(crate) fn sent(
        &self,
        content: Option<Counted<'_, ContentId>>,
        file: Option<Named<'_>>,
        key: Option<&KeyId>,
        count: Count,
    ) {
        self.response_bytes.inc_by(count.bytes);
        if let Some(counters) = self.counters() {
            counters.sent(content, file, key, count);
        }
    }

    /// All responses since the node started; of origins nothing is known here.
    pub(crate) fn totals(&self) -> Totals {
        let mut heads = vec![0; latency::CLASSES];
        for latencies in &self.head_seconds {
            heads.iter_mut().zip(latencies.counts()).for_each(|(sum, count)| *sum += count);
        }
        let responses = self.requests.each_ref();
        Totals {
            responses: responses.map(|classes| classes.each_ref().map(|count| count.get())),
            bytes: self.response_bytes.get(),
            cut: self.responses_cut.get(),
            heads,
            ..Totals::default()
        }
    }

    /// Counts work refused.
    pub fn shed(&self, reason: ShedReason) {
        self.overload.shed(reason);
    }
}
