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

/// The cost of a SUI refill to the main wallet.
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
        let mut needed_mist = sui_refills.saturating_mul(SUI_REFILL_COST_MIST);
        if wal_refills > 0 {
            needed_mist = needed_mist.max(self.due_mist().saturating_add(gas_mist));
        }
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
        // The due SUI refills may take the gas first. If they cannot be paid, a restarted publisher also pauses WAL refills.
        let paid_refills = mist.saturating_sub(self.due_mist()) / REFILL_GAS_MIST;
        ((main.wal.spendable / self.refill_frost).min(paid_refills), mist / SUI_REFILL_COST_MIST)
    }

    /// Returns the cost of the SUI refills that the sub-wallets need now. The publisher's threshold is the size of a WAL refill.
    fn due_mist(&self) -> u64 {
        let lacking_mist = |funds: &Funds| self.refill_frost.saturating_sub(funds.sui.spendable);
        let refills = self.paying.iter().map(|funds| lacking_mist(funds).div_ceil(REFILL_MIST));
        refills.fold(0, u64::saturating_add).saturating_mul(SUI_REFILL_COST_MIST)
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

    /// Returns a main wallet, and a sub-wallet with 0.05 WAL. Amounts are in thousandths.
    fn holdings((wal, sui): (u64, u64), paying_sui: u64) -> Holdings {
        let paying = vec![funds(50 * MILLI, paying_sui * MILLI)];
        let main = vec![(ObjectId::from_bytes([1; 32]), funds(wal * MILLI, sui * MILLI))];
        Holdings { paying, main, refill_frost: 6_000 * MILLI }
    }

    #[test]
    fn only_whole_refills_with_gas_count() {
        for (main, paying_sui, total) in [
            ((2_205, 450), 6_000, (50, 6_000)),
            ((13_000, 450), 6_000, (12_050, 6_000)),
            ((13_000, 19), 6_000, (6_050, 6_000)),
            ((100_000, 0), 6_000, (50, 6_000)),
            ((0, 1_020), 100, (50, 1_100)),
            ((6_000, 510), 5_900, (50, 6_400)),
            ((6_000, 520), 5_900, (6_050, 6_400)),
        ] {
            let expected = funds(total.0 * MILLI, total.1 * MILLI);
            assert_eq!(holdings(main, paying_sui).total(), expected, "{main:?}");
        }
    }

    #[test]
    fn a_top_up_completes_a_refill_and_pays_for_all_that_must_come_before_it() {
        for (main, paying_sui, expected) in [
            ((2_205, 450), 6_000, (3_795, 0)),
            ((0, 0), 6_000, (6_000, 10)),
            ((100_000, 0), 6_000, (0, 10)),
            ((1_000, 360), 3_000, (5_000, 6 * 510 + 10 - 360)),
        ] {
            let missing = WalletShortfall { frost: 1_205 * MILLI, mist: 0 };
            let top_up = holdings(main, paying_sui).top_up(missing);
            assert_eq!((top_up.frost / MILLI, top_up.mist / MILLI), expected, "{main:?}");
        }
    }

    proptest! {
        #[test]
        fn a_top_up_covers_the_shortfall(
            (main, paying_sui) in ((0_u64..1_000_000, 0_u64..9_000), 0_u64..7_000),
            (missing_frost, missing_mist) in (prop_oneof![Just(0), 0_u64..1 << 40], prop_oneof![Just(0), 0_u64..1 << 32]),
        ) {
            let before = holdings(main, paying_sui);
            let top_up = before.top_up(WalletShortfall { frost: missing_frost, mist: missing_mist });
            let mut after = before.clone();
            after.main[0].1 = after.main[0].1.plus(funds(top_up.frost, top_up.mist));
            let after = after.total();
            prop_assert!(after.wal.spendable >= before.total().wal.spendable + missing_frost);
            prop_assert!(after.sui.spendable >= before.total().sui.spendable + missing_mist);
        }
    }
}
