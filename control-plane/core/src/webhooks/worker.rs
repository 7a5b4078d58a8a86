//! The webhook delivery worker: fans events out to subscribed webhooks, and sends due deliveries.
//!
//! Webhooks are served independently. Each has a few dozen requests in flight, whose results are recorded in a batch
//! after a second, so an unresponsive receiver delays only its own deliveries. Such a receiver gets one request at a
//! time until it recovers.

use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream::FuturesUnordered};
use tokio::time::Instant;
use wcdn_store::{
    Store, StoreError,
    jobs::FencingToken,
    now_ms,
    webhooks::{
        deliveries::{DeliveryBatch, DeliveryResult},
        model::{AttemptRecord, Delivery, Webhook, WebhookId},
    },
};

use super::{WebhookSender, retry};
use crate::jobs::{ItemTasks, Job, Jobs, Next, RetryForever as _, report_backlog};

/// The state that the delivery jobs share while this control plane holds their lease.
#[derive(Debug, Clone)]
struct DeliveryWorker {
    sender: WebhookSender,
    store: Store,
    fence: FencingToken,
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

pub(super) fn add_jobs(sender: WebhookSender, store: Store, jobs: &Jobs) {
    jobs.add_singleton("webhooks", move |fence, leased| {
        let worker = DeliveryWorker { sender: sender.clone(), store: store.clone(), fence };
        let fan_out = Job::new("fan-out-events", worker.clone(), |it| it.fan_out().boxed());
        leased.add(fan_out.every(POLL_INTERVAL));
        let state = (worker.clone(), ItemTasks::default());
        let send = Job::new("send-webhooks", state, |(worker, sending)| {
            worker.start_due_webhooks(sending).boxed()
        });
        leased.add(send.every(POLL_INTERVAL));
        let prune = Job::new("prune-webhook-deliveries", worker, |it| it.clean_up().boxed());
        leased.add(prune.every(CLEANUP_INTERVAL));
    });
}

impl DeliveryWorker {
    /// Fans a batch of events out to the subscribed webhooks, in order.
    async fn fan_out(&self) -> Result<Next, StoreError> {
        Ok(Next::more_if(self.store.in_time(self.store.fan_out_events(self.fence)).await?))
    }

    /// Starts a task for each webhook that has due deliveries.
    async fn start_due_webhooks(
        &self,
        sending: &mut ItemTasks<WebhookId>,
    ) -> Result<(), StoreError> {
        sending.collect_finished();
        let due = self.store.in_time(self.store.webhooks_due(now_ms())).await?;
        report_backlog(due.len() as u64);
        for id in due {
            if !sending.is_running(&id) {
                sending.start(id.clone(), self.clone().drain_webhook_deliveries(id));
            }
        }
        Ok(())
    }

    /// Sends one webhook's due deliveries until none are left.
    async fn drain_webhook_deliveries(self, id: WebhookId) {
        loop {
            let webhook = self
                .store
                .retry_forever("live webhook", || self.store.active_webhook(&id, now_ms()))
                .await;
            let Some(webhook) = webhook else { return };
            let limit =
                if webhook.failures < UNHEALTHY_AFTER_FAILURES { MAX_BATCH_DELIVERIES } else { 1 };
            let due = self
                .store
                .retry_forever("due deliveries", || self.store.due_deliveries(&id, now_ms(), limit))
                .await;
            if due.is_empty() {
                return;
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
    async fn clean_up(&self) -> Result<Next, StoreError> {
        let store = &self.store;
        let before_ms = now_ms().saturating_sub(DELIVERY_RETENTION_MS);
        if store.in_time(store.prune_webhook_deliveries(self.fence, before_ms)).await? {
            return Ok(Next::More);
        }
        let disable = store.disable_backlogged_webhooks(self.fence, MAX_PENDING_DELIVERIES);
        for name in store.in_time(disable).await? {
            tracing::warn!(
                webhook = name,
                "webhook disabled because too many deliveries are pending"
            );
        }
        Ok(Next::Idle)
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
