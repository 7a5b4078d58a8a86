//! A failing background job is named by the status, the doctor and an alert.

use std::time::Duration;

use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{interval, timeout},
};
use wcdn_proto::pb::admin::v1::{
    AlertRule, CheckStatus, DiagnoseRequest, GetStatusRequest, JobStatus, ListAlertsRequest,
    RuleKind, SetRuleRequest, alert_service_client::AlertServiceClient,
    doctor_service_client::DoctorServiceClient,
};

use crate::stage::{PATIENCE, Stage};

/// Jobs, each with a table that it cannot work without.
const JOBS: [(&str, &str); 7] = [
    ("aggregate-activity", "traffic_news"),
    ("check-domains", "domains"),
    ("load-drains", "region_drains"),
    ("publish-names", "moved_names"),
    ("run-bulk-operations", "bulk_jobs"),
    ("run-imports", "imports"),
    ("sweep-uploads", "upload_urls"),
];

/// Jobs that do not use the database in a deployment without edges, origins or uploads.
const WITHOUT_DATABASE: &[&str] = &[
    // These have finished, or use only the table of leases.
    "disable-backups",
    "hold-leases",
    "remove-walrus-sites",
    "take-over-publishing",
    // These have no work.
    "check-corruption-reports",
    "cordon-edges",
    "free-spool",
    "match-blocks",
    "preload-uploads",
    "probe-origins",
    "recommend-scaling",
    "save-custom-events",
    "save-receipts",
    "save-traffic",
    "sweep-edges",
    "warm-new-edges",
    "warn-of-expiry",
];

/// For each lease, a job that is among its last to start.
const ONE_JOB_PER_LEASE: [&str; 11] = [
    "aggregate-activity",
    "check-domains",
    "cordon-edges",
    "evaluate-alerts",
    "expire-s3-objects",
    "fan-out-events",
    "match-blocks",
    "probe-origins",
    "prune-changes",
    "renew-files",
    "run-imports",
];

const REFERENCE: &str = include_str!("../../../docs/reference/jobs.md");

#[tokio::test]
async fn each_failing_job_is_named_until_it_recovers() {
    let stage = Stage::with(|config| {
        config.alerts.interval = "100ms".parse().unwrap();
        config.limits.key_per_minute = 1_000_000;
    })
    .await;
    let mut alerts = AlertServiceClient::new(stage.channel());
    // The built-in rule waits for five minutes of real time.
    let rule = AlertRule {
        name: "job-failing".into(),
        kind: RuleKind::Threshold.into(),
        figure: "jobs_failing".into(),
        by: "job".into(),
        enabled: true,
        ..AlertRule::default()
    };
    alerts.set_rule(stage.keyed(SetRuleRequest { rule: Some(rule) })).await.unwrap();
    let options = SqliteConnectOptions::new().filename(&stage.config.store.path);
    let mut database =
        SqliteConnection::connect_with(&options.busy_timeout(PATIENCE)).await.unwrap();

    for (name, table) in JOBS {
        rename(&mut database, table, "hidden").await;
        skip_time_until(&stage, name, async || {
            let response = alerts.list_alerts(stage.keyed(ListAlertsRequest::default())).await;
            let alerts = response.unwrap().into_inner().alerts;
            alerts.iter().any(|alert| alert.subject == name && alert.summary.contains(name))
                && find(&stage, name).await.failing_for_ms >= 60_000
        })
        .await;
        assert!(find(&stage, name).await.problem.contains(table));
        let status = stage.admin.clone().get_status(stage.keyed(GetStatusRequest {})).await;
        let answer = status.unwrap().into_inner().health.unwrap().jobs.unwrap();
        assert!(answer.state == "critical" && format!("{answer:?}").contains(name), "{answer:?}");
        let mut doctor = DoctorServiceClient::new(stage.channel());
        let checks = doctor.diagnose(stage.keyed(DiagnoseRequest::default())).await.unwrap();
        let check = checks.into_inner().checks.into_iter().find(|it| it.subject == name).unwrap();
        assert!(check.status() == CheckStatus::Fail && check.message.contains(table), "{check:?}");

        rename(&mut database, "hidden", table).await;
        skip_time_until(&stage, name, async || find(&stage, name).await.problem.is_empty()).await;
        assert!(find(&stage, name).await.last_error.contains(table));
    }
    for job in list(&stage).await {
        assert!(REFERENCE.contains(&format!("`{}`", job.name)), "{} is not documented", job.name);
    }
}

#[tokio::test]
async fn no_job_hides_that_it_cannot_use_the_database() {
    let stage = Stage::begin().await;
    // Leases are acquired independently, and the jobs of one lease start together.
    for name in ONE_JOB_PER_LEASE {
        skip_time_until(&stage, name, async || !find(&stage, name).await.name.is_empty()).await;
    }
    let unaware = async || {
        let mut names = jobs_without_failures(&stage).await;
        names.retain(|name| !WITHOUT_DATABASE.contains(&name.as_str()));
        names
    };
    assert!(unaware().await.len() > 30);
    let options = SqliteConnectOptions::new().filename(&stage.config.store.path);
    let mut database =
        SqliteConnection::connect_with(&options.busy_timeout(PATIENCE)).await.unwrap();
    // Without the table of leases, most jobs would stop instead.
    let tables = "SELECT name FROM sqlite_master WHERE type = 'table' \
                  AND name <> 'jobs' AND name NOT LIKE 'sqlite_%'";
    let tables: Vec<String> = sqlx::query_scalar(tables).fetch_all(&mut database).await.unwrap();
    let drops = String::from_iter(tables.iter().map(|table| format!("DROP TABLE {table};")));
    let script = format!("PRAGMA foreign_keys = OFF; BEGIN IMMEDIATE; {drops} COMMIT");
    sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut database).await.unwrap();

    let mut pace = interval(Duration::from_millis(50));
    let skip = async {
        while !unaware().await.is_empty() {
            stage.plane.advance_job_clock(Duration::from_secs(600));
            pace.tick().await;
        }
    };
    assert!(timeout(PATIENCE, skip).await.is_ok(), "these look healthy: {:?}", unaware().await);
}

/// Reads the metrics, which need no database.
async fn jobs_without_failures(stage: &Stage) -> Vec<String> {
    let mut admin = TcpStream::connect(stage.plane.admin_addr()).await.unwrap();
    admin.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").await.unwrap();
    let mut metrics = String::new();
    admin.read_to_string(&mut metrics).await.unwrap();
    assert!(metrics.contains("wcdn_control_job_failures_total"), "{metrics}");
    let series = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("wcdn_control_job_failures_total{name=\""));
    series.filter_map(|rest| rest.strip_suffix("\"} 0")).map(str::to_owned).collect()
}

async fn rename(database: &mut SqliteConnection, from: &str, to: &str) {
    let statement = AssertSqlSafe(format!("ALTER TABLE {from} RENAME TO {to}"));
    sqlx::query(statement).execute(database).await.unwrap();
}

async fn skip_time_until(stage: &Stage, job: &str, mut is_done: impl AsyncFnMut() -> bool) {
    let mut pace = interval(Duration::from_millis(50));
    let skip = async {
        while !is_done().await {
            stage.plane.advance_job_clock(Duration::from_secs(20));
            pace.tick().await;
        }
    };
    assert!(timeout(PATIENCE, skip).await.is_ok(), "{:?}", find(stage, job).await);
}

async fn list(stage: &Stage) -> Vec<JobStatus> {
    let status = stage.admin.clone().get_status(stage.keyed(GetStatusRequest {})).await;
    status.unwrap().into_inner().jobs
}

async fn find(stage: &Stage, name: &str) -> JobStatus {
    list(stage).await.into_iter().find(|job| job.name == name).unwrap_or_default()
}
