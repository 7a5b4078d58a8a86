//! Checks that files are renewed in time, and that an operator would learn if they were not.

use std::{sync::Arc, time::Duration};

use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{Store, StoreError, origins::model::fault::with_causes};

use super::{
    check::{CheckBuilder, format_name_list},
    wallets,
};
use crate::{
    origins::Monitor,
    renewal::{
        BudgetShortfall, Census, EpochStatus, Group, Outlook, RenewalPlanner, ShrunkBudget, text,
    },
    sentence::count,
    uploads::spool::ReserveFailure,
};

/// Time allowed for these checks, within the deadline of the whole request.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Checks the wallets, the epoch, the renewals, the unacknowledged losses and the alert channels.
pub(super) async fn check(planner: &RenewalPlanner, store: &Store, health: &Monitor) -> Vec<Check> {
    let error = match timeout(TIMEOUT, Box::pin(run_checks(planner, store, health))).await {
        Ok(Ok(checks)) => return checks,
        Ok(Err(error)) => with_causes(&error),
        Err(_) => format!("no result within {TIMEOUT:?}"),
    };
    vec![CheckBuilder::new("renewals", "").warn(
        format!("cannot check the renewals and wallets: {error}"),
        "Check that the database in store.url or store.path is available.",
    )]
}

async fn run_checks(
    planner: &RenewalPlanner,
    store: &Store,
    health: &Monitor,
) -> Result<Vec<Check>, StoreError> {
    let census = planner.current_census().await?;
    let outlook = planner.outlook(Arc::clone(&census)).await?.filter(|_| census.is_taken());
    let mut checks = wallets::check(planner, outlook.as_ref(), store, health).await?;
    checks.extend(check_epoch(planner.epoch_status(), &census));
    match &outlook {
        Some(outlook) => checks.extend(check_renewals(outlook)),
        None if census.is_taken() => {}
        None => checks.push(CheckBuilder::new("renewals", "").warn(
            "the stored files have not been counted yet, so renewals at risk are unknown",
            "Run wcdn doctor again in a few minutes.",
        )),
    }
    checks.extend(planner.shrunk_budgets().await?.iter().map(shrunk_budget_warning));
    checks.extend(check_losses(store).await?);
    checks.push(check_alert_channels(store).await?);
    Ok(checks)
}

/// Checks the knowledge of the epoch. An unknown epoch matters only if there are files to renew.
fn check_epoch(epoch: EpochStatus, census: &Census) -> Option<Check> {
    const NEXT_STEP: &str =
        "Set walrus.full_node to a Sui full node that the control plane can reach.";
    let subject = CheckBuilder::new("epoch", "");
    let message = epoch.describe();
    match epoch {
        EpochStatus::Confirmed(_) | EpochStatus::Estimated(_) => Some(subject.pass(message)),
        EpochStatus::Stale { .. } => Some(subject.warn(message, NEXT_STEP)),
        EpochStatus::Unknown => {
            census.groups.iter().any(Group::renews).then(|| subject.fail(message, NEXT_STEP))
        }
    }
}

fn check_renewals(outlook: &Outlook) -> Vec<Check> {
    let subject = || CheckBuilder::new("renewals", "");
    let mut checks = Vec::new();
    let local_failure = find_local_failure(&outlook.census, Group::is_failing);
    let at_risk = outlook.files_at_risk();
    if at_risk > 0 {
        let (message, next_step) = with_cause(
            text::at_risk(at_risk),
            local_failure,
            "Fix the other wallet, budget and publisher problems. \
             If there are none, raise storing.at_once.",
        );
        checks.push(subject().fail(message, next_step));
    }
    let failing = outlook.files_failing();
    if failing > 0 {
        let (message, next_step) = with_cause(
            text::failing(failing, &outlook.census),
            local_failure,
            "Fix the cause; WCDN retries automatically. `wcdn files list` shows each file's error.",
        );
        checks.push(subject().warn(message, next_step));
    }
    let expired = outlook.census.files_expired();
    if expired > 0 {
        let (message, next_step) = with_cause(
            format!("{} expired and could not be stored again so far", count(expired, "file")),
            find_local_failure(&outlook.census, Group::is_recovering),
            "`wcdn files list` shows each file's error. \
             Upload again or delete the files that no edge has.",
        );
        checks.push(subject().warn(message, next_step));
    }
    checks.extend(outlook.plan.budget_shortfalls().iter().map(budget_warning));
    if checks.is_empty() {
        checks.push(subject().pass("no renewal is failing or at risk"));
    }
    checks
}

fn shrunk_budget_warning(budget: &ShrunkBudget) -> Check {
    CheckBuilder::new("prices", budget.owner.as_deref().unwrap_or_default()).warn(
        text::shrunk_budget(budget),
        "Raise the budget; see docs/guides/budgets.md. Any change of its value ends this warning.",
    )
}

/// A renewal problem whose cause is on the control plane.
#[derive(Clone, Copy)]
struct LocalFailure<'a> {
    problem: &'a str,
    next_step: &'static str,
}

fn find_local_failure(
    census: &Census,
    is_affected: fn(&Group) -> bool,
) -> Option<LocalFailure<'_>> {
    census.groups.iter().filter(|group| is_affected(group)).find_map(|group| {
        let next_step = ReserveFailure::next_step(&group.problem)?;
        Some(LocalFailure { problem: &group.problem, next_step })
    })
}

/// Returns a check's message and next step. A local failure is named, and its next step replaces the general one.
fn with_cause(
    message: String,
    failure: Option<LocalFailure<'_>>,
    general_step: &'static str,
) -> (String, &'static str) {
    match failure {
        None => (message, general_step),
        Some(failure) if message.contains(failure.problem) => (message, failure.next_step),
        Some(failure) => (format!("{message}; {}", failure.problem), failure.next_step),
    }
}

fn budget_warning(shortfall: &BudgetShortfall) -> Check {
    let (subject, next_step) = match &shortfall.owner {
        Some(owner) => (owner.as_str(), "Raise it with: wcdn tenants limit OWNER --budget WAL"),
        None => ("", "Raise storing.max_frost_per_day, and restart the control planes."),
    };
    CheckBuilder::new("renewals", subject).warn(text::budget_shortfall(shortfall), next_step)
}

async fn check_losses(store: &Store) -> Result<Option<Check>, StoreError> {
    let losses = store.in_time(store.expiry_losses()).await?;
    Ok(text::losses(&losses).map(|message| {
        CheckBuilder::new("expired-files", "").fail(
            message,
            "Fix the cause, and upload again the files that `wcdn files list` still shows as \
             expired. Then run: wcdn alerts acknowledge",
        )
    }))
}

/// Checks that alerts notify somebody. An event webhook does not count, because it usually feeds an application.
async fn check_alert_channels(store: &Store) -> Result<Check, StoreError> {
    let mut channels = store.in_time(store.list_alert_channels()).await?;
    channels.retain(|channel| channel.enabled);
    let subject = CheckBuilder::new("alert-channels", "");
    if channels.is_empty() {
        return Ok(subject.warn(
            "no alert channel is enabled, so nobody is notified before files expire",
            "Add one with `wcdn alerts channels create`; see docs/guides/alerts.md.",
        ));
    }
    let names = format_name_list(channels.iter().map(|channel| &channel.name));
    Ok(subject.pass(format!("alerts notify {names}")))
}
