//! The WAL and SUI in the publisher's wallet. The publisher's [`Faults`](super::faults::Faults) set the amounts.

use wcdn_walrus::{Balance, BlobId, ObjectId, SUI_COIN_TYPE};

use super::{
    Daemon,
    answer::{Refusal, internal},
};

/// The Sui address of the publisher's wallet.
pub const WALLET_ADDRESS: ObjectId = ObjectId::from_bytes([0x50; 32]);

/// The coin type of WAL on the simulated chain.
pub const WAL_COIN_TYPE: &str =
    "0x7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a::wal::WAL";

/// Gas for the two transactions that store a blob, in MIST. This is an assumption, not a measurement.
pub const GAS_PER_BLOB_MIST: u64 = 10_000_000;

/// The starting balance that the full node reports for a coin whose amount is not set: a million WAL or SUI.
const DEFAULT_BALANCE: u64 = 1_000_000 * 1_000_000_000;

impl Daemon {
    /// Pays `frost` and the gas for one blob.
    ///
    /// # Errors
    /// Returns 500, and pays nothing, if either balance is too low.
    pub(super) fn pay(&self, id: &BlobId, frost: u64) -> Result<(), Refusal> {
        let mut faults = self.faults.lock();
        let wal_left = subtract(faults.wallet_frost, frost)?;
        let sui_left = subtract(faults.wallet_mist, GAS_PER_BLOB_MIST)?;
        faults.wallet_frost = wal_left;
        faults.wallet_mist = sui_left;
        drop(faults);
        self.stats.lock().paid(id, frost, GAS_PER_BLOB_MIST);
        Ok(())
    }

    /// Returns the wallet's balance of a coin type.
    pub(super) fn balance(&self, coin_type: &str) -> Balance {
        let faults = self.faults.lock().clone();
        let stats = self.stats.lock();
        let (limit, paid, unspendable) = match coin_type {
            WAL_COIN_TYPE => (faults.wallet_frost, stats.paid_frost, faults.unspendable_frost),
            SUI_COIN_TYPE => (faults.wallet_mist, stats.paid_mist, faults.unspendable_mist),
            _ => return Balance::default(),
        };
        let spendable = limit.unwrap_or(DEFAULT_BALANCE.saturating_sub(paid));
        Balance { spendable, unspendable }
    }
}

/// Subtracts from a balance that is unlimited if it is `None`.
fn subtract(balance: Option<u64>, amount: u64) -> Result<Option<u64>, Refusal> {
    match balance {
        Some(balance) => Ok(Some(balance.checked_sub(amount).ok_or_else(internal)?)),
        None => Ok(None),
    }
}
