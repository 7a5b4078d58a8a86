//! Outbound HTTP: webhook delivery, and other POST requests to third-party servers.
//!
//! Events are queued in the database. One control plane at a time fans them out to the subscribed webhooks and delivers
//! them. If it dies before it records a result, the delivery is repeated with the same ID.
//!
//! - `client`: the HTTP client, which rejects private addresses
//! - `custom`: batched writes of custom events
//! - `signing`: request signatures
//! - `retry`: response classification and the retry policy
//! - `worker`: the delivery worker

mod client;
mod custom;
mod retry;
mod signing;
mod worker;

use std::time::Duration;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

pub(crate) use self::client::{OutboundClient, OutboundResponse, SendError};
use self::{custom::CustomEventQueue, worker::DeliveryWorker};
use crate::{
    config::Outgoing,
    jobs::Jobs,
    model::{
        hook::Root,
        webhook::{AttemptRecord, Delivery, Event, Webhook},
    },
    store::{Store, StoreError, now_ms},
};

/// The webhook delivery service. Clones share its state.
#[derive(Debug, Clone)]
pub(crate) struct WebhookSender {
    courier: OutboundClient,
    custom: CustomEventQueue,
    /// The root key from which webhook secrets are derived.
    root: Root,
    tries: Family<AttemptLabels, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct AttemptLabels {
    result: &'static str,
}

impl WebhookSender {
    /// Starts webhook delivery as a job that runs on one control plane at a time.
    pub(crate) fn start(
        config: &Outgoing,
        store: Store,
        root: Root,
        registry: &mut Registry,
        jobs: &Jobs,
    ) -> Self {
        let (custom, writing) = CustomEventQueue::new(store.clone());
        jobs.spawn(writing);
        let (courier, tries) = (OutboundClient::new(config), Family::default());
        let sending = Self { courier, custom, root, tries };
        let help = "Webhook delivery attempts, by result";
        registry.register("webhook_tries", help, sending.tries.clone());
        let shared = sending.clone();
        jobs.run_as_singleton("webhooks", move |fence| {
            let turn = DeliveryWorker { sending: shared.clone(), store: store.clone(), fence };
            async move { turn.run().await }
        });
        sending
    }

    /// Returns the outbound HTTP client, for other components to use.
    pub(crate) fn outbound_client(&self) -> &OutboundClient {
        &self.courier
    }

    /// Queues a custom event. Returns the number of webhooks that will receive it.
    pub(crate) async fn queue_custom_event(&self, event: Event) -> Result<u32, StoreError> {
        self.custom.enqueue(event).await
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
    ) -> (AttemptRecord, Option<OutboundResponse>) {
        let at_ms = now_ms();
        let headers = signing::headers(&self.root, to, delivery, at_ms);
        let body = delivery.body.clone().into();
        let answered = self.courier.post(&to.url, headers, body, patience).await;
        let tried = retry::attempt_record(at_ms, &answered);
        let result = if tried.problem.is_empty() { "delivered" } else { "failed" };
        self.tries.get_or_create(&AttemptLabels { result }).inc();
        (tried, answered.ok())
    }
}
