//! Analytics operations: traffic over time, top lists, monthly usage and live traffic.
//!
//! Submodules handle traffic reports from nodes, the time range and filter of a query, and top lists.

mod breakdown;
mod ingest;
mod query;
pub mod tops;

use std::{collections::BTreeMap, time::Duration};

use tokio::time::{Instant, MissedTickBehavior, interval};
use wcdn_config as config;
use wcdn_proto::{parse_time_ms, pb::admin::v1 as admin};
use wcdn_store::{
    analytics::{BucketCounters, BucketSize, sum_by_time},
    now_ms,
};

use self::query::{BucketedTimeRange, QueryFilter, RetentionWindow};
pub use self::{ingest::ingest_report, tops::list as tops};
use crate::{
    analytics::LiveTrafficStats,
    auth::Caller,
    fleet::{Nodes, tracker::State},
    ops::streams::{ResponseReceiver, StreamFactory},
    records::Records,
    refusal::Refusal,
};

pub async fn traffic(
    records: &Records,
    nodes: &Nodes,
    retention: &config::Analytics,
    caller: &Caller,
    request: admin::GetTrafficRequest,
) -> Result<admin::GetTrafficResponse, Refusal> {
    let history = RetentionWindow { retention, now_ms: now_ms() };
    let filter = QueryFilter::resolve(records, nodes, caller, request.filter).await?;
    let time_range = (request.from_ms, request.until_ms);
    let range = BucketedTimeRange::parse(time_range, request.step_ms, filter.subject, history)?;
    let buckets = load_buckets(records, &filter, range).await?;
    let previous = match range.previous(filter.subject, history) {
        Some(previous) => load_buckets(records, &filter, previous).await?,
        None => BTreeMap::new(),
    };
    let empty = BucketCounters::default();
    let point = |at_ms| {
        let figures = buckets.get(&at_ms).unwrap_or(&empty).to_metrics();
        admin::TrafficPoint { at_ms, figures: Some(figures) }
    };
    Ok(admin::GetTrafficResponse {
        total: Some(sum_buckets(&buckets)),
        before: Some(sum_buckets(&previous)),
        points: range.bucket_starts(history.now_ms).map(point).collect(),
        step_ms: range.step.length_ms(),
        complete_until_ms: all_nodes_reported_until_ms(records, nodes, history.now_ms).await?,
    })
}

async fn load_buckets(
    records: &Records,
    filter: &QueryFilter,
    range: BucketedTimeRange,
) -> Result<BTreeMap<u64, BucketCounters>, Refusal> {
    let (store, query) = (&records.store, filter.to_query(range));
    Ok(match &filter.content {
        Some(content) => store.in_time(store.content_time_series(&query, content)).await?,
        None => sum_by_time(store.in_time(store.traffic_rows(&query)).await?),
    })
}

fn sum_buckets(buckets: &BTreeMap<u64, BucketCounters>) -> admin::Figures {
    let mut sum = BucketCounters::default();
    buckets.values().for_each(|tally| sum.add(tally));
    sum.to_metrics()
}

/// Returns the time up to which all present nodes have reported. A node that has never reported runs a version without
/// analytics, and is ignored.
async fn all_nodes_reported_until_ms(
    records: &Records,
    nodes: &Nodes,
    now_ms: u64,
) -> Result<u64, Refusal> {
    let reported_until = records.store.in_time(records.store.traffic_watermarks_by_node()).await?;
    let present = nodes.tracker.lock().nodes(Instant::now());
    let present = present.iter().filter(|node| node.state != State::Lost);
    let until = present.filter_map(|node| reported_until.get(node.who.node.as_str())).min();
    Ok(until.map_or(now_ms, |until| now_ms.min(*until)))
}

pub async fn query_usage(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::GetUsageRequest,
) -> Result<admin::GetUsageResponse, Refusal> {
    let now_ms = now_ms();
    let month_ms = parse_month(&request.month, now_ms)?;
    let scope = caller.accessible_vaults(&records.store).await?;
    let found = records.store.in_time(records.store.usage(month_ms, now_ms, &scope)).await?;
    let usage = |((vault, owner), tally): ((String, String), BucketCounters)| admin::Usage {
        owner,
        vault: if tally.label.is_empty() { vault } else { tally.label },
        requests: tally.requests,
        bytes: tally.bytes,
        uploads: tally.uploads,
        upload_bytes: tally.upload_bytes,
        cost_frost: tally.cost_frost,
        estimated_cost_frost: tally.estimated_cost_frost,
        stored_bytes: tally.stored_bytes,
    };
    let is_wanted = |usage: &admin::Usage| {
        let counts = [usage.requests, usage.uploads, usage.cost_frost, usage.stored_bytes];
        let matches_owner = request.owner.is_empty() || usage.owner == request.owner;
        matches_owner && counts.iter().any(|count| *count > 0)
    };
    let mut usages: Vec<admin::Usage> = found.into_iter().map(usage).filter(is_wanted).collect();
    usages.sort_by(|one, other| (&one.owner, &one.vault).cmp(&(&other.owner, &other.vault)));
    let complete_until_ms = all_nodes_reported_until_ms(records, nodes, now_ms).await?;
    Ok(admin::GetUsageResponse { month: format_month(month_ms), usages, complete_until_ms })
}

/// Parses a month such as "2026-12" and returns its start. An empty string means the current month.
fn parse_month(text: &str, now_ms: u64) -> Result<u64, Refusal> {
    if text.is_empty() {
        return Ok(BucketSize::Month.bucket_start(now_ms));
    }
    let start_ms =
        parse_time_ms(&format!("{text}-01")).ok().filter(|_| text.len() == "2026-12".len());
    let problem = || {
        format!(
            "is {:?}; expected a month such as 2026-12",
            text.chars().take(40).collect::<String>()
        )
    };
    match start_ms {
        None => Err(Refusal::invalid("month", problem())),
        Some(start_ms) if start_ms > now_ms => {
            Err(Refusal::invalid("month", format!("is {text}, which is in the future")))
        }
        Some(start_ms) => Ok(start_ms),
    }
}

pub(crate) fn format_month(month_ms: u64) -> String {
    let at = i64::try_from(month_ms).ok().and_then(|at| jiff::Timestamp::from_millisecond(at).ok());
    at.map(|at| at.strftime("%Y-%m").to_string()).unwrap_or_default()
}

pub fn stream_live_traffic(
    live: &LiveTrafficStats,
    streams: &StreamFactory,
    caller: &Caller,
    _: admin::WatchTrafficRequest,
) -> Result<ResponseReceiver<admin::WatchTrafficResponse>, Refusal> {
    let (permit, live) = (streams.acquire_permit(caller)?, live.clone());
    Ok(streams.spawn_operator_stream(permit, caller, |sender| async move {
        let mut ticker = interval(Duration::from_secs(1));
        ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticker.tick().await;
            sender.send(live.snapshot()).await?;
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn month_round_trips_and_invalid_or_future_months_are_rejected() {
        let now_ms = parse_time_ms("2028-02-29T13:00:00Z").unwrap();
        for (text, begin) in [("", "2028-02-01"), ("2026-12", "2026-12-01")] {
            let month_ms = parse_month(text, now_ms).unwrap();
            assert_eq!(month_ms, parse_time_ms(begin).unwrap());
            assert_eq!(format_month(month_ms), begin.strip_suffix("-01").unwrap());
        }
        for text in ["2026", "2026-13", "2026-12-01", "12-2026", "December"] {
            assert!(parse_month(text, now_ms).is_err(), "{text}");
        }
        let Err(Refusal::Invalid { violations }) = parse_month("2028-03", now_ms) else {
            panic!("it begins tomorrow")
        };
        assert_eq!(violations[0].problem, "is 2028-03, which is in the future");
    }
}
