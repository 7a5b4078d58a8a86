//! The balances of the publishers' wallets, read from the Sui full node.

use std::{sync::Arc, time::Duration};

use futures_util::{
    FutureExt as _,
    future::{join, join_all},
};
use parking_lot::Mutex;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_config::Config;
use wcdn_proto::ObjectId;
use wcdn_walrus::{FullNode, Headers, HttpClient, HttpOptions, Network, SUI_COIN_TYPE};

use super::refills::{Funds, Holdings};
use crate::jobs::{Job, Jobs};

/// A handle to the latest balances. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Wallets(Arc<WalletsInner>);

/// A wallet and the result of its latest read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wallet {
    pub address: ObjectId,
    /// The balances, or the reason why they are unknown.
    pub funds: Result<Funds, String>,
}

#[derive(Debug)]
struct WalletsInner {
    /// The full node and the coin type of WAL, unless the network has none.
    chain: Option<(FullNode, String)>,
    wallets: Mutex<Vec<Wallet>>,
    main_wallets: Vec<ObjectId>,
    refill_frost: u64,
    last_known: Mutex<Option<Holdings>>,
    balances: Family<BalanceLabels, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct BalanceLabels {
    unit: &'static str,
    state: &'static str,
}

/// Maximum time between two reads.
const READ_INTERVAL: Duration = Duration::from_secs(300);

impl Wallets {
    pub fn new(config: &Config, headers: Headers, registry: &mut Registry) -> Self {
        let walrus = &config.walrus;
        let full_node = walrus
            .chain()
            .map(|(url, _)| FullNode::new(&HttpClient::new(HttpOptions::default()), &url, headers));
        let public_type = walrus.network.public().map(Network::wal_coin_type);
        let wal_type = walrus.wal_coin_type.clone().or(public_type.map(str::to_owned));
        let mut wallets = Vec::<Wallet>::new();
        for address in &config.storing.wallets {
            // An address that is listed twice would count twice.
            if wallets.iter().all(|wallet| wallet.address != *address) {
                let funds = Err("the balance has not been read yet".to_owned());
                wallets.push(Wallet { address: *address, funds });
            }
        }
        let balances = Family::<BalanceLabels, Gauge>::default();
        let help = "Funds in storing.wallets, in FROST and MIST, with only the whole refills of a main wallet; absent while unknown";
        registry.register("wallet_balance", help, balances.clone());
        Self(Arc::new(WalletsInner {
            chain: full_node.zip(wal_type),
            wallets: Mutex::new(wallets),
            main_wallets: config.storing.main_wallets().to_vec(),
            refill_frost: config.storing.refill_frost,
            last_known: Mutex::default(),
            balances,
        }))
    }

    /// Adds the job that reads the balances of `storing.wallets`, if it lists any.
    pub fn add_jobs(&self, config: &Config, jobs: &Jobs) {
        if !self.list().is_empty() {
            let job = Job::new("read-wallets", self.clone(), |wallets| wallets.poll().boxed());
            jobs.add(job.every(READ_INTERVAL.min(config.walrus.refresh_interval.duration())));
        }
    }

    /// Returns the configured wallets.
    pub fn list(&self) -> Vec<Wallet> {
        self.0.wallets.lock().clone()
    }

    /// Sums the funds that the publishers can use. Returns `None` if there is no wallet, or the latest read of one failed.
    pub fn total(&self) -> Option<Funds> {
        Some(self.holdings()?.total())
    }

    /// Returns the last total that was known, so that an outage of the full node does not resolve an alert.
    pub fn last_known_total(&self) -> Option<Funds> {
        Some(self.last_known_holdings()?.total())
    }

    /// Returns all balances, unless there is no wallet, or the latest read of one failed.
    pub(crate) fn holdings(&self) -> Option<Holdings> {
        let wallets = self.list();
        let refill_frost = self.0.refill_frost;
        let mut holdings = Holdings { paying: Vec::new(), main: Vec::new(), refill_frost };
        for Wallet { address, funds } in &wallets {
            let funds = *funds.as_ref().ok()?;
            if self.is_main(address) {
                holdings.main.push((*address, funds));
            } else {
                holdings.paying.push(funds);
            }
        }
        (!wallets.is_empty()).then_some(holdings)
    }

    pub(crate) fn last_known_holdings(&self) -> Option<Holdings> {
        self.0.last_known.lock().clone()
    }

    pub(crate) fn is_main(&self, address: &ObjectId) -> bool {
        self.0.main_wallets.contains(address)
    }

    /// Reads all balances now.
    pub async fn refresh(&self) {
        let read = |Wallet { address, .. }: Wallet| async move {
            Wallet { address, funds: self.read(&address).await }
        };
        let wallets = join_all(self.list().into_iter().map(read)).await;
        *self.0.wallets.lock() = wallets;
        let holdings = self.holdings();
        self.export(holdings.as_ref().map(Holdings::total));
        if holdings.is_some() {
            *self.0.last_known.lock() = holdings;
        }
    }

    async fn poll(&self) -> Result<(), String> {
        self.refresh().await;
        for Wallet { address, funds } in self.list() {
            funds.map_err(|problem| format!("wallet {address}: {problem}"))?;
        }
        Ok(())
    }

    async fn read(&self, address: &ObjectId) -> Result<Funds, String> {
        let Some((full_node, wal_type)) = &self.0.chain else {
            return Err("set walrus.full_node and walrus.wal_coin_type to read balances".to_owned());
        };
        let both =
            join(full_node.balance(address, wal_type), full_node.balance(address, SUI_COIN_TYPE));
        match Box::pin(both).await {
            (Ok(wal), Ok(sui)) => Ok(Funds { wal, sui }),
            (Err(error), _) | (_, Err(error)) => Err(wcdn_daemon::with_causes(&error)),
        }
    }

    fn export(&self, total: Option<Funds>) {
        let Some(Funds { wal, sui }) = total else { return self.0.balances.clear() };
        for (unit, state, amount) in [
            ("frost", "spendable", wal.spendable),
            ("frost", "unspendable", wal.unspendable),
            ("mist", "spendable", sui.spendable),
            ("mist", "unspendable", sui.unspendable),
        ] {
            let amount = i64::try_from(amount).unwrap_or(i64::MAX);
            self.0.balances.get_or_create(&BalanceLabels { unit, state }).set(amount);
        }
    }
}
