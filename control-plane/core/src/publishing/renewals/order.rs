//! The order in which a round visits blobs. Performs no I/O.

use wcdn_store::publishing::expiry::Cohort;

/// The blobs of a cohort that one sweep visits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tier {
    LiveSites,
    Others,
    /// Blobs that expired more than a day ago, and that could not be stored again.
    Lost,
}

/// Orders the sweeps over the cohorts that end by `last_end`.
///
/// Live sites that have expired or are in their last epoch go before everything else. After that the earliest expiry goes first,
/// as the plan assumes, and within it the live sites. Searches for lost blobs come last.
pub(super) fn sweep_order(
    mut cohorts: Vec<Cohort>,
    epoch: u32,
    last_end: u32,
) -> Vec<(Cohort, Tier)> {
    let next_epoch = epoch.saturating_add(1);
    cohorts.retain(|cohort| cohort.is_expired() || cohort.end_epoch() <= last_end);
    // Links with an unknown end follow the blobs that certainly end with this epoch.
    cohorts.sort_by_key(|cohort| match cohort {
        Cohort::Certified(0) => (Cohort::Certified(next_epoch), true),
        _ => (*cohort, false),
    });
    let sweeps = cohorts.iter().flat_map(|it| [(*it, Tier::LiveSites), (*it, Tier::Others)]);
    let (mut order, rest): (Vec<_>, Vec<_>) = sweeps
        .partition(|(cohort, tier)| *tier == Tier::LiveSites && cohort.end_epoch() <= next_epoch);
    order.extend(rest);
    order.extend(cohorts.iter().filter(|it| it.is_expired()).map(|it| (*it, Tier::Lost)));
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn live_sites_go_first_and_lost_blobs_last() {
        let expired = Cohort::Recoverable(58);
        let [links, last, next, far] = [0, 60, 61, 70].map(Cohort::Certified);
        let expected = [
            (expired, Tier::LiveSites),
            (last, Tier::LiveSites),
            (links, Tier::LiveSites),
            (expired, Tier::Others),
            (last, Tier::Others),
            (links, Tier::Others),
            (next, Tier::LiveSites),
            (next, Tier::Others),
            (expired, Tier::Lost),
        ];
        assert_eq!(sweep_order(vec![expired, links, last, next, far], 59, 61), expected);
    }
}
