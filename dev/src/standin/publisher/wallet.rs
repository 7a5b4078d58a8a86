//! Storage purchases and the publisher's wallets.

use std::{
    collections::HashMap,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use parking_lot::Mutex;
use serde_json::{Value, json};
use wcdn_walrus::BlobId;

use super::Parameters;
use crate::standin::{Daemon, answer::Refusal};

/// The publisher's wallets, used round-robin.
#[derive(Debug, Default)]
pub(super) struct Wallets {
    next_wallet: AtomicUsize,
    /// End epochs of the blobs that each wallet has registered but not certified.
    registered: Mutex<HashMap<(usize, BlobId), u32>>,
}

/// A storage purchase for one blob.
pub(super) struct StoragePurchase {
    /// Index of the wallet that paid.
    wallet: usize,
    /// Cost in FROST.
    pub(super) cost: u64,
    /// Encoded size of the blob in bytes.
    pub(super) encoded: u64,
    /// The resource operation, as reported in the response.
    pub(super) operation: Value,
}

impl Wallets {
    /// Consumes the registration of a blob that is now certified.
    pub(super) fn consume_registration(&self, id: &BlobId, purchase: &StoragePurchase) {
        self.registered.lock().remove(&(purchase.wallet, *id));
    }
}

impl Daemon {
    /// Pays for a blob of `length` bytes, unless the next wallet has a reusable registration for it.
    ///
    /// # Errors
    /// Returns 500 if the WAL or SUI balance is too low.
    pub(super) fn buy_storage(
        &self,
        id: &BlobId,
        length: usize,
        parameters: &Parameters,
        end: u32,
    ) -> Result<StoragePurchase, Refusal> {
        let encoded = self.store.encoding().encoded_len(length as u64).unwrap_or_default();
        let epochs = parameters.epochs;
        let (wallets, count) = (&self.memory.wallets, self.faults.lock().wallets.max(1));
        let wallet = wallets.next_wallet.fetch_add(1, Relaxed) % count;
        let mut registered = wallets.registered.lock();
        let is_registered = registered.get(&(wallet, *id)).is_some_and(|until| *until >= end);
        if is_registered && parameters.reuse_resources {
            let operation = json!({"reuseRegistration": {"encodedLength": encoded}});
            return Ok(StoragePurchase { wallet, cost: 0, encoded, operation });
        }
        let price = self.chain.prices().unit_cost(epochs);
        let cost = encoded.div_ceil(1 << 20).saturating_mul(price);
        self.pay(id, cost)?;
        registered.insert((wallet, *id), end);
        let operation =
            json!({"registerFromScratch": {"encodedLength": encoded, "epochsAhead": epochs}});
        Ok(StoragePurchase { wallet, cost, encoded, operation })
    }
}
