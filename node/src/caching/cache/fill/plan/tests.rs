//! Runs plans against simulated origins in virtual time.

use proptest::prelude::*;

use super::*;
use crate::origin::speed::{MAX_RUN_BYTES, Speed};

const MIB: u64 = 1 << 20;
const TICK: Duration = Duration::from_millis(10);
const METADATA_DELAY: Duration = Duration::from_millis(300);
const MAINNET: Speed = Speed::ASSUMED;

/// A request at a simulated origin.
struct Transfer {
    id: RunId,
    origin: usize,
    /// Bytes that have not been delivered.
    range: Range<u64>,
    /// When the head, or else the next block, arrives.
    next_at: Instant,
    has_head: bool,
}

struct Simulation {
    plan: Plan,
    /// The real speed of each origin. The plan expects `MAINNET` of all.
    origins: Vec<Speed>,
    reads: Vec<Range<u64>>,
    transfers: Vec<Transfer>,
    started_at: Instant,
    now: Instant,
    requests: u64,
    transferred: u64,
    recovered: u64,
    /// Blocks with a row on a silent storage node. A range request for one gets no response.
    silent_blocks: Vec<usize>,
    knows_silent_nodes: bool,
    /// The block of a seek that storage nodes have supplied, until the plan takes it.
    held_seek: Option<u64>,
    ranges: Vec<Range<u64>>,
}

impl Simulation {
    /// Starts a download whose request for the whole blob was sent before the metadata arrived.
    fn new(length: u64, origins: &[Speed], read: Range<u64>) -> Self {
        let block_len = (256_u64 << 10).next_multiple_of(length.div_ceil(334));
        let layout = Layout { length, block_len, is_slice: false, starts_blob: true };
        let status =
            OriginStatus { speed: MAINNET, load: 0, is_healthy: true, serves_ranges: true };
        let mut plan = Plan::new(layout, |_| false, origins.iter().map(|_| status));
        let started_at = Instant::now();
        let (id, next_at) = (plan.adopt(0, started_at, true), started_at + origins[0].latency);
        Self {
            plan,
            origins: origins.to_vec(),
            reads: vec![read],
            transfers: vec![Transfer { id, origin: 0, range: 0..length, next_at, has_head: false }],
            started_at,
            now: started_at + METADATA_DELAY,
            requests: 1,
            transferred: 0,
            recovered: 0,
            silent_blocks: Vec::new(),
            knows_silent_nodes: false,
            held_seek: None,
            ranges: Vec::new(),
        }
    }

    fn step(&mut self) {
        let (now, block_len) = (self.now, self.plan.layout.block_len);
        for (n, origin) in self.plan.origins.iter_mut().enumerate() {
            origin.status.load = self.transfers.iter().filter(|it| it.origin == n).count();
        }
        self.plan.mark_late_runs(now);
        let seek = self.held_seek.take_if(|offset| self.plan.take_seek_for_recovery(*offset, true));
        for offset in seek.into_iter().chain(self.plan.take_for_recovery(&self.reads, 1)) {
            self.recovered += u64::from(self.plan.record_block(None, offset, now));
        }
        while let Some(Request { id, permit: origin, range, is_slow_seek }) =
            self.plan.next_request(&self.reads, now, |origin, _| Some(origin))
        {
            if is_slow_seek {
                self.held_seek = Some(range.start);
            }
            let mut next_at = now + self.origins[origin].latency;
            if self.silent_blocks.iter().any(|block| range.contains(&self.plan.offset(*block))) {
                next_at += Duration::from_secs(900);
                if self.knows_silent_nodes {
                    self.plan.schedule_hedge(id);
                }
            }
            self.ranges.push(range.clone());
            self.transfers.push(Transfer { id, origin, range, next_at, has_head: false });
            self.requests += 1;
        }
        for transfer in self.transfers.iter_mut().filter(|transfer| transfer.next_at <= now) {
            if std::mem::replace(&mut transfer.has_head, true) {
                self.plan.record_block(Some(transfer.id), transfer.range.start, now);
                transfer.range.start += block_len;
                self.transferred += block_len;
            } else {
                self.plan.record_head(transfer.id, now);
            }
            transfer.next_at += self.origins[transfer.origin].transfer_time(block_len);
        }
        for (id, _) in self.plan.take_finished_runs() {
            self.transfers.retain(|transfer| transfer.id != id);
        }
        self.now += TICK;
    }

    /// Runs until `range` has arrived, and returns the seconds since the start.
    fn seconds_until(&mut self, range: Range<u64>) -> f64 {
        let blocks = self.plan.block_index(range.start)..=self.plan.block_index(range.end - 1);
        while self.plan.blocks[blocks.clone()].iter().any(|state| *state != BlockState::Done) {
            assert!(self.now - self.started_at < Duration::from_secs(600), "{:?}", self.plan);
            self.step();
        }
        (self.now - self.started_at).as_secs_f64()
    }
}

fn direct_seconds(bytes: u64) -> f64 {
    (MAINNET.latency + MAINNET.transfer_time(bytes)).as_secs_f64()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_download_is_never_slower_than_one_connection_and_wastes_little(
        length in 4 * MIB..128 * MIB,
        origins in 1usize..9,
    ) {
        let mut download = Simulation::new(length, &vec![MAINNET; origins], 0..u64::MAX);
        prop_assert!(download.seconds_until(0..1) <= 1.1 * direct_seconds(0));
        prop_assert!(download.seconds_until(0..length) <= 1.05 * direct_seconds(length));
        prop_assert!(download.requests <= 4 + length / (2 * MIB), "{}", download.requests);
        prop_assert!(download.transferred <= length + 3 * MIB, "{}", download.transferred);
        prop_assert_eq!(download.recovered, 0);
    }

    #[test]
    fn a_seek_takes_one_round_trip_and_then_keeps_ahead_of_a_player(
        length in 20 * MIB..128 * MIB,
        percent in 1u64..80,
        ticks in 0u32..500,
        origins in 1usize..4,
    ) {
        let mut download = Simulation::new(length, &vec![MAINNET; origins], 0..u64::MAX);
        (0..ticks).for_each(|_| download.step());
        let (start, asked) = (length * percent / 100, (download.now - download.started_at).as_secs_f64());
        download.reads = std::iter::once(start..length).collect();
        let first = download.seconds_until(start..start + 1);
        prop_assert!(first - asked <= 1.15 * direct_seconds(0), "{}", first - asked);
        // A player of 1 MiB/s starts at most one round trip after the seek.
        for played in 1..(length - start) / MIB {
            let arrived = download.seconds_until(start..start + played * MIB);
            prop_assert!(arrived <= asked + 1.15 * direct_seconds(0) + played as f64, "{played}");
        }
    }
}

#[test]
fn three_origins_add_up() {
    let mut download = Simulation::new(20 * MIB, &[MAINNET; 3], 0..u64::MAX);
    assert!(download.seconds_until(0..20 * MIB) < 0.5 * direct_seconds(20 * MIB));
}

#[test]
fn a_seek_that_a_run_is_about_to_reach_sends_no_request() {
    let mut download = Simulation::new(20 * MIB, &[MAINNET; 3], 0..u64::MAX);
    download.seconds_until(0..1);
    let requests = download.requests;
    download.reads.insert(0, 19 * MIB..20 * MIB);
    download.seconds_until(0..20 * MIB);
    assert_eq!(download.requests, requests);
}

#[test]
fn a_short_read_or_a_departed_viewer_starts_no_parallel_download() {
    let mut download = Simulation::new(100 * MIB, &[MAINNET; 3], 0..2);
    download.seconds_until(0..2);
    download.reads.clear();
    download.seconds_until(0..8 * MIB);
    assert_eq!(download.requests, 2);
}

#[test]
fn the_first_request_is_closed_if_it_reads_the_whole_blob_before_responding() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET], 0..u64::MAX);
    download.transfers[0].next_at += MAINNET.transfer_time(60 * MIB);
    assert!(download.seconds_until(0..1) < 3.0);
    assert!(download.transfers.iter().all(|transfer| transfer.id != 0));
    assert!(download.seconds_until(0..60 * MIB) < direct_seconds(60 * MIB));
}

#[test]
fn other_runs_take_over_from_a_slow_connection() {
    for rate in [20_000.0, 100_000.0, 200_000.0, 500_000.0] {
        let slow = Speed { rate, ..MAINNET };
        let mut download = Simulation::new(60 * MIB, &[MAINNET, slow, MAINNET], 0..u64::MAX);
        let seconds = download.seconds_until(0..60 * MIB);
        assert!(seconds < 0.7 * direct_seconds(60 * MIB), "{seconds} s at {rate} B/s");
        assert_eq!(download.recovered, 0);
        // The usual limit, plus one wasted request for each connection to the slow origin.
        assert!(download.requests <= 34 + 8, "{} requests at {rate} B/s", download.requests);
    }
}

#[test]
fn other_origins_replace_a_silent_one_and_storage_nodes_replace_all() {
    let silent = Speed { latency: Duration::from_secs(900), ..MAINNET };
    let mut download = Simulation::new(60 * MIB, &[MAINNET, silent, MAINNET], 0..u64::MAX);
    assert!(download.seconds_until(0..60 * MIB) < 0.6 * direct_seconds(60 * MIB));
    assert_eq!(download.recovered, 0);

    let mut download = Simulation::new(60 * MIB, &[silent; 3], 0..u64::MAX);
    download.seconds_until(0..60 * MIB);
    assert_eq!(download.recovered, download.plan.blocks.len() as u64);
}

#[test]
fn an_origin_that_rejects_concurrent_requests_gets_fewer_and_one_that_always_fails_is_dropped() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET], 0..u64::MAX);
    download.step();
    for rejected in download.transfers.split_off(3) {
        download.plan.record_failure(rejected.id, Failure::Transient);
    }
    download.step();
    assert_eq!(download.transfers.len(), 3);

    while let Some(failed) = download.transfers.pop() {
        download.plan.record_failure(failed.id, Failure::Transient);
        download.step();
    }
    assert!(download.plan.is_idle() && !download.plan.has_usable_origin());
}

#[test]
fn scattered_short_reads_cause_a_bounded_number_of_requests() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET], 0..1);
    let mut most_in_flight = 0;
    for offset in (0..240).rev().map(|n| n * MIB / 4) {
        download.reads = std::iter::once(offset..offset + 1).collect();
        download.step();
        most_in_flight = most_in_flight.max(download.transfers.len());
    }
    download.seconds_until(0..60 * MIB);
    assert!(most_in_flight <= 24, "{most_in_flight}");
    assert!(download.requests <= 20 + 60 / 2, "{}", download.requests);
}

#[test]
fn an_origin_that_trickles_does_not_hold_up_the_download() {
    let trickling = Speed { rate: 10.0, ..MAINNET };
    let mut download = Simulation::new(60 * MIB, &[trickling, MAINNET, trickling], 0..u64::MAX);
    assert!(download.seconds_until(0..60 * MIB) < direct_seconds(60 * MIB));
    assert_eq!([0, 1, 2].map(|n| download.plan.is_late(n)), [true, false, true]);
}

#[test]
fn one_late_run_does_not_send_the_rest_of_the_blob_to_storage_nodes() {
    let mut download = Simulation::new(120 * MIB, &[MAINNET], 0..u64::MAX);
    download.step();
    download.transfers.last_mut().unwrap().next_at += Duration::from_secs(900);
    download.seconds_until(0..120 * MIB);
    let recovered = download.recovered * download.plan.layout.block_len;
    assert!((1..=MAX_RUN_BYTES).contains(&recovered), "{recovered}");
}

#[test]
fn edges_with_different_origins_and_measurements_request_the_same_ranges() {
    let ranges = |origins: usize, rate: f64| {
        let mut download = Simulation::new(60 * MIB, &vec![MAINNET; origins], 0..u64::MAX);
        download.plan.origins.iter_mut().for_each(|origin| origin.status.speed.rate = rate);
        download.seconds_until(0..60 * MIB);
        download.ranges.sort_by_key(|range| range.start);
        download.ranges
    };
    assert_eq!(ranges(1, MAINNET.rate / 2.0), ranges(3, MAINNET.rate * 2.0));
}

#[test]
fn with_silent_nodes_the_first_request_delivers_the_blob_even_if_some_ranges_succeed() {
    for readable in [0..0, 0..10, 20..30, 50..60] {
        for origins in [1, 3] {
            let mut download = Simulation::new(20 * MIB, &vec![MAINNET; origins], 0..u64::MAX);
            let blocks = 0..download.plan.blocks.len();
            download.silent_blocks = blocks.filter(|block| !readable.contains(block)).collect();
            let seconds = download.seconds_until(0..20 * MIB);
            assert!(seconds <= 1.05 * direct_seconds(20 * MIB), "{seconds} s, {readable:?}");
            assert_eq!(download.recovered, 0);
        }
    }
}

#[test]
fn storage_nodes_supply_a_seek_once_an_origin_has_accepted_the_blob_or_is_overdue() {
    for (whole_blob_delay, expected) in [(0, 2.3..2.4), (900, 2.8..3.0)] {
        let seek = 50 * MIB..50 * MIB + 1;
        let mut download = Simulation::new(60 * MIB, &[MAINNET; 3], seek.clone());
        download.transfers[0].next_at += Duration::from_secs(whole_blob_delay);
        download.silent_blocks = vec![0, download.plan.block_index(seek.start)];
        let seconds = download.seconds_until(seek);
        assert!(expected.contains(&seconds), "{seconds}");
        assert_eq!(download.recovered, 1);
        assert!(download.plan.origins.iter().all(|origin| origin.late_runs == 0));
    }
}

#[test]
fn a_seek_stays_with_the_origins_until_storage_nodes_have_supplied_it() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET; 3], 0..1);
    download.seconds_until(0..1);
    assert!(!download.plan.take_seek_for_recovery(50 * MIB, false));
    assert!(download.plan.take_seek_for_recovery(50 * MIB, true));
}

#[test]
fn storage_nodes_do_not_supply_a_seek_in_a_blob_that_the_origins_reject() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET; 3], 50 * MIB..50 * MIB + 1);
    for _ in 0..1_000 {
        download.step();
        for rejected in download.transfers.extract_if(.., |it| it.next_at <= download.now) {
            download.plan.record_failure(rejected.id, Failure::Permanent);
        }
    }
    assert!(download.held_seek.is_some() && !download.plan.has_usable_origin());
    assert_eq!(download.recovered, 0);
}

#[test]
fn a_run_that_needs_a_known_silent_node_is_hedged_after_one_round_trip() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET; 3], 50 * MIB..60 * MIB);
    download.silent_blocks = vec![download.plan.block_index(51 * MIB)];
    download.knows_silent_nodes = true;
    let seconds = download.seconds_until(51 * MIB..51 * MIB + 1);
    assert!((2.6..3.0).contains(&seconds), "{seconds}");
    assert!(download.plan.origins.iter().all(|origin| origin.late_runs == 0));
}

#[test]
fn an_origin_that_has_served_only_cache_hits_does_not_exclude_the_others() {
    let mut download = Simulation::new(60 * MIB, &[MAINNET; 3], 0..u64::MAX);
    download.plan.origins[0].status.speed.latency = Duration::from_millis(20);
    assert_eq!(origins::usable(&download.plan.origins).len(), 3);
}
