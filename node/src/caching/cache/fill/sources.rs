//! The plan of a cache fill, and how a blob or a slice is read from each source.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use futures_util::future::BoxFuture;

use super::{
    body::Stop, error::FillError, from_peers::Route, from_redis::FromRedis,
    from_regions::RegionCopy, in_place::pin_in_place, request::FillSource, state::State,
    task::Task,
};
use crate::{
    content,
    entry::Entry,
    fetch::{
        self, Content, Read,
        plan::{Kind, Request, Source, Step, plan},
    },
    overload::ShedReason,
};

/// What a source provides for a fill.
pub(super) enum Fetched {
    /// The entry, which is in the memory cache already.
    Entry(Arc<Entry>, content::Source),
    /// A response of another region, whose body is still to be read and verified.
    Offer(RegionCopy),
}

type FillRead = Read<Fetched, Stop>;

impl Task {
    /// Gets the entry from the first source that has it.
    pub(super) async fn fetch(&self) -> Result<(Arc<Entry>, content::Source), Stop> {
        if self.fill.key.id == self.shared.limits.empty_blob {
            return Ok((self.admit_empty_blob()?, content::Source::Edge));
        }
        let plan = self.plan();
        if !plan.iter().any(|step| step.source == Source::Regions) {
            self.region_lookup.released.set();
        }
        let fetched = fetch::run(self, &plan, &self.trace).await;
        if !self.region_lookup.needed.is_set() {
            self.trace.omit(Source::Regions);
        }
        match fetched?.ok_or(FillError::Abandoned)? {
            Fetched::Entry(entry, source) => Ok((entry, source)),
            Fetched::Offer(copy) => {
                self.start_from_region(copy)?;
                // If the region's response breaks off, aggregators continue it.
                let fetched = Box::pin(self.fetch_from_network(Route::default())).await;
                self.trace.extend(Source::Regions);
                fetched
            }
        }
    }

    fn plan(&self) -> Vec<Step> {
        let shared = &self.shared;
        let log = shared.cache.log();
        let kind = match self.way {
            FillSource::Walrus => Kind::Blob { is_warm: log.warm.contains(&self.fill.key.id) },
            FillSource::Ipfs(_) | FillSource::Copy(_) => Kind::Ipfs,
        };
        plan(&Request {
            kind,
            has_disk: shared.cache.disk().is_some(),
            has_redis: shared.redis.is_some(),
            // Without verification, no edge stores a copy on disk, and no attestation is accepted.
            has_peers: shared.peers.is_some() && shared.limits.checks,
            has_regions: shared.regions.get().is_some(),
            trusts_caches: log.positions.trusts_caches(),
        })
    }

    async fn read_disk(&self) -> FillRead {
        found_or_final(self.load_from_disk().await, content::Source::Memory)
    }

    async fn read_keepers(&self) -> FillRead {
        found_or_final(self.load_from_peers(Source::Keepers).await, content::Source::Peer)
    }

    async fn read_redis(&self) -> FillRead {
        match self.ask_region().await {
            Ok(FromRedis::Whole(entry)) => {
                self.shared.offer_to_disk_if_owner(self.fill.key, &entry);
                Read::Found(Fetched::Entry(entry, content::Source::Redis))
            }
            Ok(FromRedis::Nothing) => Read::Missing,
            Err(error) => Read::Final(error.into()),
        }
    }

    /// Runs beside the network, which keeps the fill as soon as readers may have seen any of its bytes. A background fill
    /// can wait for the network.
    async fn read_neighbors(&self) -> FillRead {
        if !self.fill.viewer_joined.is_set() {
            return Read::Missing;
        }
        let mut state = self.fill.state.subscribe();
        let loaded = tokio::select! {
            biased;
            _ = state.wait_for(|state| state.head.is_some()) => return Read::Missing,
            loaded = self.load_from_peers(Source::Neighbors) => loaded,
        };
        match loaded {
            Ok(Some(entry)) => {
                self.fill.state.send_modify(State::restart);
                Read::Found(Fetched::Entry(entry, content::Source::Peer))
            }
            Err(large @ Stop::Large { .. }) => Read::Final(large),
            Ok(None) | Err(_) => Read::Missing,
        }
    }

    async fn read_network(&self) -> FillRead {
        match self.fetch_from_network(self.route()).await {
            Ok((entry, source)) => Read::Found(Fetched::Entry(entry, source)),
            Err(Stop::Failed(error)) if self.may_recover_from(&error) => {
                self.region_lookup.needed.set();
                Read::Failed(error.into())
            }
            Err(stop) => Read::Final(stop),
        }
    }

    /// Returns whether another edge may still supply the entry after the network has failed.
    fn may_recover_from(&self, error: &FillError) -> bool {
        match error {
            _ if self.streams() => false,
            // In an outage, aggregators can fail sooner than another edge responds.
            FillError::Exhausted { .. } => true,
            // A copy that is being received has its memory. A new search would only prolong the overload.
            FillError::Shed(ShedReason::Memory) => self.is_copying.load(Relaxed),
            _ => false,
        }
    }

    /// Fetches the entry from Walrus or IPFS, and offers it to the region's caches.
    async fn fetch_from_network(
        &self,
        route: Route,
    ) -> Result<(Arc<Entry>, content::Source), Stop> {
        let key = self.fill.key;
        let (entry, source) = match &self.way {
            FillSource::Walrus => match self.gather(route).await {
                Err(Stop::NoHashes) => Box::pin(self.gather_without_storage_nodes()).await?,
                gathered => gathered?,
            },
            FillSource::Ipfs(body) | FillSource::Copy(body) => {
                Box::pin(self.fetch_ipfs_body(body)).await?
            }
        };
        if source != content::Source::Peer || self.is_from_region() {
            self.shared.offer_to_redis(key, &entry);
        }
        match source {
            // Peers do not serve IPFS content, so no other edge would store it.
            content::Source::Ipfs => self.shared.offer_to_disk(key, &entry),
            _ => self.shared.offer_to_disk_if_owner(key, &entry),
        }
        Ok((entry, source))
    }
}

impl Content for Task {
    type Output = Fetched;
    type Error = Stop;

    fn read(&self, source: Source) -> BoxFuture<'_, FillRead> {
        // A fill that seemed to be on disk was not charged. If it cannot be now, every reader retries at its own cost.
        if source != Source::Disk && self.charge.take(&self.shared.metrics).is_err() {
            return Box::pin(async { Read::Final(FillError::Overtaken.into()) });
        }
        match source {
            Source::Disk => pin_in_place(|| self.read_disk()),
            Source::Keepers => pin_in_place(|| self.read_keepers()),
            Source::Redis => pin_in_place(|| self.read_redis()),
            Source::Neighbors => pin_in_place(|| self.read_neighbors()),
            Source::Regions => {
                pin_in_place(|| async { self.search_regions().await.map(Fetched::Offer).into() })
            }
            Source::Network => pin_in_place(|| self.read_network()),
        }
    }
}

/// Converts the result of a cache whose errors are about the content, such as its size.
fn found_or_final(loaded: Result<Option<Arc<Entry>>, Stop>, source: content::Source) -> FillRead {
    match loaded {
        Ok(entry) => entry.map(|entry| Fetched::Entry(entry, source)).into(),
        Err(stop) => Read::Final(stop),
    }
}
