//! Reading what others wrote, and what became of a write that failed.

use std::{sync::atomic::Ordering::SeqCst, time::Duration};

use tokio::time::{Instant, timeout};
use wcdn_gossip::frame::Frame;
use wcdn_proto::{Change, Position, pb::edge::v1::OriginPool};
use wcdn_store::{
    StoreError,
    log::{
        follow::{Following, Part},
        model::CommittedChange,
        state::Gap,
    },
};

use super::{
    Commit,
    writer::{Subscribers, Writer},
};

/// How long the whole store may take to be read.
const FOLD: Duration = Duration::from_secs(60);

/// A store that could not be read is left alone for so long.
const QUIET: Duration = Duration::from_secs(1);

impl Writer {
    /// A write that failed may have been done all the same: what the store says is true.
    pub(super) async fn be_sure(&mut self) -> Result<(), StoreError> {
        if !self.is_unsure {
            return Ok(());
        }
        if self.quiet_until.is_some_and(|until| Instant::now() < until) {
            return Err(StoreError::Overdue);
        }
        self.catch_up().await
    }

    /// Takes in everything that the store has.
    pub(super) async fn catch_up(&mut self) -> Result<(), StoreError> {
        match self.read_on().await {
            Ok(()) => {
                if self.quiet_until.take().is_some() {
                    tracing::warn!("the database is available again");
                }
                self.is_unsure = false;
                self.subscribers.metrics.store_up.set(1);
                Ok(())
            }
            Err(error) => {
                // Told once, and not each second.
                if self.quiet_until.is_none() {
                    tracing::error!(
                        error = &error as &dyn std::error::Error,
                        "cannot read the event log"
                    );
                }
                self.is_unsure = true;
                self.subscribers.metrics.store_up.set(0);
                self.store.look_for_primary().await;
                self.quiet_until = Some(Instant::now() + QUIET);
                Err(error)
            }
        }
    }

    async fn read_on(&mut self) -> Result<(), StoreError> {
        loop {
            let known = self.subscribers.position();
            match self.store.in_time(self.store.after(known)).await {
                Ok(Following::Nothing) => return Ok(()),
                Ok(Following::More(part)) => self.take(*part, None)?,
                Ok(Following::Anew) => return self.fold().await,
                Err(StoreError::Replaced) => {
                    if self.store.in_time(self.store.accept_failover(known)).await? {
                        continue;
                    }
                    let head = self.store.in_time(self.store.raise_if_replaced(known)).await?;
                    tracing::error!(
                        epoch = head.epoch,
                        "the database was restored or failed over and may have lost acknowledged changes; \
                         starting a new log epoch"
                    );
                    return self.fold().await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Takes in what comes before a commit of our own. False if that is not what comes next.
    pub(super) async fn catch_up_to(&mut self, first: Position) -> Result<bool, StoreError> {
        loop {
            let known = self.subscribers.position();
            if known.epoch == first.epoch && known.seq.saturating_add(1) >= first.seq {
                return Ok(true);
            }
            match self.store.in_time(self.store.after(known)).await? {
                Following::More(part) if known.epoch == first.epoch => {
                    self.take(*part, Some(first))?;
                }
                Following::More(_) | Following::Nothing | Following::Anew => return Ok(false),
            }
        }
    }

    /// Makes true what others committed, up to an event of our own, and tells of it.
    fn take(&mut self, part: Part, before: Option<Position>) -> Result<(), StoreError> {
        let Part { mut frames, mut changes, pool } = part;
        if let Some(before) = before {
            frames.retain(|frame| frame.first() < before);
            changes.retain(|(change, _)| change.first < before);
        }
        if let Err(gap) = self.subscribers.apply(&frames) {
            tracing::error!(
                error = &gap as &dyn std::error::Error,
                "the event log has missing frames"
            );
            return Err(StoreError::Damaged { what: "log" });
        }
        self.subscribers.set_pool(pool);
        self.subscribers.announce_others(&frames, &changes);
        Ok(())
    }

    /// Reads the whole.
    pub(super) async fn fold(&mut self) -> Result<(), StoreError> {
        let reading = async { Ok((self.store.fold().await?, self.store.pool().await?)) };
        let (folded, pool) = timeout(FOLD, reading).await.unwrap_or(Err(StoreError::Overdue))?;
        let (head, before) = (folded.position(), self.subscribers.position());
        if head < before {
            // Edges have more: positions would mean two things.
            return Err(StoreError::Damaged { what: "event log is shorter than before" });
        }
        *self.subscribers.state.write() = folded;
        self.subscribers.key_changes.fetch_add(1, SeqCst);
        self.subscribers.set_pool(pool);
        self.is_unsure = false;
        if head > before {
            let since = Instant::now();
            self.subscribers.announce(&Commit {
                head,
                frames: &[],
                changes: &[],
                since,
                is_own: false,
            });
        }
        Ok(())
    }
}

impl Subscribers {
    /// The last event that is true here.
    pub(super) fn position(&self) -> Position {
        self.state.read().position()
    }

    /// Makes events true.
    pub(super) fn apply(&self, frames: &[Frame]) -> Result<(), Gap> {
        let applied = {
            let mut state = self.state.write();
            frames.iter().try_for_each(|frame| state.apply(frame.events()))
        };
        let is_of_key = |frame: &Frame| {
            frame.events().changes.iter().any(|change| matches!(change, Change::Key(_)))
        };
        if frames.iter().any(is_of_key) {
            self.key_changes.fetch_add(1, SeqCst);
        }
        applied
    }

    fn set_pool(&self, pool: OriginPool) {
        self.pool.send_if_modified(|present| {
            let is_other = *present != pool;
            *present = pool;
            is_other
        });
    }

    /// Tells of each commit of others as if it were one of our own.
    fn announce_others(&self, frames: &[Frame], changes: &[(CommittedChange, Instant)]) {
        let mut frames = frames;
        for commit in changes.chunk_by(|(a, _), (b, _)| a.committed_at_ms == b.committed_at_ms) {
            let (changes, since): (Vec<_>, Vec<_>) = commit.iter().cloned().unzip();
            let last = changes.last().map_or(Position::ORIGIN, |change| change.last);
            let (told, later) = frames.split_at(frames.partition_point(|it| it.first() <= last));
            frames = later;
            let since = since.into_iter().min().unwrap_or_else(Instant::now);
            self.announce_part(told, &changes, since);
        }
        // The rest of a change whose beginning was told of before.
        self.announce_part(frames, &[], Instant::now());
    }

    fn announce_part(&self, frames: &[Frame], changes: &[CommittedChange], since: Instant) {
        if let Some(head) = frames.last().map(Frame::last) {
            self.announce(&Commit { head, frames, changes, since, is_own: false });
        }
    }

    pub(super) fn announce(&self, commit: &Commit<'_>) {
        (self.on_commit)(commit);
        if commit.is_own {
            self.metrics.frames(commit.frames.len());
        }
        self.metrics.head(commit.head);
        self.head.send_replace(commit.head);
    }
}
