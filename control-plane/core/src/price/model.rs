//! Estimates of the cost of storage. Performs no I/O.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_walrus::{Encoding, Prices};

/// The prices that apply until real ones are known. Mainnet's have the same ratio.
const DEFAULT_PRICES: Prices = Prices { storage: 100_000, write: 180_000 };

/// The factor by which the real prices may exceed the default ones.
const DEFAULT_UNCERTAINTY: u64 = 2;

/// The best knowledge of the current prices.
#[derive(Debug, Clone, Copy, Default)]
pub struct PriceModel {
    /// The prices that were last read from the chain.
    pub(super) chain: Option<Prices>,
    /// A later purchase that disagrees with `chain`. It gives only a sum, which is split in the last known ratio.
    pub(super) purchase: Option<PaidPrice>,
    /// The rise that funds must allow for.
    pub(crate) margin_percent: u32,
}

/// The price that a publisher paid for a whole term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PaidPrice {
    /// The cost per storage unit.
    pub(super) frost: u64,
    pub(super) epochs: u64,
}

/// The origin of the prices in a [`PriceModel`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PriceSource {
    Chain,
    Purchase,
    Default,
}

/// Returns the number of billed storage units for a blob of `encoded` bytes.
fn billed_storage_units(encoded: u64) -> u64 {
    encoded.div_ceil(1 << 20).max(1)
}

/// Returns the number of billed storage units for a blob of `length` bytes before encoding.
pub(crate) fn storage_units(encoding: Encoding, length: u64) -> u64 {
    billed_storage_units(encoding.encoded_len(length).unwrap_or(length.saturating_mul(5)))
}

/// Returns the price per unit of a whole term that cost `frost`.
pub(super) fn paid_price(frost: u64, encoded: u64, epochs: u32) -> PaidPrice {
    let frost = frost.div_ceil(billed_storage_units(encoded));
    PaidPrice { frost, epochs: u64::from(epochs.max(1)) }
}

impl PriceModel {
    /// Creates a model with prices from the chain.
    #[cfg(test)]
    pub(crate) fn at(storage: u64, write: u64) -> Self {
        Self { chain: Some(Prices { storage, write }), ..Self::default() }
    }

    /// Creates a model that knows only the cost of one unit for one term.
    #[cfg(test)]
    pub(crate) fn bought(frost: u64, epochs: u64) -> Self {
        Self { purchase: Some(PaidPrice { frost, epochs }), ..Self::default() }
    }

    pub(crate) fn source(self) -> PriceSource {
        match (self.purchase, self.chain) {
            (Some(_), _) => PriceSource::Purchase,
            (None, Some(_)) => PriceSource::Chain,
            (None, None) => PriceSource::Default,
        }
    }

    /// Returns an upper bound on the cost of a blob of `encoded` bytes, assuming that prices do not change.
    pub(crate) fn max_cost(self, encoded: u64, epochs: u32) -> u64 {
        billed_storage_units(encoded).saturating_mul(self.max_unit_frost(epochs))
    }

    /// Returns an upper bound on the cost in FROST of one storage unit.
    pub(crate) fn max_unit_frost(self, epochs: u32) -> u64 {
        let term = u64::from(epochs.max(1));
        match (self.purchase, self.chain) {
            // The purchase includes the one-time fee, so it is scaled up for more epochs but not down for fewer.
            (Some(purchase), _) if term <= purchase.epochs => purchase.frost,
            (Some(purchase), _) => scale(purchase.frost, term, purchase.epochs),
            (None, Some(prices)) => prices.unit_cost(term),
            (None, None) => DEFAULT_PRICES.unit_cost(term).saturating_mul(DEFAULT_UNCERTAINTY),
        }
    }

    /// Estimates the cost in FROST of a blob of `encoded` bytes.
    pub(crate) fn estimate(self, encoded: u64, epochs: u32) -> u64 {
        billed_storage_units(encoded).saturating_mul(self.unit_frost(epochs))
    }

    /// Estimates the cost in FROST of one storage unit.
    pub(crate) fn unit_frost(self, epochs: u32) -> u64 {
        self.adjust(self.base_prices().unit_cost(u64::from(epochs.max(1))))
    }

    /// Returns what `frost` becomes if prices rise by the margin.
    pub(crate) fn add_margin(self, frost: u64) -> u64 {
        scale(frost, 100 + u64::from(self.margin_percent), 100)
    }

    /// Returns the largest cost that `frost` still pays for if prices rise by the margin.
    pub(crate) fn remove_margin(self, frost: u64) -> u64 {
        let cost = u128::from(frost) * 100 / (100 + u128::from(self.margin_percent));
        u64::try_from(cost).unwrap_or(u64::MAX)
    }

    pub(crate) fn to_wire(self) -> admin::StoragePrices {
        let Prices { storage, write } = self.base_prices();
        let source = match self.source() {
            PriceSource::Chain => "chain",
            PriceSource::Purchase => "purchase",
            PriceSource::Default => "default",
        };
        admin::StoragePrices {
            source: source.to_owned(),
            storage_frost: self.adjust(storage),
            write_frost: self.adjust(write),
        }
    }

    fn base_prices(self) -> Prices {
        self.chain.unwrap_or(DEFAULT_PRICES)
    }

    /// Converts an amount at the base prices to the level of the later purchase, if there is one.
    fn adjust(self, frost: u64) -> u64 {
        self.purchase.map_or(frost, |purchase| {
            scale(frost, purchase.frost, self.base_prices().unit_cost(purchase.epochs))
        })
    }
}

/// Multiplies by a fraction, and rounds up.
fn scale(amount: u64, numerator: u64, denominator: u64) -> u64 {
    let product = u128::from(amount) * u128::from(numerator);
    u64::try_from(product.div_ceil(u128::from(denominator.max(1)))).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const MAINNET: Prices = Prices { storage: 71_464, write: 130_000 };

    /// The encoded size of 17 bytes on mainnet, which is 63 units.
    const SMALL: u64 = 66_034_000;

    fn after_purchase(chain: Option<Prices>, frost: u64, encoded: u64, epochs: u32) -> PriceModel {
        let purchase = Some(paid_price(frost, encoded, epochs));
        PriceModel { chain, purchase, margin_percent: 0 }
    }

    proptest! {
        #[test]
        fn the_chain_gives_the_exact_cost_and_a_purchase_an_upper_bound(
            (storage, write) in (1_u64..10_000_000, 0_u64..10_000_000),
            (first, then) in ((1_u64..1 << 34, 1_u32..54), (1_u64..1 << 34, 1_u32..54)),
        ) {
            let cost = |(encoded, epochs): (u64, u32)| {
                billed_storage_units(encoded) * (storage * u64::from(epochs) + write)
            };
            let price = after_purchase(None, cost(first), first.0, first.1);
            prop_assert!(price.max_cost(then.0, then.1) >= cost(then));
            prop_assert_eq!(price.max_cost(first.0, first.1), cost(first));
            prop_assert_eq!(price.estimate(first.0, first.1), cost(first));
            let price = PriceModel::at(storage, write);
            prop_assert_eq!(price.estimate(then.0, then.1), cost(then));
            prop_assert_eq!(price.max_cost(then.0, then.1), cost(then));
        }
    }

    #[test]
    fn a_purchase_of_one_epoch_predicts_a_year_within_one_percent() {
        let price = after_purchase(None, 63 * MAINNET.unit_cost(1), SMALL, 1);
        let exact = MAINNET.unit_cost(26);
        assert!(price.unit_frost(26).abs_diff(exact) < exact / 100, "{}", price.unit_frost(26));
    }

    #[test]
    fn a_later_purchase_keeps_the_ratio_of_the_chain() {
        let price = after_purchase(Some(MAINNET), 3 * 63 * MAINNET.unit_cost(1), SMALL, 1);
        assert_eq!(price.unit_frost(26), 3 * MAINNET.unit_cost(26));
        let wire = price.to_wire();
        assert_eq!((&*wire.source, wire.storage_frost), ("purchase", 3 * MAINNET.storage));
    }

    #[test]
    fn the_upper_bound_doubles_the_default_prices() {
        assert_eq!(PriceModel::default().estimate(SMALL, 26), 63 * 2_780_000);
        assert_eq!(PriceModel::default().max_cost(SMALL, 26), 2 * 63 * 2_780_000);
    }
}
