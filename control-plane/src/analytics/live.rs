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

use crate::store::{now_ms, traffic::Tally};

/// Number of one-second samples kept per node.
const MAX_SAMPLES: usize = 300;

/// Time without a report after which a node's current traffic is unknown.
const STALE_AFTER: Duration = Duration::from_secs(3);

/// Recent per-second traffic of every node. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub(crate) struct LiveTrafficStats(Arc<Mutex<HashMap<NodeId, Arc<Mutex<Node>>>>>);

#[derive(Debug)]
struct Node {
    region: Region,
    last: edge::Live,
    heard: Instant,
    /// Samples, oldest first.
    seconds: VecDeque<(Instant, Tally)>,
}

impl LiveTrafficStats {
    /// Records a node's report of its cumulative counters.
    pub(crate) fn record_report(
        &self,
        node: &NodeId,
        region: &Region,
        live: &edge::Live,
        now: Instant,
    ) {
        let known = self.0.lock().get(node).cloned();
        let Some(known) = known else {
            let (region, last) = (region.clone(), live.clone());
            let new = Node { region, last, heard: now, seconds: VecDeque::new() };
            let mut nodes = self.0.lock();
            // Evict nodes that have stopped reporting.
            nodes.retain(|_, node| node.lock().reported_within(now, MAX_SAMPLES as u64));
            nodes.insert(node.clone(), Arc::new(Mutex::new(new)));
            return;
        };
        let mut known = known.lock();
        let second = delta(&known.last, live).unwrap_or_default();
        known.seconds.push_back((now, second));
        if known.seconds.len() > MAX_SAMPLES {
            known.seconds.pop_front();
        }
        (known.region, known.last, known.heard) = (region.clone(), live.clone(), now);
    }

    /// Returns each node's totals for the last `seconds` seconds, up to 300.
    pub(crate) fn window(&self, seconds: u64) -> Vec<LiveNode> {
        let now = Instant::now();
        let sum = |id: &NodeId, node: &Node| {
            let mut sum = Tally::default();
            let young =
                node.seconds.iter().rev().take_while(|(at, _)| is_within(*at, now, seconds));
            young.for_each(|(_, second)| sum.add(second));
            node.reported_within(now, seconds).then(|| node.to_wire(id, &sum))
        };
        self.nodes().iter().filter_map(|(id, node)| sum(id, &node.lock())).collect()
    }

    /// Returns the latest sample of each node, and their total.
    pub(crate) fn snapshot(&self) -> WatchTrafficResponse {
        let (mut total, mut nodes) = (Tally::default(), Vec::new());
        for (node, second) in self.latest_samples() {
            total.add(&second);
            nodes.push(node);
        }
        WatchTrafficResponse { at_ms: now_ms(), total: Some(total.figures()), nodes }
    }

    fn latest_samples(&self) -> Vec<(LiveNode, Tally)> {
        let now = Instant::now();
        let second = |(id, node): (NodeId, Arc<Mutex<Node>>)| {
            let node = node.lock();
            let (_, second) = node.seconds.back()?;
            let is_live = node.reported_within(now, STALE_AFTER.as_secs());
            is_live.then(|| (node.to_wire(&id, second), second.clone()))
        };
        self.nodes().into_iter().filter_map(second).collect()
    }

    /// Returns the nodes sorted by name. Each has its own lock, so reading one does not block the others.
    fn nodes(&self) -> Vec<(NodeId, Arc<Mutex<Node>>)> {
        let all = self.0.lock();
        let mut nodes: Vec<_> =
            all.iter().map(|(id, node)| (id.clone(), Arc::clone(node))).collect();
        drop(all);
        nodes.sort_by(|(one, _), (other, _)| one.cmp(other));
        nodes
    }
}

impl Node {
    /// Returns whether the node has reported in the last `seconds` seconds.
    fn reported_within(&self, now: Instant, seconds: u64) -> bool {
        is_within(self.heard, now, seconds)
    }

    fn to_wire(&self, id: &NodeId, tally: &Tally) -> LiveNode {
        let last = &self.last;
        LiveNode {
            node: id.to_string(),
            region: self.region.to_string(),
            figures: Some(tally.figures()),
            load: Some(NodeLoad {
                cpu: last.cpu,
                memory_bytes: last.memory_bytes,
                memory_limit_bytes: last.memory_limit_bytes,
                disk_bytes: last.disk_bytes,
                disk_free_bytes: last.disk_free_bytes,
                cache_bytes: last.cache_bytes,
                cache_limit_bytes: last.cache_limit_bytes,
                connections: last.connections,
                uptime_s: last.uptime_s,
            }),
        }
    }
}

fn is_within(at: Instant, now: Instant, seconds: u64) -> bool {
    now.saturating_duration_since(at) < Duration::from_secs(seconds)
}

/// Returns the difference between two reports, or `None` if the node restarted or reports in between were missed.
fn delta(before: &edge::Live, live: &edge::Live) -> Option<Tally> {
    let more = |of: fn(&edge::Live) -> u64| of(live).checked_sub(of(before));
    if more(|it| it.uptime_s)? > STALE_AFTER.as_secs() {
        return None;
    }
    let counted = |live: &edge::Live| {
        let mut counts = [0_u64; CLASSES];
        for (class, count) in live.head_classes.iter().zip(&live.heads) {
            if let Some(known) = counts.get_mut(*class as usize) {
                *known = *count;
            }
        }
        counts
    };
    let (mut head_classes, mut heads) = (Vec::new(), Vec::new());
    for (class, (now, before)) in (0..).zip(counted(live).into_iter().zip(counted(before))) {
        let count = now.checked_sub(before)?;
        if count > 0 {
            head_classes.push(class);
            heads.push(count);
        }
    }
    Some(Tally {
        requests: more(|it| it.requests)?,
        memory_hits: more(|it| it.memory_hits)?,
        redis_hits: more(|it| it.redis_hits)?,
        misses: more(|it| it.misses)?,
        redirects: more(|it| it.redirects)?,
        client_errors: more(|it| it.client_errors)?,
        server_errors: more(|it| it.server_errors)?,
        bytes: more(|it| it.bytes)?,
        origin_bytes: more(|it| it.origin_bytes)?,
        head_classes,
        heads,
        ..Tally::default()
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
    async fn a_second_is_what_came_to_it_and_never_more() {
        let live = LiveTrafficStats::default();
        let seen = requests(&live, &[(1_000, 50), (1_010, 51), (1_030, 52), (5, 1), (9, 2)]).await;
        assert_eq!(seen, [0, 10, 20, 0, 4], "it started anew");
        assert_eq!(requests(&live, &[(900, 60), (901, 61)]).await, [0, 1], "others were missed");
        let (all, last) = (live.window(300), live.window(2));
        let figures = all[0].figures.as_ref().unwrap();
        assert_eq!((figures.requests, figures.bytes, figures.p50_us), (35, 350, 7));
        assert_eq!(last[0].figures.as_ref().unwrap().requests, 1);
        assert_eq!(live.snapshot().nodes[0].load.as_ref().unwrap().cpu, 5);
    }

    #[tokio::test(start_paused = true)]
    async fn whoever_is_silent_does_nothing_and_is_forgotten() {
        let live = LiveTrafficStats::default();
        requests(&live, &[(1, 1), (2, 2)]).await;
        advance(STALE_AFTER).await;
        assert!(live.snapshot().nodes.is_empty() && live.window(300).len() == 1);
        advance(Duration::from_secs(300)).await;
        assert!(live.window(300).is_empty());
        live.record_report(
            &"b".parse().unwrap(),
            &"eu".parse().unwrap(),
            &told(1, 1),
            Instant::now(),
        );
        assert_eq!(live.0.lock().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn five_minutes_are_kept() {
        let live = LiveTrafficStats::default();
        let reports: Vec<(u64, u64)> = (0..400).map(|second| (second, second)).collect();
        requests(&live, &reports).await;
        assert_eq!(live.window(u64::MAX)[0].figures.as_ref().unwrap().requests, 300);
        assert_eq!(live.window(60)[0].figures.as_ref().unwrap().requests, 60);
    }
}
