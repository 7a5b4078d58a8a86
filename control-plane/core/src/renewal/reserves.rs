//! The parts of the daily budgets that new uploads must leave to renewals. Performs no I/O.

use std::collections::BTreeMap;

use wcdn_store::publishing::budget::RenewalReserves;

use super::{
    census::{Group, Health, NO_SOURCE_PROBLEM},
    load::Load,
    plan::PlanInputs,
};

/// The FROST that some renewals need.
#[derive(Debug, Clone, Copy, Default)]
struct Demand {
    expected: u64,
    /// For blobs that may never be renewed, such as those that publishers reject.
    doubtful: u64,
}

impl Demand {
    /// Limits the demand to what a daily budget can pay. Doubtful renewals get half, so that they cannot stop all uploads.
    fn limited_to(self, budget: Option<u64>) -> Self {
        let Some(budget) = budget else { return self };
        let expected = self.expected.min(budget);
        Self { expected, doubtful: self.doubtful.min((budget - expected) / 2) }
    }

    fn total(self) -> u64 {
        self.expected.saturating_add(self.doubtful)
    }
}

/// Returns the reserves for renewing `groups`.
pub(super) fn reserves_for<'a>(
    inputs: &PlanInputs,
    groups: impl Iterator<Item = &'a Group>,
) -> RenewalReserves {
    let PlanInputs { price, budgets, .. } = inputs;
    let mut demands = BTreeMap::<&str, Demand>::new();
    for group in groups {
        let load = Load::of_group(group, *price, inputs.concurrency());
        let is_stuck = group.key.health == Health::Stuck;
        let is_too_expensive = is_stuck && !budgets.can_ever_pay(&group.owner, load.largest_frost);
        if group.is_lost() || is_too_expensive {
            continue;
        }
        // A renewal claims an upper bound on its cost, which is far above the estimate after a purchase for a longer term.
        let claim = group.largest_units.saturating_mul(price.max_unit_frost(group.key.term));
        let frost = load.frost.saturating_add(claim.saturating_sub(load.largest_frost));
        let demand = demands.entry(&group.owner).or_default();
        if is_stuck || group.problem == NO_SOURCE_PROBLEM {
            demand.doubtful = demand.doubtful.saturating_add(frost);
        } else {
            demand.expected = demand.expected.saturating_add(frost);
        }
    }
    let mut owners = BTreeMap::new();
    let mut shared = Demand::default();
    for (owner, demand) in demands {
        // An owner with a small budget must not hold back everybody's uploads for money that it cannot spend.
        let demand = demand.limited_to(budgets.owners.get(owner).copied());
        owners.insert(owner.to_owned(), demand.total());
        shared.expected = shared.expected.saturating_add(demand.expected);
        shared.doubtful = shared.doubtful.saturating_add(demand.doubtful);
    }
    // The expected cost is not limited, because it is also reserved in the wallet.
    let budget = (budgets.deployment > 0).then_some(budgets.deployment);
    shared.doubtful = shared.limited_to(budget).doubtful;
    RenewalReserves { deployment: shared.total(), owners }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        price::PriceModel,
        renewal::plan::tests::{BLOB_FROST, at, group},
    };

    fn reserve(group: &Group) -> u64 {
        let mut inputs = at(59, 6, 10 * BLOB_FROST);
        inputs.price = PriceModel::bought(BLOB_FROST, 26);
        reserves_for(&inputs, std::iter::once(group)).deployment
    }

    #[test]
    fn the_reserve_covers_the_claim_of_a_short_term() {
        let mut short = group("ann", 60, 1);
        short.key.term = 4;
        assert_eq!(reserve(&short), BLOB_FROST);
    }

    #[test]
    fn blobs_that_may_never_be_renewed_leave_half_of_the_budget() {
        let mut blobs = group("ann", 60, 50);
        assert_eq!(reserve(&blobs), 50 * BLOB_FROST);
        let unavailable = Group { problem: NO_SOURCE_PROBLEM.to_owned(), ..blobs.clone() };
        assert_eq!(reserve(&unavailable), 5 * BLOB_FROST);
        blobs.key.health = Health::Stuck;
        assert_eq!(reserve(&blobs), 5 * BLOB_FROST);
    }
}
