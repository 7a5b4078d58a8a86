//! Validation and deduplicated ingestion of traffic reports from nodes.

use std::collections::BTreeMap;

use wcdn_proto::{
    ContentId, KeyId, NodeId, Region,
    latency::CLASSES,
    pb::{admin::v1::TopKind, edge::v1 as edge},
};
use wcdn_store::{
    analytics::{
        BucketCounters, ContentTraffic, IntervalTraffic, NodeTrafficReport, SampledCount, is_sketch,
    },
    files::model::FileId,
    now_ms,
    vaults::model::VaultId,
};

use crate::{records::Records, refusal::Refusal};

/// Limits on records per message and on entries per record. They are several times what nodes send.
const MAX_RECORDS_PER_REPORT: usize = 64;
const MAX_SOURCES_PER_RECORD: usize = 100;
const MAX_CONTENT_IDS_PER_RECORD: usize = 32_768;
const MAX_KEYS_PER_RECORD: usize = 16_384;
const MAX_NAMES_PER_RECORD: usize = 4_096;

/// Number of response status classes: 2xx, 3xx, 4xx and 5xx.
const STATUS_CLASSES: usize = 4;

/// Maximum length of a name in a sample, in characters.
const MAX_NAME_CHARS: usize = 253;

/// Maximum request or byte count (a petabyte) in one record. No node reaches it, and it keeps sums from overflowing.
const MAX_COUNT: u64 = 1 << 50;

/// Limits on a record's timestamp: how far a node's clock may be ahead, and how long the node may have been offline.
const MAX_CLOCK_AHEAD_MS: u64 = 60_000;
const MAX_RECORD_AGE_MS: u64 = 31 * 86_400_000;

/// Stores the records of a traffic report that were not received before.
#[wcdn_boxed::boxed]
pub async fn ingest_report(
    records: &Records,
    request: edge::ReportTrafficRequest,
) -> Result<edge::ReportTrafficResponse, Refusal> {
    let now_ms = now_ms();
    let report = parse_report(request, now_ms)?;
    let node = report.node.clone();
    let series = records.store.add_traffic(report, now_ms).await?;
    if series.became_skewed {
        tracing::warn!(%node, "edge clock is skewed; recording its traffic at the current time");
    }
    Ok(edge::ReportTrafficResponse { number: series.number })
}

fn parse_report(
    request: edge::ReportTrafficRequest,
    now_ms: u64,
) -> Result<NodeTrafficReport, Refusal> {
    let node = request.node.parse::<NodeId>();
    let node = node.map_err(|error| Refusal::invalid("node", format!("is invalid: {error}")))?;
    let region = request.region.parse::<Region>();
    let region =
        region.map_err(|error| Refusal::invalid("region", format!("is invalid: {error}")))?;
    check_entry_limit("records", request.records.len(), MAX_RECORDS_PER_REPORT)?;
    let (mut records, mut last) = (Vec::with_capacity(request.records.len()), 0);
    for (n, traffic) in request.records.into_iter().enumerate() {
        let field = format!("records[{n}]");
        if traffic.number <= last {
            let problem = format!(
                "is {}, after {last}; record numbers must start at 1 and increase",
                traffic.number
            );
            return Err(Refusal::invalid(format!("{field}.number"), problem));
        }
        last = traffic.number;
        records.push(parse_record(&field, traffic, now_ms)?);
    }
    Ok(NodeTrafficReport { node, region, series: request.series, records })
}

fn parse_record(
    field: &str,
    traffic: edge::Traffic,
    now_ms: u64,
) -> Result<IntervalTraffic, Refusal> {
    for (name, count, max) in [
        ("sources", traffic.sources.len(), MAX_SOURCES_PER_RECORD),
        ("head_classes", traffic.head_classes.len(), CLASSES),
        ("contents", traffic.contents.len(), MAX_CONTENT_IDS_PER_RECORD),
        ("names", traffic.names.len(), MAX_CONTENT_IDS_PER_RECORD),
        ("keys", traffic.keys.len(), MAX_KEYS_PER_RECORD),
        ("referrers", traffic.referrers.len(), MAX_NAMES_PER_RECORD),
        ("countries", traffic.countries.len(), MAX_NAMES_PER_RECORD),
        ("statuses", traffic.statuses.len(), MAX_NAMES_PER_RECORD),
        ("breakdown", traffic.breakdown.len(), MAX_NAMES_PER_RECORD),
    ] {
        check_entry_limit(&format!("{field}.{name}"), count, max)?;
    }
    let check_counts = |name: &str, counts: &[u64]| match counts.iter().find(|it| **it > MAX_COUNT)
    {
        None => Ok(()),
        Some(count) => {
            let problem = format!("has a count of {count}; the maximum per record is {MAX_COUNT}");
            Err(Refusal::invalid(format!("{field}.{name}"), problem))
        }
    };
    let tally = parse_traffic_counters(&traffic, &check_counts)?;
    let vault_samples = samples_by_vault(&traffic);
    let mut contents = Vec::with_capacity(traffic.contents.len());
    for edge::ContentTraffic { content, requests, bytes, vault } in &traffic.contents {
        check_counts("contents", &[*requests, *bytes])?;
        if !vault.is_empty() && vault.parse::<VaultId>().is_err() {
            let problem = "has a vault that is not a vault ID";
            return Err(Refusal::invalid(format!("{field}.contents"), problem));
        }
        // An entry without an ID stands for many contents, and can only be billed by its vault.
        if content.is_empty() && vault.is_empty() {
            continue;
        }
        if !content.is_empty()
            && let Err(error) = ContentId::try_from(&content[..])
        {
            return Err(Refusal::invalid(
                format!("{field}.contents"),
                format!("has an invalid ID: {error}"),
            ));
        }
        contents.push(ContentTraffic {
            content: content.to_vec(),
            requests: *requests,
            bytes: *bytes,
            vault: vault.clone(),
        });
    }
    let mut names = Vec::with_capacity(traffic.names.len());
    for edge::NameTraffic { file, requests, bytes } in traffic.names {
        check_counts("names", &[requests, bytes])?;
        if file.parse::<FileId>().is_err() {
            let problem = format!("has {file:?}, which is not a file ID");
            return Err(Refusal::invalid(format!("{field}.names"), problem));
        }
        names.push(ContentTraffic {
            content: file.into_bytes(),
            requests,
            bytes,
            vault: String::new(),
        });
    }
    let mut keys = Vec::with_capacity(traffic.keys.len());
    for edge::KeyTraffic { id, requests, bytes } in traffic.keys {
        check_counts("keys", &[requests, bytes])?;
        let id = id.parse::<KeyId>().map_err(|error| {
            Refusal::invalid(format!("{field}.keys"), format!("has {id:?}: {error}"))
        })?;
        keys.push((id, BucketCounters { requests, bytes, ..BucketCounters::default() }));
    }
    let is_clock_skewed = traffic.from_ms > now_ms.saturating_add(MAX_CLOCK_AHEAD_MS)
        || traffic.from_ms < now_ms.saturating_sub(MAX_RECORD_AGE_MS);
    let clamp_time = |at_ms: u64| if is_clock_skewed { now_ms } else { at_ms.min(now_ms) };
    Ok(IntervalTraffic {
        number: traffic.number,
        at_ms: clamp_time(traffic.from_ms),
        until_ms: clamp_time(traffic.until_ms),
        is_clock_skewed,
        tally,
        contents,
        has_vaults: traffic.has_vaults,
        names,
        keys,
        vault_samples,
    })
}

fn parse_traffic_counters(
    traffic: &edge::Traffic,
    check_counts: &impl Fn(&str, &[u64]) -> Result<(), Refusal>,
) -> Result<BucketCounters, Refusal> {
    let edge::Traffic { head_classes, heads, viewers, .. } = traffic;
    check_counts("bytes", &[traffic.bytes, traffic.origin_bytes])?;
    check_counts("heads", heads)?;
    check_counts("failed_transfers", &[traffic.failed_transfers])?;
    let mut tally = BucketCounters {
        bytes: traffic.bytes,
        origin_bytes: traffic.origin_bytes,
        failed_transfers: traffic.failed_transfers,
        viewers: if is_sketch(viewers) { viewers.to_vec() } else { Vec::new() },
        samples: region_samples(traffic),
        ..BucketCounters::default()
    };
    for edge::SourceTraffic { source, responses } in &traffic.sources {
        check_counts("sources", responses)?;
        let total: u64 = responses.iter().take(STATUS_CLASSES).sum();
        tally.requests += total;
        match source.as_str() {
            "memory" => tally.memory_hits += total,
            "disk" => tally.disk_hits += total,
            "redis" => tally.redis_hits += total,
            "peer" | "region" | "walrus" | "ipfs" | "control-plane" => tally.misses += total,
            // No lookup was needed, or the source was added in a later version.
            _ => {}
        }
        let class_count = |class: usize| responses.get(class).copied().unwrap_or_default();
        tally.redirects += class_count(1);
        tally.client_errors += class_count(2);
        tally.server_errors += class_count(3);
    }
    // Classes normally arrive sorted; `add` sorts them otherwise.
    tally.add(&BucketCounters {
        latency_classes: head_classes.clone(),
        latency_counts: heads.clone(),
        ..BucketCounters::default()
    });
    Ok(tally)
}

/// Returns the samples of all vaults together. Failing paths are stored only by vault.
fn region_samples(traffic: &edge::Traffic) -> Vec<SampledCount> {
    if !traffic.has_breakdown {
        return extrapolate_sampled_counts(traffic);
    }
    let entries = traffic.breakdown.iter().filter(|it| it.kind() != edge::BreakdownKind::Failure);
    entries.filter_map(parse_breakdown_entry).collect()
}

fn samples_by_vault(traffic: &edge::Traffic) -> BTreeMap<String, Vec<SampledCount>> {
    let mut samples: BTreeMap<String, Vec<SampledCount>> = BTreeMap::new();
    for entry in traffic.breakdown.iter().filter(|it| it.vault.parse::<VaultId>().is_ok()) {
        samples.entry(entry.vault.clone()).or_default().extend(parse_breakdown_entry(entry));
    }
    samples
}

/// Converts an entry, unless its kind was added in a later version.
fn parse_breakdown_entry(entry: &edge::BreakdownEntry) -> Option<SampledCount> {
    let kind = match entry.kind() {
        edge::BreakdownKind::Unspecified => return None,
        edge::BreakdownKind::Referrer => TopKind::Referrer,
        edge::BreakdownKind::Country => TopKind::Country,
        edge::BreakdownKind::Status => TopKind::Status,
        edge::BreakdownKind::Failure => TopKind::Failure,
    };
    Some(SampledCount {
        kind: kind.into(),
        name: entry.name.chars().take(MAX_NAME_CHARS).collect(),
        requests: entry.requests,
        bytes: entry.bytes,
        status: entry.status,
    })
}

/// Scales an older edge's sampled counts up to estimates for all requests.
fn extrapolate_sampled_counts(traffic: &edge::Traffic) -> Vec<SampledCount> {
    let sample_rate = u64::from(traffic.sampled.max(1));
    let kinds = [
        (TopKind::Referrer, &traffic.referrers),
        (TopKind::Country, &traffic.countries),
        (TopKind::Status, &traffic.statuses),
    ];
    let sampled =
        kinds.into_iter().flat_map(|(kind, names)| names.iter().map(move |it| (kind, it)));
    let named = sampled.filter(|(_, it)| !it.name.is_empty());
    let sample = |(kind, it): (TopKind, &edge::Sampled)| SampledCount {
        kind: kind.into(),
        name: it.name.chars().take(MAX_NAME_CHARS).collect(),
        requests: it.requests.saturating_mul(sample_rate),
        ..SampledCount::default()
    };
    named.map(sample).collect()
}

fn check_entry_limit(field: &str, count: usize, max: usize) -> Result<(), Refusal> {
    match count <= max {
        true => Ok(()),
        false => Err(Refusal::invalid(field, format!("has {count} entries; the maximum is {max}"))),
    }
}
