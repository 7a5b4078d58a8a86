//! Outbound HTTP: webhook delivery, and other POST requests to third-party servers.
//!
//! Events are queued in the database. One control plane at a time fans them out to the subscribed webhooks and delivers
//! them. If it dies before it records a result, the delivery is repeated with the same ID.

mod client;
mod custom;
pub mod ops;
mod retry;
mod signing;
mod worker;

use std::time::Duration;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};
use wcdn_config::Outgoing;
use wcdn_store::{
    Store, StoreError, now_ms,
    purge::hooks::model::Root,
    webhooks::model::{AttemptRecord, Delivery, Event, Webhook},
};

pub use self::client::{OutboundClient, OutboundResponse, SendError};
use self::custom::CustomEventQueue;
use crate::jobs::Jobs;

/// The webhook delivery service. Clones share its state.
#[derive(Debug, Clone)]
pub struct WebhookSender {
    client: OutboundClient,
    custom_events: CustomEventQueue,
    /// The root key from which webhook secrets are derived.
    root_key: Root,
    attempts: Family<DeliveryAttemptLabels, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct DeliveryAttemptLabels {
    result: &'static str,
}

#[wcdn_boxed::boxed]
impl WebhookSender {
    pub fn new(config: &Outgoing, root_key: Root, registry: &mut Registry) -> Self {
        let custom_events = CustomEventQueue::new();
        let (client, attempts) = (OutboundClient::new(config), Family::default());
        let sender = Self { client, custom_events, root_key, attempts };
        let help = "Webhook delivery attempts, by result";
        registry.register("webhook_tries", help, sender.attempts.clone());
        sender
    }

    /// Adds the jobs that queue and deliver events. One control plane at a time delivers them.
    pub fn add_jobs(&self, store: &Store, jobs: &Jobs) {
        self.custom_events.add_writer(store, jobs);
        worker::add_jobs(self.clone(), store.clone(), jobs);
    }

    /// Returns the outbound HTTP client, for other components to use.
    pub fn outbound_client(&self) -> &OutboundClient {
        &self.client
    }

    /// Queues a custom event. Returns the number of webhooks that will receive it.
    pub(crate) async fn queue_custom_event(&self, event: Event) -> Result<u32, StoreError> {
        self.custom_events.enqueue(event).await
    }

    /// Returns a webhook's signing secret, to show to its owner.
    pub fn signing_secret(&self, webhook: &Webhook) -> String {
        signing::derive_secret(&self.root_key, &webhook.id, webhook.secret_version).expose()
    }

    /// Makes one delivery attempt and returns its result.
    pub async fn send(
        &self,
        webhook: &Webhook,
        delivery: &Delivery,
        timeout: Duration,
    ) -> (AttemptRecord, Option<OutboundResponse>) {
        let at_ms = now_ms();
        let headers = signing::signed_headers(&self.root_key, webhook, delivery, at_ms);
        let body = delivery.body.clone().into();
        let response = self.client.post(&webhook.url, headers, body, timeout).await;
        let attempt = retry::build_attempt_record(at_ms, &response);
        let result = if attempt.problem.is_empty() { "delivered" } else { "failed" };
        self.attempts.get_or_create(&DeliveryAttemptLabels { result }).inc();
        (attempt, response.ok())
    }
}
