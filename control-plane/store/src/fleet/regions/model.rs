//! Drains, which take regions out of DNS.

use std::collections::BTreeMap;

use wcdn_proto::Region;

/// The state of every region that has ever been drained or resumed.
pub type DrainStates = BTreeMap<Region, DrainState>;

/// The result of a region's latest drain or resume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrainState {
    /// Increases with each change, so that edges can ignore a lagging control plane.
    pub revision: u64,
    /// `None` if the region has been resumed.
    pub drain: Option<Drain>,
}

/// A drain that is in effect.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Drain {
    pub reason: String,
    /// The name of the API key that started the drain.
    pub created_by: String,
    /// Unix time in milliseconds.
    pub since_ms: u64,
}

/// The condition for starting a drain.
#[derive(Debug, Clone, Copy)]
pub enum DrainGuard<'a> {
    /// At least one of these regions must stay undrained.
    KeepOneOf(&'a [Region]),
    Forced,
}

/// The result of a request to drain a region.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DrainOutcome {
    Drained,
    /// The [`DrainGuard`] rejected the drain.
    LastServingRegion,
}
