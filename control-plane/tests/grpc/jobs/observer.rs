//! Follows one job through the status, the doctor and the alerts. The fleet tests include this file too.

use std::time::Duration;

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, sleep},
};
use tonic::{Request, transport::Channel};
use wcdn_control_plane::ControlPlane;
use wcdn_proto::pb::admin::v1::{
    AlertRule, CheckStatus, DeleteRuleRequest, DiagnoseRequest, GetStatusRequest,
    GetStatusResponse, JobStatus, ListAlertsRequest, RuleKind, SetRuleRequest,
    admin_service_client::AdminServiceClient, alert_service_client::AlertServiceClient,
    doctor_service_client::DoctorServiceClient,
};

/// The jobs that recover only with a working Sui full node. `tests/tests/fleet/monitoring/jobs.rs` follows them.
pub(crate) const FULL_NODE_JOBS: [&str; 3] =
    ["read-epoch", "read-wallets", "check-walrus-site-versions"];

const TIMEOUT: Duration = Duration::from_secs(60);

/// The longest interval of a job.
const HOUR: Duration = Duration::from_secs(3_600);

/// More than the five minutes that an item's failures must span, and less than the 15 after which it is forgotten.
const RETRY_SKIP: Duration = Duration::from_secs(6 * 60);

/// The default of `alerts.interval`.
const ALERT_SKIP: Duration = Duration::from_secs(5);

/// An operator who watches one job.
pub(crate) struct Observer<'a> {
    pub(crate) plane: &'a ControlPlane,
    pub(crate) channel: Channel,
    pub(crate) key: &'a str,
    pub(crate) job: &'a str,
}

impl Observer<'_> {
    /// Waits until the job keeps failing with an error that contains `cause`. `work` gives it something to do.
    pub(crate) async fn expect_failure(&self, cause: &str, mut work: impl AsyncFnMut()) {
        let failure = async || self.job_status().await.filter(|job| job.problem.contains(cause));
        self.skip_until("fail", HOUR, &mut work, async || failure().await.is_some()).await;
        let is_lasting = async || {
            failure().await.is_some_and(|job| job.failing_for_ms >= 60_000)
                && self.is_persistent().await
        };
        self.skip_until("keep failing", RETRY_SKIP, work, is_lasting).await;
    }

    /// Checks that the status, the doctor and a new alert name the job.
    pub(crate) async fn expect_reports(&self, cause: &str) {
        let job = self.job;
        // The report lists only a few jobs, and a skip makes every running pass look stuck until it ends.
        let is_named = async || {
            let answer = self.status().await.health.unwrap().jobs.unwrap();
            let finding = format!("Job {job} has been failing");
            answer.state == "critical" && format!("{answer:?}").contains(&finding)
        };
        self.skip_until("be in the health report", Duration::ZERO, async || {}, is_named).await;

        let mut doctor = DoctorServiceClient::new(self.channel.clone());
        let checks = doctor.diagnose(self.keyed(DiagnoseRequest::default())).await.expect(job);
        let check = checks.into_inner().checks.into_iter().find(|check| check.subject == job);
        let check = check.expect(job);
        assert!(check.status() == CheckStatus::Fail && check.message.contains(cause), "{check:?}");

        // The built-in rule waits for five minutes of real time. A new rule also cannot have an alert from an earlier fault.
        let rule = AlertRule {
            name: job.into(),
            kind: RuleKind::Threshold.into(),
            figure: "jobs_failing".into(),
            by: "job".into(),
            enabled: true,
            ..AlertRule::default()
        };
        let mut alerts = AlertServiceClient::new(self.channel.clone());
        alerts
            .set_rule(self.keyed(SetRuleRequest { rule: Some(rule), precondition: None }))
            .await
            .expect(job);
        let has_fired = async || {
            let firing = alerts.list_alerts(self.keyed(ListAlertsRequest::default())).await;
            let firing = firing.expect(job).into_inner().alerts;
            firing.iter().any(|it| it.rule == job && it.subject == job && it.summary.contains(job))
        };
        self.skip_until("have an alert", ALERT_SKIP, async || {}, has_fired).await;
        alerts.delete_rule(self.keyed(DeleteRuleRequest { name: job.into() })).await.expect(job);
    }

    /// Waits until the job runs and is not failing.
    pub(crate) async fn expect_healthy(&self, work: impl AsyncFnMut()) {
        let is_healthy = async || self.job_status().await.is_some_and(|job| job.problem.is_empty());
        self.skip_until("be healthy", RETRY_SKIP, work, is_healthy).await;
    }

    /// Skips time and calls `work` in turn, until `is_done`.
    pub(crate) async fn skip_until(
        &self,
        goal: &str,
        skip: Duration,
        mut work: impl AsyncFnMut(),
        mut is_done: impl AsyncFnMut() -> bool,
    ) {
        let deadline = Instant::now() + TIMEOUT;
        let mut pause = Duration::from_millis(100);
        while !is_done().await {
            let job = self.job;
            assert!(Instant::now() < deadline, "{job} must {goal}: {:?}", self.job_status().await);
            // A long skip after the work would make the job forget a failed item.
            self.plane.advance_job_clock(skip);
            work().await;
            self.plane.advance_job_clock(Duration::from_secs(1));
            // Every skip starts most jobs. The pause grows until a busy host finishes their passes between two skips.
            sleep(pause).await;
            pause = (pause * 2).min(Duration::from_secs(2));
        }
    }

    pub(crate) async fn job_status(&self) -> Option<JobStatus> {
        self.status().await.jobs.into_iter().find(|job| job.name == self.job)
    }

    pub(crate) async fn status(&self) -> GetStatusResponse {
        let mut admin = AdminServiceClient::new(self.channel.clone());
        admin.get_status(self.keyed(GetStatusRequest {})).await.expect(self.job).into_inner()
    }

    /// Reads the metric that shows whether a retry has failed too.
    async fn is_persistent(&self) -> bool {
        let mut admin = TcpStream::connect(self.plane.admin_addr()).await.unwrap();
        admin.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").await.unwrap();
        let mut metrics = String::new();
        admin.read_to_string(&mut metrics).await.unwrap();
        metrics.contains(&format!("wcdn_control_job_failing{{name=\"{}\"}} 1", self.job))
    }

    fn keyed<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("x-api-key", self.key.parse().unwrap());
        request
    }
}
