//! Prometheus metrics for renewal planning. Only the leading control plane reports values.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::{Registry, Unit},
};

use crate::renewal::{BudgetShortfall, FundedUntil, Funds, Outlook};

#[derive(Debug, Default)]
pub(super) struct RenewalMetrics {
    at_risk: Gauge,
    failing: Gauge,
    forecast_frost: Family<MonthLabels, Gauge>,
    budget_shortfall_frost: Gauge,
    funded_until: Gauge,
    last_round: Gauge,
    last_census: Gauge,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct MonthLabels {
    months_ahead: usize,
}

impl RenewalMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help =
            "Files that are due for renewal, and will not be renewed a week before they expire";
        registry.register("storing_renewals_overdue", help, self.at_risk.clone());
        let help = "Files whose last renewal failed";
        registry.register("storing_renewals_failing", help, self.failing.clone());
        let help =
            "Expected cost of the renewals of the next 365 days, in FROST, by calendar month";
        registry.register("storing_renewal_forecast_frost", help, self.forecast_frost.clone());
        let help = "FROST per day that the daily budgets lack for the renewals of the next 60 days";
        registry.register(
            "storing_budget_shortfall_frost",
            help,
            self.budget_shortfall_frost.clone(),
        );
        for (name, help, gauge) in [
            (
                "storing_funded_until_timestamp",
                "Unix time until which the wallets and the daily budget pay for renewals; 0 until a balance has been read",
                &self.funded_until,
            ),
            (
                "storing_renewal_round_timestamp",
                "Unix time at which the last finished renewal round began",
                &self.last_round,
            ),
            (
                "storing_renewal_census_timestamp",
                "Unix time at which the last finished count of stored blobs began",
                &self.last_census,
            ),
        ] {
            registry.register_with_unit(name, help, Unit::Seconds, gauge.clone());
        }
    }

    pub(super) fn record_outlook(&self, outlook: &Outlook, funds: Option<Funds>) {
        set(&self.at_risk, outlook.files_at_risk());
        set(&self.failing, outlook.files_failing());
        for (months_ahead, cost) in outlook.forecast().months().into_values().enumerate() {
            set(&self.forecast_frost.get_or_create(&MonthLabels { months_ahead }), cost.frost);
        }
        let shortfalls = outlook.plan.budget_shortfalls();
        let lacks = shortfalls.iter().map(BudgetShortfall::missing_frost_per_day);
        set(&self.budget_shortfall_frost, lacks.fold(0, u64::saturating_add));
        let until_ms = match outlook.funded_until(funds) {
            FundedUntil::Unknown => 0,
            FundedUntil::Date(time_ms) | FundedUntil::AtLeast(time_ms) => time_ms,
        };
        set(&self.funded_until, until_ms / 1_000);
    }

    pub(super) fn record_round(&self, started_ms: u64) {
        set(&self.last_round, started_ms / 1_000);
    }

    pub(super) fn record_census(&self, started_ms: u64) {
        set(&self.last_census, started_ms / 1_000);
    }

    /// Resets every value, because another control plane has become the leader.
    pub(super) fn clear(&self) {
        self.forecast_frost.clear();
        for gauge in [
            &self.at_risk,
            &self.failing,
            &self.budget_shortfall_frost,
            &self.funded_until,
            &self.last_round,
            &self.last_census,
        ] {
            gauge.set(0);
        }
    }
}

fn set(gauge: &Gauge, value: u64) {
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
}
