//! The events of five years, generated from a seed. Times are seconds since the start.

#[path = "scenario/mixed.rs"]
mod mixed;

use std::ops::{Range, RangeInclusive};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::{
    conditions::{ChainOutage, Conditions, DAY, EPOCH, PurchaseOutage},
    deployment::Shutdown,
    vaults::{VAULTS, Vault},
};

const DURATION: u64 = 5 * 365 * DAY;

/// The term of the site, and the daily budget in FROST, which pays for two blobs with that term.
const DEFAULT_EPOCHS: u32 = 26;
pub(super) const BUDGET: u64 = 6_480_000;

/// The daily budget of the owner of the vault `scans`, which pays for one of its blobs.
pub(super) const OWNER_BUDGET: u64 = 3_710_000;

#[derive(Debug, Clone, Copy)]
pub(super) enum Action {
    Upload {
        vault: &'static str,
        files: usize,
    },
    /// The number selects one of the files that exist at that time.
    Overwrite(usize),
    Delete(usize),
    /// The number selects one of the sites.
    Deploy(usize),
    /// Deletes a deploy that is not live.
    DeleteDeploy(usize),
    /// Creates a site, sets its password, and deploys it.
    CreateProtectedSite,
    /// Sets a password for the first site.
    ProtectSite,
    MakePrivate(&'static str),
    /// Moves a stored plain file from this public vault into the private bucket, whose next renewal must encrypt it.
    MoveToBucket(&'static str),
    /// Keeps the spool full of uploads that wait for budget, until `FreeSpool` deletes them.
    FillSpool,
    FreeSpool,
    Restart(Shutdown),
    /// Loses the control plane's disk, and the snapshots of this epoch and of `lost_epochs` earlier ones.
    Recover {
        lost_epochs: u64,
    },
}

impl Action {
    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::Upload { .. } => "upload",
            Self::Overwrite(_) => "overwrite",
            Self::Delete(_) => "delete",
            Self::Deploy(_) => "deploy",
            Self::DeleteDeploy(_) => "delete a deploy",
            Self::CreateProtectedSite => "create a protected site",
            Self::ProtectSite => "protect a site",
            Self::MakePrivate(_) => "make a vault private",
            Self::MoveToBucket(_) => "move a plain file into a private vault",
            Self::FillSpool => "fill the spool",
            Self::FreeSpool => "free the spool",
            Self::Restart(_) => "restart",
            Self::Recover { .. } => "recover",
        }
    }

    pub(super) fn needs_spool(self) -> bool {
        matches!(
            self,
            Self::Upload { .. } | Self::Overwrite(_) | Self::Deploy(_) | Self::CreateProtectedSite
        )
    }
}

#[derive(Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
    /// The time at which the run ends.
    pub(super) duration: u64,
    pub(super) may_lose_files: bool,
    /// Whether the deployment has an edge, backups and a small spool.
    pub(super) is_mixed: bool,
    pub(super) vaults: &'static [Vault],
    /// The term of sites.
    pub(super) default_epochs: u32,
    /// The time after which some step must have no warning.
    pub(super) quiet_after: u64,
    /// Sorted by time.
    actions: Vec<(u64, Action)>,
    chain_outages: Vec<(Range<u64>, ChainOutage)>,
    /// Of outages that overlap, the first in the list applies.
    purchase_outages: Vec<(Range<u64>, PurchaseOutage)>,
    /// The times at which prices change, with the new percentage.
    prices: Vec<(u64, u64)>,
    /// The time during which the owner's budget is too small for any blob.
    budget_cut: Range<u64>,
}

/// The periods in which files may be lost.
struct Shortages {
    wallet: Range<u64>,
    /// The balance at the start of `wallet`.
    remaining_frost: u64,
    publisher: Range<u64>,
    budget_cut: Range<u64>,
}

impl Scenario {
    /// Generates five years in which no file may be lost:
    ///
    /// - The wallet is ample, but the first cohort needs five weeks of the daily budgets.
    /// - The publisher or the wallet fails for up to a week, often for the whole first or last week of an epoch. Two
    ///   to six weeks pass between such outages.
    /// - The full node fails or freezes for up to 200 days, half of the time together with the storage nodes. The control
    ///   plane restarts during each of these outages.
    /// - Prices change every few months, and stay within 10% of the first ones.
    pub(super) fn sufficient(seed: u64) -> Self {
        Self::generate(seed, &mut StdRng::seed_from_u64(seed))
    }

    /// Adds three shortages to a sufficient scenario: the wallet runs dry and the publisher fails, each for months, and one
    /// owner's budget is cut for longer than its files' term.
    pub(super) fn insufficient(seed: u64) -> Self {
        // Inverted, so that the two kinds of scenario have different events for the same seed.
        let random = &mut StdRng::seed_from_u64(!seed);
        let scenario = Self::generate(seed, random);
        let mut starts = [100, 650, 1_200].map(|day| days(random, day..=day + 100));
        starts.rotate_left(random.random_range(0..3));
        scenario.with_shortages(Shortages {
            wallet: starts[0]..starts[0] + days(random, 70..=150),
            remaining_frost: 2 * BUDGET,
            publisher: starts[1]..starts[1] + days(random, 30..=100),
            budget_cut: starts[2]..starts[2] + 400 * DAY,
        })
    }

    /// Returns the first 16 months of a sufficient scenario, in which the first cohort is renewed.
    pub(super) fn short_sufficient(seed: u64) -> Self {
        Self { duration: 480 * DAY, ..Self::sufficient(seed) }
    }

    /// Generates 19 months in which each shortage covers the first expiry of one vault: the publisher fails for `logs`, the
    /// owner's budget is cut for `scans`, and the wallet is too small for `archive`.
    pub(super) fn short_insufficient(seed: u64) -> Self {
        let scenario = Self { duration: 570 * DAY, ..Self::sufficient(seed) };
        scenario.with_shortages(Shortages {
            publisher: 50 * DAY..100 * DAY,
            budget_cut: 280 * DAY..380 * DAY,
            wallet: 500 * DAY..555 * DAY,
            remaining_frost: BUDGET / 2,
        })
    }

    fn with_shortages(mut self, shortages: Shortages) -> Self {
        let Shortages { wallet, remaining_frost, publisher, budget_cut } = shortages;
        // An upload that waits for months would only slow the test down.
        for shortage in [&wallet, &publisher, &budget_cut] {
            let around = shortage.start - 2 * EPOCH..shortage.end;
            self.actions.retain(|(time, action)| {
                !around.contains(time) || matches!(action, Action::Delete(_) | Action::Restart(_))
            });
        }
        self.purchase_outages.insert(0, (wallet, PurchaseOutage::WalRunsOut(remaining_frost)));
        self.purchase_outages.insert(0, (publisher, PurchaseOutage::PublisherDropsConnections));
        Self { may_lose_files: true, budget_cut, ..self }
    }

    pub(super) fn conditions(&self, time: u64) -> Conditions {
        let price = self.prices.iter().rfind(|(since, _)| *since <= time);
        Conditions {
            chain: period_at(&self.chain_outages, time).map(|(_, outage)| *outage),
            purchases: period_at(&self.purchase_outages, time).map(|(_, outage)| *outage),
            price_percent: price.map_or(100, |(_, percent)| *percent),
        }
    }

    /// Returns the end of the purchase outage that is in progress, if any.
    pub(super) fn purchase_outage_end(&self, time: u64) -> Option<u64> {
        period_at(&self.purchase_outages, time).map(|(period, _)| period.end)
    }

    pub(super) fn owner_budget(&self, time: u64) -> u64 {
        if self.budget_cut.contains(&time) { OWNER_BUDGET / 2 } else { OWNER_BUDGET }
    }

    /// Removes and returns the actions up to `time`.
    pub(super) fn take_actions(&mut self, time: u64) -> Vec<Action> {
        let count = self.actions.partition_point(|(at, _)| *at <= time);
        self.actions.drain(..count).map(|(_, action)| action).collect()
    }

    fn generate(seed: u64, random: &mut StdRng) -> Self {
        let chain_outages = chain_outages(random);
        let mut actions = user_actions(random);
        let middles = chain_outages.iter().map(|(period, _)| period.start.midpoint(period.end));
        let others = [(); 4].map(|()| random.random_range(0..DURATION));
        for time in middles.chain(others) {
            let shutdown = pick(random, &[Shutdown::Graceful, Shutdown::Kill]);
            actions.push((time, Action::Restart(shutdown)));
        }
        actions.sort_by_key(|(time, _)| *time);
        Self {
            seed,
            duration: DURATION,
            may_lose_files: false,
            is_mixed: false,
            vaults: &VAULTS,
            default_epochs: DEFAULT_EPOCHS,
            quiet_after: 365 * DAY,
            actions,
            chain_outages,
            purchase_outages: purchase_outages(random),
            prices: prices(random),
            budget_cut: 0..0,
        }
    }
}

fn user_actions(random: &mut StdRng) -> Vec<(u64, Action)> {
    let vaults = VAULTS.map(|vault| vault.name);
    let mut actions = Vec::new();
    for _ in 0..14 {
        let vault = pick(random, &vaults);
        actions.push(Action::Upload { vault, files: random.random_range(1..=3) });
    }
    for _ in 0..6 {
        actions.push(Action::Overwrite(random.random_range(0..10_000)));
        actions.push(Action::Delete(random.random_range(0..10_000)));
        actions.push(Action::Delete(random.random_range(0..10_000)));
        actions.push(Action::Deploy(0));
    }
    actions.into_iter().map(|action| (random.random_range(0..DURATION), action)).collect()
}

fn chain_outages(random: &mut StdRng) -> Vec<(Range<u64>, ChainOutage)> {
    let mut outages = Vec::new();
    let mut start = days(random, 20..=300);
    while start < DURATION {
        let end = start + days(random, 30..=200);
        let outage = ChainOutage {
            is_frozen: random.random_bool(0.3),
            includes_storage_nodes: random.random_bool(0.5),
        };
        outages.push((start..end, outage));
        start = end + days(random, 60..=300);
    }
    outages
}

fn purchase_outages(random: &mut StdRng) -> Vec<(Range<u64>, PurchaseOutage)> {
    let kinds = [
        PurchaseOutage::PublisherDropsConnections,
        PurchaseOutage::PublisherReturns(429),
        PurchaseOutage::PublisherReturns(500),
        PurchaseOutage::WalRunsOut(0),
        PurchaseOutage::NoSui,
    ];
    let mut outages = Vec::new();
    let mut earliest = days(random, 1..=60);
    while earliest < DURATION {
        // Renewals begin on the first day of an epoch, and files expire after its last.
        let any_day = days(random, 0..=13);
        let start = earliest.next_multiple_of(EPOCH) + pick(random, &[0, 7 * DAY, any_day]);
        let any_length = days(random, 1..=7);
        let end = start + pick(random, &[7 * DAY, any_length]);
        outages.push((start..end, pick(random, &kinds)));
        earliest = end + 14 * DAY;
    }
    outages
}

fn prices(random: &mut StdRng) -> Vec<(u64, u64)> {
    let mut prices = Vec::new();
    let mut time = 0;
    while time < DURATION {
        time += days(random, 60..=180);
        prices.push((time, random.random_range(90..=110)));
    }
    prices
}

fn period_at<T>(periods: &[(Range<u64>, T)], time: u64) -> Option<&(Range<u64>, T)> {
    periods.iter().find(|(period, _)| period.contains(&time))
}

/// Returns a random number of whole days, in seconds.
fn days(random: &mut StdRng, range: RangeInclusive<u64>) -> u64 {
    random.random_range(range) * DAY
}

fn pick<T: Copy>(random: &mut StdRng, choices: &[T]) -> T {
    choices[random.random_range(0..choices.len())]
}
