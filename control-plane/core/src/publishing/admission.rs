//! Admission of a request to a publisher: the daily budgets, and the money that urgent renewals need.

use wcdn_store::publishing::{
    budget::OWNER_BUDGET_PROBLEM,
    pending::{BeginAttemptOutcome, PublishAttempt},
};

use super::{
    PublishingLeader,
    publish::{PublishFailure, RetrySchedule},
};
use crate::jobs::RetryForever as _;

const BUDGET_PROBLEM: &str =
    "storing the file would exceed the daily budget (storing.max_frost_per_day)";
const RESERVED_PROBLEM: &str =
    "the rest of the daily budget is reserved for renewals of files that expire soon";
const WALLET_RESERVED_PROBLEM: &str =
    "the rest of the publisher's wallet is reserved for renewals of files that expire soon";

impl PublishingLeader {
    /// Records an attempt before its request is sent, unless it must wait for money.
    pub(super) async fn begin_attempt(
        &self,
        attempt: &PublishAttempt<'_>,
    ) -> Result<(), PublishFailure> {
        let frost = attempt.estimated_cost_frost;
        // A wallet that cannot pay at all is left to the publisher, whose error raises the alert for an empty wallet.
        let funds = self.shared.planner.wallets().total();
        let left = funds.and_then(|funds| funds.wal.spendable.checked_sub(frost));
        if left.is_some_and(|left| left < attempt.reserves.deployment) {
            return Err(waiting(WALLET_RESERVED_PROBLEM, true));
        }
        let store = self.store();
        // Read before the check, so that a change after the check is always noticed.
        let budget = self.owner_budget(attempt.payer).await;
        let begin = || store.begin_attempt(self.fence, attempt);
        // Waiting does not help a blob that costs more than a whole day's budget.
        Err(match store.retry_forever("begin attempt", begin).await {
            BeginAttemptOutcome::Started => return Ok(()),
            BeginAttemptOutcome::OverBudget => {
                waiting(BUDGET_PROBLEM, frost > attempt.max_frost_per_day)
            }
            BeginAttemptOutcome::OverOwnerBudget => PublishFailure {
                retry: RetrySchedule::WithinOwnerBudget { checked_frost: budget },
                ..waiting(OWNER_BUDGET_PROBLEM, budget > 0 && frost > budget)
            },
            BeginAttemptOutcome::Reserved => waiting(RESERVED_PROBLEM, false),
            BeginAttemptOutcome::Outdated => {
                PublishFailure { retry: RetrySchedule::Replan, ..PublishFailure::default() }
            }
            BeginAttemptOutcome::Deleted => PublishFailure {
                problem: "the file was deleted".to_owned(),
                retry: RetrySchedule::Never,
                needs_operator: false,
                attempts_made: 1,
            },
        })
    }

    /// Returns the daily budget of a vault's owner, or 0 if it has none.
    pub(super) async fn owner_budget(&self, vault: &str) -> u64 {
        let read = || self.store().payer_budget(vault);
        self.store().retry_forever("read owner's budget", read).await
    }
}

fn waiting(problem: &str, needs_operator: bool) -> PublishFailure {
    PublishFailure {
        problem: problem.to_owned(),
        retry: RetrySchedule::WithinBudget,
        needs_operator,
        attempts_made: 1,
    }
}
