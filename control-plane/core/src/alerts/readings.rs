//! A snapshot of all metrics, in total and for each subject that they can be grouped by.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use wcdn_proto::{
    ObjectId,
    pb::admin::v1::{Figures, LiveNode, NodeLoad},
};

use super::metrics::{AlertMetric, GroupBy};

/// Metric values by grouping and subject. A metric without data has no entry.
#[derive(Debug, Default)]
pub struct MetricReadings {
    values: HashMap<(AlertMetric, GroupBy), BTreeMap<String, f64>>,
    /// Sentences that say more about a problem than its count does, such as the amount to add.
    summaries: HashMap<(AlertMetric, GroupBy), BTreeMap<String, String>>,
    /// The amounts to add that summaries state, in FROST or MIST.
    amounts: HashMap<(AlertMetric, GroupBy), BTreeMap<String, u64>>,
    /// The metrics for which every subject without a value is healthy.
    complete_lists: BTreeSet<AlertMetric>,
}

/// Minimum number of requests for rates and latencies to be meaningful.
const MIN_REQUESTS_FOR_RATES: u64 = 20;

impl MetricReadings {
    pub fn set_value(&mut self, metric: AlertMetric, group_by: GroupBy, subject: &str, value: f64) {
        if value.is_finite() {
            self.values.entry((metric, group_by)).or_default().insert(subject.to_owned(), value);
        }
    }

    /// Sets a metric's ungrouped value.
    pub(crate) fn set_ungrouped_value(&mut self, metric: AlertMetric, value: f64) {
        self.set_value(metric, GroupBy::Ungrouped, "", value);
    }

    /// Sets an ungrouped count, and the summary of an alert about it.
    pub(crate) fn set_count(&mut self, metric: AlertMetric, count: u64, summary: Option<String>) {
        self.set_ungrouped_value(metric, count as f64);
        if let Some(summary) = summary.filter(|_| count > 0) {
            let by_subject = self.summaries.entry((metric, GroupBy::Ungrouped)).or_default();
            by_subject.insert(String::new(), summary);
        }
    }

    /// Counts the subjects that have a problem, given with its summary. All other subjects have none.
    pub(crate) fn set_problems(
        &mut self,
        metric: AlertMetric,
        group_by: GroupBy,
        summaries: BTreeMap<String, String>,
    ) {
        self.set_count(metric, summaries.len() as u64, None);
        self.set_known_problems(metric, group_by, summaries);
        self.complete_lists.insert(metric);
    }

    /// Like [`Self::set_problems`], for subjects that lack funds. Each has the amount to add, and the summary that states it.
    pub(crate) fn set_shortfalls(
        &mut self,
        metric: AlertMetric,
        group_by: GroupBy,
        shortfalls: impl IntoIterator<Item = (String, u64, String)>,
    ) {
        let amounts = self.amounts.entry((metric, group_by)).or_default();
        let mut summaries = BTreeMap::new();
        for (subject, amount, summary) in shortfalls {
            amounts.insert(subject.clone(), amount);
            summaries.insert(subject, summary);
        }
        self.set_problems(metric, group_by, summaries);
    }

    /// Like [`Self::set_problems`], for an incomplete list. All other subjects have no data.
    pub(crate) fn set_known_problems(
        &mut self,
        metric: AlertMetric,
        group_by: GroupBy,
        summaries: BTreeMap<String, String>,
    ) {
        for subject in summaries.keys() {
            self.set_value(metric, group_by, subject, 1.0);
        }
        self.summaries.insert((metric, group_by), summaries);
    }

    pub(crate) fn summary(
        &self,
        metric: AlertMetric,
        group_by: GroupBy,
        subject: &str,
    ) -> Option<&str> {
        self.summaries.get(&(metric, group_by))?.get(subject).map(String::as_str)
    }

    /// Returns the amount to add that a subject's summary states.
    pub(crate) fn amount(
        &self,
        metric: AlertMetric,
        group_by: GroupBy,
        subject: &str,
    ) -> Option<u64> {
        self.amounts.get(&(metric, group_by))?.get(subject).copied()
    }

    /// Returns whether a metric was recorded with [`Self::set_problems`].
    pub(crate) fn lists_all_problems(&self, metric: AlertMetric) -> bool {
        self.complete_lists.contains(&metric)
    }

    /// Counts `(region, node, is_counted)` items in total, per region and per node.
    pub fn record_counts<'a>(
        &mut self,
        metric: AlertMetric,
        items: impl IntoIterator<Item = (&'a str, &'a str, bool)>,
    ) {
        let mut add = |group_by, subject: &str, value: f64| {
            let by_subject = self.values.entry((metric, group_by)).or_default();
            *by_subject.entry(subject.to_owned()).or_default() += value;
        };
        add(GroupBy::Ungrouped, "", 0.0);
        for (region, node, is_counted) in items {
            let value = f64::from(u8::from(is_counted));
            add(GroupBy::Ungrouped, "", value);
            add(GroupBy::Region, region, value);
            if metric.by().contains(&GroupBy::Node) {
                add(GroupBy::Node, node, value);
            }
        }
    }

    /// Counts expiring Walrus Sites. Anyone can get a site listed, so `pinned` sites have their own metric. Other
    /// sites count only until they have `expired`, or an abandoned one would count forever.
    pub(crate) fn record_walrus_sites(
        &mut self,
        pinned: &BTreeSet<ObjectId>,
        expiring: &[ObjectId],
        expired: &[ObjectId],
    ) {
        let (own, mut visited): (BTreeSet<&ObjectId>, _) =
            expiring.iter().partition(|id| pinned.contains(id));
        for id in expired {
            visited.remove(id);
        }
        self.set_ungrouped_value(AlertMetric::WalrusSitesExpiring, own.len() as f64);
        self.set_ungrouped_value(AlertMetric::VisitedWalrusSitesExpiring, visited.len() as f64);
        for id in pinned {
            let value = f64::from(u8::from(own.contains(id)));
            self.set_value(AlertMetric::WalrusSitesExpiring, GroupBy::Site, &id.to_string(), value);
        }
    }

    /// Returns a metric's value for each subject of a grouping.
    pub fn values(
        &self,
        metric: AlertMetric,
        group_by: GroupBy,
    ) -> impl Iterator<Item = (&str, f64)> {
        let by_subject = self.values.get(&(metric, group_by)).into_iter().flatten();
        by_subject.map(|(subject, value)| (subject.as_str(), *value))
    }

    /// Records the traffic and host load metrics for a window of `seconds`.
    pub fn record_traffic(&mut self, nodes: &[LiveNode], seconds: f64) {
        let mut sums: BTreeMap<(GroupBy, &str), (Figures, Vec<NodeLoad>)> = BTreeMap::new();
        for node in nodes {
            for key in [
                (GroupBy::Ungrouped, ""),
                (GroupBy::Region, &*node.region),
                (GroupBy::Node, &*node.node),
            ] {
                let (counters, loads) = sums.entry(key).or_default();
                add_counters(counters, &node.figures.unwrap_or_default());
                loads.extend(node.load);
            }
        }
        for ((group_by, subject), (counters, loads)) in sums {
            for metric in AlertMetric::ALL.iter().copied() {
                let value = compute_traffic_metric(metric, &counters, seconds)
                    .or(host_load_metric(metric, &loads));
                value
                    .into_iter()
                    .for_each(|value| self.set_value(metric, group_by, subject, value));
            }
        }
    }
}

/// Computes a traffic metric from counters that cover `seconds`. Returns `None` for other metrics, or with too few
/// requests.
pub(crate) fn compute_traffic_metric(
    metric: AlertMetric,
    counters: &Figures,
    seconds: f64,
) -> Option<f64> {
    let hits = counters.hits();
    let lookups = hits.saturating_add(counters.misses);
    let has_enough_requests = counters.requests >= MIN_REQUESTS_FOR_RATES;
    match metric {
        AlertMetric::Requests => Some(counters.requests as f64 / seconds),
        AlertMetric::Bytes => Some(counters.bytes as f64 / seconds),
        AlertMetric::OriginBytes => Some(counters.origin_bytes as f64 / seconds),
        AlertMetric::HitRate => {
            percent(hits, lookups).filter(|_| lookups >= MIN_REQUESTS_FOR_RATES)
        }
        AlertMetric::ErrorRate => {
            // A transfer can fail in a later period than the one that counted its request.
            let failures = counters.failures().min(counters.requests);
            percent(failures, counters.requests).filter(|_| has_enough_requests)
        }
        AlertMetric::P95 => has_enough_requests.then_some(counters.p95_us as f64 / 1e3),
        AlertMetric::P99 => has_enough_requests.then_some(counters.p99_us as f64 / 1e3),
        _ => None,
    }
}

fn host_load_metric(metric: AlertMetric, loads: &[NodeLoad]) -> Option<f64> {
    let max_percent = |usage: fn(&NodeLoad) -> (u64, u64)| {
        let shares = loads.iter().filter_map(|load| percent(usage(load).0, usage(load).1));
        shares.reduce(f64::max)
    };
    match metric {
        AlertMetric::Connections if !loads.is_empty() => {
            Some(loads.iter().map(|load| load.connections as f64).sum())
        }
        AlertMetric::Cpu if !loads.is_empty() => {
            let sum: f64 = loads.iter().map(|load| f64::from(load.cpu) / 10.0).sum();
            Some(sum / loads.len() as f64)
        }
        AlertMetric::Memory => max_percent(|load| (load.memory_bytes, load.memory_limit_bytes)),
        AlertMetric::CacheFull => max_percent(|load| (load.cache_bytes, load.cache_limit_bytes)),
        AlertMetric::Disk => max_percent(|load| {
            (load.disk_bytes.saturating_sub(load.disk_free_bytes), load.disk_bytes)
        }),
        _ => None,
    }
}

/// Returns `part` as a percentage of `whole`; `None` if `whole` is 0.
pub(crate) fn percent(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part.min(whole) as f64 / whole as f64 * 100.0)
}

/// Adds counters to a sum. Latencies are averaged, weighted by requests.
fn add_counters(sum: &mut Figures, more: &Figures) {
    let requests = sum.requests.saturating_add(more.requests);
    let mean = |a: u64, b: u64| {
        let weighted_sum =
            a.saturating_mul(sum.requests).saturating_add(b.saturating_mul(more.requests));
        weighted_sum.checked_div(requests).unwrap_or(0)
    };
    *sum = Figures {
        requests,
        memory_hits: sum.memory_hits.saturating_add(more.memory_hits),
        disk_hits: sum.disk_hits.saturating_add(more.disk_hits),
        redis_hits: sum.redis_hits.saturating_add(more.redis_hits),
        misses: sum.misses.saturating_add(more.misses),
        server_errors: sum.server_errors.saturating_add(more.server_errors),
        failed_transfers: sum.failed_transfers.saturating_add(more.failed_transfers),
        bytes: sum.bytes.saturating_add(more.bytes),
        origin_bytes: sum.origin_bytes.saturating_add(more.origin_bytes),
        p95_us: mean(sum.p95_us, more.p95_us),
        p99_us: mean(sum.p99_us, more.p99_us),
        // Rules do not use the other fields.
        ..Figures::default()
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(node: &str, region: &str, requests: u64, server_errors: u64) -> LiveNode {
        let counted = Figures {
            requests,
            disk_hits: requests / 2,
            misses: requests - requests / 2,
            server_errors,
            p95_us: requests * 100,
            ..Figures::default()
        };
        let load = NodeLoad {
            cpu: 500,
            disk_bytes: 100,
            disk_free_bytes: 100 - requests.min(90),
            ..NodeLoad::default()
        };
        let (node, region) = (node.to_owned(), region.to_owned());
        LiveNode { node, region, figures: Some(counted), load: Some(load), disk_cache: None }
    }

    fn read(readings: &MetricReadings, figure: AlertMetric, by: GroupBy) -> Vec<(&str, f64)> {
        readings.values(figure, by).collect()
    }

    #[test]
    fn error_rate_includes_failed_transfers() {
        for (failed_transfers, expected) in [(0, 5.0), (20, 25.0), (200, 100.0)] {
            let mut edge = node("a-1", "a", 100, 5);
            edge.figures.as_mut().unwrap().failed_transfers = failed_transfers;
            let mut readings = MetricReadings::default();
            readings.record_traffic(&[edge], 10.0);
            assert_eq!(read(&readings, AlertMetric::ErrorRate, GroupBy::Region), [("a", expected)]);
        }
    }

    #[test]
    fn metrics_are_computed_overall_per_region_and_per_node() {
        let mut readings = MetricReadings::default();
        let nodes = [node("a-1", "a", 60, 0), node("a-2", "a", 20, 20), node("b-1", "b", 10, 10)];
        readings.record_traffic(&nodes, 10.0);
        assert_eq!(read(&readings, AlertMetric::Requests, GroupBy::Ungrouped), [("", 9.0)]);
        assert_eq!(read(&readings, AlertMetric::ErrorRate, GroupBy::Region), [("a", 25.0)]);
        assert_eq!(
            read(&readings, AlertMetric::ErrorRate, GroupBy::Node),
            [("a-1", 0.0), ("a-2", 100.0)]
        );
        assert_eq!(read(&readings, AlertMetric::HitRate, GroupBy::Region), [("a", 50.0)]);
        assert_eq!(read(&readings, AlertMetric::P95, GroupBy::Region), [("a", 5.0)]);
        assert_eq!(read(&readings, AlertMetric::Disk, GroupBy::Region), [("a", 60.0), ("b", 10.0)]);
        assert_eq!(read(&readings, AlertMetric::Cpu, GroupBy::Ungrouped), [("", 50.0)]);
        assert!(
            read(&readings, AlertMetric::Memory, GroupBy::Node).is_empty(),
            "nobody told of a limit"
        );
    }

    #[test]
    fn visited_walrus_sites_do_not_mask_pinned_ones() {
        let [a, b, c, d, e] = [1, 2, 3, 4, 5].map(|byte| ObjectId::from_bytes([byte; 32]));
        let mut readings = MetricReadings::default();
        readings.record_walrus_sites(&[a, b].into(), &[b, c, d, e], &[b, e]);
        let by_site = read(&readings, AlertMetric::WalrusSitesExpiring, GroupBy::Site);
        assert_eq!(by_site, [(&*a.to_string(), 0.0), (&*b.to_string(), 1.0)]);
        let visited = read(&readings, AlertMetric::VisitedWalrusSitesExpiring, GroupBy::Ungrouped);
        assert_eq!(visited, [("", 2.0)]);
    }

    #[test]
    fn counters_default_to_zero() {
        let mut readings = MetricReadings::default();
        let nodes = [("a", "a-1", true), ("a", "a-2", true), ("b", "b-1", false)];
        readings.record_counts(AlertMetric::NodesLost, nodes);
        assert_eq!(read(&readings, AlertMetric::NodesLost, GroupBy::Ungrouped), [("", 2.0)]);
        assert_eq!(
            read(&readings, AlertMetric::NodesLost, GroupBy::Region),
            [("a", 2.0), ("b", 0.0)]
        );
        readings.record_counts(AlertMetric::NodesLive, []);
        assert_eq!(read(&readings, AlertMetric::NodesLive, GroupBy::Ungrouped), [("", 0.0)]);
    }
}
