//! The health and backoff of full nodes, and the choice between them. All functions are pure.

use std::{fmt, time::Duration};

use tokio::time::Instant;
pub(super) use wcdn_probe::full_node::MAX_CHECKPOINT_AGE;
use wcdn_proto::{Backoff, Breaker, BreakerPolicy};
use wcdn_walrus::{
    Network,
    sites::{ServiceInfo, SuiError},
};

/// The condition of a full node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    Healthy,
    /// The node's chain is not verified yet, so it gets no calls.
    Unchecked,
    /// The node's latest checkpoint is this much older than the control plane's clock.
    BehindClock(Duration),
    /// The node is this many checkpoints behind the best node.
    BehindPeers(u64),
    /// The node rejected the last call because of its rate limit.
    RateLimited,
    /// The last call failed with this error.
    Failing(String),
    /// The node follows this other chain, so it gets no calls.
    WrongChain(String),
}

/// The results of the calls and health checks of one node.
#[derive(Debug, Clone)]
pub(super) struct NodeState {
    /// The chain that the node must follow. A private network accepts any.
    network: Option<Network>,
    last_check: Option<CheckResult>,
    /// The height from the last health check, or a higher one from a response since then.
    pub(super) checkpoint: Option<u64>,
    /// [`Health::Failing`] or [`Health::RateLimited`], until the node responds normally again.
    failure: Option<Health>,
    breaker: Breaker<Instant>,
    last_failed_call: Option<Instant>,
}

/// The result of a successful health check.
#[derive(Debug, Clone)]
struct CheckResult {
    chain: String,
    checkpoint: u64,
    checkpoint_age: Duration,
}

const CHECK_INTERVAL: Duration = Duration::from_secs(15);
const FAILING_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// About 45 seconds of checkpoints. Nodes are checked at different times, which accounts for up to a third of it.
const MAX_CHECKPOINTS_BEHIND: u64 = 200;

/// First and longest backoff after a failure.
const FAILURE_BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(2));

/// First and longest backoff after a rate limit response. Public nodes count calls in windows of 30 seconds.
const RATE_LIMIT_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));

/// Time for which other healthy nodes are preferred after a failed call. A node can pass health checks and still time
/// out on calls.
const DEMOTION: Duration = Duration::from_secs(30);

/// Characters of a chain name that are kept.
const MAX_CHAIN_NAME_CHARS: usize = 64;

/// Returns the health of each node.
pub(super) fn assess(states: &[NodeState]) -> Vec<Health> {
    let checkpoint = |state: &NodeState| Some(state.last_check.as_ref()?.checkpoint);
    let healthy = states.iter().filter(|state| state.own_health() == Health::Healthy);
    let best = healthy.filter_map(checkpoint).max().unwrap_or(0);
    let assess_node = |state: &NodeState| {
        let behind = checkpoint(state).map_or(0, |own| best.saturating_sub(own));
        match state.own_health() {
            Health::Healthy if behind > MAX_CHECKPOINTS_BEHIND => Health::BehindPeers(behind),
            health => health,
        }
    };
    states.iter().map(assess_node).collect()
}

/// Returns the index of the best node that is not in `tried`. It is in backoff only if all candidates are.
pub(super) fn select(states: &[NodeState], tried: &[usize], now: Instant) -> Option<usize> {
    let candidates = states.iter().zip(assess(states)).enumerate();
    candidates
        .filter(|(index, (state, _))| state.is_chain_verified() && !tried.contains(index))
        .min_by_key(|(_, (state, health))| {
            let is_demoted = state.last_failed_call.is_some_and(|at| now < at + DEMOTION);
            // Among failing nodes, the one that has waited longest goes first.
            let retry_at = state.failure.as_ref().map(|_| state.breaker.retry_at());
            (retry_at, *health != Health::Healthy, is_demoted)
        })
        .map(|(index, _)| index)
}

impl NodeState {
    pub(super) fn new(network: Option<Network>) -> Self {
        Self {
            network,
            last_check: None,
            checkpoint: None,
            failure: None,
            breaker: Breaker::default(),
            last_failed_call: None,
        }
    }

    /// Returns the node's health without comparing it to other nodes.
    pub(super) fn own_health(&self) -> Health {
        match (&self.last_check, &self.failure) {
            (Some(check), _) if !self.is_chain_verified() => {
                Health::WrongChain(check.chain.clone())
            }
            (_, Some(failure)) => failure.clone(),
            (None, _) if !self.is_chain_verified() => Health::Unchecked,
            (Some(check), _) if check.checkpoint_age > MAX_CHECKPOINT_AGE => {
                Health::BehindClock(check.checkpoint_age)
            }
            _ => Health::Healthy,
        }
    }

    /// Returns the remaining time for which the node gets no calls.
    pub(super) fn backoff(&self, now: Instant) -> Duration {
        self.breaker.open_until(now).map_or(Duration::ZERO, |until| until - now)
    }

    pub(super) fn is_check_due(&self, checked_at: Instant, now: Instant) -> bool {
        let elapsed = now.saturating_duration_since(checked_at);
        match self.own_health() {
            Health::RateLimited => elapsed >= FAILING_CHECK_INTERVAL && self.backoff(now).is_zero(),
            Health::Failing(_) | Health::Unchecked => elapsed >= FAILING_CHECK_INTERVAL,
            _ => elapsed >= CHECK_INTERVAL,
        }
    }

    /// Restarts the backoff of a failing node, so that waiting calls do not all try it at once.
    pub(super) fn begin_call(&mut self, now: Instant) {
        if self.failure.is_some() {
            self.breaker.reopen(&self.policy(), now);
        }
    }

    pub(super) fn record_call(&mut self, error: Option<&SuiError>, sent_at: Instant, now: Instant) {
        // A call that was in flight when another one failed neither extends nor ends that backoff.
        if self.last_failed_call.is_some_and(|failed_at| sent_at < failed_at) {
            return;
        }
        match error {
            Some(error @ (SuiError::RateLimited | SuiError::Unavailable(_))) => {
                self.last_failed_call = Some(now);
                self.fail(error, now);
            }
            // These depend on the request. A viewer must not be able to take a node out of service with one.
            Some(_) => {}
            None => self.recover(),
        }
    }

    pub(super) fn record_check(
        &mut self,
        result: &Result<ServiceInfo, SuiError>,
        now: Instant,
        now_ms: u64,
    ) {
        match result {
            Ok(info) => {
                let age_ms = info.timestamp_ms.map_or(0, |at_ms| now_ms.saturating_sub(at_ms));
                self.checkpoint = Some(info.checkpoint);
                self.last_check = Some(CheckResult {
                    chain: info.chain.chars().take(MAX_CHAIN_NAME_CHARS).collect(),
                    checkpoint: info.checkpoint,
                    checkpoint_age: Duration::from_millis(age_ms),
                });
                self.recover();
            }
            Err(error @ SuiError::RateLimited) => self.fail(error, now),
            // Frequent failed checks would otherwise keep the node in backoff, and no call would ever try it.
            Err(error) => self.failure = Some(Health::Failing(error.to_string())),
        }
    }

    fn is_chain_verified(&self) -> bool {
        self.network.is_none_or(|network| {
            self.last_check.as_ref().is_some_and(|check| check.chain == network.to_string())
        })
    }

    fn fail(&mut self, error: &SuiError, now: Instant) {
        self.failure = Some(match error {
            SuiError::RateLimited => Health::RateLimited,
            error => Health::Failing(error.to_string()),
        });
        self.breaker.open(&self.policy(), now);
    }

    fn recover(&mut self) {
        self.failure = None;
        self.breaker.reset();
    }

    fn policy(&self) -> BreakerPolicy {
        let is_rate_limited = self.failure == Some(Health::RateLimited);
        BreakerPolicy::new(if is_rate_limited { RATE_LIMIT_BACKOFF } else { FAILURE_BACKOFF })
    }
}

impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Healthy => f.write_str("healthy"),
            Self::Unchecked => f.write_str("the first health check has not finished"),
            Self::BehindClock(age) => write!(f, "its latest checkpoint is {} s old", age.as_secs()),
            Self::BehindPeers(count) => {
                write!(f, "it is {count} checkpoints behind another full node")
            }
            Self::RateLimited => f.write_str("it rejects calls because of its rate limit"),
            Self::Failing(error) => f.write_str(error),
            Self::WrongChain(chain) => {
                write!(f, "it follows the chain {chain:?}, which differs from walrus.network")
            }
        }
    }
}
