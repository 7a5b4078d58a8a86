//! Selects publishers from the origin pool, ranked by how likely they are to succeed.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use wcdn_config::Config;
use wcdn_proto::{Backoff, Breaker, BreakerPolicy, OriginName};
use wcdn_store::{
    audit::model::{AuditAction, AuditDraft},
    keep_warm::model::KeepWarm,
    origins::model::{
        record::State,
        standing::Level,
        target::{Kind, Target},
    },
};
use wcdn_walrus::{Aggregator, BaseUrl, HttpClient, HttpOptions, Publisher, TokenSecret};

use super::{
    classify::{REASON_BUSY, REASON_INTERNAL, REASON_QUOTA},
    metrics::PublishingMetrics,
    sources::{AllEdges, all_edges, pick_aggregators, pick_warm_edges},
};
use crate::{fleet::Nodes, origins::Monitor, records::Records};

/// Secrets for authenticating to publishers, by publisher name.
pub type PublisherSecrets = HashMap<OriginName, TokenSecret>;

/// The available publishers and their recent failures.
#[derive(Debug)]
pub(super) struct Publishers {
    /// The health monitor, which holds the origin pool.
    health: Monitor,
    /// The client that reaches only public addresses. `trusted_client` is for hosts that the operator configured.
    public_client: HttpClient,
    trusted_client: HttpClient,
    allow_private: bool,
    configured_urls: BTreeMap<OriginName, BaseUrl>,
    /// The configured publishers that are Tusky endpoints. The previous release drops that attribute when it changes
    /// the pool.
    tusky: BTreeSet<OriginName>,
    secrets: PublisherSecrets,
    history: Mutex<HashMap<OriginName, FailureHistory>>,
    levels: Mutex<HealthCache>,
}

/// A publisher to try, with its client.
#[derive(Debug)]
pub(super) struct PublisherCandidate {
    pub(super) name: OriginName,
    pub(super) client: Publisher,
}

/// A publisher's failures since its last success.
#[derive(Debug, Clone, Copy, Default)]
struct FailureHistory {
    breaker: Breaker<Instant>,
    /// The number of consecutive failures that suggest an empty wallet.
    payment_failures: u32,
    /// The time of the last alert about the wallet.
    last_alert_at: Option<Instant>,
}

/// A cache of each publisher's health level, with the time it was read.
#[derive(Debug, Default)]
struct HealthCache {
    refreshed_at: Option<Instant>,
    levels: HashMap<OriginName, Level>,
}

/// A publisher's sort key. The lowest is tried first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PublisherRank {
    is_ejected: bool,
    /// Whether a different publisher was tried last, and may have paid.
    is_not_sticky: bool,
    has_just_failed: bool,
    is_worse_than_healthy: bool,
    /// The position in the pool.
    position: usize,
}

/// The connect timeout.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for which a publisher ranks lower after one failure, and after repeated failures.
const DEMOTION: BreakerPolicy = BreakerPolicy::new(
    Backoff::new(Duration::from_secs(30), Duration::from_secs(600)).with_factor(20),
);

/// TTL of the cached health levels.
const HEALTH_CACHE_TTL: Duration = Duration::from_secs(10);

/// Number of consecutive failures that trigger an alert. A single one may be caused by the blob.
const EMPTY_WALLET_THRESHOLD: u32 = 3;

/// Interval at which that alert is repeated. It fires for an hour each time, and uploads are retried at least every
/// half hour.
const ALERT_REPEAT_INTERVAL: Duration = Duration::from_secs(20 * 60);

impl Publishers {
    pub(super) fn new(config: &Config, health: Monitor, secrets: PublisherSecrets) -> Self {
        let client = |public_only| {
            HttpClient::new(HttpOptions {
                connect_timeout: CONNECT_TIMEOUT,
                public_only,
                ..HttpOptions::default()
            })
        };
        let configured_urls = config.publishers.iter().map(|it| (it.name.clone(), it.url.clone()));
        let tusky = config.publishers.iter().filter(|it| it.dialect.of_tusky().is_some());
        Self {
            health,
            public_client: client(true),
            trusted_client: client(false),
            allow_private: config.health.allow_private,
            configured_urls: configured_urls.collect(),
            tusky: tusky.map(|it| it.name.clone()).collect(),
            secrets,
            history: Mutex::default(),
            levels: Mutex::default(),
        }
    }

    /// Returns all publishers, best first. If `last` is given, that publisher comes before the others.
    pub(super) async fn ranked_candidates(
        &self,
        records: &Records,
        last: Option<&str>,
    ) -> Vec<PublisherCandidate> {
        self.refresh_health(records).await;
        let (now, history) = (Instant::now(), self.history.lock().clone());
        let targets = Target::all(&self.health.pools.now()).into_iter();
        let publishers = targets.filter(|target| target.key.kind == Kind::Publisher);
        let publishers = publishers.filter(|target| !self.is_tusky(target));
        let mut ranked: Vec<(PublisherRank, Target)> = {
            let levels = self.levels.lock();
            let rank = |(position, target): (usize, Target)| {
                let name = &target.key.name;
                let record = history.get(name).copied().unwrap_or_default();
                let level = levels.levels.get(name).copied().unwrap_or_default();
                let rank = PublisherRank {
                    is_ejected: target.origin.ejected,
                    is_not_sticky: last.is_some_and(|last| last != name.as_str()),
                    has_just_failed: record.is_backing_off(now),
                    is_worse_than_healthy: level < Level::Healthy,
                    position,
                };
                (rank, target)
            };
            publishers.enumerate().map(rank).collect()
        };
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, target)| self.build_candidate(target)).collect()
    }

    fn is_tusky(&self, target: &Target) -> bool {
        !target.origin.dialect.is_empty() || self.tusky.contains(&target.key.name)
    }

    fn build_candidate(&self, target: Target) -> PublisherCandidate {
        let Target { key, url, .. } = target;
        // Changing the pool must not give access to the control plane's private network (SSRF).
        let is_configured = self.configured_urls.get(&key.name) == Some(&url);
        let http = if is_configured || self.allow_private {
            &self.trusted_client
        } else {
            &self.public_client
        };
        let client = Publisher::new(http.clone(), url);
        let client = match self.secrets.get(&key.name) {
            Some(secret) => client.with_secret(secret.clone()),
            None => client,
        };
        PublisherCandidate { name: key.name, client }
    }

    /// Picks aggregators that are not ejected.
    pub(super) fn aggregators(&self) -> Vec<Aggregator> {
        pick_aggregators(&self.health)
    }

    /// Returns the sources for downloading a stored blob: edges, whose caches are free to read, and then aggregators.
    pub(super) fn download_sources(&self, nodes: &Nodes, warm: &[KeepWarm]) -> Vec<Aggregator> {
        [pick_warm_edges(nodes, &self.trusted_client, warm), pick_aggregators(&self.health)]
            .concat()
    }

    /// Returns the sources for a blob whose storage has ended: every edge, and aggregators in case another user has extended it.
    pub(super) fn recovery_sources(&self, nodes: &Nodes) -> (AllEdges, Vec<Aggregator>) {
        (all_edges(nodes, &self.trusted_client), pick_aggregators(&self.health))
    }

    /// Reloads the health levels if the cached ones have expired.
    async fn refresh_health(&self, records: &Records) {
        let now = Instant::now();
        let is_fresh = |levels: &HealthCache| {
            levels.refreshed_at.is_some_and(|refreshed_at| now < refreshed_at + HEALTH_CACHE_TTL)
        };
        if is_fresh(&self.levels.lock()) {
            return;
        }
        // Without health levels, the pool's order applies.
        let Ok(origins) = records.store.in_time(records.store.origins()).await else { return };
        let publishers = origins.into_iter().filter(|(key, _)| key.kind == Kind::Publisher);
        let levels = publishers.map(|(key, origin)| match origin.state {
            State::At(level) => (key.name, level),
            State::Ejected => (key.name, Level::Unhealthy),
        });
        *self.levels.lock() = HealthCache { refreshed_at: Some(now), levels: levels.collect() };
    }

    /// Records a successful request to a publisher.
    pub(super) fn record_success(&self, name: &OriginName, metrics: &PublishingMetrics) {
        let before = self.history.lock().insert(name.clone(), FailureHistory::default());
        metrics.set_publisher_failing(name, false);
        if before.is_some_and(|before| before.payment_failures >= EMPTY_WALLET_THRESHOLD) {
            tracing::info!(publisher = %name, "publisher recovered");
        }
    }

    /// Clears the failure history, after another control plane has taken over.
    pub(super) fn clear_history(&self) {
        self.history.lock().clear();
    }

    /// Records a failed request. If the publisher seems unable to pay, raises an alert before the others run out of
    /// funds too.
    pub(super) fn record_failure(
        &self,
        name: &OriginName,
        reason: &'static str,
        records: &Records,
        metrics: &PublishingMetrics,
    ) {
        let payment_failures = self
            .history
            .lock()
            .entry(name.clone())
            .or_default()
            .add_failure(reason, Instant::now());
        if let Some(payment_failures) = payment_failures {
            metrics.set_publisher_failing(name, true);
            tracing::warn!(
                publisher = %name,
                "publisher is failing repeatedly; its wallet may be empty"
            );
            let detail = json!({"failures": payment_failures});
            records.audit.note(AuditDraft::system(
                AuditAction::PUBLISHER_FAILING,
                name.to_string(),
                detail,
            ));
        }
    }
}

impl FailureHistory {
    /// Records a failure. Returns the number of consecutive payment failures if an alert is due.
    fn add_failure(&mut self, reason: &str, now: Instant) -> Option<u32> {
        if reason == REASON_BUSY {
            self.breaker.reopen(&DEMOTION, now);
        } else {
            self.breaker.open(&DEMOTION, now);
        }
        let is_payment_failure = [REASON_INTERNAL, REASON_QUOTA].contains(&reason);
        self.payment_failures = if is_payment_failure { self.payment_failures + 1 } else { 0 };
        let is_due = self.payment_failures == EMPTY_WALLET_THRESHOLD
            || self
                .last_alert_at
                .is_some_and(|alerted_at| now >= alerted_at + ALERT_REPEAT_INTERVAL);
        (self.payment_failures >= EMPTY_WALLET_THRESHOLD && is_due).then(|| {
            self.last_alert_at = Some(now);
            self.payment_failures
        })
    }

    /// Returns whether the publisher is backing off, so that others are tried first.
    fn is_backing_off(&self, now: Instant) -> bool {
        self.breaker.open_until(now).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_publisher_is_retried_once_before_failover() {
        let failed = Instant::now();
        let rests = |failures, seconds| {
            let mut record = FailureHistory::default();
            for _ in 0..failures {
                record.add_failure(REASON_INTERNAL, failed);
            }
            // Overload does not count as a repeated failure.
            record.add_failure(REASON_BUSY, failed);
            record.is_backing_off(failed + Duration::from_secs(seconds))
        };
        assert!(rests(1, 29) && !rests(1, 31) && rests(2, 31) && !rests(2, 601));
        assert!(!FailureHistory::default().is_backing_off(failed));
    }

    #[test]
    fn empty_wallet_is_reported_repeatedly_until_funded() {
        let (mut record, began) = (FailureHistory::default(), Instant::now());
        let mut fail = |reason, minute: u64| {
            record.add_failure(reason, began + Duration::from_secs(60 * minute))
        };
        let told = [0, 1, 2, 3, 21, 22, 52].map(|minute| fail(REASON_INTERNAL, minute));
        assert_eq!(told, [None, None, Some(3), None, None, Some(6), Some(7)]);
        assert_eq!([fail(REASON_BUSY, 90), fail(REASON_INTERNAL, 91)], [None, None]);
    }

    #[test]
    fn previous_publisher_comes_first_and_ejected_ones_last() {
        let best = PublisherRank {
            is_ejected: false,
            is_not_sticky: true,
            has_just_failed: false,
            is_worse_than_healthy: false,
            position: 0,
        };
        let mut ranks = [
            PublisherRank { is_ejected: true, is_not_sticky: false, ..best },
            PublisherRank { has_just_failed: true, position: 1, ..best },
            PublisherRank { is_worse_than_healthy: true, position: 2, ..best },
            PublisherRank { position: 3, ..best },
            PublisherRank { position: 4, ..best },
            // It may have paid for what it is to store.
            PublisherRank { is_not_sticky: false, has_just_failed: true, position: 5, ..best },
        ];
        ranks.sort_unstable();
        assert_eq!(ranks.map(|rank| rank.position), [5, 3, 4, 2, 1, 0]);
    }
}
