//! The operator's view of a census and its plan: risks, reserves, and the date until which renewals are funded.

use std::sync::Arc;

use wcdn_store::publishing::budget::RenewalReserves;

use super::{
    census::{Census, Group, Health, Role},
    forecast::Forecast,
    plan::{Plan, Urgency, WARNING_MS},
    refills::{Funds, Holdings, TopUp, WalletShortfall},
    reserves::reserves_for,
};

/// A census with its plan.
#[derive(Debug)]
pub struct Outlook {
    pub census: Arc<Census>,
    pub plan: Plan,
}

/// How long the wallets and the deployment's budget pay for renewals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FundedUntil {
    /// A balance is unknown.
    Unknown,
    /// The Unix time in milliseconds at which the first renewal cannot be paid.
    Date(u64),
    /// Every renewal up to this time, the end of the forecast, can be paid.
    AtLeast(u64),
}

impl Outlook {
    /// Plans again as if only these owners had budgets, so that the result reveals no other budget.
    #[must_use]
    pub fn with_only_budgets_of(self, owners: &[String]) -> Self {
        let mut inputs = self.plan.inputs;
        inputs.budgets.deployment = 0;
        inputs.budgets.owners.retain(|owner, _| owners.contains(owner));
        let plan = Plan::new(inputs, &self.census.groups);
        Self { census: self.census, plan }
    }

    /// Checks whether a group is due, has not expired, and is stuck or will not be renewed a week before its expiry.
    pub fn is_at_risk(&self, group: &Group) -> bool {
        if !group.renews() || group.key.cohort.is_expired() {
            return false;
        }
        match group.key.health {
            Health::Recent => false,
            Health::Normal | Health::Failing => self.urgency(group) == Urgency::Late,
            Health::Stuck => self.urgency(group) >= Urgency::Due,
        }
    }

    /// Counts the files that are [at risk](Self::is_at_risk).
    pub fn files_at_risk(&self) -> u64 {
        self.count_files(|group| self.is_at_risk(group))
    }

    /// Counts the files that have not expired and whose last renewal failed.
    pub fn files_failing(&self) -> u64 {
        self.count_files(Group::is_failing)
    }

    /// Forecasts the purchases of the whole deployment.
    pub fn forecast(&self) -> Forecast {
        Forecast::new(&self.plan, self.paying_groups())
    }

    /// Returns how long `funds` and the deployment's budget last. The funds must also cover the margin for price changes.
    pub fn funded_until(&self, funds: Option<Funds>) -> FundedUntil {
        let Some(Funds { wal, sui }) = funds else { return FundedUntil::Unknown };
        let forecast = self.forecast();
        let frost = self.plan.inputs.price.remove_margin(wal.spendable);
        let wallet_ms = forecast.first_unpaid_ms(frost, sui.spendable);
        let budget_ms = self.plan.first_unaffordable_ms();
        let first_ms = wallet_ms.into_iter().chain(budget_ms).min();
        first_ms.map_or(FundedUntil::AtLeast(forecast.horizon_ms), FundedUntil::Date)
    }

    pub fn wallet_shortfall(&self, funds: Funds) -> WalletShortfall {
        let cost = self.forecast().cost_within(WARNING_MS);
        WalletShortfall {
            frost: self
                .plan
                .inputs
                .price
                .add_margin(cost.frost)
                .saturating_sub(funds.wal.spendable),
            mist: cost.mist().saturating_sub(funds.sui.spendable),
        }
    }

    /// Returns the amounts to send, so that the wallets have no shortfall.
    pub(crate) fn top_up(&self, holdings: &Holdings) -> TopUp {
        holdings.top_up(self.wallet_shortfall(holdings.total()))
    }

    /// Returns the budget that new uploads must leave to urgent renewals.
    pub fn reserves(&self) -> RenewalReserves {
        let urgent = self.paying_groups().filter(|group| self.urgency(group) >= Urgency::Urgent);
        reserves_for(&self.plan.inputs, urgent)
    }

    fn urgency(&self, group: &Group) -> Urgency {
        let end_epoch = self.plan.inputs.end_epoch(group.key.cohort);
        self.plan.urgency(&group.owner, end_epoch, group.key.term)
    }

    fn paying_groups(&self) -> impl Iterator<Item = &Group> {
        self.census.groups.iter().filter(|group| group.key.role == Role::Pays)
    }

    fn count_files(&self, is_counted: impl Fn(&Group) -> bool) -> u64 {
        self.census.groups.iter().filter(|group| is_counted(group)).map(|group| group.files).sum()
    }
}

#[cfg(test)]
mod tests {
    use wcdn_walrus::Balance;

    use super::*;
    use crate::renewal::plan::{
        PlanInputs,
        tests::{BLOB_FROST, at, group},
    };

    fn outlook(inputs: PlanInputs, groups: Vec<Group>) -> Outlook {
        let plan = Plan::new(inputs, &groups);
        Outlook { census: Arc::new(Census { taken_at_ms: 1, groups }), plan }
    }

    #[test]
    fn only_urgent_renewals_that_can_be_paid_reserve_budget() {
        let mut stuck = group("cy", 60, 9);
        stuck.key.health = Health::Stuck;
        let groups = vec![group("ann", 60, 50), group("bob", 60, 2), group("bob", 70, 9), stuck];
        let mut inputs = at(59, 6, 0);
        inputs.budgets.owners.insert("ann".to_owned(), BLOB_FROST);
        inputs.budgets.owners.insert("cy".to_owned(), BLOB_FROST - 1);
        let outlook = outlook(inputs, groups);
        assert_eq!(outlook.reserves().deployment, 3 * BLOB_FROST);
        assert_eq!(outlook.files_at_risk(), 50 + 9);
    }

    #[test]
    fn unspendable_funds_pay_for_nothing_and_the_shortfall_appears_60_days_ahead() {
        let wal = Balance { spendable: BLOB_FROST, unspendable: 99 * BLOB_FROST };
        let funds = Funds { wal, sui: Balance { spendable: u64::MAX, unspendable: 0 } };
        let on = |epoch, day| outlook(at(epoch, day, 0), vec![group("ann", 60, 3)]);
        assert_eq!(on(54, 9).wallet_shortfall(funds), WalletShortfall::default());
        assert_eq!(on(54, 10).wallet_shortfall(funds).frost, 2 * BLOB_FROST);
        let start_ms = at(59, 0, 0).now_ms;
        assert_eq!(on(34, 0).funded_until(Some(funds)), FundedUntil::Date(start_ms));
        assert_eq!(on(34, 0).funded_until(None), FundedUntil::Unknown);
    }

    #[test]
    fn the_margin_raises_the_funds_that_are_needed_but_not_the_forecast() {
        let mut inputs = at(58, 0, 0);
        inputs.price.margin_percent = 50;
        let outlook = outlook(inputs, vec![group("ann", 60, 2)]);
        assert_eq!(outlook.forecast().cost_within(WARNING_MS).frost, 2 * BLOB_FROST);
        for (frost, missing, epoch) in [(3 * BLOB_FROST - 1, 1, 59), (3 * BLOB_FROST, 0, 84)] {
            let wal = Balance { spendable: frost, unspendable: 0 };
            let funds = Funds { wal, sui: Balance { spendable: u64::MAX, unspendable: 0 } };
            assert_eq!(outlook.wallet_shortfall(funds).frost, missing);
            assert_eq!(
                outlook.funded_until(Some(funds)),
                FundedUntil::Date(at(epoch, 0, 0).now_ms)
            );
        }
    }
}
