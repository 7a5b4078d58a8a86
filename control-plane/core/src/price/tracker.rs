//! Keeps the prices current. They come from the chain, or from the last purchase if the chain cannot be read or disagrees.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio::time::timeout;
use wcdn_config::Config;
use wcdn_proto::ObjectId;
use wcdn_store::{Store, StoreError, publishing::price::ObservedPrice};
use wcdn_walrus::{FullNode, Headers, HttpClient, HttpOptions, Prices};

use super::model::{PriceModel, observed_price};
use crate::jobs::{Job, JobError, Jobs};

/// A handle to the current prices. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct PriceTracker(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    store: Store,
    /// The full node and the system object.
    chain: Option<(FullNode, ObjectId)>,
    interval: Duration,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    model: PriceModel,
    /// Whether the last read of the chain succeeded.
    is_chain_current: bool,
    /// The purchase that the database held at the last read. A different one must be more recent.
    loaded: Option<ObservedPrice>,
}

/// Maximum time between two reads.
const READ_INTERVAL: Duration = Duration::from_secs(60);

const READ_TIMEOUT: Duration = Duration::from_secs(10);

impl PriceTracker {
    /// Creates a tracker that knows the last purchase.
    pub(crate) async fn load(
        config: &Config,
        headers: Headers,
        store: &Store,
    ) -> Result<Self, StoreError> {
        let chain = config.walrus.price_source().map(|(url, system)| {
            (FullNode::new(&HttpClient::new(HttpOptions::default()), &url, headers), system)
        });
        let mut state = State::default();
        state.model.margin_percent = config.storing.price_margin_percent;
        let tracker = Self(Arc::new(Shared {
            store: store.clone(),
            chain,
            interval: READ_INTERVAL.min(config.walrus.refresh_interval.duration()),
            state: Mutex::new(state),
        }));
        tracker.load_purchase().await?;
        Ok(tracker)
    }

    pub(crate) fn add_jobs(&self, jobs: &Jobs) {
        let job = Job::new("read-prices", self.clone(), |tracker| tracker.refresh().boxed());
        jobs.add(job.every(self.0.interval));
    }

    pub(crate) fn current(&self) -> PriceModel {
        self.0.state.lock().model
    }

    /// Learns from a whole term that cost `frost`, and saves its price for restarts and for other control planes.
    ///
    /// `at_request` is the model from before the request, because prices can change while a large blob is being stored.
    pub(crate) async fn record_purchase(
        &self,
        at_request: PriceModel,
        frost: u64,
        encoded: u64,
        epochs: u32,
    ) {
        let purchase = observed_price(frost, encoded, epochs);
        self.0.state.lock().record_purchase(purchase, at_request.chain);
        let store = &self.0.store;
        // Most purchases repeat the last price, and need no write.
        if store.in_time(store.observed_price()).await.ok().flatten() != Some(purchase) {
            store.save_observed_price(purchase).await;
        }
    }

    /// Learns from a purchase that another control plane has made.
    pub(crate) async fn load_purchase(&self) -> Result<(), StoreError> {
        let store = &self.0.store;
        let saved = store.in_time(store.observed_price()).await?;
        self.0.state.lock().record_saved(saved);
        Ok(())
    }

    async fn refresh(&self) -> Result<(), JobError> {
        // This comes first, so that a purchase from before an outage of the full node does not count as more recent.
        let loaded = self.load_purchase().await;
        if let Some((full_node, system)) = &self.0.chain {
            let prices = read_chain(full_node, system).await;
            self.0.state.lock().record_chain(prices.as_ref().ok().copied());
            prices?;
        }
        Ok(loaded?)
    }
}

async fn read_chain(full_node: &FullNode, system: &ObjectId) -> Result<Prices, JobError> {
    match timeout(READ_TIMEOUT, Box::pin(full_node.prices(system))).await {
        Ok(prices) => Ok(prices?),
        Err(_) => Err(format!("the Sui full node did not respond within {READ_TIMEOUT:?}").into()),
    }
}

impl State {
    /// Records the result of a read. After a failure, the last prices stay, because the last purchase may be a year old.
    fn record_chain(&mut self, prices: Option<Prices>) {
        self.is_chain_current = prices.is_some();
        // Unchanged prices do not overrule a purchase, because the full node may be stuck at an old state.
        if prices.is_some() && prices != self.model.chain {
            self.model.chain = prices;
            self.model.purchase = None;
        }
    }

    fn record_purchase(&mut self, purchase: ObservedPrice, chain_at_request: Option<Prices>) {
        let chain = self.model.chain;
        if chain == chain_at_request {
            let agrees = chain.is_some_and(|it| it.unit_cost(purchase.epochs) == purchase.frost);
            self.model.purchase = (!agrees).then_some(purchase);
        }
    }

    /// Records the purchase in the database. Its time is unknown, so it counts only while the chain cannot be read.
    fn record_saved(&mut self, saved: Option<ObservedPrice>) {
        let is_new = std::mem::replace(&mut self.loaded, saved) != saved;
        if let Some(purchase) = saved.filter(|_| is_new && !self.is_chain_current) {
            self.record_purchase(purchase, self.model.chain);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::model::PriceSource;

    #[test]
    fn the_most_recent_evidence_sets_the_price() {
        let purchase = |frost| ObservedPrice { frost, epochs: 1 };
        let chain = |storage| Some(Prices { storage, write: 0 });
        let expect = |state: &State, source, frost| {
            assert_eq!((state.model.source(), state.model.unit_frost(1)), (source, frost));
        };
        let mut state = State::default();
        state.record_saved(Some(purchase(10)));
        expect(&state, PriceSource::Purchase, 10);
        state.record_chain(chain(65));
        state.record_purchase(purchase(20), chain(20));
        state.record_saved(Some(purchase(20)));
        expect(&state, PriceSource::Chain, 65);

        // The full node is stuck.
        state.record_purchase(purchase(90), chain(65));
        state.record_chain(chain(65));
        expect(&state, PriceSource::Purchase, 90);
        state.record_purchase(purchase(65), chain(65));
        expect(&state, PriceSource::Chain, 65);

        state.record_chain(None);
        state.record_saved(Some(purchase(20)));
        expect(&state, PriceSource::Chain, 65);
        state.record_saved(Some(purchase(30)));
        expect(&state, PriceSource::Purchase, 30);
        state.record_chain(chain(40));
        expect(&state, PriceSource::Chain, 40);
    }
}
