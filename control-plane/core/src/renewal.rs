//! Renewal planning: what is stored, when its renewal must start, what that costs, and whether the wallets can pay.
//!
//! The publishing leader takes a [`Census`] of all stored blobs and saves it. Every control plane derives an [`Outlook`] from a
//! census and the current epoch, price and budgets. That takes time in proportion to the number of vaults, not of files.

mod budgets;
mod census;
mod epoch_status;
mod forecast;
pub(crate) mod funding;
mod load;
mod losses;
mod outlook;
pub(crate) mod packer;
mod plan;
mod refills;
mod reserves;
mod shrunk_budgets;
pub(crate) mod text;
mod timeline;
mod wallets;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use wcdn_config::{Config, Storing, Uploads};
use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms, publishing::expiry::PAGE_ROWS};
use wcdn_walrus::Encoding;

pub use self::{
    budgets::Budgets,
    census::{Census, Group, GroupKey, Health, PlainFiles, Role, renewal_epochs},
    forecast::{Cost, Forecast},
    losses::export_expiry_losses,
    outlook::{FundedUntil, Outlook},
    plan::{BudgetShortfall, Plan, PlanInputs, Urgency},
    refills::{Funds, WalletShortfall},
    wallets::{Wallet, Wallets},
};
use self::{census::CensusBuilder, load::Concurrency};
pub(crate) use self::{
    census::NO_SOURCE_PROBLEM, epoch_status::EpochStatus, refills::Holdings,
    shrunk_budgets::ShrunkBudget,
};
use crate::{
    committee::CommitteeTracker,
    price::{PriceModel, storage_units},
    quilt_limits::QuiltLimits,
};

/// Number of uploads up to which a census is quick enough to take during a request.
const MAX_QUICK_CENSUS_ROWS: u32 = 5_000;

/// A handle to the planner. Clones share the same state.
#[derive(Debug, Clone)]
pub struct RenewalPlanner(Arc<PlannerState>);

#[derive(Debug)]
struct PlannerState {
    store: Store,
    committees: CommitteeTracker,
    wallets: Wallets,
    config: Storing,
    encoding: Encoding,
    concurrency: Concurrency,
    /// The saved census that was parsed last.
    saved: Mutex<Arc<Census>>,
}

impl RenewalPlanner {
    pub fn new(
        config: &Config,
        store: Store,
        committees: CommitteeTracker,
        wallets: Wallets,
    ) -> Self {
        Self(Arc::new(PlannerState {
            store,
            committees,
            wallets,
            config: config.storing.clone(),
            encoding: config.walrus.encoding(),
            concurrency: Concurrency {
                at_once: config.storing.at_once,
                reserve_bytes: Uploads::renewal_reserve_bytes(config.uploads.max_spool.bytes()),
            },
            saved: Mutex::default(),
        }))
    }

    pub fn wallets(&self) -> &Wallets {
        &self.0.wallets
    }

    pub(crate) fn price(&self) -> PriceModel {
        self.0.committees.prices().current()
    }

    /// Lists the daily budgets that buy less than when they were set.
    pub(crate) async fn shrunk_budgets(&self) -> Result<Vec<ShrunkBudget>, StoreError> {
        let store = &self.0.store;
        let recorded = store.in_time(store.budget_prices()).await?;
        Ok(shrunk_budgets::find(&recorded, &self.budgets().await?, self.price()))
    }

    /// Records the current price for each daily budget that is new or has changed.
    pub(crate) async fn record_budget_prices(&self, fence: FencingToken) -> Result<(), StoreError> {
        shrunk_budgets::record(&self.0.store, fence, &self.budgets().await?, self.price()).await
    }

    async fn budgets(&self) -> Result<Budgets, StoreError> {
        let PlannerState { store, config, .. } = &*self.0;
        let owners = store.in_time(store.owner_budgets()).await?;
        Ok(Budgets { deployment: config.max_frost_per_day, owners })
    }

    pub(crate) fn epoch_status(&self) -> EpochStatus {
        EpochStatus::new(self.0.committees.clock(), now_ms())
    }

    /// Returns the cost of the smallest blob for the default term. A wallet with less is empty.
    pub(crate) fn smallest_purchase(&self) -> Cost {
        let PlannerState { config, encoding, .. } = &*self.0;
        let price = self.price();
        let frost = storage_units(*encoding, 1).saturating_mul(price.unit_frost(config.epochs));
        Cost { frost, blobs: 1 }
    }

    /// Checks whether the store is so small that a census takes only a moment.
    pub(crate) async fn is_census_quick(&self) -> Result<bool, StoreError> {
        let store = &self.0.store;
        Ok(!store.in_time(store.has_more_blobs_than(MAX_QUICK_CENSUS_ROWS)).await?)
    }

    /// Reads every stored blob, one page at a time.
    pub fn take_census(&self) -> BoxFuture<'_, Result<Census, StoreError>> {
        Box::pin(async move {
            let PlannerState { store, config, encoding, .. } = &*self.0;
            let limits = QuiltLimits::new(config, *encoding);
            let budgets = self.budgets().await?;
            let mut census = CensusBuilder::new(limits, self.price(), budgets, now_ms());
            for cohort in store.in_time(store.list_cohorts()).await? {
                let mut last = None;
                loop {
                    let read = store.expiry_page(cohort, last.as_ref(), PAGE_ROWS);
                    let page = store.in_time(read).await?;
                    for blob in page.blobs(config.epochs) {
                        census.add(cohort, &blob);
                    }
                    last = page.last;
                    if last.is_none() {
                        break;
                    }
                }
                census.finish_cohort();
            }
            Ok(census.finish())
        })
    }

    /// Returns the census that the publishing leader saved last. Before the first, it is empty and has the time 0.
    pub fn saved_census(&self) -> BoxFuture<'_, Result<Arc<Census>, StoreError>> {
        Box::pin(async move {
            let store = &self.0.store;
            let taken_at_ms = store.in_time(store.census_time()).await?.unwrap_or(0);
            let parsed = Arc::clone(&self.0.saved.lock());
            if parsed.taken_at_ms == taken_at_ms {
                return Ok(parsed);
            }
            let json = store.in_time(store.saved_census()).await?.unwrap_or_default();
            // Another version may have written it. The leader's next census replaces it.
            let census = Arc::new(serde_json::from_str::<Census>(&json).unwrap_or_default());
            *self.0.saved.lock() = Arc::clone(&census);
            Ok(census)
        })
    }

    /// Takes a new census of a small store, or returns the saved one of a large store.
    pub fn current_census(&self) -> BoxFuture<'_, Result<Arc<Census>, StoreError>> {
        Box::pin(async move {
            if self.is_census_quick().await? {
                Ok(Arc::new(self.take_census().await?))
            } else {
                self.saved_census().await
            }
        })
    }

    /// Plans the renewals of a census. Returns `None` while the epoch is unknown.
    pub fn outlook(
        &self,
        census: Arc<Census>,
    ) -> BoxFuture<'_, Result<Option<Outlook>, StoreError>> {
        Box::pin(async move {
            let Some(clock) = self.0.committees.clock() else { return Ok(None) };
            let budgets = self.budgets().await?;
            let inputs = PlanInputs {
                clock,
                now_ms: now_ms(),
                price: self.price(),
                budgets,
                at_once: self.0.concurrency.at_once,
                reserve_bytes: self.0.concurrency.reserve_bytes,
            };
            let plan = Plan::new(inputs, &census.groups);
            Ok(Some(Outlook { census, plan }))
        })
    }
}
