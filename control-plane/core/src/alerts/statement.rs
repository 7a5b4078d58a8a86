//! The words in which an alert states the value of each metric.

use super::metrics::{AlertMetric, GroupBy};

/// The value of a metric for one subject.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'a> {
    pub(super) metric: AlertMetric,
    pub(super) group_by: GroupBy,
    pub(super) subject: &'a str,
    pub(super) value: f64,
}

impl Reading<'_> {
    /// States the reading as a clause that a comparison can follow.
    pub(super) fn statement(self) -> String {
        use AlertMetric::*;
        let value = self.formatted_value();
        match self.metric {
            Requests | HitRate | ErrorRate | P95 | P99 | Bytes | OriginBytes | Cpu | Memory
            | Disk | CacheFull | OriginErrors => {
                format!("the {}{} is {value}", self.metric.display_name(), self.place())
            }
            Connections => format!("the number of open connections{} is {value}", self.place()),
            OriginsHealthy => format!("{value} of the aggregators are healthy"),
            PublishersHealthy => format!("{value} of the publishers are healthy"),
            BudgetSpent => format!("{value} of the daily storage budget is spent"),
            CertificateDays => format!("the control plane's TLS certificate expires in {value}"),

            DiskCachesFailing => self.count("edge", HAS, "a failing disk cache"),
            NodesLive => self.count("edge", IS, "live and receiving traffic"),
            NodesLost => self.count("edge", HAS, "stopped responding"),
            NodesUnconfirmed => self.count("edge", IS, "out of sync with the event log"),
            NodesUnrelated => self.count("edge", IS, "rejecting this control plane's event log"),
            ReceiptsOpen => self.count("change", IS, "not confirmed by every edge"),
            OriginsLost => self.count("origin", HAS, "stopped responding"),
            PinsDegraded => self.count("pinned blob", IS, "missing from an edge"),
            UploadsWaiting => self.count("upload", IS, "waiting to be stored on Walrus"),
            UploadsFailed => self.count("upload", HAS, "failed in the last 24 hours"),
            UploadsRetained => self.count("failed upload", IS, "using spool space"),
            UploadsBlocked => self.count("upload", IS, "blocked by an error"),
            UploadsOverdue => self.count("upload", HAS, "waited over an hour to be stored"),
            FilesExpiring => self.count("file", WILL, "expire within 14 days without renewal"),
            RenewalsOverdue => self.count("file", IS, "at risk of expiring before renewal"),
            RenewalsFailing => self.count("file", HAS, "failed to renew"),
            FilesRenewingUnencrypted => self.count("private file", IS, "renewed in plain text"),
            RenewingFilesExpired => self.count("file", HAS, "expired although renewal is on"),
            BudgetShortfalls => self.count("daily budget", IS, "too small for the next renewals"),
            WalletShortfalls => self.count("balance", IS, "too low for the next renewals"),
            WalletsUnknown => self.count("wallet", HAS, "an unknown balance"),
            MasterKeysUnavailable => self.count("control plane", IS, "missing the master key"),
            JobsFailing => self.count("background job", IS, "failing"),
            DomainsFailing => self.count("custom domain", IS, "failing"),
            WalrusSitesExpiring => {
                self.count("Walrus Site", HAS, "expired, or will within 14 days")
            }
            VisitedWalrusSitesExpiring => {
                self.count("visited Walrus Site", WILL, "expire within 14 days")
            }
            TrafficCapsNearlyReached if self.group_by == GroupBy::Cap => {
                self.count("", HAS, "used at least 80% of its traffic cap")
            }
            TrafficCapsNearlyReached => self.count("traffic cap", IS, "at least 80% used"),
            TrafficCapsReached if self.group_by == GroupBy::Cap => {
                self.count("", HAS, "reached its traffic cap")
            }
            TrafficCapsReached => self.count("traffic cap", HAS, "been reached"),
            ChannelsFailing => self.count("alert channel", IS, "failing to deliver notifications"),
            WebhooksFailing => self.count("webhook", IS, "failing to deliver events"),

            EpochStale => self.flag("the Walrus epoch is", "out of date"),
            UploadsRejected => self.flag("uploads have", "been rejected for lack of spool space"),
            BackupChoiceNeeded => self.flag("a choice about backups is", "needed"),
            BackupOverdue => self.flag("the backup is", "overdue"),
            BackupFailing => self.flag("backups are", "failing"),
            RecoveryFileNeeded => self.flag("the recovery file is", "missing or outdated"),
            AuditRewritten => self.flag("audit log entries have", "been changed or removed"),
        }
    }

    fn formatted_value(self) -> String {
        self.metric.unit().format_value(self.value)
    }

    /// States how many things of a kind `predicate` applies to, or names the thing if it is the subject.
    fn count(self, noun: &str, (singular, plural): Verb, predicate: &str) -> String {
        let place = self.place();
        let is_zero = self.value < 1.0;
        match self.group_by {
            GroupBy::Ungrouped | GroupBy::Region if is_zero => {
                format!("no {noun}{place} {singular} {predicate}")
            }
            GroupBy::Ungrouped | GroupBy::Region if self.value < 2.0 => {
                format!("1 {noun}{place} {singular} {predicate}")
            }
            GroupBy::Ungrouped | GroupBy::Region => {
                format!("{} {noun}s{place} {plural} {predicate}", self.formatted_value())
            }
            // Only a custom rule fires on the absence of a problem.
            _ if is_zero => format!("the metric {}{place} is 0", self.metric.name()),
            _ => format!("{} {singular} {predicate}", self.subject_name()),
        }
    }

    /// States a metric that is 0 or 1.
    fn flag(self, start: &str, predicate: &str) -> String {
        let negation = if self.value < 1.0 { " not" } else { "" };
        format!("{start}{negation} {predicate}")
    }

    /// Returns the subject with a preposition and a leading space, or nothing for the whole network.
    fn place(self) -> String {
        match self.group_by {
            GroupBy::Ungrouped => String::new(),
            GroupBy::Region => format!(" in {}", self.subject_name()),
            _ => format!(" of {}", self.subject_name()),
        }
    }

    fn subject_name(self) -> String {
        let subject = self.subject;
        match self.group_by {
            // The subject of a cap includes its kind, as in "vault photos".
            GroupBy::Ungrouped | GroupBy::Cap => subject.to_owned(),
            GroupBy::Region => format!("region {subject}"),
            GroupBy::Node => format!("edge {subject}"),
            GroupBy::Origin => format!("origin {subject}"),
            GroupBy::Channel => format!("alert channel {subject}"),
            GroupBy::Webhook => format!("webhook {subject}"),
            GroupBy::Site => format!("Walrus Site {subject}"),
            GroupBy::Budget => format!("the daily budget ({subject})"),
            GroupBy::Coin => format!("the {subject} balance"),
            GroupBy::ControlPlane => format!("control plane {subject}"),
            GroupBy::Job => format!("job {subject}"),
            GroupBy::Domain => format!("custom domain {subject}"),
        }
    }
}

/// The singular and plural of a verb.
type Verb = (&'static str, &'static str);

const IS: Verb = ("is", "are");
const HAS: Verb = ("has", "have");
const WILL: Verb = ("will", "will");
