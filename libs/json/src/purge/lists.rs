//! What is pinned, withheld or preloaded, and hooks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time, word};

/// A pinned blob, which is kept cached in every region.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pin {
    pub id: String,
    note: Option<String>,
    by: String,
    #[schema(format = DateTime)]
    pinned_at: Option<String>,
    standing: Option<Standing>,
}

/// The status of a pin.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Standing {
    /// State of the pin across all nodes:
    ///
    /// - `requested`: no node has reported on the pin yet.
    /// - `filling`: nodes are fetching the blob.
    /// - `held`: every assigned node has the blob cached.
    /// - `degraded`: a node has lost its copy of the blob, or cannot fetch the blob.
    /// - `over_budget`: the blob does not fit in a node's memory reserved for pins.
    #[schema(example = "held")]
    state: String,
    /// Number of nodes that have the pinned blob cached, out of the nodes assigned to cache it.
    held: u32,
    /// Number of nodes that should cache the blob: two per region, or one in a single-node region.
    expected: u32,
    /// Number of nodes that do not have enough memory for the blob.
    over_budget: u32,
    /// Number of nodes that failed to fetch the blob.
    failed: u32,
    /// Reason why the pinned blob is not cached, as reported by one of the affected nodes.
    reason: Option<String>,
}

/// A blocked content ID.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Block {
    /// ID of the blocked content. For IPFS content, this field is an internal ID, so use `cid` to identify the content.
    id: String,
    /// IPFS content identifier (CID) of the blocked content, if the content is from IPFS.
    #[schema(example = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq")]
    cid: Option<String>,
    reason: Option<String>,
    by: String,
    #[schema(format = DateTime)]
    blocked_at: Option<String>,
}

/// Options for a new pin.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct NewPin {
    /// Note to show in the list of pins.
    #[schema(example = "home page image")]
    pub note: String,
}

/// Options for a new block.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct NewBlock {
    /// Reason to show in the list of blocked content.
    #[schema(example = "court order 2026/117")]
    pub reason: String,
}

/// Blobs to load into the cache before viewers request them.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewPreload {
    /// Walrus IDs of the content to preload, up to 10,000.
    #[schema(example = json!(["AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc"]))]
    pub ids: Vec<String>,
    /// Regions to preload the blobs in. Default: all regions.
    #[serde(default)]
    #[schema(example = json!(["eu-west"]))]
    pub regions: Vec<String>,
}

/// The progress of a preload.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Preload {
    #[schema(example = "pre_01jd8m5x2q9v7k3w4r6t8y0z1a")]
    id: String,
    #[schema(format = DateTime)]
    begun_at: Option<String>,
    regions: Vec<PreloadedRegion>,
    /// Whether the preload has finished in every region, even if some blobs failed to load.
    settled: bool,
    /// Up to 100 of the blobs that failed to load.
    failures: Vec<PreloadFailure>,
}

/// The progress of a preload in one region.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct PreloadedRegion {
    region: String,
    wanted: u32,
    done: u32,
    failed: u32,
    bytes: u64,
}

/// A blob that could not be preloaded.
#[derive(Debug, Serialize, ToSchema)]
struct PreloadFailure {
    id: String,
    region: String,
    reason: String,
}

/// A purge hook: a URL that lets another system purge content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Hook {
    id: String,
    #[schema(example = "deploy")]
    name: String,
    /// Whether the hook can purge all cached content.
    all: bool,
    /// Whether the hook can purge pinned content.
    force: bool,
    #[schema(format = DateTime)]
    created_at: Option<String>,
    created_by: String,
    #[schema(format = DateTime)]
    used_at: Option<String>,
    /// IP ranges that are allowed to call the hook, copied from the API key that created the hook. Empty for any
    /// address.
    networks: Vec<String>,
    /// Rate limit in requests per minute, inherited from the API key that created the hook. Null for the default.
    per_minute: Option<u32>,
    /// Time when the hook expires, which is when the API key that created the hook expires. Null for no expiry.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
}

/// Settings for a new purge hook.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewHook {
    #[schema(example = "deploy")]
    pub name: String,
    /// Whether the hook can purge all cached content.
    #[serde(default)]
    pub all: bool,
    /// Whether the hook can purge pinned content.
    #[serde(default)]
    pub force: bool,
}

/// A new purge hook. Save the hook's URL path and signing secret, because they cannot be retrieved later.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MadeHook {
    pub hook: Option<Hook>,
    /// URL path of the hook, which accepts purge requests by POST.
    pub path: String,
    /// Secret for signing purge requests.
    #[schema(example = "whsec_…")]
    pub secret: String,
}

impl From<admin::PinnedId> for Pin {
    fn from(pin: admin::PinnedId) -> Self {
        Self {
            id: pin.id,
            note: some(pin.note),
            by: pin.by,
            pinned_at: time(pin.pinned_at_ms),
            standing: pin.standing.map(Standing::from),
        }
    }
}

impl From<admin::PinStanding> for Standing {
    fn from(standing: admin::PinStanding) -> Self {
        Self {
            state: word(standing.state().as_str_name(), "PIN_STATE_"),
            held: standing.held,
            expected: standing.expected,
            over_budget: standing.over_budget,
            failed: standing.failed,
            reason: some(standing.reason),
        }
    }
}

impl From<admin::BlockedId> for Block {
    fn from(block: admin::BlockedId) -> Self {
        Self {
            id: block.id,
            cid: some(block.cid),
            reason: some(block.reason),
            by: block.by,
            blocked_at: time(block.blocked_at_ms),
        }
    }
}

impl From<admin::PreloadJob> for Preload {
    fn from(job: admin::PreloadJob) -> Self {
        let region = |it: admin::PreloadedRegion| PreloadedRegion {
            region: it.region,
            wanted: it.wanted,
            done: it.done,
            failed: it.failed,
            bytes: it.bytes,
        };
        let failure = |it: admin::PreloadFailure| PreloadFailure {
            id: it.id,
            region: it.region,
            reason: it.reason,
        };
        Self {
            id: job.id,
            begun_at: time(job.begun_at_ms),
            regions: job.regions.into_iter().map(region).collect(),
            settled: job.settled,
            failures: job.failures.into_iter().map(failure).collect(),
        }
    }
}

impl From<admin::Hook> for Hook {
    fn from(hook: admin::Hook) -> Self {
        Self {
            id: hook.id,
            name: hook.name,
            all: hook.all,
            force: hook.force,
            created_at: time(hook.created_at_ms),
            created_by: hook.created_by,
            used_at: time(hook.used_at_ms),
            networks: hook.networks,
            per_minute: Some(hook.per_minute).filter(|count| *count > 0),
            expires_at: time(hook.expires_at_ms),
        }
    }
}
