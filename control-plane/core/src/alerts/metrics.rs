//! The catalog of metrics that alert rules can watch.

use wcdn_proto::pb::admin::v1 as admin;

/// The dimension by which a metric is grouped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum GroupBy {
    /// Ungrouped: one value for the whole network.
    Ungrouped,
    Region,
    Node,
    Origin,
    Channel,
    Webhook,
    /// A Walrus Site, by object ID.
    Site,
    /// The site, vault or owner that has a traffic cap.
    Cap,
    /// The daily budget of the deployment or of an owner.
    Budget,
    /// WAL or SUI.
    Coin,
    ControlPlane,
    /// A background job, by name.
    Job,
    /// A custom domain, by host name.
    Domain,
}

/// The unit of a metric's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetricUnit {
    Count,
    Percent,
    Millis,
    PerSecond,
    BytesPerSecond,
    Days,
}

macro_rules! figures {
    ($($Name:ident = $name:literal, $Unit:ident [$($By:ident)*] $called:literal, $note:literal;)*) => {
        /// A metric that alert rules can watch.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum AlertMetric { $($Name,)* }

        impl AlertMetric {
            /// All metrics.
            pub const ALL: &[Self] = &[$(Self::$Name,)*];

            /// Returns the name that rules use.
            pub fn name(self) -> &'static str {
                match self { $(Self::$Name => $name,)* }
            }

            pub fn unit(self) -> MetricUnit {
                match self { $(Self::$Name => MetricUnit::$Unit,)* }
            }

            /// Returns the dimensions that the metric can be grouped by.
            pub fn by(self) -> &'static [GroupBy] {
                match self { $(Self::$Name => &[$(GroupBy::$By,)*],)* }
            }

            /// Returns the human-readable name.
            pub(crate) fn display_name(self) -> &'static str {
                match self { $(Self::$Name => $called,)* }
            }

            fn note(self) -> &'static str {
                match self { $(Self::$Name => $note,)* }
            }
        }
    };
}

figures! {
    Requests = "requests", PerSecond [Region Node] "request rate",
        "Viewer requests per second over the last minute";
    HitRate = "hit_rate", Percent [Region Node] "cache hit rate",
        "Percentage of requests served from memory, disk or Redis; needs at least 20 requests per minute";
    ErrorRate = "error_rate", Percent [Region Node] "error rate",
        "Percentage of requests that returned a 5xx status or whose transfer failed; needs at least 20 requests per minute";
    P95 = "p95", Millis [Region Node] "p95 TTFB",
        "95th percentile of time to first byte (TTFB), averaged across edges";
    P99 = "p99", Millis [Region Node] "p99 TTFB", "99th percentile of time to first byte (TTFB), averaged across edges";
    Bytes = "bytes", BytesPerSecond [Region Node] "viewer traffic", "Bytes per second sent to viewers";
    OriginBytes = "origin_bytes", BytesPerSecond [Region Node] "origin traffic",
        "Bytes per second fetched from origins";
    Connections = "connections", Count [Region Node] "open connections", "Open viewer connections";
    Cpu = "cpu", Percent [Region Node] "CPU usage", "CPU usage over all cores, averaged across edges";
    Memory = "memory", Percent [Region Node] "memory usage", "Memory usage as a percentage of the edge's limit; the highest value across edges";
    Disk = "disk", Percent [Region Node] "disk usage", "Usage of the file system that contains node.state_dir; the highest value across edges";
    CacheFull = "cache_full", Percent [Region Node] "cache usage",
        "Cache usage as a percentage of capacity; the highest value across edges. A full cache is normal";
    DiskCachesFailing = "disk_caches_failing", Count [Region Node] "failing disk caches",
        "Edges whose disk cache was failing, or locked by another process, at any time in the last minute";
    NodesLive = "nodes_live", Count [Region] "live edges", "Edges that are in sync with the event log and not cordoned";
    NodesLost = "nodes_lost", Count [Region Node] "lost edges",
        "Edges that were lost in the last hour and have not reconnected";
    NodesUnconfirmed = "nodes_unconfirmed", Count [Region Node] "out-of-sync edges",
        "Edges that are not in sync with the event log and may serve purged or blocked content";
    NodesUnrelated = "nodes_unrelated", Count [] "edges that reject the event log",
        "Edges that reject this control plane's event log, because they follow that of an unrelated database";
    ReceiptsOpen = "receipts_open", Count [] "pending receipts",
        "Changes that an edge has not applied yet, or whose receipt could not be saved";
    OriginsHealthy = "origins_healthy", Percent [] "healthy origins",
        "Percentage of aggregators in the origin pool that are neither unhealthy nor ejected";
    OriginsLost = "origins_lost", Count [Origin] "unavailable origins",
        "Aggregators in the origin pool that do not respond, excluding manually ejected ones";
    PublishersHealthy = "publishers_healthy", Percent [] "healthy publishers",
        "Percentage of publishers in the origin pool that are neither unhealthy nor ejected";
    OriginErrors = "origin_errors", Percent [Region Origin] "origin error rate",
        "Percentage of recent requests from edges to origins that failed; needs at least 20 requests";
    PinsDegraded = "pins_degraded", Count [] "degraded pins",
        "Pinned blobs that are missing from an edge that should cache them, or that exceed its capacity for pins";
    UploadsWaiting = "uploads_waiting", Count [] "pending uploads", "Uploads waiting to be stored on Walrus";
    UploadsFailed = "uploads_failed", Count [] "failed uploads", "Uploads that failed permanently in the last 24 hours";
    UploadsRetained = "uploads_retained", Count [] "failed uploads in the spool",
        "Failed uploads that use spool space until they are retried or deleted";
    UploadsBlocked = "uploads_blocked", Count [] "blocked uploads",
        "Pending uploads that cannot be stored until an operator fixes their error";
    UploadsRejected = "uploads_rejected", Count [] "rejected uploads",
        "Whether an upload was rejected in the last 10 minutes, because the spool, its disk or a tenant's share of it was full";
    UploadsOverdue = "uploads_overdue", Count [] "overdue uploads",
        "Uploads that are not on Walrus an hour after their batch delay";
    FilesExpiring = "files_expiring", Count [] "files expiring soon",
        "Files that expire within 14 days, in vaults without automatic renewal";
    RenewalsOverdue = "renewals_overdue", Count [] "files at risk of expiry",
        "Files that are due for renewal, and will not be renewed a week before they expire";
    RenewalsFailing = "renewals_failing", Count [] "failing renewals", "Files whose last renewal failed";
    FilesRenewingUnencrypted = "files_renewing_unencrypted", Count [] "private files that renew in plain text",
        "Private files whose plain text is renewed on Walrus, because the keys are not backed up or encryption failed";
    RenewingFilesExpired = "renewing_files_expired", Count [] "files that expired despite renewal",
        "Files that expired although their vault renews, until an operator acknowledges them";
    BudgetShortfalls = "budget_shortfalls", Count [Budget] "budgets that are too small for renewals",
        "Daily budgets that are too small for the renewals that start within 60 days";
    WalletShortfalls = "wallet_shortfalls", Count [Coin] "wallet shortfalls",
        "Coins (WAL and SUI) of which storing.wallets hold too little for the renewals that start within 60 days";
    WalletsUnknown = "wallets_unknown", Count [] "wallets with an unknown balance",
        "Wallets in storing.wallets whose balance cannot be read from the Sui full node";
    EpochStale = "epoch_stale", Count [] "stale Walrus epoch",
        "Whether the Walrus epoch has not been confirmed for a day, or is unknown although there are files to renew";
    BackupChoiceNeeded = "backup_choice_needed", Count [] "missing backup choice",
        "Whether the deployment has a publisher or a vault, but backup.destination is not set";
    BackupOverdue = "backup_overdue", Count [] "overdue backup",
        "Whether the last snapshot or catalog backup is too old for its configured interval";
    BackupFailing = "backup_failing", Count [] "failing backup",
        "Whether the last attempt to write a backup or to delete old ones failed";
    RecoveryFileNeeded = "recovery_file_needed", Count [] "missing or outdated recovery file",
        "Whether backups have a destination, but the recovery file is missing or outdated";
    MasterKeysUnavailable = "master_keys_unavailable", Count [ControlPlane] "control planes without the master key",
        "Control planes whose master key is missing or wrong";
    JobsFailing = "jobs_failing", Count [Job] "failing background jobs",
        "Background jobs that have failed repeatedly or are stuck, on any control plane";
    DomainsFailing = "domains_failing", Count [Domain] "failing custom domains",
        "Verified custom domains of sites and vaults whose DNS records or certificate need attention";
    WalrusSitesExpiring = "walrus_sites_expiring", Count [Site] "expiring Walrus Sites",
        "Walrus Sites on the allow list or with a custom domain that expire within 14 days or have expired";
    VisitedWalrusSitesExpiring = "visited_walrus_sites_expiring", Count [] "expiring Walrus Sites that viewers requested",
        "Walrus Sites that expire within 14 days, have not expired yet, and are neither on the allow list nor have a custom domain";
    BudgetSpent = "budget_spent", Percent [] "daily storage budget used",
        "Percentage of storing.max_frost_per_day spent in the last 24 hours";
    TrafficCapsNearlyReached = "traffic_caps_nearly_reached", Count [Cap] "traffic caps at 80%",
        "Sites, vaults and owners that have used at least 80% of their monthly traffic cap";
    TrafficCapsReached = "traffic_caps_reached", Count [Cap] "traffic caps reached",
        "Sites, vaults and owners that return 429 because they have reached their monthly traffic cap";
    CertificateDays = "certificate_days", Days [] "time until certificate expiry",
        "Days until this control plane's TLS certificate expires; for edges, use the Prometheus metric \
         wcdn_certificate_expires_timestamp_seconds";
    AuditRewritten = "audit_rewritten", Count [] "audit log integrity failures",
        "Whether audit log entries that the control plane saw earlier are missing or changed";
    ChannelsFailing = "channels_failing", Count [Channel] "failing alert channels",
        "Alert channels that failed to deliver a notification within an hour and have delivered none since";
    WebhooksFailing = "webhooks_failing", Count [Webhook] "failing webhooks",
        "Webhooks whose most recent delivery failed";
}

impl AlertMetric {
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|metric| metric.name() == name)
    }

    /// Returns whether hourly values from previous weeks exist, in total and per region.
    pub(crate) fn has_history(self) -> bool {
        matches!(
            self,
            Self::Requests
                | Self::HitRate
                | Self::ErrorRate
                | Self::P95
                | Self::P99
                | Self::Bytes
                | Self::OriginBytes
        )
    }

    /// Returns whether the metric guards against data loss, so that its alerts keep firing for as long as it has no data.
    pub(crate) fn guards_data(self) -> bool {
        matches!(
            self,
            Self::UploadsBlocked
                | Self::UploadsOverdue
                | Self::RenewalsOverdue
                | Self::RenewalsFailing
                | Self::FilesRenewingUnencrypted
                | Self::RenewingFilesExpired
                | Self::BudgetShortfalls
                | Self::WalletShortfalls
                | Self::EpochStale
                | Self::BackupChoiceNeeded
                | Self::BackupOverdue
                | Self::BackupFailing
                | Self::RecoveryFileNeeded
                | Self::MasterKeysUnavailable
        )
    }

    /// Returns the hysteresis margin by which a value must clear the threshold to count as healthy.
    pub(crate) fn hysteresis_margin(self, threshold: f64) -> f64 {
        if self.unit() == MetricUnit::Count { 0.0 } else { threshold.abs() * 0.05 }
    }

    /// Returns the minimum deviation of an anomaly baseline. Smaller week-to-week differences are noise.
    pub(crate) fn min_baseline_deviation(self) -> f64 {
        match self.unit() {
            MetricUnit::BytesPerSecond => 10_000.0,
            MetricUnit::Millis => 10.0,
            _ => 1.0,
        }
    }

    pub fn to_wire(self) -> admin::Figure {
        admin::Figure {
            name: self.name().to_owned(),
            unit: self.unit().as_str().to_owned(),
            by: self.by().iter().map(|by| by.as_str().to_owned()).collect(),
            note: self.note().to_owned(),
        }
    }
}

impl GroupBy {
    /// Returns the name that rules use.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ungrouped => "",
            Self::Region => "region",
            Self::Node => "node",
            Self::Origin => "origin",
            Self::Channel => "channel",
            Self::Webhook => "webhook",
            Self::Site => "site",
            Self::Cap => "cap",
            Self::Budget => "budget",
            Self::Coin => "coin",
            Self::ControlPlane => "control_plane",
            Self::Job => "job",
            Self::Domain => "domain",
        }
    }
}

impl MetricUnit {
    fn as_str(self) -> &'static str {
        match self {
            Self::Count => "",
            Self::Percent => "%",
            Self::Millis => "ms",
            Self::PerSecond => "/s",
            Self::BytesPerSecond => "bytes/s",
            Self::Days => "d",
        }
    }

    /// Formats a value with its unit.
    pub(crate) fn format_value(self, value: f64) -> String {
        const LARGE: [(f64, &str); 3] = [(1e9, "GB/s"), (1e6, "MB/s"), (1e3, "kB/s")];
        match self {
            Self::Count => format_number(value),
            Self::Percent => format!("{}%", format_number(value)),
            Self::Millis => format!("{} ms", format_number(value)),
            Self::PerSecond => format!("{}/s", format_number(value)),
            Self::Days => format!("{} days", format_number(value)),
            Self::BytesPerSecond => {
                let large = LARGE.into_iter().find(|(size, _)| value >= *size);
                let (size, unit) = large.unwrap_or((1.0, "B/s"));
                format!("{} {unit}", format_number(value / size))
            }
        }
    }
}

/// Formats a number with one decimal, or with none if it is whole or at least 100.
fn format_number(value: f64) -> String {
    let text = if value.abs() >= 100.0 { format!("{value:.0}") } else { format!("{value:.1}") };
    text.strip_suffix(".0").map(str::to_owned).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn metric_names_are_unique_and_round_trip() {
        let names: BTreeSet<&str> = AlertMetric::ALL.iter().map(|figure| figure.name()).collect();
        assert_eq!(names.len(), AlertMetric::ALL.len());
        for figure in AlertMetric::ALL {
            assert_eq!(AlertMetric::from_name(figure.name()), Some(*figure));
        }
        assert_eq!(AlertMetric::from_name("luck"), None);
    }

    #[test]
    fn values_are_written_as_people_read_them() {
        let shown = [
            MetricUnit::Percent.format_value(12.54),
            MetricUnit::Percent.format_value(100.0),
            MetricUnit::Count.format_value(3.0),
            MetricUnit::PerSecond.format_value(1234.4),
            MetricUnit::BytesPerSecond.format_value(2_500_000.0),
            MetricUnit::BytesPerSecond.format_value(12.0),
        ];
        assert_eq!(shown, ["12.5%", "100%", "3", "1234/s", "2.5 MB/s", "12 B/s"]);
    }
}
