//! Plays a scenario against a deployment, and checks after every step:
//!
//! - The day's spending is within the budgets.
//! - No file is shown as expired while Walrus has it, and no upload has failed.
//! - A renewing file that is five days from its expiry has a warning that is firing.
//! - No renewing file is lost, unless the scenario has shortages. Then that warning came first, and an alert stays afterwards.
//!
//! The control plane works on at most one occasion a day, which is harder for it than continuous time.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde_json::json;
use wcdn_dev::standin::chain::FIRST_EPOCH;
use wcdn_proto::BlobId;
use wcdn_tests::bytes;

use super::{
    conditions::{DAY, EPOCH, HOUR},
    deployment::{Deployment, File, SITE_VAULT},
    ledger::Ledger,
    scenario::{Action, BUDGET, DEFAULT_EPOCHS, LIMITED, OWNER_BUDGET, SCRATCH, Scenario, VAULTS},
};

/// The alert rules that announce a loss.
const WARNINGS: [&str; 5] = [
    "renewals-overdue",
    "renewals-failing",
    "renewal-budget-short",
    "renewal-wallet-short",
    "epoch-stale",
];

/// The alert rule that reports a loss.
const LOSS: &str = "renewing-files-expired";

/// Time before an expiry from which a warning must fire.
const WARNING_LEAD: u64 = 5 * DAY;

const FILE_BYTES: usize = 200;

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
}

pub(super) struct Model {
    deployment: Deployment,
    scenario: Scenario,
    ledger: Ledger,
    /// The time of the current step.
    time: u64,
    /// The files after the last step.
    files: Vec<File>,
    /// The number of distinct contents so far.
    contents: u64,
    /// Whether the last step may have left work for the next day's budget.
    is_busy: bool,
    /// The price of the last purchase that the control plane has seen.
    known_price_percent: u64,
    /// The latest end epoch before which a warning was firing.
    warned_epoch: u32,
    /// The lost blobs, with their vaults.
    lost: BTreeMap<BlobId, String>,
    /// Whether a step after the first year had no warning. One that fires all the time would announce nothing.
    was_quiet: bool,
    steps_in_outage: u64,
}

impl Model {
    /// Runs a scenario, and prints its history.
    pub(super) async fn run(scenario: Scenario) -> Outcome {
        println!("seed {}", scenario.seed);
        let mut model = Self {
            deployment: Box::pin(Deployment::start(DEFAULT_EPOCHS)).await,
            scenario,
            ledger: Ledger::default(),
            time: 0,
            files: Vec::new(),
            contents: 0,
            is_busy: false,
            known_price_percent: 100,
            warned_epoch: 0,
            lost: BTreeMap::new(),
            was_quiet: false,
            steps_in_outage: 0,
        };
        Box::pin(model.set_up()).await;
        while model.time < model.scenario.duration {
            Box::pin(model.step()).await;
        }
        assert!(model.was_quiet, "a warning was firing at every step after the first year");
        let outcome = Outcome {
            renewals: model.ledger.renewals,
            early_renewals: model.ledger.early_renewals,
            steps_in_outage: model.steps_in_outage,
            lost_vaults: model.lost.into_values().collect(),
            cost_ratio: model.ledger.paid as f64 / model.ledger.minimum as f64,
        };
        println!("seed {}: {outcome:?}", model.scenario.seed);
        outcome
    }

    /// Stores the first files before there is a budget, so that they expire together.
    async fn set_up(&mut self) {
        for vault in VAULTS {
            let settings = json!({
                "name": vault.name,
                "owner": vault.owner,
                "epochs": vault.epochs,
                "renew": vault.renews,
                "batch": vault.batches,
            });
            self.deployment.post("/vaults", settings).await;
            self.perform(Action::Upload { vault: vault.name, files: vault.first_files }).await;
        }
        self.deployment.create_site().await;
        self.perform(Action::Deploy).await;
        self.files = self.deployment.settle().await;
        self.ledger.record(&self.deployment, &self.files).await;
        self.set_owner_budget(OWNER_BUDGET).await;
        self.deployment.set_budget(BUDGET).await;
        self.deployment.settle().await;
    }

    async fn step(&mut self) {
        let owner_budget_before = self.scenario.owner_budget(self.time);
        self.time = self.next_time();
        let conditions = self.scenario.conditions(self.time);
        if conditions != self.deployment.conditions {
            self.log(&format!("{conditions:?}"));
        }
        self.steps_in_outage += u64::from(conditions.purchases.is_some());
        self.deployment.advance(self.time, conditions).await;
        let owner_budget = self.scenario.owner_budget(self.time);
        if owner_budget != owner_budget_before {
            self.set_owner_budget(owner_budget).await;
        }
        let actions = self.scenario.take_actions(self.time);
        let has_restarted = actions.iter().any(|action| matches!(action, Action::Restart(_)));
        for action in actions {
            Box::pin(self.perform(action)).await;
        }
        self.files = self.deployment.settle().await;

        let spending = self.ledger.record(&self.deployment, &self.files).await;
        if spending.total > 0 {
            self.log(&format!("{spending:?}, {} renewals so far", self.ledger.renewals));
        }
        spending.assert_within_budgets(conditions.price_percent, self.known_price_percent);
        // An interrupted request counts against the budget even if it bought nothing, and its price is never seen.
        self.is_busy = spending.total > 0 || has_restarted;
        if has_restarted {
            self.known_price_percent = self.known_price_percent.min(conditions.price_percent);
        } else if spending.total > 0 {
            self.known_price_percent = conditions.price_percent;
        }
        self.check_files();
        self.check_alerts().await;
        self.delete_expired_files().await;
    }

    /// Returns the next time at which something can become due or possible. Users act at the first step after their time.
    fn next_time(&self) -> u64 {
        let warning_time = self.epoch_end() - WARNING_LEAD;
        let stops = [
            self.is_busy.then_some(self.time),
            self.scenario.purchase_outage_end(self.time),
            (self.time < warning_time && self.has_file_in_last_epoch()).then_some(warning_time),
        ];
        let stop = stops.into_iter().flatten().fold(self.epoch_end(), u64::min);
        // Each step gets a whole budget, because the previous one has left the 24-hour window.
        let time = stop.max(self.deployment.now() + DAY + 60);
        time.max(time - time % EPOCH + 2 * HOUR)
    }

    async fn perform(&mut self, action: Action) {
        self.log(&format!("{action:?}"));
        match action {
            Action::Upload { vault, files } => {
                for _ in 0..files {
                    let content = self.new_content();
                    let name = format!("{}.bin", self.contents);
                    self.deployment.upload(vault, &name, &content).await;
                }
            }
            Action::Overwrite(number) => {
                let Some(file) = self.take_file(number) else { return };
                let content = self.new_content();
                self.deployment.upload(&file.vault, &file.name, &content).await;
            }
            Action::Delete(number) => {
                let Some(file) = self.take_file(number) else { return };
                self.deployment.post("/files/delete", json!({"files": [file.id]})).await;
            }
            Action::Deploy => {
                // The style sheet never changes, so the live deploy also depends on the oldest quilt.
                let style = Bytes::from_static(b"body { margin: 0 }");
                let files = [("index.html", self.new_content()), ("style.css", style)];
                self.deployment.deploy(&files).await;
            }
            Action::Restart(shutdown) => self.deployment.restart(shutdown).await,
        }
    }

    fn check_files(&mut self) {
        let epoch = self.deployment.simulator().chain.epoch();
        for file in self.files.iter().filter(|file| !file.is_pending()) {
            assert_ne!(file.status, "failed", "{file:?}");
            if self.deployment.end_epoch(file).is_some() {
                assert_eq!(file.status, "certified", "Walrus has {file:?}");
            } else if file.vault != SCRATCH.name
                && self.lost.insert(file.blob.unwrap(), file.vault.clone()).is_none()
            {
                self.log(&format!("lost {}/{}", file.vault, file.name));
                let seed = self.scenario.seed;
                assert!(self.scenario.may_lose_files, "seed {seed} lost {file:?}");
                assert_eq!(self.warned_epoch, epoch, "seed {seed}: no warning preceded {file:?}");
            }
        }
    }

    async fn check_alerts(&mut self) {
        if self.time + WARNING_LEAD >= self.epoch_end() && self.has_file_in_last_epoch() {
            self.log("a file is about to expire");
            self.deployment.wait_for_alert(&WARNINGS).await;
            self.warned_epoch = self.deployment.simulator().chain.epoch() + 1;
        }
        if !self.lost.is_empty() {
            let mut rules = vec![LOSS];
            // Without a confirmed epoch, the control plane cannot know of the loss.
            if !self.deployment.conditions.confirms_epoch() {
                rules.extend(WARNINGS);
            }
            self.deployment.wait_for_alert(&rules).await;
        }
        if !self.was_quiet && self.time > 365 * DAY {
            self.was_quiet = !self.deployment.is_firing(&WARNINGS).await;
        }
    }

    /// Deletes the files that have expired. The alert for their loss must outlast them.
    async fn delete_expired_files(&mut self) {
        let expired = self.files.iter().filter(|file| file.status == "expired");
        let ids = Vec::from_iter(expired.map(|file| file.id.clone()));
        if !ids.is_empty() {
            self.deployment.post("/files/delete?force=true", json!({"files": ids})).await;
        }
    }

    async fn set_owner_budget(&mut self, frost: u64) {
        self.log(&format!("the budget of {} is {frost}", LIMITED.owner));
        let limits = json!({"owner": LIMITED.owner, "maxFrostPerDay": frost});
        self.deployment.post("/limits", limits).await;
    }

    /// Selects a stored file outside the site, which no other action of this step then selects.
    fn take_file(&mut self, number: usize) -> Option<File> {
        let is_eligible = |file: &File| {
            file.vault != SITE_VAULT
                && !file.is_pending()
                && self.deployment.end_epoch(file).is_some()
        };
        let mut eligible = Vec::from_iter(self.files.iter().filter(|file| is_eligible(file)));
        // File IDs are random, so the order of the API would make the choice differ between runs.
        eligible.sort_by(|a, b| a.name.cmp(&b.name));
        let file = eligible[number.checked_rem(eligible.len())?].clone();
        self.files.retain(|other| other.id != file.id);
        Some(file)
    }

    fn new_content(&mut self) -> Bytes {
        self.contents += 1;
        bytes(self.contents, FILE_BYTES)
    }

    fn epoch_end(&self) -> u64 {
        (self.time / EPOCH + 1) * EPOCH
    }

    /// Checks whether a renewing file expires at the end of this epoch.
    fn has_file_in_last_epoch(&self) -> bool {
        let next_epoch = self.deployment.simulator().chain.epoch() + 1;
        let mut renewing = self.files.iter().filter(|file| file.vault != SCRATCH.name);
        renewing
            .any(|file| !file.is_pending() && self.deployment.end_epoch(file) == Some(next_epoch))
    }

    fn log(&self, event: &str) {
        let epoch = u64::from(FIRST_EPOCH) + self.time / EPOCH;
        println!("epoch {epoch}, day {:2}: {event}", self.time % EPOCH / DAY);
    }
}
