//! An identity that is computed while the bytes arrive.
//!
//! A task reads what the spool has got, as far as it is told. Nobody waits for it before the last byte, and nobody needs
//! it: where it gives up, or there was no room for it, all is computed at the end.

use std::time::Duration;

use tokio::{sync::watch, task::JoinHandle, time::timeout};

use super::{HELD, Identifier, progress::Progress};
use crate::{lifecycle::Lifecycle, spool::Spool};

/// How long nothing may come before its room is another's.
const SILENCE: Duration = Duration::from_secs(60);

/// Follows the bytes of one file. It is right only as long as none that it was told of is replaced: else drop it.
#[derive(Debug)]
pub(in crate::intake) struct Following {
    arrived: watch::Sender<Arrived>,
    task: JoinHandle<Option<Progress>>,
}

/// How a file stands that arrives.
#[derive(Debug, Clone, Copy)]
pub(in crate::intake) struct Arrived {
    /// Bytes that the spool has.
    pub(in crate::intake) there: u64,
    /// Of the whole, if that is known.
    pub(in crate::intake) length: Option<u64>,
    /// The most that it may have.
    pub(in crate::intake) largest: u64,
}

impl Identifier {
    /// Begins to follow what is kept under this name, if it is large, and there is room for that now.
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

    /// Until nobody tells it more. What fails here fails again at the end, where somebody hears of it.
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
                // The rest is done sooner by all threads.
                return Some(progress);
            }
            progress = progress.advance(there, length).await.ok()?;
        }
    }
}

impl Following {
    /// Tells it that more is there.
    pub(in crate::intake) fn tell(&self, arrived: Arrived) {
        self.arrived.send_replace(arrived);
    }

    /// Bytes that it was told of.
    pub(in crate::intake) fn there(&self) -> u64 {
        self.arrived.borrow().there
    }

    /// Whether it has given up.
    pub(in crate::intake) fn is_over(&self) -> bool {
        self.task.is_finished()
    }

    /// How far it has come, once the step is taken that it is at.
    pub(super) async fn end(self) -> Option<Progress> {
        drop(self.arrived);
        self.task.await.ok().flatten()
    }
}
