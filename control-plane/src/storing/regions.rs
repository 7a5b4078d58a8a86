//! Regions fetch what was uploaded before anybody asks for it, and it is told which have.

mod budget;
mod queue;
mod stall;

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use wcdn_proto::{
    BlobId, Position, Region,
    pb::admin::v1::{PreloadJob, PreloadedRegion},
};

pub(super) use self::queue::Regions;
use self::{
    budget::Budget,
    queue::{Lacking, Queue},
    stall::Stall,
};
use super::Turn;
use crate::{nodes::tracker::State, store::now_ms};

/// Blobs of one preload: it names as many failures as these can have in five regions.
const TOGETHER: usize = 20;

/// Preloads of what is new at once.
const PRELOADS: usize = 8;

/// Blobs that are tried again at once, all together: a node fetches four beside each other (`fetch.max_background`), and some places
/// are left for what is new.
const AGAIN: usize = 2;

/// Who had the turn before may not have told of everything that Walrus has since then, and of no more.
const RECENT_MS: u64 = 3_600_000;
const RECENT: u32 = 1_000;

/// How long a region may take before others are begun with.
const PATIENCE: Duration = Duration::from_secs(600);

/// Between two looks, should nobody tell.
const LOOK: Duration = Duration::from_secs(1);

/// How long nodes are waited for that have not heard what is certified, and between two looks: those that have know the digest, and
/// are spared the check.
const HEARD: Duration = Duration::from_millis(500);
const HEARD_LOOK: Duration = Duration::from_millis(5);

/// Between two looks at what some region lacks all the same.
const LACKING: Duration = Duration::from_secs(60);

/// Blobs of one owner that may wait for preloading. Further ones are fetched on demand.
const MAX_BACKLOG: usize = 1_000;

/// Blobs that are admitted, or marked as served without a preload, in one step.
const BATCH: usize = 100;

impl Turn {
    /// Has regions fetch what is certified, for as long as the turn lasts.
    pub(super) async fn follow_regions(&self) {
        let since = now_ms().saturating_sub(RECENT_MS);
        let recent = self.surely("look", || self.store().certified_since(since, RECENT)).await;
        tokio::join!(
            self.resume_preloads(recent),
            self.admit(),
            self.preload(&self.regions.skipped, BATCH),
            join_all((0..PRELOADS).map(|_| self.preload(&self.regions.new, TOGETHER))),
            self.preload(&self.regions.again, AGAIN),
            self.follow_lacking(),
        );
    }

    /// Repeats the latest preloads of the previous turn, as far as one hour's budget goes.
    async fn resume_preloads(&self, recent: Vec<BlobId>) {
        let (mut budget, mut admitted) = (self.preload_budget(), Vec::new());
        for blob in recent {
            let uploader = self.surely("look", || self.store().uploader_of(&blob)).await;
            if uploader.is_some_and(|(owner, bytes)| budget.take(&owner, bytes, Instant::now())) {
                admitted.push(blob);
            }
        }
        self.regions.add_recent(admitted);
    }

    /// Decides for each new upload whether it is preloaded or fetched on demand.
    async fn admit(&self) {
        let mut budget = self.preload_budget();
        loop {
            for wanted in self.regions.submitted.take(BATCH).await {
                let uploader = self.surely("look", || self.store().uploader_of(&wanted.blob)).await;
                let Some((owner, bytes)) = uploader else { continue };
                if self.shared.config.preload
                    && self.regions.backlog(&owner) < MAX_BACKLOG
                    && budget.take(&owner, bytes, Instant::now())
                {
                    self.regions.add(wanted.blob, &owner);
                } else {
                    self.shared.metrics.preloads_skipped.inc();
                    self.regions.skip(wanted.blob, &owner);
                }
            }
        }
    }

    fn preload_budget(&self) -> Budget {
        Budget::new(self.shared.config.preload_per_hour.bytes())
    }

    /// Has regions fetch what one of them lacks still, however long ago it was certified.
    async fn follow_lacking(&self) {
        loop {
            sleep(LACKING).await;
            if self.shared.nodes.preloads.lock().known_regions().is_empty() {
                continue;
            }
            let lacking = self.surely("look", || self.store().not_served(RECENT)).await;
            self.regions.add_lacking(lacking);
        }
    }

    /// Has regions fetch what is in a queue, so many at once.
    async fn preload(&self, queue: &Queue, together: usize) {
        loop {
            let wanted = queue.take(together).await;
            let blobs: Vec<BlobId> = wanted.iter().map(|wanted| wanted.blob).collect();
            // What was deleted by now has been removed from edges, and must not come back.
            let blobs = self.surely("look", || self.store().not_deleted(&blobs)).await;
            if blobs.is_empty() {
                continue;
            }
            let is_skipped =
                !self.shared.config.preload || std::ptr::eq(queue, &self.regions.skipped);
            let lacking = match is_skipped {
                true => self.serve_on_demand(&blobs).await,
                false => self.fetch(&blobs, queue).await,
            };
            self.regions.tried(queue, wanted, &lacking);
        }
    }

    /// Has every region fetch these, and notes which have. Those that one lacks.
    async fn fetch(&self, blobs: &[BlobId], of: &Queue) -> Lacking {
        self.until_heard().await;
        let (preloads, began) = (&self.shared.nodes.preloads, Instant::now());
        let begun = preloads.lock().begin(blobs, Vec::new(), began, now_ms());
        let (mut noted, mut lacking) = (BTreeSet::new(), Lacking::default());
        // No node is there, or too much is under way.
        let Ok(job) = begun else {
            lacking.unasked.extend(blobs);
            return lacking;
        };
        let (mut updates, mut stall) = (preloads.lock().updates(), Stall::new(began));
        loop {
            updates.mark_unchanged();
            let standing = preloads.lock().standing(&job);
            let Some(standing) = standing else { break };
            for region in standing.regions.iter().filter(|region| is_done(region)) {
                let name = &region.region;
                if !noted.insert(name.clone()) {
                    continue;
                }
                let without = without(&standing, region, blobs);
                let with: Vec<BlobId> =
                    blobs.iter().filter(|blob| !without.contains(blob)).copied().collect();
                let noting = || self.store().note_served(self.fence, name, &with);
                self.surely("record regions", noting).await;
                lacking.failed.extend(without);
            }
            let there = preloads.lock().known_regions();
            if !is_going_on(&standing, &there) {
                break;
            }
            let is_stuck = stall.is_stuck(&standing.regions, Instant::now());
            if began.elapsed() > PATIENCE || is_stuck && self.regions.is_waited_for(of) {
                lacking.failed.extend(blobs);
                break;
            }
            drop(timeout(LOOK, updates.changed()).await);
        }
        preloads.lock().forget(&job);
        self.finish(blobs, &noted, lacking).await
    }

    /// Marks blobs as served, without fetching them, in each region that has received their certification.
    async fn serve_on_demand(&self, blobs: &[BlobId]) -> Lacking {
        let head = self.until_heard().await;
        let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        let ready =
            nodes.iter().filter(|node| !matches!(node.state, State::Lost) && node.applied >= head);
        let ready: BTreeSet<String> = ready.map(|node| node.who.region.to_string()).collect();
        for region in &ready {
            self.surely("record regions", || self.store().note_served(self.fence, region, blobs))
                .await;
        }
        self.finish(blobs, &ready, Lacking::default()).await
    }

    /// Records the blobs that every region now serves, given the regions that were `noted`. Returns the others.
    async fn finish(
        &self,
        blobs: &[BlobId],
        noted: &BTreeSet<String>,
        mut lacking: Lacking,
    ) -> Lacking {
        let there = self.regions_there();
        // Nodes that had no session yet have heard nothing.
        if there.is_empty() || !there.is_subset(noted) {
            lacking.unasked.extend(blobs);
        }
        let everywhere: Vec<BlobId> =
            blobs.iter().filter(|blob| !lacking.has(blob)).copied().collect();
        if !everywhere.is_empty() {
            let noting = || self.store().note_served_everywhere(self.fence, &there, &everywhere);
            self.surely("record regions", noting).await;
        }
        lacking
    }

    /// Waits, with a timeout, until the live edges have applied the current head of the log. Returns that position.
    async fn until_heard(&self) -> Position {
        let (head, end) = (self.shared.records.log.head(), Instant::now() + HEARD);
        let lacks = || {
            let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
            nodes.iter().any(|node| matches!(node.state, State::Live) && node.applied < head)
        };
        while lacks() && Instant::now() < end {
            sleep(HEARD_LOOK).await;
        }
        head
    }

    /// Regions with a node that is not lost.
    fn regions_there(&self) -> BTreeSet<String> {
        let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        let there = nodes.iter().filter(|node| !matches!(node.state, State::Lost));
        there.map(|node| node.who.region.to_string()).collect()
    }
}

fn is_done(region: &PreloadedRegion) -> bool {
    region.done.saturating_add(region.failed) >= region.wanted
}

/// Whether a region may fetch more of it: one whose last node is gone fetches nothing.
fn is_going_on(job: &PreloadJob, there: &BTreeSet<Region>) -> bool {
    let mut open = job.regions.iter().filter(|region| !is_done(region));
    open.any(|region| there.iter().any(|known| known.as_str() == region.region))
}

/// Those of these blobs that a region has not.
fn without(job: &PreloadJob, region: &PreloadedRegion, blobs: &[BlobId]) -> Vec<BlobId> {
    let failures = job.failures.iter().filter(|failure| failure.region == region.region);
    let failures: Vec<_> = failures.collect();
    if failures.len() < region.failed as usize {
        // Not all are named.
        return blobs.to_vec();
    }
    let failed = failures.into_iter().filter(|failure| !failure.too_large);
    failed.filter_map(|failure| failure.id.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::admin::v1::PreloadFailure;

    use super::*;

    #[test]
    fn a_region_has_what_it_did_not_fail_with_and_what_it_serves_in_parts() {
        let blobs = [1, 2, 3].map(|n| BlobId::from_bytes([n; 32]));
        let failure = |n: usize, region: &str, too_large| PreloadFailure {
            id: blobs[n].to_string(),
            region: region.to_owned(),
            too_large,
            ..PreloadFailure::default()
        };
        let failures =
            vec![failure(0, "here", false), failure(1, "here", true), failure(2, "there", false)];
        let job = PreloadJob { failures, settled: true, ..PreloadJob::default() };
        let region = |failed| PreloadedRegion {
            region: "here".to_owned(),
            wanted: 3,
            failed,
            ..PreloadedRegion::default()
        };
        assert_eq!(without(&job, &region(2), &blobs), [blobs[0]]);
        assert_eq!(without(&job, &region(3), &blobs), blobs);
    }

    #[test]
    fn nobody_waits_for_a_region_whose_last_node_is_gone() {
        let region = |name: &str, done| PreloadedRegion {
            region: name.to_owned(),
            wanted: 2,
            done,
            ..PreloadedRegion::default()
        };
        let job = |done| PreloadJob {
            regions: vec![region("here", done), region("there", 1)],
            ..PreloadJob::default()
        };
        let [here, there] = ["here", "there"].map(|name| name.parse::<Region>().unwrap());
        assert!(is_going_on(&job(1), &BTreeSet::from([here.clone()])));
        assert!(!is_going_on(&job(2), &BTreeSet::from([here.clone()])));
        assert!(is_going_on(&job(2), &BTreeSet::from([here, there])));
    }
}
