//! Shared state for request handlers. Start-up builds it, and the API layers pass each call the parts that it needs.

use std::sync::Arc;

use wcdn_gossip::frame::IssuerKey;

use crate::{
    alerting::Alerting,
    analytics::LiveTrafficStats,
    auth::Access,
    calls::{files::FileView, streams::Streams},
    committee::Committees,
    config::{Analytics, Limits},
    doctor::Doctor,
    healing::Cordons,
    health::Monitor,
    importing::Importer,
    intake::Intake,
    lifecycle::Lifecycle,
    metrics::Metrics,
    nodes::Nodes,
    records::Records,
    sending::WebhookSender,
    storing::TuskyEndpoints,
};

/// All components that request handlers use.
#[derive(Debug)]
pub(crate) struct Services {
    /// Random ID of this control plane process.
    pub(crate) instance: u64,
    /// The public key that verifies its events.
    pub(crate) issuer: IssuerKey,
    pub(crate) limits: Limits,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) records: Records,
    pub(crate) access: Arc<Access>,
    pub(crate) nodes: Arc<Nodes>,
    /// Origin health monitor.
    pub(crate) health: Monitor,
    /// Nodes that are taken out of traffic.
    pub(crate) cordons: Cordons,
    /// Alert evaluation and notification.
    pub(crate) alerting: Alerting,
    /// Committees of Walrus storage nodes.
    pub(crate) committees: Committees,
    pub(crate) doctor: Doctor,
    pub(crate) streams: Streams,
    /// Renders files for API responses.
    pub(crate) file_view: Arc<FileView>,
    pub(crate) intake: Intake,
    pub(crate) importer: Importer,
    /// Webhook delivery and outbound HTTP.
    pub(crate) webhook_sender: WebhookSender,
    /// Tusky endpoints that vaults can use instead of Walrus publishers.
    pub(crate) tusky: TuskyEndpoints,
    /// Live traffic metrics from the edges.
    pub(crate) live_traffic: LiveTrafficStats,
    /// Retention settings for analytics.
    pub(crate) retention: Analytics,
}
