//! The rules that come with the program: each says what to do.

use std::time::Duration;

use wcdn_proto::pb::admin::v1::Severity::{self, Critical, Notice, Warning};

use super::{
    figures::{By, Figure},
    rule::{How, On, OnFigure, Rule},
};

const MINUTE: u64 = 60;
const HOUR: u64 = 3_600;

/// Each, by its name.
pub(crate) fn rules() -> Vec<Rule> {
    vec![
        rule(
            "region-dark",
            Critical,
            below(Figure::NodesLive, By::Region, 1.0, 30),
            "No node of the region takes viewers. Are its machines up, and can they reach the control plane? Send viewers to another region meanwhile.",
        ),
        rule(
            "node-lost",
            Warning,
            above(Figure::NodesLost, By::Region, 0.0, 2 * MINUTE),
            "`wcdn nodes` names it. If it was removed on purpose, run `wcdn nodes forget NODE`.",
        ),
        rule(
            "node-behind",
            Warning,
            above(Figure::NodesUnconfirmed, By::Region, 0.0, 5 * MINUTE),
            "It serves, and may not have heard of a purge. Is its way to the control plane open (TCP, and UDP for gossip)?",
        ),
        rule(
            "errors",
            Critical,
            above(Figure::ErrorRate, By::Region, 5.0, 2 * MINUTE),
            "`wcdn origins` and `wcdn nodes` tell whether origins or nodes fail.",
        ),
        rule(
            "traffic-gone",
            Warning,
            usual(Figure::Requests, 4.0, 10 * MINUTE),
            "Far fewer viewers come than at this hour of other weeks. Do DNS and balancers still lead to the edges?",
        ),
        rule(
            "origins-failing",
            Warning,
            below(Figure::OriginsHealthy, By::Nothing, 50.0, 10 * MINUTE),
            "`wcdn origins` says why. What edges hold is served on; add an aggregator of your own if it lasts.",
        ),
        rule(
            "origin-lost",
            Warning,
            above(Figure::OriginsLost, By::Origin, 0.0, 0),
            "`wcdn origins` says why. Others are asked meanwhile; add an aggregator of your own if few are left.",
        ),
        rule(
            "disk-full-soon",
            Warning,
            trend(Figure::Disk, By::Node, 95.0, 6 * HOUR),
            "Make room on the file system with node.state_dir, or give it more.",
        ),
        rule(
            "region-busy",
            Warning,
            above(Figure::Cpu, By::Region, 85.0, 10 * MINUTE),
            "Add a node to the region: wcdn_control_wanted_nodes says how many there should be.",
        ),
        rule(
            "uploads-waiting",
            Warning,
            above(Figure::UploadsWaiting, By::Nothing, 1_000.0, 15 * MINUTE),
            "Do publishers answer (`wcdn origins`), and is storing.max_frost_per_day spent?",
        ),
        rule(
            "uploads-failed",
            Warning,
            above(Figure::UploadsFailed, By::Nothing, 0.0, 0),
            "`wcdn files` shows the cause. Fix it, then run `wcdn files retry --vault VAULT`.",
        ),
        rule(
            "uploads-retained",
            Warning,
            above(Figure::UploadsRetained, By::Nothing, 0.0, HOUR),
            "Failed uploads occupy the spool until `wcdn files retry` or `wcdn files rm` is run.",
        ),
        rule(
            "files-expiring",
            Warning,
            above(Figure::FilesExpiring, By::Nothing, 0.0, 0),
            "`wcdn audit --action vault.expiring` lists the vaults. To keep the files, run `wcdn vaults update VAULT --renew`.",
        ),
        rule(
            "renewals-overdue",
            Critical,
            above(Figure::RenewalsOverdue, By::Nothing, 0.0, 0),
            "These files expire when the epoch ends. Check the publishers (`wcdn origins`), their wallets, storing.max_frost_per_day and storing.at_once.",
        ),
        rule(
            "publisher-failing",
            Critical,
            entries("publisher.failing", 1.0, HOUR),
            "Its wallet may be empty: give it WAL and SUI. Others are asked meanwhile.",
        ),
        rule(
            "certificate-ends",
            Warning,
            below(Figure::CertificateDays, By::Nothing, 14.0, 0),
            "Renew the certificate in tls.certificate. The file is read again by itself.",
        ),
        rule(
            "keys-guessed",
            Notice,
            entries("key.refused", 500.0, 10 * MINUTE),
            "`wcdn audit --action key.refused` tells from where. A program with an old key does it, too.",
        ),
        rule(
            "audit-rewritten",
            Critical,
            above(Figure::AuditRewritten, By::Nothing, 0.0, 0),
            "Somebody changed the audit log, or the database was brought back without its end: compare an export with one that you kept.",
        ),
        rule(
            "channel-failing",
            Critical,
            above(Figure::ChannelsFailing, By::Channel, 0.0, 0),
            "`wcdn alerts channels` says why; `wcdn alerts test NAME` tries it again.",
        ),
    ]
}

fn rule(name: &str, severity: Severity, on: On, note: &str) -> Rule {
    let (name, note) = (name.to_owned(), note.to_owned());
    Rule { name, on, severity, channels: Vec::new(), enabled: true, note }
}

fn figure(how: How, figure: Figure, by: By, below: bool, bound: f64, seconds: u64) -> On {
    let time = Duration::from_secs(seconds);
    On::Figure(OnFigure { how, figure, by, below, bound, time })
}

fn above(it: Figure, by: By, bound: f64, seconds: u64) -> On {
    figure(How::Threshold, it, by, false, bound, seconds)
}

fn below(it: Figure, by: By, bound: f64, seconds: u64) -> On {
    figure(How::Threshold, it, by, true, bound, seconds)
}

fn trend(it: Figure, by: By, bound: f64, seconds: u64) -> On {
    figure(How::Trend, it, by, false, bound, seconds)
}

/// So many spreads below what is usual.
fn usual(it: Figure, spreads: f64, seconds: u64) -> On {
    figure(How::Anomaly, it, By::Nothing, true, spreads, seconds)
}

fn entries(action: &str, count: f64, seconds: u64) -> On {
    On::Entries { action: action.to_owned(), count, within: Duration::from_secs(seconds) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_could_have_been_set_by_hand_and_says_what_to_do() {
        let rules = rules();
        assert!((10..=21).contains(&rules.len()));
        let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        assert_eq!(names.len(), rules.len());
        for rule in rules {
            assert!(!rule.note.is_empty());
            assert_eq!(Rule::parse(rule.to_wire(true)).as_ref(), Ok(&rule));
        }
    }
}
