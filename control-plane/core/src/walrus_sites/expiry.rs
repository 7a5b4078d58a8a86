//! The background job that computes the stored size and the expiry date of each site.
//!
//! `site-builder` stores deletable blobs, for which storage nodes report no end epoch. Only the `Blob` objects of the
//! site's owner have one. Storage nodes add permanent blobs of any owner, and report blobs that are gone.

mod estimate;

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use futures_util::{FutureExt as _, StreamExt as _, future::join_all, stream};
use rand::seq::SliceRandom as _;
use tokio::{
    sync::OnceCell,
    time::{Instant, timeout},
};
use wcdn_proto::{Backoff, BlobId, ContentId, ObjectId};
use wcdn_store::{
    Store, StoreError, now_ms,
    origins::model::target::{Kind, Target},
    walrus_sites::model::WalrusSite,
};
use wcdn_walrus::sites::SuiClient;

use self::estimate::BlobFacts;
pub(crate) use self::estimate::EXPIRY_WARNING_MS;
use super::full_nodes::{FullNodePool, Health, PoolError, Priority};
use crate::{
    committee::CommitteeTracker,
    jobs::{Job, LeasedJobs, Next, record_item, report_backlog},
    origins::Monitor,
};

#[derive(Clone)]
pub(super) struct ExpiryJob {
    store: Store,
    pool: FullNodePool,
    committees: CommitteeTracker,
    health: Monitor,
    staking: Option<ObjectId>,
    walrus_package: OnceCell<Option<ObjectId>>,
}

/// The sites whose last check was incomplete. They stay due in the store.
#[derive(Default)]
struct Retries(HashMap<ObjectId, Retry>);

struct Retry {
    version: u64,
    backoff: Backoff,
    at: Instant,
}

const CHECK_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// Interval between queries for sites that are due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Backoff after an incomplete check.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), CHECK_INTERVAL);

const CONCURRENT_SITES: usize = 4;

/// Concurrent requests about the blobs of one site.
const CONCURRENT_LOOKUPS: usize = 8;

/// Limits of one check: pages of the owner's `Blob` objects, blobs whose status is queried, and blobs whose length is
/// requested from an aggregator.
const MAX_OWNED_PAGES: usize = 20;
const MAX_STATUS_LOOKUPS: usize = 128;
const MAX_LENGTH_LOOKUPS: usize = 16;

const LENGTH_TIMEOUT: Duration = Duration::from_secs(4);

impl ExpiryJob {
    /// Creates the job. `staking` is the ID of the Walrus staking object.
    pub(super) fn new(
        store: Store,
        pool: FullNodePool,
        committees: CommitteeTracker,
        health: Monitor,
        staking: Option<ObjectId>,
    ) -> Self {
        Self { store, pool, committees, health, staking, walrus_package: OnceCell::new() }
    }

    pub(super) fn add_to(&self, leased: &mut LeasedJobs) {
        let state = (self.clone(), Retries::default());
        let job = Job::new("check-walrus-site-expiry", state, |(job, retries)| {
            job.check_due_sites(retries).boxed()
        });
        leased.add(job.every(POLL_INTERVAL));
    }

    /// Checks one batch of new versions and sites that are due.
    async fn check_due_sites(&self, retries: &mut Retries) -> Result<Next, StoreError> {
        let before_ms = now_ms().saturating_sub(CHECK_INTERVAL.as_secs() * 1_000);
        let limit = u32::try_from(retries.0.len() + CONCURRENT_SITES).unwrap_or(u32::MAX);
        let due = self.store.walrus_sites_due_for_expiry_check(before_ms, limit);
        let due = self.store.in_time(due).await?;
        let batch = retries.next_batch(&due, Instant::now());
        let results = join_all(batch.iter().map(|site| self.check_site(site))).await;
        for (site, result) in batch.iter().zip(results) {
            let is_complete = record_item(site.id, result).unwrap_or(false);
            retries.record(site, is_complete, Instant::now());
        }
        report_backlog(retries.0.len() as u64);
        Ok(Next::more_if(batch.len() == CONCURRENT_SITES))
    }

    /// Computes and stores a site's size and expiry. Returns false if a source failed and the check must be repeated.
    async fn check_site(&self, site: &WalrusSite) -> Result<bool, StoreError> {
        let manifest = self.store.walrus_site_manifest(&site.manifest_id);
        let Some(manifest) = self.store.in_time(manifest).await? else { return Ok(false) };
        let contents = manifest.resources.into_iter();
        let contents = contents.filter_map(|file| ContentId::try_from(&file.content[..]).ok());
        let ids: BTreeSet<BlobId> = contents.map(|content| content.blob()).collect();
        let mut blobs: HashMap<_, _> =
            ids.into_iter().map(|id| (id, BlobFacts::default())).collect();

        let owned = self.read_owned_blobs(site.owner, &mut blobs).await;
        // Anyone can create a site whose owner cannot be listed, so only an outage of all full nodes counts for the job.
        let is_sui_up = || self.pool.statuses().iter().any(|it| it.health == Health::Healthy);
        match &owned {
            Err(error) if is_sui_up() => {
                tracing::warn!(site = %site.id, %error, "cannot list the blobs of a Walrus Site's owner");
            }
            result => _ = record_item("Sui", result.clone()),
        }
        let has_statuses = self.read_statuses(&mut blobs).await;
        // An estimated epoch must not make a blob count as expired.
        let Some(epoch) = self.committees.confirmed_epoch() else { return Ok(false) };
        let has_lengths = self.read_lengths(&mut blobs, epoch).await;
        let is_complete = owned.is_ok() && has_statuses && has_lengths;

        let (now_ms, has_all_facts) = (now_ms(), owned == Ok(true) && has_statuses);
        let lifetimes = blobs.values().map(|blob| blob.lifetime(epoch, has_all_facts));
        let start_ms = |epoch| self.committees.epoch_start_ms(epoch);
        let expires_at_ms = estimate::earliest_expiry_ms(lifetimes, start_ms, now_ms);
        let bytes = estimate::total_size(blobs.values(), epoch);
        // A failed source must not erase a known value, which would resolve the site's alert.
        let (bytes, expires_at_ms, checked_at_ms) = match is_complete {
            true => (bytes.unwrap_or(0), expires_at_ms.unwrap_or(0), now_ms),
            false => (
                bytes.unwrap_or(site.bytes),
                expires_at_ms.unwrap_or(site.expires_at_ms),
                site.expiry_checked_at_ms,
            ),
        };
        let (id, manifest_id) = (&site.id, &site.manifest_id);
        let update =
            self.store.set_walrus_site_expiry(id, manifest_id, bytes, expires_at_ms, checked_at_ms);
        update.await?;
        Ok(is_complete)
    }

    /// Adds the owner's `Blob` objects to `blobs`. Returns false if there are more than the page limit.
    async fn read_owned_blobs(
        &self,
        owner: Option<ObjectId>,
        blobs: &mut HashMap<BlobId, BlobFacts>,
    ) -> Result<bool, PoolError> {
        let Some(owner) = owner.filter(|_| !blobs.is_empty()) else { return Ok(true) };
        let Some(package) = self.walrus_package().await? else { return Ok(true) };
        let (since, mut page_token) = (self.pool.known_checkpoint(), None);
        for _ in 0..MAX_OWNED_PAGES {
            let response = self.pool.call_since(Priority::Background, since, |client| {
                let page_token = page_token.clone();
                async move { client.owned_blobs(&package, &owner, page_token).await }
            });
            let page = response.await?.value;
            for object in &page.blobs {
                if let Some(blob) = blobs.get_mut(&object.blob.id) {
                    blob.add_object(&object.blob);
                }
            }
            page_token = page.next;
            if page_token.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn walrus_package(&self) -> Result<Option<ObjectId>, PoolError> {
        let Some(staking) = self.staking else { return Ok(None) };
        let request = move |client: SuiClient| async move { client.object_package(&staking).await };
        let read = || async { Ok(self.pool.call(Priority::Background, request).await?.value) };
        self.walrus_package.get_or_try_init(read).await.copied()
    }

    /// Queries storage nodes about the blobs that may expire first. Returns false if a query failed.
    async fn read_statuses(&self, blobs: &mut HashMap<BlobId, BlobFacts>) -> bool {
        if !self.committees.has_storage_nodes() {
            return true;
        }
        let mut order: Vec<_> = blobs.iter().map(|(id, blob)| (blob.owned_until, *id)).collect();
        order.sort_unstable();
        order.truncate(MAX_STATUS_LOOKUPS);
        let mut statuses = stream::iter(order)
            .map(|(_, id)| async move { (id, self.committees.blob_status(&id).await) })
            .buffer_unordered(CONCURRENT_LOOKUPS);
        let mut failures = 0;
        while let Some((id, status)) = statuses.next().await {
            blobs.entry(id).or_default().status = status;
            failures += usize::from(status.is_none());
            if failures == CONCURRENT_LOOKUPS {
                // The remaining queries would probably time out too.
                break;
            }
        }
        failures == 0
    }

    /// Requests the lengths that no `Blob` object gave. Returns false if a request failed.
    async fn read_lengths(&self, blobs: &mut HashMap<BlobId, BlobFacts>, epoch: u32) -> bool {
        let missing = blobs.iter().filter(|(_, blob)| blob.stored_size(epoch).is_none());
        let missing: Vec<BlobId> = missing.map(|(id, _)| *id).collect();
        if missing.len() > MAX_LENGTH_LOOKUPS {
            return true;
        }
        let mut lengths = stream::iter(missing)
            .map(|id| async move { (id, self.blob_length(&id).await) })
            .buffer_unordered(CONCURRENT_LOOKUPS);
        while let Some((id, length)) = lengths.next().await {
            if length.is_none() {
                return false;
            }
            blobs.entry(id).or_default().size = length;
        }
        true
    }

    async fn blob_length(&self, id: &BlobId) -> Option<u64> {
        let mut targets = Target::all(&self.health.pools.now());
        targets.retain(|target| target.key.kind == Kind::Aggregator && !target.origin.ejected);
        targets.shuffle(&mut rand::rng());
        let aggregator = self.health.prober.aggregator(targets.first()?);
        timeout(LENGTH_TIMEOUT, aggregator.blob_length(id)).await.ok()?.ok()
    }
}

impl Retries {
    /// Returns the due sites to check now. Retries come last, so failing sites cannot starve the others.
    fn next_batch<'a>(&mut self, due: &'a [WalrusSite], now: Instant) -> Vec<&'a WalrusSite> {
        // Forget sites that were deleted meanwhile.
        self.0.retain(|_, retry| now < retry.at + CHECK_INTERVAL);
        let retry_at = |site: &WalrusSite| Some(self.get(site)?.at);
        let mut ready: Vec<_> =
            due.iter().filter(|site| retry_at(site).is_none_or(|at| at <= now)).collect();
        ready.sort_by_key(|site| retry_at(site));
        ready.truncate(CONCURRENT_SITES);
        ready
    }

    fn record(&mut self, site: &WalrusSite, is_complete: bool, now: Instant) {
        if is_complete {
            self.0.remove(&site.id);
        } else {
            let mut backoff = self.get(site).map_or(BACKOFF, |retry| retry.backoff);
            let at = now + backoff.next_delay();
            self.0.insert(site.id, Retry { version: site.version, backoff, at });
        }
    }

    fn get(&self, site: &WalrusSite) -> Option<&Retry> {
        self.0.get(&site.id).filter(|retry| retry.version == site.version)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn site(byte: u8) -> WalrusSite {
        WalrusSite {
            id: ObjectId::from_bytes([byte; 32]),
            name: byte.to_string(),
            owner: None,
            version: 1,
            manifest_id: String::new(),
            files: 0,
            bytes: 0,
            expires_at_ms: 0,
            expiry_checked_at_ms: 0,
            updated_at_ms: 0,
            ignored_entries: 0,
            problem: String::new(),
            suins_names: Vec::new(),
        }
    }

    #[test]
    fn failing_sites_back_off_and_go_after_the_others() {
        let (mut due, mut retries, now) =
            ([1, 2, 3, 4, 5].map(site), Retries::default(), Instant::now());
        for index in [0, 0, 1, 2, 3] {
            retries.record(&due[index], false, now);
        }
        let mut batch_after = |due: &[WalrusSite], secs| {
            let batch = retries.next_batch(due, now + Duration::from_secs(secs));
            batch.iter().map(|site| site.name.as_str()).collect::<String>()
        };
        assert_eq!(batch_after(&due, 1), "5");
        assert_eq!(batch_after(&due, 4), "5234");
        assert_eq!(batch_after(&due[..1], 3), "");
        due[0].version = 2;
        assert_eq!(batch_after(&due, 1), "15", "a new version is checked at once");
    }
}
