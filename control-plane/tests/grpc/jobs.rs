//! Every background job fails in turn, and the status, the doctor and an alert name it.
//!
//! Each job in the reference has a row in one of the tables, or a reason in [`INFALLIBLE`].

#[path = "jobs/deployment.rs"]
mod deployment;
#[path = "jobs/observer.rs"]
mod observer;
#[path = "jobs/work.rs"]
mod work;

use std::time::Duration;

use self::{
    Fault::{DamagedFile, MissingColumn, MissingTable, RejectedWrite},
    deployment::{Configure, Deployment},
    work::Work,
};

const REFERENCE: &str = include_str!("../../../docs/reference/jobs.md");

/// Jobs whose pass has no step that can fail.
const INFALLIBLE: [(&str, &str); 5] = [
    ("sweep-edges", "it only updates memory; save-receipts writes the results"),
    ("collect-confirmations", "it only copies confirmations within memory"),
    ("recommend-scaling", "it only computes a gauge; write-audit-log writes its entries"),
    ("check-corruption-reports", "any response is a verdict, which record-origin-health writes"),
    ("check-full-nodes", "any response is a node's health, which stays in memory"),
];

const EVENT_LOG: &[Row] = &[
    row("publish-names", MissingTable("moved_names")),
    row("run-bulk-operations", MissingTable("bulk_jobs")),
    row("update-warm-set", MissingTable("warm_head")),
    row("index-ids", MissingTable("changed_ids")),
    row("prune-event-log", MissingTable("frames")),
    row("prune-changes", MissingTable("receipts")),
    row("match-blocks", MissingColumn("blocks", "match_at_ms")).after(Work::Block),
    row("check-domains", MissingTable("domains")),
    row("reconcile-domains", MissingTable("verified_hosts")),
    row("prune-deploys", MissingTable("deploys")),
    row("store-manifests", MissingTable("site_manifests")),
    row("remove-walrus-sites", MissingTable("walrus_sites")).at_startup(),
];

const EDGES: &[Row] = &[
    row("load-drains", MissingTable("region_drains")),
    row("probe-origins", MissingTable("origin_health")),
    row("record-origin-health", MissingTable("origin_notes")),
    row("cordon-edges", RejectedWrite("DELETE ON cordons")).after(STALE_CORDON).at_startup(),
    row("save-receipts", RejectedWrite("INSERT ON nodes")).during(Work::NewEdge),
    row("warm-new-edges", MissingTable("traffic_contents")).during(Work::NewEdge),
    row("preload-uploads", MissingTable("blobs")).during(Work::NewEdge),
];

const UPLOADS: &[Row] = &[
    row("store-uploads", MissingTable("blobs")),
    row("count-uploads", MissingTable("blobs")),
    row("plan-renewals", MissingTable("blobs")),
    row("renew-files", MissingTable("blobs")),
    row("refresh-import-expiry", MissingTable("blobs")),
    row("expire-files", MissingTable("files")),
    row("count-expired-files", MissingTable("expiry_losses")),
    row("run-imports", MissingTable("imports")),
    row("follow-wallets", MissingTable("follows")),
    row("measure-quilts", MissingTable("warm_blobs")),
    row("expire-s3-objects", MissingColumn("vaults", "lifecycle_due_ms")),
    row("upgrade-vaults", MissingColumn("vaults", "defaults_version")),
    row("sweep-uploads", MissingTable("upload_urls")),
    row("record-upload-rejections", MissingTable("upload_rejections")).at_startup(),
    row("free-spool", MissingTable("spool_leases")).once_running_with(RELEASED_ENTRY),
    row("read-prices", MissingTable("observed_price")),
    row("take-over-publishing", MissingTable("unconfirmed_purchases")).at_startup(),
];

const RECORDS: &[Row] = &[
    row("aggregate-activity", MissingTable("traffic_news")),
    row("compact-analytics", MissingTable("traffic_head")),
    row("prune-analytics", MissingTable("traffic_head")),
    row("enforce-traffic-caps", MissingTable("tenant_limits")),
    // Each request for the status is work for this job.
    row("save-key-usage", MissingTable("api_key_uses")),
    row("notify-expiring-keys", MissingColumn("api_keys", "told_ms")),
    row("prune-audit-log", MissingTable("reserved_names_head")),
    row("save-traffic", MissingTable("traffic_news"))
        .after(Work::S3Upload)
        .during(Work::S3Download),
    row("write-audit-log", MissingTable("audit_writers")).at_startup(),
    row("disable-backups", MissingTable("backup_state")).at_startup(),
];

const NOTIFICATIONS: &[Row] = &[
    // The job reports a source that it cannot read, and still evaluates the rules.
    row("evaluate-alerts", MissingTable("master_key_problems")),
    row("send-alerts", MissingColumn("alert_notices", "next_at_ms")),
    row("prune-alerts", MissingTable("alert_deliveries")),
    row("fan-out-events", MissingTable("outbox")),
    row("send-webhooks", MissingTable("deliveries")),
    row("prune-webhook-deliveries", MissingTable("deliveries")),
    row("save-custom-events", MissingTable("webhooks")).during(Work::CustomEvent),
    row("reseal-alert-channels", RejectedWrite("UPDATE ON alert_channels"))
        .after(Work::AlertChannel)
        .at_startup_with(deployment::rotate_cluster_key),
];

/// Leases follow real time, so this row takes several seconds.
const LEASES: &[Row] =
    &[row("hold-leases", RejectedWrite("UPDATE ON jobs WHEN NEW.name = 'domains'")).at_startup()];

const FILES: &[Row] = &[
    row("back-up-catalog", BACKUP_FOLDER).during(Work::NewVault),
    row("back-up-database", BACKUP_FOLDER).during(SNAPSHOT_REQUEST),
    row("track-backup-keys", MissingTable("backup_keys")),
    row("measure-backups", MissingTable("backup_keys")),
    // The job needs the snapshot that `back-up-database` has taken by now.
    row("verify-backups", BACKUP_FOLDER),
    row("check-master-key", MissingTable("versions")),
    row("rewrap-keys", MissingTable("versions")),
    row("reload-certificate", DamagedFile("tls.crt", "cannot reload the certificate")),
    row("read-committee", DamagedFile("committee.json", "committee.json")),
];

const TESTNET: &[Row] = &[
    row("refresh-origin-pool", DamagedFile("operators.json", "operator list is malformed")),
    row("poll-walrus-sites", MissingTable("walrus_sites")),
    row("check-walrus-site-expiry", MissingTable("walrus_sites")),
    row("prune-walrus-sites", MissingTable("walrus_site_tombstones")),
    row("save-epoch", RejectedWrite("UPDATE ON walrus_epoch")).after(Work::SavedEpoch).at_startup(),
    // The job needs the epoch of the previous row.
    row("warn-of-expiry", MissingTable("expiry_counts")),
];

const POSTGRES: &[Row] = &[
    row("report-jobs", MissingTable("job_reports")),
    row("load-edges", MissingTable("nodes")),
    row("load-cordons", MissingTable("cordons")),
    row("invalidate-walrus-sites", MissingTable("walrus_sites")).at_startup(),
    row("build-indexes", MissingColumn("vaults", "lifecycle_due_ms"))
        .once_running_with(Work::None)
        .after(Work::Sql("DROP INDEX vaults_lifecycle"))
        .at_startup(),
];

const BACKUP_FOLDER: Fault = DamagedFile("backups", "cannot use the backup destination");

const STALE_CORDON: Work = Work::Sql("INSERT INTO cordons VALUES ('gone', 3, '', 'test', 0)");

/// A deleted upload that a download still reads.
const RELEASED_ENTRY: Work = Work::Sql(
    "INSERT INTO spool_leases VALUES ('entry', 1, 0, (unixepoch() + 3600) * 1000, unixepoch() * 1000)",
);

const SNAPSHOT_REQUEST: Work =
    Work::Sql("UPDATE backup_state SET snapshot_requested_ms = snapshot_at_ms");

#[derive(Clone, Copy)]
struct Row {
    job: &'static str,
    fault: Fault,
    /// Done once, before the fault.
    preparation: Work,
    /// Repeated while the test waits for the failure and for the recovery.
    work: Work,
    /// Delays the rest until the job has succeeded once, with this work.
    first_pass: Option<Work>,
    /// Makes the control plane start with the fault in place, and with this change.
    restart: Option<Configure>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    MissingTable(&'static str),
    MissingColumn(&'static str, &'static str),
    /// A trigger aborts these writes.
    RejectedWrite(&'static str),
    /// A file with garbage replaces this file or folder. The second value is part of the expected error.
    DamagedFile(&'static str, &'static str),
}

#[test]
fn every_documented_job_has_a_row() {
    let tables =
        [EVENT_LOG, EDGES, UPLOADS, RECORDS, NOTIFICATIONS, LEASES, FILES, TESTNET, POSTGRES];
    let mut covered = Vec::from_iter(tables.concat().iter().map(|row| row.job));
    covered.extend(observer::FULL_NODE_JOBS);
    covered.extend(INFALLIBLE.map(|(job, _)| job));
    covered.sort_unstable();
    assert_eq!(covered, documented_jobs());
}

#[tokio::test]
async fn failing_jobs_of_the_event_log_and_sites_are_named() {
    Box::pin(fail_in_turn(Deployment::start(|_, _| {}, None).await, EVENT_LOG)).await;
}

#[tokio::test]
async fn failing_jobs_of_edges_and_origins_are_named() {
    Box::pin(fail_in_turn(Deployment::start(|_, _| {}, None).await, EDGES)).await;
}

#[tokio::test]
async fn failing_jobs_of_uploads_are_named() {
    Box::pin(fail_in_turn(Deployment::start(|_, _| {}, None).await, UPLOADS)).await;
}

#[tokio::test]
async fn failing_jobs_that_keep_records_are_named() {
    Box::pin(fail_in_turn(Deployment::start(deployment::s3, None).await, RECORDS)).await;
}

#[tokio::test]
async fn failing_jobs_of_alerts_and_webhooks_are_named() {
    Box::pin(fail_in_turn(Deployment::start(|_, _| {}, None).await, NOTIFICATIONS)).await;
}

#[tokio::test]
async fn a_lease_that_cannot_be_acquired_is_named() {
    Box::pin(fail_in_turn(Deployment::start(|_, _| {}, None).await, LEASES)).await;
}

#[tokio::test]
async fn failing_jobs_of_backups_keys_and_files_are_named() {
    Box::pin(fail_in_turn(Deployment::start(deployment::files, None).await, FILES)).await;
}

#[tokio::test]
async fn failing_jobs_of_a_public_network_are_named() {
    Box::pin(fail_in_turn(Deployment::start(deployment::testnet, None).await, TESTNET)).await;
}

#[tokio::test]
async fn failing_jobs_of_a_shared_database_are_named() {
    let postgres = Some(crate::replicas::server().await);
    Box::pin(fail_in_turn(Deployment::start(deployment::walrus_sites, postgres).await, POSTGRES))
        .await;
}

async fn fail_in_turn(mut deployment: Deployment, rows: &[Row]) {
    // Neighbors with the same fault share it, because each skip of the clock runs most jobs.
    for group in rows.chunk_by(|row, next| row.fault == next.fault && next.restart.is_none()) {
        let Row { fault, restart, .. } = group[0];
        for row in group {
            row.prepare(&deployment).await;
        }
        match restart {
            Some(configure) => {
                deployment = Box::pin(deployment.restart_with(fault, configure)).await
            }
            None => deployment.surroundings.apply(fault).await,
        }
        let mut edge = None;
        for Row { job, work, .. } in group {
            let observer = deployment.observe(job);
            observer
                .expect_failure(fault.cause(), async || edge = work.run(&deployment).await)
                .await;
            // The doctor would wait for the edge's self-test.
            drop(edge.take());
            observer.expect_reports(fault.cause()).await;
        }
        deployment.surroundings.repair(fault).await;
        for Row { job, work, .. } in group {
            deployment
                .observe(job)
                .expect_healthy(async || edge = work.run(&deployment).await)
                .await;
        }
    }
    let documented = documented_jobs();
    for job in deployment.observe("").status().await.jobs {
        assert!(documented.contains(&job.name.as_str()), "{} is not documented", job.name);
    }
    deployment.stage.stop().await;
}

/// Returns the sorted names in the first column of the reference's tables of jobs.
fn documented_jobs() -> Vec<&'static str> {
    let (_, tables) = REFERENCE.split_once("\n## ").unwrap();
    let cells = tables.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    let mut jobs = Vec::from_iter(cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)));
    jobs.sort_unstable();
    jobs
}

const fn row(job: &'static str, fault: Fault) -> Row {
    let work = Work::None;
    Row { job, fault, preparation: work, work, first_pass: None, restart: None }
}

impl Row {
    const fn after(self, preparation: Work) -> Self {
        Self { preparation, ..self }
    }

    const fn during(self, work: Work) -> Self {
        Self { work, ..self }
    }

    const fn once_running_with(self, work: Work) -> Self {
        Self { first_pass: Some(work), ..self }
    }

    const fn at_startup(self) -> Self {
        self.at_startup_with(|_, _| {})
    }

    const fn at_startup_with(self, configure: Configure) -> Self {
        Self { restart: Some(configure), ..self }
    }

    /// Waits until the job runs and has recovered from the faults of earlier rows, and gives it its work.
    async fn prepare(&self, deployment: &Deployment) {
        let observer = deployment.observe(self.job);
        observer.expect_healthy(async || {}).await;
        if let Some(work) = self.first_pass {
            work.run(deployment).await;
            let has_succeeded =
                async || observer.job_status().await.is_some_and(|it| it.last_success_at_ms > 0);
            observer
                .skip_until("succeed", Duration::from_secs(60), async || {}, has_succeeded)
                .await;
        }
        self.preparation.run(deployment).await;
    }
}

impl Fault {
    /// Returns a part of the error that the fault causes.
    fn cause(self) -> &'static str {
        match self {
            MissingTable(cause) | MissingColumn(_, cause) | DamagedFile(_, cause) => cause,
            RejectedWrite(_) => "the write is rejected",
        }
    }
}
