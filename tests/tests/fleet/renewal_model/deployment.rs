//! A control plane process and a Walrus simulator, whose clocks a test moves together. By default there is no edge, so no
//! cache can save an expired file. Times are seconds since the start of the simulator's first epoch.

use std::time::Duration;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::time::timeout;
use wcdn_dev::{
    Topology, ports,
    standin::{Standin, chain::FIRST_EPOCH},
};
use wcdn_proto::{BlobId, ContentId, Span};
use wcdn_tests::{
    backups, client::Client, control_plane::wall_clock, eventually, signal::Signal,
    uploader::Uploader,
};

use super::conditions::{AMPLE_BALANCE, Conditions, EPOCH};

/// The name of the first site, and of its vault.
pub(super) const SITE: &str = "blog";
pub(super) const SITE_VAULT: &str = "site-blog";

/// Seconds after which the control plane starts another renewal round, and retries an upload that waits for budget.
const ROUND_INTERVAL: u64 = 601;

pub(super) struct Deployment {
    /// The process, its disk and the simulator.
    pub(super) servers: backups::Deployment,
    /// The address of the S3 API.
    pub(super) s3_host: String,
    pub(super) api: Uploader,
    pub(super) conditions: Conditions,
    /// The Unix time of time 0.
    origin: u64,
    /// Seconds by which the control plane's clock is ahead.
    offset: u64,
    /// The time after which a round must have started to count as current.
    jumped_to: u64,
    /// Whether something has changed that the current round may have missed.
    needs_round: bool,
    /// The publisher's spending before the current round.
    paid_before_round: u64,
}

/// The current version of a file.
#[derive(Debug, Clone)]
pub(super) struct File {
    pub(super) id: String,
    pub(super) vault: String,
    pub(super) name: String,
    pub(super) version: u64,
    pub(super) status: String,
    pub(super) is_encrypted: bool,
    /// The blob or quilt that holds it now.
    pub(super) blob: Option<BlobId>,
    /// The reason why it is not stored.
    pub(super) problem: String,
    /// The Unix time at which a postponed upload is retried.
    next_try: Option<u64>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Shutdown {
    Graceful,
    Kill,
}

impl File {
    fn parse(json: &Value) -> Self {
        let text = |key: &str| json[key].as_str().unwrap().to_owned();
        let content = json["blobId"].as_str().map(|id| id.parse::<ContentId>().unwrap());
        let next_try = json["nextTryAt"].as_str().map(|at| at.parse::<jiff::Timestamp>().unwrap());
        Self {
            id: text("id"),
            vault: text("vault"),
            name: text("name"),
            version: json["version"].as_u64().unwrap(),
            status: text("status"),
            is_encrypted: json["serverSideEncryption"] == true,
            blob: content.map(|content| content.blob()),
            problem: json["problem"].as_str().unwrap_or_default().to_owned(),
            next_try: next_try.map(|at| at.as_second().unsigned_abs()),
        }
    }

    /// Returns `VAULT/NAME`.
    pub(super) fn path(&self) -> String {
        format!("{}/{}", self.vault, self.name)
    }

    /// Returns the name of the site that it belongs to, if any.
    pub(super) fn site(&self) -> Option<&str> {
        self.vault.strip_prefix("site-")
    }

    pub(super) fn was_stored(&self) -> bool {
        !self.is_pending() && self.status != "failed"
    }

    pub(super) fn is_pending(&self) -> bool {
        self.status == "received" || self.status == "storing"
    }
}

impl Deployment {
    /// Starts a deployment without a budget. `default_epochs` is the term of the site, and of vaults that set none.
    pub(super) async fn start(default_epochs: u32, change: impl FnOnce(&mut Topology)) -> Self {
        let mut servers = Box::pin(backups::Deployment::create(|topology| {
            topology.regions = 0;
            topology.epoch_duration = Duration::from_secs(EPOCH);
            let control = &mut topology.control;
            // Each refresh makes several gRPC calls. A shorter interval takes CPU time from the model and from other tests.
            control.walrus.refresh_interval = Span::millis(150);
            control.alerts.interval = Span::millis(250);
            control.sites.retained_deploys = 2;
            control.storing.epochs = default_epochs;
            // Batches close and uploads are retried only when the test moves the clock.
            control.storing.quilt_delay = Span::secs(ROUND_INTERVAL / 2);
            control.storing.retry_after = Span::secs(ROUND_INTERVAL);
            control.storing.give_up_after = Span::secs(200 * EPOCH);
            // Nothing is backed up until a recovery file exists.
            control.backup.catalog_interval = Span::secs(60);
            change(topology);
        }))
        .await;
        let origin = wall_clock();
        let simulator = servers.fleet.cluster.standin().unwrap();
        simulator.chain.set_epoch(FIRST_EPOCH, origin * 1_000);
        simulator.change_publisher_faults(|faults| {
            faults.wallet_frost = Some(AMPLE_BALANCE);
            faults.wallet_mist = Some(AMPLE_BALANCE);
        });
        let s3_host = format!("127.0.0.1:{}", ports::quiet().unwrap());
        servers.seat.set("WCDN_LISTEN__S3", &s3_host);
        servers.seat.set_clock(0);
        servers.start().await;
        Self {
            api: servers.api(),
            servers,
            s3_host,
            conditions: Conditions::HEALTHY,
            origin,
            offset: 0,
            jumped_to: 0,
            needs_round: true,
            paid_before_round: 0,
        }
    }

    pub(super) fn simulator(&self) -> &Standin {
        self.servers.fleet.cluster.standin().unwrap()
    }

    /// Returns the time on the control plane's clock, which also advances in real time.
    pub(super) fn now(&self) -> u64 {
        wall_clock() + self.offset - self.origin
    }

    /// Converts a time to Unix milliseconds.
    pub(super) fn unix_ms(&self, time: u64) -> u64 {
        (self.origin + time) * 1_000
    }

    /// Returns the control plane's Unix time in milliseconds.
    pub(super) fn now_ms(&self) -> u64 {
        wcdn_store::now_ms() + self.offset * 1_000
    }

    /// Returns the epoch at whose start the simulator drops a file, or `None` if it does not have the file.
    pub(super) fn end_epoch(&self, file: &File) -> Option<u32> {
        self.simulator().end_epoch(&file.blob?)
    }

    pub(super) async fn publisher_stats(&self) -> Value {
        self.servers
            .fleet
            .client
            .get(&format!("{}/_stats", self.servers.fleet.publisher()))
            .await
            .json()
    }

    /// Jumps to a later time, which must not be in the first hour of an epoch: the control plane then allows for a late change.
    pub(super) async fn advance(&mut self, time: u64, conditions: Conditions) {
        // While the process is suspended, it cannot see the new time with the old chain, or the reverse.
        self.servers.process().suspend().await;
        // The jump can interrupt a round or its requests. The model skips an idle epoch, so it needs an undisturbed round.
        self.needs_round |= time / EPOCH != self.now() / EPOCH;
        if conditions != self.conditions {
            conditions.apply(self.conditions, &self.servers.fleet).await;
            self.conditions = conditions;
            self.needs_round = true;
        }
        let epochs = time / EPOCH;
        let started_ms = self.unix_ms(epochs * EPOCH);
        self.simulator().chain.set_epoch(FIRST_EPOCH + epochs as u32, started_ms);
        self.set_clock(time);
        self.jumped_to = time;
        self.servers.process().signal(Signal::Continue);
    }

    /// Restarts the control plane. If the current round buys something, this interrupts the round.
    pub(super) async fn restart(&mut self, shutdown: Shutdown) {
        self.wait_for_round_or(async |this: &Self| this.paid().await != this.paid_before_round)
            .await;
        self.api.client = Client::default();
        match shutdown {
            Shutdown::Graceful => self.servers.stop().await,
            Shutdown::Kill => self.servers.kill().await,
        }
        self.start_process().await;
    }

    /// Starts the control plane after it has stopped.
    pub(super) async fn start_process(&mut self) {
        self.servers.start().await;
        self.api = self.servers.api();
        self.needs_round = true;
    }

    /// Makes the next [`Self::settle`] run a renewal round and close every batch.
    pub(super) fn mark_changed(&mut self) {
        self.needs_round = true;
    }

    /// Waits until the control plane has done all that it can do today, and returns the files.
    pub(super) async fn settle(&mut self) -> Vec<File> {
        self.wait_for_round().await;
        loop {
            // A round can end before the budget does, so rounds repeat until one buys nothing.
            let paid = self.paid().await;
            if self.needs_round || paid != self.paid_before_round {
                self.wait_for_balances().await;
                self.needs_round = false;
                self.paid_before_round = paid;
                self.jumped_to = self.now() + ROUND_INTERVAL;
                self.set_clock(self.jumped_to);
                self.wait_for_round().await;
            }
            let files = self.wait_for_uploads().await;
            if self.paid().await == self.paid_before_round {
                return files;
            }
        }
    }

    /// Restarts the control plane with a daily budget in FROST.
    pub(super) async fn set_budget(&mut self, frost: u64) {
        self.servers.seat.set("WCDN_STORING__MAX_FROST_PER_DAY", &frost.to_string());
        self.restart(Shutdown::Graceful).await;
    }

    /// Sends a request that must succeed, and returns its JSON. `Value::Null` sends no body.
    pub(super) async fn change(&mut self, method: Method, path: &str, body: Value) -> Value {
        self.needs_round = true;
        self.call(method, path, body).await
    }

    pub(super) async fn post(&mut self, path: &str, body: Value) -> Value {
        self.change(Method::POST, path, body).await
    }

    /// Like [`Self::change`], for a request that has no effect on renewal.
    pub(super) async fn call(&self, method: Method, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = self.api.ask(method, path, "application/json", body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
        reply.json()
    }

    /// Uploads a file, and returns its ID.
    pub(super) async fn upload(&mut self, vault: &str, name: &str, content: &Bytes) -> String {
        self.needs_round = true;
        self.api.upload_to(vault, name, content).await
    }

    pub(super) async fn create_site(&mut self, site: &str) {
        self.api.has_tenant("bob").await;
        self.post("/sites", json!({"name": site, "owner": "bob"})).await;
    }

    /// Deploys a site, makes it live without waiting for Walrus, and returns the deploy's ID.
    pub(super) async fn deploy(&mut self, site: &str, files: &[(&str, Bytes)]) -> String {
        let manifest = Vec::from_iter(files.iter().map(|(path, content)| {
            let digest = blake3::hash(content).to_string();
            json!({"path": path, "digest": digest, "size": content.len()})
        }));
        let deploy = self.post(&format!("/sites/{site}/deploys"), json!({"files": manifest})).await;
        for missing in deploy["missing"].as_array().unwrap() {
            let (_, content) = files.iter().find(|(path, _)| missing["path"] == *path).unwrap();
            let name = missing["uploadName"].as_str().unwrap();
            self.upload(&format!("site-{site}"), name, content).await;
        }
        let id = deploy["id"].as_str().unwrap();
        self.post(&format!("/sites/{site}/deploys/{id}/publish?instant=true"), json!({})).await;
        id.to_owned()
    }

    /// Checks whether an alert of one of these rules is firing.
    pub(super) async fn is_firing(&self, rules: &[&str]) -> bool {
        let alerts = self.list("/alerts").await;
        alerts.iter().any(|alert| rules.iter().any(|rule| alert["rule"] == *rule))
    }

    /// Waits for an evaluation of the alert rules. A step can be so short that it has none, and then no alert resolves.
    pub(super) async fn evaluate_alerts(&mut self) {
        let time = self.now() + 60;
        self.set_clock(time);
        let since = (self.origin + time) as f64;
        eventually("the alert rules have been evaluated", async || {
            let name = "wcdn_control_job_last_success_timestamp_seconds";
            self.servers.seat.metric(name, "evaluate-alerts").await >= since - 1.0
        })
        .await;
    }

    pub(super) async fn wait_for_alert(&self, rules: &[&str]) {
        let condition = format!("one of these alerts fires: {}", rules.join(", "));
        eventually(&condition, async || self.is_firing(rules).await).await;
    }

    pub(super) async fn files(&self) -> Vec<File> {
        self.list("/files").await.iter().map(File::parse).collect()
    }

    pub(super) async fn list(&self, path: &str) -> Vec<Value> {
        let path = format!("{path}?limit=1000");
        let reply = self.api.ask(Method::GET, &path, "text/plain", "").await;
        let page = reply.json();
        assert!(reply.status.is_success() && page["next"].is_null(), "{path}: {reply:?}");
        page["items"].as_array().unwrap().clone()
    }

    async fn paid(&self) -> u64 {
        self.publisher_stats().await["paid_frost"].as_u64().unwrap()
    }

    fn set_clock(&mut self, time: u64) {
        self.offset = self.origin + time - wall_clock();
        self.servers.seat.set_clock(i32::try_from(self.offset).unwrap());
    }

    async fn wait_for_round(&mut self) {
        self.wait_for_round_or(async |_: &Self| false).await;
    }

    /// Waits until a round that started after the last jump has finished, or until `is_done`.
    async fn wait_for_round_or(&mut self, is_done: impl AsyncFn(&Self) -> bool) {
        let since = (self.origin + self.jumped_to) as f64;
        let mut limit = Duration::from_secs(1);
        loop {
            let this = &*self;
            let waiting = eventually("a renewal round has finished", async || {
                let name = "wcdn_storing_renewal_round_timestamp_seconds";
                this.servers.seat.metric(name, "").await >= since || is_done(this).await
            });
            if timeout(limit, Box::pin(waiting)).await.is_ok() {
                return;
            }
            // A jump during an earlier round starts no new one, because the interval counts from the end of a round.
            self.set_clock(self.now() + ROUND_INTERVAL);
            limit *= 2;
        }
    }

    async fn wait_for_balances(&self) {
        eventually("the control plane has read the wallet", async || {
            // An unknown balance has no metric.
            let mut expected = 0;
            if self.conditions.reports_balances() {
                self.simulator().change_publisher_faults(|faults| {
                    expected = faults.wallet_frost.unwrap() + faults.wallet_mist.unwrap();
                    // Only whole refills count. Each needs gas, and moves 6 WAL or 0.5 SUI. The SUI refills come first.
                    let (frost, mist) = (faults.main_wallet_frost, faults.main_wallet_mist);
                    if faults.wallet_mist >= Some(6_000_000_000) {
                        expected += (frost / 6_000_000_000).min(mist / 10_000_000) * 6_000_000_000;
                    }
                    expected += mist / 510_000_000 * 500_000_000;
                });
            }
            self.servers.seat.metric("wcdn_wallet_balance", "").await == expected as f64
        })
        .await;
    }

    /// Waits until every upload is stored or postponed, and returns the files.
    async fn wait_for_uploads(&self) -> Vec<File> {
        let files = parking_lot::Mutex::new(Vec::new());
        eventually("every upload is stored or postponed", async || {
            let listed = self.files().await;
            let now = self.origin + self.now();
            let is_settled = |file: &File| !file.is_pending() || file.next_try > Some(now);
            let are_settled = listed.iter().all(is_settled);
            *files.lock() = listed;
            are_settled
        })
        .await;
        files.into_inner()
    }
}
