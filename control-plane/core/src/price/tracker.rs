//! Keeps the prices current. They come from the chain, or from the last purchase if that disagrees with it.
//!
//! Each change is saved, for restarts and for control planes that cannot read the chain.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use wcdn_config::Config;
use wcdn_proto::ObjectId;
use wcdn_store::{
    Store, StoreError,
    publishing::price::{ChainPrices, ObservedPrice},
};
use wcdn_walrus::{FullNode, FullNodeError, Headers, HttpClient, HttpOptions, Prices};

use super::model::{PaidPrice, PriceModel, paid_price};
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
    /// The price that the database held at the last read. A different one must be more recent.
    loaded: Option<ObservedPrice>,
    /// Whether the model has a change that the database lacks.
    is_unsaved: bool,
}

/// Maximum time between two reads.
const READ_INTERVAL: Duration = Duration::from_secs(60);

/// The term whose cost is saved with the chain's prices. Older versions read only that cost.
const SAVED_TERM: u64 = 26;

impl PriceTracker {
    /// Creates a tracker that knows the saved prices.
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
        tracker.load_saved().await?;
        Ok(tracker)
    }

    pub(crate) fn add_jobs(&self, jobs: &Jobs) {
        let job = Job::new("read-prices", self.clone(), |tracker| tracker.refresh().boxed());
        jobs.add(job.every(self.0.interval));
    }

    pub(crate) fn current(&self) -> PriceModel {
        self.0.state.lock().model
    }

    /// Learns from a whole term that cost `frost`.
    ///
    /// `at_request` is the model from before the request, because prices can change while a large blob is being stored.
    pub(crate) async fn record_purchase(
        &self,
        at_request: PriceModel,
        frost: u64,
        encoded: u64,
        epochs: u32,
    ) {
        let purchase = paid_price(frost, encoded, epochs);
        self.0.state.lock().record_purchase(purchase, at_request.chain);
        // The purchase must be recorded whatever happens here. The job repeats a failed write, and reports its error.
        if let Err(error) = self.save().await {
            tracing::warn!(%error, "cannot save the storage price; will retry");
        }
    }

    /// Learns the prices that another control plane has saved.
    pub(crate) async fn load_saved(&self) -> Result<(), StoreError> {
        let store = &self.0.store;
        let Some(mut saved) = store.in_time(store.observed_price()).await? else { return Ok(()) };
        // Without a configured source, nothing would ever update the chain's prices.
        saved.chain = saved.chain.filter(|_| self.0.chain.is_some());
        self.0.state.lock().record_saved(saved);
        Ok(())
    }

    /// Runs every step, whichever of them fail.
    async fn refresh(&self) -> Result<(), JobError> {
        // This comes first, so that a price from before an outage of the full node does not count as more recent.
        let loaded = self.load_saved().await;
        let read = self.read_chain().await;
        let saved = self.save().await;
        loaded.and(saved)?;
        Ok(read?)
    }

    async fn read_chain(&self) -> Result<(), FullNodeError> {
        let Some((full_node, system)) = &self.0.chain else { return Ok(()) };
        let prices = Box::pin(full_node.prices(system)).await;
        self.0.state.lock().record_chain(prices.as_ref().ok().copied());
        prices.map(drop)
    }

    /// Writes the prices to the database if they have changed.
    async fn save(&self) -> Result<(), StoreError> {
        let Some(price) = self.0.state.lock().unsaved() else { return Ok(()) };
        self.0.store.save_observed_price(price).await?;
        let mut state = self.0.state.lock();
        state.is_unsaved = state.latest() != Some(price);
        Ok(())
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
            self.is_unsaved = true;
        }
    }

    fn record_purchase(&mut self, purchase: PaidPrice, chain_at_request: Option<Prices>) {
        if self.model.chain == chain_at_request {
            let before = self.model.purchase;
            self.set_purchase(purchase);
            self.is_unsaved |= self.model.purchase != before;
        }
    }

    /// Records the price in the database. Its time is unknown, so it counts only while the chain cannot be read.
    fn record_saved(&mut self, saved: ObservedPrice) {
        let is_new = self.loaded.replace(saved) != Some(saved);
        if is_new && !self.is_chain_current && !self.is_unsaved {
            let chain = saved.chain.map(|ChainPrices { storage, write }| Prices { storage, write });
            self.model.chain = chain.or(self.model.chain);
            self.set_purchase(PaidPrice { frost: saved.frost, epochs: saved.epochs });
        }
    }

    /// Keeps a purchase only if the chain's prices do not explain it.
    fn set_purchase(&mut self, purchase: PaidPrice) {
        let expected = self.model.chain.map(|prices| prices.unit_cost(purchase.epochs));
        self.model.purchase = (expected != Some(purchase.frost)).then_some(purchase);
    }

    fn unsaved(&self) -> Option<ObservedPrice> {
        self.latest().filter(|_| self.is_unsaved)
    }

    /// Returns the model in its stored form, unless no price is known.
    fn latest(&self) -> Option<ObservedPrice> {
        let PriceModel { chain, purchase, .. } = self.model;
        let of_chain =
            chain.map(|it| PaidPrice { frost: it.unit_cost(SAVED_TERM), epochs: SAVED_TERM });
        let PaidPrice { frost, epochs } = purchase.or(of_chain)?;
        let chain = chain.map(|Prices { storage, write }| ChainPrices { storage, write });
        Some(ObservedPrice { frost, epochs, chain })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        price::model::PriceSource,
        testing::{Backend, StoreExt as _, on_both},
    };

    on_both!(a_price_that_cannot_be_saved_fails_the_job_until_it_is_saved);

    #[test]
    fn the_most_recent_evidence_sets_the_price_and_survives_a_restart() {
        let purchase = |frost| PaidPrice { frost, epochs: 1 };
        let saved = |frost| ObservedPrice { frost, epochs: 1, chain: None };
        let chain = |storage| Some(Prices { storage, write: 0 });
        let mut database = Some(saved(10));
        let mut expect = |state: &mut State, source, frost| {
            assert_eq!((state.model.source(), state.model.unit_frost(1)), (source, frost));
            database = state.unsaved().or(database);
            state.is_unsaved = false;
            let mut restarted = State::default();
            restarted.record_saved(database.unwrap());
            restarted.record_chain(None);
            assert_eq!(restarted.latest(), state.latest());
        };
        let mut state = State::default();
        state.record_saved(saved(10));
        expect(&mut state, PriceSource::Purchase, 10);
        state.record_chain(chain(65));
        state.record_purchase(purchase(20), chain(20));
        state.record_saved(saved(20));
        expect(&mut state, PriceSource::Chain, 65);

        // The full node is stuck.
        state.record_purchase(purchase(90), chain(65));
        state.record_chain(chain(65));
        expect(&mut state, PriceSource::Purchase, 90);
        state.record_purchase(purchase(65), chain(65));
        expect(&mut state, PriceSource::Chain, 65);

        // The full node is down, and another control plane saves a purchase.
        state.record_chain(None);
        state.record_saved(saved(20));
        expect(&mut state, PriceSource::Chain, 65);
        state.record_saved(saved(30));
        assert_eq!((state.model.source(), state.model.unit_frost(1)), (PriceSource::Purchase, 30));
        state.record_chain(chain(40));
        expect(&mut state, PriceSource::Chain, 40);
    }

    async fn a_price_that_cannot_be_saved_fails_the_job_until_it_is_saved(on: Backend) {
        let (_fresh, store) = on.store().await;
        let tracker = PriceTracker(Arc::new(Shared {
            store: store.clone(),
            chain: None,
            interval: READ_INTERVAL,
            state: Mutex::default(),
        }));
        tracker.record_purchase(tracker.current(), 10, 1, 1).await;
        // Reads still work.
        store.run("ALTER TABLE observed_price RENAME COLUMN id TO renamed").await;
        tracker.record_purchase(tracker.current(), 70, 1, 1).await;
        assert!(tracker.refresh().await.is_err());
        assert_eq!(tracker.current().unit_frost(1), 70);

        store.run("ALTER TABLE observed_price RENAME COLUMN renamed TO id").await;
        tracker.refresh().await.unwrap();
        assert_eq!(store.observed_price().await.unwrap().unwrap().frost, 70);
    }
}
