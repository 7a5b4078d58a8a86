//! Simulated time, and the state of the services that renewal depends on.

use serde_json::json;
use tonic::Code;
use wcdn_dev::standin::{
    chain::{FIRST_EPOCH, Prices},
    full_node::FullNodeFaults,
};
use wcdn_tests::Fleet;

/// Durations in seconds.
pub(super) const HOUR: u64 = 3_600;
pub(super) const DAY: u64 = 24 * HOUR;
pub(super) const EPOCH: u64 = 14 * DAY;

/// A balance that lasts for any test, in FROST or MIST.
pub(super) const AMPLE_BALANCE: u64 = 1_000_000_000_000;

/// The outages and prices at one time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Conditions {
    pub(super) chain: Option<ChainOutage>,
    pub(super) purchases: Option<PurchaseOutage>,
    /// Prices relative to the simulator's first ones.
    pub(super) price_percent: u64,
}

/// An outage of the sources of the epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ChainOutage {
    /// Whether the full node keeps serving an old state, instead of failing.
    pub(super) is_frozen: bool,
    pub(super) includes_storage_nodes: bool,
}

/// A reason why no storage can be bought.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PurchaseOutage {
    PublisherDropsConnections,
    PublisherReturns(u16),
    /// The wallet has this much FROST left.
    WalRunsOut(u64),
    NoSui,
}

impl Conditions {
    pub(super) const HEALTHY: Self = Self { chain: None, purchases: None, price_percent: 100 };

    pub(super) fn prices(self) -> Prices {
        Prices { storage: 1_000 * self.price_percent, write: 1_800 * self.price_percent }
    }

    /// Returns the cost in FROST of storing a small blob or quilt.
    pub(super) fn cost(self, epochs: u32) -> u64 {
        let prices = self.prices();
        prices.storage * u64::from(epochs) + prices.write
    }

    /// Checks whether the full node or the storage nodes report the current epoch.
    pub(super) fn confirms_epoch(self) -> bool {
        self.chain.is_none_or(|outage| !outage.includes_storage_nodes)
    }

    pub(super) fn reports_balances(self) -> bool {
        self.chain.is_none_or(|outage| outage.is_frozen)
    }

    /// Applies the differences from `before` to the simulator.
    pub(super) async fn apply(self, before: Self, fleet: &Fleet) {
        let simulator = fleet.cluster.standin().unwrap();
        simulator.chain.change(|state| state.prices = self.prices());
        if self.chain != before.chain {
            let mut faults = FullNodeFaults::default();
            match self.chain {
                Some(outage) if outage.is_frozen => {
                    faults.lagging_at = Some(simulator.chain.snapshot());
                }
                Some(_) => faults.code = Some(Code::Unavailable),
                None => {}
            }
            simulator.full_node.set_faults(faults);
            let are_down = !self.confirms_epoch();
            fleet.fault_storage_nodes(json!({"refuse": are_down, "unhealthy": are_down})).await;
        }
        if self.purchases != before.purchases {
            simulator.change_publisher_faults(|faults| {
                faults.refuse = false;
                faults.status = None;
                faults.wallet_frost = Some(AMPLE_BALANCE);
                faults.wallet_mist = Some(AMPLE_BALANCE);
                match self.purchases {
                    Some(PurchaseOutage::PublisherDropsConnections) => faults.refuse = true,
                    Some(PurchaseOutage::PublisherReturns(status)) => faults.status = Some(status),
                    Some(PurchaseOutage::WalRunsOut(frost)) => faults.wallet_frost = Some(frost),
                    Some(PurchaseOutage::NoSui) => faults.wallet_mist = Some(0),
                    None => {}
                }
            });
        }
    }
}

/// Returns the time at which the epoch that contains `time` ends.
pub(super) fn epoch_end(time: u64) -> u64 {
    (time / EPOCH + 1) * EPOCH
}

/// Prints an event of the history that a failed test shows.
pub(super) fn log(time: u64, event: &str) {
    let epoch = u64::from(FIRST_EPOCH) + time / EPOCH;
    println!("epoch {epoch}, day {:2}: {event}", time % EPOCH / DAY);
}
