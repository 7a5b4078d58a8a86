//! The waits for the control plane and the disk cache before an edge reports that it is ready.

use std::{sync::Arc, time::Duration};

use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::{
    cache::Cache,
    control::join_status::JoinStatus,
    event_log::{Log, LogFreshness, disk::Disk},
    hosting::Hosting,
    names::NameCache,
    warm_index::WarmIndex,
};

/// The longest wait of an edge that has saved state. It is short because such an edge must also start
/// while no control plane is available.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// Time after which failed connections count as an outage. It allows for a retry, and ends before a name lookup fails.
const RESUME_AFTER_FAILURE: Duration = Duration::from_millis(400);

/// The same for a connection attempt that hangs. It ends before the edge reports that it is ready.
const RESUME_AFTER_SILENCE: Duration = Duration::from_millis(2_500);

const DISK_LOAD_TIMEOUT: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Waits until the edge has caught up with the event log and has the host names of sites and the ID index, for at most `grace`.
pub(super) async fn wait_for_control_plane(
    log: Arc<Log>,
    hosting: Arc<Hosting>,
    names: Arc<NameCache>,
    grace: Duration,
) {
    let limit = wait_limit(&log, grace);
    let started = Instant::now();
    let is_resumed = || log.positions.trusts_caches() && !log.positions.has_caught_up();
    let hosts = timeout(limit, poll_until(|| hosting.has_synced_hosts() || is_resumed()));
    if tokio::join!(hosts, wait_for_event_log_catch_up(Arc::clone(&log), grace)).0.is_err() {
        tracing::warn!(waited = ?limit, "no control plane has sent the host names of sites; serving only the sites that are saved on this edge");
    }
    // This comes after the catch-up, because a log snapshot makes the saved index stale.
    let ids = poll_until(|| names.ids.has_settled() || is_resumed());
    if timeout_at(started + limit, ids).await.is_err() {
        tracing::warn!(waited = ?limit, "the ID index is not loaded; requests by ID may not follow their vaults yet");
    }
}

/// Makes a restarted edge use its saved state if no control plane is reachable before it has caught up.
pub(super) async fn resume_in_outage(log: Arc<Log>, sessions: JoinStatus) {
    let started = Instant::now();
    let is_outage = || {
        let wait =
            if sessions.have_all_failed() { RESUME_AFTER_FAILURE } else { RESUME_AFTER_SILENCE };
        started.elapsed() >= wait && sessions.readiness().is_err()
    };
    poll_until(|| log.positions.has_caught_up() || is_outage()).await;
    if !log.positions.has_caught_up() {
        tracing::warn!(
            "no control plane is reachable; serving saved state, which may include content that was removed while this edge was down"
        );
        log.positions.resume();
        log.pins.doubt_all();
    }
}

/// Releases the state directory's startup lock once the edge has caught up.
///
/// An edge that cannot write its journal never catches up. It uses its caches once the snapshot or the events that it missed
/// are in force in memory, like an edge whose volume failed after startup.
pub(super) async fn finish_catch_up(log: Arc<Log>, disk: Arc<Disk>) {
    let is_current_in_memory = || disk.is_journal_failing() && log.positions.has_enforced_head();
    poll_until(|| log.positions.has_caught_up() || is_current_in_memory()).await;
    if !log.positions.has_caught_up() {
        log.positions.resume();
        log.start_serving();
    }
    disk.finish_startup();
}

/// Waits briefly for the disk cache's index and the warm index. Very large ones continue to load while the edge serves.
pub(super) async fn wait_for_disk(cache: Arc<Cache>, warm_index: Option<Arc<WarmIndex>>) {
    let Some(disk) = cache.disk() else { return };
    let loading = async {
        disk.loaded().await;
        // During a handover, the previous process holds both files until this one is ready.
        if let Some(index) = warm_index.filter(|_| disk.state() == wcdn_disk::State::Ready) {
            index.loaded().await;
        }
    };
    if timeout(DISK_LOAD_TIMEOUT, loading).await.is_err() {
        tracing::info!("the disk cache is still loading; serving without it for now");
    }
}

async fn poll_until(is_done: impl Fn() -> bool) {
    while !is_done() {
        sleep(POLL_INTERVAL).await;
    }
}

fn wait_limit(log: &Log, grace: Duration) -> Duration {
    if log.has_started_serving() { grace.min(CATCH_UP_TIMEOUT) } else { grace }
}

/// Waits until the edge knows the current purges and blocks, for at most `grace`.
///
/// Receipts omit an edge that stopped cleanly, so it should receive no traffic until it has caught up.
async fn wait_for_event_log_catch_up(log: Arc<Log>, grace: Duration) {
    let has_state = log.has_started_serving();
    let is_current =
        || if has_state { log.positions.trusts_caches() } else { log.has_started_serving() };
    let limit = wait_limit(&log, grace);
    if timeout(limit, poll_until(is_current)).await.is_err() {
        tracing::warn!(
            waited = ?limit,
            "not in sync with a control plane; serving without the latest purges and blocks"
        );
    } else {
        // A strict edge is fenced until it has its first lease.
        let lease = poll_until(|| log.confirmation() != LogFreshness::Fenced);
        let _has_lease = timeout(CATCH_UP_TIMEOUT, lease).await.is_ok();
    }
    log.start_serving();
}

#[cfg(test)]
mod tests {
    use wcdn_types::Position;

    use super::*;
    use crate::event_log::{Lease, LogFollowMode, disk::Kept};

    const GRACE: Duration = Duration::from_secs(10);

    fn restarted_at(seq: u64) -> Arc<Log> {
        let lease = Lease { window: Duration::from_secs(5), is_strict: false };
        let kept = Kept { position: Position { epoch: 1, seq }, ..Kept::default() };
        Arc::new(Log::new(LogFollowMode::Log(lease), Some(&kept), Arc::default()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_restarted_edge_is_ready_once_it_has_applied_the_events_it_missed() {
        let (log, started) = (restarted_at(5), Instant::now());
        let head = Position { epoch: 1, seq: 6 };
        let catch_up = async {
            log.positions.head(head);
            sleep(Duration::from_secs(1)).await;
            log.positions.advance(head);
        };
        let ready = async {
            wait_for_event_log_catch_up(Arc::clone(&log), GRACE).await;
            log.positions.applied()
        };
        assert_eq!(tokio::join!(catch_up, ready).1, head);
        assert!(started.elapsed() < CATCH_UP_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn a_strict_edge_is_not_ready_before_its_first_lease() {
        let lease = Lease { window: Duration::from_secs(300), is_strict: true };
        let kept = Kept { position: Position { epoch: 1, seq: 5 }, ..Kept::default() };
        let log = Arc::new(Log::new(LogFollowMode::Log(lease), Some(&kept), Arc::default()));
        log.positions.head(kept.position);
        let mut ready = std::pin::pin!(wait_for_event_log_catch_up(Arc::clone(&log), GRACE));
        assert!(timeout(Duration::from_secs(1), &mut ready).await.is_err());
        log.positions.confirm_at(crate::event_log::positions::since_boot());
        assert!(timeout(Duration::from_secs(1), ready).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_control_plane_it_waits_only_briefly_and_an_edge_without_one_not_at_all() {
        let started = Instant::now();
        wait_for_event_log_catch_up(Log::none(), GRACE).await;
        assert_eq!(started.elapsed(), Duration::ZERO);
        wait_for_event_log_catch_up(restarted_at(5), GRACE).await;
        assert_eq!(started.elapsed(), CATCH_UP_TIMEOUT);
    }
}
