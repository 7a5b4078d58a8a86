//! Scenarios in which renewal meets the other features.
//!
//! Users act at the start of an epoch, while renewals run. Every epoch has that step, whereas later steps depend on whether
//! an upload reached Walrus before a recovery. A seed therefore always covers the same cases.

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};

use super::{Action, Scenario, days, pick};
use crate::renewal_model::{
    conditions::EPOCH,
    deployment::Shutdown,
    vaults::{BUCKET, LIMITED, MIXED_VAULTS, PHOTOS, REPACKED, SHORT_TERM},
};

/// The last epoch in which users act, counted from 0.
const LAST_EPOCH: u64 = 9;

/// Within this many epochs, every file with the short term is renewed.
const RENEWAL_PERIOD: u64 = SHORT_TERM as u64 - 1;

impl Scenario {
    /// Generates 24 weeks with the outages and prices of a sufficient scenario, so no stored file may be lost.
    pub(in crate::renewal_model) fn mixed(seed: u64) -> Self {
        let random = &mut StdRng::seed_from_u64(seed);
        let mut scenario = Self::generate(seed, random);
        // These outages can outlast the run. The last epochs must show that their warning resolves.
        for (period, _) in &mut scenario.chain_outages {
            period.end = period.end.min((LAST_EPOCH + 1) * EPOCH);
        }
        let actions = Vec::from_iter(
            actions_by_epoch(random).into_iter().map(|(epoch, action)| (epoch * EPOCH, action)),
        );
        // The budget is cut just before a recovery, which then loses that change.
        let recoveries = actions.iter().filter(|it| matches!(it.1, Action::Recover { .. }));
        let cut = pick(random, &Vec::from_iter(recoveries.map(|(time, _)| *time)));
        // By the end, everything that the last recovery restored has expired or was renewed.
        let duration = (LAST_EPOCH + u64::from(SHORT_TERM)) * EPOCH;
        Self {
            duration,
            is_mixed: true,
            vaults: &MIXED_VAULTS,
            default_epochs: SHORT_TERM,
            quiet_after: duration / 2,
            actions,
            budget_cut: cut..cut + days(random, 1..=28),
            ..scenario
        }
    }
}

/// Returns the actions in order, with their epochs.
fn actions_by_epoch(random: &mut StdRng) -> Vec<(u64, Action)> {
    // The spool is filled in one epoch, and stays full while every file becomes due.
    let filled = random.random_range(1..LAST_EPOCH - RENEWAL_PERIOD);
    let freed = filled + RENEWAL_PERIOD + 1;
    // With a second deploy, the site has quilts to merge and a deploy to delete.
    let mut actions =
        vec![(1, Action::Deploy(0)), (filled, Action::FillSpool), (freed, Action::FreeSpool)];
    // The file shares its quilt with a public one.
    actions.push((1, Action::MoveToBucket(REPACKED.name)));
    let restart = Action::Restart(pick(random, &[Shutdown::Graceful, Shutdown::Kill]));
    for action in user_actions(random).into_iter().chain([restart]) {
        actions.push((random.random_range(1..=LAST_EPOCH), action));
    }

    // Each kind of action also occurs just before a recovery, so that no snapshot has it.
    let (mut uploads, others): (Vec<_>, Vec<_>) =
        user_actions(random).into_iter().partition(|action| action.needs_spool());
    uploads.shuffle(random);
    let mut epochs = Vec::from_iter((1..filled).chain(freed..=LAST_EPOCH));
    epochs.shuffle(random);
    let mut recoveries = Vec::from_iter(epochs.into_iter().zip(uploads.chunks(uploads.len() / 2)));
    recoveries.push((random.random_range(filled..freed), &others));
    for (epoch, last_actions) in recoveries {
        actions.extend(last_actions.iter().map(|action| (epoch, *action)));
        actions.push((epoch, Action::Recover { lost_epochs: random.random_range(0..=3) }));
    }
    actions.sort_by_key(|(epoch, _)| *epoch);
    actions
}

fn user_actions(random: &mut StdRng) -> [Action; 10] {
    let vault = pick(random, &MIXED_VAULTS.map(|vault| vault.name));
    let mut number = || random.random_range(0..10_000);
    [
        Action::Upload { vault, files: 1 },
        Action::Upload { vault: BUCKET.name, files: 1 },
        // The owner's budget pays for one of them a day.
        Action::Upload { vault: LIMITED.name, files: 2 },
        Action::Overwrite(number()),
        Action::Delete(number()),
        Action::Deploy(number()),
        Action::DeleteDeploy(number()),
        Action::CreateProtectedSite,
        Action::ProtectSite,
        Action::MakePrivate(PHOTOS.name),
    ]
}
