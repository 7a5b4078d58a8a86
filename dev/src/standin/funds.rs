//! The WAL and SUI in the publisher's two wallets. The publisher's [`Faults`] set the amounts.
//!
//! Only the paying wallet buys storage. The main wallet refills it in fixed steps, as Walrus does with the settings of
//! `deploy/config/publisher.sh`. Like epochs, refills happen when the balances are next used, not on a timer.

use std::time::Duration;

use parking_lot::MutexGuard;
use tokio::time::Instant;
use wcdn_walrus::{Balance, BlobId, ObjectId};

use super::{
    Daemon,
    answer::{Refusal, internal},
    chain::blob_object::publisher_wallet,
    faults::Faults,
};

/// The Sui address of the publisher's paying wallet, which Walrus calls a sub-wallet.
pub const WALLET_ADDRESS: ObjectId = publisher_wallet();

/// The Sui address of the publisher's main wallet, to which an operator sends funds.
pub const MAIN_WALLET_ADDRESS: ObjectId = ObjectId::from_bytes([0x4d; 32]);

/// The coin type of WAL on the simulated chain.
pub const WAL_COIN_TYPE: &str =
    "0x7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a::wal::WAL";

/// Gas for the two transactions that store a blob, in MIST. This is an assumption, not a measurement.
pub const GAS_PER_BLOB_MIST: u64 = 10_000_000;

/// One WAL in FROST, or one SUI in MIST.
const COIN: u64 = 1_000_000_000;

/// The paying wallet is refilled while it has less than this. One threshold applies to both coins.
const REFILL_THRESHOLD: u64 = 6 * COIN;

const REFILL_FROST: u64 = 6 * COIN;
const REFILL_MIST: u64 = COIN / 2;

/// Gas that the main wallet pays for one refill. This is an assumption, too.
const REFILL_GAS_MIST: u64 = 10_000_000;

/// The starting balance that the full node reports for a coin whose amount is not set.
const DEFAULT_BALANCE: u64 = 1_000_000 * COIN;

#[derive(Debug, Clone, Copy)]
enum Coin {
    Wal,
    Sui,
}

impl Daemon {
    /// Pays `frost` and the gas for one blob.
    ///
    /// # Errors
    /// Returns 500, and pays nothing, if either balance of the paying wallet is too low.
    pub(super) fn pay(&self, id: &BlobId, frost: u64) -> Result<(), Refusal> {
        let mut faults = self.faults_after_refills();
        let wal_left = subtract(faults.wallet_frost, frost)?;
        let sui_left = subtract(faults.wallet_mist, GAS_PER_BLOB_MIST)?;
        faults.wallet_frost = wal_left;
        faults.wallet_mist = sui_left;
        drop(faults);
        self.stats.lock().paid(id, frost, GAS_PER_BLOB_MIST);
        Ok(())
    }

    /// Returns an address's balance of a coin type.
    pub(super) fn balance(&self, owner: ObjectId, coin_type: &str) -> Balance {
        let faults = self.faults_after_refills().clone();
        let stats = self.stats.lock();
        let paying =
            |limit: Option<u64>, paid| limit.unwrap_or(DEFAULT_BALANCE.saturating_sub(paid));
        let (spendable, unspendable) = match Coin::parse(coin_type) {
            Some(Coin::Wal) if owner == WALLET_ADDRESS => {
                (paying(faults.wallet_frost, stats.paid_frost), faults.unspendable_frost)
            }
            Some(Coin::Sui) if owner == WALLET_ADDRESS => {
                (paying(faults.wallet_mist, stats.paid_mist), faults.unspendable_mist)
            }
            Some(Coin::Wal) if owner == MAIN_WALLET_ADDRESS => (faults.main_wallet_frost, 0),
            Some(Coin::Sui) if owner == MAIN_WALLET_ADDRESS => (faults.main_wallet_mist, 0),
            _ => (0, 0),
        };
        Balance { spendable, unspendable }
    }

    /// Locks the faults, after making the refills that are due. Every access to a balance must use this.
    pub(super) fn faults_after_refills(&self) -> MutexGuard<'_, Faults> {
        let mut faults = self.faults.lock();
        let interval = Duration::from_millis(faults.refill_interval_ms);
        for _ in 0..take_due_rounds(&mut self.last_refill_round.lock(), interval) {
            // Walrus starts both transfers at once. SUI goes first here, because that can leave no gas for the WAL.
            let sent_sui = faults.refill(Coin::Sui);
            let sent_wal = faults.refill(Coin::Wal);
            if !sent_sui && !sent_wal {
                break;
            }
        }
        faults
    }
}

impl Faults {
    /// Makes one refill if the paying wallet needs it and the main wallet can pay all of it. Returns whether it did.
    fn refill(&mut self, coin: Coin) -> bool {
        let (paying, frost, mist) = match coin {
            Coin::Wal => (&mut self.wallet_frost, REFILL_FROST, 0),
            Coin::Sui => (&mut self.wallet_mist, 0, REFILL_MIST),
        };
        if let Some(balance) = paying
            && *balance < REFILL_THRESHOLD
            && let Some(frost_left) = self.main_wallet_frost.checked_sub(frost)
            && let Some(mist_left) = self.main_wallet_mist.checked_sub(mist + REFILL_GAS_MIST)
        {
            *balance += frost + mist;
            self.main_wallet_frost = frost_left;
            self.main_wallet_mist = mist_left;
            return true;
        }
        false
    }
}

impl Coin {
    /// Parses a coin type. Its address may have leading zeros: Mysten's SDK writes `0x2` with all 64 digits.
    fn parse(coin_type: &str) -> Option<Self> {
        if coin_type == WAL_COIN_TYPE {
            return Some(Self::Wal);
        }
        let short = coin_type.strip_prefix("0x")?.trim_start_matches('0');
        (short == "2::sui::SUI").then_some(Self::Sui)
    }
}

/// Returns the number of refill rounds since `last`, and moves `last` to the latest one. A zero interval has no limit.
fn take_due_rounds(last: &mut Instant, interval: Duration) -> u32 {
    let Some(due) = last.elapsed().as_nanos().checked_div(interval.as_nanos()) else {
        *last = Instant::now();
        return u32::MAX;
    };
    let due = u32::try_from(due).unwrap_or(u32::MAX);
    *last += interval * due;
    due
}

/// Subtracts from a balance that is unlimited if it is `None`.
fn subtract(balance: Option<u64>, amount: u64) -> Result<Option<u64>, Refusal> {
    match balance {
        Some(balance) => Ok(Some(balance.checked_sub(amount).ok_or_else(internal)?)),
        None => Ok(None),
    }
}
