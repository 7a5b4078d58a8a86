//! The time range and filter of an analytics query.

use std::collections::BTreeSet;

use tokio::time::Instant;
use wcdn_config as config;
use wcdn_proto::{Span, pb::admin::v1 as admin};
use wcdn_store::{
    analytics::{BucketSize, TrafficDimension, TrafficFilter, retention_ms},
    vaults::model::VaultScope,
};

use crate::{
    auth::Caller, fleet::Nodes, ops::parse, records::Records, refusal::Refusal, vaults::ops,
};

/// Data points per response: the limit when no step is given, which suits a chart, and the absolute limit.
const DEFAULT_POINTS: u64 = 800;
const MAX_POINTS: u64 = 1_500;

/// Default length of the time range.
const DEFAULT_RANGE_MS: u64 = 86_400_000;

/// A time range aligned to bucket boundaries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BucketedTimeRange {
    pub(super) from_ms: u64,
    pub(super) until_ms: u64,
    pub(super) step: BucketSize,
}

/// The validated filter of a query.
#[derive(Debug, Clone)]
pub(super) struct QueryFilter {
    pub(super) subject: TrafficDimension,
    /// The region, node or key, if the filter selects one.
    pub(super) name: Option<String>,
    /// The binary content ID, if the filter selects one.
    pub(super) content: Option<Vec<u8>>,
    /// The vaults to include, if the subject is vaults.
    pub(super) scope: VaultScope,
}

/// Retention settings and the current time, which determine how much history is available.
#[derive(Debug, Clone, Copy)]
pub(super) struct RetentionWindow<'a> {
    pub(super) retention: &'a config::Analytics,
    pub(super) now_ms: u64,
}

impl BucketedTimeRange {
    /// Validates the requested range. The step is at least `step_ms`, and longer if finer data has expired or would
    /// give too many points.
    pub(super) fn parse(
        (from_ms, until_ms): (u64, u64),
        step_ms: u64,
        subject: TrafficDimension,
        history: RetentionWindow<'_>,
    ) -> Result<Self, Refusal> {
        let steps = [BucketSize::Minute, BucketSize::Hour, BucketSize::Day];
        if step_ms > 0 && !steps.iter().any(|step| step.length_ms() == step_ms) {
            let problem = format!("is {}; use 1m, 1h or 1d, or omit it", Span::millis(step_ms));
            return Err(Refusal::invalid("step_ms", problem));
        }
        let until_ms = if until_ms == 0 { history.now_ms } else { until_ms.min(history.now_ms) };
        let from_ms =
            if from_ms == 0 { until_ms.saturating_sub(DEFAULT_RANGE_MS) } else { from_ms };
        if from_ms >= until_ms {
            let problem = "must be in the past and before the end of the time range";
            return Err(Refusal::invalid("from_ms", problem));
        }
        let max_points = if step_ms == 0 { DEFAULT_POINTS } else { MAX_POINTS };
        let fits = |step: &BucketSize| {
            let max_age_ms = retention_ms(history.retention, *step, subject).unwrap_or(u64::MAX);
            step.length_ms() >= step_ms
                && subject.bucket_sizes().contains(step)
                && from_ms >= history.now_ms.saturating_sub(max_age_ms)
                && (until_ms - from_ms) / step.length_ms() <= max_points
        };
        let step = steps.into_iter().find(fits).unwrap_or(BucketSize::Day);
        if (until_ms - from_ms) / step.length_ms() > MAX_POINTS {
            return Err(Refusal::invalid(
                "from_ms",
                format!("is more than {MAX_POINTS} days before the end of the time range"),
            ));
        }
        Ok(Self::aligned(from_ms, until_ms, step))
    }

    fn aligned(from_ms: u64, until_ms: u64, step: BucketSize) -> Self {
        let until_ms = step.bucket_start(until_ms - 1) + step.length_ms();
        Self { from_ms: step.bucket_start(from_ms), until_ms, step }
    }

    /// Returns the preceding range of the same length.
    pub(super) fn previous(
        self,
        subject: TrafficDimension,
        history: RetentionWindow<'_>,
    ) -> Option<Self> {
        let from_ms =
            self.from_ms.checked_sub(self.until_ms - self.from_ms).filter(|it| *it > 0)?;
        Self::parse((from_ms, self.from_ms), 0, subject, history).ok()
    }

    /// Returns the start time of each bucket, except those in the future.
    pub(super) fn bucket_starts(self, now_ms: u64) -> impl Iterator<Item = u64> {
        let all = (self.from_ms..self.until_ms)
            .step_by(usize::try_from(self.step.length_ms()).unwrap_or(usize::MAX));
        all.take_while(move |at_ms| *at_ms <= now_ms)
    }
}

impl QueryFilter {
    fn all(subject: TrafficDimension) -> Self {
        Self { subject, name: None, content: None, scope: VaultScope::All }
    }

    /// Resolves a filter, limited to the vaults that the caller can access.
    ///
    /// # Errors
    /// More than one filter is set, the filtered item does not exist, or the caller may not see it.
    pub(super) async fn resolve(
        records: &Records,
        nodes: &Nodes,
        caller: &Caller,
        filter: Option<admin::TrafficFilter>,
    ) -> Result<Self, Refusal> {
        let admin::TrafficFilter { region, node, vault, content, key } = filter.unwrap_or_default();
        let given =
            [&region, &node, &vault, &content, &key].into_iter().filter(|it| !it.is_empty());
        if given.count() > 1 {
            let problem =
                "has more than one filter; use only one of region, node, vault, content and key";
            return Err(Refusal::invalid("filter", problem));
        }
        let is_tenant = caller.key.settings.is_bound();
        if is_tenant && !(region.is_empty() && node.is_empty() && key.is_empty()) {
            return Err(Refusal::VaultsOnly { key: caller.key.name.clone() });
        }
        if !region.is_empty() {
            let region = parse::text("filter.region", region)?;
            return Self::for_region_or_node(records, nodes, TrafficDimension::Region, region)
                .await;
        }
        if !node.is_empty() {
            let node = parse::text("filter.node", node)?;
            return Self::for_region_or_node(records, nodes, TrafficDimension::Node, node).await;
        }
        if !key.is_empty() {
            let name = parse::text("filter.key", key)?;
            let found = records.store.in_time(records.store.key(&name)).await?;
            let id = found.ok_or(Refusal::NoKey { key: name })?.id.to_string();
            return Ok(Self { name: Some(id), ..Self::all(TrafficDimension::Key) });
        }
        let scope = match vault.is_empty() {
            true if !is_tenant => VaultScope::All,
            true => caller.accessible_vaults(&records.store).await?,
            false => {
                let vault = ops::find(records, caller, &vault).await?;
                VaultScope::Only { owners: Vec::new(), vaults: vec![vault.id] }
            }
        };
        let is_vault_scoped = scope != VaultScope::All;
        if !content.is_empty() {
            let content = Some(parse::content("filter.content", &content)?.id().to_vec());
            let subject = if is_vault_scoped {
                TrafficDimension::VaultContents
            } else {
                TrafficDimension::RegionContents
            };
            return Ok(Self { content, scope, ..Self::all(subject) });
        }
        let subject =
            if is_vault_scoped { TrafficDimension::Vault } else { TrafficDimension::Region };
        Ok(Self { scope, ..Self::all(subject) })
    }

    /// Selects a region or node that is present or has stored metrics. Any other name is rejected, because its zeros
    /// would look like an absence of traffic.
    async fn for_region_or_node(
        records: &Records,
        nodes: &Nodes,
        subject: TrafficDimension,
        name: String,
    ) -> Result<Self, Refusal> {
        let names = nodes.tracker.lock().nodes(Instant::now());
        let names = names.into_iter().map(|node| match subject {
            TrafficDimension::Node => node.who.node.to_string(),
            _ => node.who.region.to_string(),
        });
        let names: BTreeSet<String> = names.collect();
        let store = &records.store;
        if names.contains(&name) || store.in_time(store.has_traffic(subject, &name)).await? {
            return Ok(Self { name: Some(name), ..Self::all(subject) });
        }
        if subject == TrafficDimension::Node {
            return Err(Refusal::NoNode { node: name });
        }
        let mut problem = format!("is {name:?}, but no edge has ever been in that region");
        if !names.is_empty() {
            let names: Vec<String> = names.into_iter().collect();
            problem = format!("{problem}; known regions: {}", names.join(", "));
        }
        Err(Refusal::invalid("filter.region", problem))
    }

    /// Returns the database query for this filter over `range`.
    pub(super) fn to_query(&self, range: BucketedTimeRange) -> TrafficFilter {
        TrafficFilter {
            name: self.name.clone(),
            scope: self.scope.clone(),
            ..TrafficFilter::all(self.subject, range.step, range.from_ms, range.until_ms)
        }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::parse_time_ms;

    use super::*;

    /// From so many hours ago, for so many.
    fn read(
        ago: u64,
        hours: u64,
        step_ms: u64,
        subject: TrafficDimension,
    ) -> Result<(BucketSize, u64), Refusal> {
        let (keeps, now_ms) =
            (config::Analytics::default(), parse_time_ms("2026-12-22T10:30:30Z").unwrap());
        let from_ms = now_ms - ago * 3_600_000;
        let until_ms = from_ms + hours * 3_600_000;
        let past = RetentionWindow { retention: &keeps, now_ms };
        let range = BucketedTimeRange::parse((from_ms, until_ms), step_ms, subject, past)?;
        assert!(range.from_ms <= from_ms && range.until_ms >= until_ms);
        let count = range.bucket_starts(now_ms).count() as u64;
        assert_eq!((range.until_ms - range.from_ms) % range.step.length_ms(), 0);
        Ok((range.step, count))
    }

    #[test]
    fn bucket_size_follows_the_query_range_and_retention() {
        let region =
            |ago, hours, step_ms| read(ago, hours, step_ms, TrafficDimension::Region).unwrap();
        assert_eq!(region(6, 6, 0), (BucketSize::Minute, 361));
        assert_eq!(region(24, 24, 0), (BucketSize::Hour, 25));
        assert_eq!(region(24, 24, 60_000), (BucketSize::Minute, 1_441));
        assert_eq!(region(100, 1, 0), (BucketSize::Hour, 2), "minutes are gone");
        assert_eq!(region(24 * 60, 24 * 60, 0), (BucketSize::Day, 61));
        assert_eq!(region(24 * 200, 1, 60_000), (BucketSize::Day, 1), "hours are gone");
        assert_eq!(read(24, 24, 0, TrafficDimension::Vault).unwrap().0, BucketSize::Hour);
        assert_eq!(read(72, 24, 0, TrafficDimension::Vault).unwrap().0, BucketSize::Day);
    }

    #[test]
    fn invalid_range_or_step_is_rejected() {
        for (ago, hours, step_ms) in [(5, 0, 0), (5, 1, 1_000), (24 * 2_000, 24 * 2_000, 0)] {
            let refused = read(ago, hours, step_ms, TrafficDimension::Region);
            assert!(matches!(refused, Err(Refusal::Invalid { .. })), "{refused:?}");
        }
    }
}
