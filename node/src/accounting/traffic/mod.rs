//! Traffic accounting for aggregation by control planes.
//!
//! - `contents`, `counts`: requests and bytes by content, named file and API key
//! - `samples`: details recorded for a sample of requests
//! - `details`, `breakdown`: each vault's traffic by referrer, country, status and failing path
//! - `viewers`: estimate of unique viewers
//! - `totals`: totals shared with the metrics, and their deltas
//! - `sum`: merging of time intervals
//! - `records`, `journal`, `spool`: queue of records that no control plane has stored yet
//!
//! Only IDs, status codes, host names, country codes, the paths of failed requests and a sketch of client networks leave
//! the node. Viewer addresses, signatures and queries never do.

mod breakdown;
mod contents;
mod counts;
mod details;
mod journal;
mod records;
mod samples;
mod spool;
mod sum;
mod totals;
mod viewers;

use std::net::IpAddr;

use http::{HeaderMap, HeaderName, StatusCode};
use parking_lot::Mutex;
use wcdn_types::{
    ContentId, KeyId,
    billing::NO_VAULT,
    pb::edge::v1::{ContentTraffic, KeyTraffic, NameTraffic, Traffic},
};

use self::{
    breakdown::Breakdown,
    contents::ContentCounters,
    counts::ShardedCounts,
    samples::{REQUESTS_PER_SAMPLE, RequestSampler},
    viewers::UniqueViewerCounter,
};
pub(crate) use self::{
    contents::{EntryTrafficCounters, IdWithCounters},
    counts::TrafficCount,
    details::{ResponseDetails, ResponseSummary},
    spool::{ReportBatch, Spool},
    totals::{STATUS_CLASSES, TrafficTotals, latency_histogram_to_wire},
};

/// Request counters that are kept only for control planes.
#[derive(Debug)]
pub(crate) struct TrafficCounters {
    contents: ContentCounters<ContentId>,
    /// Requests whose URL names a vault. They are not in `contents`.
    names: ContentCounters<NamedFileCounterKey>,
    /// Requests that no tenant pays for. They are not in `contents` either.
    unbilled: ShardedCounts<ContentId>,
    /// Redirects and 404 responses, by vault ID.
    generated: ShardedCounts<String>,
    keys: ShardedCounts<KeyId>,
    samples: RequestSampler,
    breakdown: Mutex<Breakdown>,
    viewers: UniqueViewerCounter,
}

/// The IDs under which requests by name are counted.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct NamedFileCounterKey {
    vault: Box<str>,
    file: Box<str>,
    content: ContentId,
}

/// The target of a request by name, website path or signed URL.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NamedRequestTarget<'a> {
    /// The ID of the vault in the URL, which is billed for the request.
    pub(crate) vault: &'a str,
    pub(crate) file: &'a str,
    pub(crate) content: ContentId,
    /// The file's own counter.
    pub(crate) tally: &'a EntryTrafficCounters<NamedFileCounterKey>,
}

/// The viewer of a request, as identified by the connection and its proxy.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ViewerInfo<'a> {
    pub(crate) client: IpAddr,
    pub(crate) headers: &'a HeaderMap,
    /// Whether a trusted proxy forwarded the request.
    pub(crate) is_proxied: bool,
}

impl TrafficCounters {
    /// Creates empty counters. Proxies send the viewer's country in `country_header`, and `cluster_key` keys the viewer
    /// sketch.
    pub(crate) fn new(country_header: Option<HeaderName>, cluster_key: &[u8; 32]) -> Self {
        Self {
            contents: ContentCounters::default(),
            names: ContentCounters::default(),
            unbilled: ShardedCounts::default(),
            generated: ShardedCounts::default(),
            keys: ShardedCounts::default(),
            samples: RequestSampler::new(country_header),
            breakdown: Mutex::default(),
            viewers: UniqueViewerCounter::new(cluster_key),
        }
    }

    /// Records the start of a response. `previous_count` is the number of earlier responses of its kind, used for sampling.
    /// Returns whether the response is sampled.
    pub(crate) fn record_response(
        &self,
        previous_count: u64,
        status: StatusCode,
        viewer: &ViewerInfo<'_>,
    ) -> bool {
        self.viewers.observe(viewer.client);
        let is_sampled = self.samples.should_sample(previous_count);
        if is_sampled {
            self.samples.record(status, viewer);
        }
        is_sampled
    }

    /// Returns the details of a response, if it is counted in the breakdown. `name` is the requested name in `vault`,
    /// if the response has failed or still can. Failures with a name and large responses are always counted, and others are sampled.
    pub(crate) fn response_details(
        &self,
        response: ResponseSummary,
        vault: &str,
        name: Option<&str>,
        viewer: &ViewerInfo<'_>,
    ) -> Option<ResponseDetails> {
        let is_always_counted = (response.is_failure() && name.is_some()) || response.is_large();
        let weight: u64 = match (is_always_counted, response.is_sampled) {
            (true, _) => 1,
            (false, true) => REQUESTS_PER_SAMPLE.into(),
            (false, false) => 0,
        };
        (weight > 0 || name.is_some()).then(|| ResponseDetails {
            vault: vault.to_owned(),
            status: response.status,
            referrer: samples::referrer_host(viewer.headers),
            country: self.samples.country(viewer),
            path: name.map(details::redacted_path),
            has_failed: response.is_failure(),
            weight,
        })
    }

    /// Adds a response that has ended after `bytes` to the breakdown.
    pub(crate) fn record_details(&self, details: ResponseDetails, bytes: u64) {
        let entries = details.into_entries(bytes);
        if entries.is_empty() {
            return;
        }
        let mut breakdown = self.breakdown.lock();
        for entry in entries {
            breakdown.add(entry);
        }
    }

    /// Records bytes sent, and counts the request with its first bytes. They are attributed to the content, the named
    /// file and the API key, where present.
    pub(crate) fn record_sent(
        &self,
        content: Option<IdWithCounters<'_, ContentId>>,
        named: Option<NamedRequestTarget<'_>>,
        key: Option<&KeyId>,
        count: TrafficCount,
    ) {
        if let Some(NamedRequestTarget { vault, file, content, tally }) = named {
            let id = || NamedFileCounterKey { vault: vault.into(), file: file.into(), content };
            // A cached version keeps its counter when its file moves to another vault.
            self.names.add_with_lazy_id(tally, id, |counted| *counted.vault == *vault, count);
        } else if let Some(content) = content {
            self.contents.add(content, count);
        }
        if let Some(key) = key {
            self.keys.add(key, count);
        }
    }

    /// Records traffic that is billed to no tenant.
    pub(crate) fn record_unbilled(&self, content: &ContentId, count: TrafficCount) {
        self.unbilled.add(content, count);
    }

    /// Records a request to a vault that sent none of its content.
    pub(crate) fn record_generated(&self, vault: &str) {
        self.generated.add(&vault.to_owned(), TrafficCount { requests: 1, bytes: 0 });
    }

    /// Moves everything counted since the last call into `traffic`, which already holds the totals from the metrics.
    pub(crate) fn drain_into(&self, traffic: &mut Traffic) {
        let entry = |content: ContentId, vault, TrafficCount { requests, bytes }| ContentTraffic {
            content: content.to_vec().into(),
            requests,
            bytes,
            vault,
        };
        let by_id = self.contents.take_counts().map(|(id, count)| entry(id, String::new(), count));
        (traffic.contents, traffic.names) = (by_id.collect(), Vec::new());
        for (NamedFileCounterKey { vault, file, content }, count) in self.names.take_counts() {
            let TrafficCount { requests, bytes } = count;
            traffic.contents.push(entry(content, vault.into(), count));
            traffic.names.push(NameTraffic { file: file.into(), requests, bytes });
        }
        let unbilled = self.unbilled.take_counts();
        traffic.contents.extend(unbilled.map(|(id, count)| entry(id, NO_VAULT.to_owned(), count)));
        traffic.contents.extend(self.generated.take_counts().map(|(vault, count)| {
            ContentTraffic { vault, requests: count.requests, ..ContentTraffic::default() }
        }));
        traffic.has_vaults = !traffic.names.is_empty();
        let keys = self.keys.take_counts().map(|(key, TrafficCount { requests, bytes })| {
            KeyTraffic { id: key.to_string(), requests, bytes }
        });
        traffic.keys = keys.collect();
        traffic.viewers = self.viewers.take_sketch().pack();
        self.samples.drain_into(traffic);
        let breakdown = std::mem::take(&mut *self.breakdown.lock());
        traffic.breakdown = breakdown.into_entries().collect();
        // An idle interval must stay empty, so that it is not saved.
        traffic.has_breakdown = traffic.sampled > 0 || !traffic.breakdown.is_empty();
    }
}

#[cfg(test)]
mod tests {
    use http::header::REFERER;
    use wcdn_types::{BlobId, pb::edge::v1::Sampled};

    use super::*;

    #[test]
    fn reports_contain_no_viewer_path_or_query() {
        let counters = TrafficCounters::new(Some(HeaderName::from_static("x-country")), &[7; 32]);
        let referrer = "https://user:word@Shop.example:8443/cart?session=secret";
        let mut headers = HeaderMap::new();
        headers.insert(REFERER, referrer.parse().unwrap());
        headers.insert("x-country", "de".parse().unwrap());
        let client = IpAddr::from([203, 0, 113, 9]);
        let asker = ViewerInfo { client, headers: &headers, is_proxied: true };
        for before in 0..64 {
            counters.record_response(before, StatusCode::OK, &asker);
        }
        let [mut told, mut nothing] = [Traffic::default(), Traffic::default()];
        counters.drain_into(&mut told);
        let once = |name: &str| vec![Sampled { name: name.to_owned(), requests: 1 }];
        assert_eq!(told.referrers, once("shop.example"));
        assert_eq!(told.countries, once("DE"));
        assert_eq!(told.statuses, once("200"));
        assert_eq!((told.sampled, told.viewers.len()), (64, 3_072));
        counters.drain_into(&mut nothing);
        assert_eq!(nothing, Traffic::default(), "all of it was taken");
    }

    #[test]
    fn only_small_responses_are_scaled_up_from_the_sample() {
        let counters = TrafficCounters::new(None, &[7; 32]);
        let mut headers = HeaderMap::new();
        headers.insert(REFERER, "https://shop.example/".parse().unwrap());
        let client = IpAddr::from([203, 0, 113, 9]);
        let viewer = ViewerInfo { client, headers: &headers, is_proxied: false };
        for (length, recorded) in [(100, 2), (1 << 20, 128)] {
            let mut count = 0;
            for before in 0..128 {
                let is_sampled = counters.record_response(before, StatusCode::OK, &viewer);
                let response = ResponseSummary {
                    status: StatusCode::OK,
                    length,
                    is_sampled,
                    is_streamed_file: false,
                };
                if response.may_be_counted() {
                    let details = counters.response_details(response, "vlt_1", None, &viewer);
                    counters.record_details(details.unwrap(), length);
                    count += 1;
                }
            }
            assert_eq!(count, recorded);
            let mut report = Traffic::default();
            counters.drain_into(&mut report);
            let entry = report.breakdown.iter().find(|it| it.name == "shop.example").unwrap();
            assert_eq!((&*entry.vault, entry.requests, entry.bytes), ("vlt_1", 128, 128 * length));
        }
    }

    #[test]
    fn a_failed_transfer_is_one_failing_path_whether_or_not_it_is_sampled() {
        let counters = TrafficCounters::new(None, &[7; 32]);
        let headers = HeaderMap::new();
        let client = IpAddr::from([203, 0, 113, 9]);
        let viewer = ViewerInfo { client, headers: &headers, is_proxied: false };
        for (is_sampled, fails) in [(false, false), (false, true), (true, false), (true, true)] {
            let status = StatusCode::PARTIAL_CONTENT;
            let response =
                ResponseSummary { status, length: 100, is_sampled, is_streamed_file: true };
            assert!(response.may_be_counted());
            let mut details =
                counters.response_details(response, "vlt_1", Some("film"), &viewer).unwrap();
            if fails {
                details.mark_failed();
            }
            counters.record_details(details, 10);
            let mut report = Traffic::default();
            counters.drain_into(&mut report);
            let requests = |name: &str| {
                report.breakdown.iter().find(|it| it.name == name).map(|it| it.requests)
            };
            assert_eq!(requests("/film"), fails.then_some(1));
            assert_eq!(requests("206"), is_sampled.then_some(64));
        }
    }

    #[test]
    fn a_request_by_name_counts_once_for_its_vault_and_its_file() {
        let counters = TrafficCounters::new(None, &[7; 32]);
        let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
        let (tally, count) =
            (EntryTrafficCounters::default(), TrafficCount { requests: 1, bytes: 5 });
        // The file moves to another vault after two requests.
        for vault in ["vlt_1", "vlt_1", "vlt_2"] {
            let named = NamedRequestTarget { vault, file: "fil_1", content, tally: &tally };
            counters.record_sent(Some((&content, None)), Some(named), None, count);
        }
        counters.record_sent(Some((&content, None)), None, None, count);
        let mut told = Traffic::default();
        counters.drain_into(&mut told);
        let by_vault = told.contents.iter().map(|it| (it.vault.as_str(), it.requests, it.bytes));
        assert_eq!(by_vault.collect::<Vec<_>>(), [("", 1, 5), ("vlt_1", 2, 10), ("vlt_2", 1, 5)]);
        let by_file = told.names.iter().map(|it| (it.file.as_str(), it.requests));
        assert_eq!(by_file.collect::<Vec<_>>(), [("fil_1", 2), ("fil_1", 1)]);
        assert!(told.has_vaults);
    }
}
