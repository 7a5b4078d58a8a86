//! The origin pool, and the tasks that probe its origins and check reports of corruption. Scoring and ejection rules are in
//! `wcdn_store::origins::model`.
//!
//! Rounds are made, and claims looked at, by one control plane of a cluster; whatever an operator asks for is
//! asked by the one that is called. All of them hear what edges report.

mod evidence;
mod inspector;
mod jobs;
mod metrics;
mod operators;
pub mod ops;
mod pools;
mod prober;
mod recorder;
mod refresh;
mod rounds;
mod verify;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::{
    sync::{Mutex as AsyncMutex, mpsc, oneshot},
    time::Instant,
};
use wcdn_config::Config;
use wcdn_proto::pb::edge::v1::{Lie, OriginTraffic};
use wcdn_store::{
    Store,
    fleet::model::NodeRegistration,
    jobs::FencingToken,
    origins::model::{
        probe::Probe,
        target::Key,
        traffic::{Claim, Traffic},
    },
};

use self::{
    metrics::HealthMetrics, operators::Lists, pools::Pools, prober::Prober, recorder::Answers,
    verify::Verifier,
};
use crate::log::Log;

/// What is known of origins, and how to know more. Clones share it.
#[derive(Debug, Clone)]
pub struct Monitor {
    pub pools: Pools,
    pub(crate) prober: Prober,
    pub lists: Lists,
    /// Held for lines, never across an await.
    pub traffic: Arc<Mutex<Traffic>>,
    store: Store,
    pub(crate) verifier: Verifier,
    metrics: Arc<HealthMetrics>,
    answers: mpsc::Sender<Answers>,
    claims: mpsc::Sender<Claim>,
    /// The receivers of those two queues, for the jobs that consume them.
    queued_answers: Arc<AsyncMutex<mpsc::Receiver<Answers>>>,
    queued_claims: Arc<AsyncMutex<mpsc::Receiver<Claim>>>,
    interval: Duration,
}

/// Who changes the pool, where it is nobody's hand.
const BY: &str = "health";

/// Answers that wait to be taken in: rounds, and what operators ask for.
const WAITING: usize = 64;

/// Claims of edges that wait to be looked at.
const CLAIMS: usize = 256;

#[wcdn_boxed::boxed]
impl Monitor {
    pub fn new(config: &Config, store: Store, log: Log, registry: &mut Registry) -> Self {
        let metrics = Arc::new(HealthMetrics::default());
        metrics.register(registry);
        let health = &config.health;
        let interval = health.interval.duration();
        let traffic = Arc::new(Mutex::new(Traffic::new(interval, Instant::now())));
        let (sender, answers) = mpsc::channel(WAITING);
        let (claims, claimed) = mpsc::channel(CLAIMS);
        let pools = Pools::new(log, config.base_pool());
        Self {
            pools,
            prober: Prober::new(config),
            lists: Lists::new(config),
            traffic,
            store,
            verifier: Verifier::new(config),
            metrics,
            answers: sender,
            claims,
            queued_answers: Arc::new(AsyncMutex::new(answers)),
            queued_claims: Arc::new(AsyncMutex::new(claimed)),
            interval,
        }
    }

    /// Takes what an edge reports of its origins.
    pub fn heard(&self, who: &NodeRegistration, origins: &[OriginTraffic], lies: &[Lie]) {
        let (claims, dropped) = self.traffic.lock().heard(who, origins, lies, Instant::now());
        self.metrics.dropped(dropped);
        for claim in claims {
            if self.claims.try_send(claim).is_err() {
                self.metrics.claimed("dropped");
            }
        }
    }

    /// Takes in what somebody asked for; returns once it is.
    pub async fn take(&self, probes: HashMap<Key, Vec<Probe>>) {
        self.send(probes, None).await;
    }

    async fn send(&self, probes: HashMap<Key, Vec<Probe>>, turn: Option<FencingToken>) {
        let (done, taken) = oneshot::channel();
        if self.answers.send(Answers { probes, turn, done }).await.is_ok() {
            // At the end of the process they are lost.
            drop(taken.await);
        }
    }
}
