//! The current Walrus epoch: reported by the full node, extrapolated without it, and corrected by storage nodes and publishers.

use std::ops::Range;

use futures_util::FutureExt as _;
use prost::Message as _;
use tokio::sync::watch;
use wcdn_store::{
    Store, StoreError, now_ms,
    publishing::epoch::{EpochClock, SavedEpoch},
};
use wcdn_walrus::Network;

use super::CommitteeTracker;
use crate::jobs::{Job, Jobs, on_change};

/// A source's statement about the current epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EpochReport {
    /// The state of the chain. The end is unknown during an epoch change.
    FullNode { epoch: u32, ends_at_ms: Option<u64>, epoch_ms: u64 },
    /// The epoch that storage nodes with more than half of the shards have reached.
    StorageNodes(u32),
    /// The epoch from which a publisher has just bought storage.
    Purchase(u32),
    /// An upper bound: a publisher found that existing storage covers a term from this epoch.
    ExistingStorage(u32),
}

const MAINNET_EPOCH_MS: u64 = 14 * 86_400_000;
const TESTNET_EPOCH_MS: u64 = 86_400_000;

/// How far the saved times may lag behind. A source that confirms the same epoch every second causes no write.
const SAVE_TOLERANCE_MS: u64 = 600_000;

/// The state of the job that saves the clock.
struct ClockSaver {
    tracker: CommitteeTracker,
    store: Store,
    network: String,
    clocks: watch::Receiver<Option<EpochClock>>,
    last_saved: Option<EpochClock>,
}

impl ClockSaver {
    async fn save(&mut self) -> Result<(), StoreError> {
        let Some(clock) = *self.clocks.borrow_and_update() else { return Ok(()) };
        self.tracker.shared.metrics.record_clock(&clock);
        if self.last_saved.is_none_or(|saved| differs_materially(&saved, &clock)) {
            let saved = SavedEpoch { clock, committee: self.tracker.encoded_committee() };
            self.store.save_epoch(&self.network, &saved).await?;
            self.last_saved = Some(clock);
        }
        Ok(())
    }
}

impl CommitteeTracker {
    /// Returns the epoch and its schedule, unless no source has ever reported one.
    pub fn clock(&self) -> Option<EpochClock> {
        *self.shared.clock.borrow()
    }

    /// Returns the current epoch, which may be an estimate.
    pub fn epoch(&self) -> Option<u32> {
        Some(self.clock()?.estimate(now_ms()))
    }

    /// Returns the latest epoch that has certainly begun. Only this may mark content as expired.
    pub fn confirmed_epoch(&self) -> Option<u32> {
        Some(self.clock()?.confirmed_epoch).filter(|epoch| *epoch > 0)
    }

    /// Waits until the epoch is known.
    pub(crate) async fn wait_for_epoch(&self) {
        let mut clocks = self.shared.clock.subscribe();
        // This handle keeps the sender alive, so the wait cannot fail.
        let _is_known = clocks.wait_for(Option::is_some).await.is_ok();
    }

    /// Estimates the start of `epoch` in Unix milliseconds. Returns `None` if the current epoch is unknown.
    pub(crate) fn epoch_start_ms(&self, epoch: u32) -> Option<u64> {
        Some(self.clock().filter(|_| epoch > 0)?.start_ms(epoch))
    }

    /// Returns the first epoch that does not start before `time_ms`, or `None` if the current epoch is unknown.
    pub(crate) fn first_epoch_from(&self, time_ms: u64) -> Option<u32> {
        Some(self.clock()?.first_epoch_from(time_ms))
    }

    /// Returns the length of an epoch in seconds.
    pub fn epoch_seconds(&self) -> Option<u64> {
        let reported = self.clock().map(|clock| clock.epoch_ms);
        Some(reported.or(self.shared.network.map(public_epoch_ms))?.div_ceil(1_000))
    }

    /// Updates the clock from the response to a request that started at `requested_at_ms`.
    pub(crate) fn report_epoch(&self, report: EpochReport, requested_at_ms: u64) {
        let known_epoch_ms = self.shared.network.map(public_epoch_ms);
        self.shared.clock.send_if_modified(|clock| {
            let before = *clock;
            let now_ms = now_ms();
            if before.is_some_and(|it| predates_epoch_change(&it, report, requested_at_ms..now_ms))
            {
                return false;
            }
            *clock = apply_report(before, report, known_epoch_ms, now_ms).or(before);
            *clock != before
        });
    }

    /// Reads the epoch from other replicas and the storage nodes, because the full node has failed or is behind its own schedule.
    pub(super) async fn read_epoch_from_fallbacks(&self, store: &Store) {
        if let Err(error) = self.adopt_saved_clock(store).await {
            tracing::warn!(%error, "cannot read the saved Walrus epoch");
        }
        let requested_at_ms = now_ms();
        if let Some(epoch) = self.shared.status_client.epoch().await {
            self.report_epoch(EpochReport::StorageNodes(epoch), requested_at_ms);
        }
    }

    /// Adopts the saved clock if another replica has confirmed it more recently.
    async fn adopt_saved_clock(&self, store: &Store) -> Result<(), StoreError> {
        let (walrus, _) = &self.shared.source;
        let Some(network) = walrus.chain().map(|(_, staking)| staking.to_string()) else {
            return Ok(());
        };
        if let Some(saved) = store.in_time(store.saved_epoch(&network)).await? {
            self.shared.clock.send_if_modified(|clock| {
                let is_newer = clock.is_none_or(|own| saved.clock.supersedes(&own, now_ms()));
                if is_newer {
                    *clock = Some(saved.clock);
                }
                is_newer
            });
        }
        Ok(())
    }

    /// Adds the job that saves the clock whenever it changes, and exports it as metrics.
    pub(super) fn add_clock_saver(&self, store: &Store, network: String, jobs: &Jobs) {
        let saver = ClockSaver {
            tracker: self.clone(),
            store: store.clone(),
            network,
            clocks: self.shared.clock.subscribe(),
            last_saved: None,
        };
        let job = Job::new("save-epoch", saver, |saver| saver.save().boxed());
        jobs.add(job.woken_by(|saver| on_change(&mut saver.clocks)));
    }

    /// Encodes the committee. The result is empty if none has been read.
    fn encoded_committee(&self) -> Vec<u8> {
        let state = self.shared.state.borrow();
        if state.committee.nodes.is_empty() { Vec::new() } else { state.committee.encode_to_vec() }
    }
}

fn public_epoch_ms(network: Network) -> u64 {
    match network {
        Network::Mainnet => MAINNET_EPOCH_MS,
        Network::Testnet => TESTNET_EPOCH_MS,
    }
}

fn differs_materially(saved: &EpochClock, clock: &EpochClock) -> bool {
    saved.epoch != clock.epoch
        || saved.confirmed_epoch != clock.confirmed_epoch
        || saved.epoch_ms != clock.epoch_ms
        || saved.ends_at_ms.abs_diff(clock.ends_at_ms) > SAVE_TOLERANCE_MS
        || saved.confirmed_at_ms.abs_diff(clock.confirmed_at_ms) > SAVE_TOLERANCE_MS
}

/// Checks whether the reported epoch ended while the request was in flight. Such a report would set the schedule back.
fn predates_epoch_change(clock: &EpochClock, report: EpochReport, request_ms: Range<u64>) -> bool {
    match report {
        // It includes the end of its epoch, which shows whether it is stale.
        EpochReport::FullNode { .. } => false,
        EpochReport::StorageNodes(epoch)
        | EpochReport::Purchase(epoch)
        | EpochReport::ExistingStorage(epoch) => {
            (clock.estimate(request_ms.start)..clock.estimate(request_ms.end)).contains(&epoch)
        }
    }
}

/// Returns the clock after a report, or `None` if the report is ignored.
///
/// `known_epoch_ms` is the epoch length of a public network. On another network, only a full node can start the clock: a
/// guessed length would buy storage far too often.
fn apply_report(
    clock: Option<EpochClock>,
    report: EpochReport,
    known_epoch_ms: Option<u64>,
    now_ms: u64,
) -> Option<EpochClock> {
    let or_started_at = |epoch| {
        clock.or_else(|| Some(EpochClock::without_schedule(epoch, known_epoch_ms?, now_ms)))
    };
    match report {
        EpochReport::FullNode { epoch: 0, .. }
        | EpochReport::StorageNodes(0)
        | EpochReport::Purchase(0) => None,
        EpochReport::FullNode { epoch, ends_at_ms, epoch_ms } => {
            // An epoch whose change is in progress has only just begun. Keeping its first end exposes a full node that is stuck there.
            let known_end_ms =
                clock.filter(|it| it.epoch >= epoch).map(|it| it.start_ms(epoch.saturating_add(1)));
            let ends_at_ms = ends_at_ms.or(known_end_ms).unwrap_or(now_ms.saturating_add(epoch_ms));
            let confirmed_at_ms = now_ms.min(ends_at_ms);
            let reported =
                EpochClock { epoch, ends_at_ms, epoch_ms, confirmed_epoch: epoch, confirmed_at_ms };
            // A full node that has stopped following the chain reports the same epoch forever.
            let is_stale = reported.is_overdue(now_ms) && clock.is_some_and(|it| it.epoch >= epoch);
            (!is_stale).then_some(reported)
        }
        EpochReport::StorageNodes(epoch) => {
            let clock = or_started_at(epoch)?;
            // Nodes that are more than one epoch behind the schedule must not postpone renewals.
            let is_stale =
                epoch < clock.confirmed_epoch || epoch.saturating_add(1) < clock.estimate(now_ms);
            (!is_stale).then(|| EpochClock {
                confirmed_epoch: epoch,
                confirmed_at_ms: now_ms,
                ..clock.corrected(epoch, now_ms)
            })
        }
        // One publisher is not trusted to expire files, so its reports change only the estimate.
        EpochReport::Purchase(epoch) => {
            let clock = or_started_at(epoch)?;
            (epoch >= clock.confirmed_epoch).then(|| clock.corrected(epoch, now_ms))
        }
        EpochReport::ExistingStorage(latest) => {
            let clock = clock?;
            let is_too_far = (clock.confirmed_epoch..clock.estimate(now_ms)).contains(&latest);
            is_too_far.then(|| clock.corrected(latest, now_ms))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// Epoch 34, which ends on day 100.
    const CHAIN: EpochReport = EpochReport::FullNode {
        epoch: 34,
        ends_at_ms: Some(100 * DAY_MS),
        epoch_ms: MAINNET_EPOCH_MS,
    };

    /// Applies reports on their days. Returns the estimate, the confirmed epoch and the day of the confirmation.
    fn after(reports: &[(u64, EpochReport)]) -> (u32, u32, u64) {
        let mut clock = None;
        for (day, report) in reports {
            clock = apply_report(clock, *report, Some(MAINNET_EPOCH_MS), day * DAY_MS).or(clock);
        }
        let clock = clock.unwrap();
        let now_ms = reports.last().unwrap().0 * DAY_MS;
        (clock.estimate(now_ms), clock.confirmed_epoch, clock.confirmed_at_ms / DAY_MS)
    }

    #[test]
    fn a_response_that_was_delayed_past_an_epoch_change_does_not_undo_it() {
        let clock = apply_report(None, CHAIN, None, 90 * DAY_MS).unwrap();
        let is_ignored = |report, requested_on: u64| {
            predates_epoch_change(&clock, report, requested_on * DAY_MS..101 * DAY_MS)
        };
        for report in
            [EpochReport::StorageNodes, EpochReport::Purchase, EpochReport::ExistingStorage]
        {
            assert!(is_ignored(report(34), 99));
            assert!(!is_ignored(report(35), 99));
            // A later request shows that the change really is late.
            assert!(!is_ignored(report(34), 101));
        }
    }

    #[test]
    fn a_frozen_full_node_neither_stops_the_clock_nor_confirms_it() {
        assert_eq!(after(&[(90, CHAIN), (130, CHAIN)]), (37, 34, 90));
        assert_eq!(after(&[(130, CHAIN)]), (37, 34, 100));
        let corrected = [(90, CHAIN), (130, EpochReport::StorageNodes(37)), (131, CHAIN)];
        assert_eq!(after(&corrected), (37, 37, 130));
    }

    #[test]
    fn storage_nodes_confirm_the_epoch_unless_they_are_far_behind() {
        let nodes = |epoch| after(&[(90, CHAIN), (130, EpochReport::StorageNodes(epoch))]);
        assert_eq!([34, 36, 39].map(nodes), [(37, 34, 90), (36, 36, 130), (39, 39, 130)]);
    }

    #[test]
    fn publishers_correct_the_estimate_but_confirm_nothing() {
        let then = |report| after(&[(90, CHAIN), (130, report)]);
        assert_eq!(then(EpochReport::Purchase(99)), (99, 34, 90));
        assert_eq!(then(EpochReport::Purchase(33)), (37, 34, 90));
        assert_eq!(then(EpochReport::ExistingStorage(35)), (35, 34, 90));
        assert_eq!(then(EpochReport::ExistingStorage(50)), (37, 34, 90));
    }

    #[test]
    fn a_purchase_starts_the_clock_only_if_the_epoch_length_is_known() {
        assert_eq!(after(&[(90, EpochReport::Purchase(34))]), (34, 0, 0));
        assert_eq!(apply_report(None, EpochReport::Purchase(34), None, DAY_MS), None);
    }
}
