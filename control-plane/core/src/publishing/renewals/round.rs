//! One renewal round: visits the blobs that are due in order of priority, and admits those that can be paid for.

mod encryption;
mod parts;

use std::collections::BTreeSet;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use parking_lot::Mutex;
use tokio::sync::Mutex as AsyncMutex;
use wcdn_proto::BlobId;
use wcdn_store::{
    now_ms,
    publishing::{
        budget::{ExceededBudget, Purchase},
        expiry::{Cohort, Holder, PAGE_ROWS, RenewalProblem, StoredBlob},
    },
};

use super::{
    attempt::RenewalError,
    order::{Tier, sweep_order},
    planning::TaskPlanner,
    progress::Progress,
    retry::{RetryGate, STUCK_UNTIL_NEXT_ROUND, is_blob_at_fault, retry_at_ms},
    task::{DueBlob, Task},
};
use crate::{
    backups::KeysNotBackedUp,
    jobs::{RetryForever as _, expect_within},
    publishing::{BLOB_TIME_LIMIT, PublishingLeader},
    renewal::{Outlook, Urgency, renewal_epochs},
};

/// A renewal round.
pub(super) struct Round<'a> {
    leader: &'a PublishingLeader,
    outlook: &'a Outlook,
    started_ms: u64,
    retries: RetryGate,
    /// The risk to new keys when the round began. A backup that is late for a moment must not cause a plain renewal later on.
    key_risk: Option<KeysNotBackedUp>,
    /// Admits blobs one at a time, in order of arrival.
    gate: AsyncMutex<()>,
    progress: Mutex<Progress<Task>>,
    /// Problems to save after the current page.
    problems: Mutex<Vec<(BlobId, Cohort, RenewalProblem)>>,
}

/// The reason why a blob is not downloaded in this round.
enum Hold {
    /// The publishers are failing with this error.
    Publishers(String),
    Wallet,
    /// Every payer's budget is used up for today.
    Budget,
    /// The blob costs more than every payer can spend in a day.
    TooExpensive,
}

const WALLET_PROBLEM: &str =
    "the publisher's wallet has too little WAL or SUI; the operator must fund it";
const BUDGET_PROBLEM: &str =
    "the daily storage budget is too small to renew the file in time; see `wcdn usage`";
const TOO_EXPENSIVE_PROBLEM: &str =
    "renewing the file costs more than the whole daily storage budget; see `wcdn usage`";

const DAY_MS: u64 = 86_400_000;

/// Time after which a round ends and the next one starts, so that days of work cannot keep a more urgent blob waiting.
pub(super) const MAX_ROUND_MS: u64 = 3_600_000;

impl<'a> Round<'a> {
    pub(super) fn new(
        leader: &'a PublishingLeader,
        outlook: &'a Outlook,
        retries: RetryGate,
        key_risk: Option<KeysNotBackedUp>,
    ) -> Self {
        Self {
            leader,
            outlook,
            started_ms: now_ms(),
            retries,
            key_risk,
            gate: AsyncMutex::new(()),
            progress: Mutex::new(Progress::new()),
            problems: Mutex::default(),
        }
    }

    /// Renews what is due and can be paid for. Returns whether a renewal failed.
    pub(super) async fn run(self) -> bool {
        let store = self.leader.store();
        loop {
            let cohorts = store.retry_forever("list cohorts", || store.list_cohorts()).await;
            let plan = &self.outlook.plan;
            // A cohort that is no longer due is visited once more, to clear its problems.
            let failing = self.outlook.census.groups.iter().filter(|group| group.is_failing());
            let ends = failing.map(|group| group.key.cohort.end_epoch());
            let last_end = ends.fold(plan.last_due_end_epoch(), u32::max);
            for (cohort, tier) in sweep_order(cohorts, plan.epoch(), last_end) {
                self.sweep(cohort, tier).await;
            }
            let probe = self.progress.lock().take_probe();
            let Some(probe) = probe else { break };
            self.run_tasks(vec![probe]).await;
            if !self.progress.lock().is_proven() {
                break;
            }
        }
        self.progress.lock().has_failed()
    }

    async fn sweep(&self, cohort: Cohort, tier: Tier) {
        let store = self.leader.store();
        let config = &self.leader.shared.config;
        let mut planner = TaskPlanner::new(self.leader, &self.outlook.plan, self.encrypts());
        let mut last = None;
        let mut visited_parts = BTreeSet::new();
        while self.is_plan_current() {
            let read_page = || store.expiry_page(cohort, last.as_ref(), PAGE_ROWS);
            let page = store.retry_forever("list renewals", read_page).await;
            let mut blobs = page.renewals(config.epochs);
            blobs.retain(|blob| self.tier(cohort, blob) == tier);
            let mut tasks = Vec::new();
            let split_files = page.split_files();
            for blob in blobs {
                if visited_parts.contains(&blob.id) {
                    continue;
                }
                let Some(due) = self.if_due(cohort, blob) else { continue };
                match split_files.get(&due.blob.id) {
                    Some(file) => tasks.extend(
                        Box::pin(self.plan_parts(cohort, tier, *file, &mut visited_parts)).await,
                    ),
                    None => tasks.extend(Box::pin(planner.add(due)).await),
                }
                // Each blob of the page can add all parts of its file.
                if !split_files.is_empty() && tasks.len() >= PAGE_ROWS as usize {
                    Box::pin(self.run_tasks(std::mem::take(&mut tasks))).await;
                }
            }
            self.run_tasks(tasks).await;
            last = page.last;
            if last.is_none() {
                let tasks = Box::pin(planner.finish()).await;
                return self.run_tasks(tasks).await;
            }
        }
    }

    /// Runs tasks, and then those that replace the failed ones.
    async fn run_tasks(&self, mut tasks: Vec<Task>) {
        while !tasks.is_empty() {
            // Renew concurrently, so that one slow blob cannot delay the others until they expire.
            let alternatives: Vec<Vec<Task>> = stream::iter(tasks)
                .map(|task| Box::pin(self.attempt(task)))
                .buffer_unordered(self.leader.shared.config.at_once.max(1))
                .collect()
                .await;
            tasks = alternatives.into_iter().flatten().collect();
        }
        self.save_problems().await;
    }

    /// Checks that the round has time left, and that the epoch has neither ended nor been corrected.
    fn is_plan_current(&self) -> bool {
        now_ms().abs_diff(self.started_ms) < MAX_ROUND_MS
            && self.leader.shared.committees.epoch() == Some(self.outlook.plan.epoch())
    }

    fn tier(&self, cohort: Cohort, blob: &StoredBlob) -> Tier {
        let is_stuck =
            blob.problem.retry_at_ms > 0 && blob.problem.message != TOO_EXPENSIVE_PROBLEM;
        if is_stuck && cohort.is_expired() && self.started_ms > self.expiry_ms(cohort) + DAY_MS {
            Tier::Lost
        } else if blob.is_live_site {
            Tier::LiveSites
        } else {
            Tier::Others
        }
    }

    fn expiry_ms(&self, cohort: Cohort) -> u64 {
        let inputs = &self.outlook.plan.inputs;
        inputs.clock.start_ms(inputs.end_epoch(cohort))
    }

    /// Returns how pressing a renewal is if `payer` pays for it.
    fn urgency(&self, cohort: Cohort, payer: &Holder) -> Urgency {
        let plan = &self.outlook.plan;
        match cohort {
            Cohort::Recoverable(_) => Urgency::Late,
            Cohort::Certified(_) => {
                let end_epoch = plan.inputs.end_epoch(cohort);
                plan.urgency(&payer.owner, end_epoch, renewal_epochs(payer.epochs))
            }
        }
    }

    fn if_due(&self, cohort: Cohort, blob: StoredBlob) -> Option<DueBlob> {
        // An empty file is certified without a purchase, and so has no end.
        let is_empty = cohort == Cohort::Certified(0) && blob.id == self.leader.shared.empty_blob;
        if is_empty || self.retries.skips(&blob.problem, self.started_ms) {
            return None;
        }
        let urgency = self.urgency(cohort, blob.payers().next()?);
        if urgency == Urgency::NotDue && !blob.problem.message.is_empty() {
            self.problems.lock().push((blob.id, cohort, RenewalProblem::default()));
        }
        (urgency >= Urgency::Due).then_some(DueBlob { blob, cohort, urgency })
    }

    /// Runs one task if it can be paid for. Returns the tasks to try in its place.
    async fn attempt(&self, task: Task) -> Vec<Task> {
        let leader = self.leader;
        let encoding = leader.shared.encoding;
        let first = task.first();
        let ids: Vec<BlobId> = task.blobs().iter().map(|due| due.blob.id).collect();
        // A concurrent upload of the same content stores it for at least as long.
        let Some(_claim) = leader.try_claim_blobs(ids) else { return Vec::new() };
        if first.cohort == Cohort::Certified(0)
            && !leader.is_link_due(&first.blob.id, self.outlook.plan.epoch()).await
        {
            return Vec::new();
        }
        let gate = self.gate.lock().await;
        if !self.is_plan_current() {
            return Vec::new();
        }
        let cheaper = task.without_later_quilts(encoding);
        let payer = match (self.admit(&task, cheaper.is_some()).await, cheaper) {
            (Ok(payer), _) => payer,
            (Err(Hold::Wallet | Hold::Budget), Some(cheaper)) => return cheaper,
            (Err(Hold::TooExpensive), _) if matches!(task, Task::Repack(_)) => {
                let fallback = task.fallback(encoding);
                self.report_plain_renewals(&task, &fallback, TOO_EXPENSIVE_PROBLEM).await;
                return fallback;
            }
            (Err(hold), _) => {
                self.hold_back(&task, &hold);
                return self.plan_other_vaults(&task);
            }
        };
        // The gate stays closed until this attempt has shown that the publishers work.
        let is_proven = self.progress.lock().is_proven();
        let _gate = if is_proven {
            drop(gate);
            None
        } else {
            Some(gate)
        };
        let renewal = match &task {
            Task::Renew(due) => leader.renew_blob(&due.blob, due.cohort, payer).boxed(),
            Task::Repack(_) | Task::Salvage(_) => {
                leader.repack(&task, payer, self.key_risk).boxed()
            }
            Task::Encrypt(row, _) => leader.encrypt_file(&task, *row, payer, self.key_risk).boxed(),
        };
        let result = expect_within(BLOB_TIME_LIMIT, "a renewal", renewal).await;
        let Err(error) = result else {
            self.progress.lock().record_success();
            return self.plan_other_vaults(&task);
        };
        leader.release_budget(&task.claim_id()).await;
        let alternatives = self.record_failure(&task, &error);
        self.report_plain_renewals(&task, &alternatives, &error.to_string()).await;
        match error {
            RenewalError::Obsolete | RenewalError::Budget if alternatives.is_empty() => {
                self.plan_other_vaults(&task)
            }
            _ => alternatives,
        }
    }

    /// Claims the cost from the budget of the first vault that can pay. One owner's budget must not let another owner's file
    /// with the same bytes expire. A task that `can_shrink` does not use up a budget that it exceeds.
    async fn admit<'b>(&self, task: &'b Task, can_shrink: bool) -> Result<&'b Holder, Hold> {
        let shared = &*self.leader.shared;
        let budgets = &self.outlook.plan.inputs.budgets;
        let claim_id = task.claim_id();
        let encoded = shared.encoding.encoded_len(task.length(shared.encoding)).unwrap_or(u64::MAX);
        let mut hold = Hold::TooExpensive;
        let is_shared = !matches!(task, Task::Encrypt(..));
        for payer in task.payers() {
            // A vault pays no earlier than it would for its own files. With a shorter term, it might not even extend the blob.
            if is_shared && self.urgency(task.first().cohort, payer) == Urgency::NotDue {
                continue;
            }
            let epochs = renewal_epochs(payer.epochs);
            let price = shared.price();
            let purchase = Purchase {
                blob: &claim_id,
                payer: &payer.vault,
                max_frost: price.max_cost(encoded, epochs),
                estimated_frost: price.estimate(encoded, epochs),
                max_frost_per_day: budgets.deployment,
            };
            if !budgets.can_ever_pay(&payer.owner, purchase.estimated_frost) {
                continue;
            }
            self.check_publishers(purchase.estimated_frost)?;
            if self.claim_budget(&payer.owner, &purchase, can_shrink).await {
                return Ok(payer);
            }
            hold = Hold::Budget;
        }
        Err(hold)
    }

    fn check_publishers(&self, frost: u64) -> Result<(), Hold> {
        let progress = self.progress.lock();
        if let Some(problem) = progress.outage() {
            return Err(Hold::Publishers(problem));
        }
        let funds = self.leader.shared.planner.wallets().total();
        let is_short = funds.is_some_and(|it| it.wal.spendable < frost || it.sui.spendable == 0);
        if is_short && progress.trusts_balance() { Err(Hold::Wallet) } else { Ok(()) }
    }

    async fn claim_budget(&self, owner: &str, purchase: &Purchase<'_>, can_shrink: bool) -> bool {
        if self.progress.lock().is_budget_spent_for(owner) {
            return false;
        }
        let store = self.leader.store();
        let claim = || store.claim_renewal_budget(self.leader.fence, purchase);
        let Some(exceeded) = store.retry_forever("claim renewal budget", claim).await else {
            return true;
        };
        if !can_shrink {
            let owner = (exceeded == ExceededBudget::Owner).then_some(owner);
            self.progress.lock().record_spent_budget(owner);
        }
        false
    }

    fn hold_back(&self, task: &Task, hold: &Hold) {
        let due = task.first();
        let before = &due.blob.problem;
        // An empty wallet is believed until the renewal is urgent, because the probe is a download that may be wasted.
        let needs_probe = match hold {
            Hold::Publishers(_) => true,
            Hold::Wallet => due.urgency >= Urgency::Urgent,
            Hold::Budget | Hold::TooExpensive => false,
        };
        // A faulty blob would fail again, and show nothing about the publishers.
        if needs_probe && !is_blob_at_fault(before) {
            self.progress.lock().offer_probe(before.failed_at_ms, || task.clone());
        }
        for due in task.due_blobs() {
            self.record_hold(due, hold);
        }
    }

    fn record_hold(&self, due: &DueBlob, hold: &Hold) {
        let before = &due.blob.problem;
        let (message, retry_at_ms) = match hold {
            // It is checked again in every round, which costs nothing.
            Hold::TooExpensive => (TOO_EXPENSIVE_PROBLEM.to_owned(), STUCK_UNTIL_NEXT_ROUND),
            _ if is_blob_at_fault(before) => return,
            Hold::Publishers(problem) => (problem.clone(), 0),
            Hold::Wallet => (WALLET_PROBLEM.to_owned(), 0),
            Hold::Budget if due.urgency == Urgency::Late => (BUDGET_PROBLEM.to_owned(), 0),
            // Waiting for its turn is part of the plan.
            Hold::Budget => (String::new(), 0),
        };
        if message != before.message {
            let problem =
                RenewalProblem { message, failed_at_ms: before.failed_at_ms, retry_at_ms };
            self.problems.lock().push((due.blob.id, due.cohort, problem));
        }
    }

    /// Records a failed task, and returns the tasks to try in its place.
    fn record_failure(&self, task: &Task, error: &RenewalError) -> Vec<Task> {
        if matches!(error, RenewalError::Publishers(_) | RenewalError::MaybePaid(_)) {
            self.progress.lock().record_publisher_failure(&error.to_string());
        }
        let alternatives = task.alternatives(self.leader.shared.encoding, error);
        let retried = Vec::from_iter(alternatives.iter().flat_map(Task::blobs));
        for due in task.due_blobs() {
            if retried.iter().any(|it| it.blob.id == due.blob.id) {
                tracing::info!(blob = %due.blob.id, %error, "blob renewal failed; trying an alternative");
            } else {
                self.record_error(due, error);
            }
        }
        alternatives
    }

    fn record_error(&self, due: &DueBlob, error: &RenewalError) {
        let now_ms = now_ms();
        let message = error.to_string();
        let retry_at_ms = match error {
            RenewalError::Obsolete => return,
            RenewalError::Budget => return self.record_hold(due, &Hold::Budget),
            _ => retry_at_ms(error, &due.blob.problem, self.expiry_ms(due.cohort), now_ms),
        };
        self.progress.lock().record_blob_failure();
        tracing::warn!(blob = %due.blob.id, problem = message, "blob renewal failed; will retry");
        let problem = RenewalProblem { message, failed_at_ms: now_ms, retry_at_ms };
        self.problems.lock().push((due.blob.id, due.cohort, problem));
    }

    async fn save_problems(&self) {
        let problems = std::mem::take(&mut *self.problems.lock());
        if !problems.is_empty() {
            let store = self.leader.store();
            let save = || store.set_renewal_problems(self.leader.fence, &problems);
            store.retry_forever("record renewal problems", save).await;
        }
    }
}
