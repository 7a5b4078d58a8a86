//! Top lists of referrers, countries, statuses and failing paths.

use std::{cmp::Reverse, collections::BTreeMap};

use wcdn_proto::pb::admin::v1::{self as admin, TopKind};
use wcdn_store::analytics::{BucketCounters, TrafficDimension, TrafficFilter};

use crate::{records::Records, refusal::Refusal};

/// Maximum number of sums that a query carries from one time bucket to the next.
const MAX_SUMS: usize = 20_000;

/// A ranked value. Only a failing path has a vault ID and a status.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Item {
    vault: String,
    name: String,
    status: u32,
}

#[derive(Default)]
struct Totals {
    requests: u64,
    bytes: u64,
}

/// Returns the top `limit` entries of one kind, highest first.
pub(super) async fn rank(
    records: &Records,
    query: &TrafficFilter,
    kind: TopKind,
    by_bytes: bool,
    limit: usize,
) -> Result<Vec<admin::Top>, Refusal> {
    let store = &records.store;
    let mut sums: BTreeMap<Item, Totals> = BTreeMap::new();
    for part in split_by_time(query) {
        for row in store.in_time(store.traffic_rows::<BucketCounters>(&part)).await? {
            let vault = if kind == TopKind::Failure { row.name } else { String::new() };
            for sample in row.counters.samples.into_iter().filter(|it| it.kind == i32::from(kind)) {
                let item = Item { vault: vault.clone(), name: sample.name, status: sample.status };
                let sum = sums.entry(item).or_default();
                sum.requests = sum.requests.saturating_add(sample.requests);
                sum.bytes = sum.bytes.saturating_add(sample.bytes);
            }
        }
        if sums.len() > MAX_SUMS {
            sums = highest(sums, by_bytes, MAX_SUMS / 2).into_iter().collect();
        }
    }
    let top = highest(sums, by_bytes, limit);
    if kind == TopKind::Failure {
        return name_failures(records, top).await;
    }
    let entry = |(item, Totals { requests, bytes }): (Item, Totals)| admin::Top {
        name: item.name,
        requests,
        bytes,
        sampled: true,
        ..Default::default()
    };
    Ok(top.into_iter().map(entry).collect())
}

/// Splits a query for vaults into one for each time bucket, because the rows of many vaults are too large to read at once.
fn split_by_time(query: &TrafficFilter) -> Vec<TrafficFilter> {
    if query.subject != TrafficDimension::VaultSamples {
        return vec![query.clone()];
    }
    let step_ms = query.step.length_ms();
    let part = |bucket: u64| TrafficFilter {
        from_ms: bucket * step_ms,
        until_ms: (bucket + 1) * step_ms,
        ..query.clone()
    };
    (query.from_ms / step_ms..query.until_ms / step_ms).map(part).collect()
}

fn highest(sums: BTreeMap<Item, Totals>, by_bytes: bool, limit: usize) -> Vec<(Item, Totals)> {
    let mut top = Vec::from_iter(sums);
    top.sort_by_key(|(_, sum)| Reverse((if by_bytes { sum.bytes } else { 0 }, sum.requests)));
    top.truncate(limit);
    top
}

/// Replaces the vault IDs of failing paths with the names of their vaults and sites.
async fn name_failures(
    records: &Records,
    failures: Vec<(Item, Totals)>,
) -> Result<Vec<admin::Top>, Refusal> {
    let store = &records.store;
    let ids: Vec<String> = failures.iter().map(|(item, _)| item.vault.clone()).collect();
    let sites = store.in_time(store.hosted_sites(&ids)).await?;
    let ids: Vec<Vec<u8>> = ids.into_iter().map(String::into_bytes).collect();
    let vaults = store.in_time(store.vault_owners(&ids)).await?;
    let entry = |(item, Totals { requests, bytes }): (Item, Totals)| {
        let Item { vault, name: path, status } = item;
        let file = format!("{}{path}", vaults.get(vault.as_bytes())?.vault_name);
        let site = sites.get(&vault).cloned().unwrap_or_default();
        let path = if site.is_empty() { String::new() } else { path };
        let name = format!("{status} {file}");
        Some(admin::Top { name, requests, bytes, file, site, path, status, sampled: false })
    };
    Ok(failures.into_iter().filter_map(entry).collect())
}
