//! Analytics operations: traffic over time, top lists, monthly usage and live traffic.
//!
//! Submodules handle traffic reports from nodes, the time range and filter of a query, and top lists.

mod ingest;
mod query;
mod tops;

use std::{collections::BTreeMap, time::Duration};

use tokio::time::{Instant, MissedTickBehavior, interval};
use wcdn_proto::{moment_ms, pb::admin::v1 as admin};

use self::query::{QueryFilter, Range, RetainedHistory};
pub(crate) use self::{ingest::ingest_report, tops::list as tops};
use super::streams::{Responses, Streams};
use crate::{
    analytics::LiveTrafficStats,
    auth::Caller,
    config,
    nodes::{Nodes, tracker::State},
    records::Records,
    refusal::Refusal,
    store::{
        now_ms,
        traffic::{Step, Tally, sum_by_time},
    },
};

pub(crate) async fn traffic(
    records: &Records,
    nodes: &Nodes,
    keeps: &config::Analytics,
    caller: &Caller,
    request: admin::GetTrafficRequest,
) -> Result<admin::GetTrafficResponse, Refusal> {
    let past = RetainedHistory { keeps, now_ms: now_ms() };
    let of = QueryFilter::resolve(records, nodes, caller, request.filter).await?;
    let times = (request.from_ms, request.until_ms);
    let range = Range::parse(times, request.step_ms, of.subject, past)?;
    let stretches = load_buckets(records, &of, range).await?;
    let before = match range.previous(of.subject, past) {
        Some(before) => load_buckets(records, &of, before).await?,
        None => BTreeMap::new(),
    };
    let nothing = Tally::default();
    let point = |at_ms| {
        let figures = stretches.get(&at_ms).unwrap_or(&nothing).figures();
        admin::TrafficPoint { at_ms, figures: Some(figures) }
    };
    Ok(admin::GetTrafficResponse {
        total: Some(sum_buckets(&stretches)),
        before: Some(sum_buckets(&before)),
        points: range.bucket_starts(past.now_ms).map(point).collect(),
        step_ms: range.step.millis(),
        complete_until_ms: complete_until(records, nodes, past.now_ms).await?,
    })
}

async fn load_buckets(
    records: &Records,
    of: &QueryFilter,
    range: Range,
) -> Result<BTreeMap<u64, Tally>, Refusal> {
    let (store, asked) = (&records.store, of.to_query(range));
    Ok(match &of.content {
        Some(content) => store.in_time(store.content_by_time(&asked, content)).await?,
        None => sum_by_time(store.in_time(store.traffic_rows(&asked)).await?),
    })
}

fn sum_buckets(stretches: &BTreeMap<u64, Tally>) -> admin::Figures {
    let mut sum = Tally::default();
    stretches.values().for_each(|tally| sum.add(tally));
    sum.figures()
}

/// Returns the time up to which all present nodes have reported. A node that has never reported runs a version without
/// analytics, and is ignored.
async fn complete_until(records: &Records, nodes: &Nodes, now_ms: u64) -> Result<u64, Refusal> {
    let told = records.store.in_time(records.store.reported_until()).await?;
    let here = nodes.tracker.lock().nodes(Instant::now());
    let here = here.iter().filter(|node| node.state != State::Lost);
    let until = here.filter_map(|node| told.get(node.who.node.as_str())).min();
    Ok(until.map_or(now_ms, |until| now_ms.min(*until)))
}

pub(crate) async fn usage(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::GetUsageRequest,
) -> Result<admin::GetUsageResponse, Refusal> {
    let now_ms = now_ms();
    let month_ms = parse_month(&request.month, now_ms)?;
    let reach = caller.accessible_vaults(&records.store).await?;
    let found = records.store.in_time(records.store.usage(month_ms, now_ms, &reach)).await?;
    let usage = |((vault, owner), tally): ((String, String), Tally)| admin::Usage {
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
        let is_its = request.owner.is_empty() || usage.owner == request.owner;
        is_its && counts.iter().any(|count| *count > 0)
    };
    let mut usages: Vec<admin::Usage> = found.into_iter().map(usage).filter(is_wanted).collect();
    usages.sort_by(|one, other| (&one.owner, &one.vault).cmp(&(&other.owner, &other.vault)));
    let complete_until_ms = complete_until(records, nodes, now_ms).await?;
    Ok(admin::GetUsageResponse { month: format_month(month_ms), usages, complete_until_ms })
}

/// Parses a month such as "2026-12" and returns its start. An empty string means the current month.
fn parse_month(text: &str, now_ms: u64) -> Result<u64, Refusal> {
    if text.is_empty() {
        return Ok(Step::Month.bucket_start(now_ms));
    }
    let begin = moment_ms(&format!("{text}-01")).ok().filter(|_| text.len() == "2026-12".len());
    let problem = || {
        format!(
            "is {:?}; expected a month such as 2026-12",
            text.chars().take(40).collect::<String>()
        )
    };
    match begin {
        None => Err(Refusal::invalid("month", problem())),
        Some(begin) if begin > now_ms => {
            Err(Refusal::invalid("month", format!("is {text}, which is in the future")))
        }
        Some(begin) => Ok(begin),
    }
}

fn format_month(month_ms: u64) -> String {
    let at = i64::try_from(month_ms).ok().and_then(|at| jiff::Timestamp::from_millisecond(at).ok());
    at.map(|at| at.strftime("%Y-%m").to_string()).unwrap_or_default()
}

pub(crate) fn watch(
    live: &LiveTrafficStats,
    streams: &Streams,
    caller: &Caller,
    _: admin::WatchTrafficRequest,
) -> Result<Responses<admin::WatchTrafficResponse>, Refusal> {
    let (room, live) = (streams.permit(caller)?, live.clone());
    Ok(streams.begin(room, caller, |sender| async move {
        let mut seconds = interval(Duration::from_secs(1));
        seconds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            seconds.tick().await;
            sender.send(live.snapshot()).await?;
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_is_written_as_it_is_read() {
        let now_ms = moment_ms("2028-02-29T13:00:00Z").unwrap();
        for (text, begin) in [("", "2028-02-01"), ("2026-12", "2026-12-01")] {
            let month_ms = parse_month(text, now_ms).unwrap();
            assert_eq!(month_ms, moment_ms(begin).unwrap());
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
