//! The task that keeps what is pinned.
//!
//! It alone decides which blobs have a place in the pinned tier, and owns what is done for each: first
//! fetched, then held and renewed in Redis from time to time, and let go of once it is no longer pinned,
//! or belongs to other nodes. What the log, the cache or the ring change comes to it as a doubt
//! ([`Pins::look`](crate::event_log::pins::Pins::look)), so that it only ever compares what is with what is
//! to be.

use std::{
    collections::VecDeque,
    future::{Future, pending},
    pin::Pin,
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::{
    task::yield_now,
    time::{Instant, MissedTickBehavior, interval, sleep, sleep_until},
};
use wcdn_types::{BlobId, pb::edge::v1::Keeping};

use super::{
    reports::Reports,
    retry::{self, Attempt},
    storage::{DiskHealth, PinStorage, Step},
    table::{State, Table},
};
use crate::{
    cache::{
        Cache,
        fill::{Fills, prefetch::Prefetcher},
        redis::pin_renewal::Renewal,
    },
    entry::{Key, Part},
    event_log::{Log, pins::Look},
    peer::{keepers::KEEPERS, view::View},
    pins::metrics::PinMetrics,
};

/// What the reconciler works with.
#[derive(Debug)]
pub struct Context {
    /// Where entries lie.
    pub cache: Arc<Cache>,
    /// How they come.
    pub fills: Fills,
    /// The same, behind viewers.
    pub prefetcher: Prefetcher,
    /// Whose they are.
    pub view: View,
    /// Where it is told.
    pub reports: Arc<Reports>,
    /// How often each is looked for in Redis.
    pub check: Duration,
    /// Where it is counted.
    pub metrics: Arc<PinMetrics>,
}

/// Keeps what is pinned.
pub struct Reconciler {
    context: Context,
    pins: Table,
    storage: Arc<PinStorage>,
    disk_health: DiskHealth,
    /// Those to be fetched next. Some may have been let go of, or have come by themselves.
    ready: VecDeque<BlobId>,
    /// Whether there may be room again for those that found none.
    freed: bool,
    filling: FuturesUnordered<Work<(BlobId, Step)>>,
    renewing: FuturesUnordered<Work<Renewal>>,
    /// Those that are to be renewed once others have been. Some may have been let go of.
    overdue: VecDeque<BlobId>,
}

type Work<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// From the start until a node knows of the others, so that it does not take all blobs for its own.
pub(crate) const SETTLE: Duration = Duration::from_secs(3);

/// How long a node that is no longer one of the keepers of a blob goes on holding it: longer than the
/// next one needs to learn of it and to fetch it, mostly.
const GRACE: Duration = Duration::from_secs(60);

/// Between two looks at everything, should anything have been missed.
const LOOK_AROUND: Duration = Duration::from_secs(60);

/// Between two looks whether a blob finds room that found none: what viewers are being sent gives its
/// room back late.
const ROOM: Duration = Duration::from_secs(10);

/// Interval between checks for a change in the disk's health or free space.
const DISK_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Blobs that are renewed in Redis at once, beside what viewers ask.
const RENEWED_AT_ONCE: usize = 2;

/// Blobs that are looked at without letting others work.
const IN_A_ROW: usize = 256;

impl Reconciler {
    /// Keeps nothing yet.
    pub fn new(context: Context) -> Self {
        let storage = PinStorage::new(Arc::clone(&context.cache), context.prefetcher.clone());
        Self {
            context,
            storage: Arc::new(storage),
            disk_health: DiskHealth::default(),
            pins: Table::default(),
            ready: VecDeque::new(),
            freed: false,
            filling: FuturesUnordered::new(),
            renewing: FuturesUnordered::new(),
            overdue: VecDeque::new(),
        }
    }

    /// Runs for ever. Dropped, it gives up what it fetches.
    pub async fn run(mut self) {
        sleep(SETTLE).await;
        let log = Arc::clone(self.context.cache.log());
        log.pins.doubt_all();
        let mut around = Instant::now() + LOOK_AROUND;
        let mut disk_poll = interval(DISK_POLL_INTERVAL);
        disk_poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let has_disk = self.context.cache.disk().is_some();
        loop {
            self.begin_fills();
            let next = self.pins.first_due().map(|(at, _)| at);
            tokio::select! {
                look = log.pins.look() => self.look(&log, look).await,
                Some((id, step)) = self.filling.next() => self.stepped(id, step),
                _ = disk_poll.tick(), if has_disk => self.poll_disk(&log),
                Some(stay) = self.renewing.next() => self.renewed(stay),
                () = at(next) => self.work_off(),
                () = sleep_until(around) => {
                    around = Instant::now() + LOOK_AROUND;
                    log.pins.forget_ends(log.positions.applied());
                    log.pins.doubt_all();
                }
            }
            // Those that are on their way take what room there is.
            if self.freed && self.ready.is_empty() && self.filling.is_empty() {
                self.find_room();
            }
        }
    }

    async fn look(&mut self, log: &Log, look: Look) {
        let ids = match look {
            Look::At(ids) => ids,
            Look::All => {
                let kept = self.pins.ids().filter(|id| !log.pins.contains(id));
                let kept: Vec<_> = kept.collect();
                [kept, log.pins.ids()].concat()
            }
        };
        for (n, id) in ids.into_iter().enumerate() {
            self.consider(log, id);
            if n % IN_A_ROW == IN_A_ROW - 1 {
                yield_now().await;
            }
        }
    }

    /// Compares what is done for a blob with what is to be.
    fn consider(&mut self, log: &Log, id: BlobId) {
        if !log.pins.contains(&id) {
            return self.release(&id);
        }
        let is_mine = self.context.view.rank(&id) < KEEPERS;
        let is_held = self.storage.holds(&id);
        match (is_mine, self.pins.state(&id)) {
            (true, None) => self.begin(id),
            (true, Some(State::Held)) if !is_held => self.refill(id),
            (true, Some(State::Held)) if self.storage.needs_write(&id) => self.queue(id),
            (true, Some(State::Ready)) if self.storage.needs_write(&id) => {}
            (true, Some(State::Held | State::Filling)) => {}
            (true, Some(_)) if is_held => self.hold(id),
            (true, Some(State::Leaving)) => self.refill(id),
            (true, Some(State::OverBudget(_))) if self.storage.needs_write(&id) => self.refill(id),
            (true, Some(_)) => {}
            (false, Some(State::Held)) if is_held => {
                self.pins.put(id, State::Leaving, Some(Instant::now() + GRACE));
            }
            (false, Some(State::Leaving)) if is_held => {}
            (false, _) => self.release(&id),
        }
    }

    /// Rechecks all pins after a disk error or a change of state, and resumes those that can be written now.
    fn poll_disk(&mut self, log: &Log) {
        let health = DiskHealth::of(&self.context.prefetcher);
        let previous = std::mem::replace(&mut self.disk_health, health);
        if health != previous {
            log.pins.doubt_all();
        }
        let mut ids = self.storage.resume_deferred();
        if health.is_usable && !previous.is_usable {
            ids.extend(self.pins.ids());
        }
        for id in ids {
            match self.pins.state(&id) {
                Some(State::Waiting | State::OverBudget(_)) => self.refill(id),
                Some(State::Held) if self.storage.needs_write(&id) => self.queue(id),
                _ => {}
            }
        }
    }

    fn begin(&mut self, id: BlobId) {
        self.storage.assign(id);
        self.refill(id);
    }

    fn refill(&mut self, id: BlobId) {
        self.queue(id);
        self.context.reports.tell(id, Keeping::Filling, "");
        // It may have given room back.
        self.freed = true;
    }

    fn hold(&mut self, id: BlobId) {
        let check = Instant::now() + retry::jittered(self.context.check);
        self.pins.put(id, State::Held, Some(check));
        self.pins.succeeded(&id);
        self.context.reports.tell(id, Keeping::Held, "");
    }

    fn queue(&mut self, id: BlobId) {
        self.pins.put(id, State::Ready, None);
        self.ready.push_back(id);
    }

    fn release(&mut self, id: &BlobId) {
        self.storage.release(id);
        if self.pins.remove(id) {
            self.context.reports.end(*id);
            self.freed = true;
        }
    }

    /// Does what is due.
    fn work_off(&mut self) {
        let now = Instant::now();
        while let Some((_, id)) = self.pins.first_due().filter(|(at, _)| *at <= now) {
            let is_full = self.renewing.len() >= RENEWED_AT_ONCE;
            match self.pins.state(&id) {
                // It waits its turn, and nothing else behind it.
                Some(State::Held) if is_full => {
                    self.pins.put(id, State::Held, None);
                    self.overdue.push_back(id);
                }
                Some(State::Waiting) => self.queue(id),
                Some(State::Held) => self.renew(id),
                Some(State::OverBudget(cost)) if self.storage.free_memory() >= cost => {
                    self.refill(id)
                }
                Some(state @ State::OverBudget(_)) => {
                    self.pins.put(id, state, Some(now + retry::jittered(ROOM)));
                }
                Some(State::Leaving) => self.release(&id),
                Some(state @ (State::Ready | State::Filling)) => self.pins.put(id, state, None),
                None => return,
            }
        }
    }

    /// Fetches those again for which there is room by now.
    fn find_room(&mut self) {
        let mut free = self.storage.free_memory();
        let fits = |cost: &u64| {
            let rest = free.checked_sub(*cost);
            free = rest.unwrap_or(free);
            rest.is_some()
        };
        for id in self.pins.over_budget(fits) {
            self.refill(id);
        }
        self.freed = false;
    }

    fn begin_fills(&mut self) {
        while self.filling.len() < self.context.prefetcher.most() {
            let Some(id) = self.ready.pop_front() else { return };
            if self.pins.state(&id) != Some(State::Ready) {
                continue;
            }
            self.pins.put(id, State::Filling, None);
            let storage = Arc::clone(&self.storage);
            self.filling.push(Box::pin(async move { (id, storage.step(id).await) }));
        }
    }

    fn stepped(&mut self, id: BlobId, step: Step) {
        if self.pins.state(&id) != Some(State::Filling) {
            return;
        }
        match step {
            Step::Continue(progress) => {
                self.queue(id);
                self.pins.succeeded(&id);
                if !self.storage.holds(&id) {
                    self.context.reports.tell(id, Keeping::Filling, &progress);
                }
            }
            Step::OverBudget { memory, reason } => {
                self.context.metrics.fetched(&Attempt::OverBudget);
                let due = Instant::now() + retry::jittered(ROOM);
                self.pins.put(id, State::OverBudget(memory), Some(due));
                self.context.reports.tell(id, Keeping::OverBudget, &reason);
            }
            Step::Finished(attempt) => {
                self.context.metrics.fetched(&attempt);
                match attempt {
                    Attempt::Held if self.storage.holds(&id) => self.hold(id),
                    // A purge or a disk error removed part of the blob during the step.
                    Attempt::Held => self.refill(id),
                    _ => self.try_again(id, &attempt),
                }
            }
        }
    }

    fn try_again(&mut self, id: BlobId, attempt: &Attempt) {
        let is_failure = matches!(attempt, Attempt::Failed(_) | Attempt::Hopeless(_));
        let failures = self.pins.failures(&id, is_failure);
        let (keeping, why) = match attempt {
            Attempt::Hopeless(why) => (Keeping::Failed, why.as_str()),
            Attempt::Failed(why) | Attempt::Busy(why) => (retry::keeping(failures), why.as_str()),
            Attempt::Again(why) => (retry::keeping(failures), *why),
            Attempt::Held | Attempt::OverBudget => (Keeping::Filling, ""),
        };
        let due = Instant::now() + retry::pause(attempt, failures);
        self.pins.put(id, State::Waiting, Some(due));
        self.context.reports.tell(id, keeping, why);
    }

    fn renewed(&mut self, stay: Renewal) {
        self.context.metrics.renewed(stay);
        while self.renewing.len() < RENEWED_AT_ONCE
            && let Some(id) = self.overdue.pop_front()
        {
            if self.pins.state(&id) == Some(State::Held) {
                self.renew(id);
            }
        }
    }

    /// Has a blob stay in Redis; one of its keepers does.
    fn renew(&mut self, id: BlobId) {
        let next = Instant::now() + retry::jittered(self.context.check);
        self.pins.put(id, State::Held, Some(next));
        let entry = self.context.cache.pinned().get(&Key { id, part: Part::Whole });
        let redis =
            self.context.fills.redis().filter(|_| self.context.view.rank(&id) == 0).cloned();
        if let (Some(redis), Some(entry)) = (redis, entry) {
            self.renewing.push(Box::pin(async move { redis.keep(&id, &entry).await }));
        }
    }
}

async fn at(due: Option<Instant>) {
    match due {
        Some(due) => sleep_until(due).await,
        None => pending().await,
    }
}

impl std::fmt::Debug for Reconciler {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keeper").field("pins", &self.pins).finish_non_exhaustive()
    }
}
