//! Simulation of a week of faults, showing that self-healing never lowers availability.
//!
//! Three regions have daily traffic cycles, noise and regional outages. Nodes return errors, flap, crash or report
//! false metrics: too many errors, none, or impossible numbers. Restarted nodes are cold, and the control plane's clock
//! jumps by hours. The runs with and without self-healing have the same faults.

use std::{collections::BTreeMap, time::Duration};

use wcdn_proto::{NodeId, Region};

use super::{
    outliers::{NodeObservation, OutlierAction, OutlierDetector},
    warming::{self, WarmupObservation, WarmupTracker},
};

/// Length of a simulation step and of a week, in seconds.
const STEP: u64 = 20;
const WEEK: u64 = 7 * 86_400;

/// Requests that a node can serve per step, and the fraction of that while it is cold.
const CAPACITY: f64 = 1_000.0;
const COLD_CAPACITY_FACTOR: f64 = 0.5;

/// Seconds that a node stays cold without and with warming.
const COLD_PERIOD_S: u64 = 300;
const PRELOADED_COLD_PERIOD_S: u64 = 40;

/// Maximum cordons per node and day. Backoff must keep it under this even when the clock jumps.
const MAX_CORDONS_PER_DAY: u32 = 30;

/// Start of the simulation, in Unix seconds.
const START_TIME_S: u64 = 1_800_000_000;

/// A `SplitMix64` generator, which gives the same numbers on every platform.
struct SplitMix64(u64);

impl SplitMix64 {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a random number in `min..max`.
    fn between(&mut self, min: f64, max: f64) -> f64 {
        min + (max - min) * ((self.next() >> 11) as f64 / (1_u64 << 53) as f64)
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    /// The node fails this fraction of requests.
    Errors(f64),
    /// The node fails this fraction of requests in every other step.
    Flapping(f64),
    Crashed,
    /// The node fails requests but reports no errors.
    HiddenErrors(f64),
    /// The node reports errors that do not occur.
    FalseErrors(f64),
    /// The node reports impossible numbers.
    InvalidMetrics,
}

struct Node {
    id: NodeId,
    region_name: Region,
    region: usize,
    /// Consecutive faults, each with its start and end in seconds.
    faults: Vec<(u64, u64, Fault)>,
}

struct World {
    nodes: Vec<Node>,
    /// Regional outages: region, start and end.
    outages: Vec<(usize, u64, u64)>,
    /// Clock jumps by start time. The clock's offset is the value minus two hours, in seconds.
    clock_jumps: BTreeMap<u64, u64>,
}

/// State of a node since its last start.
#[derive(Debug, Clone, Copy, Default)]
struct NodeRun {
    is_up: bool,
    incarnation: u64,
    started_at: u64,
    warm_from: u64,
}

fn seconds(time: f64) -> u64 {
    Duration::from_secs_f64(time).as_secs()
}

impl World {
    fn new(rng: &mut SplitMix64, only_false_metrics: bool) -> Self {
        let mut world =
            Self { nodes: Vec::new(), outages: Vec::new(), clock_jumps: BTreeMap::new() };
        for region in 0..3 {
            for n in 0..3 + rng.next() % 3 {
                let (mut faults, mut at) = (Vec::new(), 0);
                loop {
                    at += seconds(rng.between(600.0, 86_400.0));
                    let (end, share) =
                        (at + seconds(rng.between(60.0, 3_600.0)), rng.between(0.25, 1.0));
                    if at >= WEEK {
                        break;
                    }
                    let fault = match rng.next() % 8 {
                        0..=2 if !only_false_metrics => Fault::Errors(share),
                        3 if !only_false_metrics => Fault::Flapping(share),
                        4 if !only_false_metrics => Fault::HiddenErrors(share / 3.0),
                        5 => Fault::Crashed,
                        6 => Fault::InvalidMetrics,
                        _ => Fault::FalseErrors(share),
                    };
                    faults.push((at, end, fault));
                    at = end;
                }
                let [id, name] = [format!("{region}-{n}"), region.to_string()];
                let (id, name) = (id.parse().unwrap(), name.parse().unwrap());
                world.nodes.push(Node { id, region_name: name, region, faults });
            }
            let at = seconds(rng.between(0.0, WEEK as f64));
            world.outages.push((region, at, at + 1_800));
        }
        for _ in 0..7 {
            let at = seconds(rng.between(0.0, WEEK as f64));
            world.clock_jumps.insert(at, seconds(rng.between(0.0, 14_400.0)));
        }
        world
    }

    /// Returns the control plane's skewed clock, in Unix milliseconds.
    fn clock_ms(&self, now: u64) -> u64 {
        let ahead = self.clock_jumps.range(..=now).next_back().map_or(7_200, |(_, ahead)| *ahead);
        (START_TIME_S + now + ahead - 7_200) * 1_000
    }

    /// Runs the simulation and returns the fraction of requests served successfully.
    fn availability(&self, healing_enabled: bool, mut noise: SplitMix64) -> f64 {
        let (mut outliers, mut warming) = (OutlierDetector::default(), WarmupTracker::default());
        // Nodes cordoned for errors, and nodes cordoned for a cold cache.
        let (mut error_cordons, mut cold_cordons) = (BTreeMap::new(), BTreeMap::new());
        let mut cordoned: BTreeMap<(usize, u64), u32> = BTreeMap::new();
        let mut starts = vec![NodeRun { is_up: true, ..NodeRun::default() }; self.nodes.len()];
        let mut next = vec![0; self.nodes.len()];
        let (mut succeeded, mut total) = (0.0, 0.0);
        for now in (0..WEEK).step_by(usize::try_from(STEP).unwrap()) {
            let cursors = self.nodes.iter().zip(&mut next);
            let faults: Vec<Option<Fault>> = cursors
                .map(|(node, next)| {
                    while node.faults.get(*next).is_some_and(|(_, end, _)| *end <= now) {
                        *next += 1;
                    }
                    let fault = node.faults.get(*next).filter(|(begin, ..)| *begin <= now);
                    fault.map(|(.., fault)| *fault)
                })
                .collect();
            let is_lost = |region: usize| {
                self.outages
                    .iter()
                    .any(|(it, from, until)| *it == region && (*from..*until).contains(&now))
            };
            let is_up =
                |n: usize| !is_lost(self.nodes[n].region) && faults[n] != Some(Fault::Crashed);
            for (n, start) in starts.iter_mut().enumerate() {
                if is_up(n) && !start.is_up {
                    (start.started_at, start.warm_from) = (now, now + COLD_PERIOD_S);
                    start.incarnation += 1;
                }
                start.is_up = is_up(n);
            }
            let is_cordoned =
                |n: usize| error_cordons.contains_key(&n) || cold_cordons.contains_key(&n);
            let ready: Vec<usize> =
                (0..self.nodes.len()).filter(|n| is_up(*n) && !is_cordoned(*n)).collect();
            let hour = now as f64 / 86_400.0 * std::f64::consts::TAU;
            let demand = [0, 1, 2].map(|region| {
                let size = self.nodes.iter().filter(|node| node.region == region).count() as f64;
                size * CAPACITY * (0.35 + 0.3 * hour.sin() + noise.between(-0.04, 0.04))
            });
            let serving = |region: usize| {
                ready.iter().filter(|n| self.nodes[**n].region == region).count() as f64
            };
            // Traffic of a region without serving nodes fails over to the other regions.
            let regions = [0, 1, 2].map(|region| serving(region) > 0.0);
            let served = regions.iter().filter(|serves| **serves).count() as f64;
            let failover_load: f64 =
                (0..3).filter(|region| !regions[*region]).map(|region| demand[region]).sum();
            total += demand.iter().sum::<f64>();
            let observed: Vec<NodeObservation> = (0..self.nodes.len())
                .map(|n| {
                    let node = &self.nodes[n];
                    let mut observed = NodeObservation {
                        node: node.id.clone(),
                        region: node.region_name.clone(),
                        is_up: is_up(n),
                        is_cordoned: is_cordoned(n),
                        error_cordon_since_ms: error_cordons.get(&n).copied(),
                        supports_cordon: true,
                        requests: 0,
                        errors: 0,
                        cpu: 0.0,
                    };
                    if !ready.contains(&n) {
                        return observed;
                    }
                    let requests =
                        (demand[node.region] + failover_load / served) / serving(node.region);
                    let error_rate = match faults[n] {
                        Some(Fault::Errors(share) | Fault::HiddenErrors(share)) => share,
                        Some(Fault::Flapping(share)) if (now / STEP).is_multiple_of(2) => share,
                        _ => 0.002,
                    };
                    let is_cold = now < starts[n].warm_from;
                    let capacity = if is_cold { CAPACITY * COLD_CAPACITY_FACTOR } else { CAPACITY };
                    let successes = requests.min(capacity) * (1.0 - error_rate);
                    succeeded += successes;
                    let reported_errors = match faults[n] {
                        Some(Fault::HiddenErrors(_)) => 0.0,
                        Some(Fault::FalseErrors(share)) => requests * share,
                        _ => requests - successes,
                    };
                    (observed.requests, observed.errors) =
                        (seconds(requests), seconds(reported_errors));
                    observed.cpu = (requests / capacity).min(1.0);
                    if faults[n] == Some(Fault::InvalidMetrics) {
                        (observed.requests, observed.errors) = (noise.next() % 100, noise.next());
                    }
                    observed
                })
                .collect();
            let clock_ms = self.clock_ms(now);
            let index_of = |id: &NodeId| self.nodes.iter().position(|node| node.id == *id).unwrap();
            let actions =
                if healing_enabled { outliers.evaluate(&observed, clock_ms) } else { Vec::new() };
            for action in actions {
                match action {
                    OutlierAction::Cordon { node, .. } => {
                        error_cordons.insert(index_of(&node), clock_ms);
                        *cordoned.entry((index_of(&node), now / 86_400)).or_default() += 1;
                    }
                    OutlierAction::Uncordon { node, .. } => {
                        error_cordons.remove(&index_of(&node));
                    }
                }
            }
            let started = (0..self.nodes.len()).map(|n| WarmupObservation {
                node: self.nodes[n].id.clone(),
                region: self.nodes[n].region_name.clone(),
                incarnation: starts[n].incarnation,
                // All nodes have a long uptime when the week begins.
                uptime_s: Some(if starts[n].incarnation == 0 {
                    WEEK
                } else {
                    now - starts[n].started_at
                }),
                is_serving: starts[n].is_up
                    && !error_cordons.contains_key(&n)
                    && !cold_cordons.contains_key(&n),
                supports_cordon: true,
                cold_since_ms: cold_cordons.get(&n).copied(),
                is_warm: now >= starts[n].warm_from,
            });
            let started: Vec<WarmupObservation> = started.collect();
            let actions =
                if healing_enabled { warming.evaluate(&started, clock_ms) } else { Vec::new() };
            for action in actions {
                match action {
                    warming::WarmupAction::Warm { node, cordon, .. } => {
                        let n = index_of(&node);
                        starts[n].warm_from =
                            starts[n].warm_from.min(now + PRELOADED_COLD_PERIOD_S);
                        if cordon {
                            cold_cordons.insert(n, clock_ms);
                        }
                    }
                    warming::WarmupAction::Uncordon(node) => {
                        cold_cordons.remove(&index_of(&node));
                    }
                }
            }
            for region in 0..3 {
                let in_region = |n: &usize| self.nodes[*n].region == region;
                let size = (0..self.nodes.len()).filter(in_region).count();
                let without = (0..self.nodes.len()).filter(in_region);
                let without = without
                    .filter(|n| error_cordons.contains_key(n) || cold_cordons.contains_key(n));
                assert!(without.count() * 3 <= size, "more than a third is out");
            }
        }
        assert!(cordoned.values().all(|count| *count <= MAX_CORDONS_PER_DAY), "{cordoned:?}");
        succeeded / total
    }
}

#[test]
fn in_a_week_of_faults_viewers_are_never_served_worse_with_healing() {
    for seed in 1..=2 {
        let world = World::new(&mut SplitMix64(seed), false);
        let [without, with] = [false, true]
            .map(|healing_enabled| world.availability(healing_enabled, SplitMix64(seed)));
        assert!(with > without, "seed {seed}: {with} with healing, {without} without");
    }
}

#[test]
fn false_metrics_barely_reduce_availability() {
    let world = World::new(&mut SplitMix64(7), true);
    let [without, with] =
        [false, true].map(|healing_enabled| world.availability(healing_enabled, SplitMix64(7)));
    assert!(with > without - 0.000_1, "{with} with healing, {without} without");
}
