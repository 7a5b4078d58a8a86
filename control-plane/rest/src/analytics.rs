//! REST handlers for traffic analytics, as JSON, CSV or a live stream.

use std::convert::Infallible;

use axum::{
    Json,
    response::{IntoResponse, Response, sse::Event},
};
use futures_util::{Stream, StreamExt as _};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;
use wcdn_core::{
    auth::{Caller, Operation},
    ops::streams::ResponseReceiver,
    refusal::Refusal,
    services::Services,
};
use wcdn_json::{
    Page,
    analytics::{DailyReport, LiveTraffic, MonthlyUsage, TopEntry, Traffic},
    keys::{moment, span},
    time,
};
use wcdn_proto::pb::admin::v1::{self as admin, TopKind};
use wcdn_store::now_ms;

use crate::{
    log::{ended, streamed},
    server::{error::Problem, read::Limit, request::ApiCall},
};

const DAY_MS: u64 = 86_400_000;

/// Number of top content items and vaults in a daily report.
const DAILY_REPORT_TOP_ITEMS: u32 = 10;

/// Query parameters for traffic: a time range, and at most one of region, node, vault, content or key.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct TrafficQuery {
    /// Start of the time range, inclusive. Default: one day before `until`.
    #[param(format = DateTime)]
    from: Option<String>,
    /// End of the time range, exclusive. Default: now.
    #[param(format = DateTime)]
    until: Option<String>,
    /// Interval between data points: "1m", "1h" or "1d". By default the interval is chosen to suit the time range.
    #[serde(default)]
    #[param(required = false)]
    step: String,
    #[serde(default)]
    #[param(required = false)]
    region: String,
    #[serde(default)]
    #[param(required = false)]
    node: String,
    /// Filter by vault ID or name.
    #[serde(default)]
    #[param(required = false)]
    vault: String,
    /// Only count traffic for the content with this Walrus ID.
    #[serde(default)]
    #[param(required = false)]
    content: String,
    /// Filter by API key ID or name.
    #[serde(default)]
    #[param(required = false)]
    key: String,
    /// Response format: "json", or "csv" for one row per data point.
    #[serde(default = "json")]
    #[param(required = false)]
    format: String,
}

/// Query parameters for a traffic ranking.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct TopQuery {
    /// Dimension to rank: "content" (blobs), "name" (files requested by name), "vault", "key" (API keys), "region" or
    /// "node". You can also rank by "referrer", "country" or "status", which are measured from a sample of requests.
    /// "failure" ranks the paths of sites and vaults that returned a 4xx or 5xx status or whose transfer failed, and has no region filter.
    #[serde(default)]
    #[param(required = true)]
    kind: String,
    /// Start of the time range, inclusive. Default: one day before `until`.
    #[param(format = DateTime)]
    from: Option<String>,
    /// End of the time range, exclusive. Default: now.
    #[param(format = DateTime)]
    until: Option<String>,
    #[serde(default)]
    #[param(required = false)]
    region: String,
    /// Filter by vault ID or name.
    #[serde(default)]
    #[param(required = false)]
    vault: String,
    /// Metric to rank by: "requests" or "bytes".
    #[serde(default)]
    #[param(required = false)]
    by: String,
    /// Maximum number of results, up to 1,000. Default: 20.
    #[serde(default)]
    #[param(required = false, maximum = 1_000, value_type = u32)]
    limit: Limit,
    /// Response format: "json" or "csv".
    #[serde(default = "json")]
    #[param(required = false)]
    format: String,
}

/// Query parameters for monthly usage.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct UsageQuery {
    /// Month to report, such as "2026-12". Default: the current month.
    #[serde(default)]
    #[param(required = false)]
    month: String,
    /// Only include the vaults of this owner (tenant).
    #[serde(default)]
    #[param(required = false)]
    owner: String,
    /// Response format: "json" or "csv".
    #[serde(default = "json")]
    #[param(required = false)]
    format: String,
}

/// Query parameters for the daily report.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReportQuery {
    /// Day to report, in UTC. Default: yesterday.
    #[param(format = Date)]
    day: Option<String>,
}

/// Get traffic statistics
///
/// Returns requests, cache hits, bytes and latency, as a time series and as totals. Traffic after the time in the
/// response's `completeUntil` field may be undercounted, because some edges have not reported it yet.
#[utoipa::path(get, path = "/analytics/traffic", tag = "analytics", operation_id = "getTraffic",
    params(TrafficQuery),
    responses((status = 200, content((Traffic = "application/json"), (String = "text/csv")))))]
pub(crate) async fn traffic(call: ApiCall) -> Result<Response, Problem> {
    let (caller, query) = call.admit_asking::<TrafficQuery>(Operation::GetTraffic).await?;
    let is_csv = is_csv(&query.format)?;
    let request = admin::GetTrafficRequest {
        from_ms: moment("from", query.from)?,
        until_ms: moment("until", query.until)?,
        step_ms: parse_step(&query.step)?,
        filter: Some(admin::TrafficFilter {
            region: query.region,
            node: query.node,
            vault: query.vault,
            content: query.content,
            key: query.key,
        }),
    };
    let traffic = query_traffic(&call.services, &caller, request).await?;
    Ok(json_or_csv(is_csv, "traffic", traffic, Traffic::to_csv))
}

/// Parses the interval between data points into milliseconds. An empty value gives 0, which selects it automatically.
fn parse_step(text: &str) -> Result<u64, Problem> {
    if text.is_empty() {
        return Ok(0);
    }
    match span("step", text)? {
        0 => Err(Refusal::invalid("step", "is 0; use 1m, 1h or 1d").into()),
        step => Ok(step),
    }
}

/// List top traffic
///
/// Ranks content, files, vaults or another dimension by requests or bytes.
#[utoipa::path(get, path = "/analytics/top", tag = "analytics", operation_id = "listTop",
    params(TopQuery),
    responses((status = 200, content((Page<TopEntry> = "application/json"), (String = "text/csv")))))]
pub(crate) async fn top(call: ApiCall) -> Result<Response, Problem> {
    let (caller, query) = call.admit_asking::<TopQuery>(Operation::ListTop).await?;
    let is_csv = is_csv(&query.format)?;
    let kind = TopKind::from_str_name(&format!("TOP_KIND_{}", query.kind.to_ascii_uppercase()));
    let by_bytes = match query.by.as_str() {
        "" | "requests" => false,
        "bytes" => true,
        _ => return Err(Refusal::invalid("by", "must be requests or bytes").into()),
    };
    let request = admin::ListTopRequest {
        kind: kind.unwrap_or_default().into(),
        from_ms: moment("from", query.from)?,
        until_ms: moment("until", query.until)?,
        filter: Some(admin::TrafficFilter {
            region: query.region,
            vault: query.vault,
            ..admin::TrafficFilter::default()
        }),
        by_bytes,
        limit: query.limit.0,
    };
    let list = call.services.run(&caller, request).await?;
    let page: Page<TopEntry> = Page::new(list.top, String::new());
    Ok(json_or_csv(is_csv, "top", page, |page| TopEntry::to_csv(&page.items)))
}

/// Get monthly usage per vault
///
/// A month's usage is final and suitable for billing once the response's `completeUntil` time is after the end of that
/// month.
#[utoipa::path(get, path = "/analytics/usage", tag = "analytics", operation_id = "getUsage",
    params(UsageQuery),
    responses((status = 200, content((MonthlyUsage = "application/json"), (String = "text/csv")))))]
pub(crate) async fn usage(call: ApiCall) -> Result<Response, Problem> {
    let (caller, query) = call.admit_asking::<UsageQuery>(Operation::GetUsage).await?;
    let UsageQuery { month, owner, format } = query;
    let (is_csv, request) = (is_csv(&format)?, admin::GetUsageRequest { month, owner });
    let usage = MonthlyUsage::from(call.services.run(&caller, request).await?);
    let name = format!("usage-{}", usage.month);
    Ok(json_or_csv(is_csv, &name, usage, MonthlyUsage::to_csv))
}

/// Get a daily traffic report
#[utoipa::path(get, path = "/analytics/report", tag = "analytics", operation_id = "getDailyReport",
    params(ReportQuery), responses((status = 200, body = DailyReport)))]
pub(crate) async fn report(call: ApiCall) -> Result<Json<DailyReport>, Problem> {
    let (caller, query) = call.admit_asking::<ReportQuery>(Operation::GetTraffic).await?;
    let at_ms = match moment("day", query.day)? {
        0 => now_ms().saturating_sub(DAY_MS),
        at_ms => at_ms,
    };
    let from_ms = at_ms - at_ms % DAY_MS;
    let until_ms = from_ms.saturating_add(DAY_MS);
    let request = admin::GetTrafficRequest { from_ms, until_ms, step_ms: DAY_MS, filter: None };
    let (total, before) = query_traffic(&call.services, &caller, request).await?.into_totals();
    let contents = top_items_for_day(&call.services, &caller, TopKind::Content, from_ms).await?;
    let vaults = top_items_for_day(&call.services, &caller, TopKind::Vault, from_ms).await?;
    let day = time(from_ms).unwrap_or_default();
    let day = day.split('T').next().unwrap_or_default().to_owned();
    Ok(Json(DailyReport { day, total, before, contents, vaults }))
}

/// Returns the most requested items of one day.
async fn top_items_for_day(
    services: &Services,
    caller: &Caller,
    kind: TopKind,
    from_ms: u64,
) -> Result<Vec<TopEntry>, Problem> {
    let request = admin::ListTopRequest {
        kind: kind.into(),
        from_ms,
        until_ms: from_ms.saturating_add(DAY_MS),
        limit: DAILY_REPORT_TOP_ITEMS,
        ..admin::ListTopRequest::default()
    };
    let list = services.run(caller, request).await?;
    Ok(list.top.into_iter().map(TopEntry::from).collect())
}

/// Stream live traffic (server-sent events)
///
/// Sends the latest traffic metrics once per second, in an event named "second". Like `GET /live`, this stream closes
/// when, for example, the control plane shuts down or the API key is revoked.
#[utoipa::path(get, path = "/analytics/live", tag = "analytics", operation_id = "watchTraffic",
    responses((status = 200, content_type = "text/event-stream", body = String)))]
pub(crate) async fn live(call: ApiCall) -> Result<Response, Problem> {
    let caller = call.admit(Operation::WatchTraffic).await?;
    let updates = call.services.run(&caller, admin::WatchTrafficRequest {}).await?;
    Ok(streamed(live_traffic_events(updates)))
}

fn live_traffic_events(
    updates: ResponseReceiver<admin::WatchTrafficResponse>,
) -> impl Stream<Item = Result<Event, Infallible>> {
    updates.map(|next| {
        let event = match next {
            Ok(second) => Event::default().event("second").json_data(LiveTraffic::from(second)),
            Err(refusal) => ended(&refusal),
        };
        Ok(event.unwrap_or_default())
    })
}

async fn query_traffic(
    services: &Services,
    caller: &Caller,
    request: admin::GetTrafficRequest,
) -> Result<Traffic, Problem> {
    Ok(services.run(caller, request).await?.into())
}

/// Returns the default response format.
fn json() -> String {
    "json".to_owned()
}

/// Parses `format`, and returns whether it selects CSV.
fn is_csv(format: &str) -> Result<bool, Problem> {
    match format {
        "json" => Ok(false),
        "csv" => Ok(true),
        _ => Err(Refusal::invalid("format", "must be json or csv").into()),
    }
}

/// Renders a response as JSON, or as a CSV attachment called `name`.
fn json_or_csv<T: Serialize>(
    is_csv: bool,
    name: &str,
    value: T,
    to_csv: impl FnOnce(&T) -> String,
) -> Response {
    if !is_csv {
        return Json(value).into_response();
    }
    let disposition = format!("attachment; filename=\"{name}.csv\"");
    let kind = "text/csv; charset=utf-8".to_owned();
    ([(CONTENT_TYPE, kind), (CONTENT_DISPOSITION, disposition)], to_csv(&value)).into_response()
}
