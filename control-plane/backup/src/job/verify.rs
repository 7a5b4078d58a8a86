//! The job that checks that the newest backup is still at the destination. It compares names and sizes, and downloads only a
//! manifest.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Result, bail};
use futures_util::FutureExt as _;
use object_store::ObjectStoreExt as _;
use wcdn_core::jobs::Job;
use wcdn_store::{backups::BackupState, catalog::segment::SegmentId, jobs::FencingToken, now_ms};

use super::{BackupJob, describe, millis};
use crate::repository::{Repository, SPOOL, SnapshotId};

/// The interval between checks, as a multiple of `backup.catalog_interval`, and its limit.
const INTERVAL_FACTOR: u32 = 12;
const MAX_INTERVAL: Duration = Duration::from_secs(4 * 60);

/// The assumed age of the last PostgreSQL dump: a day, and an hour to take the next one.
const MAX_DUMP_AGE_MS: u64 = 25 * 3_600_000;

/// The start of each problem that this job records. It clears no other problem.
const PROBLEM_PREFIX: &str = "the stored backup is incomplete";

/// The state that this job shares with the jobs that write backups.
#[derive(Default)]
pub(super) struct Findings {
    /// The size of each recent segment, by number: as written, or as first seen if another process wrote it.
    segment_sizes: Mutex<BTreeMap<u64, u64>>,
    /// The time of the snapshot that must be replaced, or 0.
    damaged_snapshot_ms: AtomicU64,
}

/// A description of the first object that is missing or damaged.
type Damage = Option<String>;

pub(super) fn job(backups: Arc<BackupJob>, fence: FencingToken) -> Job<Arc<BackupJob>> {
    let catalog_interval = backups.config.backup.catalog_interval.duration();
    Job::new("verify-backups", backups, move |backups| {
        backups.verify(fence).map(|result| result.map_err(|error| describe(&error))).boxed()
    })
    .every(MAX_INTERVAL.min(INTERVAL_FACTOR * catalog_interval))
}

/// Returns whether the recorded problem is one that this job has found.
pub(super) fn reports_damage(state: &BackupState) -> bool {
    state.snapshot_problem.starts_with(PROBLEM_PREFIX)
}

impl Findings {
    pub(super) fn record_segment(&self, id: SegmentId, bytes: u64) {
        self.sizes().insert(id.number, bytes);
    }

    /// Returns whether the newest snapshot, or a segment after it, was found to be missing or damaged.
    pub(super) fn needs_snapshot(&self, state: &BackupState) -> bool {
        self.damaged_snapshot_ms.load(Ordering::Relaxed) == state.snapshot_at_ms
    }

    /// Follows the links from segment `newest` back to `base`, and forgets the sizes of earlier segments.
    fn check_chain(&self, stored: &BTreeMap<SegmentId, u64>, base: u64, newest: u64) -> Damage {
        let mut sizes = self.sizes();
        sizes.retain(|number, _| *number > base);
        let mut wanted = newest;
        for (id, &size) in stored.iter().rev() {
            if id.number != wanted || wanted <= base {
                continue;
            }
            if size == 0 || size != *sizes.entry(wanted).or_insert(size) {
                return Some(format!("catalog segment {wanted} has the wrong size, {size} bytes"));
            }
            wanted = id.previous;
        }
        (wanted > base).then(|| format!("catalog segment {wanted} is missing"))
    }

    fn sizes(&self) -> MutexGuard<'_, BTreeMap<u64, u64>> {
        self.segment_sizes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl BackupJob {
    /// Makes backups count as failing while an object is missing or damaged, and requests a snapshot.
    async fn verify(&self, fence: FencingToken) -> Result<()> {
        let store = &self.store;
        let state = self.state().await?;
        let damage = Box::pin(self.find_damage(&state)).await?;
        let latest = self.state().await?;
        let Some(damage) = damage else {
            if reports_damage(&latest) {
                store.record_snapshot_problem(fence, "").await?;
            }
            return Ok(());
        };
        let remedy = if store.is_shared() { "take a new dump" } else { "a new snapshot is due" };
        let problem = format!("{PROBLEM_PREFIX}: {damage}; {remedy}");
        // The reason why a new snapshot fails is more useful to the operator.
        if latest.snapshot_problem.is_empty() {
            store.record_snapshot_problem(fence, &problem).await?;
        }
        // The snapshot job reads this after the next catalog round, and clears the problem when it succeeds.
        self.findings.damaged_snapshot_ms.store(state.snapshot_at_ms, Ordering::Relaxed);
        bail!(problem)
    }

    async fn find_damage(&self, state: &BackupState) -> Result<Damage> {
        if state.recipient.is_none() || state.destination != Some(self.destination.to_string()) {
            return Ok(None);
        }
        if self.store.is_shared() {
            return self.check_recent_segments(state).await;
        }
        // A new or restored database is about to get its first snapshot.
        let epoch = self.store.in_time(self.store.head()).await?.epoch;
        if state.snapshot_at_ms == 0 || state.snapshot_epoch != epoch {
            return Ok(None);
        }
        let repository = self.connect().await?;
        let snapshots = repository.snapshots().await?;
        let Some(&id) = snapshots.iter().find(|id| id.at_ms == state.snapshot_at_ms) else {
            return Ok(Some("the newest snapshot is missing".to_owned()));
        };
        if let Some(damage) = check_snapshot(&repository, id).await? {
            return Ok(Some(damage));
        }
        let stored = repository.segment_sizes(id.segment).await?;
        Ok(self.findings.check_chain(&stored, id.segment, state.saved_segment))
    }

    /// Checks the segments that the last daily dump needs. Its time is unknown.
    async fn check_recent_segments(&self, state: &BackupState) -> Result<Damage> {
        let window_ms = MAX_DUMP_AGE_MS.min(millis(self.config.backup.retention));
        let base = || state.enabled_at_ms.max(now_ms().saturating_sub(window_ms));
        let stored = self.connect().await?.segment_sizes(base()).await?;
        // Retention may have deleted the oldest of them during the listing, so the base is computed again.
        Ok(self.findings.check_chain(&stored, base(), state.saved_segment))
    }
}

async fn check_snapshot(repository: &Repository, id: SnapshotId) -> Result<Damage> {
    let manifest = match repository.manifest(id).await {
        Err(error) if error.is::<serde_json::Error>() => return Ok(Some(error.to_string())),
        result => result?,
    };
    let path = repository.database_path(id);
    let size = match repository.objects.head(&path).await {
        Err(object_store::Error::NotFound { .. }) => return Ok(Some(format!("{path} is missing"))),
        result => result?.size,
    };
    if size == 0 || manifest.bytes.is_some_and(|bytes| bytes != size) {
        return Ok(Some(format!("{path} has the wrong size, {size} bytes")));
    }
    if manifest.spool.is_empty() {
        return Ok(None);
    }
    let stored = repository.names(SPOOL).await?;
    let missing = manifest.spool.difference(&stored).next();
    Ok(missing.map(|name| format!("{} is missing", repository.path(SPOOL, name))))
}

#[cfg(test)]
mod tests {
    use tokio::sync::Notify;
    use wcdn_config::{BackupDestination, Config};
    use wcdn_store::{Location, Store};

    use super::*;
    use crate::{
        destination::ChecksumDemand,
        job::{JOB, LastPrune},
        recovery_file::RecoveryFile,
    };

    #[tokio::test]
    async fn deleting_old_backups_does_not_clear_the_report_of_a_lost_object() {
        let home = tempfile::tempdir().unwrap();
        let store = Store::open(&Location::File(home.path().join("store.db"))).await.unwrap();
        RecoveryFile::generate(Vec::new()).register(&store).await.unwrap();
        let fence = store.take_job(JOB, "test", Duration::from_secs(3_600)).await.unwrap().unwrap();
        // No snapshot is due, as on PostgreSQL.
        let snapshot_ms = store.backup_state().await.unwrap().enabled_at_ms + 1;
        let epoch = store.head().await.unwrap().epoch;
        store.record_snapshot(fence, snapshot_ms, epoch).await.unwrap();
        let job = BackupJob {
            config: Config::default(),
            destination: BackupDestination::Directory(home.path().join("backups")),
            store: store.clone(),
            keys: Vec::new(),
            round_ended: Notify::new(),
            checksums: ChecksumDemand::default(),
            findings: Findings::default(),
        };
        for (before, after) in [(PROBLEM_PREFIX, PROBLEM_PREFIX), ("cannot delete old backups", "")]
        {
            store.record_snapshot_problem(fence, before).await.unwrap();
            job.write_snapshot(fence, &mut LastPrune::default()).await.unwrap();
            assert_eq!(store.backup_state().await.unwrap().snapshot_problem, after);
        }
    }

    #[test]
    fn only_the_segments_that_a_recovery_needs_must_be_whole() {
        // Each segment is a number, the previous number and a size. Segment 30 was written with 500 bytes.
        for (segments, damage) in [
            (&[(20, 10, 400), (30, 20, 500)][..], None),
            (&[(10, 5, 0), (20, 10, 400), (25, 20, 0), (30, 20, 500), (40, 30, 0)], None),
            (&[(20, 10, 400)], Some("30 is missing")),
            (&[(30, 20, 500)], Some("20 is missing")),
            (&[(20, 10, 400), (30, 20, 499)], Some("30 has the wrong size, 499 bytes")),
            (&[(20, 10, 0), (30, 20, 500)], Some("20 has the wrong size, 0 bytes")),
        ] {
            let findings = Findings::default();
            findings.record_segment(SegmentId { number: 30, previous: 20, epoch: 1 }, 500);
            let stored = segments
                .iter()
                .map(|&(number, previous, size)| (SegmentId { number, previous, epoch: 1 }, size));
            let expected = damage.map(|text| format!("catalog segment {text}"));
            assert_eq!(findings.check_chain(&stored.collect(), 10, 30), expected);
        }
    }
}
