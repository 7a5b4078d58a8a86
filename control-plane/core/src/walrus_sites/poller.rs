//! The singleton job that polls Sui for changes, and the cleanup after a configuration change.

use std::{
    collections::{HashMap, HashSet},
    error::Error,
    sync::Arc,
    time::Duration,
};

use futures_util::FutureExt as _;
use tokio::{
    sync::{Semaphore, watch},
    time::Instant,
};
use wcdn_proto::{Backoff, ObjectId, pb::edge::v1::WalrusSiteProblem, walrus_site::WalrusSiteName};
use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms, walrus_sites::model::Saved};
use wcdn_walrus::sites::{MAX_BATCH_OBJECTS, Observed};

use super::{
    WalrusSites,
    error::SiteError,
    full_nodes::Priority,
    load::Load,
    plan::{Planner, Reason, Snapshot},
};
use crate::jobs::{ItemTasks, Job, LeasedJobs, Next, on_change, record_item};

/// Maximum number of concurrent loads for each reason.
const CONCURRENCY: [(Reason, usize); 5] = [
    (Reason::Pinned, 4),
    (Reason::Update, 4),
    (Reason::Recheck, 4),
    (Reason::Revalidate, 1),
    (Reason::Preload, 2),
];

const PRUNE_INTERVAL: Duration = Duration::from_secs(60);

/// Minimum interval between invalidations of the sites that seem idle.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(60 * 60);

type Key = (Reason, WalrusSiteName);

/// The running loads, and the backoff of those that failed. Dropping it aborts them.
struct Loads {
    sites: WalrusSites,
    fence: FencingToken,
    tasks: ItemTasks<Key, Result<Saved, SiteError>>,
    slots: HashMap<Reason, Arc<Semaphore>>,
    /// The number of consecutive failures, and the time of the next attempt.
    failures: HashMap<Key, (u32, Instant)>,
}

/// The state of the polling job.
struct Poller {
    sites: WalrusSites,
    planner: Planner,
    loads: Loads,
    next_full_poll: Instant,
    /// The sites that an edge's check found changed.
    changed: watch::Receiver<Vec<ObjectId>>,
}

/// Adds the jobs that apply the configuration to the stored sites, and then keep them current.
pub(super) fn add_jobs(sites: &WalrusSites, fence: FencingToken, leased: &mut LeasedJobs) {
    leased.add_prerequisite(Job::new("poll-walrus-sites", sites.clone(), move |sites| {
        apply_configuration(sites, fence).boxed()
    }));
    let interval = sites.config.poll_interval.duration();
    let poller = Poller {
        sites: sites.clone(),
        planner: Planner::new(sites.config.settle_time.duration()),
        loads: Loads::new(sites.clone(), fence),
        next_full_poll: Instant::now(),
        changed: sites.checks.changed.subscribe(),
    };
    let poll = Job::new("poll-walrus-sites", poller, |poller| poller.poll().boxed())
        .woken_by(|poller| on_change(&mut poller.changed))
        .retry(Backoff::new(interval, interval));
    leased.add(poll);

    let prune = Job::new("prune-walrus-sites", sites.clone(), move |sites| {
        sites.store.prune_walrus_sites(Some(fence), now_ms()).boxed()
    });
    leased.add(prune.every(PRUNE_INTERVAL).delayed());
    let check_idle = Job::new("prune-walrus-sites", sites.clone(), move |sites| {
        check_idle_sites(sites, fence).boxed()
    });
    leased.add(check_idle.every(PRUNE_INTERVAL).delayed());
}

/// Gives sites a second chance before eviction. Edges cache routes, so a popular site causes no lookups until its
/// route is invalidated.
async fn check_idle_sites(sites: &WalrusSites, fence: FencingToken) -> Result<Next, StoreError> {
    let store = &sites.store;
    let count = store.invalidate_idle_walrus_sites(sites.capacity(), Some(fence), now_ms()).await?;
    Ok(if count == 0 { Next::Idle } else { Next::After(IDLE_CHECK_INTERVAL) })
}

/// Removes all sites from the database and the edges, because the feature is disabled.
pub(super) async fn remove_all(store: &Store) -> Result<(), StoreError> {
    let (sites, _) = store.in_time(store.watched_walrus_sites()).await?;
    for site in &sites {
        store.remove_walrus_site(&site.id, None, None, now_ms()).await?;
    }
    if !sites.is_empty() {
        // No job will prune later, so everything expires now.
        store.prune_walrus_sites(None, u64::MAX).await?;
    }
    Ok(())
}

/// Reads the stored state, and the current version of every object that it depends on.
///
/// With `only_sites`, polls just those sites and omits all names.
pub(super) async fn poll(
    sites: &WalrusSites,
    priority: Priority,
    only_sites: Option<Vec<ObjectId>>,
) -> Result<Snapshot, SiteError> {
    let pool = &sites.chain()?.pool;
    let mut snapshot = stored_state(&sites.store).await?;
    snapshot.pin(&sites.config.allow);
    if only_sites.is_some() {
        snapshot.names.clear();
    }
    let since = pool.known_checkpoint();
    for ids in only_sites.unwrap_or_else(|| snapshot.watched_objects()).chunks(MAX_BATCH_OBJECTS) {
        let versions =
            pool.call_since(priority, since, |node| async move { node.versions(ids).await });
        let Observed { value: versions, checkpoint } = versions.await?;
        let versions = versions.into_iter().map(|value| Observed { value, checkpoint });
        snapshot.versions.extend(ids.iter().copied().zip(versions));
    }
    Ok(snapshot)
}

async fn stored_state(store: &Store) -> Result<Snapshot, StoreError> {
    let (sites, names) = store.in_time(store.watched_walrus_sites()).await?;
    let domains = store.in_time(store.walrus_sites_with_domains()).await?.into_iter().collect();
    Ok(Snapshot { sites, names, domains, ..Snapshot::default() })
}

/// Invalidates all routes, because the configuration may have changed, and removes what the policy excludes.
async fn apply_configuration(sites: &WalrusSites, fence: FencingToken) -> Result<(), StoreError> {
    let (store, fence) = (&sites.store, Some(fence));
    store.invalidate_walrus_sites(fence).await?;
    let (ids, names) = stored_state(store).await?.excluded(&sites.policy);
    for name in &names {
        store.remove_walrus_site_name(name, None, fence, now_ms()).await?;
    }
    for id in &ids {
        store.remove_walrus_site(id, None, fence, now_ms()).await?;
    }
    Ok(())
}

impl Poller {
    /// Polls Sui, and starts the loads that are due. After a failure, edges serve the stored versions.
    async fn poll(&mut self) -> Result<Next, SiteError> {
        let sites = &self.sites;
        // Between full polls, the job runs only for pending updates, and for changes that an edge's check found.
        let is_full_poll = Instant::now() >= self.next_full_poll;
        if is_full_poll {
            self.next_full_poll = Instant::now() + sites.config.poll_interval.duration();
        }
        // This precedes the poll, so that a load that finishes during the poll is not started again.
        self.loads.collect_finished();
        let mut pending = self.planner.pending_sites();
        pending.extend(self.changed.borrow_and_update().iter());
        pending.sort_unstable();
        pending.dedup();
        let snapshot = poll(sites, Priority::Sync, (!is_full_poll).then_some(pending)).await?;
        let now = Instant::now();
        let mut due = self.planner.plan(&snapshot, now, now_ms());
        if is_full_poll {
            due.extend(snapshot.preloads(&sites.config.allow, &sites.policy));
            self.loads.forget_failures_except(&due);
        }
        self.loads.start(due, now);
        let next_update = self.planner.next_due(now).unwrap_or(self.next_full_poll);
        Ok(Next::After(next_update.min(self.next_full_poll).saturating_duration_since(now)))
    }
}

impl Loads {
    fn new(sites: WalrusSites, fence: FencingToken) -> Self {
        let slots = CONCURRENCY.map(|(reason, limit)| (reason, Arc::new(Semaphore::new(limit))));
        let tasks = ItemTasks::default();
        Self { sites, fence, tasks, slots: slots.into(), failures: HashMap::new() }
    }

    fn forget_failures_except(&mut self, due: &[(Reason, Load)]) {
        let due: HashSet<_> =
            due.iter().map(|(reason, load)| (*reason, load.name.clone())).collect();
        self.failures.retain(|key, _| due.contains(key));
    }

    /// Starts the due loads that are neither running nor backing off. Each waits for a slot, in order.
    fn start(&mut self, due: Vec<(Reason, Load)>, now: Instant) {
        for (reason, load) in due {
            let key = (reason, load.name.clone());
            let is_backing_off = self.failures.get(&key).is_some_and(|(_, next)| now < *next);
            if is_backing_off || self.tasks.is_running(&key) {
                continue;
            }
            let (sites, slots) = (self.sites.clone(), Arc::clone(&self.slots[&reason]));
            let load = Load { fence: Some(self.fence), ..load };
            self.tasks.start(key, async move {
                let _slot = slots.acquire().await;
                sites.load(&load).await
            });
        }
    }

    fn collect_finished(&mut self) {
        for (key, result) in self.tasks.collect_finished() {
            let previous_failures = self.failures.remove(&key).map_or(0, |(count, _)| count);
            let (reason, name) = &key;
            // Anyone can create a site that fails to load, so only a database error counts for the job.
            let stored = match &result {
                Err(SiteError::Store(error)) => Err(wcdn_daemon::with_causes(error)),
                _ => Ok(()),
            };
            record_item(name, stored);
            let error = match result {
                Ok(Saved::Changed) => {
                    tracing::info!(%name, "updated a Walrus Site");
                    continue;
                }
                Ok(Saved::Unchanged) => continue,
                Ok(Saved::Stale) => None,
                Err(error) => Some(error),
            };
            if let Some(error) = error.as_ref().filter(|_| previous_failures == 0) {
                tracing::warn!(%name, error = error as &dyn Error, "cannot load a Walrus Site");
            }
            let interval = self.sites.config.poll_interval.duration();
            let delay = backoff(*reason, error.as_ref(), previous_failures, interval);
            self.failures
                .insert(key, (previous_failures.saturating_add(1), Instant::now() + delay));
        }
    }
}

/// Returns the wait after a failed load. The first retry is immediate.
fn backoff(
    reason: Reason,
    error: Option<&SiteError>,
    previous_failures: u32,
    poll_interval: Duration,
) -> Duration {
    let max_seconds = match (reason, error) {
        (Reason::Preload, Some(SiteError::Problem(WalrusSiteProblem::TooLarge))) => {
            return Duration::from_secs(60 * 60);
        }
        (Reason::Preload, Some(SiteError::Problem(_))) => 5 * 60,
        (Reason::Preload | Reason::Revalidate, _) => 60,
        (Reason::Pinned | Reason::Update | Reason::Recheck, _) => 15,
    };
    // Subtracting one interval makes the first delay zero.
    let max = Duration::from_secs(max_seconds).saturating_add(poll_interval);
    Backoff::new(poll_interval, max).delay(previous_failures) - poll_interval
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_loads_back_off_up_to_a_limit_for_their_reason() {
        let seconds = |reason, problem: Option<WalrusSiteProblem>| {
            let (error, interval) = (problem.map(SiteError::Problem), Duration::from_secs(5));
            [0, 1, 3, u32::MAX].map(|n| backoff(reason, error.as_ref(), n, interval).as_secs())
        };
        assert_eq!(seconds(Reason::Update, None), [0, 5, 15, 15]);
        assert_eq!(seconds(Reason::Preload, None), [0, 5, 35, 60]);
        assert_eq!(
            seconds(Reason::Preload, Some(WalrusSiteProblem::NameNotFound)),
            [0, 5, 35, 300]
        );
        assert_eq!(seconds(Reason::Preload, Some(WalrusSiteProblem::TooLarge)), [3_600; 4]);
    }
}
