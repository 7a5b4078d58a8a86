//! The funds that publishers can really spend, and the amounts that add to them. Performs no I/O.
//!
//! Only a publisher's sub-wallets pay. Its main wallet refills them in fixed steps, sends nothing if it has less than a step, and
//! pays gas for each transfer (`crates/walrus-service/src/client/refill.rs` in Walrus).

use wcdn_proto::ObjectId;
use wcdn_walrus::Balance;

use super::forecast::Cost;

/// Balances in FROST and in MIST.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Funds {
    pub wal: Balance,
    pub sui: Balance,
}

/// The wallets' shortfall for the renewals that start within 60 days.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WalletShortfall {
    pub frost: u64,
    pub mist: u64,
}

/// The balances of all wallets, by their role.
#[derive(Debug, Clone)]
pub(crate) struct Holdings {
    pub(super) paying: Vec<Funds>,
    pub(super) main: Vec<(ObjectId, Funds)>,
    /// The size of a WAL refill, which is not 0.
    pub(super) refill_frost: u64,
}

/// The amounts to send, so that the publishers can spend a shortfall.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct TopUp {
    pub(crate) frost: u64,
    pub(crate) mist: u64,
    /// The main wallet that the amounts are meant for, if one is known.
    pub(crate) address: Option<ObjectId>,
}

/// The size of a SUI refill, which is the default of Walrus.
const REFILL_MIST: u64 = 500_000_000;

/// Assumed gas for one refill.
const REFILL_GAS_MIST: u64 = 10_000_000;

/// What a SUI refill takes from the main wallet.
const SUI_REFILL_COST_MIST: u64 = REFILL_MIST + REFILL_GAS_MIST;

impl Funds {
    /// Checks whether the spendable balances pay for a purchase and its gas.
    pub(crate) fn covers(self, cost: Cost) -> bool {
        self.wal.spendable >= cost.frost && self.sui.spendable >= cost.mist()
    }

    fn plus(self, other: Self) -> Self {
        let add = |sum: Balance, more: Balance| Balance {
            spendable: sum.spendable.saturating_add(more.spendable),
            unspendable: sum.unspendable.saturating_add(more.unspendable),
        };
        Self { wal: add(self.wal, other.wal), sui: add(self.sui, other.sui) }
    }
}

impl Holdings {
    /// Sums the sub-wallets, and the whole refills that the main wallets can make.
    pub(crate) fn total(&self) -> Funds {
        let movable = self.main.iter().map(|&(_, mut funds)| {
            let (wal_refills, sui_refills) = self.refills(funds);
            funds.wal.spendable = wal_refills * self.refill_frost;
            funds.sui.spendable = sui_refills * REFILL_MIST;
            funds
        });
        self.paying.iter().copied().chain(movable).fold(Funds::default(), Funds::plus)
    }

    /// Returns the amounts that raise [`Self::total`] by `missing`, when they are sent to the first main wallet.
    pub(crate) fn top_up(&self, missing: WalletShortfall) -> TopUp {
        let Some(&(address, funds)) = self.main.first() else {
            return TopUp { frost: missing.frost, mist: missing.mist, address: None };
        };
        if missing == WalletShortfall::default() {
            return TopUp { address: Some(address), ..TopUp::default() };
        }
        let (wal_refills, sui_refills) = self.refills(funds);
        let wal_refills = wal_refills.saturating_add(missing.frost.div_ceil(self.refill_frost));
        let sui_refills = sui_refills.saturating_add(missing.mist.div_ceil(REFILL_MIST));
        let gas_mist = wal_refills.saturating_mul(REFILL_GAS_MIST);
        let mut needed_mist =
            funds.sui.spendable.max(sui_refills.saturating_mul(SUI_REFILL_COST_MIST));
        if gas_mist >= SUI_REFILL_COST_MIST {
            // So much gas stays in the main wallet only once the sub-wallets need no more SUI.
            let due_mist = self.due_sui_refills().saturating_mul(SUI_REFILL_COST_MIST);
            needed_mist = needed_mist.max(due_mist.saturating_add(gas_mist));
        }
        let lacking_gas_mist = gas_mist.saturating_sub(self.gas_left(needed_mist));
        let needed_mist = needed_mist.saturating_add(lacking_gas_mist);
        TopUp {
            frost: wal_refills
                .saturating_mul(self.refill_frost)
                .saturating_sub(funds.wal.spendable),
            mist: needed_mist.saturating_sub(funds.sui.spendable),
            address: Some(address),
        }
    }

    /// Returns the numbers of WAL and SUI refills that a main wallet can make.
    fn refills(&self, main: Funds) -> (u64, u64) {
        let mist = main.sui.spendable;
        let paid_refills = self.gas_left(mist) / REFILL_GAS_MIST;
        ((main.wal.spendable / self.refill_frost).min(paid_refills), mist / SUI_REFILL_COST_MIST)
    }

    /// Returns the SUI that a main wallet keeps for WAL refills. The SUI refills that are due may come first.
    fn gas_left(&self, mist: u64) -> u64 {
        mist - self.due_sui_refills().min(mist / SUI_REFILL_COST_MIST) * SUI_REFILL_COST_MIST
    }

    /// Returns the number of SUI refills that the sub-wallets need now. The publisher's threshold is the size of a WAL refill.
    fn due_sui_refills(&self) -> u64 {
        let lacking_mist = |funds: &Funds| self.refill_frost.saturating_sub(funds.sui.spendable);
        let refills = self.paying.iter().map(|funds| lacking_mist(funds).div_ceil(REFILL_MIST));
        refills.fold(0, u64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A thousandth of a WAL or of a SUI.
    const MILLI: u64 = 1_000_000;

    fn funds(frost: u64, mist: u64) -> Funds {
        let spendable = |spendable| Balance { spendable, unspendable: 0 };
        Funds { wal: spendable(frost), sui: spendable(mist) }
    }

    fn holdings(main: Funds) -> Holdings {
        let paying = vec![funds(50 * MILLI, 100 * MILLI)];
        let main = vec![(ObjectId::from_bytes([1; 32]), main)];
        Holdings { paying, main, refill_frost: 6_000 * MILLI }
    }

    #[test]
    fn only_whole_refills_with_gas_count() {
        for (main, total) in [
            ((2_205, 450), (50, 100)),
            ((13_000, 450), (12_050, 100)),
            ((13_000, 19), (6_050, 100)),
            ((100_000, 0), (50, 100)),
            ((0, 1_020), (50, 1_100)),
            ((6_000, 510), (50, 600)),
            ((6_000, 13 * 510), (6_050, 6_600)),
        ] {
            let holdings = holdings(funds(main.0 * MILLI, main.1 * MILLI));
            assert_eq!(holdings.total(), funds(total.0 * MILLI, total.1 * MILLI), "{main:?}");
        }
    }

    #[test]
    fn a_top_up_completes_a_refill_or_pays_for_its_gas() {
        for (main, expected) in
            [((2_205, 450), (3_795, 0)), ((0, 0), (6_000, 10)), ((100_000, 0), (0, 10))]
        {
            let missing = WalletShortfall { frost: 1_205 * MILLI, mist: 0 };
            let top_up = holdings(funds(main.0 * MILLI, main.1 * MILLI)).top_up(missing);
            assert_eq!((top_up.frost / MILLI, top_up.mist / MILLI), expected, "{main:?}");
        }
    }

    proptest! {
        #[test]
        fn a_top_up_covers_the_shortfall(
            (frost, mist) in (0_u64..1 << 40, 0_u64..1 << 32),
            (missing_frost, missing_mist) in (prop_oneof![Just(0), 0_u64..1 << 40], prop_oneof![Just(0), 0_u64..1 << 32]),
        ) {
            let before = holdings(funds(frost, mist));
            let top_up = before.top_up(WalletShortfall { frost: missing_frost, mist: missing_mist });
            let after = holdings(funds(frost + top_up.frost, mist + top_up.mist)).total();
            prop_assert!(after.wal.spendable >= before.total().wal.spendable + missing_frost);
            prop_assert!(after.sui.spendable >= before.total().sui.spendable + missing_mist);
        }
    }
}
