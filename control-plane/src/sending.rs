//! What goes out to the servers of others: events to webhooks, and whatever else is posted.
//!
//! Events wait in the store. One control plane at a time gives them to the webhooks that want them, and sends them; what it was about
//! to note when it died is sent again, under the same id.
//!
//! - `courier`: one request, to an address that may be asked
//! - `custom`: what somebody sends by a call
//! - `signing`: by what receivers know that it comes from here
//! - `verdict`: what an answer means, and when a message is sent again
//! - `turn`: the work of whoever has the job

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

/// What sends. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Sending {
    courier: Courier,
    custom: Custom,
    /// What secrets of webhooks follow from.
    root: Root,
    tries: Family<Try, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Try {
    result: &'static str,
}

impl Sending {
    /// Sends to webhooks, whenever no other control plane does.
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

    /// What posts to others, for whoever has something else to say.
    pub(crate) fn courier(&self) -> &Courier {
        &self.courier
    }

    /// Tells webhooks of something that somebody says. How many will hear of it.
    pub(crate) async fn tell(&self, event: Event) -> Result<u32, StoreError> {
        self.custom.take(event).await
    }

    /// The secret of a webhook, for its owner.
    pub(crate) fn secret(&self, webhook: &Webhook) -> String {
        signing::secret(&self.root, &webhook.id, webhook.secret).expose()
    }

    /// Sends a message once, and says what came of it.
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
