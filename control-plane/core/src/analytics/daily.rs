//! The daily traffic summary. It is written to the audit log, which feeds notifications.

use std::cmp::Reverse;

use serde_json::{Value, json};
use wcdn_proto::ContentId;
use wcdn_store::{
    Store, StoreError,
    analytics::{BucketCounters, BucketSize, TrafficDimension, TrafficFilter, sum_by_time},
    jobs::FencingToken,
};

/// Time allowed after midnight for nodes to report the previous day's traffic.
const REPORT_GRACE_MS: u64 = 15 * 60_000;

/// Number of most-requested content IDs in the summary.
const TOP_CONTENT_COUNT: usize = 3;

/// Records yesterday's summary, unless it is already recorded or there was no traffic.
pub(super) async fn record_summary(
    store: &Store,
    now_ms: u64,
    fence: FencingToken,
) -> Result<(), StoreError> {
    let today_ms = BucketSize::Day.bucket_start(now_ms.saturating_sub(REPORT_GRACE_MS));
    let day_ms = today_ms.saturating_sub(BucketSize::Day.length_ms());
    if store.in_time(store.last_reported_day()).await? >= day_ms {
        return Ok(());
    }
    let filter = |subject| TrafficFilter::all(subject, BucketSize::Day, day_ms, today_ms);
    let days =
        sum_by_time(store.in_time(store.traffic_rows(&filter(TrafficDimension::Region))).await?);
    let Some(tally) = days.get(&day_ms) else { return Ok(()) };
    let mut contents =
        store.in_time(store.top_contents(&filter(TrafficDimension::RegionContents), false)).await?;
    contents.sort_by_key(|entry| Reverse(entry.requests));
    let contents = contents.iter().take(TOP_CONTENT_COUNT).filter_map(|entry| {
        let id = ContentId::try_from(&entry.content[..]).ok()?;
        Some(json!({"id": id.to_string(), "requests": entry.requests}))
    });
    let detail = summary_json(tally, contents.collect());
    let day = jiff::Timestamp::from_millisecond(i64::try_from(day_ms).unwrap_or(0));
    let day = day.map(|day| day.strftime("%Y-%m-%d").to_string()).unwrap_or_default();
    store.write_daily_report(day_ms, &day, detail, fence).await
}

fn summary_json(tally: &BucketCounters, contents: Vec<Value>) -> Value {
    let metrics = tally.to_metrics();
    json!({
        "requests": metrics.requests,
        "hits": metrics.hits(),
        "misses": metrics.misses,
        "clientErrors": metrics.client_errors,
        "serverErrors": metrics.server_errors,
        "failedTransfers": metrics.failed_transfers,
        "bytes": metrics.bytes,
        "originBytes": metrics.origin_bytes,
        "p50Us": metrics.p50_us,
        "p99Us": metrics.p99_us,
        "viewers": metrics.viewers,
        "uploads": metrics.uploads,
        "uploadBytes": metrics.upload_bytes,
        "apiCalls": metrics.api_calls,
        "contents": contents,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        fixtures::{record, told, turn},
        testing::{Backend, StoreExt as _},
    };

    #[tokio::test]
    async fn daily_webhook_fires_once_after_all_nodes_report() {
        let (_fresh, store) = Backend::Sqlite.store().await;
        store.run("UPDATE audit_head SET wanted = 'report.*'").await;
        let at = |time: &str| wcdn_proto::parse_time_ms(time).unwrap();
        let (noon, fence) = (at("2026-12-22T12:00:00Z"), turn(&store).await);
        let records = vec![record(1, noon, &[(1, 5), (2, 7)])];
        store.add_traffic(told("a", 1, records), noon).await.unwrap();
        for (time, count) in [("00:14", 0), ("00:16", 1), ("00:17", 1)] {
            record_summary(&store, at(&format!("2026-12-23T{time}:00Z")), fence).await.unwrap();
            assert_eq!(store.outbox().await.len(), count, "at {time}");
        }
        let event = &store.outbox().await[0];
        assert_eq!(
            (&event["type"], &event["data"]["id"]),
            (&json!("report.daily"), &json!("2026-12-22"))
        );
        let data = &event["data"];
        assert_eq!((&data["requests"], &data["contents"][0]["requests"]), (&json!(12), &json!(7)));
    }
}
