//! Finds the blob objects of an address that are new, have changed or have left.
//!
//! A scan lists all objects. After it, the full node's list of the address's transactions names the few to read again, so an idle
//! poll is one small call. The position is kept only in memory: after a restart, the next scan finds what was missed.

use std::{
    collections::{BTreeSet, HashSet},
    time::Duration,
};

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_proto::ObjectId;
use wcdn_store::follows::model::{ChainObject, Follow, FoundBy};
use wcdn_walrus::sites::{BlobObject, HistoryPosition, MAX_BATCH_OBJECTS};

use super::{Context, FollowError};
use crate::{imports::ChainReader, walrus_sites::full_nodes::Priority};

/// Interval between scans while the full node lists changes. They repair anything that the list has missed.
const SCAN_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// Minimum pause between scans if the full node does not list changes.
const FALLBACK_SCAN_INTERVAL: Duration = Duration::from_secs(30);

/// Checkpoints before a scan whose changes are also read, because a node's index of owners can lag. About ten seconds.
const OVERLAP_CHECKPOINTS: u64 = 40;

const IDS_PER_QUERY: u32 = 10_000;

/// The progress of reading one address.
#[derive(Default)]
pub(super) struct AddressReader {
    /// The next change to read. `None` before the first scan, and if the full node cannot list changes.
    position: Option<HistoryPosition>,
    polled_at: Option<Instant>,
    scan: Option<Scan>,
    /// When the last scan ended.
    scanned_at: Option<Instant>,
    /// Objects to read again.
    changed: BTreeSet<ObjectId>,
    /// The latest checkpoint whose state has been seen. Older responses would undo it.
    pub(super) checkpoint: Option<u64>,
    /// Whether objects were left out since the last scan began, because the follow has too many.
    pub(super) is_full: bool,
}

#[derive(Default)]
struct Scan {
    token: Option<Bytes>,
    seen: HashSet<ObjectId>,
}

impl AddressReader {
    /// Reads at most one page each of changes, changed objects and the scan.
    pub(super) async fn read(
        &mut self,
        context: &Context,
        chain: &ChainReader,
        follow: &Follow,
        poll_interval: Duration,
    ) -> Result<(), FollowError> {
        let now = context.clock.now();
        let has_passed = |since: Option<Instant>, interval: Duration| {
            since.is_none_or(|since| now.saturating_duration_since(since) >= interval)
        };
        let scan_interval = match self.position {
            Some(_) => SCAN_INTERVAL,
            None => FALLBACK_SCAN_INTERVAL.max(poll_interval),
        };
        if self.scan.is_none() && has_passed(self.scanned_at, scan_interval) {
            self.start_scan(chain).await?;
        }
        if self.is_feed_behind() || has_passed(self.polled_at, poll_interval) {
            self.poll(chain, follow).await?;
            self.polled_at = Some(now);
        }
        self.read_changed(context, chain, follow).await?;
        self.read_scan_page(context, chain, follow).await
    }

    /// Returns whether [`Self::read`] has more to do at once.
    pub(super) fn has_backlog(&self) -> bool {
        self.scan.is_some() || !self.changed.is_empty() || self.is_feed_behind()
    }

    fn is_feed_behind(&self) -> bool {
        self.position.as_ref().is_some_and(|position| position.cursor.is_some())
    }

    async fn start_scan(&mut self, chain: &ChainReader) -> Result<(), FollowError> {
        let latest = Box::pin(chain.latest_checkpoint(Priority::Update)).await?;
        if self.position.is_none() {
            let start = latest.map(|latest| latest.saturating_sub(OVERLAP_CHECKPOINTS));
            self.position = start.map(|checkpoint| HistoryPosition { checkpoint, cursor: None });
            // Whether the full node lists changes must be known before the scan ends.
            self.polled_at = None;
        }
        self.checkpoint = self.checkpoint.max(latest);
        self.scan = Some(Scan::default());
        self.is_full = false;
        Ok(())
    }

    async fn poll(&mut self, chain: &ChainReader, follow: &Follow) -> Result<(), FollowError> {
        let Some(start) = self.position.clone() else { return Ok(()) };
        let Some(changes) = Box::pin(chain.changes(follow.address, start)).await? else {
            self.position = None;
            return Ok(());
        };
        if !changes.objects.is_empty() {
            // A page that ends with a cursor can end inside its next checkpoint.
            let next = &changes.next;
            let last = next.checkpoint.saturating_sub(u64::from(next.cursor.is_none()));
            self.checkpoint = self.checkpoint.max(Some(last));
        }
        self.changed.extend(changes.objects);
        self.position = Some(changes.next);
        Ok(())
    }

    async fn read_changed(
        &mut self,
        context: &Context,
        chain: &ChainReader,
        follow: &Follow,
    ) -> Result<(), FollowError> {
        let ids = Vec::from_iter(self.changed.iter().copied().take(MAX_BATCH_OBJECTS));
        let objects = Box::pin(chain.objects(Priority::Update, &ids, self.checkpoint)).await?;
        let (mut owned, mut departed) = (Vec::new(), Vec::new());
        for (id, object) in ids.iter().zip(objects) {
            match object {
                Some(object) if object.owner == Some(follow.address) => owned.push(convert(object)),
                _ => departed.push(*id),
            }
        }
        let Context { store, fence, .. } = context;
        store.record_departed_objects(*fence, &follow.id, &departed).await?;
        self.is_full |= store.record_owned_objects(*fence, follow, &owned, FoundBy::Change).await?;
        for id in &ids {
            self.changed.remove(id);
        }
        Ok(())
    }

    async fn read_scan_page(
        &mut self,
        context: &Context,
        chain: &ChainReader,
        follow: &Follow,
    ) -> Result<(), FollowError> {
        let Some(scan) = &mut self.scan else { return Ok(()) };
        let read = chain.owned_objects(follow.address, scan.token.clone(), self.checkpoint);
        let page = Box::pin(read).await?;
        let objects = Vec::from_iter(page.blobs.into_iter().map(convert));
        let Context { store, fence, .. } = context;
        self.is_full |= store.record_owned_objects(*fence, follow, &objects, FoundBy::Scan).await?;
        scan.seen.extend(objects.iter().map(|object| object.id));
        if page.next.is_some() {
            scan.token = page.next;
            return Ok(());
        }
        // A list that changes while it is read can omit an object, so each missing one is read before its files are trashed.
        let mut after = None;
        loop {
            let known = store.followed_object_ids(&follow.id, after, IDS_PER_QUERY);
            let known: Vec<ObjectId> = store.in_time(known).await?;
            let Some(last) = known.last() else { break };
            after = Some(*last);
            self.changed.extend(known.into_iter().filter(|id| !scan.seen.contains(id)));
        }
        self.scan = None;
        self.scanned_at = Some(context.clock.now());
        Ok(())
    }
}

fn convert(object: BlobObject) -> ChainObject {
    ChainObject {
        id: object.id,
        version: object.version,
        blob: object.blob.id,
        length: object.blob.size,
        end_epoch: object.blob.end_epoch,
        is_certified: object.blob.is_certified,
        last_transaction: object.last_transaction,
    }
}
