//! Computation of a file's identity while its bytes arrive.
//!
//! A background task reads the spool up to the reported offset. Nothing waits for it before the last byte, and it is
//! optional: if it gives up or gets no disk space, everything is computed at the end.

use std::time::Duration;

use tokio::{sync::watch, task::JoinHandle, time::timeout};

use super::{HELD, Identifier, progress::Progress};
use crate::{lifecycle::Lifecycle, spool::Spool};

/// Idle time after which the task gives up and releases its disk space.
const SILENCE: Duration = Duration::from_secs(60);

/// Handle to the task that hashes an arriving file. Drop it if any bytes already reported to it are replaced.
#[derive(Debug)]
pub(in crate::intake) struct Following {
    arrived: watch::Sender<Arrived>,
    task: JoinHandle<Option<Progress>>,
}

/// Progress of an arriving file.
#[derive(Debug, Clone, Copy)]
pub(in crate::intake) struct Arrived {
    /// Bytes written to the spool.
    pub(in crate::intake) there: u64,
    /// Total length, if known.
    pub(in crate::intake) length: Option<u64>,
    /// Maximum allowed length.
    pub(in crate::intake) largest: u64,
}

impl Identifier {
    /// Starts hashing the spooled file `name` if it is large and disk space is available now.
    pub(in crate::intake) fn follow(
        &self,
        spool: &Spool,
        name: &str,
        arrived: Arrived,
        lifecycle: &Lifecycle,
    ) -> Option<Following> {
        let Arrived { there, length, largest } = arrived;
        if there == 0 || length.unwrap_or(there) <= HELD {
            return None;
        }
        let disk = self.disk_ahead.try_take(length.unwrap_or(largest))?;
        let (arrived, told) = watch::channel(arrived);
        let (identifier, spool, name) = (self.clone(), spool.clone(), name.to_owned());
        let following = async move {
            let progress = Progress::begin(&spool, &name, identifier.encoding, disk).await.ok()?;
            identifier.keep_up(progress, told).await
        };
        let leaving = lifecycle.leaving.clone();
        let task = async move { leaving.run_until_cancelled(following).await.flatten() };
        Some(Following { arrived, task: lifecycle.tasks.spawn(Box::pin(task)) })
    }

    /// Hashes new bytes until the sender is dropped. Errors are ignored here, because they recur and are reported at
    /// the end.
    async fn keep_up(
        &self,
        mut progress: Progress,
        mut told: watch::Receiver<Arrived>,
    ) -> Option<Progress> {
        loop {
            let at = progress.at();
            let more = timeout(SILENCE, told.wait_for(|arrived| arrived.there > at)).await.ok()?;
            let Ok(Arrived { there, length, .. }) = more.map(|arrived| *arrived) else {
                return Some(progress);
            };
            let _thread = self.thread(length.unwrap_or(0)).await;
            if told.has_changed().is_err() {
                // The upload is complete; all threads together finish the rest faster.
                return Some(progress);
            }
            progress = progress.advance(there, length).await.ok()?;
        }
    }
}

impl Following {
    /// Notifies the task that more bytes have arrived.
    pub(in crate::intake) fn tell(&self, arrived: Arrived) {
        self.arrived.send_replace(arrived);
    }

    /// Returns the number of bytes reported to the task.
    pub(in crate::intake) fn there(&self) -> u64 {
        self.arrived.borrow().there
    }

    /// Returns whether the task has given up.
    pub(in crate::intake) fn is_over(&self) -> bool {
        self.task.is_finished()
    }

    /// Stops the task after its current step and returns its progress.
    pub(super) async fn end(self) -> Option<Progress> {
        drop(self.arrived);
        self.task.await.ok().flatten()
    }
}
