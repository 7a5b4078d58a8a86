//! Adapts the data that is queued ahead of an urgent response to the speed of the link.
//!
//! That data is one round of the scheduler, and the kernel's unsent bytes. On a slow link, both must be small. On a fast
//! one, small amounts would cost wake-ups and leave the link idle.

use std::time::Duration;

use tokio::time::Instant;

use crate::streams::scheduler::MIN_TURN;

const INITIAL_ROUND: usize = 64 << 10;
const MAX_ROUND: usize = 512 << 10;

/// A round doubles if the link carries it in less than this time.
const SHORT_ROUND: Duration = Duration::from_millis(10);

/// A round shrinks if the socket stays full for longer than this.
const LONG_ROUND: Duration = Duration::from_millis(40);

/// Rounds per measurement of the rate. They exceed what the kernel accepts without sending it.
const SAMPLE_ROUNDS: u8 = 8;

/// The size of a round on one connection.
#[derive(Debug)]
pub(super) struct Pace {
    round_bytes: usize,
    full_since: Option<Instant>,
    sample_started: Instant,
    written_before_sample: u64,
}

impl Pace {
    pub(super) fn new() -> Self {
        Self {
            round_bytes: INITIAL_ROUND,
            full_since: None,
            sample_started: Instant::now(),
            written_before_sample: 0,
        }
    }

    /// Returns the budget of the next round.
    pub(super) fn round_bytes(&self) -> usize {
        self.round_bytes
    }

    /// Returns how many unsent bytes the kernel may hold.
    pub(super) fn unsent_limit(&self) -> u32 {
        u32::try_from((self.round_bytes / 4).max(MIN_TURN)).unwrap_or(u32::MAX)
    }

    /// Records that the socket did not accept all data.
    pub(super) fn record_full(&mut self) {
        self.full_since.get_or_insert_with(Instant::now);
    }

    /// Records that the socket has accepted all data, which is `written` bytes since the connection opened.
    pub(super) fn record_drained(&mut self, written: u64) {
        let sample_bytes = self.round_bytes as u64 * u64::from(SAMPLE_ROUNDS);
        if self.full_since.take().is_some_and(|since| since.elapsed() > LONG_ROUND) {
            self.round_bytes = (self.round_bytes / 4).max(MIN_TURN);
        } else if written - self.written_before_sample < sample_bytes {
            return;
        } else if self.sample_started.elapsed() < SHORT_ROUND * u32::from(SAMPLE_ROUNDS) {
            self.round_bytes = (self.round_bytes * 2).min(MAX_ROUND);
        }
        self.sample_started = Instant::now();
        self.written_before_sample = written;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    /// Sends 200 rounds over a link with the given rate.
    async fn send(pace: &mut Pace, written: &mut u64, megabits: u64) {
        for _ in 0..200 {
            let bytes = pace.round_bytes() as u64;
            pace.record_full();
            advance(Duration::from_micros(bytes * 8 / megabits)).await;
            *written += bytes;
            pace.record_drained(*written);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_round_follows_the_speed_of_the_link() {
        let mut pace = Pace::new();
        let mut written = 0;
        for (megabits, round_kib, unsent_kib) in
            [(5, 16, 16), (100, 128, 32), (1_000, 512, 128), (2, 16, 16)]
        {
            send(&mut pace, &mut written, megabits).await;
            assert_eq!(pace.round_bytes() >> 10, round_kib, "{megabits} Mbit/s");
            assert_eq!(pace.unsent_limit() >> 10, unsent_kib, "{megabits} Mbit/s");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn occasional_responses_that_never_fill_the_socket_do_not_grow_a_round() {
        let mut pace = Pace::new();
        for response in 1..1_000 {
            advance(Duration::from_millis(100)).await;
            pace.record_drained(response * 20_000);
        }
        assert_eq!(pace.round_bytes(), INITIAL_ROUND);
    }
}
