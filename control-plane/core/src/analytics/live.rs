//! Live traffic metrics of edges.
//!
//! Every second, each edge reports its cumulative counters to every control plane. The difference between two reports
//! is one sample. The last five minutes of samples are kept, which takes about 100 kB for a busy node.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_proto::{
    NodeId, Region,
    latency::CLASSES,
    pb::{
        admin::v1::{LiveNode, NodeLoad, WatchTrafficResponse},
        edge::v1 as edge,
    },
};
use wcdn_store::{analytics::BucketCounters, now_ms};

/// Number of one-second samples kept per node.
const MAX_SAMPLES_PER_NODE: usize = 300;

/// Time without a report after which a node's current traffic is unknown.
const STALE_AFTER: Duration = Duration::from_secs(3);

/// Recent per-second traffic of every node. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub struct LiveTrafficStats(Arc<Mutex<HashMap<NodeId, Arc<Mutex<NodeTrafficHistory>>>>>);

#[derive(Debug)]
struct NodeTrafficHistory {
    region: Region,
    last_report: edge::Live,
    last_report_at: Instant,
    /// Time of the last report in which the disk cache was failing or locked.
    disk_cache_failed_at: Option<Instant>,
    /// Samples, oldest first.
    samples: VecDeque<(Instant, BucketCounters)>,
}

impl LiveTrafficStats {
    /// Records a node's report of its cumulative counters.
    pub fn record_report(&self, node: &NodeId, region: &Region, live: &edge::Live, now: Instant) {
        let disk_state = live.disk_cache.as_ref().map(|disk| disk.state.as_str());
        let disk_cache_failed_at = matches!(disk_state, Some("failing" | "locked")).then_some(now);
        let entry = self.0.lock().get(node).cloned();
        let Some(entry) = entry else {
            let (region, last_report) = (region.clone(), live.clone());
            let new = NodeTrafficHistory {
                region,
                last_report,
                last_report_at: now,
                disk_cache_failed_at,
                samples: VecDeque::new(),
            };
            let mut nodes = self.0.lock();
            // Evict nodes that have stopped reporting.
            nodes.retain(|_, node| node.lock().reported_within(now, MAX_SAMPLES_PER_NODE as u64));
            nodes.insert(node.clone(), Arc::new(Mutex::new(new)));
            return;
        };
        let mut entry = entry.lock();
        let sample = delta_between_reports(&entry.last_report, live).unwrap_or_default();
        entry.samples.push_back((now, sample));
        if entry.samples.len() > MAX_SAMPLES_PER_NODE {
            entry.samples.pop_front();
        }
        entry.disk_cache_failed_at = disk_cache_failed_at.or(entry.disk_cache_failed_at);
        (entry.region, entry.last_report, entry.last_report_at) =
            (region.clone(), live.clone(), now);
    }

    /// Returns each node's totals for the last `seconds` seconds, up to 300.
    pub(crate) fn window_totals(&self, seconds: u64) -> Vec<LiveNode> {
        let now = Instant::now();
        let sum = |id: &NodeId, node: &NodeTrafficHistory| {
            let mut sum = BucketCounters::default();
            let recent = node
                .samples
                .iter()
                .rev()
                .take_while(|(at, _)| is_within_last_seconds(*at, now, seconds));
            recent.for_each(|(_, sample)| sum.add(sample));
            node.reported_within(now, seconds).then(|| node.to_wire(id, &sum))
        };
        self.sorted_nodes().iter().filter_map(|(id, node)| sum(id, &node.lock())).collect()
    }

    /// Returns, for each node that reported in the last `seconds` seconds, whether its disk cache failed in that time.
    /// The latest state alone would miss a disk that keeps failing and recovering.
    pub(crate) fn disk_cache_failures(&self, seconds: u64) -> Vec<(Region, NodeId, bool)> {
        let now = Instant::now();
        let failure = |(id, node): (NodeId, Arc<Mutex<NodeTrafficHistory>>)| {
            let node = node.lock();
            let failed = node
                .disk_cache_failed_at
                .is_some_and(|at| is_within_last_seconds(at, now, seconds));
            node.reported_within(now, seconds).then(|| (node.region.clone(), id, failed))
        };
        self.sorted_nodes().into_iter().filter_map(failure).collect()
    }

    /// Returns the paths that nodes cannot write, as of their current reports.
    pub(crate) fn storage_problems(&self) -> Vec<(NodeId, edge::StorageProblem)> {
        let now = Instant::now();
        let mut problems = Vec::new();
        for (id, node) in self.sorted_nodes() {
            let node = node.lock();
            if node.reported_within(now, STALE_AFTER.as_secs()) {
                let reported = node.last_report.storage_problems.iter();
                problems.extend(reported.map(|problem| (id.clone(), problem.clone())));
            }
        }
        problems
    }

    /// Returns the latest sample of each node, and their total.
    pub fn snapshot(&self) -> WatchTrafficResponse {
        let (mut total, mut nodes) = (BucketCounters::default(), Vec::new());
        for (node, sample) in self.latest_samples() {
            total.add(&sample);
            nodes.push(node);
        }
        WatchTrafficResponse { at_ms: now_ms(), total: Some(total.to_metrics()), nodes }
    }

    fn latest_samples(&self) -> Vec<(LiveNode, BucketCounters)> {
        let now = Instant::now();
        let sample = |(id, node): (NodeId, Arc<Mutex<NodeTrafficHistory>>)| {
            let node = node.lock();
            let (_, sample) = node.samples.back()?;
            let is_live = node.reported_within(now, STALE_AFTER.as_secs());
            is_live.then(|| (node.to_wire(&id, sample), sample.clone()))
        };
        self.sorted_nodes().into_iter().filter_map(sample).collect()
    }

    /// Returns the nodes sorted by name. Each has its own lock, so reading one does not block the others.
    fn sorted_nodes(&self) -> Vec<(NodeId, Arc<Mutex<NodeTrafficHistory>>)> {
        let all = self.0.lock();
        let mut nodes: Vec<_> =
            all.iter().map(|(id, node)| (id.clone(), Arc::clone(node))).collect();
        drop(all);
        nodes.sort_by(|(one, _), (other, _)| one.cmp(other));
        nodes
    }
}

impl NodeTrafficHistory {
    /// Returns whether the node has reported in the last `seconds` seconds.
    fn reported_within(&self, now: Instant, seconds: u64) -> bool {
        is_within_last_seconds(self.last_report_at, now, seconds)
    }

    fn to_wire(&self, id: &NodeId, tally: &BucketCounters) -> LiveNode {
        let last_report = &self.last_report;
        LiveNode {
            node: id.to_string(),
            region: self.region.to_string(),
            figures: Some(tally.to_metrics()),
            load: Some(NodeLoad {
                cpu: last_report.cpu,
                memory_bytes: last_report.memory_bytes,
                memory_limit_bytes: last_report.memory_limit_bytes,
                disk_bytes: last_report.disk_bytes,
                disk_free_bytes: last_report.disk_free_bytes,
                cache_bytes: last_report.cache_bytes,
                cache_limit_bytes: last_report.cache_limit_bytes,
                connections: last_report.connections,
                uptime_s: last_report.uptime_s,
            }),
            disk_cache: last_report.disk_cache.clone(),
        }
    }
}

fn is_within_last_seconds(at: Instant, now: Instant, seconds: u64) -> bool {
    now.saturating_duration_since(at) < Duration::from_secs(seconds)
}

/// Returns the difference between two reports, or `None` if the node restarted or reports in between were missed.
fn delta_between_reports(before: &edge::Live, live: &edge::Live) -> Option<BucketCounters> {
    let increase = |counter: fn(&edge::Live) -> u64| counter(live).checked_sub(counter(before));
    if increase(|it| it.uptime_s)? > STALE_AFTER.as_secs() {
        return None;
    }
    let class_counts = |live: &edge::Live| {
        let mut counts = [0_u64; CLASSES];
        for (class, count) in live.head_classes.iter().zip(&live.heads) {
            if let Some(slot) = counts.get_mut(*class as usize) {
                *slot = *count;
            }
        }
        counts
    };
    let (mut head_classes, mut heads) = (Vec::new(), Vec::new());
    for (class, (now, before)) in
        (0..).zip(class_counts(live).into_iter().zip(class_counts(before)))
    {
        let count = now.checked_sub(before)?;
        if count > 0 {
            head_classes.push(class);
            heads.push(count);
        }
    }
    Some(BucketCounters {
        requests: increase(|it| it.requests)?,
        memory_hits: increase(|it| it.memory_hits)?,
        disk_hits: increase(|it| it.disk_hits)?,
        redis_hits: increase(|it| it.redis_hits)?,
        misses: increase(|it| it.misses)?,
        redirects: increase(|it| it.redirects)?,
        client_errors: increase(|it| it.client_errors)?,
        server_errors: increase(|it| it.server_errors)?,
        failed_transfers: increase(|it| it.failed_transfers)?,
        bytes: increase(|it| it.bytes)?,
        origin_bytes: increase(|it| it.origin_bytes)?,
        latency_classes: head_classes,
        latency_counts: heads,
        ..BucketCounters::default()
    })
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn told(requests: u64, uptime_s: u64) -> edge::Live {
        let (head_classes, heads) = (vec![7], vec![requests]);
        edge::Live {
            requests,
            bytes: 10 * requests,
            uptime_s,
            head_classes,
            heads,
            cpu: 5,
            ..Default::default()
        }
    }

    /// Reports a second apart; what the last second is known to have been after each.
    async fn requests(live: &LiveTrafficStats, reports: &[(u64, u64)]) -> Vec<u64> {
        let (node, region) = ("a".parse().unwrap(), "eu".parse().unwrap());
        let mut seen = Vec::new();
        for (requests, uptime_s) in reports {
            advance(Duration::from_secs(1)).await;
            live.record_report(&node, &region, &told(*requests, *uptime_s), Instant::now());
            seen.push(live.snapshot().total.as_ref().unwrap().requests);
        }
        seen
    }

    #[tokio::test(start_paused = true)]
    async fn per_second_traffic_is_a_counter_delta_that_ignores_resets_and_gaps() {
        let live = LiveTrafficStats::default();
        let seen = requests(&live, &[(1_000, 50), (1_010, 51), (1_030, 52), (5, 1), (9, 2)]).await;
        assert_eq!(seen, [0, 10, 20, 0, 4], "it started anew");
        assert_eq!(requests(&live, &[(900, 60), (901, 61)]).await, [0, 1], "others were missed");
        let (all, last) = (live.window_totals(300), live.window_totals(2));
        let figures = all[0].figures.as_ref().unwrap();
        assert_eq!((figures.requests, figures.bytes, figures.p50_us), (35, 350, 7));
        assert_eq!(last[0].figures.as_ref().unwrap().requests, 1);
        assert_eq!(live.snapshot().nodes[0].load.as_ref().unwrap().cpu, 5);
    }

    #[tokio::test(start_paused = true)]
    async fn silent_node_goes_stale_and_is_evicted() {
        let live = LiveTrafficStats::default();
        requests(&live, &[(1, 1), (2, 2)]).await;
        advance(STALE_AFTER).await;
        assert!(live.snapshot().nodes.is_empty() && live.window_totals(300).len() == 1);
        advance(Duration::from_secs(300)).await;
        assert!(live.window_totals(300).is_empty());
        live.record_report(
            &"b".parse().unwrap(),
            &"eu".parse().unwrap(),
            &told(1, 1),
            Instant::now(),
        );
        assert_eq!(live.0.lock().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_disk_cache_counts_as_failing_until_it_has_worked_for_the_whole_window() {
        let live = LiveTrafficStats::default();
        let (node, region) = ("a".parse().unwrap(), "eu".parse().unwrap());
        let mut failures = Vec::new();
        for state in ["loading", "locked", "ready", "failing", "ready", "ready"] {
            let disk_cache =
                Some(edge::DiskCacheStatus { state: state.to_owned(), ..Default::default() });
            let report = edge::Live { disk_cache, ..Default::default() };
            advance(Duration::from_secs(40)).await;
            live.record_report(&node, &region, &report, Instant::now());
            failures.push(live.disk_cache_failures(60)[0].2);
        }
        assert_eq!(failures, [false, true, true, true, true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn five_minutes_are_kept() {
        let live = LiveTrafficStats::default();
        let reports: Vec<(u64, u64)> = (0..400).map(|second| (second, second)).collect();
        requests(&live, &reports).await;
        assert_eq!(live.window_totals(u64::MAX)[0].figures.as_ref().unwrap().requests, 300);
        assert_eq!(live.window_totals(60)[0].figures.as_ref().unwrap().requests, 60);
    }
}
