//! Blobs that are fetched before anybody asks: which node fetches what, and how far it is.
//!
//! Pure but for telling that there is news. Each region has a queue for each job, and nodes with a session here take from it,
//! piece after piece, as they get done: whoever is fast takes more, and what a node had taken when its
//! session ended is taken by another. Nothing of this is kept: a control plane that restarts has
//! forgotten it.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque},
    time::Duration,
};

use tokio::{sync::watch, time::Instant};
use wcdn_proto::{
    BlobId, NodeId, Region,
    pb::{admin::v1 as admin, edge::v1 as edge},
};
use wcdn_store::base32;

use crate::refusal::Refusal;

/// Blobs that a node is given at once, and that it may have taken.
const PIECE: usize = 64;
const TAKEN: usize = 2 * PIECE;

/// Slots of each edge that are kept for automatic jobs, because large blobs can occupy the others for hours.
const RESERVED_SLOTS: usize = 16;

/// Jobs that are kept, and for how long after they began: once they are settled, and at the most.
const MAX_JOBS: usize = 64;
const KEPT: Duration = Duration::from_secs(60 * 60);
const KEPT_UNSETTLED: Duration = Duration::from_secs(24 * 60 * 60);

/// Blobs that are not settled, counted in each region.
const MAX_BLOBS: usize = 200_000;

/// Failures of a job that are told one by one.
const MAX_FAILURES: usize = 100;

/// Characters of a reason that are kept.
const MAX_REASON: usize = 200;

/// Every preload.
#[derive(Debug, Default)]
pub struct Preloads {
    jobs: BTreeMap<u64, Job>,
    last: u64,
    workers: HashMap<NodeId, Worker>,
    /// Blobs that are not settled, counted in each region.
    unsettled: usize,
    /// Rung when there is something to take, or to tell.
    updates: watch::Sender<()>,
}

/// A node with a session.
#[derive(Debug)]
struct Worker {
    session: u64,
    region: Region,
    taken: usize,
}

#[derive(Debug)]
struct Job {
    id: String,
    begun: Instant,
    begun_at_ms: u64,
    /// Who does it, if it is for one node alone.
    only: Option<NodeId>,
    include_large_blobs: bool,
    regions: BTreeMap<Region, RegionQueue>,
    failures: Vec<admin::PreloadFailure>,
}

/// What one region has to do for a job.
#[derive(Debug, Default)]
struct RegionQueue {
    waiting: VecDeque<BlobId>,
    taken: HashMap<BlobId, NodeId>,
    done: u32,
    failed: u32,
    bytes: u64,
}

/// Why a preload is not begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refused {
    /// No node of this region has a session here; of any, if none is named.
    NoNodes(Option<Region>),
    /// Too many are under way.
    Full,
}

/// What became of blobs, for counting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Settled {
    pub done: u64,
    pub failed: u64,
}

impl Preloads {
    /// Begins one. Says under which name it is found.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn begin(
        &mut self,
        ids: &[BlobId],
        regions: Vec<Region>,
        now: Instant,
        now_ms: u64,
    ) -> Result<String, Refused> {
        let regions = self.regions(regions)?;
        self.add(ids, regions, None, (now, now_ms))
    }

    /// Begins one that a single node does, which has a session here. Says under which name it is found.
    ///
    /// # Errors
    /// [`Refused`].
    pub(crate) fn begin_at(
        &mut self,
        ids: &[BlobId],
        node: &NodeId,
        now: Instant,
        now_ms: u64,
    ) -> Result<String, Refused> {
        let worker = self.workers.get(node).ok_or(Refused::NoNodes(None))?;
        let regions = vec![worker.region.clone()];
        self.add(ids, regions, Some(node.clone()), (now, now_ms))
    }

    /// Lets edges store a job's large blobs on disk. Automatic jobs do not, because uploads and repairs wait for them.
    pub(crate) fn include_large_blobs(&mut self, id: &str) {
        if let Some(job) = self.jobs.values_mut().find(|job| job.id == id) {
            job.include_large_blobs = true;
        }
    }

    fn add(
        &mut self,
        ids: &[BlobId],
        regions: Vec<Region>,
        only: Option<NodeId>,
        (now, now_ms): (Instant, u64),
    ) -> Result<String, Refused> {
        let count = ids.len().saturating_mul(regions.len());
        self.make_room(count)?;
        let queue =
            || RegionQueue { waiting: ids.iter().copied().collect(), ..RegionQueue::default() };
        let id = format!("pre_{}", base32::encode(&rand::random::<[u8; 15]>()));
        let job = Job {
            id: id.clone(),
            begun: now,
            begun_at_ms: now_ms,
            only,
            include_large_blobs: false,
            regions: regions.into_iter().map(|region| (region, queue())).collect(),
            failures: Vec::new(),
        };
        self.last += 1;
        self.jobs.insert(self.last, job);
        self.unsettled += count;
        self.updates.send_replace(());
        Ok(id)
    }

    /// Regions that have a node which can do it.
    pub(crate) fn known_regions(&self) -> BTreeSet<Region> {
        self.workers.values().map(|worker| worker.region.clone()).collect()
    }

    /// Those that are named, or all: each has a node that can do it.
    fn regions(&self, named: Vec<Region>) -> Result<Vec<Region>, Refused> {
        let is_there =
            |region: &Region| self.workers.values().any(|worker| worker.region == *region);
        if let Some(region) = named.iter().find(|region| !is_there(region)) {
            return Err(Refused::NoNodes(Some(region.clone())));
        }
        let mut regions = named;
        if regions.is_empty() {
            regions = self.workers.values().map(|worker| worker.region.clone()).collect();
        }
        regions.sort();
        regions.dedup();
        if regions.is_empty() { Err(Refused::NoNodes(None)) } else { Ok(regions) }
    }

    /// Forgets the oldest that is settled, if there are too many.
    fn make_room(&mut self, blobs: usize) -> Result<(), Refused> {
        if self.jobs.len() >= MAX_JOBS {
            let settled = self.jobs.iter().find(|(_, job)| job.is_settled());
            let oldest = settled.map(|(number, _)| *number).ok_or(Refused::Full)?;
            self.jobs.remove(&oldest);
        }
        let is_full = self.unsettled > 0 && self.unsettled.saturating_add(blobs) > MAX_BLOBS;
        if is_full { Err(Refused::Full) } else { Ok(()) }
    }

    /// A node can take from now on, in the session of this number.
    pub fn entered(&mut self, node: &NodeId, region: &Region, session: u64) {
        self.put_back(node);
        let worker = Worker { session, region: region.clone(), taken: 0 };
        self.workers.insert(node.clone(), worker);
    }

    /// Its session has ended.
    pub fn left(&mut self, node: &NodeId, session: u64) {
        if self.workers.get(node).is_some_and(|worker| worker.session == session) {
            self.workers.remove(node);
            self.put_back(node);
        }
    }

    /// What a node had taken is for others.
    fn put_back(&mut self, node: &NodeId) {
        for queue in self.jobs.values_mut().flat_map(|job| job.regions.values_mut()) {
            let ids = queue.taken.iter().filter(|(_, worker)| *worker == node).map(|(id, _)| *id);
            let ids: Vec<BlobId> = ids.collect();
            for id in ids {
                queue.taken.remove(&id);
                queue.waiting.push_front(id);
            }
        }
        self.updates.send_replace(());
    }

    /// The next piece for a node; `None` if there is nothing to do, or it has enough.
    pub fn take(&mut self, node: &NodeId, session: u64) -> Option<edge::Preload> {
        let worker = self.workers.get(node).filter(|worker| worker.session == session)?;
        let region = worker.region.clone();
        let nodes = self.workers.values().filter(|other| other.region == region).count();
        let taken = worker.taken;
        let (job, queue, count) = self.jobs.iter_mut().find_map(|(number, job)| {
            let nodes = match &job.only {
                None => nodes,
                Some(only) if only == node => 1,
                Some(_) => return None,
            };
            let queue = job.regions.get_mut(&region)?;
            let limit = if job.include_large_blobs { TAKEN - RESERVED_SLOTS } else { TAKEN };
            let count = queue.part_of(node, nodes).min(limit.saturating_sub(taken).min(PIECE));
            (count > 0).then_some((*number, queue, count))
        })?;
        let ids: Vec<BlobId> = queue.waiting.drain(..count).collect();
        queue.taken.extend(ids.iter().map(|id| (*id, node.clone())));
        self.workers.get_mut(node)?.taken += ids.len();
        let ids: Vec<_> = ids.iter().map(|id| id.as_bytes().to_vec().into()).collect();
        let include_large_blobs = self.jobs.get(&job)?.include_large_blobs;
        (!ids.is_empty()).then_some(edge::Preload { job, ids, include_large_blobs })
    }

    /// A node says what became of blobs that it took in the session of this number.
    pub fn reported(
        &mut self,
        node: &NodeId,
        session: u64,
        outcomes: &[edge::Preloaded],
    ) -> Settled {
        let mut settled = Settled::default();
        let worker = self.workers.get_mut(node).filter(|worker| worker.session == session);
        let Some(worker) = worker else { return settled };
        for outcome in outcomes {
            let job = self.jobs.get_mut(&outcome.job);
            // Of a job that is forgotten, it still is one less.
            worker.taken = worker.taken.saturating_sub(1);
            if let Some(job) = job {
                settled.add(job.settle(node, &worker.region, outcome));
            }
        }
        let count = usize::try_from(settled.done + settled.failed).unwrap_or(usize::MAX);
        self.unsettled = self.unsettled.saturating_sub(count);
        if !outcomes.is_empty() {
            self.updates.send_replace(());
        }
        settled
    }

    /// How far a job is.
    pub fn standing(&self, id: &str) -> Option<admin::PreloadJob> {
        self.jobs.values().find(|job| job.id == id).map(Job::to_wire)
    }

    /// Forgets a job that nobody asks about any more, done or not.
    pub fn forget(&mut self, id: &str) {
        self.jobs.retain(|_, job| job.id != id);
        self.unsettled = self.jobs.values().map(Job::unsettled).sum();
    }

    /// Told when there is something to take, or to tell.
    pub fn updates(&self) -> watch::Receiver<()> {
        self.updates.subscribe()
    }

    /// Forgets what is old.
    pub fn sweep(&mut self, now: Instant) {
        let is_young = |job: &Job| {
            let kept = if job.is_settled() { KEPT } else { KEPT_UNSETTLED };
            now.saturating_duration_since(job.begun) < kept
        };
        let before = self.jobs.len();
        self.jobs.retain(|_, job| is_young(job));
        if self.jobs.len() < before {
            self.unsettled = self.jobs.values().map(Job::unsettled).sum();
            self.updates.send_replace(());
        }
    }
}

impl RegionQueue {
    /// How many more are for a node, of so many: a few blobs are not all taken by the first who comes,
    /// and whoever is done with its part has one of the rest.
    fn part_of(&self, node: &NodeId, nodes: usize) -> usize {
        let mine = self.taken.values().filter(|worker| *worker == node).count();
        let fair = (self.waiting.len() + self.taken.len()).div_ceil(nodes.max(1));
        fair.saturating_sub(mine).min(self.waiting.len())
    }
}

impl Job {
    fn settle(&mut self, node: &NodeId, region: &Region, outcome: &edge::Preloaded) -> Settled {
        let mut settled = Settled::default();
        let Some(queue) = self.regions.get_mut(region) else { return settled };
        let Ok(id) = BlobId::try_from(&*outcome.id) else { return settled };
        if queue.taken.get(&id) != Some(node) {
            return settled;
        }
        queue.taken.remove(&id);
        if outcome.failure.is_empty() {
            queue.done += 1;
            queue.bytes = queue.bytes.saturating_add(outcome.length);
            settled.done = 1;
            return settled;
        }
        queue.failed += 1;
        settled.failed = 1;
        if self.failures.len() < MAX_FAILURES {
            let plain = outcome.failure.chars().map(|c| if c.is_control() { ' ' } else { c });
            let why: String = plain.take(MAX_REASON).collect();
            let (id, region) = (id.to_string(), region.to_string());
            self.failures.push(admin::PreloadFailure {
                id,
                region,
                reason: format!("{node}: {why}"),
                too_large: is_too_large(outcome),
            });
        }
        settled
    }

    fn unsettled(&self) -> usize {
        self.regions.values().map(|queue| queue.waiting.len() + queue.taken.len()).sum()
    }

    fn is_settled(&self) -> bool {
        self.unsettled() == 0
    }

    fn to_wire(&self) -> admin::PreloadJob {
        let wide = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let region = |(region, queue): (&Region, &RegionQueue)| admin::PreloadedRegion {
            region: region.to_string(),
            wanted: wide(queue.waiting.len() + queue.taken.len())
                .saturating_add(queue.done)
                .saturating_add(queue.failed),
            done: queue.done,
            failed: queue.failed,
            bytes: queue.bytes,
        };
        admin::PreloadJob {
            id: self.id.clone(),
            begun_at_ms: self.begun_at_ms,
            regions: self.regions.iter().map(region).collect(),
            settled: self.is_settled(),
            failures: self.failures.clone(),
        }
    }
}

/// Whether a preload failed only because the edge serves the blob in slices.
fn is_too_large(outcome: &edge::Preloaded) -> bool {
    match outcome.reason {
        // Older edges send no reason, only this text.
        0 => outcome.failure.ends_with("are held as a whole"),
        _ => outcome.reason() == edge::PreloadFailureReason::TooLarge,
    }
}

impl Settled {
    fn add(&mut self, other: Self) {
        self.done += other.done;
        self.failed += other.failed;
    }
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::NoNodes(region) => Self::NoNodes { region, known: BTreeSet::new() },
            Refused::Full => Self::Full { what: "preloads" },
        }
    }
}

#[cfg(test)]
mod tests;
