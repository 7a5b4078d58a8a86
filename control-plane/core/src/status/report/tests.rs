use std::collections::BTreeSet;

use wcdn_proto::pb::edge::v1::StorageProblem;

use super::*;
use crate::{
    jobs::JobFailure,
    status::serving::{Aggregators, Edge, EdgeState, Traffic},
    uploads::health::UploadHealth,
};

/// 2027-01-15.
const FUNDED_UNTIL_MS: u64 = 1_800_000_000_000;

/// A change to a healthy deployment, and the state and the start of the summary that it must cause.
type Case = (fn(&mut Facts), &'static str, &'static str);

fn healthy() -> Facts {
    let edge = |region: &str, name: &str| Edge {
        name: name.to_owned(),
        region: region.to_owned(),
        state: EdgeState::Serving,
    };
    let funding = admin::Funding { funded_until_ms: FUNDED_UNTIL_MS, ..Default::default() };
    Facts {
        serving: ServingFacts {
            edges: vec![edge("eu", "eu-1"), edge("eu", "eu-2"), edge("us", "us-1")],
            storage_problems: Vec::new(),
            drained_regions: Ok(BTreeSet::new()),
            aggregators: Ok(Aggregators { total: 2, unavailable: 0 }),
            reached_caps: Ok(Vec::new()),
            names_caps: true,
            traffic: [("eu".into(), Traffic { requests: 10_000, failures: 499 })].into(),
            uploads: Ok(UploadHealth::default()),
        },
        funding: Some(Ok(FundingFacts { funding, ..FundingFacts::default() })),
        backups: Ok(admin::BackupStatus {
            state: "ok".into(),
            summary: "catalog 5 s old".into(),
            ..Default::default()
        }),
        declines_backups: false,
        job_reports: Ok(()),
        jobs: vec![JobStatus { name: "a".into(), control_plane: "b".into(), ..Default::default() }],
    }
}

fn funds(facts: &mut Facts) -> &mut FundingFacts {
    facts.funding.as_mut().unwrap().as_mut().unwrap()
}

/// Removes the wallets, and disables uploads.
fn disable_uploads(facts: &mut Facts, is_nothing_renewed: bool) {
    *funds(facts) =
        FundingFacts { are_uploads_disabled: true, is_nothing_renewed, ..FundingFacts::default() };
}

fn drain(facts: &mut Facts, regions: &[&str]) {
    facts.serving.drained_regions = Ok(regions.iter().map(ToString::to_string).collect());
}

fn fill_volume(facts: &mut Facts) {
    let problem = StorageProblem {
        path: "/state".into(),
        cause: "full".into(),
        stores: vec!["hosts".into()],
    };
    facts.serving.storage_problems.push(("eu-1".parse().unwrap(), problem));
}

fn fail_job(facts: &mut Facts, duration_ms: u64) {
    let error = "disk full".to_owned();
    facts.jobs[0].failure = Some(JobFailure { error, duration_ms, is_persistent: true });
}

fn check(question: fn(admin::HealthReport) -> Option<admin::HealthAnswer>, cases: &[Case]) {
    for (change, state, start) in cases {
        let mut facts = healthy();
        change(&mut facts);
        let report = build(&facts);
        assert_eq!(report.state, *state, "{report:?}");
        assert_eq!(report.summary == build(&healthy()).summary, *state == "ok", "{report:?}");
        let answer = question(report).unwrap();
        assert!(answer.state == *state && answer.summary.starts_with(start), "{answer:?}");
    }
}

#[test]
fn serving_covers_edges_drains_origins_errors_and_caps() {
    const LOST: EdgeState = EdgeState::Unreachable(Duration::from_secs(480));
    #[rustfmt::skip]
    let cases: &[Case] = &[
        (|_| {}, "ok", "3 edges in 2 regions are serving."),
        (|it| it.serving.edges[0].state = EdgeState::Stopped, "ok", "2 edges in 2 regions"),
        (|it| it.serving.edges[0].state = EdgeState::Cordoned, "warning", "Edge eu-1 is cordoned."),
        (fill_volume, "warning", "Edge eu-1 cannot write to /state (hosts): full."),
        (|it| it.serving.edges[0].state = LOST, "warning", "Edge eu-1 has been unreachable for 8 min"),
        (|it| it.serving.edges[2].state = LOST, "critical", "No edge in region us is live"),
        (|it| it.serving.edges[2].state = EdgeState::Stopped, "critical", "No edge in region us"),
        (|it| it.serving.edges.clear(), "critical", "No edge is connected."),
        (|it| drain(it, &["us"]), "warning", "Region us is drained."),
        (|it| { drain(it, &["us"]); it.serving.edges[2].state = LOST }, "warning", "Region us is drained."),
        (|it| drain(it, &["eu", "us"]), "critical", "Every region is drained."),
        (|it| it.serving.drained_regions = Err(Unreadable), "unknown", "The region drains cannot be read"),
        (|it| _ = it.serving.traffic.insert("us".into(), Traffic { requests: 20, failures: 1 }), "critical", "5% of requests failed in region us"),
        (|it| it.serving.traffic = [("us".into(), Traffic { requests: 19, failures: 4 })].into(), "ok", "3 edges"),
        (|it| it.serving.traffic = ["eu", "us"].map(|region| (region.into(), Traffic { requests: 15, failures: 15 })).into(), "critical", "100% of requests failed in the last"),
        (|it| it.serving.aggregators = Ok(Aggregators { total: 2, unavailable: 1 }), "warning", "1 of 2 aggregators is"),
        (|it| it.serving.aggregators = Ok(Aggregators { total: 2, unavailable: 2 }), "critical", "2 of 2 aggregators are"),
        (|it| it.serving.reached_caps = Ok(vec!["vault a".into()]), "warning", "Vault a has reached its traffic cap."),
        (|it| { it.serving.reached_caps = Ok(vec!["vault a".into()]); it.serving.names_caps = false }, "warning", "A traffic cap is reached;"),
        (|it| it.serving.reached_caps = Err(Unreadable), "unknown", "The traffic caps cannot be read"),
        (|it| it.serving.uploads.as_mut().unwrap().rejected_ago = Some(Duration::from_secs(5)), "warning", "An upload was rejected 5 s ago"),
        (|it| it.serving.uploads.as_mut().unwrap().overdue = 2, "warning", "2 uploads have waited over an hour"),
        (|it| it.serving.uploads = Err(Unreadable), "unknown", "The state of uploads cannot be read"),
    ];
    check(|report| report.serving, cases);
}

#[test]
fn an_edge_that_cannot_save_events_is_not_called_unreachable() {
    let mut facts = healthy();
    fill_volume(&mut facts);
    facts.serving.edges[0].state = EdgeState::Unreachable(Duration::from_secs(480));
    let details = build(&facts).serving.unwrap().details;
    assert_eq!(
        details[0],
        "Edge eu-1 has not confirmed events for 8 min, so receipts wait for it."
    );
}

#[test]
fn funding_is_ok_only_with_a_date_and_without_problems() {
    #[rustfmt::skip]
    let cases: &[Case] = &[
        (|_| {}, "ok", "Renewals are funded until 2027-01-15."),
        (|it| funds(it).funding.outlasts_forecast = true, "ok", "Renewals are funded until at least"),
        (|it| funds(it).funding.funded_until_ms = 0, "unknown", "The funding date is unknown"),
        (|it| it.funding = None, "unknown", "Funding is visible only with"),
        (|it| it.funding = Some(Err(Unreadable)), "unknown", "The renewal plan cannot be read"),
        (|it| funds(it).is_wallet_empty = true, "critical", "The publishers' wallets are out of"),
        (|it| funds(it).funding.add_mist = Some(1), "critical", "The publishers' wallets cannot pay"),
        (|it| funds(it).budget_shortfalls.push("too small".into()), "critical", "Too small."),
        (|it| funds(it).files_expired = 1, "critical", "1 file expired"),
        (|it| funds(it).files_at_risk = 2, "critical", "2 files may expire"),
        (|it| funds(it).files_failing = 2, "warning", "2 files failed to renew."),
        (|it| funds(it).files_expiring = 2, "warning", "2 files will expire within 14 days"),
        (|it| funds(it).is_nothing_renewed = true, "ok", "No stored file is set to renew"),
        (|it| disable_uploads(it, true), "ok", "Uploads are disabled and no file renews"),
        (|it| disable_uploads(it, false), "unknown", "The funding date is unknown"),
        (|it| funds(it).is_budget_spent = true, "warning", "The deployment's daily budget"),
        (|it| funds(it).blocked_uploads = Some("blocked".into()), "warning", "Blocked."),
        (|it| funds(it).stale_epoch = Some("stale".into()), "warning", "Stale."),
    ];
    check(|report| report.funding, cases);
}

#[test]
fn backups_and_jobs_are_ok_only_when_they_work() {
    let backups: &[Case] = &[
        (|_| {}, "ok", "Backups are current: catalog 5 s old."),
        (|it| it.backups.as_mut().unwrap().state = "pending".into(), "unknown", "The first backup"),
        (|it| it.backups.as_mut().unwrap().state = "off".into(), "warning", "Backups are"),
        (
            |it| it.backups.as_mut().unwrap().state = "failing".into(),
            "critical",
            "Backups are failing",
        ),
        (|it| it.backups = Err(Unreadable), "unknown", "The backup state cannot be read"),
    ];
    check(|report| report.backups, backups);
    let jobs: &[Case] = &[
        (|_| {}, "ok", "None of 1 background job is failing."),
        (|it| it.jobs.clear(), "unknown", "No background job"),
        (|it| it.job_reports = Err(Unreadable), "unknown", "The jobs of other control planes"),
        (|it| fail_job(it, 5_000), "warning", "Job a has been failing on b for 5 s: disk full."),
        (|it| fail_job(it, 60_000), "critical", "Job a has been failing"),
    ];
    check(|report| report.jobs, jobs);
}

#[test]
fn a_long_list_of_problems_is_cut_and_keeps_the_closing_fact() {
    let mut facts = healthy();
    facts.serving.reached_caps = Ok((0..100).map(|index| format!("vault {index}")).collect());
    let report = build(&facts);
    assert_eq!(report.summary, "Serving with warnings, funded, backed up, no job failing");
    assert_eq!(report.funded_until_ms, FUNDED_UNTIL_MS);
    assert_eq!(
        report.serving.unwrap().details[7..],
        ["There are 92 more problems.", "3 edges in 2 regions are serving."]
    );
}

#[test]
fn declined_backups_are_no_problem_and_are_not_called_backed_up() {
    let mut facts = Facts { declines_backups: true, ..healthy() };
    facts.backups.as_mut().unwrap().state = "off".into();
    let report = build(&facts);
    assert_eq!(report.state, "ok");
    assert_eq!(report.summary, "Serving, funded, backups off by choice, no job failing");
}
