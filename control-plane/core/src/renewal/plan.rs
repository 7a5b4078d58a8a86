//! When each renewal must start. Performs no I/O.
//!
//! A renewal buys a whole term from the current epoch, so every epoch by which it starts early is paid twice. The plan therefore
//! works backwards from the expiry dates, and finds the latest start at which all work still fits the budgets.

use std::{cmp::Reverse, collections::BTreeMap};

use wcdn_store::publishing::{epoch::EpochClock, expiry::Cohort};

use super::{
    budgets::Budgets,
    census::{Group, Role},
    load::{Concurrency, Load},
    timeline::Timeline,
};
use crate::price::PriceModel;

/// Everything except the census that a plan depends on.
#[derive(Debug, Clone)]
pub struct PlanInputs {
    pub clock: EpochClock,
    pub now_ms: u64,
    pub price: PriceModel,
    pub budgets: Budgets,
    /// The number of concurrent renewals.
    pub at_once: usize,
    /// The size of the renewal reserve, which holds each blob while it is renewed.
    pub reserve_bytes: u64,
}

/// The start times of all renewals.
#[derive(Debug)]
pub struct Plan {
    pub inputs: PlanInputs,
    deployment: Schedule,
    /// The schedules of the owners that have a budget.
    owners: BTreeMap<String, Schedule>,
}

/// How pressing a renewal is, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    NotDue,
    Due,
    /// Less than a day of slack is left, so it goes before new uploads.
    Urgent,
    /// It will not finish a week before the expiry.
    Late,
}

/// A daily budget that is too small for the renewals that start within 60 days.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BudgetShortfall {
    /// `None` for the deployment's budget.
    pub owner: Option<String>,
    pub max_frost_per_day: u64,
    pub needed_frost_per_day: u64,
    /// The expiry of the first files that are affected.
    pub expires_at_ms: u64,
}

/// Blobs with the same end epoch and term. Of those that end together, short terms sort last, because they can start only late.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Batch {
    end_epoch: u32,
    term: Reverse<u32>,
}

/// The work that one budget pays for.
#[derive(Debug, Default)]
struct Schedule(BTreeMap<Batch, Slot>);

#[derive(Debug, Clone, Copy, Default)]
struct Slot {
    load: Load,
    start_ms: u64,
    /// The end of the work if all of it began as early as it may.
    earliest_finish_ms: u64,
}

pub(super) const DAY_MS: u64 = 86_400_000;

/// How far ahead a shortfall is reported.
pub(super) const WARNING_MS: u64 = 60 * DAY_MS;

/// The outage that renewals must survive.
const OUTAGE_MS: u64 = 7 * DAY_MS;

/// Time between the planned finish and the expiry. Uploads or failed attempts may have used the budget of the first day.
const MARGIN_MS: u64 = OUTAGE_MS + DAY_MS;

/// Work that takes months meets several outages, so the plan adds one day for this many.
const DAYS_PER_SPARE_DAY: u64 = 7;

/// Maximum number of epochs for which Walrus stores a blob.
const MAX_TERM: u32 = 53;

fn with_spare_days(work_ms: u64) -> u64 {
    work_ms.saturating_add(work_ms / DAYS_PER_SPARE_DAY)
}

impl BudgetShortfall {
    /// Returns the amount by which the budget must be raised.
    pub fn missing_frost_per_day(&self) -> u64 {
        self.needed_frost_per_day.saturating_sub(self.max_frost_per_day)
    }
}

impl Batch {
    fn new(end_epoch: u32, term: u32) -> Self {
        Self { end_epoch, term: Reverse(term) }
    }
}

impl Plan {
    pub fn new(inputs: PlanInputs, groups: &[Group]) -> Self {
        let mut deployment = Schedule::default();
        let mut owners = BTreeMap::<String, Schedule>::new();
        for group in groups.iter().filter(|group| group.key.role == Role::Pays && !group.is_lost())
        {
            let batch = Batch::new(inputs.end_epoch(group.key.cohort), group.key.term);
            let load = Load::of_group(group, inputs.price, inputs.concurrency());
            if inputs.budgets.owners.contains_key(&group.owner) {
                owners.entry(group.owner.clone()).or_default().add(batch, load);
            } else {
                deployment.add(batch, load);
            }
        }
        // Work that an owner's budget cannot pay for must not make the other owners renew early.
        for (owner, schedule) in &owners {
            for (batch, slot) in &schedule.0 {
                let days = inputs.window_ms(*batch).div_ceil(DAY_MS);
                let max_frost = inputs.budgets.owners[owner].saturating_mul(days);
                deployment.add(*batch, slot.load.limited_to(max_frost));
            }
        }
        deployment.add_repeats(&inputs);
        let shared_ms =
            |load: Load| load.payment_ms(inputs.budgets.deployment).max(load.transfer_ms);
        deployment.assign_times(&inputs, shared_ms, |batch, _| inputs.deadline_ms(batch));
        for (owner, schedule) in &mut owners {
            schedule.add_repeats(&inputs);
            let budget = inputs.budgets.owners[owner];
            let duration_ms = |load: Load| load.payment_ms(budget).max(shared_ms(load));
            // An owner finishes before the others must start, because they may then take all of the deployment's budget.
            let deadline_ms = |batch, load| {
                let own_ms = with_spare_days(shared_ms(load));
                let others_start_ms = deployment.start_ms(&inputs, batch).saturating_add(own_ms);
                others_start_ms.min(inputs.deadline_ms(batch))
            };
            schedule.assign_times(&inputs, duration_ms, deadline_ms);
        }
        Self { inputs, deployment, owners }
    }

    /// Returns the estimated current epoch.
    pub fn epoch(&self) -> u32 {
        self.inputs.clock.estimate(self.inputs.now_ms)
    }

    /// Returns the epoch in which a renewal starts. It costs the same throughout that epoch, so it starts on the first day.
    pub fn start_epoch(&self, owner: &str, end_epoch: u32, term: u32) -> u32 {
        self.inputs.clock.epoch_at(self.start_ms(owner, Batch::new(end_epoch, term)))
    }

    /// Returns the number of epochs between two renewals of a group for `term` epochs. Each wastes the rest of the old term.
    pub(crate) fn renewal_period(&self, group: &Group, term: u32) -> u32 {
        let end_epoch = self.inputs.end_epoch(group.key.cohort);
        let start_epoch = self.start_epoch(&group.owner, end_epoch, term);
        term.saturating_sub(end_epoch.saturating_sub(start_epoch)).max(1)
    }

    /// Returns how pressing it is to renew a blob for `term` epochs at the expense of `owner`.
    pub fn urgency(&self, owner: &str, end_epoch: u32, term: u32) -> Urgency {
        let batch = Batch::new(end_epoch, term);
        let now_ms = self.inputs.now_ms;
        let schedules = [Some(&self.deployment), self.owners.get(owner)].into_iter().flatten();
        let slots = schedules.filter_map(|schedule| schedule.0.get(&batch));
        let finish_ms = slots.map(|slot| slot.earliest_finish_ms).max().unwrap_or(now_ms);
        if self.start_epoch(owner, end_epoch, term) > self.epoch() {
            Urgency::NotDue
        } else if finish_ms > self.inputs.alarm_ms(batch) {
            Urgency::Late
        } else if now_ms.saturating_add(DAY_MS) >= self.start_ms(owner, batch) {
            Urgency::Urgent
        } else {
            Urgency::Due
        }
    }

    /// Returns the last end epoch that can have a blob that is due, even one that the census has not seen.
    pub fn last_due_end_epoch(&self) -> u32 {
        let PlanInputs { clock, now_ms, .. } = &self.inputs;
        let epoch = self.epoch();
        let next_epoch_ms = clock.start_ms(epoch.saturating_add(1)).max(*now_ms);
        let within_margin = clock.epoch_at(next_epoch_ms.saturating_add(MARGIN_MS));
        let slots = self.owners.values().chain([&self.deployment]).flat_map(|it| &it.0);
        let due = slots.filter(|(_, slot)| clock.epoch_at(slot.start_ms) <= epoch);
        due.map(|(batch, _)| batch.end_epoch).fold(within_margin, u32::max)
    }

    /// Lists the budgets that are too small, the deployment's first.
    pub fn budget_shortfalls(&self) -> Vec<BudgetShortfall> {
        let Budgets { deployment, owners } = &self.inputs.budgets;
        let of_deployment = self.deployment.shortfall(&self.inputs, *deployment);
        let of_owners = self.owners.iter().filter_map(|(owner, schedule)| {
            let shortfall = schedule.shortfall(&self.inputs, owners[owner])?;
            Some(BudgetShortfall { owner: Some(owner.clone()), ..shortfall })
        });
        of_deployment.into_iter().chain(of_owners).collect()
    }

    /// Returns the expiry of the first files that the deployment's budget cannot renew in time, however far away that is.
    pub fn first_unaffordable_ms(&self) -> Option<u64> {
        let budget = Some(self.inputs.budgets.deployment).filter(|budget| *budget > 0)?;
        let missed = self.deployment.first_missed(&self.inputs, budget, u64::MAX)?;
        Some(self.inputs.expiry_ms(missed))
    }

    fn start_ms(&self, owner: &str, batch: Batch) -> u64 {
        let own = self.owners.get(owner).and_then(|schedule| schedule.0.get(&batch));
        own.map_or_else(|| self.deployment.start_ms(&self.inputs, batch), |slot| slot.start_ms)
    }
}

impl PlanInputs {
    pub(super) fn concurrency(&self) -> Concurrency {
        Concurrency { at_once: self.at_once, reserve_bytes: self.reserve_bytes }
    }

    /// Returns the epoch at which a cohort ends. A link whose end is unknown may end with the current epoch.
    pub fn end_epoch(&self, cohort: Cohort) -> u32 {
        match cohort.end_epoch() {
            0 => self.clock.estimate(self.now_ms).saturating_add(1),
            epoch => epoch,
        }
    }

    fn expiry_ms(&self, batch: Batch) -> u64 {
        self.clock.start_ms(batch.end_epoch)
    }

    /// Returns the earliest start, half a term before the expiry. Any earlier, and storage would cost more than double.
    fn release_ms(&self, batch: Batch) -> u64 {
        let max_lead = (batch.term.0 / 2).max(1);
        self.clock.start_ms(batch.end_epoch.saturating_sub(max_lead))
    }

    /// Returns the time by which the work should be finished.
    fn deadline_ms(&self, batch: Batch) -> u64 {
        self.expiry_ms(batch).saturating_sub(MARGIN_MS).max(self.release_ms(batch))
    }

    /// Returns the time after which unfinished work is at risk. A short term has less than a week to spare.
    fn alarm_ms(&self, batch: Batch) -> u64 {
        self.expiry_ms(batch).saturating_sub(OUTAGE_MS.min(self.window_ms(batch) / 2))
    }

    /// Returns the time between the earliest start and the expiry.
    fn window_ms(&self, batch: Batch) -> u64 {
        self.expiry_ms(batch).saturating_sub(self.release_ms(batch))
    }
}

impl Schedule {
    fn add(&mut self, batch: Batch, load: Load) {
        self.0.entry(batch).or_default().load.add(load);
    }

    /// Adds the further renewals that short terms need before the last blob ends, because they use the same budget.
    fn add_repeats(&mut self, inputs: &PlanInputs) {
        let epoch = inputs.clock.estimate(inputs.now_ms);
        let last_end = self.0.last_key_value().map_or(0, |(batch, _)| batch.end_epoch);
        let last_end = last_end.min(epoch.saturating_add(MAX_TERM));
        let firsts = Vec::from_iter(self.0.iter().map(|(batch, slot)| (*batch, slot.load)));
        for (mut batch, load) in firsts {
            loop {
                let start_epoch = inputs.clock.epoch_at(inputs.deadline_ms(batch)).max(epoch);
                let end_epoch = start_epoch.saturating_add(batch.term.0);
                if end_epoch > last_end || end_epoch <= batch.end_epoch {
                    break;
                }
                batch.end_epoch = end_epoch;
                self.add(batch, load);
            }
        }
    }

    fn assign_times(
        &mut self,
        inputs: &PlanInputs,
        duration_ms: impl Fn(Load) -> u64,
        deadline_ms: impl Fn(Batch, Load) -> u64,
    ) {
        let mut next_start_ms = u64::MAX;
        for (batch, slot) in self.0.iter_mut().rev() {
            let planned_ms = with_spare_days(duration_ms(slot.load));
            let finish_ms = deadline_ms(*batch, slot.load).min(next_start_ms);
            slot.start_ms = finish_ms.saturating_sub(planned_ms).max(inputs.release_ms(*batch));
            next_start_ms = next_start_ms.min(slot.start_ms);
        }
        let mut timeline = Timeline::starting_at(inputs.now_ms);
        for (batch, slot) in &mut self.0 {
            slot.earliest_finish_ms =
                timeline.book(inputs.release_ms(*batch), duration_ms(slot.load));
        }
    }

    /// Returns the planned start. A batch that the census has not seen starts at its deadline.
    fn start_ms(&self, inputs: &PlanInputs, batch: Batch) -> u64 {
        self.0.get(&batch).map_or_else(|| inputs.deadline_ms(batch), |slot| slot.start_ms)
    }

    fn shortfall(&self, inputs: &PlanInputs, budget: u64) -> Option<BudgetShortfall> {
        if budget == 0 {
            return None;
        }
        let missed = self.first_missed(inputs, budget, WARNING_MS)?;
        let mut too_small = budget;
        let mut enough = u64::MAX;
        while enough - too_small > 1 {
            let middle = too_small.midpoint(enough);
            match self.first_missed(inputs, middle, WARNING_MS) {
                Some(_) => too_small = middle,
                None => enough = middle,
            }
        }
        Some(BudgetShortfall {
            owner: None,
            max_frost_per_day: budget,
            needed_frost_per_day: enough,
            expires_at_ms: inputs.expiry_ms(missed),
        })
    }

    /// Returns the first batch that starts within `horizon_ms` and that `budget` cannot pay for in time.
    fn first_missed(&self, inputs: &PlanInputs, budget: u64, horizon_ms: u64) -> Option<Batch> {
        let now_ms = inputs.now_ms;
        let mut timeline = Timeline::starting_at(now_ms);
        for (batch, slot) in &self.0 {
            let work_ms = slot.load.payment_ms(budget);
            let finish_ms = timeline.book(inputs.release_ms(*batch), work_ms);
            // After an outage, no budget can restore the margin. Half of the remaining time must do.
            let halfway_ms = now_ms.midpoint(inputs.expiry_ms(*batch));
            let target_ms = inputs.alarm_ms(*batch).max(halfway_ms).max(now_ms + DAY_MS);
            let is_near = slot.start_ms <= now_ms.saturating_add(horizon_ms);
            if is_near && (slot.load.largest_frost > budget || finish_ms > target_ms) {
                return Some(*batch);
            }
        }
        None
    }
}

#[cfg(test)]
pub(super) mod tests;
