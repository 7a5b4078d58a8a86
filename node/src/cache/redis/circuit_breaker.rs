//! The circuit breaker before the region's Redis: which parts are asked, and which are left alone until they heal.
//!
//! Pure: whoever asks Redis says what came of it. A circuit is a sixteenth of a cluster's slots, so
//! that a master that fails takes its own slots out and no others; one server is one circuit. Silence
//! that lasts for a second deadline trips its circuit: nobody else pays for it. One late answer trips
//! none, for a busy machine has those. It passes again once a probe, which no viewer waits for, was answered.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_types::BlobId;

use super::record::Place;

/// Circuits of a cluster.
const CLUSTER_CIRCUITS: usize = 16;

/// From the first failed probe to the next; doubled by each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// The longest pause between two probes.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// How long a circuit must pass before it is trusted as before.
const TRUST: Duration = Duration::from_secs(10);

/// How long after so many probes the next one is due.
fn pause(probes: u32) -> Duration {
    FIRST_PAUSE.saturating_mul(1 << probes.min(8)).min(LONGEST_PAUSE)
}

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

#[derive(Debug, Clone, Copy)]
enum Circuit {
    Passing {
        /// When it was restored, and how many probes that had taken.
        restored: Option<(Instant, u32)>,
        /// Since when no answer has come in time.
        late: Option<Instant>,
    },
    Tripped {
        /// A blob that was not answered for; probes ask for it.
        id: BlobId,
        probes: u32,
        next: Instant,
    },
}

impl CircuitBreaker {
    /// All pass: one, or those of a cluster.
    pub(super) fn new(cluster: bool) -> Self {
        Self {
            circuits: vec![
                Circuit::Passing { restored: None, late: None };
                if cluster { CLUSTER_CIRCUITS } else { 1 }
            ],
        }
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
        matches!(self.circuits[self.of(id)], Circuit::Passing { .. })
    }

    /// Whether none is tripped.
    pub(super) fn all_passing(&self) -> bool {
        self.circuits.iter().all(|circuit| matches!(circuit, Circuit::Passing { .. }))
    }

    /// Whether all are.
    pub(super) fn all_tripped(&self) -> bool {
        self.circuits.iter().all(|circuit| matches!(circuit, Circuit::Tripped { .. }))
    }

    /// The share of circuits that pass, 0 to 1.
    pub(super) fn share_passing(&self) -> f64 {
        let restore = self
            .circuits
            .iter()
            .filter(|circuit| matches!(circuit, Circuit::Passing { .. }))
            .count();
        let of = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        of(restore) / of(self.circuits.len())
    }

    /// An answer about `id` came in time.
    pub(super) fn answered(&mut self, id: &BlobId) {
        let circuit = self.of(id);
        if let Circuit::Passing { late, .. } = &mut self.circuits[circuit] {
            *late = None;
        }
    }

    /// One did not, after `patience`. Whether it was so for as long before: those asked at the same time are late together.
    pub(super) fn is_silent(&mut self, id: &BlobId, patience: Duration, now: Instant) -> bool {
        let circuit = self.of(id);
        match &mut self.circuits[circuit] {
            Circuit::Passing { late, .. } => now - *late.get_or_insert(now) >= patience,
            Circuit::Tripped { .. } => true,
        }
    }

    /// An operation for `id` was not answered; `true` if its circuit passed until now. One that was
    /// restored a moment ago is probed as rarely as before: it answers probes, but not more.
    pub(super) fn trip(&mut self, id: BlobId, now: Instant) -> bool {
        let circuit = self.of(&id);
        let Circuit::Passing { restored, .. } = self.circuits[circuit] else { return false };
        let probes = match restored {
            Some((since, probes)) if now < since + TRUST => probes,
            _ => 0,
        };
        self.circuits[circuit] = Circuit::Tripped { id, probes, next: now + pause(probes) };
        true
    }

    /// Probes that are due: blobs to ask for. Each is put off until the next.
    pub(super) fn due(&mut self, now: Instant) -> Vec<BlobId> {
        let mut due = Vec::new();
        for circuit in &mut self.circuits {
            if let Circuit::Tripped { id, probes, next } = circuit
                && *next <= now
            {
                due.push(*id);
                *probes = probes.saturating_add(1);
                *next = now + pause(*probes);
            }
        }
        due
    }

    /// A probe for this blob was answered.
    pub(super) fn restore(&mut self, id: &BlobId, now: Instant) {
        let circuit = self.of(id);
        if let Circuit::Tripped { probes, .. } = self.circuits[circuit] {
            self.circuits[circuit] = Circuit::Passing { restored: Some((now, probes)), late: None };
        }
    }

    /// When the next probe is due.
    pub(super) fn next(&self) -> Option<Instant> {
        let tripped = self.circuits.iter().filter_map(|circuit| match circuit {
            Circuit::Passing { .. } => None,
            Circuit::Tripped { next, .. } => Some(*next),
        });
        tripped.min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u8) -> BlobId {
        BlobId::from_bytes([n; 32])
    }

    #[test]
    fn slots_are_those_of_a_cluster() {
        // `CLUSTER KEYSLOT` of the record keys of these blobs, as redis-server 7.0 counts.
        for (n, expected) in [(0, 5_699), (1, 8_424), (255, 5_066)] {
            assert_eq!(slot(&id(n)), expected, "blob {n}");
        }
    }

    #[test]
    fn one_server_is_one_lane() {
        let circuits = CircuitBreaker::new(false);
        assert!((0..=255).all(|n| circuits.of(&id(n)) == 0));
    }

    #[tokio::test(start_paused = true)]
    async fn silence_lasts_once_a_second_round_is_late() {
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
    async fn a_silence_closes_its_lane_and_no_other() {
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
            waits.push((next - now).as_millis());
            now = next;
        }
        assert_eq!(waits, [100, 200, 400, 800, 1_600, 2_000, 2_000]);
        circuits.restore(&id(1), now);
        assert!(circuits.is_passing(&id(1)) && circuits.next().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_lane_that_answers_nothing_but_probes_is_probed_ever_more_rarely() {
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
        assert_eq!(circuits.next(), Some(now + TRUST + FIRST_PAUSE), "it is trusted again");
    }
}
