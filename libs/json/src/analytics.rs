//! JSON types and CSV rendering for traffic analytics.

use std::fmt::Write as _;

use jiff::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::{pb::admin::v1 as admin, written::push_csv_field};

use crate::{disk_cache::DiskCache, some, time};

macro_rules! figures {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// Traffic metrics for a time period.
        #[derive(Debug, Serialize, ToSchema)]
        #[serde(rename_all = "camelCase")]
        pub struct Figures { $($(#[$doc])* $name: u64,)* }

        impl Figures {
            /// CSV column names of the metrics.
            pub const NAMES: &[&str] = &[$(stringify!($name)),*];

            /// Returns the metrics as CSV cells, in the order of [`Self::NAMES`].
            pub fn cells(&self) -> Vec<String> {
                vec![$(self.$name.to_string()),*]
            }
        }

        impl From<admin::Figures> for Figures {
            fn from(figures: admin::Figures) -> Self {
                Self { $($name: figures.$name),* }
            }
        }
    };
}

figures! {
    /// Number of requests that edges responded to, including responses that did not finish.
    requests,
    /// Number of requests served from an edge's memory cache.
    memory_hits,
    redis_hits,
    /// Number of cache misses: requests for which the edge fetched the content from another edge or an origin.
    misses,
    redirects,
    client_errors,
    server_errors,
    /// Bytes sent to viewers.
    bytes,
    /// Bytes fetched from origins.
    origin_bytes,
    /// Median time from request to response headers (TTFB), in microseconds.
    p50_us,
    p95_us,
    p99_us,
    uploads,
    upload_bytes,
    /// Number of API requests to the control plane.
    api_calls,
    /// Approximate number of viewers, counted as distinct client IP networks, or 0 if unknown.
    viewers,
    // New metrics go last, so that CSV columns keep their positions.
    /// Number of requests served from an edge's disk cache.
    disk_hits,
    /// Number of responses that were aborted after their headers because the content source failed. Not included in `serverErrors`.
    failed_transfers,
}

/// Traffic statistics for a time range.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Traffic {
    pub total: Figures,
    /// Traffic totals for the previous period of the same length, for comparison.
    pub before: Figures,
    pub points: Vec<TrafficPoint>,
    /// Interval between data points, in seconds.
    pub step_s: u64,
    /// Time up to which every live edge has reported its traffic data.
    #[schema(format = DateTime)]
    pub complete_until: Option<String>,
}

/// Traffic metrics for one interval of a time series.
#[derive(Debug, Serialize, ToSchema)]
pub struct TrafficPoint {
    /// Start of the interval.
    #[schema(format = DateTime)]
    pub at: Option<String>,
    pub figures: Figures,
    #[serde(skip)]
    pub at_ms: u64,
}

/// One entry in a traffic ranking.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Top)]
pub struct TopEntry {
    /// Name of the ranked item, such as a blob ID, file, vault, referrer host, country code or HTTP status.
    name: String,
    requests: u64,
    /// Number of bytes sent for this item, or 0 if only the request count is known.
    bytes: u64,
    /// When the ranked item is a blob, the name of one file stored in that blob, as "vault/path". For a failure, the
    /// requested file.
    file: Option<String>,
    /// Name of the site that the file belongs to, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    site: Option<String>,
    /// Path of the file on that site, such as "/index.html".
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    path: Option<String>,
    /// HTTP status of a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    status: Option<u32>,
    /// Whether `requests` and `bytes` are estimated from a sample of requests. Omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    sampled: bool,
}

/// Usage per vault for one month.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MonthlyUsage {
    #[schema(example = "2026-12")]
    pub month: String,
    pub usages: Vec<Usage>,
    /// Time up to which every live edge has reported its usage data. Usage after `completeUntil` may be undercounted.
    #[schema(format = DateTime)]
    pub complete_until: Option<String>,
}

/// The usage of one vault.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    owner: String,
    vault: String,
    requests: u64,
    bytes: u64,
    uploads: u64,
    upload_bytes: u64,
    /// Storage cost in FROST, the smallest unit of the Walrus token (1 WAL is 10⁹ FROST).
    cost_frost: u64,
    /// Portion of the storage cost (`costFrost`) that is estimated rather than exact. Omitted if 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    estimated_cost_frost: Option<u64>,
    /// Total size of all file versions at the end of the month, in bytes. For the current month, `storedBytes` is the
    /// size stored now.
    stored_bytes: u64,
}

/// A summary of one day's traffic.
#[derive(Debug, Serialize, ToSchema)]
pub struct DailyReport {
    #[schema(example = "2026-12-21")]
    pub day: String,
    pub total: Figures,
    /// Totals for the previous day.
    pub before: Figures,
    /// The most requested content.
    pub contents: Vec<TopEntry>,
    pub vaults: Vec<TopEntry>,
}

/// One second of traffic on the edges.
#[derive(Debug, Serialize, ToSchema)]
pub struct LiveTraffic {
    #[schema(format = DateTime)]
    pub at: Option<String>,
    pub total: Figures,
    pub nodes: Vec<LiveNode>,
}

/// One edge's traffic and resource usage.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LiveNode {
    node: String,
    region: String,
    figures: Figures,
    load: NodeLoad,
    /// Status of the edge's disk cache. Null if the edge has none.
    disk_cache: Option<DiskCache>,
}

/// The resource usage of an edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeLoad {
    /// CPU usage of the edge process, from 0 (idle) to 1000 (all cores busy).
    cpu: u32,
    /// Resident memory of the edge process, in bytes.
    memory_bytes: u64,
    memory_limit_bytes: u64,
    /// Total size of the file system where the edge stores its state, in bytes.
    disk_bytes: u64,
    disk_free_bytes: u64,
    /// Size of the cached content, in bytes.
    cache_bytes: u64,
    cache_limit_bytes: u64,
    connections: u64,
    /// Seconds since the edge started.
    uptime_s: u64,
}

impl Traffic {
    /// Returns the totals of this period and of the previous one.
    pub fn into_totals(self) -> (Figures, Figures) {
        (self.total, self.before)
    }

    /// Renders CSV with one row per data point.
    pub fn to_csv(&self) -> String {
        let mut csv = format!("at,{}\r\n", Figures::NAMES.join(","));
        for point in &self.points {
            // UTC, in a format that spreadsheets parse.
            let at =
                i64::try_from(point.at_ms).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
            let at = at.map(|at| at.strftime("%Y-%m-%d %H:%M:%S").to_string());
            write!(csv, "{},{}\r\n", at.unwrap_or_default(), point.figures.cells().join(","))
                .expect("writing to a string succeeds");
        }
        csv
    }
}

impl TopEntry {
    /// Renders CSV with one row per entry.
    pub fn to_csv(entries: &[Self]) -> String {
        let mut csv = "name,requests,bytes,file\r\n".to_owned();
        for Self { name, requests, bytes, file, .. } in entries {
            push_csv_field(&mut csv, name);
            write!(csv, ",{requests},{bytes},").expect("writing to a string succeeds");
            push_csv_field(&mut csv, file.as_deref().unwrap_or_default());
            csv.push_str("\r\n");
        }
        csv
    }
}

impl MonthlyUsage {
    /// Renders CSV with one row per vault.
    pub fn to_csv(&self) -> String {
        let mut csv =
            "month,owner,vault,requests,bytes,uploads,upload_bytes,cost_frost,stored_bytes\r\n"
                .to_owned();
        for usage in &self.usages {
            write!(csv, "{},", self.month).expect("writing to a string succeeds");
            push_csv_field(&mut csv, &usage.owner);
            csv.push(',');
            push_csv_field(&mut csv, &usage.vault);
            for value in [
                usage.requests,
                usage.bytes,
                usage.uploads,
                usage.upload_bytes,
                usage.cost_frost,
                usage.stored_bytes,
            ] {
                write!(csv, ",{value}").expect("writing to a string succeeds");
            }
            csv.push_str("\r\n");
        }
        csv
    }
}

impl From<admin::GetTrafficResponse> for Traffic {
    fn from(traffic: admin::GetTrafficResponse) -> Self {
        let point = |admin::TrafficPoint { at_ms, figures }| TrafficPoint {
            at: time(at_ms),
            figures: figures.unwrap_or_default().into(),
            at_ms,
        };
        Self {
            total: traffic.total.unwrap_or_default().into(),
            before: traffic.before.unwrap_or_default().into(),
            points: traffic.points.into_iter().map(point).collect(),
            step_s: traffic.step_ms / 1_000,
            complete_until: time(traffic.complete_until_ms),
        }
    }
}

impl From<admin::Top> for TopEntry {
    fn from(top: admin::Top) -> Self {
        let admin::Top { name, requests, bytes, file, site, path, status, sampled } = top;
        let status = (status > 0).then_some(status);
        Self {
            name,
            requests,
            bytes,
            file: some(file),
            site: some(site),
            path: some(path),
            status,
            sampled,
        }
    }
}

impl From<admin::GetUsageResponse> for MonthlyUsage {
    fn from(response: admin::GetUsageResponse) -> Self {
        let usage = |usage: admin::Usage| Usage {
            owner: usage.owner,
            vault: usage.vault,
            requests: usage.requests,
            bytes: usage.bytes,
            uploads: usage.uploads,
            upload_bytes: usage.upload_bytes,
            cost_frost: usage.cost_frost,
            estimated_cost_frost: Some(usage.estimated_cost_frost).filter(|frost| *frost > 0),
            stored_bytes: usage.stored_bytes,
        };
        Self {
            month: response.month,
            usages: response.usages.into_iter().map(usage).collect(),
            complete_until: time(response.complete_until_ms),
        }
    }
}

impl From<admin::WatchTrafficResponse> for LiveTraffic {
    fn from(response: admin::WatchTrafficResponse) -> Self {
        Self {
            at: time(response.at_ms),
            total: response.total.unwrap_or_default().into(),
            nodes: response.nodes.into_iter().map(LiveNode::from).collect(),
        }
    }
}

impl From<admin::LiveNode> for LiveNode {
    fn from(response: admin::LiveNode) -> Self {
        Self {
            node: response.node,
            region: response.region,
            figures: response.figures.unwrap_or_default().into(),
            load: response.load.unwrap_or_default().into(),
            disk_cache: response.disk_cache.map(DiskCache::from),
        }
    }
}

impl From<admin::NodeLoad> for NodeLoad {
    fn from(load: admin::NodeLoad) -> Self {
        Self {
            cpu: load.cpu,
            memory_bytes: load.memory_bytes,
            memory_limit_bytes: load.memory_limit_bytes,
            disk_bytes: load.disk_bytes,
            disk_free_bytes: load.disk_free_bytes,
            cache_bytes: load.cache_bytes,
            cache_limit_bytes: load.cache_limit_bytes,
            connections: load.connections,
            uptime_s: load.uptime_s,
        }
    }
}
