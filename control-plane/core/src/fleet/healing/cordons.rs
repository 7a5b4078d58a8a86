//! This control plane's view of the cordoned nodes, which must receive no traffic, and delivery of cordons to nodes.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::watch;
use wcdn_config as config;
use wcdn_proto::{NodeId, pb::edge::v1 as edge};
use wcdn_store::{Store, StoreError, fleet::cordons::model::Cordon};

use crate::jobs::{Job, Jobs};

type CordonMap = Arc<BTreeMap<NodeId, Cordon>>;

/// Cached set of cordoned nodes. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Cordons {
    store: Store,
    by_node: Arc<watch::Sender<CordonMap>>,
    /// Number of open sessions per node that supports cordons.
    supporting_sessions: Arc<Mutex<HashMap<NodeId, usize>>>,
    /// Whether new nodes are warmed.
    warmup_enabled: bool,
}

/// Subscription to the cordon state of one node.
#[derive(Debug)]
pub struct CordonWatcher {
    node: NodeId,
    cordons: Cordons,
    updates: watch::Receiver<CordonMap>,
    /// Startup cordon to send first, unless the node is already cordoned.
    startup_cordon: Option<edge::Cordon>,
    last_sent: Option<edge::Cordon>,
}

/// Polling interval for cordons set by other control planes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[wcdn_boxed::boxed]
impl Cordons {
    /// Loads the cordons.
    ///
    /// # Errors
    /// Database errors.
    pub async fn load(config: &config::Healing, store: Store) -> Result<Self, StoreError> {
        let (by_node, supporting_sessions) = (Arc::new(watch::Sender::default()), Arc::default());
        let warmup_enabled = config.enabled && config.warm;
        let cordons = Self { store, by_node, supporting_sessions, warmup_enabled };
        cordons.refresh().await?;
        Ok(cordons)
    }

    /// Reloads the cordons from the database.
    pub async fn refresh(&self) -> Result<(), StoreError> {
        let cordons = self.store.in_time(self.store.list_cordons()).await?;
        let by_node: BTreeMap<NodeId, Cordon> =
            cordons.into_iter().map(|cordon| (cordon.node.clone(), cordon)).collect();
        self.by_node.send_if_modified(|before| {
            let changed = **before != by_node;
            if changed {
                *before = Arc::new(by_node);
            }
            changed
        });
        Ok(())
    }

    /// Adds the job that polls for the cordons of other control planes. While it fails, nodes keep their state.
    pub fn add_jobs(&self, jobs: &Jobs) {
        if self.store.is_shared() {
            let job = Job::new("load-cordons", self.clone(), |cordons| cordons.refresh());
            jobs.add(job.every(POLL_INTERVAL).delayed());
        }
    }

    /// Returns whether `node` is cordoned.
    pub(crate) fn is_cordoned(&self, node: &NodeId) -> bool {
        self.by_node.borrow().contains_key(node)
    }

    /// Returns all cordons.
    pub fn all(&self) -> Vec<Cordon> {
        self.by_node.borrow().values().cloned().collect()
    }

    /// Returns the cordon of `node`, if any.
    pub fn get(&self, node: &NodeId) -> Option<Cordon> {
        self.by_node.borrow().get(node).cloned()
    }

    /// Returns whether `node` has declared to this control plane that it supports cordons.
    pub(crate) fn node_supports_cordons(&self, node: &NodeId) -> bool {
        self.supporting_sessions.lock().contains_key(node)
    }

    /// Subscribes the session of a node that supports cordons. `startup_cordon` is sent first if warming is enabled.
    pub fn subscribe_node(
        &self,
        node: &NodeId,
        startup_cordon: Option<edge::Cordon>,
    ) -> CordonWatcher {
        *self.supporting_sessions.lock().entry(node.clone()).or_default() += 1;
        let (cordons, updates) = (self.clone(), self.by_node.subscribe());
        let startup_cordon = startup_cordon.filter(|_| self.warmup_enabled);
        CordonWatcher { node: node.clone(), cordons, updates, startup_cordon, last_sent: None }
    }
}

#[wcdn_boxed::boxed]
impl CordonWatcher {
    /// Returns the node's current cordon state on the first call, then waits for each change.
    ///
    /// # Cancel safety
    /// No update is lost if the future is dropped.
    pub async fn next(&mut self) -> edge::Cordon {
        loop {
            let cordon = self.updates.borrow_and_update().get(&self.node).map(Cordon::to_wire);
            if let Some(startup_cordon) = self.startup_cordon.take().filter(|_| cordon.is_none()) {
                // The startup cordon expires on its own.
                self.last_sent = Some(edge::Cordon::default());
                return startup_cordon;
            }
            let cordon = cordon.unwrap_or_default();
            if self.last_sent.as_ref() != Some(&cordon) {
                self.last_sent = Some(cordon.clone());
                return cordon;
            }
            self.updates.changed().await.expect("its sender is held beside it");
        }
    }
}

impl Drop for CordonWatcher {
    fn drop(&mut self) {
        let mut supporting_sessions = self.cordons.supporting_sessions.lock();
        if let Some(sessions) = supporting_sessions.get_mut(&self.node) {
            *sessions -= 1;
            if *sessions == 0 {
                supporting_sessions.remove(&self.node);
            }
        }
    }
}
