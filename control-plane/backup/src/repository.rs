//! The layout of one database's backups at the destination.
//!
//! ```text
//! LINEAGE/snapshots/TIME-SEGMENT-EPOCH.db.gz.age
//! LINEAGE/snapshots/TIME-SEGMENT-EPOCH.json
//! LINEAGE/catalog/NUMBER-PREVIOUS-EPOCH.jsonl.gz.age
//! LINEAGE/spool/ENTRY-RECIPIENT.gz.age
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use age::x25519::Recipient;
use anyhow::{Context as _, Result};
use futures_util::TryStreamExt as _;
use object_store::{ObjectStore, ObjectStoreExt as _, path::Path};
use serde::{Deserialize, Serialize};
use wcdn_store::{base32, catalog::segment::SegmentId};

pub(crate) const SNAPSHOTS: &str = "snapshots";
pub(crate) const CATALOG: &str = "catalog";
pub(crate) const SPOOL: &str = "spool";

const SEGMENT_SUFFIX: &str = ".jsonl.gz.age";
const MANIFEST_SUFFIX: &str = ".json";
pub(crate) const DATABASE_SUFFIX: &str = ".db.gz.age";

/// The backups of one lineage: a database and all its restored copies.
pub(crate) struct Repository {
    pub(crate) objects: Arc<dyn ObjectStore>,
    pub(crate) lineage: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SnapshotId {
    pub(crate) at_ms: u64,
    /// The snapshot has the changes of all segments up to this number.
    pub(crate) segment: u64,
    pub(crate) epoch: u64,
}

/// The object that marks a snapshot as complete and verified. It is not encrypted, because retention reads it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) files: u64,
    /// The size of the database's object. Earlier versions did not record it.
    pub(crate) bytes: Option<u64>,
    /// The names of its objects in the spool folder.
    pub(crate) spool: BTreeSet<String>,
}

/// Complete snapshots and segments, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Listing {
    pub(crate) snapshots: Vec<SnapshotId>,
    pub(crate) segments: Vec<SegmentId>,
}

impl Repository {
    /// Returns the repository of each folder that is named like a lineage.
    pub(crate) async fn all(objects: &Arc<dyn ObjectStore>) -> Result<Vec<Self>> {
        let root = objects.list_with_delimiter(None).await.context("cannot list the backups")?;
        let names = root.common_prefixes.iter().filter_map(Path::filename);
        let lineages = names.filter(|name| {
            name.len() == 16 && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
        });
        Ok(lineages
            .map(|name| Self { objects: Arc::clone(objects), lineage: name.to_owned() })
            .collect())
    }

    pub(crate) fn path(&self, folder: &str, name: &str) -> Path {
        Path::from_iter([self.lineage.as_str(), folder, name])
    }

    pub(crate) fn database_path(&self, id: SnapshotId) -> Path {
        self.path(SNAPSHOTS, &id.name(DATABASE_SUFFIX))
    }

    pub(crate) fn manifest_path(&self, id: SnapshotId) -> Path {
        self.path(SNAPSHOTS, &id.name(MANIFEST_SUFFIX))
    }

    pub(crate) fn segment_path(&self, SegmentId { number, previous, epoch }: SegmentId) -> Path {
        self.path(CATALOG, &format!("{number}-{previous}-{epoch}{SEGMENT_SUFFIX}"))
    }

    /// Lists the names of the objects in a folder.
    pub(crate) async fn names(&self, folder: &str) -> Result<BTreeSet<String>> {
        let prefix = Path::from_iter([self.lineage.as_str(), folder]);
        let objects = self.objects.list(Some(&prefix));
        let names =
            objects.map_ok(|object| object.location.filename().unwrap_or_default().to_owned());
        names.try_collect().await.with_context(|| format!("cannot list {prefix}"))
    }

    pub(crate) async fn list(&self) -> Result<Listing> {
        let snapshots = self.snapshots().await?;
        let names = self.names(CATALOG).await?;
        let mut segments = Vec::from_iter(names.iter().filter_map(|name| parse_segment(name)));
        segments.sort();
        Ok(Listing { snapshots, segments })
    }

    /// Lists the snapshots that have a manifest, oldest first.
    pub(crate) async fn snapshots(&self) -> Result<Vec<SnapshotId>> {
        let names = self.names(SNAPSHOTS).await?;
        let numbers = names.iter().filter_map(|name| parse_name(name, MANIFEST_SUFFIX));
        let mut snapshots = Vec::from_iter(numbers.map(|[at_ms, segment, epoch]| SnapshotId {
            at_ms,
            segment,
            epoch,
        }));
        sort_snapshots(&mut snapshots);
        Ok(snapshots)
    }

    /// Lists the segments from number `first` on, with their sizes in bytes. A bucket does not return the earlier ones.
    pub(crate) async fn segment_sizes(&self, first: u64) -> Result<BTreeMap<SegmentId, u64>> {
        let prefix = Path::from_iter([self.lineage.as_str(), CATALOG]);
        // Unix times in milliseconds have the same number of digits, so they sort as text.
        let offset = self.path(CATALOG, &first.to_string());
        let mut objects = self.objects.list_with_offset(Some(&prefix), &offset);
        let mut sizes = BTreeMap::new();
        while let Some(object) =
            objects.try_next().await.with_context(|| format!("cannot list {prefix}"))?
        {
            let id = object.location.filename().and_then(parse_segment);
            sizes.extend(id.map(|id| (id, object.size)));
        }
        Ok(sizes)
    }

    pub(crate) async fn manifest(&self, id: SnapshotId) -> Result<Manifest> {
        let path = self.manifest_path(id);
        let bytes = self.objects.get(&path).await?.bytes().await?;
        serde_json::from_slice(&bytes).with_context(|| format!("{path} is damaged; delete it"))
    }
}

impl SnapshotId {
    fn name(self, suffix: &str) -> String {
        format!("{}-{}-{}{suffix}", self.at_ms, self.segment, self.epoch)
    }
}

impl Listing {
    /// Returns the times of all snapshots and segments.
    pub(crate) fn times_ms(&self) -> impl Iterator<Item = u64> {
        self.snapshots.iter().map(|id| id.at_ms).chain(self.segments.iter().map(|id| id.number))
    }
}

/// Returns the name of a spool entry's object. It depends on the recipient, so that a new recovery file gets its own copy.
pub(crate) fn spool_name(entry: &str, recipient: &Recipient) -> String {
    let hash = blake3::hash(recipient.to_string().as_bytes());
    format!("{entry}-{}.gz.age", base32::encode(&hash.as_bytes()[..5]))
}

/// Sorts snapshots, oldest first.
///
/// Within an epoch, the segment number decides, because it never decreases and the clock may have been wrong. A restore rewinds
/// that number, so snapshots of different epochs are compared by time.
fn sort_snapshots(snapshots: &mut [SnapshotId]) {
    snapshots.sort_by_key(|id| (id.segment, id.at_ms));
    // No snapshot was taken later than the next one of its epoch.
    let mut next_ms_by_epoch = BTreeMap::new();
    let mut corrected_ms = BTreeMap::new();
    for &id in snapshots.iter().rev() {
        let at_ms = next_ms_by_epoch.entry(id.epoch).or_insert(id.at_ms);
        *at_ms = id.at_ms.min(*at_ms);
        corrected_ms.insert(id, *at_ms);
    }
    // The sort is stable, so equal times stay in segment order.
    snapshots.sort_by_key(|id| corrected_ms[id]);
}

fn parse_segment(name: &str) -> Option<SegmentId> {
    let [number, previous, epoch] = parse_name(name, SEGMENT_SUFFIX)?;
    Some(SegmentId { number, previous, epoch })
}

fn parse_name(name: &str, suffix: &str) -> Option<[u64; 3]> {
    let numbers = name.strip_suffix(suffix)?.split('-').map(|number| number.parse().ok());
    numbers.collect::<Option<Vec<u64>>>()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use object_store::{PutPayload, memory::InMemory};

    use super::*;

    #[tokio::test]
    async fn snapshots_are_listed_in_the_order_in_which_they_were_taken() {
        for (case, taken) in [
            ("clock ahead", [(20, 10, 1), (900, 890, 1), (40, 891, 1)]),
            ("clock behind", [(20, 10, 1), (40, 30, 1), (5, 31, 1)]),
            ("no new segment", [(20, 10, 1), (30, 10, 1), (40, 10, 1)]),
            ("restore of an earlier state", [(20, 10, 1), (40, 30, 1), (50, 10, 2)]),
            ("restore after a clock ahead", [(900, 890, 1), (40, 891, 1), (50, 891, 2)]),
        ] {
            let repository =
                Repository { objects: Arc::new(InMemory::new()), lineage: "lineage".to_owned() };
            let taken = taken.map(|(at_ms, segment, epoch)| SnapshotId { at_ms, segment, epoch });
            for id in taken {
                let path = repository.manifest_path(id);
                repository.objects.put(&path, PutPayload::new()).await.unwrap();
            }
            assert_eq!(repository.list().await.unwrap().snapshots, taken, "{case}");
        }
    }
}
