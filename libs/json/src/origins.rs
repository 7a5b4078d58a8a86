//! JSON types for the origin pool and origin health.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};

use crate::{some, time, word};

/// The origin pool: the list of servers that all edges fetch content from.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pool {
    /// Revision number of the origin pool, also used as its ETag. The revision number increases with each update.
    /// Revision 0 means that the origins come from the configuration file.
    pub revision: u64,
    origins: Vec<Origin>,
    publishers: Vec<Origin>,
}

/// A list of origins that replaces the current list on all edges.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(example = json!({"origins": [{"name": "aggregator-1", "url": "https://aggregator.example"}]}))]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewPool {
    origins: Vec<Origin>,
    #[serde(default)]
    publishers: Vec<Origin>,
}

/// An origin: a server that reads from Walrus (an aggregator) or writes to Walrus (a publisher).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Origin {
    #[schema(example = "aggregator-1")]
    name: String,
    #[schema(example = "https://aggregator.example")]
    url: String,
    /// Whether edges accept a "not found" response from this origin without confirming it with a second origin.
    #[serde(default)]
    trusted: bool,
    /// Load-balancing weight of the origin, relative to other origins of similar speed. A weight of 0 selects the
    /// default weight, 100.
    #[serde(default)]
    weight: u32,
    /// Whether the origin is ejected (taken out of rotation). Edges use an ejected origin only as a last resort, when
    /// no other origin can serve a request.
    #[serde(default)]
    ejected: bool,
    /// Reason why the origin was taken out of rotation (ejected).
    #[serde(default, skip_serializing_if = "String::is_empty")]
    reason: String,
    /// Whether the origin was taken out of rotation automatically, rather than by an operator. If WCDN itself took the
    /// origin out of rotation, WCDN puts the origin back when it recovers.
    #[serde(default)]
    automatic: bool,
    /// Organization that runs the origin, if the origin was added from a list of public Walrus servers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    operator: String,
    /// API version to use if the origin is the Tusky storage service: "tusky-v1" or "tusky-v2".
    #[serde(default, skip_serializing_if = "String::is_empty")]
    dialect: String,
    /// URL for downloading files from the Tusky storage service, if different from `url`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    cdn: String,
}

/// The result of replacing the origin pool.
#[derive(Debug, Serialize, ToSchema)]
pub struct SetPool {
    pub change: crate::purge::Change,
    pub pool: Pool,
}

/// The health of origins and publishers.
#[derive(Debug, Serialize, ToSchema)]
pub struct OriginsHealth {
    /// Revision of the origin pool.
    revision: u64,
    items: Vec<OriginHealth>,
}

/// The health of one origin.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct OriginHealth {
    /// Origin type: "aggregator" or "publisher".
    #[schema(example = "aggregator")]
    kind: String,
    name: String,
    url: String,
    /// Health state of the origin:
    ///
    /// - `healthy`: the origin is responding normally.
    /// - `degraded`: the origin is slow, fails intermittently, or fails in some regions.
    /// - `unhealthy`: the origin is failing.
    /// - `ejected`: the origin is out of rotation, and is only used as a last resort.
    #[schema(example = "healthy")]
    state: String,
    reason: Option<String>,
    #[schema(format = DateTime)]
    since: Option<String>,
    /// Health score from 0 to 100.
    score: u32,
    #[schema(format = DateTime)]
    probed_at: Option<String>,
    /// Median response time of the origin in recent health checks, in microseconds. Health checks that got no response
    /// are not counted.
    p50_us: Option<u64>,
    success_percent: u32,
    #[schema(format = DateTime)]
    lied_at: Option<String>,
    probes: Vec<Probe>,
    /// Health check results for the last 24 hours in 15-minute intervals, oldest first.
    strip: Vec<Cell>,
    regions: Vec<RegionTraffic>,
    changes: Vec<StateChange>,
}

/// The result of one health probe of an origin.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Probe {
    #[schema(format = DateTime)]
    at: Option<String>,
    /// Type of health check:
    ///
    /// - `absent`: checks that the origin returns "not found" for a nonexistent blob.
    /// - `read`: checks that the origin returns the first byte of an existing blob.
    /// - `verify`: downloads a whole blob and verifies the content against the blob ID.
    /// - `alive`: checks only that the origin responds.
    asked: String,
    /// Probe result: "ok", or the type of failure.
    result: String,
    reason: Option<String>,
    took_us: u64,
}

/// An origin's health check results for one 15-minute interval.
#[derive(Debug, Serialize, ToSchema)]
pub struct Cell {
    #[schema(format = DateTime)]
    pub from: Option<String>,
    pub good: u32,
    pub bad: u32,
}

/// An origin's health as reported by the edges of one region.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct RegionTraffic {
    region: String,
    requests: u64,
    /// Number of requests to the origin that failed.
    failures: u64,
    /// Number of responses from the origin whose content did not match the requested ID.
    lies: u64,
    bytes: u64,
    head_p50_ms: u64,
    head_p95_ms: u64,
}

/// A change in an origin's health state.
#[derive(Debug, Serialize, ToSchema)]
struct StateChange {
    #[schema(format = DateTime)]
    at: Option<String>,
    from: String,
    to: String,
    reason: Option<String>,
}

/// The origins to probe.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ProbeRequest {
    /// Names of the origins to probe. Default: all origins.
    #[schema(example = json!(["aggregator-1"]))]
    pub names: Vec<String>,
}

/// The results of probing origins.
#[derive(Debug, Serialize, ToSchema)]
pub struct Probed {
    pub items: Vec<NamedProbe>,
}

/// The result of probing one origin.
#[derive(Debug, Serialize, ToSchema)]
pub struct NamedProbe {
    kind: String,
    name: String,
    probe: Option<Probe>,
}

/// Options for updating the origins from a list of public Walrus servers.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RefreshRequest {
    /// URL from which the control plane downloads the list of public Walrus servers and their operators.
    #[schema(example = "https://docs.wal.app/operators.json")]
    pub url: String,
    /// Preview how the list of origins would change, without updating it.
    #[serde(default)]
    #[schema(example = true)]
    pub dry_run: bool,
    /// Update the pool even if more than half of its origins would be removed.
    #[serde(default)]
    pub force: bool,
}

/// The result of updating the origins from a list of public Walrus servers.
#[derive(Debug, Serialize, ToSchema)]
pub struct Refreshed {
    change: Option<crate::purge::Change>,
    pool: Pool,
    added: Vec<String>,
    removed: Vec<String>,
    altered: Vec<String>,
    skipped: u32,
}

impl From<edge::OriginPool> for Pool {
    fn from(pool: edge::OriginPool) -> Self {
        Self {
            revision: pool.revision,
            origins: pool.origins.into_iter().map(Origin::from).collect(),
            publishers: pool.publishers.into_iter().map(Origin::from).collect(),
        }
    }
}

/// The revision is not known until it replaces another.
impl From<NewPool> for edge::OriginPool {
    fn from(pool: NewPool) -> Self {
        Self {
            revision: 0,
            origins: pool.origins.into_iter().map(edge::Origin::from).collect(),
            publishers: pool.publishers.into_iter().map(edge::Origin::from).collect(),
        }
    }
}

impl From<edge::Origin> for Origin {
    fn from(origin: edge::Origin) -> Self {
        Self {
            name: origin.name,
            url: origin.url,
            trusted: origin.trusted,
            weight: origin.weight,
            ejected: origin.ejected,
            reason: origin.reason,
            automatic: origin.automatic,
            operator: origin.operator,
            dialect: origin.dialect,
            cdn: origin.cdn,
        }
    }
}

impl From<Origin> for edge::Origin {
    fn from(origin: Origin) -> Self {
        Self {
            name: origin.name,
            url: origin.url,
            trusted: origin.trusted,
            weight: origin.weight,
            ejected: origin.ejected,
            reason: origin.reason,
            automatic: origin.automatic,
            operator: origin.operator,
            dialect: origin.dialect,
            cdn: origin.cdn,
        }
    }
}

impl From<admin::GetOriginHealthResponse> for OriginsHealth {
    fn from(response: admin::GetOriginHealthResponse) -> Self {
        let items = response.origins.into_iter().map(OriginHealth::from).collect();
        Self { revision: response.revision, items }
    }
}

impl From<admin::OriginHealth> for OriginHealth {
    fn from(response: admin::OriginHealth) -> Self {
        let cell = |cell: admin::HealthCell| Cell {
            from: time(cell.from_ms),
            good: cell.good,
            bad: cell.bad,
        };
        let (kind, state) = (kind(response.kind()), state(response.state()));
        let origin = response.origin.unwrap_or_default();
        Self {
            kind,
            name: origin.name,
            url: origin.url,
            state,
            reason: some(response.reason),
            since: time(response.since_ms),
            score: response.score,
            probed_at: time(response.probed_at_ms),
            p50_us: Some(response.p50_us).filter(|us| *us > 0),
            success_percent: response.success_percent,
            lied_at: time(response.lied_at_ms),
            probes: response.probes.into_iter().map(Probe::from).collect(),
            strip: response.strip.into_iter().map(cell).collect(),
            regions: response.regions.into_iter().map(RegionTraffic::from).collect(),
            changes: response.changes.into_iter().map(StateChange::from).collect(),
        }
    }
}

impl From<admin::OriginProbe> for Probe {
    fn from(probe: admin::OriginProbe) -> Self {
        Self {
            at: time(probe.at_ms),
            asked: probe.asked,
            result: probe.result,
            reason: some(probe.reason),
            took_us: probe.took_us,
        }
    }
}

impl From<admin::RegionTraffic> for RegionTraffic {
    fn from(response: admin::RegionTraffic) -> Self {
        let traffic = response.traffic.unwrap_or_default();
        let failures = [
            traffic.unreachable,
            traffic.timed_out,
            traffic.refused,
            traffic.throttled,
            traffic.broken,
            traffic.slow,
            traffic.lies,
        ];
        Self {
            region: response.region,
            requests: traffic.requests,
            failures: failures.iter().sum(),
            lies: traffic.lies,
            bytes: traffic.bytes,
            head_p50_ms: response.head_p50_ms,
            head_p95_ms: response.head_p95_ms,
        }
    }
}

impl From<admin::OriginChange> for StateChange {
    fn from(change: admin::OriginChange) -> Self {
        Self {
            at: time(change.at_ms),
            from: state(change.from()),
            to: state(change.to()),
            reason: some(change.reason),
        }
    }
}

impl From<admin::ProbeOriginsResponse> for NamedProbe {
    fn from(response: admin::ProbeOriginsResponse) -> Self {
        let kind = kind(response.kind());
        Self { kind, name: response.name, probe: response.probe.map(Probe::from) }
    }
}

impl From<admin::RefreshOriginsResponse> for Refreshed {
    fn from(response: admin::RefreshOriginsResponse) -> Self {
        Self {
            change: response.change.map(crate::purge::Change::from),
            pool: response.pool.unwrap_or_default().into(),
            added: response.added,
            removed: response.removed,
            altered: response.altered,
            skipped: response.skipped,
        }
    }
}

fn kind(kind: admin::OriginKind) -> String {
    word(kind.as_str_name(), "ORIGIN_KIND_")
}

fn state(state: admin::OriginState) -> String {
    word(state.as_str_name(), "ORIGIN_STATE_")
}
