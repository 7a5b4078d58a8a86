//! Plays a scenario against a deployment, and checks after every step:
//!
//! - The day's spending is within the budgets (`ledger.rs`).
//! - Any harm has a firing alert, or is named in the recovery report (`expiry.rs` and `harm.rs`).
//! - In a mixed scenario, everything that is listed can be read (`readable.rs`), and nothing is more public than before
//!   (`privacy.rs`).
//!
//! The control plane works on at most one occasion a day, which is harder for it than continuous time.

use std::collections::BTreeSet;

use wcdn_dev::Topology;
use wcdn_proto::{ByteSize, Span};

use super::{
    conditions::{DAY, EPOCH, HOUR, epoch_end, log},
    deployment::{Deployment, File, SITE},
    disaster,
    expiry::{Expiry, WARNING_LEAD, has_file_in_last_epoch},
    harm,
    ledger::Ledger,
    player::{Interruptions, Player},
    privacy::{self, PlainCopies},
    readable,
    scenario::{BUDGET, OWNER_BUDGET, Scenario},
    users::{SPOOL_BYTES, Users},
    vaults::{FILLERS, LIMITED},
};
use crate::support::walrus_contents::WalrusContents;

/// The cases that a run has covered.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) renewals: u64,
    pub(super) early_renewals: u64,
    pub(super) steps_in_outage: u64,
    /// The vaults that lost a renewing file.
    pub(super) lost_vaults: BTreeSet<String>,
    /// The total cost, divided by [`Ledger::minimum`].
    pub(super) cost_ratio: f64,
    /// The kinds of actions and the situations that have occurred.
    pub(super) cases: BTreeSet<&'static str>,
}

pub(super) struct Model {
    player: Player,
    scenario: Scenario,
    ledger: Ledger,
    expiry: Expiry,
    walrus: WalrusContents,
    plain_copies: PlainCopies,
    /// The time of the current step.
    time: u64,
    /// Whether the last step may have left work for the next day's budget.
    is_busy: bool,
    /// The lowest price that the control plane may still take for the current one.
    known_price_percent: u64,
    steps_in_outage: u64,
}

impl Model {
    /// Runs a scenario, and prints its history.
    pub(super) async fn run(scenario: Scenario) -> Outcome {
        println!("seed {}", scenario.seed);
        let deployment = Box::pin(Deployment::start(scenario.default_epochs, |topology| {
            if scenario.is_mixed {
                enable_features(topology);
            }
        }))
        .await;
        let mut model = Self {
            player: Player::new(Users::new(deployment)),
            scenario,
            ledger: Ledger::default(),
            expiry: Expiry::default(),
            walrus: WalrusContents::default(),
            plain_copies: PlainCopies::default(),
            time: 0,
            is_busy: false,
            known_price_percent: 100,
            steps_in_outage: 0,
        };
        Box::pin(model.set_up()).await;
        while model.time < model.scenario.duration {
            Box::pin(model.step()).await;
        }
        assert!(model.expiry.was_quiet, "a warning was firing at every late step");
        let outcome = Outcome {
            renewals: model.ledger.renewals,
            early_renewals: model.ledger.early_renewals,
            steps_in_outage: model.steps_in_outage,
            lost_vaults: model.expiry.lost.into_values().collect(),
            cost_ratio: model.ledger.paid as f64 / model.ledger.minimum as f64,
            cases: model.player.cases,
        };
        println!("seed {}: {outcome:?}", model.scenario.seed);
        outcome
    }

    /// Stores the first files before there is a budget, so that they expire together.
    async fn set_up(&mut self) {
        let users = &mut self.player.users;
        for vault in self.scenario.vaults {
            users.create_vault(vault).await;
            for _ in 0..vault.first_files {
                users.upload_new(vault.name).await;
            }
        }
        users.create_site(SITE).await;
        users.deploy(SITE).await;
        self.player.files = users.deployment.settle().await;
        self.ledger.record(&users.deployment, &self.player.files).await;
        users.set_budget(LIMITED.owner, OWNER_BUDGET).await;
        users.deployment.set_budget(BUDGET).await;
        users.deployment.settle().await;
        if self.scenario.is_mixed {
            for vault in &FILLERS {
                users.create_vault(vault).await;
                users.set_budget(vault.owner, 1).await;
            }
            disaster::enable_backups(&users.deployment).await;
            Box::pin(self.check_access()).await;
            disaster::wait_until_backed_up(self.deployment()).await;
        }
    }

    async fn step(&mut self) {
        self.advance().await;
        let actions = self.scenario.take_actions(self.time);
        let interruptions = Box::pin(self.player.play(self.time, actions)).await;
        let files = self.player.users.deployment.settle().await;
        self.record_cases(&files);
        self.player.files = files;

        self.check_spending(&interruptions).await;
        let Player { users, files, .. } = &mut self.player;
        harm::check_uploads(&users.deployment, &mut users.expected, files).await;
        self.expiry.check_files(&users.deployment, &self.scenario, files);
        self.expiry.check_alerts(&mut users.deployment, &self.scenario, files, self.time).await;
        if self.scenario.is_mixed {
            Box::pin(self.check_access()).await;
        }
        Box::pin(self.finish_step()).await;
    }

    /// Moves to the next step's time, outages and budget.
    async fn advance(&mut self) {
        let time = self.next_time();
        if self.scenario.is_mixed && time >= epoch_end(self.time) {
            // Blobs expire now, and the edge's cache must not hide that. The edge keeps the manifests of sites.
            self.deployment().servers.operator().purge_all().await;
        }
        self.time = time;
        let users = &mut self.player.users;
        let conditions = self.scenario.conditions(time);
        if conditions != users.deployment.conditions {
            log(time, &format!("{conditions:?}"));
        }
        self.steps_in_outage += u64::from(conditions.purchases.is_some());
        users.deployment.advance(time, conditions).await;
        let frost = self.scenario.owner_budget(time);
        if frost != users.expected.budgets[LIMITED.owner] {
            log(time, &format!("the budget of {} is {frost}", LIMITED.owner));
            users.set_budget(LIMITED.owner, frost).await;
        }
    }

    /// Returns the next time at which something can become due or possible. Users act at the first step after their time.
    fn next_time(&self) -> u64 {
        let warning_time = epoch_end(self.time) - WARNING_LEAD;
        let needs_warning = self.time < warning_time
            && has_file_in_last_epoch(self.deployment(), &self.player.files);
        let stops = [
            self.is_busy.then_some(self.time),
            self.scenario.purchase_outage_end(self.time),
            needs_warning.then_some(warning_time),
        ];
        let stop = stops.into_iter().flatten().fold(epoch_end(self.time), u64::min);
        // Each step gets a whole budget, because the previous one has left the 24-hour window.
        let time = stop.max(self.deployment().now() + DAY + 60);
        time.max(time - time % EPOCH + 2 * HOUR)
    }

    async fn check_spending(&mut self, interruptions: &Interruptions) {
        let deployment = &self.player.users.deployment;
        let price_percent = deployment.conditions.price_percent;
        let renewals = self.ledger.renewals;
        let spending = self.ledger.record(deployment, &self.player.files).await;
        if spending.total > 0 {
            log(self.time, &format!("{spending:?}, {} renewals so far", self.ledger.renewals));
        }
        if self.player.was_spool_full && self.ledger.renewals > renewals {
            self.player.cases.insert("renewal with a full spool");
        }
        let databases = 1 + u64::from(interruptions.has_recovered);
        spending.assert_within_budgets(price_percent, self.known_price_percent, databases);
        // An interrupted request counts against the budget even if it bought nothing, and its price is never seen.
        let was_interrupted = interruptions.has_restarted || interruptions.has_recovered;
        self.is_busy = spending.total > 0 || was_interrupted;
        // A frozen full node gives a restarted control plane the price from the start of the outage.
        let is_frozen = deployment.conditions.chain.is_some_and(|outage| outage.is_frozen);
        if spending.total > 0 && !was_interrupted && !is_frozen {
            self.known_price_percent = price_percent;
        } else {
            self.known_price_percent = self.known_price_percent.min(price_percent);
        }
    }

    /// Checks what viewers and S3 clients can read.
    async fn check_access(&mut self) {
        let Player { users: Users { deployment, expected, .. }, files, cases, .. } =
            &mut self.player;
        let operator = deployment.servers.operator();
        operator.sees(1).await;
        operator.barrier().await;
        privacy::check_files(deployment, expected, files).await;
        privacy::check_sites(deployment, expected).await;
        privacy::check_walrus(deployment, expected, &mut self.walrus).await;
        if self.plain_copies.check(deployment, expected, files) {
            cases.insert("encryption at renewal");
        }
        readable::check_files(deployment, expected, files).await;
        readable::check_bucket(deployment, expected).await;
        readable::check_sites(deployment, expected).await;
        expected.changed_files.clear();
    }

    async fn finish_step(&mut self) {
        let Player { users, files, is_spool_full, .. } = &mut self.player;
        // The alert for the loss of expired files must outlast them.
        let is_gone = |file: &mut File| file.status == "expired" || file.status == "failed";
        users.delete(&Vec::from_iter(files.extract_if(.., is_gone)), true).await;
        if *is_spool_full {
            // Stored and lost uploads have freed some space.
            users.fill_spool().await;
            users.deployment.wait_for_alert(&["uploads-blocked"]).await;
        }
        if self.scenario.is_mixed {
            disaster::wait_until_backed_up(&users.deployment).await;
        }
    }

    /// Records the situations that the files after this step show.
    fn record_cases(&mut self, files: &[File]) {
        let player = &mut self.player;
        for file in files {
            let Some(old) = player.files.iter().find(|old| old.id == file.id) else { continue };
            if file.status != "certified" {
                continue;
            }
            if file.vault == LIMITED.name && old.is_pending() && old.problem.contains("budget") {
                player.cases.insert("upload after a wait for budget");
            }
            if old.was_stored() && old.blob != file.blob {
                log(self.time, &format!("repacked {}", file.path()));
                player.cases.insert("repack");
                if file.site().is_some() {
                    player.site_repacked_at = Some(self.time);
                }
            }
        }
    }

    fn deployment(&self) -> &Deployment {
        &self.player.users.deployment
    }
}

/// Adds an edge, backups and a small spool.
fn enable_features(topology: &mut Topology) {
    topology.regions = 1;
    let control = &mut topology.control;
    control.uploads.max_spool = ByteSize::new(SPOOL_BYTES as u64);
    control.uploads.max_file = control.uploads.max_spool;
    // Only the model deletes deploys and snapshots.
    control.sites.retained_deploys = 100;
    control.backup.retention = Span::secs(200 * EPOCH);
    control.backup.snapshot_interval = control.backup.retention;
    control.backup.catalog_interval = Span::millis(200);
}
