//! What the control plane of tests knows.

use std::collections::BTreeMap;

use tonic::Status;
use wcdn_proto::{
    ContentId,
    pb::{
        admin::v1::{
            ApiKey, BlockedId, KeySettings, Node, NodeHolding, OriginHealth, PinnedId, PreloadJob,
            ProbeOriginsResponse, RefreshOriginsResponse, Vault, WalrusSite, WatchPinsResponse,
        },
        edge::v1::OriginPool,
    },
};

use super::{files::Shelf, members::Safe};

/// What it knows, and what was asked of it.
#[derive(Debug, Default)]
pub(crate) struct State {
    /// Each request that changes something, as it was read.
    pub(crate) asked: Vec<String>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) blocks: Vec<BlockedId>,
    /// What lists withheld, and why.
    pub(crate) withheld: BTreeMap<ContentId, String>,
    pub(crate) pool: OriginPool,
    pub(crate) holdings: Vec<NodeHolding>,
    pub(crate) pins: Vec<PinnedId>,
    /// What is told of pins that are watched, one after the other; then the stream ends.
    pub(crate) pin_updates: Vec<WatchPinsResponse>,
    /// The same of a preload.
    pub(crate) told_of_preload: Vec<PreloadJob>,
    /// How many streams are still to break off after their first message.
    pub(crate) breaks: usize,
    /// How many changes are still to be made without anybody being told.
    pub(crate) losses: usize,
    /// Whether streams of events do not end.
    pub(crate) hangs: bool,
    /// What it answers instead of everything.
    pub(crate) refusal: Option<Status>,
    /// Number of calls so far.
    pub(crate) calls: usize,
    /// Whether the rate limit rejects every second call.
    pub(crate) is_throttling: bool,
    /// How often somebody else changes the origins, or a file, when they were read.
    pub(crate) rivals: usize,
    pub(crate) health: Vec<OriginHealth>,
    pub(crate) probes: Vec<ProbeOriginsResponse>,
    /// What a refresh answers.
    pub(crate) refreshed: RefreshOriginsResponse,
    /// Whether requests for signed URLs succeed.
    pub(crate) signs_urls: bool,
    pub(crate) vaults: Vec<Vault>,
    /// The Walrus Sites, or `None` if the feature is disabled.
    pub(crate) walrus_sites: Option<Vec<WalrusSite>>,
    pub(crate) keys: Vec<ApiKey>,
    /// The settings of the key that calls.
    pub(crate) caller: Option<KeySettings>,
    pub(crate) shelf: Shelf,
    pub(crate) safe: Safe,
}
