//! Top lists: the content, names, vaults and other subjects with the most traffic.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
};

use wcdn_config as config;
use wcdn_proto::{
    ContentId, KeyId,
    pb::admin::v1::{self as admin, TopKind},
};
use wcdn_store::{
    analytics::{
        BucketCounters, BucketSize, ContentAttribution, ContentTraffic, PendingAlias,
        TrafficDimension, TrafficFilter, TrafficRow, sum_by_content,
    },
    now_ms,
    vaults::model::VaultScope,
};

use super::{
    breakdown,
    query::{BucketedTimeRange, QueryFilter, RetentionWindow},
};
use crate::{auth::Caller, fleet::Nodes, records::Records, refusal::Refusal};

/// Default and maximum number of entries.
const DEFAULT_LIMIT: u32 = 20;
const MAX_LIMIT: u32 = 1_000;

/// Number of files whose names are looked up. It exceeds the limit because some may be deleted or share a name.
const MAX_FILE_NAME_LOOKUPS: usize = 2 * MAX_LIMIT as usize;

/// Longest range read from hourly data. Longer ones use daily data: hourly rows include names and sketches, and would
/// total hundreds of megabytes.
const MAX_HOURLY_RANGE_MS: u64 = 7 * 86_400_000;

/// A name with its request and byte counts.
type NamedTotals = (String, (u64, u64));

/// Versions by vault ID and pending ID.
type PendingAliases = HashMap<(String, Vec<u8>), PendingAlias>;

pub async fn list(
    records: &Records,
    nodes: &Nodes,
    retention: &config::Analytics,
    caller: &Caller,
    request: admin::ListTopRequest,
) -> Result<admin::ListTopResponse, Refusal> {
    let (kind, by_bytes) = (request.kind(), request.by_bytes);
    let filter = QueryFilter::resolve(records, nodes, caller, request.filter).await?;
    let subject = dimension_for_kind(kind, &filter, caller)?;
    let history = RetentionWindow { retention, now_ms: now_ms() };
    let times = (request.from_ms, request.until_ms);
    let hours = BucketedTimeRange::parse(times, BucketSize::Hour.length_ms(), subject, history)?;
    let range = match hours.until_ms - hours.from_ms > MAX_HOURLY_RANGE_MS {
        true => BucketedTimeRange::parse(times, BucketSize::Day.length_ms(), subject, history)?,
        false => hours,
    };
    let query = TrafficFilter { subject, ..filter.to_query(range) };
    let limit =
        if request.limit == 0 { DEFAULT_LIMIT } else { request.limit.min(MAX_LIMIT) } as usize;
    if is_sampled(kind) || kind == TopKind::Failure {
        let top = breakdown::rank(records, &query, kind, by_bytes, limit).await?;
        return Ok(admin::ListTopResponse { top });
    }
    let store = &records.store;
    if kind == TopKind::Content {
        let top = rank_contents(records, &query, by_bytes, limit).await?;
        return with_site_paths(records, top, |entry| &entry.file).await;
    }
    let sums = if kind == TopKind::Name {
        let mut traffic = store.in_time(store.top_contents(&query, by_bytes)).await?;
        traffic.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
        traffic.truncate(MAX_FILE_NAME_LOOKUPS);
        sum_by_file_name(records, traffic, &filter.scope).await?
    } else {
        // A node's rows have its region as their owner.
        let query = match (kind, query.name) {
            (TopKind::Node, region) => TrafficFilter { name: None, owner: region, ..query },
            (_, name) => TrafficFilter { name, ..query },
        };
        let rows = store.in_time(store.traffic_rows(&query)).await?;
        sum_by_label(rows)
    };
    let top =
        |(name, (requests, bytes))| admin::Top { name, requests, bytes, ..Default::default() };
    let mut top: Vec<admin::Top> = sums.into_iter().map(top).collect();
    top.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
    top.truncate(limit);
    match kind {
        TopKind::Name => with_site_paths(records, top, |entry| &entry.name).await,
        TopKind::Key => with_key_names(records, top).await,
        _ => Ok(admin::ListTopResponse { top }),
    }
}

/// Replaces key IDs with names. Stored rows have a key's name only if it also called the API.
async fn with_key_names(
    records: &Records,
    mut top: Vec<admin::Top>,
) -> Result<admin::ListTopResponse, Refusal> {
    for entry in &mut top {
        if entry.name.parse::<KeyId>().is_err() {
            continue;
        }
        let key = records.store.in_time(records.store.key(&entry.name)).await?;
        if let Some(key) = key {
            entry.name = key.name;
        }
    }
    Ok(admin::ListTopResponse { top })
}

/// Adds the site and the path to the entries for files of a site. `file` returns an entry's "vault/name".
async fn with_site_paths(
    records: &Records,
    mut top: Vec<admin::Top>,
    file: fn(&admin::Top) -> &String,
) -> Result<admin::ListTopResponse, Refusal> {
    let files = Vec::from_iter(top.iter().map(|entry| {
        let (vault, name) = file(entry).split_once('/').unwrap_or_default();
        (vault.to_owned(), name.to_owned())
    }));
    let found = records.store.in_time(records.store.site_files(&files)).await?;
    for (entry, key) in top.iter_mut().zip(&files) {
        if let Some(site_file) = found.get(key) {
            entry.site.clone_from(&site_file.site);
            entry.path.clone_from(&site_file.path);
        }
    }
    Ok(admin::ListTopResponse { top })
}

/// Returns the subject whose metrics produce this kind of list, or an error if the filter does not apply to it.
fn dimension_for_kind(
    kind: TopKind,
    filter: &QueryFilter,
    caller: &Caller,
) -> Result<TrafficDimension, Refusal> {
    let subject = match (kind, filter.subject) {
        (TopKind::Unspecified, _) => {
            let problem =
                format!("is missing or unknown; use one of {}", joined_top_list_kind_names());
            return Err(Refusal::invalid("kind", problem));
        }
        (TopKind::Content, TrafficDimension::Region) => TrafficDimension::RegionContents,
        (TopKind::Content, TrafficDimension::Vault) => TrafficDimension::VaultContents,
        (TopKind::Name, TrafficDimension::Region) => TrafficDimension::RegionNames,
        (TopKind::Name, TrafficDimension::Vault) => TrafficDimension::VaultNames,
        (TopKind::Vault, TrafficDimension::Vault) => TrafficDimension::Vault,
        (TopKind::Vault, TrafficDimension::Region) if filter.name.is_none() => {
            TrafficDimension::Vault
        }
        (kind, TrafficDimension::Vault) if is_sampled(kind) || kind == TopKind::Failure => {
            TrafficDimension::VaultSamples
        }
        _ if caller.key.settings.is_bound() => {
            return Err(Refusal::VaultsOnly { key: caller.key.name.clone() });
        }
        (TopKind::Key, TrafficDimension::Region) if filter.name.is_none() => TrafficDimension::Key,
        (TopKind::Failure, TrafficDimension::Region) if filter.name.is_none() => {
            TrafficDimension::VaultSamples
        }
        (TopKind::Node, TrafficDimension::Region) => TrafficDimension::Node,
        (kind, TrafficDimension::Region) if is_sampled(kind) || kind == TopKind::Region => {
            TrafficDimension::Region
        }
        _ => {
            let problem = "is not supported for this kind; content, name, referrer, country and status can be filtered \
                by region or vault, failure by vault, and node by region";
            return Err(Refusal::invalid("filter", problem));
        }
    };
    Ok(subject)
}

/// Returns the API names of all list kinds, separated by commas.
fn joined_top_list_kind_names() -> String {
    let kinds = (1_i32..).map_while(|number| TopKind::try_from(number).ok());
    let names = kinds.map(|kind| kind.as_str_name().replace("TOP_KIND_", "").to_ascii_lowercase());
    names.collect::<Vec<_>>().join(", ")
}

fn is_sampled(kind: TopKind) -> bool {
    matches!(kind, TopKind::Referrer | TopKind::Country | TopKind::Status)
}

/// Sums rows by name, showing the label where there is one. Skips control-plane activity, which has no name.
fn sum_by_label(rows: Vec<TrafficRow<BucketCounters>>) -> Vec<NamedTotals> {
    let mut labels: BTreeMap<String, (String, u64, u64)> = BTreeMap::new();
    for TrafficRow { name, counters: tally, .. } in
        rows.into_iter().filter(|row| !row.name.is_empty())
    {
        let (label, requests, bytes) = labels.entry(name).or_default();
        *requests = requests.saturating_add(tally.requests);
        *bytes = bytes.saturating_add(tally.bytes);
        if !tally.label.is_empty() {
            *label = tally.label;
        }
    }
    let named = |(name, (label, requests, bytes)): (String, (String, _, _))| {
        (if label.is_empty() { name } else { label }, (requests, bytes))
    };
    labels.into_iter().map(named).filter(|(_, (requests, _))| *requests > 0).collect()
}

/// Returns the top contents. Requests under a pending ID count for the ID that the content has on Walrus.
async fn rank_contents(
    records: &Records,
    query: &TrafficFilter,
    by_bytes: bool,
    limit: usize,
) -> Result<Vec<admin::Top>, Refusal> {
    let store = &records.store;
    let mut traffic = store.in_time(store.top_contents(query, by_bytes)).await?;
    let pending = top_files_by_pending_id(records, query, by_bytes).await?;
    for entry in &mut traffic {
        let alias = pending.get(&(entry.vault.clone(), entry.content.clone()));
        if let Some(alias) = alias.filter(|alias| !alias.content.is_empty()) {
            entry.content.clone_from(&alias.content);
        }
    }
    let mut traffic = sum_by_content(traffic);
    traffic.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
    traffic.truncate(limit);
    attach_files_to_content_ids(records, traffic, &query.scope, pending).await
}

/// Adds to each content ID a file that has it, if the caller may see the file. The file is from the vault that served
/// the content most.
async fn attach_files_to_content_ids(
    records: &Records,
    traffic: Vec<ContentTraffic>,
    scope: &VaultScope,
    mut pending: PendingAliases,
) -> Result<Vec<admin::Top>, Refusal> {
    let contents: Vec<Vec<u8>> = traffic.iter().map(|traffic| traffic.content.clone()).collect();
    let owners = records.store.in_time(records.store.content_owners(&contents)).await?;
    let mut top = Vec::with_capacity(traffic.len());
    for ContentTraffic { content, requests, bytes, vault } in traffic {
        let attribution = match owners.get(&content) {
            Some(attribution) if !vault.is_empty() && attribution.vault != vault => {
                records.store.in_time(records.store.file_with_content(&vault, &content)).await?
            }
            attribution => attribution.cloned(),
        };
        let file = attribution
            .or_else(|| Some(pending.remove(&(vault, content.clone()))?.attribution))
            .and_then(|attribution| file_path_if_in_scope(scope, &attribution))
            .unwrap_or_default();
        let name = ContentId::try_from(&content[..]).map(|id| id.to_string()).unwrap_or_default();
        top.push(admin::Top { name, requests, bytes, file, ..Default::default() });
    }
    Ok(top)
}

/// Returns the top files of a query for contents, by vault ID and pending ID.
///
/// A batched file has another ID while it is pending. That ID can be a hash that no index covers. It is only served by
/// name, however, so its file is also in the ranking of names.
async fn top_files_by_pending_id(
    records: &Records,
    contents: &TrafficFilter,
    by_bytes: bool,
) -> Result<PendingAliases, Refusal> {
    let store = &records.store;
    let subject = match contents.subject {
        TrafficDimension::VaultContents => TrafficDimension::VaultNames,
        _ => TrafficDimension::RegionNames,
    };
    let query = TrafficFilter { subject, ..contents.clone() };
    let mut names = store.in_time(store.top_contents(&query, by_bytes)).await?;
    names.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
    names.truncate(MAX_FILE_NAME_LOOKUPS);
    let files: Vec<Vec<u8>> = names.into_iter().map(|it| it.content).collect();
    Ok(store.in_time(store.files_by_pending_id(&files)).await?)
}

/// Sums traffic by current file name, for files that the caller may see. Deleted files have no name and are skipped.
async fn sum_by_file_name(
    records: &Records,
    traffic: Vec<ContentTraffic>,
    scope: &VaultScope,
) -> Result<Vec<NamedTotals>, Refusal> {
    let files: Vec<Vec<u8>> = traffic.iter().map(|traffic| traffic.content.clone()).collect();
    let owners = records.store.in_time(records.store.file_owners(&files)).await?;
    let mut sums: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    for ContentTraffic { content, requests, bytes, .. } in traffic {
        // The file may have moved to another tenant's vault.
        if let Some(name) =
            owners.get(&content).and_then(|attribution| file_path_if_in_scope(scope, attribution))
        {
            let sum = sums.entry(name).or_default();
            *sum = (sum.0.saturating_add(requests), sum.1.saturating_add(bytes));
        }
    }
    Ok(sums.into_iter().collect())
}

/// Returns "vault/path" if `scope` includes the vault.
fn file_path_if_in_scope(scope: &VaultScope, attribution: &ContentAttribution) -> Option<String> {
    let is_in_scope = match scope {
        VaultScope::All => true,
        VaultScope::Only { owners, vaults } => {
            owners.contains(&attribution.owner)
                || vaults.iter().any(|vault| vault.as_str() == attribution.vault)
        }
    };
    is_in_scope.then(|| format!("{}/{}", attribution.vault_name, attribution.file))
}
