//! Daily budgets that buy less than when they were set. A budget is in WAL, but Walrus sets its prices in dollars.

use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms, publishing::price::BudgetPrice};

use super::budgets::Budgets;
use crate::price::{PriceModel, PriceSource};

/// A budget since whose last change prices have risen by more than the margin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShrunkBudget {
    /// `None` for the deployment's budget.
    pub(crate) owner: Option<String>,
    pub(crate) max_frost_per_day: u64,
    /// The budget that would buy the same storage now.
    pub(crate) equivalent_frost_per_day: u64,
    pub(crate) since_ms: u64,
}

/// The term at which prices are compared. Stored prices depend on it.
const TERM: u32 = 26;

pub(super) fn find(
    recorded: &[BudgetPrice],
    budgets: &Budgets,
    price: PriceModel,
) -> Vec<ShrunkBudget> {
    let unit_frost = price.unit_frost(TERM);
    let has_shrunk = |budget: &&BudgetPrice| {
        price.source() != PriceSource::Default
            && current_value(budgets, &budget.owner) == budget.max_frost
            && unit_frost > price.add_margin(budget.unit_frost)
    };
    let describe = |budget: &BudgetPrice| {
        let product = u128::from(budget.max_frost) * u128::from(unit_frost);
        let equivalent = product.div_ceil(u128::from(budget.unit_frost.max(1)));
        ShrunkBudget {
            owner: Some(budget.owner.clone()).filter(|owner| !owner.is_empty()),
            max_frost_per_day: budget.max_frost,
            equivalent_frost_per_day: u64::try_from(equivalent).unwrap_or(u64::MAX),
            since_ms: budget.since_ms,
        }
    };
    recorded.iter().filter(has_shrunk).map(describe).collect()
}

/// Records the current price for each budget that is new or has changed, and forgets the removed ones.
pub(super) async fn record(
    store: &Store,
    fence: FencingToken,
    budgets: &Budgets,
    price: PriceModel,
) -> Result<(), StoreError> {
    if price.source() == PriceSource::Default {
        return Ok(());
    }
    let recorded = store.in_time(store.budget_prices()).await?;
    let mut unrecorded = budgets.owners.clone();
    unrecorded.insert(String::new(), budgets.deployment);
    for budget in &recorded {
        match current_value(budgets, &budget.owner) {
            0 => store.delete_budget_price(fence, &budget.owner).await?,
            value if value == budget.max_frost => _ = unrecorded.remove(&budget.owner),
            _ => {}
        }
    }
    let unit_frost = price.unit_frost(TERM);
    for (owner, max_frost) in unrecorded.into_iter().filter(|(_, max_frost)| *max_frost > 0) {
        let budget = BudgetPrice { owner, max_frost, unit_frost, since_ms: now_ms() };
        store.save_budget_price(fence, &budget).await?;
    }
    Ok(())
}

/// Returns the budget of an owner, or of the deployment if `owner` is empty. 0 is no budget.
fn current_value(budgets: &Budgets, owner: &str) -> u64 {
    match owner {
        "" => budgets.deployment,
        owner => budgets.owners.get(owner).copied().unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unchanged_budget_shrinks_and_only_beyond_the_margin() {
        let recorded = ["", "ann", "changed", "removed"].map(|owner| BudgetPrice {
            owner: owner.to_owned(),
            max_frost: 1_000,
            unit_frost: 2_600,
            since_ms: 1,
        });
        let owners = [("ann".to_owned(), 1_000), ("changed".to_owned(), 1_001)].into();
        let budgets = Budgets { deployment: 1_000, owners };
        let shrunk_at = |storage| {
            let mut price = PriceModel::at(storage, 0);
            price.margin_percent = 20;
            let shrunk = find(&recorded, &budgets, price).into_iter();
            Vec::from_iter(shrunk.map(|it| (it.owner, it.equivalent_frost_per_day)))
        };
        assert_eq!(shrunk_at(120), []);
        assert_eq!(shrunk_at(650), [(None, 6_500), (Some("ann".to_owned()), 6_500)]);
        assert_eq!(find(&recorded, &budgets, PriceModel::default()), []);
    }
}
