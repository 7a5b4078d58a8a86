//! Loads anomaly baselines: the traffic metrics at the same hour in previous weeks.

use std::collections::{BTreeSet, HashMap};

use wcdn_store::{Store, StoreError};

use super::{
    baseline::{Baseline, HISTORY_WEEKS},
    metrics::{AlertMetric, GroupBy},
    readings::compute_traffic_metric,
    rule::{DetectionMethod, Rule, RuleCondition},
};

/// Cached baselines for the current hour. They are reloaded when the hour, the watched metrics or the regions change.
#[derive(Debug, Default)]
pub(crate) struct BaselineCache {
    hour: u64,
    metrics: BTreeSet<(AlertMetric, GroupBy)>,
    regions: BTreeSet<String>,
    pub(crate) baselines: HashMap<(AlertMetric, String), Baseline>,
}

const HOUR_MS: u64 = 3_600_000;
const WEEK_MS: u64 = 7 * 24 * HOUR_MS;

impl BaselineCache {
    /// Reloads the baselines if the cached ones are out of date.
    pub(super) async fn refresh(
        &mut self,
        store: &Store,
        rules: &[Rule],
        regions: BTreeSet<String>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let hour = now_ms / HOUR_MS;
        let metrics: BTreeSet<(AlertMetric, GroupBy)> =
            rules.iter().filter_map(anomaly_metric).collect();
        if (hour, &metrics, &regions) == (self.hour, &self.metrics, &self.regions) {
            return Ok(());
        }
        let needed_regions = regions
            .iter()
            .filter(|_| metrics.iter().any(|(_, group_by)| *group_by == GroupBy::Region));
        let mut baselines = HashMap::new();
        let all_regions = String::new();
        for region in std::iter::once(&all_regions).chain(needed_regions) {
            let group_by = if region.is_empty() { GroupBy::Ungrouped } else { GroupBy::Region };
            let region_metrics =
                metrics.iter().filter(|(_, it)| *it == group_by).map(|(metric, _)| *metric);
            let region_metrics: Vec<AlertMetric> = region_metrics.collect();
            if region_metrics.is_empty() {
                continue;
            }
            let mut weeks = Vec::new();
            for week in 1..=HISTORY_WEEKS {
                // The same hour, plus the hours before and after it.
                let from_ms = (hour * HOUR_MS).saturating_sub(week * WEEK_MS + HOUR_MS);
                let name = Some(region.as_str()).filter(|name| !name.is_empty());
                let hours = store.hourly_totals(from_ms, from_ms + 3 * HOUR_MS, name, None);
                weeks.push(store.in_time(hours).await?);
            }
            for metric in region_metrics {
                let value =
                    |(_, counters): &(u64, _)| compute_traffic_metric(metric, counters, 3_600.0);
                let weeks: Vec<Vec<f64>> =
                    weeks.iter().map(|hours| hours.iter().filter_map(value).collect()).collect();
                let baseline = Baseline::from_weeks(&weeks, metric.min_baseline_deviation());
                baselines.extend(baseline.map(|baseline| ((metric, region.clone()), baseline)));
            }
        }
        *self = Self { hour, metrics, regions, baselines };
        Ok(())
    }
}

fn anomaly_metric(rule: &Rule) -> Option<(AlertMetric, GroupBy)> {
    match &rule.condition {
        RuleCondition::Metric(condition)
            if condition.method == DetectionMethod::Anomaly && rule.enabled =>
        {
            Some((condition.metric, condition.group_by))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        alerts::defaults,
        fixtures::{record, told},
        testing::Backend,
    };

    #[tokio::test]
    async fn baseline_uses_the_same_hour_of_previous_weeks() {
        let (_fresh, store) = Backend::Sqlite.store().await;
        let now = wcdn_proto::parse_time_ms("2026-12-22T12:30:00Z").unwrap();
        let usual_after = async |number, at_ms, per_second: u64| {
            let records = vec![record(number, at_ms, &[(1, 3_600 * per_second)])];
            store.add_traffic(told("a", 1, records), at_ms).await.unwrap();
            let mut history = BaselineCache::default();
            history
                .refresh(&store, &defaults::built_in_rules(), BTreeSet::new(), now)
                .await
                .unwrap();
            history.baselines.get(&(AlertMetric::Requests, String::new())).map(|usual| usual.median)
        };
        assert_eq!(usual_after(1, now - 2 * WEEK_MS, 10).await, None, "one week says nothing");
        assert_eq!(usual_after(2, now - WEEK_MS - 5 * HOUR_MS, 900).await, None, "another hour");
        assert_eq!(usual_after(3, now - WEEK_MS, 20).await, Some(15.0));
    }
}
