//! JSON types for pins.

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
pub struct Standing {
    /// State of the pin across all edges:
    ///
    /// - `requested`: no edge has reported on the pin yet.
    /// - `filling`: edges are fetching the blob.
    /// - `held`: every assigned edge has the blob cached.
    /// - `degraded`: an edge has lost its copy of the blob, or cannot fetch the blob.
    /// - `over_budget`: the blob does not fit in an edge's memory reserved for pins.
    #[schema(example = "held")]
    pub state: String,
    /// Number of edges that have the pinned blob cached, out of the edges assigned to cache it.
    pub held: u32,
    /// Number of edges that should cache the blob: two per region, or one in a single-edge region.
    pub expected: u32,
    /// Number of edges that do not have enough memory for the blob.
    pub over_budget: u32,
    /// Number of edges that failed to fetch the blob.
    pub failed: u32,
    /// Reason why the pinned blob is not cached, as reported by one of the affected edges.
    pub reason: Option<String>,
}

/// Options for a new pin.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct NewPin {
    /// Note to show in the list of pins.
    #[schema(example = "home page image")]
    pub note: String,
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
