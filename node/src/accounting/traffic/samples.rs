//! Details sampled from one in 64 requests: referrer, country and exact status code.
//!
//! Only older control planes read the counts that are kept here. Newer ones read the breakdown.

use std::collections::BTreeMap;

use http::{HeaderMap, HeaderName, StatusCode, header::REFERER};
use parking_lot::Mutex;
use wcdn_types::pb::edge::v1::{Sampled, Traffic};

use super::ViewerInfo;

/// A request sampler.
#[derive(Debug)]
pub(super) struct RequestSampler {
    country_header: Option<HeaderName>,
    /// Random sampling offset. It changes at each start, so that rare responses are not always or never sampled.
    offset: u64,
    counts: Mutex<SampleCounts>,
}

#[derive(Debug, Default)]
struct SampleCounts {
    referrers: RequestCountsByLabel,
    countries: RequestCountsByLabel,
    statuses: RequestCountsByLabel,
}

/// Request counts by a string that viewers control.
#[derive(Debug, Default)]
pub(super) struct RequestCountsByLabel(BTreeMap<String, u64>);

/// Sampling rate: one in this many requests of each kind.
pub(super) const REQUESTS_PER_SAMPLE: u32 = 64;

/// Maximum distinct names. Further ones are counted under the empty name.
const MAX_DISTINCT_LABELS: usize = 1_000;

/// Maximum length of a host name (RFC 1035 §2.3.4).
const MAX_HOST_LEN: usize = 253;

impl RequestSampler {
    pub(super) fn new(country_header: Option<HeaderName>) -> Self {
        Self { country_header, offset: rand::random(), counts: Mutex::default() }
    }

    /// Returns whether to sample the request that follows `previous_count` others of its kind.
    pub(super) fn should_sample(&self, previous_count: u64) -> bool {
        previous_count.wrapping_add(self.offset).is_multiple_of(REQUESTS_PER_SAMPLE.into())
    }

    /// Samples a request. Never blocks: if another is being sampled, this one is skipped.
    pub(super) fn record(&self, status: StatusCode, viewer: &ViewerInfo<'_>) {
        let Some(mut counts) = self.counts.try_lock() else { return };
        counts.statuses.add(status.as_str(), 1);
        if let Some(host) = referrer_host(viewer.headers) {
            counts.referrers.add(&host, 1);
        }
        if let Some(country) = self.country(viewer) {
            counts.countries.add(&country, 1);
        }
    }

    /// Returns the viewer's country, if a trusted proxy sent it.
    pub(super) fn country(&self, viewer: &ViewerInfo<'_>) -> Option<String> {
        // A client that connects directly could forge the header.
        let header = self.country_header.as_ref().filter(|_| viewer.is_proxied)?;
        country_code(viewer.headers, header)
    }

    /// Moves the samples taken since the last call into `traffic`.
    pub(super) fn drain_into(&self, traffic: &mut Traffic) {
        let SampleCounts { referrers, countries, statuses } =
            std::mem::take(&mut *self.counts.lock());
        // Every sample has a status.
        traffic.sampled = if statuses.0.is_empty() { 0 } else { REQUESTS_PER_SAMPLE };
        (traffic.referrers, traffic.countries) = (referrers.to_wire(), countries.to_wire());
        traffic.statuses = statuses.to_wire();
    }
}

impl RequestCountsByLabel {
    /// Adds `requests` to the count for `name`.
    pub(super) fn add(&mut self, name: &str, requests: u64) {
        let has_capacity = self.0.len() < MAX_DISTINCT_LABELS || self.0.contains_key(name);
        let name = if has_capacity { name } else { "" };
        let sum = self.0.entry(name.to_owned()).or_default();
        *sum = sum.saturating_add(requests);
    }

    /// Converts the counts to their protobuf form.
    pub(super) fn to_wire(&self) -> Vec<Sampled> {
        let sampled =
            |(name, requests): (&String, &u64)| Sampled { name: name.clone(), requests: *requests };
        self.0.iter().map(sampled).collect()
    }
}

/// Returns the referrer's host. An IP address is omitted, because it may be the viewer's own.
pub(super) fn referrer_host(headers: &HeaderMap) -> Option<String> {
    let (_, rest) = headers.get(REFERER)?.to_str().ok()?.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?;
    let host = authority.rsplit('@').next()?.split(':').next()?;
    let is_host = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    let is_name = (1..=MAX_HOST_LEN).contains(&host.len())
        && host.bytes().all(is_host)
        && host.bytes().any(|byte| byte.is_ascii_alphabetic());
    is_name.then(|| host.to_ascii_lowercase())
}

/// Returns the country code that a load balancer sent: two letters or digits.
fn country_code(headers: &HeaderMap, name: &HeaderName) -> Option<String> {
    let text = headers.get(name)?.to_str().ok()?.trim();
    let is_country = text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_country.then(|| text.to_ascii_uppercase())
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use proptest::prelude::*;

    use super::*;

    fn referred(by: &str) -> Option<String> {
        let mut headers = HeaderMap::new();
        headers.insert(REFERER, by.parse().unwrap());
        referrer_host(&headers)
    }

    #[test]
    fn referrer_is_reduced_to_its_host_name_and_ip_hosts_are_dropped() {
        for by in ["https://A.example", "http://a.example:80/b?c", "https://u:p@a.example/x@b"] {
            assert_eq!(referred(by).as_deref(), Some("a.example"), "{by}");
        }
        for by in ["https://203.0.113.9/a", "http://[2001:db8::1]:80/", "a.example", "https:///"] {
            assert_eq!(referred(by), None, "{by}");
        }
    }

    #[test]
    fn one_request_in_64_is_looked_at() {
        let samples = RequestSampler::new(None);
        assert_eq!((0..6_400).filter(|before| samples.should_sample(*before)).count(), 100);
    }

    #[test]
    fn country_header_is_trusted_only_from_a_proxy() {
        let name = HeaderName::from_static("x-country");
        let samples = RequestSampler::new(Some(name.clone()));
        let headers = HeaderMap::from_iter([(name, HeaderValue::from_static("de"))]);
        for is_proxied in [true, false] {
            let asker =
                ViewerInfo { client: [203, 0, 113, 9].into(), headers: &headers, is_proxied };
            samples.record(StatusCode::OK, &asker);
            let mut told = Traffic::default();
            samples.drain_into(&mut told);
            assert_eq!(told.countries.len(), usize::from(is_proxied));
        }
    }

    #[test]
    fn labels_are_capped_and_overflow_is_still_counted() {
        let mut names = RequestCountsByLabel::default();
        (0..2_000).for_each(|n| names.add(&format!("{n}.example"), 1));
        names.add("7.example", 1);
        let told = names.to_wire();
        assert_eq!((told.len(), told[0].name.as_str(), told[0].requests), (1_001, "", 1_000));
        assert_eq!(told.iter().map(|it| it.requests).sum::<u64>(), 2_001);
    }

    proptest! {
        #[test]
        fn referrer_host_is_bounded_and_has_only_safe_characters(by in "[ -~]{0,300}") {
            if let Some(host) = referred(&by) {
                prop_assert!(host.len() <= MAX_HOST_LEN);
                prop_assert!(!host.contains(|it: char| !it.is_ascii_alphanumeric() && !"-._".contains(it)));
            }
        }
    }
}
