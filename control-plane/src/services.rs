//! What calls are answered with: known to the surfaces, which give each call its part, and to the start.

use std::sync::Arc;

use wcdn_gossip::frame::IssuerKey;

use crate::{
    alerting::Alerting,
    analytics::Live,
    auth::Access,
    calls::{files::View, streams::Streams},
    committee::Committees,
    config::{Analytics, Limits},
    doctor::Doctor,
    healing::Cordons,
    health::Monitor,
    importing::Importing,
    intake::Intake,
    lifecycle::Lifecycle,
    metrics::Metrics,
    nodes::Nodes,
    records::Records,
    sending::Sending,
    storing::TuskyEndpoints,
};

/// Everything that some call needs.
#[derive(Debug)]
pub(crate) struct Services {
    /// Of this start of the control plane, at random.
    pub(crate) instance: u64,
    /// The public key that verifies its events.
    pub(crate) issuer: IssuerKey,
    pub(crate) limits: Limits,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) records: Records,
    pub(crate) access: Arc<Access>,
    pub(crate) nodes: Arc<Nodes>,
    /// Of origins.
    pub(crate) health: Monitor,
    /// Nodes that take no viewers.
    pub(crate) cordons: Cordons,
    /// Who is told when something is wrong.
    pub(crate) alerting: Alerting,
    /// Who stores blobs.
    pub(crate) committees: Committees,
    pub(crate) doctor: Doctor,
    pub(crate) streams: Streams,
    /// How files are shown.
    pub(crate) view: Arc<View>,
    pub(crate) intake: Intake,
    pub(crate) importing: Importing,
    /// What posts to others.
    pub(crate) sending: Sending,
    /// Where vaults may store, beside publishers of Walrus.
    pub(crate) tusky: TuskyEndpoints,
    /// What edges do just now.
    pub(crate) live: Live,
    /// How long figures are kept.
    pub(crate) keeps: Analytics,
}
