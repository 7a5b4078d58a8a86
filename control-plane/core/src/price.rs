//! Pure logic that estimates the cost of storage.

use wcdn_store::publishing::price::ObservedPrice;
use wcdn_walrus::Encoding;

/// Prices in FROST per encoded MiB, as of late 2026: storage per epoch, and the one-time write fee. Storage nodes vote
/// on both, so they are doubled until a real purchase has been observed.
const STORAGE_FROST_PER_MIB: u64 = 2 * 100_000;
const WRITE_FROST_PER_MIB: u64 = 2 * 20_000;

/// A cost model based on the most recent purchase.
#[derive(Debug, Clone, Copy, Default)]
pub struct PriceModel {
    pub(crate) observed: Option<ObservedPrice>,
}

/// Returns the number of billed storage units for a blob of `encoded` bytes.
fn billed_storage_units(encoded: u64) -> u64 {
    encoded.div_ceil(1 << 20).max(1)
}

/// Returns the number of billed storage units for a blob of `length` bytes before encoding.
pub(crate) fn storage_units(encoding: Encoding, length: u64) -> u64 {
    billed_storage_units(encoding.encoded_len(length).unwrap_or(length.saturating_mul(5)))
}

impl PriceModel {
    pub(crate) fn new(observed: Option<ObservedPrice>) -> Self {
        Self { observed }
    }

    /// Returns an upper bound on the cost of a blob of `encoded` bytes, assuming that prices do not change.
    pub(crate) fn max_cost(self, encoded: u64, epochs: u32) -> u64 {
        billed_storage_units(encoded).saturating_mul(self.max_unit_frost(epochs))
    }

    /// Returns an upper bound on the cost in FROST of one storage unit.
    pub(crate) fn max_unit_frost(self, epochs: u32) -> u64 {
        let epochs = u64::from(epochs.max(1));
        match self.observed {
            None => {
                STORAGE_FROST_PER_MIB.saturating_mul(epochs).saturating_add(WRITE_FROST_PER_MIB)
            }
            // The observed price includes the one-time fee, so it is scaled up for more epochs but not down for fewer.
            Some(observed) if epochs <= observed.epochs => observed.frost,
            Some(observed) => observed.frost.saturating_mul(epochs).div_ceil(observed.epochs),
        }
    }

    /// Estimates the actual cost in FROST, without the safety margin of [`Self::max_cost`].
    pub(crate) fn estimate(self, encoded: u64, epochs: u32) -> u64 {
        billed_storage_units(encoded).saturating_mul(self.unit_frost(epochs))
    }

    /// Estimates the cost in FROST of one storage unit.
    pub(crate) fn unit_frost(self, epochs: u32) -> u64 {
        let list_price = |epochs: u64| {
            STORAGE_FROST_PER_MIB.saturating_mul(epochs).saturating_add(WRITE_FROST_PER_MIB) / 2
        };
        let base_price = list_price(u64::from(epochs.max(1)));
        self.observed.map_or(base_price, |observed| {
            base_price.saturating_mul(observed.frost).div_ceil(list_price(observed.epochs))
        })
    }

    /// Updates the model from a purchase.
    pub(crate) fn record_purchase(&mut self, frost: u64, encoded: u64, epochs: u32) {
        // A publisher that reuses storage it already owns reports no cost.
        if frost > 0 {
            let frost = frost.div_ceil(billed_storage_units(encoded));
            self.observed = Some(ObservedPrice { frost, epochs: u64::from(epochs.max(1)) });
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn estimate_is_an_upper_bound_at_constant_prices(
            (storage, write) in (1_u64..10_000_000, 0_u64..10_000_000),
            (first, then) in ((1_u64..1 << 34, 1_u32..54), (1_u64..1 << 34, 1_u32..54)),
        ) {
            let cost = |(encoded, epochs): (u64, u32)| {
                billed_storage_units(encoded) * (storage * u64::from(epochs) + write)
            };
            let mut price = PriceModel::default();
            price.record_purchase(cost(first), first.0, first.1);
            price.record_purchase(0, 1, 1);
            prop_assert!(price.max_cost(then.0, then.1) >= cost(then));
            prop_assert_eq!(price.max_cost(first.0, first.1), cost(first));
        }
    }

    #[test]
    fn an_estimate_follows_the_last_price_for_any_term() {
        let mut price = PriceModel::default();
        assert_eq!(price.estimate(66_034_000, 26), 63 * 2_620_000);
        price.record_purchase(63 * 1_310_000, 66_034_000, 26);
        assert_eq!(price.estimate(66_034_000, 1), 63 * 60_000);
    }

    #[test]
    fn estimate_doubles_the_default_prices_before_the_first_purchase() {
        // 17 bytes for a year on mainnet.
        assert_eq!(PriceModel::default().max_cost(66_034_000, 26), 2 * 63 * 2_620_000);
    }
}
