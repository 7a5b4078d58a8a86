//! The webhook delivery worker: fans events out to subscribed webhooks, and sends due deliveries.
//!
//! Webhooks are served independently. Each has a few dozen requests in flight, whose results are recorded in a batch
//! after a second, so an unresponsive receiver delays only its own deliveries. Such a receiver gets one request at a
//! time until it recovers.

use std::{collections::BTreeSet, future::pending, time::Duration};

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::{WebhookSender, retry};
use crate::{
    model::webhook::{AttemptRecord, Delivery, Webhook, WebhookId},
    store::{
        Store, StoreError,
        jobs::Fence,
        now_ms,
        webhooks::deliveries::{DeliveryBatch, DeliveryResult},
    },
};

/// The delivery worker, which runs while this control plane holds the job.
#[derive(Debug)]
pub(super) struct DeliveryWorker {
    pub(super) sending: WebhookSender,
    pub(super) store: Store,
    pub(super) fence: Fence,
}

/// Polling interval for new events and due deliveries.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Timeout of one delivery attempt.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(15);

/// Maximum concurrent requests per webhook, and the number of failures after which it drops to one.
const MAX_IN_FLIGHT: usize = 32;
const UNHEALTHY_AFTER_FAILURES: u32 = 10;

/// Maximum size of a batch for one webhook, and how long the batch starts new requests. After a failover, deliveries
/// that were sent but not recorded are repeated.
const MAX_BATCH_DELIVERIES: u32 = 512;
const BATCH_WINDOW: Duration = Duration::from_secs(1);

/// Interval between checks for old deliveries and oversized backlogs.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// Retention period of deliveries.
const RETENTION_MS: u64 = 30 * 86_400 * 1_000;

/// Maximum number of pending deliveries per webhook.
const MAX_PENDING_DELIVERIES: u64 = 1_000_000;

/// Delay before retrying a failed database operation.
const STORE_RETRY_DELAY: Duration = Duration::from_secs(1);

impl DeliveryWorker {
    pub(super) async fn run(self) {
        tokio::join!(Box::pin(self.fan_out()), Box::pin(self.send()), Box::pin(self.clean_up()));
    }

    /// Fans events out to the subscribed webhooks, in order.
    async fn fan_out(&self) {
        loop {
            if !self.retry_forever("spread", || self.store.fan_out_events(self.fence)).await {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Sends due deliveries to all webhooks concurrently.
    async fn send(&self) {
        let (mut under_way, mut asked) = (FuturesUnordered::new(), BTreeSet::new());
        let mut look = interval(POLL_INTERVAL);
        look.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                Some(done) = under_way.next() => {
                    asked.remove(&done);
                }
                _ = look.tick() => {
                    let due = self.retry_forever("look", || self.store.webhooks_due(now_ms())).await;
                    for webhook in due {
                        if asked.insert(webhook.clone()) {
                            under_way.push(self.drain_webhook(webhook));
                        }
                    }
                }
            }
        }
    }

    /// Sends one webhook's due deliveries until none are left.
    async fn drain_webhook(&self, id: WebhookId) -> WebhookId {
        loop {
            let webhook =
                self.retry_forever("look", || self.store.live_webhook(&id, now_ms())).await;
            let Some(webhook) = webhook else { return id };
            let most =
                if webhook.failures < UNHEALTHY_AFTER_FAILURES { MAX_BATCH_DELIVERIES } else { 1 };
            let due =
                self.retry_forever("look", || self.store.due_deliveries(&id, now_ms(), most)).await;
            if due.is_empty() {
                return id;
            }
            let tried = self.attempt_batch(&webhook, due).await;
            let round = batch_result(webhook, tried);
            self.retry_forever("settle", || self.store.record_delivery_batch(self.fence, &round))
                .await;
        }
    }

    /// Sends deliveries with bounded concurrency until one fails or the batch's time is up. Those not started remain
    /// due.
    async fn attempt_batch(
        &self,
        to: &Webhook,
        due: Vec<Delivery>,
    ) -> Vec<(DeliveryResult, Option<Duration>)> {
        let (end, mut is_well) = (Instant::now() + BATCH_WINDOW, true);
        let (mut due, mut under_way, mut tried) =
            (due.into_iter(), FuturesUnordered::new(), Vec::new());
        loop {
            while is_well
                && under_way.len() < MAX_IN_FLIGHT
                && Instant::now() < end
                && let Some(delivery) = due.next()
            {
                under_way.push(self.attempt(to, delivery));
            }
            let Some(done) = under_way.next().await else { return tried };
            is_well &= done.0.tried.problem.is_empty();
            tried.push(done);
        }
    }

    async fn attempt(
        &self,
        to: &Webhook,
        delivery: Delivery,
    ) -> (DeliveryResult, Option<Duration>) {
        let (tried, answer) = self.sending.send(to, &delivery, DELIVERY_TIMEOUT).await;
        let luck = rand::random::<f64>();
        let verdict = retry::retry_decision(&tried, delivery.tries, answer.as_ref(), luck);
        let Delivery { id, subject, .. } = delivery;
        (DeliveryResult { id, subject, tried, verdict }, retry::requested_delay(answer.as_ref()))
    }

    /// Deletes old deliveries, and disables webhooks whose backlog is too large.
    async fn clean_up(&self) {
        loop {
            let before_ms = now_ms().saturating_sub(RETENTION_MS);
            let forget = || self.store.prune_webhook_deliveries(self.fence, before_ms);
            while self.retry_forever("forget", forget).await {}
            let full = || self.store.disable_full_webhooks(self.fence, MAX_PENDING_DELIVERIES);
            for name in self.retry_forever("count", full).await {
                tracing::warn!(
                    webhook = name,
                    "webhook disabled because too many deliveries are pending"
                );
            }
            sleep(CLEANUP_INTERVAL).await;
        }
    }

    /// Retries a database operation until it succeeds. If this worker has lost the job, waits to be cancelled instead.
    async fn retry_forever<T, W>(&self, what: &'static str, work: impl Fn() -> W) -> T
    where
        W: Future<Output = Result<T, StoreError>> + Send,
    {
        loop {
            match self.store.in_time(work()).await {
                Ok(done) => return done,
                Err(StoreError::Superseded { .. }) => pending().await,
                Err(error) => {
                    tracing::warn!(
                        what,
                        error = &error as &dyn std::error::Error,
                        "database operation for webhooks failed; retrying"
                    );
                    sleep(STORE_RETRY_DELAY).await;
                }
            }
        }
    }
}

/// Builds the database update for a batch of attempts.
fn batch_result(webhook: Webhook, tried: Vec<(DeliveryResult, Option<Duration>)>) -> DeliveryBatch {
    let now_ms = now_ms();
    let rest = tried.iter().filter_map(|(_, rest)| *rest).max().unwrap_or_default();
    let settled: Vec<DeliveryResult> = tried.into_iter().map(|(settled, _)| settled).collect();
    let tries: Vec<AttemptRecord> = settled.iter().map(|settled| settled.tried.clone()).collect();
    let end = retry::disable_reason(&webhook, &tries, now_ms);
    if let Some(reason) = &end {
        tracing::warn!(webhook = webhook.name, reason, "webhook disabled");
    }
    let rest_ms = u64::try_from(rest.as_millis()).unwrap_or(u64::MAX);
    let rests_until_ms = if rest_ms == 0 { 0 } else { now_ms.saturating_add(rest_ms) };
    DeliveryBatch { webhook, settled, rests_until_ms, end, now_ms }
}
