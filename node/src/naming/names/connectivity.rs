//! Whether a control plane is connected, and the wait of failed lookups for one that restarts.

use std::time::Duration;

use tokio::{
    sync::{Semaphore, watch},
    time::{Instant, sleep, timeout},
};

/// Maximum number of waiting requests. Further ones fail immediately.
const MAX_WAITING_REQUESTS: usize = 2_048;

/// Pause after a lookup failed although a session is open.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// The state of the edge's control plane sessions.
#[derive(Debug)]
pub(crate) struct Connectivity {
    state: watch::Sender<State>,
    /// The value of `control.restart_wait`.
    restart_wait: Duration,
    waiting: Semaphore,
}

#[derive(Debug, Default)]
struct State {
    sessions: usize,
    /// The last time that the only open session ended.
    lost_at: Option<Instant>,
}

/// A guard that exists while one session is open.
#[derive(Debug)]
pub(crate) struct SessionGuard<'a>(&'a Connectivity);

impl Connectivity {
    pub(crate) fn new(restart_wait: Duration) -> Self {
        Self {
            state: watch::Sender::default(),
            restart_wait,
            waiting: Semaphore::new(MAX_WAITING_REQUESTS),
        }
    }

    pub(crate) fn track_session(&self) -> SessionGuard<'_> {
        self.state.send_modify(|state| state.sessions += 1);
        SessionGuard(self)
    }

    pub(super) fn has_session(&self) -> bool {
        self.state.borrow().sessions > 0
    }

    /// Waits for a control plane that was lost recently. Returns whether a request that started at `began` should repeat
    /// its failed lookup.
    pub(crate) async fn wait_for_restart(&self, began: Instant) -> bool {
        if self.restart_wait.is_zero() {
            return false;
        }
        let Ok(_permit) = self.waiting.try_acquire() else { return false };
        // A call can fail just before its session does. After a restart, the waiting requests can overflow the lookup queue.
        if self.has_session() {
            sleep(RETRY_DELAY).await;
        }
        let lost_at = self.state.borrow().lost_at;
        let Some(lost_at) = lost_at else { return false };
        // A control plane that keeps restarting must not extend one request's wait.
        let remaining = self.restart_wait.saturating_sub(lost_at.min(began).elapsed());
        !remaining.is_zero() && timeout(remaining, self.wait_for_session()).await.is_ok()
    }

    async fn wait_for_session(&self) {
        let mut state = self.state.subscribe();
        drop(state.wait_for(|state| state.sessions > 0).await);
    }
}

impl Drop for SessionGuard<'_> {
    fn drop(&mut self) {
        self.0.state.send_modify(|state| {
            state.sessions -= 1;
            if state.sessions == 0 {
                state.lost_at = Some(Instant::now());
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(30);

    /// Returns the result of a new request's wait, and its duration in whole seconds.
    async fn wait(connectivity: &Connectivity) -> (bool, u64) {
        let began = Instant::now();
        (connectivity.wait_for_restart(began).await, began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn a_lookup_that_fails_just_before_its_session_waits_for_the_next_one() {
        let connectivity = Connectivity::new(LIMIT);
        let session = connectivity.track_session();
        let restart = async {
            sleep(RETRY_DELAY / 2).await;
            drop(session);
            sleep(Duration::from_secs(25)).await;
            connectivity.track_session()
        };
        let (result, _session) = tokio::join!(wait(&connectivity), restart);
        assert_eq!(result, (true, 25));
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_counts_from_the_loss_of_the_last_session() {
        let connectivity = Connectivity::new(LIMIT);
        let began = Instant::now();
        assert_eq!(wait(&connectivity).await, (false, 0), "there has never been a session");
        let last = connectivity.track_session();
        drop(connectivity.track_session());
        assert_eq!(wait(&connectivity).await, (false, 0), "another control plane is connected");

        drop(last);
        sleep(Duration::from_millis(19_500)).await;
        assert_eq!(wait(&connectivity).await, (false, 10));
        assert_eq!(wait(&connectivity).await, (false, 0), "a long outage fails fast");

        drop(connectivity.track_session());
        let _session = connectivity.track_session();
        assert!(!connectivity.wait_for_restart(began).await, "the request is too old");
    }
}
