//! Nodes that are to take no more viewers, as this control plane knows them, and whoever tells the nodes.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::watch, time::sleep};
use wcdn_proto::{NodeId, pb::edge::v1 as edge};

use crate::{
    config,
    jobs::Jobs,
    model::cordon::Cordon,
    store::{Store, StoreError},
};

type Known = Arc<BTreeMap<NodeId, Cordon>>;

/// What is known of them. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Cordons {
    store: Store,
    known: Arc<watch::Sender<Known>>,
    /// Nodes that do what a cordon says, by how many sessions.
    heeding: Arc<Mutex<HashMap<NodeId, usize>>>,
    /// Whether nodes are warmed that start.
    warms: bool,
}

/// What one node is to be told.
#[derive(Debug)]
pub(crate) struct Told {
    node: NodeId,
    cordons: Cordons,
    known: watch::Receiver<Known>,
    /// What it hears first, unless it is cordoned already.
    greeting: Option<edge::Cordon>,
    last: Option<edge::Cordon>,
}

/// Between two looks at what other control planes said.
const OTHERS: Duration = Duration::from_secs(1);

impl Cordons {
    /// Reads them, and again while others may change them.
    ///
    /// # Errors
    /// Those of the store.
    pub(crate) async fn start(
        config: &config::Healing,
        store: Store,
        jobs: &Jobs,
    ) -> Result<Self, StoreError> {
        let (known, heeding) = (Arc::new(watch::Sender::default()), Arc::default());
        let warms = config.enabled && config.warm;
        let cordons = Self { store, known, heeding, warms };
        cordons.refresh().await?;
        if cordons.store.is_shared() {
            let following = cordons.clone();
            jobs.spawn(async move { following.follow().await });
        }
        Ok(cordons)
    }

    /// Reads them again: somebody changed one.
    pub(crate) async fn refresh(&self) -> Result<(), StoreError> {
        let cordons = self.store.in_time(self.store.cordons()).await?;
        let known: BTreeMap<NodeId, Cordon> =
            cordons.into_iter().map(|cordon| (cordon.node.clone(), cordon)).collect();
        self.known.send_if_modified(|before| {
            let is_other = **before != known;
            if is_other {
                *before = Arc::new(known);
            }
            is_other
        });
        Ok(())
    }

    async fn follow(&self) {
        loop {
            sleep(OTHERS).await;
            // While the store does not answer, nodes stay as they are.
            if let Err(error) = self.refresh().await {
                tracing::debug!(
                    error = &error as &dyn std::error::Error,
                    "cannot read the list of cordoned edges"
                );
            }
        }
    }

    /// Whether a node is to take no viewers.
    pub(crate) fn has(&self, node: &NodeId) -> bool {
        self.known.borrow().contains_key(node)
    }

    /// All of them.
    pub(crate) fn all(&self) -> Vec<Cordon> {
        self.known.borrow().values().cloned().collect()
    }

    /// Why, if so.
    pub(crate) fn of(&self, node: &NodeId) -> Option<Cordon> {
        self.known.borrow().get(node).cloned()
    }

    /// Whether a node has said to this control plane that it does what a cordon says.
    pub(crate) fn are_heeded_by(&self, node: &NodeId) -> bool {
        self.heeding.lock().contains_key(node)
    }

    /// What a node that knows what cordons are is to be told, in a session: at first this greeting, if nodes are warmed.
    pub(crate) fn tell(&self, node: &NodeId, greeting: Option<edge::Cordon>) -> Told {
        *self.heeding.lock().entry(node.clone()).or_default() += 1;
        let (cordons, known) = (self.clone(), self.known.subscribe());
        let greeting = greeting.filter(|_| self.warms);
        Told { node: node.clone(), cordons, known, greeting, last: None }
    }
}

impl Told {
    /// The next thing to tell: at first how it is, then whatever changes that. It waits for ever where nothing does.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(crate) async fn next(&mut self) -> edge::Cordon {
        loop {
            let cordon = self.known.borrow_and_update().get(&self.node).map(Cordon::to_wire);
            if let Some(greeting) = self.greeting.take().filter(|_| cordon.is_none()) {
                // It ends by itself.
                self.last = Some(edge::Cordon::default());
                return greeting;
            }
            let cordon = cordon.unwrap_or_default();
            if self.last.as_ref() != Some(&cordon) {
                self.last = Some(cordon.clone());
                return cordon;
            }
            self.known.changed().await.expect("its sender is held beside it");
        }
    }
}

impl Drop for Told {
    fn drop(&mut self) {
        let mut heeding = self.cordons.heeding.lock();
        if let Some(sessions) = heeding.get_mut(&self.node) {
            *sessions -= 1;
            if *sessions == 0 {
                heeding.remove(&self.node);
            }
        }
    }
}
