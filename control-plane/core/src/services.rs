//! Shared state for request handlers. Start-up builds it, and `table.rs` passes each operation the parts that it needs.

#[macro_use]
pub mod dispatch;
pub mod table;

use std::sync::Arc;

use wcdn_config::{Analytics, Limits, Storing};
use wcdn_gossip::frame::IssuerKey;

use crate::{
    alerts::Alerting,
    analytics::LiveTrafficStats,
    auth::AccessControl,
    committee::CommitteeTracker,
    doctor::Doctor,
    domains::DomainManager,
    files::ops::FileView,
    fleet::{Nodes, healing::Cordons, regions::RegionDrains},
    imports::Importer,
    jobs::Jobs,
    lifecycle::Lifecycle,
    limits::windows::WindowBudget,
    metrics::Metrics,
    ops::streams::StreamFactory,
    origins::Monitor,
    pending::PendingReads,
    publishing::{Publishing, TuskyEndpoints},
    purge::{block_matching::BlockMatcher, ops::urls::UrlContext},
    records::Records,
    renewal::RenewalPlanner,
    s3::api::S3Api,
    sign_in::SignIn,
    sites::SiteHosting,
    status::StatusSources,
    uploads::UploadPipeline,
    walrus_sites::WalrusSites,
    webhooks::WebhookSender,
};

/// All components that request handlers use.
#[derive(Debug)]
pub struct Services {
    /// Random ID of this control plane process.
    pub instance: u64,
    /// The public key that verifies its events.
    pub issuer: IssuerKey,
    pub limits: Limits,
    pub metrics: Arc<Metrics>,
    pub lifecycle: Lifecycle,
    /// The runner of background work.
    pub jobs: Jobs,
    pub records: Records,
    /// The same records, with the database connections for edges' lookups.
    pub edge_records: Records,
    pub access: Arc<AccessControl>,
    pub sign_in: SignIn,
    pub nodes: Arc<Nodes>,
    /// Origin health monitor.
    pub health: Monitor,
    /// Nodes that are taken out of traffic.
    pub cordons: Cordons,
    /// Regions that are taken out of DNS.
    pub region_drains: RegionDrains,
    /// Alert evaluation and notification.
    pub alerting: Alerting,
    /// Committees of Walrus storage nodes.
    pub committees: CommitteeTracker,
    pub planner: RenewalPlanner,
    pub doctor: Doctor,
    pub status_sources: StatusSources,
    pub streams: StreamFactory,
    /// Renders files for API responses.
    pub file_view: Arc<FileView>,
    pub intake: UploadPipeline,
    pub publishing: Publishing,
    pub pending_reads: PendingReads,
    pub receive_windows: WindowBudget,
    pub s3: S3Api,
    pub sites: SiteHosting,
    pub domains: DomainManager,
    pub walrus_sites: WalrusSites,
    /// Resolves URLs to content.
    pub urls: UrlContext,
    /// Extends blocks to uploads without a blob ID.
    pub block_matcher: BlockMatcher,
    pub importer: Importer,
    /// Webhook delivery and outbound HTTP.
    pub webhook_sender: WebhookSender,
    /// Tusky endpoints that vaults can use instead of Walrus publishers.
    pub tusky: TuskyEndpoints,
    /// Live traffic metrics from the edges.
    pub live_traffic: LiveTrafficStats,
    /// Retention settings for analytics.
    pub retention: Analytics,
    /// Settings of Walrus storage, for budgets.
    pub storing: Storing,
}
