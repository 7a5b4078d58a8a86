//! Start times, urgency and budget shortfalls.

use super::*;
use crate::renewal::census::{GroupKey, Health};

/// The price of one storage unit for 26 epochs.
pub(in crate::renewal) const BLOB_FROST: u64 = 2_620_000;

const EPOCH_MS: u64 = 14 * DAY_MS;

/// Returns inputs for a day of an epoch. Epoch `n` starts at `n` times its length.
pub(in crate::renewal) fn at(epoch: u32, day: u64, budget: u64) -> PlanInputs {
    let now_ms = u64::from(epoch) * EPOCH_MS + day * DAY_MS;
    let clock = EpochClock {
        epoch,
        ends_at_ms: u64::from(epoch + 1) * EPOCH_MS,
        epoch_ms: EPOCH_MS,
        confirmed_epoch: epoch,
        confirmed_at_ms: now_ms,
    };
    let budgets = Budgets { deployment: budget, owners: BTreeMap::new() };
    let price = PriceModel::at(100_000, 20_000);
    PlanInputs { clock, now_ms, price, budgets, at_once: 4, reserve_bytes: 1 << 30 }
}

/// Returns a group of blobs of one storage unit each, with a term of 26 epochs.
pub(in crate::renewal) fn group(owner: &str, end_epoch: u32, blobs: u64) -> Group {
    let key = GroupKey {
        cohort: Cohort::Certified(end_epoch),
        vault: owner.to_owned(),
        term: 26,
        role: Role::Pays,
        health: Health::Normal,
    };
    Group {
        key,
        repack_saving_units: 0,
        vault_name: owner.to_owned(),
        owner: owner.to_owned(),
        files: blobs,
        blobs,
        bytes: blobs,
        units: blobs,
        largest_units: 1,
        problem: String::new(),
        plain: crate::renewal::PlainFiles::default(),
    }
}

#[test]
fn blobs_that_fill_the_reserve_are_planned_one_at_a_time() {
    let start = |reserve_bytes| {
        let mut inputs = at(34, 0, 0);
        inputs.reserve_bytes = reserve_bytes;
        let archive = Group { bytes: 1_500 << 30, ..group("ann", 60, 1_500) };
        Plan::new(inputs, &[archive]).start_epoch("ann", 60, 26)
    };
    assert_eq!(start(4 << 30), 59, "the transfers take 5 days");
    assert_eq!(start(1 << 30), 57, "the transfers take 19 days");
}

#[test]
fn small_blobs_do_not_make_large_ones_start_later() {
    let start = |blobs| {
        let archive = Group { bytes: 1_500 << 30, largest_units: 4_663, ..group("ann", 60, blobs) };
        Plan::new(at(34, 0, 0), &[archive]).start_epoch("ann", 60, 26)
    };
    assert_eq!([start(1_500), start(7_000)], [57, 57]);
}

#[test]
fn a_renewal_starts_as_early_as_its_budget_needs_and_no_earlier() {
    let start = |blobs, budget| {
        Plan::new(at(34, 0, budget), &[group("ann", 60, blobs)]).start_epoch("ann", 60, 26)
    };
    assert_eq!(start(20, 0), 59);
    assert_eq!(start(4, BLOB_FROST), 59);
    assert_eq!(start(20, BLOB_FROST), 57);
    assert_eq!(start(20, 2 * BLOB_FROST - 1), 57, "a day cannot pay for part of a blob");
    assert_eq!(start(20, 2 * BLOB_FROST), 58);
    assert_eq!(start(10_000, BLOB_FROST), 47, "half of the term");
    assert_eq!(start(100_000, 0), 58, "the transfers take 17 days");
}

#[test]
fn a_large_later_cohort_moves_an_earlier_one_forward() {
    let plan = Plan::new(at(34, 0, BLOB_FROST), &[group("ann", 59, 1), group("bob", 60, 40)]);
    assert_eq!([plan.start_epoch("ann", 59, 26), plan.start_epoch("bob", 60, 26)], [55, 56]);
}

#[test]
fn an_owners_budget_moves_only_its_own_renewals() {
    let mut inputs = at(57, 0, 0);
    inputs.budgets.owners.insert("ann".to_owned(), BLOB_FROST);
    let plan = Plan::new(inputs, &[group("ann", 60, 20), group("bob", 60, 20)]);
    assert_eq!([plan.start_epoch("ann", 60, 26), plan.start_epoch("bob", 60, 26)], [57, 59]);
    assert_eq!(plan.last_due_end_epoch(), 60);
}

#[test]
fn short_epochs_keep_the_margin_as_far_as_the_term_allows() {
    let mut inputs = at(34, 0, 0);
    inputs.clock.epoch_ms = DAY_MS;
    inputs.clock.ends_at_ms = inputs.now_ms + DAY_MS;
    let plan = Plan::new(inputs, &[]);
    assert_eq!([26, 9, 2].map(|term| plan.start_epoch("ann", 60, term)), [52, 56, 59]);
    assert_eq!(plan.last_due_end_epoch(), 43);
}

#[test]
fn urgency_rises_as_the_margin_shrinks() {
    let urgency =
        |(epoch, day)| Plan::new(at(epoch, day, 0), &[group("ann", 60, 1)]).urgency("ann", 60, 26);
    let days = [(58, 13), (59, 0), (59, 6), (59, 8), (61, 0)];
    let expected = [Urgency::NotDue, Urgency::Due, Urgency::Urgent, Urgency::Late, Urgency::Late];
    assert_eq!(days.map(urgency), expected);
}

#[test]
fn a_shortfall_is_reported_ahead_with_the_smallest_budget_that_is_enough() {
    let groups = [group("ann", 60, 1_000)];
    let shortfalls = |epoch, budget| Plan::new(at(epoch, 0, budget), &groups).budget_shortfalls();
    assert_eq!(shortfalls(42, BLOB_FROST), [], "the renewals start in 70 days");
    let found = shortfalls(43, BLOB_FROST);
    let [shortfall] = &found[..] else { panic!("{found:?}") };
    assert_eq!(shortfall.expires_at_ms, 60 * EPOCH_MS);
    assert_eq!(shortfall.needed_frost_per_day, 6 * BLOB_FROST);
    assert_eq!(shortfalls(47, 6 * BLOB_FROST), []);
}

#[test]
fn a_blob_above_the_whole_budget_is_a_shortfall() {
    let large = Group { units: 3, largest_units: 3, ..group("ann", 60, 1) };
    let found = Plan::new(at(56, 0, 2 * BLOB_FROST), &[large]).budget_shortfalls();
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.needed_frost_per_day)), [3 * BLOB_FROST]);
}

#[test]
fn work_that_an_owner_cannot_pay_for_moves_nobody_else() {
    let mut inputs = at(34, 0, 100 * BLOB_FROST);
    inputs.budgets.owners.insert("ann".to_owned(), BLOB_FROST);
    let plan = Plan::new(inputs, &[group("ann", 60, 10_000), group("bob", 60, 1)]);
    assert_eq!(plan.start_epoch("bob", 60, 26), 59);
}

#[test]
fn a_small_budget_limits_the_funding_long_before_it_is_a_shortfall() {
    let plan = Plan::new(at(34, 0, BLOB_FROST), &[group("ann", 60, 1_000)]);
    assert_eq!(plan.budget_shortfalls(), []);
    assert_eq!(plan.first_unaffordable_ms(), Some(60 * EPOCH_MS));
}

#[test]
fn a_link_with_an_unknown_end_is_planned_for_the_current_epoch() {
    let found = Plan::new(at(34, 0, BLOB_FROST), &[group("ann", 0, 100)]).budget_shortfalls();
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.expires_at_ms)), [35 * EPOCH_MS]);
}

#[test]
fn a_short_term_that_starts_late_leaves_the_earlier_time_to_others() {
    let mut short = group("bob", 56, 1);
    short.key.term = 2;
    let plan = Plan::new(at(55, 0, BLOB_FROST), &[group("ann", 60, 40), short]);
    assert_eq!(plan.budget_shortfalls(), []);
    assert_eq!(plan.first_unaffordable_ms(), None);
}

#[test]
fn two_budgets_for_the_same_work_do_not_double_its_lead_time() {
    let mut inputs = at(34, 0, BLOB_FROST);
    inputs.budgets.owners.insert("ann".to_owned(), BLOB_FROST);
    assert_eq!(Plan::new(inputs, &[group("ann", 60, 20)]).start_epoch("ann", 60, 26), 57);
}
