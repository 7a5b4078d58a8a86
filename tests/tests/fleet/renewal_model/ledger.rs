//! The simulator's sales, checked against the budgets. Every blob and quilt of the model is one storage unit.

use std::collections::BTreeMap;

use wcdn_proto::BlobId;

use super::{
    deployment::{Deployment, File},
    scenario::{BUDGET, OWNER_BUDGET},
    vaults::{LIMITED, SCRATCH},
};

/// Totals since the start. Amounts are in FROST.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub(super) paid: u64,
    /// The cost of the same storage if each blob had been renewed in its last epoch, and nothing else had been bought.
    pub(super) minimum: u64,
    pub(super) renewals: u64,
    /// Renewals before a blob's last epoch.
    pub(super) early_renewals: u64,
    end_epochs: BTreeMap<BlobId, u32>,
    /// Purchases of each blob of the owner that has a budget.
    owner_purchases: BTreeMap<BlobId, u64>,
}

/// The spending of one day in FROST.
#[derive(Debug, Clone, Copy)]
pub(super) struct Spending {
    pub(super) total: u64,
    owner: u64,
}

impl Ledger {
    /// Records the purchases since the last call, which must all have been made today.
    pub(super) async fn record(&mut self, deployment: &Deployment, files: &[File]) -> Spending {
        let stats = deployment.publisher_stats().await;
        let paid = stats["paid_frost"].as_u64().unwrap();
        let mut spending = Spending { total: paid - self.paid, owner: 0 };
        self.paid = paid;
        for file in files {
            let Some(blob) = file.blob else { continue };
            self.record_lifetime(deployment, file, blob);
            if file.vault == LIMITED.name {
                let purchases = stats["purchases"][blob.to_string()].as_u64().unwrap_or(0);
                let before = self.owner_purchases.insert(blob, purchases).unwrap_or(0);
                spending.owner += (purchases - before) * deployment.conditions.cost(LIMITED.epochs);
            }
        }
        spending
    }

    fn record_lifetime(&mut self, deployment: &Deployment, file: &File, blob: BlobId) {
        let Some(end) = deployment.end_epoch(file) else { return };
        let epoch = deployment.simulator().chain.epoch();
        let needed_from = match self.end_epochs.insert(blob, end) {
            None => epoch,
            Some(old_end) if old_end == end => return,
            Some(old_end) => {
                assert_ne!(file.vault, SCRATCH.name, "its vault does not renew: {file:?}");
                let last_epoch = old_end - 1;
                self.renewals += 1;
                self.early_renewals += u64::from(epoch < last_epoch);
                last_epoch.max(epoch)
            }
        };
        self.minimum += deployment.conditions.cost(end - needed_from);
    }
}

impl Spending {
    /// Asserts that the day kept to both budgets. A purchase can come before the next read of the chain, so the deployment's
    /// budget may be exceeded by the rise from `known_percent`.
    ///
    /// A recovery loses the day's spending records, so each of the day's `databases` has whole budgets.
    pub(super) fn assert_within_budgets(
        self,
        price_percent: u64,
        known_percent: u64,
        databases: u64,
    ) {
        let limit = databases * BUDGET * price_percent.max(known_percent) / known_percent;
        assert!(self.total <= limit, "the deployment may spend {limit}: {self:?}");
        let limit = databases * OWNER_BUDGET;
        assert!(self.owner <= limit, "the owner may spend {limit}: {self:?}");
    }
}
