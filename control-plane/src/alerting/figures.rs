//! What rules may be on: every figure that the control plane knows, in one list.

use wcdn_proto::pb::admin::v1 as admin;

/// By what a figure is taken apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum By {
    /// All together.
    Nothing,
    Region,
    Node,
    Origin,
    Channel,
    Webhook,
}

/// What numbers of a figure are of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unit {
    Count,
    Percent,
    Millis,
    PerSecond,
    BytesPerSecond,
    Days,
}

macro_rules! figures {
    ($($Name:ident = $name:literal, $Unit:ident [$($By:ident)*] $called:literal, $note:literal;)*) => {
        /// A figure.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub(crate) enum Figure { $($Name,)* }

        impl Figure {
            /// Each.
            pub(crate) const ALL: &[Self] = &[$(Self::$Name,)*];

            /// As rules name it.
            pub(crate) fn name(self) -> &'static str {
                match self { $(Self::$Name => $name,)* }
            }

            pub(crate) fn unit(self) -> Unit {
                match self { $(Self::$Name => Unit::$Unit,)* }
            }

            /// By what it can be taken apart.
            pub(crate) fn by(self) -> &'static [By] {
                match self { $(Self::$Name => &[$(By::$By,)*],)* }
            }

            /// As people call it.
            pub(crate) fn called(self) -> &'static str {
                match self { $(Self::$Name => $called,)* }
            }

            fn note(self) -> &'static str {
                match self { $(Self::$Name => $note,)* }
            }
        }
    };
}

figures! {
    Requests = "requests", PerSecond [Region Node] "requests",
        "of viewers, within the last minute";
    HitRate = "hit_rate", Percent [Region Node] "hit rate",
        "requests whose bytes were in memory or in Redis; known from 20 requests a minute on";
    ErrorRate = "error_rate", Percent [Region Node] "error rate",
        "requests that were answered with 5xx; known from 20 requests a minute on";
    P95 = "p95", Millis [Region Node] "p95",
        "how long 95 % of requests waited for a response head, at the most; of several nodes, on average";
    P99 = "p99", Millis [Region Node] "p99", "the same of 99 %";
    Bytes = "bytes", BytesPerSecond [Region Node] "traffic", "sent to viewers";
    OriginBytes = "origin_bytes", BytesPerSecond [Region Node] "traffic from origins",
        "fetched from origins";
    Connections = "connections", Count [Region Node] "connections", "of viewers that are open";
    Cpu = "cpu", Percent [Region Node] "processor", "of all cores; of several nodes, on average";
    Memory = "memory", Percent [Region Node] "memory", "of what a node may have; of several, the fullest";
    Disk = "disk", Percent [Region Node] "disk", "of the file system with a node's state; of several, the fullest";
    CacheFull = "cache_full", Percent [Region Node] "cache",
        "of what it may hold; of several nodes, the fullest. A full one is as it should be";
    NodesLive = "nodes_live", Count [Region] "live nodes", "that follow the log and are not cordoned";
    NodesLost = "nodes_lost", Count [Region Node] "lost nodes",
        "that went within the last hour, and did not come back";
    NodesUnconfirmed = "nodes_unconfirmed", Count [Region Node] "nodes behind",
        "that do not follow the log, and may serve what was removed";
    ReceiptsOpen = "receipts_open", Count [] "open receipts",
        "of changes that some node has yet to apply, or that could not be stored";
    OriginsHealthy = "origins_healthy", Percent [] "origins that serve",
        "aggregators of the pool that are neither unhealthy nor ejected";
    OriginsLost = "origins_lost", Count [Origin] "lost origins",
        "aggregators of the pool that answer nobody; without those that somebody ejected";
    PublishersHealthy = "publishers_healthy", Percent [] "publishers that answer",
        "publishers of the pool that are neither unhealthy nor ejected";
    OriginErrors = "origin_errors", Percent [Region Origin] "errors of origins",
        "requests of edges to origins that failed lately; known from 20 on";
    PinsDegraded = "pins_degraded", Count [] "pins that are not held",
        "by every node that should, or for which there is no memory";
    UploadsWaiting = "uploads_waiting", Count [] "uploads that wait", "for Walrus";
    UploadsFailed = "uploads_failed", Count [] "uploads that were given up", "of the last day";
    UploadsRetained = "uploads_retained", Count [] "failed uploads in the spool",
        "that wait to be retried or deleted";
    FilesExpiring = "files_expiring", Count [] "files that expire soon",
        "within 14 days, in vaults that do not renew";
    RenewalsOverdue = "renewals_overdue", Count [] "overdue renewals",
        "files that are not renewed although a quarter of their last epoch has passed";
    BudgetSpent = "budget_spent", Percent [] "budget for storing",
        "of storing.max_frost_per_day, within the last day";
    CertificateDays = "certificate_days", Days [] "time until the certificate ends",
        "of this control plane; edges tell of theirs by wcdn_certificate_expires_timestamp_seconds";
    AuditRewritten = "audit_rewritten", Count [] "breaks in the audit log",
        "1 if it lacks what was seen of it";
    ChannelsFailing = "channels_failing", Count [Channel] "channels that fail",
        "where an alert could not be delivered within an hour, and nothing since";
    WebhooksFailing = "webhooks_failing", Count [Webhook] "webhooks that fail",
        "whose last delivery did not arrive";
}

impl Figure {
    pub(crate) fn of_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|figure| figure.name() == name)
    }

    /// Whether it is known of each hour of former weeks: of all together, and of each region.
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

    /// By how much a value must be better than a bound to count as well: what swings around the bound by less changes nothing.
    pub(crate) fn margin(self, bound: f64) -> f64 {
        if self.unit() == Unit::Count { 0.0 } else { bound.abs() * 0.05 }
    }

    /// By how much it may differ from week to week where that says nothing.
    pub(crate) fn least_spread(self) -> f64 {
        match self.unit() {
            Unit::BytesPerSecond => 10_000.0,
            Unit::Millis => 10.0,
            _ => 1.0,
        }
    }

    pub(crate) fn to_wire(self) -> admin::Figure {
        admin::Figure {
            name: self.name().to_owned(),
            unit: self.unit().as_str().to_owned(),
            by: self.by().iter().map(|by| by.as_str().to_owned()).collect(),
            note: self.note().to_owned(),
        }
    }
}

impl By {
    /// As rules name it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Nothing => "",
            Self::Region => "region",
            Self::Node => "node",
            Self::Origin => "origin",
            Self::Channel => "channel",
            Self::Webhook => "webhook",
        }
    }
}

impl Unit {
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

    /// A value, for people.
    pub(crate) fn show(self, value: f64) -> String {
        const LARGE: [(f64, &str); 3] = [(1e9, "GB/s"), (1e6, "MB/s"), (1e3, "kB/s")];
        match self {
            Self::Count => number(value),
            Self::Percent => format!("{} %", number(value)),
            Self::Millis => format!("{} ms", number(value)),
            Self::PerSecond => format!("{}/s", number(value)),
            Self::Days => format!("{} d", number(value)),
            Self::BytesPerSecond => {
                let large = LARGE.into_iter().find(|(size, _)| value >= *size);
                let (size, unit) = large.unwrap_or((1.0, "B/s"));
                format!("{} {unit}", number(value / size))
            }
        }
    }
}

/// With one digit behind the point, where there is something to tell.
fn number(value: f64) -> String {
    let text = if value.abs() >= 100.0 { format!("{value:.0}") } else { format!("{value:.1}") };
    text.strip_suffix(".0").map(str::to_owned).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_figure_is_found_by_its_name_and_no_name_is_used_twice() {
        let names: BTreeSet<&str> = Figure::ALL.iter().map(|figure| figure.name()).collect();
        assert_eq!(names.len(), Figure::ALL.len());
        for figure in Figure::ALL {
            assert_eq!(Figure::of_name(figure.name()), Some(*figure));
        }
        assert_eq!(Figure::of_name("luck"), None);
    }

    #[test]
    fn values_are_written_as_people_read_them() {
        let shown = [
            Unit::Percent.show(12.54),
            Unit::Percent.show(100.0),
            Unit::Count.show(3.0),
            Unit::PerSecond.show(1234.4),
            Unit::BytesPerSecond.show(2_500_000.0),
            Unit::BytesPerSecond.show(12.0),
        ];
        assert_eq!(shown, ["12.5 %", "100 %", "3", "1234/s", "2.5 MB/s", "12 B/s"]);
    }
}
