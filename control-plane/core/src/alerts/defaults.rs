//! The built-in alert rules, each with a note on how to respond.

use std::time::Duration;

use wcdn_proto::pb::admin::v1::Severity::{self, Critical, Notice, Warning};
use wcdn_store::audit::model::AuditAction;

use super::{
    metrics::{AlertMetric, GroupBy},
    rule::{DetectionMethod, MetricCondition, Rule, RuleCondition},
};
use crate::{backups::CHOOSE_BACKUPS, fleet::lineage};

const MINUTE_SECS: u64 = 60;
const HOUR_SECS: u64 = 3_600;

/// Returns all built-in rules.
pub(crate) fn built_in_rules() -> Vec<Rule> {
    [operation_rules(), data_loss_rules(), recovery_rules()].concat()
}

fn operation_rules() -> Vec<Rule> {
    vec![
        build_rule(
            "region-dark",
            Critical,
            threshold_below(AlertMetric::NodesLive, GroupBy::Region, 1.0, 30),
            "No edge in this region is receiving traffic. Check that its hosts are running and can reach the \
             control plane. Until then, route viewers to another region.",
        ),
        build_rule(
            "node-lost",
            Warning,
            threshold_above(AlertMetric::NodesLost, GroupBy::Region, 0.0, 2 * MINUTE_SECS),
            "An edge has stopped responding. Run `wcdn edges list` to find it. If you removed it on purpose, run \
             `wcdn edges delete EDGE`.",
        ),
        build_rule(
            "node-behind",
            Warning,
            threshold_above(AlertMetric::NodesUnconfirmed, GroupBy::Region, 0.0, 5 * MINUTE_SECS),
            "An edge is out of sync and may still serve purged content. Check that it can reach the control \
             plane over TCP, and over UDP for gossip.",
        ),
        build_rule(
            "job-failing",
            Warning,
            threshold_above(AlertMetric::JobsFailing, GroupBy::Job, 0.0, 5 * MINUTE_SECS),
            "A background job of a control plane keeps failing. Run `wcdn status --jobs` to see its error and its \
             last success. WCDN retries automatically once you fix the cause.",
        ),
        build_rule(
            "errors",
            Critical,
            threshold_above(AlertMetric::ErrorRate, GroupBy::Region, 5.0, 2 * MINUTE_SECS),
            "Viewers are receiving 5xx or incomplete responses. Run `wcdn origins list` and `wcdn edges list` to see \
             whether origins or edges are failing.",
        ),
        build_rule(
            "traffic-gone",
            Warning,
            below_baseline_condition(AlertMetric::Requests, 4.0, 10 * MINUTE_SECS),
            "Traffic is far lower than at the same hour in previous weeks. Check that DNS and your load \
             balancers still point to the edges.",
        ),
        build_rule(
            "origins-failing",
            Warning,
            threshold_below(
                AlertMetric::OriginsHealthy,
                GroupBy::Ungrouped,
                50.0,
                10 * MINUTE_SECS,
            ),
            "Run `wcdn origins list` to see why origins are failing. Edges keep serving cached content. If the \
             problem persists, add your own aggregator.",
        ),
        build_rule(
            "origin-lost",
            Warning,
            threshold_above(AlertMetric::OriginsLost, GroupBy::Origin, 0.0, 0),
            "Run `wcdn origins list` to see why this origin is down. Edges use the other origins in the meantime. \
             If few remain, add your own aggregator.",
        ),
        build_rule(
            "disk-full-soon",
            Warning,
            trend_condition(AlertMetric::Disk, GroupBy::Node, 95.0, 6 * HOUR_SECS),
            "Free up space on the file system that contains node.state_dir, or enlarge it.",
        ),
        build_rule(
            "disk-cache-failing",
            Warning,
            threshold_above(AlertMetric::DiskCachesFailing, GroupBy::Node, 0.0, 2 * MINUTE_SECS),
            "The edge is serving without its disk cache, so origins get more requests. Run `wcdn edges list` to \
             see the cause, and check the disk that contains cache.disk.path.",
        ),
        build_rule(
            "region-busy",
            Warning,
            threshold_above(AlertMetric::Cpu, GroupBy::Region, 85.0, 10 * MINUTE_SECS),
            "Add an edge to this region. The wcdn_control_wanted_nodes metric shows the recommended number of \
             edges.",
        ),
        build_rule(
            "uploads-waiting",
            Warning,
            threshold_above(
                AlertMetric::UploadsWaiting,
                GroupBy::Ungrouped,
                1_000.0,
                15 * MINUTE_SECS,
            ),
            "Run `wcdn origins list` to check that the publishers are healthy, and check whether the daily budget \
             (storing.max_frost_per_day) is used up.",
        ),
        build_rule(
            "uploads-failed",
            Warning,
            threshold_above(AlertMetric::UploadsFailed, GroupBy::Ungrouped, 0.0, 0),
            "Run `wcdn files list` to see why the uploads failed. Fix the cause, then run `wcdn files retry \
             --vault VAULT`.",
        ),
        build_rule(
            "uploads-retained",
            Warning,
            threshold_above(AlertMetric::UploadsRetained, GroupBy::Ungrouped, 0.0, HOUR_SECS),
            "Failed uploads use spool space until you retry them with `wcdn files retry` or delete them with \
             `wcdn files delete`.",
        ),
        build_rule(
            "files-expiring",
            Warning,
            threshold_above(AlertMetric::FilesExpiring, GroupBy::Ungrouped, 0.0, 0),
            "Run `wcdn audit list --action vault.expiring` to list the affected vaults. To keep the files, run \
             `wcdn vaults update VAULT --renew`. For imported files, also run `wcdn files renew`, or extend them with \
             `walrus extend`; `wcdn files show` prints their Sui object.",
        ),
        build_rule(
            "walrus-site-expiring",
            Warning,
            threshold_above(AlertMetric::WalrusSitesExpiring, GroupBy::Site, 0.0, 0),
            "Run `wcdn sites walrus list` to see the expiry date. The site's owner must extend its storage with \
             `site-builder`, or publish it again if it has expired.",
        ),
        build_rule(
            "visited-walrus-sites-expiring",
            Notice,
            threshold_above(AlertMetric::VisitedWalrusSitesExpiring, GroupBy::Ungrouped, 0.0, 0),
            "Run `wcdn sites walrus list` to see the expiry dates. Any viewer can add a site to this list by \
             requesting it. A site on the allow list or with a custom domain gets its own alert.",
        ),
        build_rule(
            "domain-failing",
            Warning,
            threshold_above(AlertMetric::DomainsFailing, GroupBy::Domain, 0.0, 0),
            "Run `wcdn domains show HOST` to see the cause. The domain's owner must fix its DNS records or certificate, \
             or delete it. While a vault's domain does not work, new URLs use the deployment's own host name.",
        ),
        build_rule(
            "traffic-cap-near",
            Notice,
            threshold_above(AlertMetric::TrafficCapsNearlyReached, GroupBy::Cap, 0.0, 0),
            "Run `wcdn usage` to compare this month's traffic with the cap. At 100%, viewers get 429.",
        ),
        build_rule(
            "traffic-cap-reached",
            Warning,
            threshold_above(AlertMetric::TrafficCapsReached, GroupBy::Cap, 0.0, 0),
            "Viewers get 429 until next month. Run `wcdn usage` to see the cap, and raise it with \
             `wcdn sites limit`, `wcdn vaults limit` or `wcdn tenants limit`.",
        ),
        build_rule(
            "publisher-failing",
            Critical,
            audit_pattern_condition(AuditAction::PUBLISHER_FAILING, 1.0, HOUR_SECS),
            "The publisher's wallet may be empty; fund it with WAL and SUI. Uploads use the other publishers \
             in the meantime.",
        ),
        build_rule(
            "certificate-ends",
            Warning,
            threshold_below(AlertMetric::CertificateDays, GroupBy::Ungrouped, 14.0, 0),
            "Renew the certificate in tls.certificate. The control plane reloads the file automatically.",
        ),
        build_rule(
            "keys-guessed",
            Notice,
            audit_pattern_condition(AuditAction::KEY_REFUSED, 500.0, 10 * MINUTE_SECS),
            "Many requests had an invalid API key. Run `wcdn audit list --action key.refused` to see their source \
             addresses. The cause may be an attack or a client that uses an old key.",
        ),
        build_rule(
            "audit-rewritten",
            Critical,
            threshold_above(AlertMetric::AuditRewritten, GroupBy::Ungrouped, 0.0, 0),
            "The audit log was modified, or the database was restored from a backup that lacks the latest \
             entries. Compare a new audit export with an earlier one.",
        ),
        build_rule(
            "channel-failing",
            Critical,
            threshold_above(AlertMetric::ChannelsFailing, GroupBy::Channel, 0.0, 0),
            "Run `wcdn alerts channels list` to see why notifications are failing, and `wcdn alerts channels test NAME` to \
             test the channel again.",
        ),
    ]
}

/// Returns the rules that warn before files are lost, and afterwards.
fn data_loss_rules() -> Vec<Rule> {
    vec![
        build_rule(
            "uploads-blocked",
            Warning,
            threshold_above(AlertMetric::UploadsBlocked, GroupBy::Ungrouped, 0.0, 0),
            "These uploads are not on Walrus. Run `wcdn files list` to see each file's error. Fund the wallet, \
             raise the budget or the publisher's size limit, or delete the files. WCDN retries automatically.",
        ),
        build_rule(
            "uploads-rejected",
            Warning,
            threshold_above(AlertMetric::UploadsRejected, GroupBy::Ungrouped, 0.0, 0),
            "Clients get UPLOADS_FULL. Run `wcdn doctor` to see which tenant has the most pending uploads, and \
             `wcdn usage` to check the wallets and budgets. If both are in order, raise uploads.max_spool.",
        ),
        build_rule(
            "uploads-overdue",
            Warning,
            // After downtime or `wcdn files retry`, uploads are old until the job catches up.
            threshold_above(AlertMetric::UploadsOverdue, GroupBy::Ungrouped, 0.0, 5 * MINUTE_SECS),
            "The control plane has the only copy of these uploads. Run `wcdn usage` to check the wallets and \
             budgets, and `wcdn files list` to see why they wait.",
        ),
        build_rule(
            "epoch-stale",
            Critical,
            // After downtime, the saved epoch is stale until the full node first responds.
            threshold_above(AlertMetric::EpochStale, GroupBy::Ungrouped, 0.0, 10),
            "Renewal depends on the current Walrus epoch. Check that the control plane can reach the Sui full node \
             in walrus.full_node, or set another one. `wcdn doctor` shows the error.",
        ),
        build_rule(
            "renewals-failing",
            Warning,
            threshold_above(
                AlertMetric::RenewalsFailing,
                GroupBy::Ungrouped,
                0.0,
                15 * MINUTE_SECS,
            ),
            "Run `wcdn doctor` to check the publishers and their wallets, and `wcdn files list` to see each file's \
             error. WCDN retries automatically.",
        ),
        build_rule(
            "renewals-unencrypted",
            Warning,
            // The first backup after a start takes a moment.
            threshold_above(
                AlertMetric::FilesRenewingUnencrypted,
                GroupBy::Ungrouped,
                0.0,
                15 * MINUTE_SECS,
            ),
            "Anyone can read these files from Walrus. `wcdn files exposed` lists them. Upload imported files again, \
             because renewal does not encrypt them. For the others, fix the cause, and their next renewal encrypts them.",
        ),
        build_rule(
            "renewals-overdue",
            Critical,
            threshold_above(AlertMetric::RenewalsOverdue, GroupBy::Ungrouped, 0.0, 0),
            "These files will not be renewed a week before they expire. Run `wcdn usage` to check the wallets and \
             budgets, and `wcdn doctor` to check the publishers. If both are in order, raise storing.at_once.",
        ),
        build_rule(
            "renewal-budget-short",
            Critical,
            threshold_above(AlertMetric::BudgetShortfalls, GroupBy::Budget, 0.0, 0),
            "Raise storing.max_frost_per_day for the deployment, or run `wcdn tenants limit OWNER --budget WAL` for \
             an owner. `wcdn usage` shows the current amount to add.",
        ),
        build_rule(
            "renewal-wallet-short",
            Critical,
            threshold_above(AlertMetric::WalletShortfalls, GroupBy::Coin, 0.0, 0),
            "Send the amount to the publisher's wallet as coins, because it cannot spend a Sui address balance. \
             `wcdn usage` shows the addresses and the current amount to add.",
        ),
        build_rule(
            "wallet-unknown",
            Warning,
            threshold_above(AlertMetric::WalletsUnknown, GroupBy::Ungrouped, 0.0, HOUR_SECS),
            "WCDN cannot warn you before this wallet runs out. Check that the control plane can reach the Sui full \
             node in walrus.full_node. `wcdn usage` shows the error.",
        ),
        build_rule(
            "renewing-files-expired",
            Critical,
            threshold_above(AlertMetric::RenewingFilesExpired, GroupBy::Ungrouped, 0.0, 0),
            "Run `wcdn doctor` and fix the cause now: WCDN stores the files again while an edge still caches them. \
             Upload or deploy again those that `wcdn files list --vault VAULT` still shows as expired. This alert \
             fires until you run `wcdn alerts acknowledge`.",
        ),
    ]
}

/// Returns the rules about losing the database or the master key.
fn recovery_rules() -> Vec<Rule> {
    vec![
        build_rule(
            "backup-choice-needed",
            Warning,
            threshold_above(AlertMetric::BackupChoiceNeeded, GroupBy::Ungrouped, 0.0, 0),
            CHOOSE_BACKUPS,
        ),
        build_rule(
            "backup-overdue",
            Critical,
            // After downtime or a recovery, the last backup is old until the job catches up.
            threshold_above(AlertMetric::BackupOverdue, GroupBy::Ungrouped, 0.0, 5 * MINUTE_SECS),
            "Recent changes would be lost with the database. Run `wcdn doctor` to see the last error. If there is none, \
             check that backup.destination responds, then restart the control plane.",
        ),
        build_rule(
            "backup-failing",
            Warning,
            threshold_above(AlertMetric::BackupFailing, GroupBy::Ungrouped, 0.0, 15 * MINUTE_SECS),
            "Check backup.destination, its credentials, and the control plane's free disk space. WCDN retries automatically.",
        ),
        build_rule(
            "recovery-file-needed",
            Critical,
            threshold_above(
                AlertMetric::RecoveryFileNeeded,
                GroupBy::Ungrouped,
                0.0,
                30 * MINUTE_SECS,
            ),
            "Run `wcdn-control-plane recovery-file FILE` on the control plane, and keep the file off that server. \
             After a key rotation, add `--from OLD_FILE`.",
        ),
        build_rule(
            "event-log-unrelated",
            Critical,
            threshold_above(AlertMetric::NodesUnrelated, GroupBy::Ungrouped, 0.0, 0),
            lineage::REMEDY,
        ),
        build_rule(
            "master-key-unavailable",
            Critical,
            threshold_above(AlertMetric::MasterKeysUnavailable, GroupBy::ControlPlane, 0.0, 0),
            "This control plane cannot read or write encrypted files. Restore the file in encryption.master_key_file, \
             and restart it. Edges use the other control planes in the meantime.",
        ),
    ]
}

fn build_rule(name: &str, severity: Severity, condition: RuleCondition, note: &str) -> Rule {
    let (name, note) = (name.to_owned(), note.to_owned());
    Rule { name, condition, severity, channels: Vec::new(), enabled: true, note }
}

fn metric_condition(
    method: DetectionMethod,
    metric: AlertMetric,
    group_by: GroupBy,
    below: bool,
    threshold: f64,
    seconds: u64,
) -> RuleCondition {
    let duration = Duration::from_secs(seconds);
    RuleCondition::Metric(MetricCondition { method, metric, group_by, below, threshold, duration })
}

fn threshold_above(
    metric: AlertMetric,
    group_by: GroupBy,
    threshold: f64,
    seconds: u64,
) -> RuleCondition {
    metric_condition(DetectionMethod::Threshold, metric, group_by, false, threshold, seconds)
}

fn threshold_below(
    metric: AlertMetric,
    group_by: GroupBy,
    threshold: f64,
    seconds: u64,
) -> RuleCondition {
    metric_condition(DetectionMethod::Threshold, metric, group_by, true, threshold, seconds)
}

fn trend_condition(
    metric: AlertMetric,
    group_by: GroupBy,
    threshold: f64,
    seconds: u64,
) -> RuleCondition {
    metric_condition(DetectionMethod::Trend, metric, group_by, false, threshold, seconds)
}

/// Builds an anomaly condition: the given number of deviations below the baseline.
fn below_baseline_condition(metric: AlertMetric, deviations: f64, seconds: u64) -> RuleCondition {
    metric_condition(
        DetectionMethod::Anomaly,
        metric,
        GroupBy::Ungrouped,
        true,
        deviations,
        seconds,
    )
}

fn audit_pattern_condition(action: AuditAction, count: f64, seconds: u64) -> RuleCondition {
    RuleCondition::AuditEntries {
        action: action.as_str().to_owned(),
        count,
        window: Duration::from_secs(seconds),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn default_rules_are_valid_and_include_a_remedy() {
        let rules = built_in_rules();
        assert!((10..=50).contains(&rules.len()));
        let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        assert_eq!(names.len(), rules.len());
        for rule in rules {
            assert!(!rule.note.is_empty());
            assert_eq!(Rule::parse(rule.to_wire(true)).as_ref(), Ok(&rule));
        }
    }
}
