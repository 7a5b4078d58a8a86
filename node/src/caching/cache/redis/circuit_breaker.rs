//! The circuit breaker before the region's Redis: which parts are asked, and which are left alone until they heal.
//!
//! Pure: whoever asks Redis says what came of it. A circuit is a sixteenth of a cluster's slots, so
//! that a master that fails takes its own slots out and no others; one server is one circuit. Silence
//! that lasts for a second deadline trips its circuit: nobody else pays for it. One late answer trips
//! none, for a busy machine has those. It passes again once a probe, which no viewer waits for, was answered.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_types::{Backoff, BlobId, Breaker, BreakerPolicy};

use super::record::Place;

/// Circuits of a cluster.
const CLUSTER_CIRCUITS: usize = 16;

/// How long a circuit must pass before it is trusted as before.
const TRUST: Duration = Duration::from_secs(10);

/// The policy of each circuit. Its open periods are the delays between probes.
const POLICY: BreakerPolicy = BreakerPolicy {
    threshold: 1,
    open_for: Backoff::new(Duration::from_millis(100), Duration::from_secs(2)),
    reset_after: Some(TRUST),
};

/// The slot of a blob in a cluster: CRC-16/XMODEM of the hash tag (Redis Cluster specification).
fn slot(id: &BlobId) -> u16 {
    let key = Place { generation: 0, id: *id }.record();
    let tag = key.split(['{', '}']).nth(1).unwrap_or(&key);
    let crc = tag.bytes().fold(0u16, |crc, byte| {
        (0..8).fold(crc ^ (u16::from(byte) << 8), |crc, _| {
            if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 }
        })
    });
    crc % 16_384
}

/// How each circuit stands.
#[derive(Debug)]
pub(super) struct CircuitBreaker {
    circuits: Vec<Circuit>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Circuit {
    breaker: Breaker<Instant>,
    /// Since when no answer has come in time.
    late: Option<Instant>,
    /// The blob whose request last tripped the circuit. Probes request it.
    probe: Option<BlobId>,
}

impl CircuitBreaker {
    /// All pass: one, or those of a cluster.
    pub(super) fn new(cluster: bool) -> Self {
        Self { circuits: vec![Circuit::default(); if cluster { CLUSTER_CIRCUITS } else { 1 }] }
    }

    /// The circuit of a blob.
    pub(super) fn of(&self, id: &BlobId) -> usize {
        match self.circuits.len() {
            1 => 0,
            count => usize::from(slot(id)) * count / 16_384,
        }
    }

    /// Whether Redis may be asked for this blob.
    pub(super) fn is_passing(&self, id: &BlobId) -> bool {
        self.circuits[self.of(id)].breaker.is_closed()
    }

    /// Whether none is tripped.
    pub(super) fn all_passing(&self) -> bool {
        self.circuits.iter().all(|circuit| circuit.breaker.is_closed())
    }

    /// Whether all are.
    pub(super) fn all_tripped(&self) -> bool {
        self.circuits.iter().all(|circuit| !circuit.breaker.is_closed())
    }

    /// The share of circuits that pass, 0 to 1.
    pub(super) fn share_passing(&self) -> f64 {
        let restore = self.circuits.iter().filter(|circuit| circuit.breaker.is_closed()).count();
        let of = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        of(restore) / of(self.circuits.len())
    }

    /// An answer about `id` came in time.
    pub(super) fn answered(&mut self, id: &BlobId) {
        self.circuit(id).late = None;
    }

    /// One did not, after `patience`. Whether it was so for as long before: those asked at the same time are late together.
    pub(super) fn is_silent(&mut self, id: &BlobId, patience: Duration, now: Instant) -> bool {
        let Circuit { breaker, late, .. } = self.circuit(id);
        !breaker.is_closed() || now - *late.get_or_insert(now) >= patience
    }

    /// An operation for `id` was not answered; `true` if its circuit passed until now. One that was
    /// restored a moment ago is probed as rarely as before: it answers probes, but not more.
    pub(super) fn trip(&mut self, id: BlobId, now: Instant) -> bool {
        let circuit = self.circuit(&id);
        let is_new = circuit.breaker.is_closed() && circuit.breaker.record_failure(&POLICY, now);
        if is_new {
            (circuit.probe, circuit.late) = (Some(id), None);
        }
        is_new
    }

    /// Begins the probes that are due, and returns the blobs to request. Each must end with [`Self::restore`] or
    /// [`Self::probe_failed`].
    pub(super) fn due(&mut self, now: Instant) -> Vec<BlobId> {
        let due = self.circuits.iter_mut().filter_map(|Circuit { breaker, probe, .. }| {
            probe.filter(|_| breaker.open_until(now).is_none() && breaker.begin_probe(now))
        });
        due.collect()
    }

    /// A probe for this blob was answered.
    pub(super) fn restore(&mut self, id: &BlobId, now: Instant) {
        self.circuit(id).breaker.record_success(now);
    }

    /// Schedules the next probe, counting from the start of the one that failed.
    pub(super) fn probe_failed(&mut self, id: &BlobId, started: Instant) {
        self.circuit(id).breaker.record_failure(&POLICY, started);
    }

    /// When the next probe is due.
    pub(super) fn next(&self) -> Option<Instant> {
        self.circuits.iter().filter_map(|circuit| circuit.breaker.retry_at()).min()
    }

    fn circuit(&mut self, id: &BlobId) -> &mut Circuit {
        let index = self.of(id);
        &mut self.circuits[index]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u8) -> BlobId {
        BlobId::from_bytes([n; 32])
    }

    #[test]
    fn slots_match_redis_cluster_keyslot() {
        // `CLUSTER KEYSLOT` of the record keys of these blobs, as redis-server 7.0 counts.
        for (n, expected) in [(0, 5_699), (1, 8_424), (255, 5_066)] {
            assert_eq!(slot(&id(n)), expected, "blob {n}");
        }
    }

    #[test]
    fn standalone_server_has_one_circuit() {
        let circuits = CircuitBreaker::new(false);
        assert!((0..=255).all(|n| circuits.of(&id(n)) == 0));
    }

    #[tokio::test(start_paused = true)]
    async fn silence_is_detected_after_a_second_late_round() {
        let (mut circuits, patience) = (CircuitBreaker::new(true), Duration::from_millis(50));
        let (one, other) = (id(1), id(2));
        assert_ne!(circuits.of(&one), circuits.of(&other));
        let now = Instant::now();
        assert!((0..3).all(|_| !circuits.is_silent(&one, patience, now)), "asked at once");
        circuits.answered(&other);
        assert!(circuits.is_silent(&one, patience, now + patience));
        circuits.answered(&one);
        assert!(
            !circuits.is_silent(&one, patience, now + patience * 2),
            "one was answered in between"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn tripping_one_circuit_leaves_the_others_passing() {
        let (mut circuits, now) = (CircuitBreaker::new(true), Instant::now());
        assert!(circuits.trip(id(1), now));
        assert!(!circuits.trip(id(1), now), "it is told once");
        assert!(!circuits.is_passing(&id(1)) && !circuits.all_passing());
        assert_eq!(circuits.share_passing(), 15.0 / 16.0);
        assert!((0..=255).any(|n| circuits.is_passing(&id(n))));
    }

    #[tokio::test(start_paused = true)]
    async fn probes_come_ever_more_rarely_until_one_is_answered() {
        let (mut circuits, start) = (CircuitBreaker::new(true), Instant::now());
        circuits.trip(id(1), start);
        let mut waits = Vec::new();
        let mut now = start;
        for _ in 0..7 {
            let next = circuits.next().unwrap();
            assert!(circuits.due(next - Duration::from_millis(1)).is_empty());
            assert_eq!(circuits.due(next), [id(1)]);
            circuits.probe_failed(&id(1), next);
            waits.push((next - now).as_millis());
            now = next;
        }
        assert_eq!(waits, [100, 200, 400, 800, 1_600, 2_000, 2_000]);
        now = circuits.next().unwrap();
        assert_eq!(circuits.due(now), [id(1)]);
        circuits.restore(&id(1), now);
        assert!(circuits.is_passing(&id(1)) && circuits.next().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn probe_backoff_grows_if_a_circuit_trips_again_after_each_probe() {
        let (mut circuits, mut now) = (CircuitBreaker::new(false), Instant::now());
        let mut waits = Vec::new();
        for _ in 0..4 {
            circuits.trip(id(1), now);
            let next = circuits.next().unwrap();
            waits.push((next - now).as_millis());
            assert_eq!(circuits.due(next).len(), 1);
            circuits.restore(&id(1), next);
            now = next + Duration::from_millis(1);
        }
        assert_eq!(waits, [100, 200, 400, 800]);
        circuits.trip(id(1), now + TRUST);
        let first_probe = now + TRUST + Duration::from_millis(100);
        assert_eq!(circuits.next(), Some(first_probe), "it is trusted again");
    }
}
