//! Outbound HTTP: webhook delivery, and other POST requests to third-party servers.
//!
//! Events are queued in the database. One control plane at a time fans them out to the subscribed webhooks and delivers
//! them. If it dies before it records a result, the delivery is repeated with the same ID.
//!
//! - `courier`: the HTTP client, which rejects private addresses
//! - `custom`: batched writes of custom events
//! - `signing`: request signatures
//! - `verdict`: response classification and the retry policy
//! - `turn`: the delivery worker

mod courier;
mod custom;
mod signing;
mod turn;
mod verdict;

use std::time::Duration;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

pub(crate) use self::courier::{Answer, Courier, SendError};
use self::{custom::Custom, turn::Turn};
use crate::{
    config::Outgoing,
    jobs::Jobs,
    model::{
        hook::Root,
        webhook::{Delivery, Event, Tried, Webhook},
    },
    store::{Store, StoreError, now_ms},
};

/// The webhook delivery service. Clones share its state.
#[derive(Debug, Clone)]
pub(crate) struct Sending {
    courier: Courier,
    custom: Custom,
    /// The root key from which webhook secrets are derived.
    root: Root,
    tries: Family<Try, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Try {
    result: &'static str,
}

impl Sending {
    /// Starts webhook delivery as a job that runs on one control plane at a time.
    pub(crate) fn start(
        config: &Outgoing,
        store: Store,
        root: Root,
        registry: &mut Registry,
        jobs: &Jobs,
    ) -> Self {
        let (custom, writing) = Custom::new(store.clone());
        jobs.spawn(writing);
        let (courier, tries) = (Courier::new(config), Family::default());
        let sending = Self { courier, custom, root, tries };
        let help = "Webhook delivery attempts, by result";
        registry.register("webhook_tries", help, sending.tries.clone());
        let shared = sending.clone();
        jobs.run_as_singleton("webhooks", move |fence| {
            let turn = Turn { sending: shared.clone(), store: store.clone(), fence };
            async move { turn.run().await }
        });
        sending
    }

    /// Returns the outbound HTTP client, for other components to use.
    pub(crate) fn courier(&self) -> &Courier {
        &self.courier
    }

    /// Queues a custom event. Returns the number of webhooks that will receive it.
    pub(crate) async fn tell(&self, event: Event) -> Result<u32, StoreError> {
        self.custom.take(event).await
    }

    /// Returns a webhook's signing secret, to show to its owner.
    pub(crate) fn secret(&self, webhook: &Webhook) -> String {
        signing::secret(&self.root, &webhook.id, webhook.secret).expose()
    }

    /// Makes one delivery attempt and returns its result.
    pub(crate) async fn send(
        &self,
        to: &Webhook,
        delivery: &Delivery,
        patience: Duration,
    ) -> (Tried, Option<Answer>) {
        let at_ms = now_ms();
        let headers = signing::headers(&self.root, to, delivery, at_ms);
        let body = delivery.body.clone().into();
        let answered = self.courier.post(&to.url, headers, body, patience).await;
        let tried = verdict::tried(at_ms, &answered);
        let result = if tried.problem.is_empty() { "delivered" } else { "failed" };
        self.tries.get_or_create(&Try { result }).inc();
        (tried, answered.ok())
    }
}
