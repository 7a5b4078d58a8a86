//! What viewers took, as JSON and as tables.

use std::fmt::Write as _;

use jiff::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::{some, time};
use crate::calls::audit::field;

macro_rules! figures {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// What happened in a stretch of time.
        #[derive(Debug, Serialize, ToSchema)]
        #[serde(rename_all = "camelCase")]
        pub(in crate::rest) struct Figures { $($(#[$doc])* $name: u64,)* }

        /// What the columns of a table of them are called.
        const FIGURES: &str = concat!($(",", stringify!($name)),*);

        impl Figures {
            fn cells(&self, lines: &mut String) {
                for figure in [$(self.$name),*] {
                    write!(lines, ",{figure}").expect("writing to a string succeeds");
                }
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
    /// Responses begun.
    requests,
    /// Of these, by where the bytes were: in memory, in the region's Redis.
    memory_hits,
    redis_hits,
    /// Those whose bytes came from another node or an origin.
    misses,
    redirects,
    client_errors,
    server_errors,
    /// Sent to viewers.
    bytes,
    /// Fetched from origins.
    origin_bytes,
    /// From request to response head, in microseconds: half of the requests took no longer.
    p50_us,
    p95_us,
    p99_us,
    uploads,
    upload_bytes,
    /// Calls to the control plane.
    api_calls,
    /// Distinct client networks, roughly; 0 where that is not known.
    viewers,
}

/// What viewers took.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Traffic {
    total: Figures,
    /// Of as long a time just before.
    before: Figures,
    points: Vec<TrafficPoint>,
    /// Between two points, in seconds.
    step_s: u64,
    /// Up to when all edges that live have told.
    #[schema(format = DateTime)]
    complete_until: Option<String>,
}

/// A stretch of time.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct TrafficPoint {
    /// When it begins.
    #[schema(format = DateTime)]
    at: Option<String>,
    figures: Figures,
    #[serde(skip)]
    at_ms: u64,
}

/// One of those that were asked for most.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct Top {
    /// Such as an id, "vault/path", a vault, a host, "DE", "404".
    name: String,
    requests: u64,
    /// 0 if requests alone are known.
    bytes: u64,
    /// Of a content: a file that has it, as "vault/path".
    file: Option<String>,
}

/// What each vault took in a month.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct MonthlyUsage {
    #[schema(example = "2026-12")]
    pub(in crate::rest) month: String,
    usages: Vec<Usage>,
    /// Up to when all edges that live have told: what is later may still come.
    #[schema(format = DateTime)]
    complete_until: Option<String>,
}

/// What a vault took.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Usage {
    owner: String,
    vault: String,
    requests: u64,
    bytes: u64,
    uploads: u64,
    upload_bytes: u64,
    /// What storing cost, in FROST (10⁻⁹ WAL).
    cost_frost: u64,
    /// The part of `costFrost` that is an estimate. Omitted if 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    estimated_cost_frost: Option<u64>,
    /// Of all versions, at the end of the month or now.
    stored_bytes: u64,
}

/// A day in a few words.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct DailyReport {
    #[schema(example = "2026-12-21")]
    pub(in crate::rest) day: String,
    pub(in crate::rest) total: Figures,
    /// Of the day before.
    pub(in crate::rest) before: Figures,
    /// What was asked for most.
    pub(in crate::rest) contents: Vec<Top>,
    pub(in crate::rest) vaults: Vec<Top>,
}

/// What edges did in a second.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct LiveTraffic {
    #[schema(format = DateTime)]
    at: Option<String>,
    total: Figures,
    nodes: Vec<LiveNode>,
}

/// What one of them did, and how its machine is.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct LiveNode {
    node: String,
    region: String,
    figures: Figures,
    load: NodeLoad,
}

/// How a machine is.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct NodeLoad {
    /// Thousandths of all its cores, by the edge.
    cpu: u32,
    /// Resident, and what there is for it.
    memory_bytes: u64,
    memory_limit_bytes: u64,
    /// Of the file system with its state.
    disk_bytes: u64,
    disk_free_bytes: u64,
    /// Held in the cache, and what it may hold.
    cache_bytes: u64,
    cache_limit_bytes: u64,
    connections: u64,
    /// Since the edge started, in seconds.
    uptime_s: u64,
}

impl Traffic {
    /// The figures without the points.
    pub(in crate::rest) fn into_totals(self) -> (Figures, Figures) {
        (self.total, self.before)
    }

    /// A line for each point.
    pub(in crate::rest) fn table(&self) -> String {
        let mut lines = format!("at{FIGURES}\r\n");
        for point in &self.points {
            // As spreadsheets know times, in UTC.
            let at =
                i64::try_from(point.at_ms).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
            let at = at.map(|at| at.strftime("%Y-%m-%d %H:%M:%S").to_string());
            lines.push_str(&at.unwrap_or_default());
            point.figures.cells(&mut lines);
            lines.push_str("\r\n");
        }
        lines
    }
}

impl Top {
    /// A line for each.
    pub(in crate::rest) fn table(tops: &[Self]) -> String {
        let mut lines = "name,requests,bytes,file\r\n".to_owned();
        for Self { name, requests, bytes, file } in tops {
            field(&mut lines, name);
            write!(lines, ",{requests},{bytes},").expect("writing to a string succeeds");
            field(&mut lines, file.as_deref().unwrap_or_default());
            lines.push_str("\r\n");
        }
        lines
    }
}

impl MonthlyUsage {
    /// A line for each vault.
    pub(in crate::rest) fn table(&self) -> String {
        let mut lines =
            "month,owner,vault,requests,bytes,uploads,upload_bytes,cost_frost,stored_bytes\r\n"
                .to_owned();
        for usage in &self.usages {
            write!(lines, "{},", self.month).expect("writing to a string succeeds");
            field(&mut lines, &usage.owner);
            lines.push(',');
            field(&mut lines, &usage.vault);
            for figure in [
                usage.requests,
                usage.bytes,
                usage.uploads,
                usage.upload_bytes,
                usage.cost_frost,
                usage.stored_bytes,
            ] {
                write!(lines, ",{figure}").expect("writing to a string succeeds");
            }
            lines.push_str("\r\n");
        }
        lines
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

impl From<admin::Top> for Top {
    fn from(admin::Top { name, requests, bytes, file }: admin::Top) -> Self {
        Self { name, requests, bytes, file: some(file) }
    }
}

impl From<admin::GetUsageResponse> for MonthlyUsage {
    fn from(told: admin::GetUsageResponse) -> Self {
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
            month: told.month,
            usages: told.usages.into_iter().map(usage).collect(),
            complete_until: time(told.complete_until_ms),
        }
    }
}

impl From<admin::WatchTrafficResponse> for LiveTraffic {
    fn from(told: admin::WatchTrafficResponse) -> Self {
        Self {
            at: time(told.at_ms),
            total: told.total.unwrap_or_default().into(),
            nodes: told.nodes.into_iter().map(LiveNode::from).collect(),
        }
    }
}

impl From<admin::LiveNode> for LiveNode {
    fn from(told: admin::LiveNode) -> Self {
        Self {
            node: told.node,
            region: told.region,
            figures: told.figures.unwrap_or_default().into(),
            load: told.load.unwrap_or_default().into(),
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
