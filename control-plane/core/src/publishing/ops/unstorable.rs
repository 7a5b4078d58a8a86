//! Warnings for files that no amount of waiting gets onto Walrus, because they exceed a whole daily budget or the publishers' limit.
//! The limits apply to each part of a split file, which gets a warning if its parts need the budgets of several days.
//!
//! A warning never states a budget: the uploader may be a tenant, or a member of another tenant's vault.

use wcdn_proto::{ByteSize, pb::admin::v1::VersionState};
use wcdn_store::{StoreError, files::model::File, vaults::model::Vault};
use wcdn_walrus::Encoding;

use crate::publishing::{PriceModel, Publishing, estimate::SplitEstimate};

const FROST_PER_WAL: u64 = 1_000_000_000;

/// Size from which an S3 object is compared with the limits.
const MIN_CHECKED_OBJECT_BYTES: u64 = 1 << 20;

/// The limits on a single purchase for one owner and storage term. A limit of 0 does not apply.
#[derive(Debug, Clone, Copy)]
pub(super) struct PurchaseLimits {
    max_blob: ByteSize,
    part_size: u64,
    /// Daily budgets in FROST.
    owner_budget: u64,
    deployment_budget: u64,
    price: PriceModel,
    encoding: Encoding,
    epochs: u32,
}

fn exceeds(amount: u64, limit: u64) -> bool {
    limit > 0 && amount > limit
}

impl PurchaseLimits {
    pub(super) async fn load(
        publishing: &Publishing,
        owner: &str,
        epochs: u32,
    ) -> Result<Self, StoreError> {
        let context = &publishing.0;
        let store = &context.records.store;
        let owner_budget = store.in_time(store.whole_budget_of_owner(owner)).await?;
        let deployment_budget = context.config.max_frost_per_day;
        Ok(Self {
            max_blob: context.config.max_blob,
            part_size: context.uploads.part_size.bytes(),
            owner_budget,
            deployment_budget,
            price: context.price(),
            encoding: context.encoding,
            epochs,
        })
    }

    /// Returns the warning for a file of `size` stored bytes, if it exceeds a limit. The name of a deploy's file is empty.
    pub(super) fn warning(&self, name: &str, size: u64) -> Option<String> {
        let split = SplitEstimate::new(size, self.part_size, |length| self.cost(length));
        let outcome = match split {
            None => format!("cannot be stored on Walrus: {}", self.problem(size)?),
            Some(split) => self.split_outcome(split)?,
        };
        let file = match name {
            "" => format!("a file of {}", ByteSize::new(size)),
            name => format!("{:?}", String::from_iter(name.chars().take(200))),
        };
        Some(format!("{file} {outcome}"))
    }

    /// Describes why a split file is stored late or never, as the rest of a sentence about the file.
    fn split_outcome(&self, split: SplitEstimate) -> Option<String> {
        if exceeds(split.part_bytes, self.max_blob.bytes()) {
            let remedy = if split.part_bytes > self.part_size {
                "raise their limit and storing.max_blob"
            } else {
                "lower uploads.part_size"
            };
            return Some(format!(
                "cannot be stored on Walrus: the publishers accept at most {}; ask an operator to \
                 {remedy}",
                self.max_blob
            ));
        }
        if let Some(problem) = self.budget_problem(split.part_cost) {
            return Some(format!("has a part that cannot be stored on Walrus: {problem}"));
        }
        let budgets = [self.owner_budget, self.deployment_budget];
        let budget = budgets.into_iter().filter(|budget| *budget > 0).min()?;
        let wait = match split.days_of_waiting(budget) {
            0 => return None,
            1 => "1 day".to_owned(),
            days => format!("{days} days"),
        };
        let holder = if budget == self.owner_budget { "its owner's" } else { "the deployment's" };
        Some(format!(
            "will take at least {wait} to store on Walrus: its {} parts cost more than {holder} \
             daily storage budget; to store it sooner, ask an operator to raise the budget",
            split.parts
        ))
    }

    fn cost(&self, length: u64) -> u64 {
        self.price.estimate(self.encoding.encoded_len(length).unwrap_or(u64::MAX), self.epochs)
    }

    fn problem(&self, size: u64) -> Option<String> {
        // An empty file buys nothing.
        if size == 0 {
            return None;
        }
        if exceeds(size, self.max_blob.bytes()) {
            return Some(format!(
                "the publishers accept at most {}; split the file, or ask an operator to raise their limit and \
                 storing.max_blob",
                self.max_blob
            ));
        }
        self.budget_problem(self.cost(size))
    }

    /// Returns the warning for a quilt that costs `frost`, if it exceeds a budget.
    pub(super) fn batch_warning(&self, frost: u64) -> Option<String> {
        let problem = self.budget_problem(frost)?;
        Some(format!("a batch of these files cannot be stored on Walrus: {problem}"))
    }

    fn budget_problem(&self, cost: u64) -> Option<String> {
        let (holder, remedy) = if exceeds(cost, self.owner_budget) {
            ("its owner's", "the budget with `wcdn tenants limit`")
        } else if exceeds(cost, self.deployment_budget) {
            ("the deployment's", "storing.max_frost_per_day")
        } else {
            return None;
        };
        Some(format!(
            "it costs about {}.{:04} WAL, which is more than {holder} whole daily storage budget; ask an operator \
             to raise {remedy}",
            cost / FROST_PER_WAL,
            cost % FROST_PER_WAL / 100_000
        ))
    }
}

/// Adds a warning to a file that was uploaded to `vault`, if it exceeds a limit. `epochs` is the upload's own term, or 0.
#[wcdn_boxed::boxed]
pub async fn warn_if_unstorable(
    publishing: &Publishing,
    vault: &Vault,
    epochs: u32,
    file: &mut File,
) {
    let is_pending =
        matches!(file.current.stored.state, VersionState::Received | VersionState::Storing);
    if !is_pending {
        return;
    }
    let size = file.current.to_stored().size;
    let warning = unstorable_warning(publishing, vault, epochs, file.name.as_str(), size).await;
    if let Some(warning) = warning {
        let separator = if file.warning.is_empty() { "" } else { "; " };
        file.warning = format!("{}{separator}{warning}", file.warning);
    }
}

/// Returns the warning for an S3 object that exceeds a limit. Small objects are not checked, which saves them a database query.
#[wcdn_boxed::boxed]
pub async fn unstorable_object_warning(
    publishing: &Publishing,
    vault: &Vault,
    size: u64,
) -> Option<String> {
    if size < MIN_CHECKED_OBJECT_BYTES {
        return None;
    }
    unstorable_warning(publishing, vault, 0, "", size).await
}

async fn unstorable_warning(
    publishing: &Publishing,
    vault: &Vault,
    epochs: u32,
    name: &str,
    size: u64,
) -> Option<String> {
    let settings = &vault.settings;
    // Tusky has its own prices and limits.
    if !settings.backend.is_empty() {
        return None;
    }
    let epochs = publishing.effective_epochs(epochs, settings.epochs);
    let limits = match PurchaseLimits::load(publishing, &settings.owner, epochs).await {
        Ok(limits) => limits,
        Err(error) => {
            // The upload has succeeded, and the publishing job reports the same problem later.
            tracing::debug!(%error, "cannot compare an upload with the storage budgets");
            return None;
        }
    };
    limits.warning(name, size)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The price of a small blob for 26 epochs.
    const SMALL_BLOB_FROST: u64 = 63 * 2_620_000;

    fn limits(owner_budget: u64, deployment_budget: u64) -> PurchaseLimits {
        PurchaseLimits {
            max_blob: ByteSize::mib(100),
            part_size: 0,
            owner_budget,
            deployment_budget,
            price: PriceModel::at(100_000, 20_000),
            encoding: Encoding::PUBLIC,
            epochs: 26,
        }
    }

    #[test]
    fn a_file_may_use_a_whole_budget_but_no_more() {
        assert_eq!(limits(SMALL_BLOB_FROST, SMALL_BLOB_FROST).warning("a", 17), None);
        assert_eq!(limits(1, 1).warning("a", 0), None);
        let owner = limits(SMALL_BLOB_FROST - 1, 0).warning("a", 17).unwrap();
        assert!(owner.contains("0.1650 WAL, which is more than its owner's"), "{owner}");
        let deployment = limits(0, SMALL_BLOB_FROST - 1).warning("a", 17).unwrap();
        assert!(deployment.ends_with("raise storing.max_frost_per_day"), "{deployment}");
    }

    #[test]
    fn limits_apply_to_each_part_of_a_split_file() {
        let part_cost = limits(0, 0).cost(100 << 20);
        let warning = |budget, mib: u64| {
            let limits = PurchaseLimits { part_size: 100 << 20, ..limits(budget, 0) };
            limits.warning("a", mib << 20).unwrap_or_default()
        };
        assert_eq!(warning(0, 2_048), "");
        assert_eq!(warning(2 * part_cost, 200), "");
        assert_eq!(warning(2 * part_cost - 1, 101), "");
        assert!(warning(2 * part_cost, 201).contains("at least 1 day to store"));
        assert!(warning(2 * part_cost - 1, 500).contains("at least 4 days to store"));
        assert!(warning(part_cost - 1, 200).contains("has a part that cannot be stored"));
    }

    #[test]
    fn a_file_with_too_many_parts_is_estimated_with_larger_ones() {
        let split = SplitEstimate::new(2_001 << 20, 1 << 20, |length| length + 1).unwrap();
        assert_eq!(split.cost(), (2_001 << 20) + 667);
        let limits =
            PurchaseLimits { part_size: 1 << 20, max_blob: ByteSize::mib(2), ..limits(0, 0) };
        assert_eq!(limits.warning("a", 2_000 << 20), None);
        let warning = limits.warning("a", 2_001 << 20).unwrap();
        assert!(warning.ends_with("raise their limit and storing.max_blob"), "{warning}");
    }

    #[test]
    fn a_file_may_reach_the_publishers_limit_but_not_exceed_it() {
        assert_eq!(limits(0, 0).warning("", 100 << 20), None);
        let warning = limits(0, 0).warning("", 101 << 20).unwrap();
        assert!(warning.starts_with("a file of 101 MiB cannot be stored"), "{warning}");
    }
}
