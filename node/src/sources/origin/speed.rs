//! Measured latency and transfer rate of an origin, and the request sizes that follow from them.

use std::time::Duration;

/// The expected performance of one request to an origin.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Speed {
    /// Time to the head of a small response that the origin has not cached.
    pub(crate) latency: Duration,
    /// Bytes per second on one connection.
    pub(crate) rate: f64,
    /// Whether the head of a large response arrives as soon as that of a small one. An aggregator that reads the
    /// whole response first does not stream.
    pub(crate) streams: bool,
}

/// Moving averages of an origin's responses.
#[derive(Debug, Default)]
pub(super) struct SpeedMeter {
    estimate: Option<Speed>,
    consecutive_hits: u32,
}

/// Time to a head that separates cache hits from cold reads. Headers cannot, because many caches do not mark their hits.
const MIN_COLD_LATENCY: Duration = Duration::from_secs(1);

/// Consecutive hits after which the origin itself is assumed to have become fast.
const MAX_IGNORED_HITS: u32 = 64;

/// Time that an aggregator waits for a silent storage node before it decodes a whole quilt.
const SILENT_NODE_DELAY: Duration = Duration::from_secs(10);

/// Bounds of the length of a range request. The minimum limits the number of requests per blob, each of which costs
/// the aggregator a metadata lookup.
pub(crate) const MIN_RUN_BYTES: u64 = 2 << 20;
pub(crate) const MAX_RUN_BYTES: u64 = 8 << 20;

/// Bounds of the concurrent requests of one download to one origin.
const MIN_CONNECTIONS: u64 = 3;
const MAX_CONNECTIONS: u64 = 8;

/// Bytes per rate sample. The head of a response up to this size is a latency sample.
pub(super) const SAMPLE_BYTES: u64 = 512 << 10;

impl Speed {
    /// A cold read through a mainnet aggregator, which is assumed until an origin has been measured.
    pub(crate) const ASSUMED: Self =
        Self { latency: Duration::from_millis(2_300), rate: 4_194_304.0, streams: false };

    /// Returns the time that one connection needs for `bytes`, excluding latency.
    pub(crate) fn transfer_time(self, bytes: u64) -> Duration {
        Duration::from_secs_f64(bytes as f64 / self.rate.max(1.0))
    }

    /// Returns the bytes that one connection transfers during one latency: the bandwidth-delay product.
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    pub(crate) fn bytes_per_round_trip(self) -> u64 {
        (self.rate * self.latency.as_secs_f64()) as u64
    }

    /// Returns the bytes to keep in flight on one connection.
    pub(crate) fn run_bytes(self) -> u64 {
        (self.bytes_per_round_trip() / 2).clamp(MIN_RUN_BYTES, MAX_RUN_BYTES)
    }

    /// Returns the number of concurrent requests that keeps the origin busy for one download.
    ///
    /// A low rate can be the result of our own requests sharing the origin's bandwidth. It therefore adds connections,
    /// and does not reduce the bytes in flight.
    pub(crate) fn connections(self) -> u64 {
        let unshared = Self { rate: self.rate.max(Self::ASSUMED.rate), ..self };
        let window = unshared.bytes_per_round_trip().saturating_mul(5) / 2;
        window.div_ceil(self.run_bytes()).clamp(MIN_CONNECTIONS, MAX_CONNECTIONS)
    }

    /// Returns the bytes that one download keeps in flight at the origin.
    pub(crate) fn window_bytes(self) -> u64 {
        self.connections() * self.run_bytes()
    }
}

impl SpeedMeter {
    /// Returns the estimate, or `None` before the first response.
    pub(super) fn speed(&self) -> Option<Speed> {
        self.estimate
    }

    /// Records the head of a response of `length` bytes. Returns the part of `elapsed` that the origin spent reading the
    /// body, which belongs to the first rate sample.
    pub(super) fn record_head(&mut self, length: u64, elapsed: Duration) -> Duration {
        if length < MIN_RUN_BYTES && elapsed >= SILENT_NODE_DELAY {
            return Duration::ZERO;
        }
        let is_small = length <= SAMPLE_BYTES;
        let latency = if is_small { elapsed } else { elapsed.min(Speed::ASSUMED.latency) };
        let speed = self.estimate.get_or_insert(Speed { latency, ..Speed::ASSUMED });
        let is_hit = is_hit_beside(elapsed, speed.latency);
        self.consecutive_hits = if is_hit { self.consecutive_hits.saturating_add(1) } else { 0 };
        if is_hit && self.consecutive_hits <= MAX_IGNORED_HITS {
            return Duration::ZERO;
        }
        let sample = if is_small || elapsed < speed.latency {
            elapsed
        } else {
            // Reading the body cannot explain this part of the wait. Reading for other requests can, hence the limit.
            let unexplained = elapsed.saturating_sub(Speed::ASSUMED.transfer_time(length));
            unexplained.min(Speed::ASSUMED.latency).max(speed.latency)
        };
        speed.latency = match is_hit_beside(speed.latency, sample) {
            // The estimate came from hits, so it is replaced.
            true => sample.min(Speed::ASSUMED.latency),
            false => (speed.latency * 3 + sample) / 4,
        };
        let reading = elapsed.saturating_sub(speed.latency);
        if length >= MIN_RUN_BYTES {
            speed.streams = reading < Speed::ASSUMED.transfer_time(length) / 4;
        }
        reading
    }

    /// Records that `bytes` of a body arrived in `elapsed`.
    pub(super) fn record_transfer(&mut self, bytes: u64, elapsed: Duration) {
        if let Some(speed) = &mut self.estimate {
            // Averaging times instead of rates keeps one burst from hiding a long wait.
            let seconds_per_byte = (7.0 / speed.rate + elapsed.as_secs_f64() / bytes as f64) / 8.0;
            speed.rate = 1.0 / seconds_per_byte.max(1e-10);
        }
    }
}

/// Returns whether `fast` is the latency of a cache hit and `slow` that of a cold read.
fn is_hit_beside(fast: Duration, slow: Duration) -> bool {
    fast < MIN_COLD_LATENCY && slow >= MIN_COLD_LATENCY && fast * 4 < slow
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;
    const MIB: u64 = 1 << 20;

    #[test]
    fn runs_and_connections_follow_latency_and_rate() {
        let plan = |latency, mib_s: f64| {
            let speed = Speed { latency: MS(latency), rate: mib_s * 1_048_576.0, streams: true };
            (speed.run_bytes() / MIB, speed.connections())
        };
        assert_eq!(plan(2_000, 4.0), (4, 5));
        assert_eq!(plan(2_000, 0.5), (2, 8), "slow connections: more and shorter runs");
        assert_eq!(plan(2_000, 100.0), (8, 8));
        assert_eq!(plan(5, 100.0), (2, 3), "a nearby origin needs few connections");
    }

    #[test]
    fn a_late_head_of_a_large_response_is_reading_time_and_not_latency() {
        let mut meter = SpeedMeter::default();
        assert_eq!(meter.record_head(1_000, MS(200)), Duration::ZERO);
        assert_eq!(meter.record_head(8 * MIB, MS(2_200)), MS(2_000));
        let speed = meter.speed().unwrap();
        assert_eq!((speed.latency, speed.streams), (MS(200), false));
        meter.record_head(8 * MIB, MS(210));
        assert!(meter.speed().unwrap().streams);
    }

    /// Returns the estimated latency after heads with these lengths and milliseconds.
    fn latency_after(heads: &[(u64, u64)]) -> Duration {
        let mut meter = SpeedMeter::default();
        for (length, ms) in heads {
            meter.record_head(*length, MS(*ms));
        }
        meter.speed().unwrap().latency
    }

    #[test]
    fn cache_hits_and_waits_for_silent_nodes_do_not_change_the_cold_latency() {
        let heads = [(1_000, 2_300), (1_000, 20), (4 * MIB, 20), (1_000, 12_300)];
        assert_eq!(latency_after(&heads), MS(2_300));
    }

    #[test]
    fn one_cold_response_replaces_an_estimate_from_cache_hits() {
        assert_eq!(latency_after(&[(1_000, 20), (1_000, 2_300)]), MS(2_300));
        assert_eq!(latency_after(&[(1_000, 20), (2 * MIB, 2_300)]), MS(1_800));
    }

    #[test]
    fn an_origin_that_stays_fast_is_eventually_measured_as_fast() {
        let mut heads = vec![(1_000, 2_300)];
        heads.resize(100, (1_000, 20));
        assert!(latency_after(&heads) < MS(25));
    }

    #[test]
    fn the_rate_converges_on_the_measured_one() {
        let mut meter = SpeedMeter::default();
        meter.record_head(0, MS(10));
        (0..60).for_each(|_| meter.record_transfer(MIB, MS(1_000)));
        assert_eq!((meter.speed().unwrap().rate / 1_048_576.0).round(), 1.0);
    }
}
