//! The daily budgets that limit renewals.

use std::collections::BTreeMap;

/// Daily budgets in FROST.
#[derive(Debug, Clone, Default)]
pub struct Budgets {
    /// 0 for no limit.
    pub deployment: u64,
    /// The owners that have a budget.
    pub owners: BTreeMap<String, u64>,
}

impl Budgets {
    /// Checks whether a whole day's budget of the deployment and of `owner` covers a cost.
    pub fn can_ever_pay(&self, owner: &str, frost: u64) -> bool {
        self.daily_frost(owner).is_none_or(|budget| frost <= budget)
    }

    /// Returns the most storage units that `owner` can ever pay for at once, or `None` if there is no limit.
    pub(crate) fn max_units(&self, owner: &str, unit_frost: u64) -> Option<u64> {
        self.daily_frost(owner)?.checked_div(unit_frost)
    }

    /// Returns the smaller of the budgets that apply to `owner`.
    fn daily_frost(&self, owner: &str) -> Option<u64> {
        let deployment = (self.deployment > 0).then_some(self.deployment);
        deployment.into_iter().chain(self.owners.get(owner).copied()).min()
    }
}
