//! Judges whether the wallets and budgets pay for uploads and renewals.

use wcdn_proto::pb::admin::v1 as admin;

use super::answer::{Answer, Level, Unreadable};
use crate::{renewal::text, sentence::count};

#[derive(Debug, Default)]
pub(super) struct FundingFacts {
    /// The wallets and the funding date, as in the usage summary.
    pub(super) funding: admin::Funding,
    /// Whether the wallets cannot pay for the smallest blob.
    pub(super) is_wallet_empty: bool,
    /// Whether the deployment's daily budget is used up.
    pub(super) is_budget_spent: bool,
    /// A description of each daily budget that is too small for the renewals.
    pub(super) budget_shortfalls: Vec<String>,
    /// Whether no stored file is set to renew, so that any balance outlasts the forecast.
    pub(super) is_nothing_renewed: bool,
    /// Whether `uploads.enabled` is false.
    pub(super) are_uploads_disabled: bool,
    /// Files that expire within 14 days, in vaults without renewal.
    pub(super) files_expiring: u64,
    pub(super) files_at_risk: u64,
    pub(super) files_failing: u64,
    /// Files that expired although their vault renews.
    pub(super) files_expired: u64,
    /// A description of the uploads that wait for an operator.
    pub(super) blocked_uploads: Option<String>,
    /// A description of the epoch, if it has not been confirmed for a day.
    pub(super) stale_epoch: Option<String>,
}

/// Judges the facts, which are `None` if the caller may not see them.
pub(super) fn assess(facts: Option<&Result<FundingFacts, Unreadable>>) -> Answer {
    let mut answer = Answer::default();
    let Some(facts) = facts else {
        answer.add(Level::Unknown, "funding is visible only with the scope analytics:read");
        return answer;
    };
    let Some(facts) = answer.known("renewal plan", facts) else { return answer };
    let funding = &facts.funding;
    if facts.is_wallet_empty {
        answer.add(Level::Critical, "the publishers' wallets are out of WAL or SUI");
    }
    for shortfall in text::wallet_shortfalls(funding).into_iter().map(|it| it.message) {
        answer.add(Level::Critical, shortfall);
    }
    for shortfall in &facts.budget_shortfalls {
        answer.add(Level::Critical, shortfall);
    }
    for (level, files, problem) in [
        (Level::Critical, facts.files_expired, "expired although renewal is on"),
        (Level::Critical, facts.files_at_risk, "may expire before renewal"),
        (Level::Warning, facts.files_failing, "failed to renew"),
        (Level::Warning, facts.files_expiring, "will expire within 14 days without renewal"),
    ] {
        if files > 0 {
            answer.add(level, format!("{} {problem}", count(files, "file")));
        }
    }
    if facts.is_budget_spent {
        answer.add(Level::Warning, "the deployment's daily budget is used up");
    }
    for problem in facts.blocked_uploads.iter().chain(&facts.stale_epoch) {
        answer.add(Level::Warning, problem);
    }
    if facts.are_uploads_disabled && facts.is_nothing_renewed {
        answer.add(Level::Ok, "uploads are disabled and no file renews, so nothing needs funding");
    } else if funding.funded_until_ms == 0 {
        answer.add(Level::Unknown, format!("the funding date is unknown: {}", funding.problem));
    } else if facts.is_nothing_renewed {
        answer.add(Level::Ok, "no stored file is set to renew, so no renewal needs funding");
    } else {
        let bound = if funding.outlasts_forecast { "at least " } else { "" };
        let date = text::date(funding.funded_until_ms);
        answer.add(Level::Ok, format!("renewals are funded until {bound}{date}"));
    }
    answer
}
