//! Pure logic that detects an unreachable origin from the latest edge reports and probes.
//!
//! Edges report a failed request immediately, while probes are minutes apart. The origin's health state reacts later,
//! because it is based on a longer history.

use std::{
    collections::{HashMap, VecDeque},
    time::Duration,
};

use tokio::time::Instant;
use wcdn_proto::OriginName;

use super::{counts::Counts, fault::FaultKind, probe::Probe};

/// The latest request outcomes that edges reported for each origin.
#[derive(Debug, Default)]
pub struct OriginReachabilityTracker(HashMap<OriginName, OriginRequestOutcomes>);

#[derive(Debug)]
struct OriginRequestOutcomes {
    reported_at: Instant,
    last_success: Option<Instant>,
    /// Times of the last few failures since the last success.
    failures: VecDeque<Instant>,
}

/// Number of consecutive failures after which an origin is unreachable. Any origin can drop a single request.
const UNREACHABLE_AFTER_FAILURES: usize = 3;

/// Maximum number of tracked origins, and the minimum time for which each is kept.
const MAX_ORIGINS: usize = 10_000;
const MIN_RETENTION: Duration = Duration::from_secs(3_600);

impl OriginReachabilityTracker {
    /// Records the new request counts from an edge's report.
    pub fn record(&mut self, origin: &OriginName, new: &Counts, now: Instant) {
        if !self.0.contains_key(origin) && self.0.len() >= MAX_ORIGINS {
            self.0
                .retain(|_, last| now.saturating_duration_since(last.reported_at) < MIN_RETENTION);
            if self.0.len() >= MAX_ORIGINS {
                return;
            }
        }
        let first = OriginRequestOutcomes {
            reported_at: now,
            last_success: None,
            failures: VecDeque::new(),
        };
        let last = self.0.entry(origin.clone()).or_insert(first);
        if new.requests > new.failures() {
            last.last_success = Some(now);
            last.failures.clear();
        } else {
            // An origin that throttles is still reachable.
            let failed = new.failures().saturating_sub(new.throttled);
            (0..failed).take(UNREACHABLE_AFTER_FAILURES).for_each(|_| last.failures.push_back(now));
            let old = last.failures.len().saturating_sub(UNREACHABLE_AFTER_FAILURES);
            last.failures.drain(..old);
        }
        last.reported_at = now;
    }

    /// Whether an origin is unreachable. Returns `None` if too few requests have failed since its last success to
    /// decide, as after a restart. `probes` is ordered newest first; `now_ms` is Unix time in milliseconds.
    pub fn is_unreachable(
        &self,
        origin: &OriginName,
        probes: &[Probe],
        now: Instant,
        now_ms: u64,
    ) -> Option<bool> {
        let at_ms = |at: Instant| {
            let ago = now.saturating_duration_since(at).as_millis();
            now_ms.saturating_sub(u64::try_from(ago).unwrap_or(u64::MAX))
        };
        let last = self.0.get(origin);
        let last_success_ms = last.and_then(|last| last.last_success).map_or(0, at_ms);
        let last_good_probe_ms = probes.iter().find(|probe| probe.is_good() == Some(true));
        let last_good_probe_ms = last_good_probe_ms.map_or(0, |probe| probe.at_ms);
        let since_ms = last_success_ms.max(last_good_probe_ms);
        let failed = last.into_iter().flat_map(|last| &last.failures);
        let edge_failures = failed.filter(|at| at_ms(**at) > last_good_probe_ms).count();
        let failed = |probe: &&Probe| {
            let is_throttled = matches!(&probe.outcome, Err(it) if it.kind == FaultKind::Throttled);
            probe.at_ms > since_ms && probe.is_good() == Some(false) && !is_throttled
        };
        match edge_failures + probes.iter().filter(failed).count() {
            0 => Some(false),
            count if count < UNREACHABLE_AFTER_FAILURES => None,
            _ => Some(true),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::{fault::Fault, probe::ProbeKind},
        *,
    };

    const NOW_MS: u64 = 1_000_000;

    /// Probes so many seconds ago, and whether each was answered.
    fn probes(told: &[(u64, bool)]) -> Vec<Probe> {
        let probe = |(ago, is_good): &(u64, bool)| Probe {
            at_ms: NOW_MS - ago * 1_000,
            asked: ProbeKind::Absent,
            took: Duration::from_millis(5),
            outcome: match is_good {
                true => Ok(()),
                false => Err(Fault::new(FaultKind::Connect, "connection refused")),
            },
            about: None,
        };
        told.iter().map(probe).collect()
    }

    /// What is known after what edges said so many seconds ago: requests, failures, and how many of these were 429.
    fn known(words: &[(u64, [u64; 3])], told: &[(u64, bool)]) -> Option<bool> {
        let (origin, begin) = ("a".parse().unwrap(), Instant::now());
        let now = begin + Duration::from_secs(900);
        let mut heard = OriginReachabilityTracker::default();
        for (ago, [requests, failed, throttled]) in words {
            let (requests, throttled) = (*requests, *throttled);
            let new = Counts {
                requests,
                throttled,
                unreachable: failed - throttled,
                ..Counts::default()
            };
            heard.record(&origin, &new, now - Duration::from_secs(*ago));
        }
        heard.is_unreachable(&origin, &probes(told), now, NOW_MS)
    }

    fn is_lost(words: &[(u64, [u64; 3])], told: &[(u64, bool)]) -> bool {
        known(words, told) == Some(true)
    }

    #[test]
    fn freshly_started_control_plane_does_not_report_recovery() {
        assert_eq!(known(&[], &[(10, false), (310, true)]), None);
        assert_eq!(known(&[(3, [1, 1, 0])], &[(310, true)]), None);
        assert_eq!(known(&[(3, [1, 0, 0])], &[(10, false), (310, true)]), Some(false));
    }

    #[test]
    fn origin_unreachable_from_edges_is_down_despite_earlier_probes() {
        assert!(is_lost(&[(20, [100, 0, 0]), (3, [2, 2, 0]), (1, [1, 1, 0])], &[(60, true)]));
        assert!(!is_lost(&[(3, [2, 2, 0])], &[(60, true)]), "two may be chance");
        let seldom = [(800, [1, 1, 0]), (500, [2, 2, 0]), (3, [1, 1, 0])];
        assert!(!is_lost(&seldom, &[(60, true)]), "it answered between");
        assert!(
            !is_lost(&[(3, [9, 9, 0]), (1, [9, 8, 0])], &[(60, true)]),
            "some region is served"
        );
        assert!(!is_lost(&[(3, [9, 9, 0])], &[(1, true)]), "it answers again");
        assert!(!is_lost(&[(3, [9, 9, 9])], &[(60, true)]), "it has too much to do");
    }

    #[test]
    fn probes_decide_reachability_without_edge_traffic() {
        let dead = [(0, false), (300, false), (600, false)];
        assert!(is_lost(&[], &dead));
        assert!(!is_lost(&[], &dead[..2]));
        assert!(!is_lost(&[], &[(0, true), (300, false), (600, false), (700, false)]));
        assert!(!is_lost(&[(10, [1, 0, 0])], &dead), "only the control plane cannot reach it");
        assert!(!is_lost(&[], &[]), "nothing is known");
    }
}
