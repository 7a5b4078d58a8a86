//! The turn of this control plane to send: events go to the webhooks that want them, and each webhook is sent what is due.
//!
//! Webhooks do not wait for each other. What is due at one is sent a few dozen messages at a time, and noted together after a second: so a
//! receiver that says nothing holds up its own messages and no others. It is asked for one at a time until it answers again.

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

/// Who sends, for as long as nobody else does.
#[derive(Debug)]
pub(super) struct Turn {
    pub(super) sending: Sending,
    pub(super) store: Store,
    pub(super) fence: Fence,
}

/// Between two looks for events, and for what is due.
const LOOK: Duration = Duration::from_millis(250);

/// How long a receiver may take.
const PATIENCE: Duration = Duration::from_secs(15);

/// Messages to one webhook that are under way together, and failures after which it is one.
const TOGETHER: usize = 32;
const DOUBTFUL: u32 = 10;

/// Messages to one webhook that are noted together, and for how long they are begun with: what was sent and not noted is sent again by
/// whoever takes over.
const NOTED: u32 = 512;
const ROUND: Duration = Duration::from_secs(1);

/// Between two looks at what is old, or too much.
const TIDY: Duration = Duration::from_secs(60);

/// How long deliveries are kept.
const KEPT_MS: u64 = 30 * 86_400 * 1_000;

/// Deliveries that may wait for one webhook.
const MOST_WAITING: u64 = 1_000_000;

/// Between two tries to ask a store that does not answer.
const PAUSE: Duration = Duration::from_secs(1);

impl Turn {
    pub(super) async fn run(self) {
        tokio::join!(Box::pin(self.spread()), Box::pin(self.send()), Box::pin(self.tidy()));
    }

    /// Gives events to the webhooks that want them, in their order.
    async fn spread(&self) {
        loop {
            if !self.surely("spread", || self.store.spread_events(self.fence)).await {
                sleep(LOOK).await;
            }
        }
    }

    /// Sends what is due, to each webhook beside the others.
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

    /// Sends a webhook what is due, until nothing is.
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

    /// Sends messages, a few at a time, for as long as that goes well. What was not begun with is due still.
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

    /// Forgets what is old, and disables webhooks for which too much waits.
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

    /// Does this with the store, and again until it answers. Whoever has no turn any more waits here for the end of this one.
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

/// What is written down of messages that were sent together.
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
