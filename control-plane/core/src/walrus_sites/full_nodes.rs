//! The pool of Sui full nodes: health checks, rate limits and failover.
//!
//! Calls go to the first healthy node in configuration order. They do not spill over to another node when that one
//! is busy, because nodes differ in height and a site must be read from a single view of the chain.

mod budget;
mod health;
mod inspect;
mod metrics;
mod replicas;
#[cfg(test)]
mod tests;

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::time::{Instant, sleep, timeout};
use wcdn_config::{Config, SuiFullNode};
use wcdn_daemon::config::Problems;
use wcdn_store::now_ms;
use wcdn_walrus::{
    BaseUrl, HttpClient, HttpOptions, Network,
    sites::{Observed, SuiClient, SuiError},
};

pub(crate) use self::inspect::FullNodeReport;
use self::{budget::Budget, health::NodeState, metrics::PoolMetrics};
pub use self::{budget::Priority, health::Health};
use crate::{
    jobs::{Job, Jobs},
    secrets::read_full_node_headers,
};

/// Handle to the full nodes. Clones share connections, health and rate limits.
#[derive(Debug, Clone)]
pub struct FullNodePool(Arc<PoolInner>);

/// Failure of a call on every node that could be tried.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PoolError {
    /// The pool's own rate limit or that of the node was reached.
    #[error(
        "the rate limit for Sui full node calls was reached; retry later, or use a node with a higher limit in \
         walrus_sites.full_nodes"
    )]
    RateLimited,
    /// No node returned a usable response.
    #[error("cannot read from Sui: {0}; run `wcdn doctor` to check the full nodes")]
    Unavailable(String),
}

/// The health of one full node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FullNodeStatus {
    pub url: BaseUrl,
    pub health: Health,
}

#[derive(Debug)]
struct PoolInner {
    nodes: Vec<Node>,
    /// One state for each of `nodes`.
    states: Mutex<Vec<NodeState>>,
    network: Option<Network>,
    metrics: PoolMetrics,
}

#[derive(Debug)]
struct Node {
    config: SuiFullNode,
    client: SuiClient,
    budget: Budget,
}

/// Timeout of one call, including connection setup and the response body.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Timeout of one health check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval at which a waiting call or health check looks at the nodes' states again.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);

impl FullNodePool {
    /// Creates the pool without connecting. On a public network, it needs [`Self::add_jobs`] to make calls.
    ///
    /// # Errors
    /// [`Problems`] names each headers file that cannot be used.
    pub fn new(config: &Config) -> Result<Self, Problems> {
        let nodes = config.walrus_sites.full_nodes(&config.walrus);
        Self::from_nodes(nodes, config.walrus.network.public())
    }

    /// Like [`Self::new`], for these nodes. Without a `network` to verify, the pool needs no health checks.
    pub(crate) fn from_nodes(
        nodes: Vec<SuiFullNode>,
        network: Option<Network>,
    ) -> Result<Self, Problems> {
        let (http, mut problems) = (HttpClient::new(HttpOptions::default()), Problems::default());
        let now = Instant::now();
        let build_node = |config: SuiFullNode| {
            let headers = read_full_node_headers(&config, &mut problems);
            let client = SuiClient::new(&http, &config.url, headers);
            Node { client, budget: Budget::new(config.requests_per_second, now), config }
        };
        let nodes: Vec<Node> = nodes.into_iter().map(build_node).collect();
        problems.into_result()?;
        let states = Mutex::new(vec![NodeState::new(network); nodes.len()]);
        Ok(Self(Arc::new(PoolInner { nodes, states, network, metrics: PoolMetrics::default() })))
    }

    /// Registers the pool's Prometheus metrics.
    pub fn register(&self, registry: &mut Registry) {
        self.0.metrics.register(registry);
    }

    /// Adds a worker that checks the health of each node.
    pub fn add_jobs(&self, jobs: &Jobs) {
        for index in 0..self.0.nodes.len() {
            let state = (self.clone(), Instant::now());
            let job = Job::new("check-full-nodes", state, move |(pool, checked_at)| {
                Box::pin(async move {
                    pool.check_health(index).await;
                    *checked_at = Instant::now();
                })
            });
            // A failed call shortens the interval, so it is computed again at each tick.
            jobs.add(job.due_when(RECHECK_INTERVAL, move |(pool, checked_at)| {
                pool.is_check_due(index, *checked_at)
            }));
        }
    }

    /// Makes one call, trying each node at most once. Before each attempt, it waits a bounded time for the rate limit
    /// and for the node's backoff.
    ///
    /// A response without a checkpoint gets the node's last known height, so that a lagging node is still recognized.
    ///
    /// # Errors
    /// [`PoolError`] describes the last failure.
    pub async fn call<T, F: Future<Output = Result<Observed<T>, SuiError>>>(
        &self,
        priority: Priority,
        request: impl Fn(SuiClient) -> F,
    ) -> Result<Observed<T>, PoolError> {
        let (mut tried, mut last_error) = (Vec::new(), None);
        loop {
            let index = match self.acquire(priority, &tried).await {
                Ok(index) => index,
                Err(error) => return Err(last_error.unwrap_or(error)),
            };
            let (node, sent_at) = (&self.0.nodes[index], Instant::now());
            let known_checkpoint = self.0.states.lock()[index].checkpoint;
            let result = self.send(CALL_TIMEOUT, request(node.client.clone())).await;
            self.update(index, |state| {
                let reported = result.as_ref().ok().and_then(|response| response.checkpoint);
                state.checkpoint = state.checkpoint.max(reported);
                state.record_call(result.as_ref().err(), sent_at, Instant::now());
            });
            let error = match result {
                Ok(Observed { value, checkpoint }) => {
                    return Ok(Observed { value, checkpoint: checkpoint.or(known_checkpoint) });
                }
                Err(SuiError::RateLimited) => PoolError::RateLimited,
                // Every node would reject the same request.
                Err(error @ SuiError::InvalidRequest(_)) => return Err(node.unavailable(error)),
                Err(error) => node.unavailable(error),
            };
            last_error = Some(error);
            tried.push(index);
        }
    }

    /// Decides without waiting whether a viewer's request may start to load a site.
    pub fn admit_discovery(&self) -> bool {
        let (states, now) = (self.0.states.lock(), Instant::now());
        let is_admitted = health::select(&states, &[], now).is_some_and(|index| {
            states[index].backoff(now).is_zero() && self.0.nodes[index].budget.admit_discovery(now)
        });
        if !is_admitted {
            self.0.metrics.count_call("throttled");
        }
        is_admitted
    }

    /// Returns the rate limit of the first node, in calls per second.
    pub(crate) fn calls_per_second(&self) -> u32 {
        self.0.nodes.first().map_or(1, |node| node.config.requests_per_second.max(1))
    }

    /// Returns the health of each node, in configuration order.
    pub fn statuses(&self) -> Vec<FullNodeStatus> {
        let healths = health::assess(&self.0.states.lock());
        let status = |(node, health): (&Node, Health)| FullNodeStatus {
            url: node.config.url.clone(),
            health,
        };
        self.0.nodes.iter().zip(healths).map(status).collect()
    }

    /// Waits for a node that is not in `tried` and takes a token from it. Returns the node's index.
    async fn acquire(&self, priority: Priority, tried: &[usize]) -> Result<usize, PoolError> {
        let deadline = Instant::now() + priority.max_wait();
        loop {
            let (wait, error) = match self.try_acquire(priority, tried) {
                Ok(index) => return Ok(index),
                Err(refusal) => refusal,
            };
            match wait.filter(|wait| Instant::now() + *wait <= deadline) {
                Some(wait) => sleep(wait.min(RECHECK_INTERVAL)).await,
                None => {
                    if error == PoolError::RateLimited {
                        self.0.metrics.count_call("throttled");
                    }
                    return Err(error);
                }
            }
        }
    }

    /// Takes a token now, or returns the reason against it and the time to wait, if waiting can help.
    fn try_acquire(
        &self,
        priority: Priority,
        tried: &[usize],
    ) -> Result<usize, (Option<Duration>, PoolError)> {
        let (mut states, now) = (self.0.states.lock(), Instant::now());
        let Some(index) = health::select(&states, tried, now) else {
            let healths = health::assess(&states);
            let reasons = self.0.nodes.iter().zip(&healths);
            let reasons: Vec<_> =
                reasons.map(|(node, health)| format!("{}: {health}", node.config.url)).collect();
            let wait = healths.contains(&Health::Unchecked).then_some(RECHECK_INTERVAL / 10);
            return Err((wait, PoolError::Unavailable(reasons.join(", "))));
        };
        let (node, state) = (&self.0.nodes[index], &mut states[index]);
        let backoff = state.backoff(now);
        if !backoff.is_zero() {
            let error = match state.own_health() {
                Health::RateLimited => PoolError::RateLimited,
                health => node.unavailable(health),
            };
            return Err((Some(backoff), error));
        }
        node.budget.take(priority, now).map_err(|wait| (Some(wait), PoolError::RateLimited))?;
        state.begin_call(now);
        Ok(index)
    }

    /// Runs one call with a timeout, and counts its outcome.
    async fn send<T>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<T, SuiError>>,
    ) -> Result<T, SuiError> {
        let timed_out = |_| Err(SuiError::Unavailable(format!("no response within {limit:?}")));
        let result = timeout(limit, call).await.unwrap_or_else(timed_out);
        self.0.metrics.count_response(result.as_ref().err());
        result
    }

    /// Calls one node whatever its health. Returns `None` if the rate limit had no token in time.
    async fn probe<T>(
        &self,
        index: usize,
        call: impl Future<Output = Result<Observed<T>, SuiError>>,
    ) -> Option<Result<T, SuiError>> {
        let take_token = async {
            while let Err(wait) = self.0.nodes[index].budget.take(Priority::Sync, Instant::now()) {
                sleep(wait).await;
            }
        };
        timeout(CHECK_TIMEOUT, take_token).await.ok()?;
        Some(self.send(CHECK_TIMEOUT, call).await.map(|response| response.value))
    }

    /// Checks one node. One replica that lags neither makes the node unhealthy nor lowers its known height.
    async fn check_health(&self, index: usize) {
        let known = self.0.states.lock()[index].checkpoint;
        let probe = || self.probe(index, self.0.nodes[index].client.service_info());
        let Some(result) = replicas::best_probe(known, probe).await else { return };
        let went_back = result.as_ref().is_ok_and(|info| Some(info.checkpoint) < known);
        self.update(index, |state| {
            let highest = state.checkpoint.filter(|_| !went_back);
            state.record_check(&result, Instant::now(), now_ms());
            state.checkpoint = state.checkpoint.max(highest);
        });
    }

    fn is_check_due(&self, index: usize, checked_at: Instant) -> bool {
        self.0.states.lock()[index].is_check_due(checked_at, Instant::now())
    }

    /// Changes the state of one node, and reports the resulting changes in health.
    fn update(&self, index: usize, change: impl FnOnce(&mut NodeState)) {
        let mut states = self.0.states.lock();
        let before = health::assess(&states);
        change(&mut states[index]);
        let after = health::assess(&states);
        self.0.metrics.set_healthy(after.iter().filter(|it| **it == Health::Healthy).count());
        drop(states);
        for ((node, before), after) in self.0.nodes.iter().zip(before).zip(after) {
            if std::mem::discriminant(&before) == std::mem::discriminant(&after) {
                continue;
            }
            let url = &node.config.url;
            match after {
                Health::Healthy => tracing::info!(%url, "Sui full node is healthy"),
                health => tracing::warn!(%url, %health, "Sui full node is unhealthy"),
            }
        }
    }
}

impl Node {
    fn unavailable(&self, reason: impl std::fmt::Display) -> PoolError {
        PoolError::Unavailable(format!("{}: {reason}", self.config.url))
    }
}
