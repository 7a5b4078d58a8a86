//! Connection timeouts. One periodic check replaces per-request timers.

use std::time::Duration;

use tokio::time::Instant;

use crate::{
    limits::Limits,
    progress::{Phase, Progress},
};

/// The result of a timeout check.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Keep the connection open.
    Continue,
    /// Close the connection gracefully.
    Close,
    /// Reset the connection, because it has stalled.
    Reset,
}

/// The timeout state of an HTTP/1.1 connection.
#[derive(Debug)]
pub(crate) struct Timeouts {
    last_step: u32,
    since: Instant,
    send_rate: SendRate,
}

/// Enforces the minimum send rate while data is waiting for the client.
#[derive(Debug, Default)]
pub(crate) struct SendRate {
    /// The start of the measurement window, and the bytes sent before it.
    window_start: Option<(Instant, u64)>,
}

impl Timeouts {
    pub(crate) fn new(now: Instant) -> Self {
        Self { last_step: 0, since: now, send_rate: SendRate::default() }
    }

    /// Returns the interval between checks. No timeout is overrun by more than a quarter.
    pub(crate) fn interval(limits: &Limits) -> Duration {
        let minimum = [
            limits.first_byte_timeout,
            limits.head_timeout,
            limits.idle_timeout,
            limits.send_timeout,
        ]
        .into_iter()
        .min()
        .expect("the list is not empty");
        (minimum / 4).clamp(Duration::from_millis(20), Duration::from_secs(5))
    }

    /// Checks the timeout of the current phase.
    pub(crate) fn check(&mut self, progress: &Progress, limits: &Limits, now: Instant) -> Action {
        let step = progress.step();
        let phase = Progress::phase(step);
        if step != self.last_step {
            self.last_step = step;
            self.since = now;
            self.send_rate = SendRate::default();
        }
        let elapsed = now - self.since;
        match phase {
            Phase::Connected if elapsed >= limits.first_byte_timeout => Action::Reset,
            Phase::Head if elapsed >= limits.head_timeout => Action::Reset,
            // Buffered data can still be waiting after the body has ended.
            Phase::Responding | Phase::Idle if progress.is_write_blocked() => {
                self.send_rate.check(progress, limits, now)
            }
            Phase::Idle if elapsed >= limits.idle_timeout => Action::Close,
            _ => {
                self.send_rate = SendRate::default();
                Action::Continue
            }
        }
    }
}

impl SendRate {
    /// Checks the rate at the end of each window.
    pub(crate) fn check(&mut self, progress: &Progress, limits: &Limits, now: Instant) -> Action {
        let written = progress.written();
        let (since, before) = *self.window_start.get_or_insert((now, written));
        let window = now - since;
        if window < limits.send_timeout {
            return Action::Continue;
        }
        self.window_start = Some((now, written));
        let minimum = u128::from(limits.min_send_rate) * window.as_millis() / 1_000;
        if u128::from(written - before) < minimum.max(1) { Action::Reset } else { Action::Continue }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start() -> (Progress, Timeouts, Limits, Instant) {
        let now = Instant::now();
        (Progress::default(), Timeouts::new(now), Limits::default(), now)
    }

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn silent_connection_times_out() {
        let (progress, mut timeouts, limits, now) = start();
        assert_eq!(timeouts.check(&progress, &limits, now + 9 * SECOND), Action::Continue);
        assert_eq!(timeouts.check(&progress, &limits, now + 10 * SECOND), Action::Reset);
    }

    #[tokio::test(start_paused = true)]
    async fn trickled_request_headers_still_time_out() {
        let (progress, mut timeouts, limits, now) = start();
        let mut found = Action::Continue;
        for second in 0..=10 {
            progress.record_read();
            found = timeouts.check(&progress, &limits, now + second * SECOND);
        }
        assert_eq!(found, Action::Reset);
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_is_closed_and_a_busy_one_kept() {
        let (progress, mut timeouts, limits, now) = start();
        for second in 0..600 {
            progress.enter(Phase::Responding);
            progress.enter(Phase::Idle);
            assert_eq!(timeouts.check(&progress, &limits, now + second * SECOND), Action::Continue);
        }
        assert_eq!(timeouts.check(&progress, &limits, now + 674 * SECOND), Action::Close);
    }

    #[tokio::test(start_paused = true)]
    async fn client_below_the_minimum_rate_is_disconnected_and_a_slow_one_is_not() {
        for (rate, expected) in [(10, Action::Reset), (20_000, Action::Continue)] {
            let (progress, mut timeouts, limits, now) = start();
            progress.enter(Phase::Responding);
            progress.set_write_blocked();
            let mut worst = Action::Continue;
            for second in 0..120 {
                progress.record_write(rate);
                if timeouts.check(&progress, &limits, now + second * SECOND) == Action::Reset {
                    worst = Action::Reset;
                }
            }
            assert_eq!(worst, expected, "{rate} bytes per second");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_for_an_origin_is_not_the_clients_fault() {
        let (progress, mut timeouts, limits, now) = start();
        progress.enter(Phase::Responding);
        assert_eq!(timeouts.check(&progress, &limits, now + 300 * SECOND), Action::Continue);
    }
}
