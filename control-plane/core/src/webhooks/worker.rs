//! The webhook delivery worker: fans events out to subscribed webhooks, and sends due deliveries.
//!
//! Webhooks are served independently. Each has a few dozen requests in flight, whose results are recorded in a batch
//! after a second, so an unresponsive receiver delays only its own deliveries. Such a receiver gets one request at a
//! time until it recovers.

use std::{collections::BTreeSet, pin::pin, time::Duration};

use futures_util::stream::{self, FuturesUnordered, StreamExt as _};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use wcdn_store::{
    Store,
    jobs::FencingToken,
    now_ms,
    webhooks::{
        deliveries::{DeliveryBatch, DeliveryResult},
        model::{AttemptRecord, Delivery, Webhook, WebhookId},
    },
};

use super::{WebhookSender, retry};

/// The delivery worker, which runs while this control plane holds the job.
#[derive(Debug)]
pub(super) struct DeliveryWorker {
    pub(super) sender: WebhookSender,
    pub(super) store: Store,
    pub(super) fence: FencingToken,
}

/// Polling interval for new events and due deliveries.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Timeout of one delivery attempt.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(15);

/// Maximum concurrent requests per webhook, and the number of failures after which it drops to one.
const MAX_IN_FLIGHT_DELIVERIES: usize = 32;
const UNHEALTHY_AFTER_FAILURES: u32 = 10;

/// Maximum size of a batch for one webhook, and how long the batch starts new requests. After a failover, deliveries
/// that were sent but not recorded are repeated.
const MAX_BATCH_DELIVERIES: u32 = 512;
const BATCH_WINDOW: Duration = Duration::from_secs(1);

/// Interval between checks for old deliveries and oversized backlogs.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// Retention period of deliveries.
const DELIVERY_RETENTION_MS: u64 = 30 * 86_400 * 1_000;

/// Maximum number of pending deliveries per webhook.
const MAX_PENDING_DELIVERIES: u64 = 1_000_000;

impl DeliveryWorker {
    pub(super) async fn run(self) {
        tokio::join!(
            Box::pin(self.run_fan_out()),
            Box::pin(self.send_due_deliveries()),
            Box::pin(self.clean_up_deliveries())
        );
    }

    /// Fans events out to the subscribed webhooks, in order.
    async fn run_fan_out(&self) {
        loop {
            if !self
                .store
                .retry_forever("fan out events", || self.store.fan_out_events(self.fence))
                .await
            {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Sends due deliveries to all webhooks concurrently.
    async fn send_due_deliveries(&self) {
        let (mut in_flight, mut active) = (FuturesUnordered::new(), BTreeSet::new());
        let mut poll = interval(POLL_INTERVAL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // Deliveries must be polled during this query: they may hold the database connections that it waits for.
        let mut due_webhooks = pin!(stream::unfold(poll, |mut poll| async move {
            poll.tick().await;
            let due = self
                .store
                .retry_forever("webhooks due", || self.store.webhooks_due(now_ms()))
                .await;
            Some((due, poll))
        }));
        loop {
            tokio::select! {
                Some(finished) = in_flight.next() => {
                    active.remove(&finished);
                }
                Some(due) = due_webhooks.next() => {
                    for webhook in due {
                        if active.insert(webhook.clone()) {
                            in_flight.push(self.drain_webhook_deliveries(webhook));
                        }
                    }
                }
            }
        }
    }

    /// Sends one webhook's due deliveries until none are left.
    async fn drain_webhook_deliveries(&self, id: WebhookId) -> WebhookId {
        loop {
            let webhook = self
                .store
                .retry_forever("live webhook", || self.store.active_webhook(&id, now_ms()))
                .await;
            let Some(webhook) = webhook else { return id };
            let limit =
                if webhook.failures < UNHEALTHY_AFTER_FAILURES { MAX_BATCH_DELIVERIES } else { 1 };
            let due = self
                .store
                .retry_forever("due deliveries", || self.store.due_deliveries(&id, now_ms(), limit))
                .await;
            if due.is_empty() {
                return id;
            }
            let results = self.attempt_batch(&webhook, due).await;
            let batch = build_delivery_batch(webhook, results);
            self.store
                .retry_forever("record delivery batch", || {
                    self.store.record_delivery_batch(self.fence, &batch)
                })
                .await;
        }
    }

    /// Sends deliveries with bounded concurrency until one fails or the batch's time is up. Those not started remain
    /// due.
    async fn attempt_batch(
        &self,
        webhook: &Webhook,
        due: Vec<Delivery>,
    ) -> Vec<(DeliveryResult, Option<Duration>)> {
        let (deadline, mut all_succeeded) = (Instant::now() + BATCH_WINDOW, true);
        let (mut due, mut in_flight, mut results) =
            (due.into_iter(), FuturesUnordered::new(), Vec::new());
        loop {
            while all_succeeded
                && in_flight.len() < MAX_IN_FLIGHT_DELIVERIES
                && Instant::now() < deadline
                && let Some(delivery) = due.next()
            {
                in_flight.push(self.attempt_delivery(webhook, delivery));
            }
            let Some(result) = in_flight.next().await else { return results };
            all_succeeded &= result.0.attempt.problem.is_empty();
            results.push(result);
        }
    }

    async fn attempt_delivery(
        &self,
        webhook: &Webhook,
        delivery: Delivery,
    ) -> (DeliveryResult, Option<Duration>) {
        let (tried, response) = self.sender.send(webhook, &delivery, DELIVERY_TIMEOUT).await;
        let jitter = rand::random::<f64>();
        let verdict = retry::retry_decision(&tried, delivery.attempts, response.as_ref(), jitter);
        let Delivery { id, subject, .. } = delivery;
        (
            DeliveryResult { id, subject, attempt: tried, outcome: verdict },
            retry::requested_delay(response.as_ref()),
        )
    }

    /// Deletes old deliveries, and disables webhooks whose backlog is too large.
    async fn clean_up_deliveries(&self) {
        loop {
            let before_ms = now_ms().saturating_sub(DELIVERY_RETENTION_MS);
            let prune = || self.store.prune_webhook_deliveries(self.fence, before_ms);
            while self.store.retry_forever("prune deliveries", prune).await {}
            let disable_full =
                || self.store.disable_backlogged_webhooks(self.fence, MAX_PENDING_DELIVERIES);
            for name in self.store.retry_forever("disable webhooks", disable_full).await {
                tracing::warn!(
                    webhook = name,
                    "webhook disabled because too many deliveries are pending"
                );
            }
            sleep(CLEANUP_INTERVAL).await;
        }
    }
}

/// Builds the database update for a batch of attempts.
fn build_delivery_batch(
    webhook: Webhook,
    tried: Vec<(DeliveryResult, Option<Duration>)>,
) -> DeliveryBatch {
    let now_ms = now_ms();
    let retry_after =
        tried.iter().filter_map(|(_, retry_after)| *retry_after).max().unwrap_or_default();
    let settled: Vec<DeliveryResult> = tried.into_iter().map(|(settled, _)| settled).collect();
    let attempts: Vec<AttemptRecord> =
        settled.iter().map(|settled| settled.attempt.clone()).collect();
    let end = retry::disable_reason(&webhook, &attempts, now_ms);
    if let Some(reason) = &end {
        tracing::warn!(webhook = webhook.name, reason, "webhook disabled");
    }
    let retry_after_ms = u64::try_from(retry_after.as_millis()).unwrap_or(u64::MAX);
    let rests_until_ms =
        if retry_after_ms == 0 { 0 } else { now_ms.saturating_add(retry_after_ms) };
    DeliveryBatch {
        webhook,
        results: settled,
        paused_until_ms: rests_until_ms,
        disable_reason: end,
        now_ms,
    }
}
