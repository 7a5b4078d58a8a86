//! Top lists: the content, names, vaults and other subjects with the most traffic.

use std::{cmp::Reverse, collections::BTreeMap};

use wcdn_proto::{
    ContentId,
    pb::admin::v1::{self as admin, TopKind},
};

use super::query::{QueryFilter, Range, RetainedHistory};
use crate::{
    auth::Caller,
    config,
    model::vault::VaultScope,
    nodes::Nodes,
    records::Records,
    refusal::Refusal,
    store::{
        now_ms,
        traffic::{Attribution, ContentTraffic, Step, Subject, Tally, TrafficFilter, TrafficRow},
    },
};

/// Default and maximum number of entries.
const DEFAULT_LIMIT: u32 = 20;
const MAX_LIMIT: u32 = 1_000;

/// Number of files whose names are looked up. It exceeds the limit because some may be deleted or share a name.
const MAX_NAME_LOOKUPS: usize = 2 * MAX_LIMIT as usize;

/// Longest range read from hourly data. Longer ones use daily data: hourly rows include names and sketches, and would
/// total hundreds of megabytes.
const MAX_HOURLY_RANGE_MS: u64 = 7 * 86_400_000;

/// A name with its request and byte counts.
type Sum = (String, (u64, u64));

pub(crate) async fn list(
    records: &Records,
    nodes: &Nodes,
    keeps: &config::Analytics,
    caller: &Caller,
    request: admin::ListTopRequest,
) -> Result<admin::ListTopResponse, Refusal> {
    let (kind, by_bytes) = (request.kind(), request.by_bytes);
    let of = QueryFilter::resolve(records, nodes, caller, request.filter).await?;
    let subject = subject(kind, &of, caller)?;
    let past = RetainedHistory { keeps, now_ms: now_ms() };
    let times = (request.from_ms, request.until_ms);
    let hours = Range::parse(times, Step::Hour.millis(), subject, past)?;
    let range = match hours.until_ms - hours.from_ms > MAX_HOURLY_RANGE_MS {
        true => Range::parse(times, Step::Day.millis(), subject, past)?,
        false => hours,
    };
    let asked = TrafficFilter { subject, ..of.to_query(range) };
    let most =
        if request.limit == 0 { DEFAULT_LIMIT } else { request.limit.min(MAX_LIMIT) } as usize;
    let store = &records.store;
    let sums = if matches!(kind, TopKind::Content | TopKind::Name) {
        let mut taken = store.in_time(store.top_contents(&asked, by_bytes)).await?;
        taken.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
        if kind == TopKind::Content {
            taken.truncate(most);
            let top = with_files(records, taken, &of.reach).await?;
            return Ok(admin::ListTopResponse { top });
        }
        taken.truncate(MAX_NAME_LOOKUPS);
        sum_by_file_name(records, taken, &of.reach).await?
    } else {
        // A node's rows have its region as their owner.
        let asked = match (kind, asked.name) {
            (TopKind::Node, region) => TrafficFilter { name: None, owner: region, ..asked },
            (_, name) => TrafficFilter { name, ..asked },
        };
        let lines = store.in_time(store.traffic_rows(&asked)).await?;
        if is_sampled(kind) { sum_samples(lines, kind) } else { sum_by_label(lines) }
    };
    let top = |(name, (requests, bytes))| admin::Top { name, requests, bytes, file: String::new() };
    let mut top: Vec<admin::Top> = sums.into_iter().map(top).collect();
    top.sort_by_key(|it| Reverse(if by_bytes { it.bytes } else { it.requests }));
    top.truncate(most);
    Ok(admin::ListTopResponse { top })
}

/// Returns the subject whose metrics produce this kind of list, or an error if the filter does not apply to it.
fn subject(kind: TopKind, of: &QueryFilter, caller: &Caller) -> Result<Subject, Refusal> {
    let subject = match (kind, of.subject) {
        (TopKind::Unspecified, _) => {
            let problem = format!("is missing or unknown; use one of {}", kinds());
            return Err(Refusal::invalid("kind", problem));
        }
        (TopKind::Content, Subject::Region) => Subject::RegionContents,
        (TopKind::Content, Subject::Vault) => Subject::VaultContents,
        (TopKind::Name, Subject::Region) => Subject::RegionNames,
        (TopKind::Name, Subject::Vault) => Subject::VaultNames,
        (TopKind::Vault, Subject::Vault) => Subject::Vault,
        (TopKind::Vault, Subject::Region) if of.name.is_none() => Subject::Vault,
        _ if caller.key.settings.is_bound() => {
            return Err(Refusal::VaultsOnly { key: caller.key.name.clone() });
        }
        (TopKind::Key, Subject::Region) if of.name.is_none() => Subject::Key,
        (TopKind::Node, Subject::Region) => Subject::Node,
        (kind, Subject::Region) if is_sampled(kind) || kind == TopKind::Region => Subject::Region,
        _ => {
            let problem = "is not supported for this kind; content and name can be filtered by region or vault, and node \
                and the sampled kinds by region";
            return Err(Refusal::invalid("filter", problem));
        }
    };
    Ok(subject)
}

/// Returns the API names of all list kinds, separated by commas.
fn kinds() -> String {
    let kinds = (1_i32..).map_while(|number| TopKind::try_from(number).ok());
    let names = kinds.map(|kind| kind.as_str_name().replace("TOP_KIND_", "").to_ascii_lowercase());
    names.collect::<Vec<_>>().join(", ")
}

fn is_sampled(kind: TopKind) -> bool {
    matches!(kind, TopKind::Referrer | TopKind::Country | TopKind::Status)
}

/// Sums rows by name, showing the label where there is one. Skips control-plane activity, which has no name.
fn sum_by_label(lines: Vec<TrafficRow<Tally>>) -> Vec<Sum> {
    let mut labels: BTreeMap<String, (String, u64, u64)> = BTreeMap::new();
    for TrafficRow { name, figures, .. } in lines.into_iter().filter(|line| !line.name.is_empty()) {
        let (label, requests, bytes) = labels.entry(name).or_default();
        *requests = requests.saturating_add(figures.requests);
        *bytes = bytes.saturating_add(figures.bytes);
        if !figures.label.is_empty() {
            *label = figures.label;
        }
    }
    let named = |(name, (label, requests, bytes)): (String, (String, _, _))| {
        (if label.is_empty() { name } else { label }, (requests, bytes))
    };
    labels.into_iter().map(named).filter(|(_, (requests, _))| *requests > 0).collect()
}

fn sum_samples(lines: Vec<TrafficRow<Tally>>, kind: TopKind) -> Vec<Sum> {
    let mut sums: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    let samples = lines.into_iter().flat_map(|line| line.figures.samples);
    for sample in samples.filter(|sample| sample.kind == i32::from(kind)) {
        let (requests, _) = sums.entry(sample.name).or_default();
        *requests = requests.saturating_add(sample.requests);
    }
    sums.into_iter().collect()
}

/// Adds to each content ID a file that has it, if the caller may see the file. The file is from the vault that served
/// the content most.
async fn with_files(
    records: &Records,
    taken: Vec<ContentTraffic>,
    reach: &VaultScope,
) -> Result<Vec<admin::Top>, Refusal> {
    let contents: Vec<Vec<u8>> = taken.iter().map(|taken| taken.content.clone()).collect();
    let whose = records.store.in_time(records.store.content_owners(&contents)).await?;
    let mut top = Vec::with_capacity(taken.len());
    for ContentTraffic { content, requests, bytes, vault } in taken {
        let of = match whose.get(&content) {
            Some(of) if !vault.is_empty() && of.vault != vault => {
                records.store.in_time(records.store.file_with_content(&vault, &content)).await?
            }
            of => of.cloned(),
        };
        let file = of.and_then(|of| visible_name(reach, &of)).unwrap_or_default();
        let name = ContentId::try_from(&content[..]).map(|id| id.to_string()).unwrap_or_default();
        top.push(admin::Top { name, requests, bytes, file });
    }
    Ok(top)
}

/// Sums traffic by current file name, for files that the caller may see. Deleted files have no name and are skipped.
async fn sum_by_file_name(
    records: &Records,
    taken: Vec<ContentTraffic>,
    reach: &VaultScope,
) -> Result<Vec<Sum>, Refusal> {
    let files: Vec<Vec<u8>> = taken.iter().map(|taken| taken.content.clone()).collect();
    let places = records.store.in_time(records.store.file_owners(&files)).await?;
    let mut sums: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    for ContentTraffic { content, requests, bytes, .. } in taken {
        // The file may have moved to another tenant's vault.
        if let Some(name) = places.get(&content).and_then(|of| visible_name(reach, of)) {
            let sum = sums.entry(name).or_default();
            *sum = (sum.0.saturating_add(requests), sum.1.saturating_add(bytes));
        }
    }
    Ok(sums.into_iter().collect())
}

/// Returns "vault/path" if `reach` includes the vault.
fn visible_name(reach: &VaultScope, of: &Attribution) -> Option<String> {
    let is_within = match reach {
        VaultScope::All => true,
        VaultScope::Only { owners, vaults } => {
            owners.contains(&of.owner) || vaults.iter().any(|vault| vault.as_str() == of.vault)
        }
    };
    is_within.then(|| format!("{}/{}", of.vault_name, of.file))
}
