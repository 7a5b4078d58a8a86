//! The webhook delivery worker: fans events out to subscribed webhooks, and sends due deliveries.
//!
//! Webhooks are served independently. Each has a few dozen requests in flight, whose results are recorded in a batch
//! after a second, so an unresponsive receiver delays only its own deliveries. Such a receiver gets one request at a
//! time until it recovers.

use std::{collections::BTreeSet, future::pending, time::Duration};

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::{Sending, verdict};
use crate::{
    model::webhook::{Delivery, Tried, Webhook, WebhookId},
    store::{
        Store, StoreError,
        jobs::Fence,
        now_ms,
        webhooks::deliveries::{Round, Settled},
    },
};

/// The delivery worker, which runs while this control plane holds the job.
#[derive(Debug)]
pub(super) struct Turn {
    pub(super) sending: Sending,
    pub(super) store: Store,
    pub(super) fence: Fence,
}

/// Polling interval for new events and due deliveries.
const LOOK: Duration = Duration::from_millis(250);

/// Timeout of one delivery attempt.
const PATIENCE: Duration = Duration::from_secs(15);

/// Maximum concurrent requests per webhook, and the number of failures after which it drops to one.
const TOGETHER: usize = 32;
const DOUBTFUL: u32 = 10;

/// Maximum size of a batch for one webhook, and how long the batch starts new requests. After a failover, deliveries
/// that were sent but not recorded are repeated.
const NOTED: u32 = 512;
const ROUND: Duration = Duration::from_secs(1);

/// Interval between checks for old deliveries and oversized backlogs.
const TIDY: Duration = Duration::from_secs(60);

/// Retention period of deliveries.
const KEPT_MS: u64 = 30 * 86_400 * 1_000;

/// Maximum number of pending deliveries per webhook.
const MOST_WAITING: u64 = 1_000_000;

/// Delay before retrying a failed database operation.
const PAUSE: Duration = Duration::from_secs(1);

impl Turn {
    pub(super) async fn run(self) {
        tokio::join!(Box::pin(self.spread()), Box::pin(self.send()), Box::pin(self.tidy()));
    }

    /// Fans events out to the subscribed webhooks, in order.
    async fn spread(&self) {
        loop {
            if !self.surely("spread", || self.store.spread_events(self.fence)).await {
                sleep(LOOK).await;
            }
        }
    }

    /// Sends due deliveries to all webhooks concurrently.
    async fn send(&self) {
        let (mut under_way, mut asked) = (FuturesUnordered::new(), BTreeSet::new());
        let mut look = interval(LOOK);
        look.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                Some(done) = under_way.next() => {
                    asked.remove(&done);
                }
                _ = look.tick() => {
                    let due = self.surely("look", || self.store.webhooks_due(now_ms())).await;
                    for webhook in due {
                        if asked.insert(webhook.clone()) {
                            under_way.push(self.serve(webhook));
                        }
                    }
                }
            }
        }
    }

    /// Sends one webhook's due deliveries until none are left.
    async fn serve(&self, id: WebhookId) -> WebhookId {
        loop {
            let webhook = self.surely("look", || self.store.live_webhook(&id, now_ms())).await;
            let Some(webhook) = webhook else { return id };
            let most = if webhook.failures < DOUBTFUL { NOTED } else { 1 };
            let due = self.surely("look", || self.store.due_deliveries(&id, now_ms(), most)).await;
            if due.is_empty() {
                return id;
            }
            let tried = self.attempt_some(&webhook, due).await;
            let round = round(webhook, tried);
            self.surely("settle", || self.store.settle(self.fence, &round)).await;
        }
    }

    /// Sends deliveries with bounded concurrency until one fails or the batch's time is up. Those not started remain
    /// due.
    async fn attempt_some(
        &self,
        to: &Webhook,
        due: Vec<Delivery>,
    ) -> Vec<(Settled, Option<Duration>)> {
        let (end, mut is_well) = (Instant::now() + ROUND, true);
        let (mut due, mut under_way, mut tried) =
            (due.into_iter(), FuturesUnordered::new(), Vec::new());
        loop {
            while is_well
                && under_way.len() < TOGETHER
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

    async fn attempt(&self, to: &Webhook, delivery: Delivery) -> (Settled, Option<Duration>) {
        let (tried, answer) = self.sending.send(to, &delivery, PATIENCE).await;
        let luck = rand::random::<f64>();
        let verdict = verdict::verdict(&tried, delivery.tries, answer.as_ref(), luck);
        let Delivery { id, subject, .. } = delivery;
        (Settled { id, subject, tried, verdict }, verdict::rest(answer.as_ref()))
    }

    /// Deletes old deliveries, and disables webhooks whose backlog is too large.
    async fn tidy(&self) {
        loop {
            let before_ms = now_ms().saturating_sub(KEPT_MS);
            let forget = || self.store.forget_deliveries(self.fence, before_ms);
            while self.surely("forget", forget).await {}
            let full = || self.store.disable_full_webhooks(self.fence, MOST_WAITING);
            for name in self.surely("count", full).await {
                tracing::warn!(
                    webhook = name,
                    "webhook disabled because too many deliveries are pending"
                );
            }
            sleep(TIDY).await;
        }
    }

    /// Retries a database operation until it succeeds. If this worker has lost the job, waits to be cancelled instead.
    async fn surely<T, W>(&self, what: &'static str, work: impl Fn() -> W) -> T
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
                    sleep(PAUSE).await;
                }
            }
        }
    }
}

/// Builds the database update for a batch of attempts.
fn round(webhook: Webhook, tried: Vec<(Settled, Option<Duration>)>) -> Round {
    let now_ms = now_ms();
    let rest = tried.iter().filter_map(|(_, rest)| *rest).max().unwrap_or_default();
    let settled: Vec<Settled> = tried.into_iter().map(|(settled, _)| settled).collect();
    let tries: Vec<Tried> = settled.iter().map(|settled| settled.tried.clone()).collect();
    let end = verdict::end(&webhook, &tries, now_ms);
    if let Some(reason) = &end {
        tracing::warn!(webhook = webhook.name, reason, "webhook disabled");
    }
    let rest_ms = u64::try_from(rest.as_millis()).unwrap_or(u64::MAX);
    let rests_until_ms = if rest_ms == 0 { 0 } else { now_ms.saturating_add(rest_ms) };
    Round { webhook, settled, rests_until_ms, end, now_ms }
}
