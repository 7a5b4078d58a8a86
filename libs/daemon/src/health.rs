//! Whether a process should be sent work, and whether it still does any.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::{runtime::Handle, sync::watch, time::Instant};

pub use crate::liveness::Hang;
use crate::liveness::{HangDetector, WorkerProgress};

/// The readiness of a process, and its liveness. Clones share it. Readiness goes one way: starting, ready, draining.
#[derive(Debug, Clone, Default)]
pub struct Health {
    readiness: Arc<watch::Sender<Readiness>>,
    liveness: Arc<Mutex<HangDetector>>,
}

/// Readiness as operators see it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Readiness {
    /// Not yet.
    #[default]
    Starting,
    /// Yes.
    Ready,
    /// No more.
    Draining,
}

/// Work that the process needs, as long as it goes on.
struct Needed {
    part: &'static str,
    health: Health,
}

impl Health {
    /// Starting.
    pub fn new() -> Self {
        Self::default()
    }

    /// From now on work is welcome, unless the process is draining already.
    pub fn ready(&self) {
        self.pass_to(Readiness::Ready);
    }

    /// From now on it is not.
    pub fn draining(&self) {
        self.pass_to(Readiness::Draining);
    }

    fn pass_to(&self, next: Readiness) {
        self.readiness.send_if_modified(|now| {
            let is_later = *now < next;
            *now = next.max(*now);
            is_later
        });
    }

    /// How it stands.
    pub fn readiness(&self) -> Readiness {
        *self.readiness.borrow()
    }

    /// Waits until the start is over, one way or the other.
    pub async fn started(&self) -> Readiness {
        let mut readiness = self.readiness.subscribe();
        let started = readiness.wait_for(|now| *now != Readiness::Starting).await;
        *started.expect("the sender is here")
    }

    /// Does work without which the process is of no use: it hangs if that ends before it drains.
    pub fn needs<W: Future>(
        &self,
        part: &'static str,
        work: W,
    ) -> impl Future<Output = W::Output> + use<W> {
        let needed = Needed { part, health: self.clone() };
        let work = Box::pin(work);
        async move {
            let _needed = needed;
            work.await
        }
    }

    /// Why only a new start helps, if that is so. Threads that hang are found by whoever asks again and again.
    ///
    /// # Panics
    /// Outside the runtime whose threads it looks at.
    pub fn hang(&self) -> Option<Hang> {
        let runtime = Handle::current().metrics();
        self.liveness.lock().detect_hang(Instant::now(), WorkerProgress::sample_workers(&runtime))
    }
}

impl Drop for Needed {
    fn drop(&mut self) {
        if self.health.readiness() != Readiness::Draining {
            self.health.liveness.lock().stopped_component.get_or_insert(self.part);
        }
    }
}

impl Readiness {
    /// The word for it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Draining => "draining",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[test]
    fn clones_share_readiness() {
        let (health, seen) = (Health::new(), Health::new());
        let handle = health.clone();
        assert_eq!(handle.readiness(), Readiness::Starting);
        health.ready();
        assert_eq!(handle.readiness(), Readiness::Ready);
        assert_eq!(seen.readiness(), Readiness::Starting);
    }

    #[test]
    fn a_start_that_ends_late_does_not_undo_draining() {
        let health = Health::new();
        health.draining();
        health.ready();
        assert_eq!(health.readiness(), Readiness::Draining);
    }

    #[tokio::test]
    async fn required_task_may_exit_only_during_a_drain() {
        let health = Health::new();
        let (port, log) = (health.needs("the port", ready(7)), health.needs("the log", ready(8)));
        assert_eq!((health.hang(), port.await), (None, 7));
        assert_eq!(health.hang(), Some(Hang::Part("the port")));
        assert_eq!((log.await, health.hang()), (8, Some(Hang::Part("the port"))));
        let health = Health::new();
        let port = health.needs("the port", ready(7));
        health.draining();
        assert_eq!((port.await, health.hang()), (7, None));
    }
}
