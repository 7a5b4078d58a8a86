//! This control plane's copy of the regions' drain states, which sessions send to their edges.

use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::sync::watch;
use wcdn_proto::{Region, pb::edge::v1 as edge};
use wcdn_store::{Store, StoreError, fleet::regions::model::DrainStates};

use crate::jobs::{Job, Jobs};

/// Polling interval for changes by other control planes.
const SHARED_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Polling interval of a single control plane. It only has to find a change whose request was cancelled after the commit.
const LOCAL_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Cached drain states. Clones share the same state.
#[derive(Debug, Clone)]
pub struct RegionDrains {
    store: Store,
    states: watch::Sender<DrainStates>,
}

/// A subscription to the drain state of one region.
#[derive(Debug)]
pub struct DrainWatcher {
    region: Region,
    epoch: u64,
    states: watch::Receiver<DrainStates>,
}

#[wcdn_boxed::boxed]
impl RegionDrains {
    /// Loads the drain states.
    ///
    /// # Errors
    /// Database errors.
    pub async fn load(store: Store) -> Result<Self, StoreError> {
        let drains = Self { store, states: watch::Sender::default() };
        drains.refresh().await?;
        Ok(drains)
    }

    /// Subscribes a session that belongs to the log epoch `epoch`.
    pub fn subscribe(&self, region: &Region, epoch: u64) -> DrainWatcher {
        DrainWatcher { region: region.clone(), epoch, states: self.states.subscribe() }
    }

    /// Reads the states from the database, and notifies sessions of any change.
    pub(super) async fn refresh(&self) -> Result<DrainStates, StoreError> {
        let states = self.store.in_time(self.store.region_drains()).await?;
        if *self.states.borrow() != states {
            self.states.send_replace(states.clone());
        }
        Ok(states)
    }

    /// Adds the job that polls the drain states.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let interval =
            if self.store.is_shared() { SHARED_POLL_INTERVAL } else { LOCAL_POLL_INTERVAL };
        let job = Job::new("load-drains", self.clone(), |drains| {
            async { drains.refresh().await.map(drop) }.boxed()
        });
        jobs.add(job.every(interval).delayed());
    }
}

#[wcdn_boxed::boxed]
impl DrainWatcher {
    /// Returns the region's current state.
    pub fn current(&self) -> edge::RegionDrain {
        let states = self.states.borrow();
        let state = states.get(&self.region);
        edge::RegionDrain {
            region: self.region.to_string(),
            drained: state.is_some_and(|state| state.drain.is_some()),
            epoch: self.epoch,
            revision: state.map_or(0, |state| state.revision),
        }
    }

    /// Waits until any region changes, and returns the state of this one. Returns `None` if no more changes can occur.
    ///
    /// # Cancel safety
    /// No change is lost if the future is dropped.
    pub async fn changed(&mut self) -> Option<edge::RegionDrain> {
        self.states.changed().await.ok()?;
        Some(self.current())
    }
}
