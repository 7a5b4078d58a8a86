//! Deleting old backups of this database's own lineage.

use std::{collections::BTreeSet, fs, io, path::Path, time::Duration};

use anyhow::Result;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use crate::repository::{
    CATALOG, DATABASE_SUFFIX, Listing, Repository, SNAPSHOTS, SPOOL, SnapshotId,
};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Number of snapshots that are kept whatever their age, in case of a long outage or a wrong clock.
const MIN_SNAPSHOTS: usize = 3;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Retention {
    pub(crate) now_ms: u64,
    pub(crate) period_ms: u64,
    /// False on PostgreSQL, where any snapshots are from before a migration.
    pub(crate) takes_snapshots: bool,
}

impl Retention {
    /// Deletes the backups that are no longer retained, and the parts of incomplete snapshots.
    pub(crate) async fn prune(self, repository: &Repository) -> Result<()> {
        let listing = repository.list().await?;
        let kept = self.kept_snapshots(&listing.snapshots);
        // Manifests go first, so that an interruption leaves no snapshot that only looks complete.
        let dropped = listing.snapshots.iter().filter(|id| !kept.contains(id));
        let manifests = dropped.map(|id| repository.manifest_path(*id)).collect();
        delete(repository, manifests).await?;

        let mut unused = BTreeSet::new();
        for name in repository.names(SPOOL).await? {
            unused.insert(repository.path(SPOOL, &name));
        }
        for name in repository.names(SNAPSHOTS).await? {
            unused
                .extend(name.ends_with(DATABASE_SUFFIX).then(|| repository.path(SNAPSHOTS, &name)));
        }
        for &id in &kept {
            unused.remove(&repository.database_path(id));
            for name in repository.manifest(id).await?.spool {
                unused.remove(&repository.path(SPOOL, &name));
            }
        }
        let first = self.first_kept_segment(&listing, &kept);
        unused.extend(
            listing
                .segments
                .iter()
                .filter(|id| id.number < first)
                .map(|id| repository.segment_path(*id)),
        );
        delete(repository, unused).await
    }

    /// Keeps the last snapshot of each hour for a day, and the last of each day after that.
    fn kept_snapshots(self, snapshots: &[SnapshotId]) -> Vec<SnapshotId> {
        let mut periods = BTreeSet::new();
        let mut kept = Vec::new();
        for &id in snapshots.iter().rev() {
            let age_ms = self.now_ms.saturating_sub(id.at_ms);
            let step_ms = if age_ms < DAY_MS { HOUR_MS } else { DAY_MS };
            // With the epoch, the last snapshot before a restore is not displaced by those after it.
            let is_last_of_period = periods.insert((id.epoch, id.at_ms / step_ms));
            let is_newest = self.takes_snapshots && kept.len() < MIN_SNAPSHOTS;
            if is_newest || (is_last_of_period && age_ms < self.period_ms) {
                kept.push(id);
            }
        }
        kept
    }

    fn first_kept_segment(self, listing: &Listing, snapshots: &[SnapshotId]) -> u64 {
        let newest = listing.segments.last().map(|id| id.number);
        let needed = snapshots.iter().map(|id| id.segment).chain(newest);
        needed.fold(self.now_ms.saturating_sub(self.period_ms), u64::min)
    }
}

/// Deletes the files that a killed upload has left in a lineage's directory. They are named `OBJECT#NUMBER`, and listings hide them.
pub(crate) fn remove_partial_files(lineage: &Path) -> io::Result<()> {
    for folder in [SNAPSHOTS, CATALOG, SPOOL] {
        for entry in fs::read_dir(lineage.join(folder)).into_iter().flatten().flatten() {
            let age = || entry.metadata().ok()?.modified().ok()?.elapsed().ok();
            if entry.file_name().to_string_lossy().contains('#')
                && age() > Some(Duration::from_millis(HOUR_MS))
            {
                fs::remove_file(entry.path())?;
            }
        }
    }
    Ok(())
}

async fn delete(repository: &Repository, paths: BTreeSet<object_store::path::Path>) -> Result<()> {
    let mut deleted = repository.objects.delete_stream(stream::iter(paths).map(Ok).boxed());
    while deleted.try_next().await?.is_some() {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(now_ms: u64) -> Retention {
        Retention { now_ms, period_ms: 7 * DAY_MS, takes_snapshots: true }
    }

    fn snapshot(at_ms: u64, epoch: u64) -> SnapshotId {
        SnapshotId { at_ms, segment: at_ms - 1, epoch }
    }

    #[test]
    fn frequent_snapshots_are_thinned_but_cover_the_retention_period() {
        let mut kept = Vec::new();
        for now_ms in (1..30 * 144).map(|step| step * HOUR_MS / 6) {
            kept.push(snapshot(now_ms, 1));
            kept = at(now_ms).kept_snapshots(&kept);
            kept.reverse();
            assert!(kept.len() <= 34);
            let covered_ms = now_ms - kept[0].at_ms;
            assert!(now_ms < 8 * DAY_MS || (6 * DAY_MS..7 * DAY_MS).contains(&covered_ms));
        }
    }

    #[test]
    fn the_newest_snapshots_and_their_segments_survive_a_long_outage() {
        let snapshots = [1, 2, 3, 400].map(|day| snapshot(day * DAY_MS, 1));
        let retention = at(400 * DAY_MS);
        let kept = retention.kept_snapshots(&snapshots);
        assert_eq!(kept, [snapshots[3], snapshots[2], snapshots[1]]);
        assert_eq!(retention.first_kept_segment(&Listing::default(), &kept), snapshots[1].segment);
    }

    #[test]
    fn the_last_snapshot_before_a_restore_is_kept() {
        let snapshots =
            [1, 2, 3, 4, 5, 6].map(|at_ms| snapshot(at_ms, if at_ms < 3 { 1 } else { 2 }));
        let kept = at(7).kept_snapshots(&snapshots);
        assert_eq!(Vec::from_iter(kept.iter().map(|id| id.at_ms)), [6, 5, 4, 2]);
    }
}
